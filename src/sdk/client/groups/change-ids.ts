import { isRetryId } from '@ringset/base'
import type { PayloadOf } from '@ringset/protocol/packets'
import { idOfKey } from '../sending/message-key.ts'

/**
 * Derives ids for group changes from an idempotency key, so that replaying the same calls yields
 * the same ids. Also adds the digest that lets a router detect a reused key. Other requests get
 * neither.
 */
export function changeIds(
  key: string | undefined
): (request: object) => { id?: number; digest?: number } {
  let changes = 0
  return ({ change, trial }: Partial<PayloadOf<'GROUP_CHANGE'>>) => {
    if (key === undefined || change === undefined || trial !== undefined) return {}
    const { action, uids, role, untilMs, invite } = change
    const settings = Object.entries(change.settings).filter(([, value]) => value !== undefined)
    const content = [action, uids.toSorted(), settings.sort(), role, untilMs, invite]
    const digest = isRetryId(key) ? 0 : hash48(JSON.stringify(content))
    return { id: hash48(`${changes++}/${key}`), digest }
  }
}

const hash48 = (text: string): number => idOfKey(text) % 2 ** 48
