import { isGroup } from '@ringset/protocol'
import type { KernelState } from '../kernel-state.ts'
import { hasSenderRows } from '../sessions/recent-senders.ts'
import type { PlannedMessage, Planning } from './command.ts'

/**
 * Prefetches the rows needed to apply a message. If the session's row is not cached, assumes that
 * the session exists and requests all other rows too, so that one round of reads is enough.
 */
export function planMessage(planning: Planning<KernelState>, message: PlannedMessage): void {
  const { state, rows, attempt } = planning
  const { slot, session } = message
  const row = attempt(() => state.sessions.get(rows, slot, session))
  if (message.senders !== undefined) {
    // The state of other senders is nearly always in the session's row.
    const isLikely = message.isKeyed || isGroup(session)
    if (row === undefined ? isLikely : hasSenderRows(row.senders)) {
      for (const sender of message.senders())
        attempt(() => state.dedup.stored(rows, message, sender))
    }
    attempt(() => state.eras.get(rows, slot))
  }
  state.rules.effects.plan(planning, message, row)
}
