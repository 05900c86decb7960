import type { PayloadOf } from '../../../../protocol/packets/kinds.ts'
import { isContent, messageKinds } from '../../../../protocol/packets/message-header.ts'
import { isGroup } from '../../../../protocol/session.ts'
import { hasLevel } from '../../../../protocol/table/feature-level.ts'
import { readMessage } from '../../state/sessions/timelines.ts'
import type { RouterParts } from '../admission.ts'

/**
 * Marks a recall that replicas of 1.0.0 would not apply: of a message without a sender, or in a
 * dissolved group. Undefined if it would succeed without an effect at the present feature level.
 */
export function withMarkedRecall(
  { env, machine, rows }: RouterParts,
  slot: number,
  sent: PayloadOf<'APPEND'>
): PayloadOf<'APPEND'> | undefined {
  const { session, header } = sent
  if (header?.kind !== messageKinds.recall || !isGroup(session)) return sent
  const target = readMessage(rows, { slot, session }, header.target)
  const isNotice = target?.from === '' && isContent(target)
  if (!hasLevel(env.table().table, 3)) return isNotice ? undefined : sent
  const needsMark =
    isNotice || target === undefined || machine.groups.info(rows, { slot, session }).dissolved
  return needsMark ? { ...sent, header: { ...header, notice: true } } : sent
}
