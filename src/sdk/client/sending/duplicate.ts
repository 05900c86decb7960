import type { PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import type { Sent } from '../message-api.ts'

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
