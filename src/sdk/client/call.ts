import { RingsetError } from '../../base/errors.ts'
import type { PayloadOf } from '../../protocol/packets/kinds.ts'
import type { CallOptions } from './api.ts'
import type { CallKind, CallResult } from './calls.ts'
import type { ClientCore } from './client-core.ts'
import { aborted } from './client-ended.ts'

export type CallAnswer<K extends CallKind> = Exclude<CallResult<K>, RingsetError>

const callTimeoutMs = 10_000

/** Sends a request and resolves with its answer. Rejects with CANCELLED, TIMEOUT … */
export function callOn<K extends CallKind>(
  core: ClientCore,
  kind: K,
  payload: PayloadOf<K>,
  { signal, timeoutMs = callTimeoutMs }: CallOptions
): Promise<CallAnswer<K>> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) throw aborted(signal)
    let end: ((error: RingsetError) => void) | undefined
    const abort = (): void => end?.(aborted(signal!))
    signal?.addEventListener('abort', abort)
    end = core.request(kind, payload, timeoutMs, result => {
      signal?.removeEventListener('abort', abort)
      if (result instanceof RingsetError) reject(result)
      else resolve(result as CallAnswer<K>)
    })
  })
}
