import { RingsetError } from '@ringset/base'

/**
 * Returns the error for a request that was unsent, or definitely had no effect, when its client
 * closed with `error`.
 */
export function notSent(error: RingsetError): RingsetError {
  if (error.outcome === 'not-done') return error
  return new RingsetError('CLIENT_CLOSED', error.message, { reason: error.code }, error)
}

/** Returns the error with which `connect` rejects when it times out. */
export function connectTimeout(last: RingsetError | undefined): RingsetError {
  // Errors with a `url` come from the entry point: no gateway was tried.
  if (last?.code === 'NO_ENTRY_POINT' || last?.facts.url !== undefined) return last
  const reason = last?.message ?? 'no response'
  return new RingsetError('NO_GATEWAY', `could not connect: ${reason}`, {}, last)
}

/** Returns the error for a call whose `signal` was aborted. */
export function aborted(signal: AbortSignal): RingsetError {
  return new RingsetError('CANCELLED', 'the call was aborted', {}, signal.reason)
}

/** Checks the signal at the start of a call, before it can have any effect. Throws CANCELLED. */
export function refuseIfAborted(signal: AbortSignal | undefined): void {
  if (!signal?.aborted) return
  throw new RingsetError('CANCELLED', 'the call was aborted', { hasEffect: false }, signal.reason)
}

export function asRingsetError(error: unknown): RingsetError {
  return error instanceof RingsetError
    ? error
    : new RingsetError('UNREACHABLE', undefined, {}, error)
}
