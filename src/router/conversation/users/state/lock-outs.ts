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

import { crc32OfString, list, oneOf, struct, uint, type ValueOf } from '@ringset/base/encoding'
import {
  type LockOutNotice,
  lockOutNotice,
  lockOutStates,
  noticesPerPacket,
  uid as uidField
} from '@ringset/protocol/packets'
import { encodeValue, isPermanentBan, keyIn, teamRecords } from '@ringset/protocol/records'
import { featureLevels, type RoutingTable } from '@ringset/routing-table'
import type { RouterState } from '#conversation/router-state.ts'
import { type AppliedEntry, commandsFor, namesIn, owned } from '#kernel/state/commands/command.ts'
import { type Row, type RowCatalog, storedAs } from '#kernel/state/rows/row-kind.ts'
import { type RowReader, SetWideTable } from '#kernel/state/rows/row-table.ts'
import type { UserRef } from '#kernel/state/sessions/sessions.ts'

const { command, ownerCommand } = commandsFor<RouterState>()

interface NoticeRow extends Row, Omit<LockOutNotice, 'uid'> {
  history: number
}

/**
 * The last round in which a set has sent all its notices: a hash of the history and the sets, and
 * the epoch in which the newest of its slots had arrived.
 */
const round = struct({ audience: uint(), slotEpoch: uint() })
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

/** The notice for a user of this set. */
export function noticeOf(
  { access, erasureView }: RouterState,
  rows: RowReader,
  user: UserRef
): LockOutNotice {
  const { slot, uid } = user
  const changes = access.changes(rows, slot, uid)
  const bannedSinceMs = access.bannedSinceMs(rows, slot, uid)
  if (bannedSinceMs === 0) return { uid, changes, state: 'admitted' }
  const isErased = isPermanentBan({
    bannedSinceMs,
    isBeingErased: erasureView.of(rows, user) !== undefined,
    erasedAtMs: erasureView.finishedAtMs(rows, user),
    hasTombstone: false
  })
  return { uid, changes, state: isErased ? 'erased' : 'banned' }
}

const pendingKey = (uid: string): string => keyIn(teamRecords.pendingNotice, uid)

/** Whether some set may lack the current notice of a user of this set. */
export function isNoticePending(
  { records }: RouterState,
  rows: RowReader,
  { slot, uid }: UserRef
): boolean {
  return records.get(rows, { slot, owner: uid }, pendingKey(uid)) !== undefined
}

/** Called by each entry that changes `noticeOf`. */
export function queueNotice(state: RouterState, entry: AppliedEntry, { slot, uid }: UserRef): void {
  if (!state.lockOuts.isQueueing(entry.rows)) return
  const content = { value: encodeValue({}), dueAtMs: 0, isTask: false }
  state.records.put(entry, { slot, owner: uid }, pendingKey(uid), content)
  state.listener.noticeQueued?.()
}

const level = featureLevels.lockOutNotices

export const lockOutCommands = {
  /** Executes LOCK_OUTS. */
  storeNotices: command({
    number: 181,
    level,
    isHousekeeping: true,
    layout: struct({ history: uint(), notices: list(lockOutNotice, noticesPerPacket) }),
    example: { history: 7, notices: [{ uid: 'ann', state: 'banned', changes: 2 }] },
    apply({ lockOuts }, { history, notices }, { rows }) {
      for (const notice of notices) lockOuts.store(rows, notice, history)
      return {}
    }
  }),

  /** Records that all sets have the notice with this count of changes. */
  confirmNotice: ownerCommand({
    number: 182,
    level,
    isHousekeeping: true,
    names: namesIn.uid,
    layout: struct({ ...owned, uid: uidField, changes: uint() }),
    apply({ access, records }, { slot, uid, changes }, entry) {
      const done = access.changes(entry.rows, slot, uid) === changes
      if (done) records.put(entry, { slot, owner: uid }, pendingKey(uid), undefined)
      return { done }
    }
  }),

  /** Sets `LockOuts.informed`. From the first such entry on, the set queues notices. */
  setInformed: command({
    number: 183,
    level,
    isHousekeeping: true,
    layout: round,
    example: nobodyInformed,
    apply({ lockOuts }, fields, { rows }) {
      lockOuts.setInformed(rows, fields)
      return {}
    }
  })
}
