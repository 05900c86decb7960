import { isGroup } from '@ringset/protocol'
import { isContent, messageKinds, type PayloadOf } from '@ringset/protocol/packets'
import type { Host } from '#conversation/host.ts'
import { readMessage } from '#kernel/state/sessions/timelines.ts'

/**
 * Flags a recall whose target message has no sender or is in a dissolved group. Replicas apply such
 * a recall only if it is flagged.
 */
export function withMarkedRecall(
  { machine, rows }: Host,
  slot: number,
  sent: PayloadOf<'APPEND'>
): PayloadOf<'APPEND'> {
  const { session, header } = sent
  if (header?.kind !== messageKinds.recall || !isGroup(session)) return sent
  const target = readMessage(rows, { slot, session }, header.target)
  const isNotice = target?.from === '' && isContent(target)
  const needsMark =
    isNotice || target === undefined || machine.groups.info(rows, { slot, session }).dissolved
  return needsMark ? { ...sent, header: { ...header, notice: true } } : sent
}
