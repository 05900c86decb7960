/*
 * A ban is stored in the user's own set, but the user's messages are stored in the home set of each
 * conversation. So that no send has to ask another set, the user's set sends every set a *notice*:
 * one row that says whether the user is banned or erased.
 *
 * The entry that changes a ban also writes a `pendingNotice` record. `LockOutNotices` deletes it
 * once all sets have confirmed, so the work survives failovers and moves with the user's slot.
 *
 * Invariants:
 * - A notice never replaces a later one: it carries the user's count of access changes.
 * - A restore or a recovery can turn that count back. A notice therefore counts only in the
 *   *history* in which it was sent, and each set sends its notices again in a new history.
 */

import { crc32OfString, oneOf, struct, uint, type ValueOf } from '@ringset/base/encoding'
import { type LockOutNotice, lockOutStates } from '@ringset/protocol/packets'
import type { RoutingTable } from '@ringset/routing-table'
import { type Row, type RowCatalog, storedAs } from '#kernel/state/rows/row-kind.ts'
import { type RowReader, SetWideTable } from '#kernel/state/rows/row-table.ts'

interface NoticeRow extends Row, Omit<LockOutNotice, 'uid'> {
  history: number
}

/**
 * The last round in which a set has sent all its notices: a hash of the history and the sets, and
 * the epoch in which the newest of its slots had arrived.
 */
export const round = struct({ audience: uint(), slotEpoch: uint() })
type Round = ValueOf<typeof round>

/** Stands for the time before the first round. */
export const nobodyInformed: Round = { audience: 1, slotEpoch: 0 }

/** Identifies the last restore, recovery and resumption. */
export function historyOf({ origin, recovery, resumptions = [] }: RoutingTable): number {
  if (origin === undefined && recovery === undefined && resumptions.length === 0) return 0
  return crc32OfString([origin?.era, recovery?.epoch, ...resumptions.map(one => one.epoch)].join())
}

/** The notices that this set has received, about the users of all sets. */
export class LockOuts {
  readonly #notices: SetWideTable<NoticeRow>
  readonly #informed: SetWideTable<Row & Round>

  constructor(catalog: RowCatalog) {
    this.#notices = new SetWideTable<NoticeRow>(catalog, {
      name: 'lock-out',
      version: 1,
      holds: 'numbers',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, state: 'admitted', changes: 0, history: 0 }),
      ...storedAs(struct({ state: oneOf(lockOutStates), changes: uint(), history: uint() }))
    })
    this.#informed = new SetWideTable<Row & Round>(catalog, {
      name: 'lock-out-audience',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, audience: 0, slotEpoch: 0 }),
      ...storedAs(round)
    })
  }

  stateOf(rows: RowReader, uid: string, table: RoutingTable): LockOutNotice['state'] {
    if (uid === '') return 'admitted'
    const { state, history } = this.#notices.ofGroup(rows, uid)
    return state === 'admitted' || history === historyOf(table) ? state : 'admitted'
  }

  isNews(rows: RowReader, { uid, changes }: LockOutNotice, history: number): boolean {
    const stored = this.#notices.peek(rows, uid)
    return stored.history !== history || stored.changes < changes
  }

  store(rows: RowReader, notice: LockOutNotice, history: number): void {
    if (!this.isNews(rows, notice, history)) return
    const { uid, state, changes } = notice
    this.#notices.touch(
      Object.assign(this.#notices.ofGroup(rows, uid), { state, changes, history })
    )
  }

  /** False until a logged command has shown that the cluster version allows notices. */
  isQueueing(rows: RowReader): boolean {
    return this.informed(rows).audience > 0
  }

  informed(rows: RowReader): Readonly<Round> {
    return this.#informed.ofGroup(rows)
  }

  setInformed(rows: RowReader, { audience, slotEpoch }: Round): void {
    this.#informed.touch(Object.assign(this.#informed.ofGroup(rows), { audience, slotEpoch }))
  }
}
