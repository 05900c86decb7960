import { bool, struct, uint } from '@ringset/base/encoding'
import { type MsgidRange, type RetentionPolicy, sessionState } from '@ringset/protocol/packets'
import type { Rows } from '@ringset/raft'
import { storedRow } from '@ringset/raft'
import { groupPrefix, numberOf, slotPrefix, sortable } from '#kernel/state/rows/row-keys.ts'
import { type Row, type RowCatalog, storedAs } from '#kernel/state/rows/row-kind.ts'
import { rowOwners } from '#kernel/state/rows/row-owners.ts'
import { type RowReader, SetWideTable, SlotTable } from '#kernel/state/rows/row-table.ts'
import { newState, type OwnState, type SessionRow } from '#kernel/state/sessions/sessions.ts'
import type { SessionRef } from '#kernel/state/sessions/timelines.ts'
import { hasMessages, type Timer, Timers } from './timers.ts'
import { tombstoneRows } from './tombstones.ts'

type Policy = { -readonly [K in keyof RetentionPolicy]: RetentionPolicy[K] }

/** The cluster or tenant policy that applies to a slot's sessions. */
export interface SlotPolicyRow extends Row, Policy {
  /** The table epoch of these settings. A leader with an older table does not overwrite them. */
  tableEpoch: number
  /** Whether any session in the slot has ever had a custom policy. */
  hasOwnPolicies: boolean
  /** The slot epoch in which all of the slot's sessions were scheduled, plus one. */
  scheduledIn: number
}

/** A session's retention state in its home. The limits here are always 0; see `Timers` instead. */
export interface SessionPolicyRow extends Row, Policy {
  version: number
  /** The session's due time in the schedule, or 0 if it is not scheduled. */
  dueMs: number
  /** When to check the deduplication rows, and the session's msgid range at scheduling time. */
  sendersDueMs: number
  sendersFirst: number
  sendersLatest: number
}

/** A copy's summary of its deleted messages. A new copy starts from this state. */
export interface BaseRow extends Row {
  /** The oldest msgid that is still stored, or 0 if nothing has been deleted. */
  first: number
  /** The archive has the messages from this msgid up to `first`. */
  readableFrom: number
  /** The counts of the session before `first`. */
  state: OwnState
}

export const baseRows = { name: 'base', version: 1, holds: 'copies', grantsAccess: false } as const

/** What a slot remembers about the archive. */
interface ArchiveUseRow extends Row {
  /** Whether the slot has ever used an archive. Stays true even if the sink is removed. */
  isUsed: boolean
  /** When the archive was last found to have lost rows, or 0 if never. */
  behindAtMs: number
}

/** The schedule has one empty row per session, ordered by due time. It does not move with slots. */
const scheduleRows = { name: 'expiry', version: 1, holds: 'internal', grantsAccess: false } as const
export const schedulePrefix = `${groupPrefix}/${scheduleRows.name}/`

export const scheduleKey = (dueMs: number, session: string): string =>
  `${schedulePrefix}${sortable(dueMs)}/${session}`

export function readScheduleKey(key: string): { dueMs: number; session: string } {
  const slash = key.indexOf('/', schedulePrefix.length)
  return { dueMs: numberOf(key.slice(schedulePrefix.length, slash)), session: key.slice(slash + 1) }
}

export const isLimited = ({ maxAgeMs, maxCount }: RetentionPolicy): boolean =>
  maxAgeMs > 0 || maxCount > 0

/** Returns the stricter of two limits, where 0 means unlimited. */
export const lowerLimit = (a: number, b: number): number => Math.min(a || b, b || a)

const policyFields = { maxAgeMs: uint(), maxCount: uint() }
const noPolicy = { maxAgeMs: 0, maxCount: 0 }
const noTimers: readonly Timer[] = []
const slotFields = struct({
  ...policyFields,
  tableEpoch: uint(),
  hasOwnPolicies: bool(),
  scheduledIn: uint()
})
const sessionFields = struct({
  ...policyFields,
  version: uint(),
  dueMs: uint(),
  sendersDueMs: uint(),
  sendersFirst: uint(),
  sendersLatest: uint()
})
export const baseFields = struct({ first: uint(), readableFrom: uint(), state: sessionState })

/** Stores retention policies, the expiry schedule and bases; see docs/operate/retention.md. */
export class Retention {
  readonly slots: SlotTable<SlotPolicyRow>
  readonly sessions: SlotTable<SessionPolicyRow>
  readonly bases: SlotTable<BaseRow>
  readonly timers: Timers
  /** A recent wall-clock time that a leader trusted, or 0 if none has been logged. */
  readonly clock: SetWideTable<Row & { wallMs: number }>
  /** The journal limits in effect. The configured limits may temporarily be shorter. */
  readonly journalLimits: SetWideTable<Row & { keepMs: number; backlogMs: number }>
  readonly archiveUses: SlotTable<ArchiveUseRow>

  constructor(catalog: RowCatalog) {
    catalog.addGroupRows(scheduleRows)
    this.timers = new Timers(catalog)
    this.clock = new SetWideTable<Row & { wallMs: number }>(catalog, {
      name: 'clock',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, wallMs: 0 }),
      ...storedAs(struct({ wallMs: uint() }))
    })
    this.journalLimits = new SetWideTable<Row & { keepMs: number; backlogMs: number }>(catalog, {
      name: 'journal-limits',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, keepMs: 0, backlogMs: 0 }),
      ...storedAs(struct({ keepMs: uint(), backlogMs: uint() }))
    })
    this.slots = new SlotTable<SlotPolicyRow>(catalog, {
      name: 'slot-retention',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      move: 'copied',
      of: 'slot',
      inheritedId: slotPrefix,
      blank: key => ({
        key,
        dirty: false,
        ...noPolicy,
        tableEpoch: 0,
        hasOwnPolicies: false,
        scheduledIn: 0
      }),
      ...storedAs(slotFields)
    })
    this.sessions = new SlotTable<SessionPolicyRow>(catalog, {
      name: 'retention',
      version: 1,
      holds: 'numbers',
      grantsAccess: false,
      move: 'copied',
      of: rowOwners.session,
      blank: key => ({
        key,
        dirty: false,
        ...noPolicy,
        version: 0,
        dueMs: 0,
        sendersDueMs: 0,
        sendersFirst: 0,
        sendersLatest: 0
      }),
      ...storedAs(sessionFields)
    })
    catalog.addSlotRows(tombstoneRows)
    this.archiveUses = new SlotTable<ArchiveUseRow>(catalog, {
      name: 'archive-use',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      move: 'copied',
      of: 'slot',
      inheritedId: slotPrefix,
      blank: key => ({ key, dirty: false, isUsed: false, behindAtMs: 0 }),
      ...storedAs(struct({ isUsed: bool(), behindAtMs: uint() }))
    })
    this.bases = new SlotTable<BaseRow>(catalog, {
      ...baseRows,
      move: 'derived',
      of: rowOwners.session,
      extraBytes: () => 300,
      blank: key => ({ key, dirty: false, first: 0, readableFrom: 1, state: newState() }),
      read: (row, reader) => Object.assign(row, baseFields.read(reader)),
      write: (row, writer) => {
        if (row.first > 0) baseFields.write(writer, row)
      }
    })
  }

  ofSlot(rows: RowReader, slot: number): SlotPolicyRow {
    return this.slots.ofSlot(rows, slot, slotPrefix(slot))
  }

  ofSession(rows: RowReader, { slot, session }: SessionRef): SessionPolicyRow {
    return this.sessions.ofSlot(rows, slot, session)
  }

  base(rows: RowReader, { slot, session }: SessionRef): BaseRow {
    return this.bases.ofSlot(rows, slot, session)
  }

  archiveUse(rows: RowReader, slot: number): ArchiveUseRow {
    return this.archiveUses.ofSlot(rows, slot, slotPrefix(slot))
  }

  /** The messages that only the archive has. */
  archivedRange(rows: RowReader, at: SessionRef): MsgidRange | undefined {
    const { first, readableFrom } = this.bases.peek(rows, at.slot, at.session)
    return readableFrom < first ? { from: readableFrom, to: first - 1 } : undefined
  }

  /** Whether this copy has expired messages. `first` can also exceed 1 after the loss of a set. */
  hasBase(rows: RowReader, row: SessionRow): boolean {
    return row.first > 1 && this.base(rows, row).first > 0
  }

  /** The policy of the conversation for its next message. */
  ownPolicy(rows: RowReader, at: SessionRef): RetentionPolicy {
    const open = this.timers.of(rows, at).find(({ last }) => last === 0)
    const { maxAgeMs, maxCount } = open ?? noPolicy
    return { maxAgeMs, maxCount }
  }

  /** A session's timers that still have messages to expire, ascending. */
  runningTimers(rows: RowReader, row: SessionRow): readonly Timer[] {
    if (!this.ofSlot(rows, row.slot).hasOwnPolicies) return noTimers
    return this.timers.of(rows, row).filter(timer => hasMessages(timer, row))
  }

  /**
   * Reschedules a session.
   * @param dueMs the new due time, or 0 to remove the session from the schedule.
   */
  schedule(rows: Rows, at: SessionRef, dueMs: number): void {
    const row = this.ofSession(rows, at)
    if (row.dueMs === 0 && dueMs === 0) return
    if (row.dueMs !== 0) rows.delete(scheduleKey(row.dueMs, at.session))
    if (dueMs !== 0) this.putDue(rows, at.session, dueMs)
    this.sessions.touch(Object.assign(row, { dueMs }))
  }

  putDue(rows: Rows, session: string, dueMs: number): void {
    rows.put(scheduleKey(dueMs, session), storedRow(scheduleRows, Buffer.alloc(0)))
  }
}
