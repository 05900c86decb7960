import { RingsetError } from '@ringset/base'
import { Tally } from '@ringset/base/collections'
import type { PayloadOf } from '@ringset/protocol/packets'
import type { Sent } from '../message-api.ts'
import type { Outgoing, SendResult } from './outbox.ts'

/** How many keys of calls with an unknown outcome are remembered. */
const doubtfulKeysMax = 10_000

/**
 * Who else may have used a message's identity.
 * - `call`: nobody, because the client made the id for this call.
 * - `device`: other calls may have used the key, but none of them with this device id.
 * - `shared`: any earlier call.
 */
export type IdScope = 'call' | 'device' | 'shared'

/**
 * Decides whether an earlier call stored a message. A router reports `duplicate` for every repeated
 * id, even if only a retry within this call has repeated it.
 */
export function duplicateOf(
  answer: Pick<PayloadOf<'APPEND_OK'>, 'duplicate' | 'retried' | 'sameDevice'>,
  scope: IdScope
): Pick<Sent, 'duplicate' | 'uncertain'> {
  const { duplicate, retried, sameDevice } = answer
  if (!duplicate || scope === 'call') return { duplicate: false }
  if (!retried || sameDevice === false) return { duplicate: true }
  return sameDevice && scope === 'device' ? { duplicate: false } : { duplicate, uncertain: true }
}

type KeyedCall = Pick<Outgoing, 'session' | 'clientMsgId'>

const nameOf = ({ session, clientMsgId }: KeyedCall): string => `${clientMsgId} ${session}`

/**
 * Tells whether an earlier call of this client can have stored a key, without remembering every
 * key. An acknowledged call has reported its message's timestamp, so a message with a higher
 * timestamp than all of those is not from such a call. That compares no clocks. Only the calls
 * without an acknowledgement are remembered by key.
 */
export class KeyedCalls {
  readonly #unacked = new Tally()
  #doubtfulKeys = 0
  #highestAtMs = 0

  /** Returns the timestamp above which a stored message with this key is from no earlier call. */
  begin(call: KeyedCall): number {
    return this.#unacked.add(nameOf(call), 1) > 1 ? Number.POSITIVE_INFINITY : this.#highestAtMs
  }

  /** Records the result of a call. Call it once for each `begin`. */
  end(call: KeyedCall, result: SendResult): void {
    if (!(result instanceof RingsetError)) {
      this.#highestAtMs = Math.max(this.#highestAtMs, result.atMs)
    } else if (result.outcome === 'unknown') {
      if (++this.#doubtfulKeys <= doubtfulKeysMax) return
      this.#highestAtMs = Number.POSITIVE_INFINITY
    }
    this.#unacked.add(nameOf(call), -1)
  }
}
