import { type ErrorCode, errorCodes, RingsetError } from '@ringset/base'
import type { KindName, Packet } from '@ringset/protocol/packets'

/** The errors for a slot that is moving or has moved. */
export const slotRefusals: ReadonlySet<ErrorCode> = new Set(['MOVED', 'STALE_SLOT', 'SLOT_SEALED'])

export function carriesMessage(kind: KindName): boolean {
  return kind === 'APPEND' || kind === 'ROOM_PUBLISH'
}

/**
 * Whether a process that forwards a request retries it after this error. After OUT_OF_ORDER only
 * the original sender can retry, because it knows whether the preceding message is still pending.
 */
export function isRetriedInTransit(code: ErrorCode): boolean {
  return errorCodes[code].retry && code !== 'OUT_OF_ORDER'
}

/**
 * Returns the final error to report for a message.
 * @param maybeDone whether an earlier attempt went unanswered. If so, the error must not claim that
 *   the message was not stored, or the caller would resend it under a new id and create a
 *   duplicate.
 */
export function refusal(error: RingsetError, maybeDone: boolean): RingsetError {
  if (!maybeDone || error.outcome === 'unknown') return error
  const text = `cancelled, but it may have taken effect: ${error.message}`
  return new RingsetError('CANCELLED', text, { reason: error.code }, error)
}

/**
 * Like `refusal`, for a process that answers the message's sender. A temporary error after an
 * unanswered attempt becomes TIMEOUT instead of CANCELLED, so that the sender retries.
 */
export function forwardedRefusal(error: RingsetError, maybeDone: boolean): RingsetError {
  const isTemporary = maybeDone && error.outcome === 'not-done' && errorCodes[error.code].retry
  if (!isTemporary) return refusal(error, maybeDone)
  return new RingsetError('TIMEOUT', error.message, error.facts, error)
}

/**
 * Whether an error says that a set is known to be down, so that retrying now is pointless. Only in
 * that case does SET_UNAVAILABLE have a `retryAfterMs`.
 */
export function isOutage(code: ErrorCode, retryAfterMs: number): boolean {
  return code === 'SET_UNAVAILABLE' && retryAfterMs > 0
}

/**
 * Marks a duplicate as `retried` if an earlier attempt of the same request went unanswered, because
 * that attempt may be the one that stored the message. Each process that retries must call this.
 */
export function answerAfterRetries<P extends Packet>(received: P, maybeDone: boolean): P {
  if (!maybeDone || received.kind !== 'APPEND_OK') return received
  const { payload } = received
  return payload.duplicate ? { ...received, payload: { ...payload, retried: true } } : received
}
