import type { PayloadOf } from '../../../../protocol/packets/kinds.ts'
import { isContent, messageKinds } from '../../../../protocol/packets/message-header.ts'
import { isGroup } from '../../../../protocol/session.ts'
import { hasLevel } from '../../../../protocol/table/feature-level.ts'
import { readMessage } from '../../state/sessions/timelines.ts'
import type { RouterParts } from '../admission.ts'

/**
 * Marks a recall whose target may have no sender, as a system notice in a group: copies erase such
 * a message only then. Undefined if the feature level does not allow that yet.
 */
export function withNoticeRecall(
  { env, rows }: RouterParts,
  slot: number,
  sent: PayloadOf<'APPEND'>
): PayloadOf<'APPEND'> | undefined {
  const { session, header } = sent
  if (header?.kind !== messageKinds.recall || !isGroup(session)) return sent
  const target = readMessage(rows, { slot, session }, header.target)
  if (target !== undefined && (target.from !== '' || !isContent(target))) return sent
  if (hasLevel(env.table().table, 3)) return { ...sent, header: { ...header, notice: true } }
  return target === undefined ? sent : undefined
}
