/*
 * Compares a set's log with the routing table. Epochs order the tables of only one history. After
 * the arbiters or the set were rolled back, the table may have a higher epoch than the log, and
 * still disagree with it about a move or a resumption. A set that served with such a table would
 * send messages to the wrong set, and store rows for users who live elsewhere.
 */

import { resumptionOf, type TableView } from '@ringset/routing-table'
import type { KernelHost } from '../host.ts'
import { isBehind } from '../host.ts'

/** Whether an operator has resumed the set with a history that this replica does not have. */
export function isAbandoned({ env, machine, rows, setId }: KernelHost): boolean {
  const request = resumptionOf(env.table().table, setId)
  return request !== undefined && request.index > machine.resumption.ofGroup(rows).index
}

/**
 * Whether the log and the routing table are from different histories. A table that is merely older
 * than the log is not. This visits every slot; see `TableCheck` for a cached result.
 */
export function contradictsTable(host: KernelHost): boolean {
  return !isBehind(host) && (isAbandoned(host) || hasOtherSlots(host))
}

/**
 * Tells a leader whether it must stop serving because of its routing table. The result is not
 * stored, because a deposed leader may also lack a move until it hears from its successor.
 */
export class TableCheck {
  readonly #host: KernelHost
  #last: { view: TableView; ownershipChanges: number; hasFailed: boolean } | undefined

  constructor(host: KernelHost) {
    this.#host = host
  }

  /** Repeats the comparison only after the table or the ownership of a slot has changed. */
  hasFailed(): boolean {
    const { env, machine, setId } = this.#host
    const view = env.table()
    const ownershipChanges = machine.ownership.changes
    if (this.#last?.view === view && this.#last.ownershipChanges === ownershipChanges) {
      return this.#last.hasFailed
    }
    // Other sets take the slots of a lost set without its log recording that, and they read the
    // data from it.
    const isLost = (view.set(setId)?.state ?? 'lost') === 'lost'
    const hasFailed = !isLost && contradictsTable(this.#host)
    this.#last = { view, ownershipChanges, hasFailed }
    return hasFailed
  }
}

/** Whether the log and the routing table disagree about a move or a resumption. */
function hasOtherSlots({ env, machine, rows, setId }: KernelHost): boolean {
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
