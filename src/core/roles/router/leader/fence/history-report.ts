import { resumptionOf } from '#protocol/table/lineage.ts'
import { isBehind, type RouterParts } from '../admission.ts'
import { type Fence, isAbandoned } from './fence.ts'

/**
 * Summarizes this replica's history: its message counts and slots. After a rollback or a fork, an
 * operator compares these reports to choose the history with which the set continues (a
 * *resumption*). The lists are empty while the set is healthy. See `RouterHistory` in
 * control.proto.
 */
export function historyReport(parts: RouterParts, fence: Fence) {
  const { machine, rows, replica } = parts
  const { history, ownership, resumption } = machine
  const { isRunning: isResuming } = resumption.ofGroup(rows)
  const contradictsTable = !isBehind(parts) && (isAbandoned(parts) || hasOtherSlots(parts))
  const isHealthy =
    replica.leader() !== 0 && !contradictsTable && !isResuming && !history.fence(rows)
  const states = [
    'owned',
    'sealed',
    'imported',
    ...(isResuming ? (['importing'] as const) : [])
  ] as const
  const slots = isHealthy ? [] : states.flatMap(state => ownership.slotsIn(rows, state))
  return {
    messages: history.mark(rows, 0).messages,
    // Also report the periods just before and after the resumption. The chosen replica is elected
    // before it applies the command that begins the resumption, and it refuses requests until the
    // tick after the command that ends it.
    isResuming: isResuming || isAbandoned(parts) || fence.state === 'resuming',
    isRelisting:
      replica.leading() &&
      (parts.env.table().table?.recovery?.era ?? 0) > history.relistedEra(rows),
    contradictsTable: contradictsTable && replica.leading(),
    counts: isHealthy ? [] : history.branchCounts(rows),
    slots: slots.map(slot => ({ slot, epoch: ownership.slotEpoch(rows, slot) }))
  }
}

/** Whether the log and the routing table disagree about a move or a resumption. */
function hasOtherSlots({ env, machine, rows, setId }: RouterParts): boolean {
  const { table } = env.table()
  const { ownership } = machine
  const { epoch, isRunning } = machine.resumption.ofGroup(rows)
  if (table === undefined) return false
  if (epoch !== (resumptionOf(table, setId)?.epoch ?? 0)) return true
  for (const run of isRunning ? [] : table.runs) {
    const isOwn = run.setId === setId
    for (let slot = run.first; slot < run.first + run.count; slot++) {
      const state = ownership.state(rows, slot)
      const slotEpoch = ownership.slotEpoch(rows, slot)
      // A new set may not have claimed its slots from the first table yet.
      if (state === 'sealed' || state === 'imported' || (slotEpoch === 0 && run.slotEpoch === 1))
        continue
      if (state === 'owned' ? !isOwn || slotEpoch !== run.slotEpoch : isOwn) return true
    }
  }
  return false
}
