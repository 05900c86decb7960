import type { KernelHost } from '../host.ts'
import type { Fence } from './fence.ts'
import { contradictsTable, isAbandoned } from './table-check.ts'

/**
 * Summarizes this replica's history: its message counts and slots. After a rollback or a fork, an
 * operator compares these reports to choose the history with which the set continues (a
 * *resumption*). While the set is healthy, the lists have only what is needed to recognize an
 * abandoned replica. See `RouterHistory` in control.proto.
 */
export function historyReport(host: KernelHost, fence: Fence) {
  const { machine, rows, replica } = host
  const { history, ownership, resumption } = machine
  const { isRunning: isResuming } = resumption.ofGroup(rows)
  const hasOtherHistory = contradictsTable(host)
  const isHealthy =
    replica.leader() !== 0 && !hasOtherHistory && !isResuming && !history.fence(rows)
  const states = [
    'owned',
    'sealed',
    'imported',
    ...(isResuming ? (['importing'] as const) : [])
  ] as const
  const slots = isHealthy ? [] : states.flatMap(state => ownership.slotsIn(rows, state))
  const counts = history.branchCounts(rows)
  const { refoundedAt } = replica.lineage()
  const resumedAt = refoundedAt > 0 ? counts.findIndex(({ index }) => index > refoundedAt) : -1
  return {
    messages: history.mark(rows, 0).messages,
    // Also report the periods just before and after the resumption. The chosen replica is elected
    // before it applies the command that begins the resumption, and it refuses requests until the
    // tick after the command that ends it.
    isResuming: isResuming || isAbandoned(host) || fence.state === 'resuming',
    awaitsWitness: fence.awaitsWitness,
    isRelisting:
      replica.leading() && (host.env.table().table?.recovery?.era ?? 0) > history.relistedEra(rows),
    contradictsTable: hasOtherHistory && replica.leading(),
    counts: isHealthy ? counts.slice(0, resumedAt + 1) : counts,
    beganEmpty: history.beganEmpty(rows),
    slots: slots.map(slot => ({ slot, epoch: ownership.slotEpoch(rows, slot) }))
  }
}

/** The report of a replica whose history is in a damaged row. */
export const unreadHistory: ReturnType<typeof historyReport> = {
  messages: 0,
  isResuming: false,
  awaitsWitness: false,
  isRelisting: false,
  contradictsTable: false,
  counts: [],
  beganEmpty: false,
  slots: []
}
