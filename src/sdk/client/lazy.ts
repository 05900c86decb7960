/*
 * Runs calls that need the extras (extras.ts), which a browser fetches on first use.
 *
 * Invariants:
 * - Once the extras are there, a call runs synchronously, as if they had been imported.
 * - During a fetch, calls wait in one queue, and then run in the order in which they were made.
 * - After a failed fetch, the calls that need the extras have had no effect. The next one fetches
 *   again.
 */

import { RingsetError } from '@ringset/base'
import { refuseIfAborted } from './client-ended.ts'
import { type Extras, importExtras, includedExtras } from './extras-source.ts'
import type { CallOptions } from './message-api.ts'
import { onAbort, withTimeout } from './promises.ts'

/** Calls stop waiting for a fetch after this long. A later call can still use its result. */
const fetchTimeoutMs = 10_000

let extras = includedExtras
/** The calls that wait for the current fetch; undefined if there is none. */
let queue: Set<(failure?: RingsetError) => void> | undefined

export const loadedExtras = (): Extras | undefined => extras

/**
 * Runs a call with the extras. Rejects with UNREACHABLE if they cannot be fetched, and with
 * CANCELLED or TIMEOUT as `options` say.
 */
export function withExtras<T>(
  run: (extras: Extras) => T | Promise<T>,
  options?: CallOptions
): T | Promise<T> {
  if (extras) return run(extras)
  queue ??= startFetch()
  return inOrder(failure => (extras ? run(extras) : Promise.reject(failure)), options)
}

/** Runs a call after those that are waiting for the extras, even if their fetch fails. */
export function inOrder<T>(
  run: (failure?: RingsetError) => T | Promise<T>,
  options?: CallOptions
): T | Promise<T> {
  const waiting = queue
  if (waiting === undefined) return run()
  return new Promise((resolve, reject) => {
    // The call itself reports invalid options.
    const signal = options?.signal instanceof AbortSignal ? options.signal : undefined
    refuseIfAborted(signal)
    const leave = (): void => {
      waiting.delete(resume)
      clearTimeout(timer)
      unwatch()
    }
    const resume = (failure?: RingsetError): void => {
      leave()
      resolve((async () => await run(failure))())
    }
    const giveUp = ({ code, message, cause }: RingsetError): void => {
      leave()
      reject(new RingsetError(code, message, { hasEffect: false }, cause))
    }
    const { timeoutMs = Number.POSITIVE_INFINITY } = options ?? {}
    const late = (): void => giveUp(new RingsetError('TIMEOUT', 'the SDK is still loading'))
    const timer = timeoutMs < fetchTimeoutMs ? setTimeout(late, timeoutMs) : undefined
    const unwatch = onAbort(signal, giveUp)
    waiting.add(resume)
  })
}

function startFetch(): NonNullable<typeof queue> {
  const waiting: typeof queue = new Set()
  const end = (failure?: RingsetError): void => {
    const calls = queue ?? []
    queue = undefined
    for (const resume of calls) resume(failure)
  }
  const fetched = importExtras().then(loaded => {
    extras = loaded
    end()
  })
  withTimeout(fetched, fetchTimeoutMs).catch(cause => {
    const text = `cannot fetch a part of the SDK that this call needs: ${cause.message}`
    const remedy = 'Retry when the device is online. If the site was updated, reload the page.'
    end(new RingsetError('UNREACHABLE', text, { remedy }, cause))
  })
  return waiting
}
