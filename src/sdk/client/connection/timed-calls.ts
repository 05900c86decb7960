import { RingsetError } from '@ringset/base'
import type { PayloadOf } from '@ringset/protocol/packets'
import type { CallOptions } from '../api.ts'
import type { CallAnswer, CallKind } from '../calls.ts'
import { callOptions } from '../client-arguments.ts'
import type { ClientCore } from '../client-core.ts'
import { aborted } from '../client-ended.ts'
import { onAbort, unlessAborted, withTimeout } from '../promises.ts'

const callTimeoutMs = 10_000

/** Sends a request and resolves with its response. Rejects with CANCELLED, TIMEOUT … */
export function callOn<K extends CallKind>(
  core: ClientCore,
  kind: K,
  payload: PayloadOf<K>,
  { signal, timeoutMs = callTimeoutMs }: CallOptions
): Promise<CallAnswer<K>> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) throw aborted(signal)
    let end: ((error: RingsetError) => void) | undefined
    const unwatch = onAbort(signal, error => end?.(error))
    end = core.request(kind, payload, timeoutMs, result => {
      unwatch()
      if (result instanceof RingsetError) reject(result)
      else resolve(result as CallAnswer<K>)
    })
  })
}

/** Rejects with CANCELLED or TIMEOUT, as a call with these options does. */
export async function waitFor(promise: Promise<void>, options: CallOptions): Promise<void> {
  const { signal, timeoutMs = callTimeoutMs } = callOptions(options, 'options')
  await withTimeout(unlessAborted(promise, signal), timeoutMs)
}
