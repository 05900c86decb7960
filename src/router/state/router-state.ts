import type { Message, Route } from '@ringset/protocol/packets/layouts.ts'
import type { Rows } from '@ringset/raft'
import type { SlotSpace } from '@ringset/routing-table/slot-of.ts'
import { slotOfKey } from '@ringset/routing-table/slot-of.ts'
import { Amendments } from '../messaging/conversations/state/amendments.ts'
import { UserSettings } from '../messaging/conversations/state/user-settings.ts'
import { Erasures } from '../messaging/erasure/state/erasures.ts'
import { GroupCopies } from '../messaging/groups/state/group-copies.ts'
import { Groups } from '../messaging/groups/state/groups.ts'
import { isPresent, type Member } from '../messaging/groups/state/member.ts'
import { Journal } from '../messaging/journal/state/journal.ts'
import { Permits } from '../messaging/records/state/permits.ts'
import { type RecordListener, Records } from '../messaging/records/state/records.ts'
import { Retention } from '../messaging/retention/state/retention.ts'
import { StoredBytes } from '../messaging/retention/state/stored-bytes.ts'
import { TenantBytes } from '../messaging/retention/state/tenant-bytes.ts'
import { RevocationLog } from '../messaging/revocations/state/revocation-log.ts'
import { Rooms } from '../messaging/rooms/state/rooms.ts'
import { DailyCounts } from '../messaging/statistics/state/daily-counts.ts'
import { Branches, FormerLogs } from './branches.ts'
import { ChangeLog } from './change-log.ts'
import { Channels } from './channels.ts'
import { CountersTable } from './counters.ts'
import { Eras } from './eras.ts'
import { DeviceResets } from './fence/device-resets.ts'
import { ResumptionState } from './fence/resumption-state.ts'
import { SetHistory } from './fence/set-history.ts'
import { arrivalRows } from './moves/arrival-progress.ts'
import { WriteLog } from './moves/write-log.ts'
import { Ownership } from './ownership.ts'
import { RowCatalog } from './rows/row-kind.ts'
import { StoredKeys } from './rows/stored-keys.ts'
import { Sequences } from './sequences.ts'
import { Dedup } from './sessions/dedup.ts'
import { Gaps } from './sessions/gaps.ts'
import { importedCopyRows } from './sessions/imported-copies.ts'
import { KeptKeys } from './sessions/kept-keys.ts'
import { Members } from './sessions/members.ts'
import { isContact } from './sessions/read-cursors.ts'
import { countMessage } from './sessions/session-state.ts'
import { type SessionRow, Sessions } from './sessions/sessions.ts'
import { timelineRows } from './sessions/timelines.ts'
import { Divisions } from './splits/divisions.ts'
import { TimeFloor } from './time-floor.ts'
import { Access } from './users/access.ts'
import { Presence } from './users/presence.ts'
import { StoredOrders } from './users/stored-orders.ts'
import { Transfers } from './users/transfers.ts'
import { UserIndex } from './users/user-index.ts'

const bothMembers = 0b11

/** Observes entries while they are applied. Must not change rows. */
export interface MachineListener extends RecordListener {
  /**
   * Called when a message is appended to a timeline, or is a local member's first message. Must not
   * modify `message`.
   */
  appended(row: SessionRow, msgid: number, message: Message): void
  /** Called once for each new message, in its home set. Copies and moves do not count. */
  accepted?(): void
  /** Called for each message that is stored, even if it is not visible yet, with `storedAtMs`. */
  stored?(session: string, atMs: number): void
  /**
   * Called when a session's read cursors or receipts change.
   * @param members a bitmask in which bit i is set if member i sees the change.
   */
  changed(row: SessionRow, members: number, isReceipt: boolean): void
  queued(targetSet: string, position: number, session: string, message: Buffer): void
  /**
   * Called when a connection is registered.
   * @param replaced the connections that it has replaced.
   */
  registered(route: Route, replaced: readonly Route[]): void
  /** Called when an operator closes these connections. */
  ended(routes: readonly Route[], reason: 'kicked' | 'banned' | 'signed-out' | 'role-changed'): void
  /** Called when a connection closes, whether or not it still had a route. */
  unregistered(route: Route): void
  /** Called when a user gains or loses a connection. */
  connectionsChanged?(slot: number, uid: string): void
  /** Called when a user connects or disconnects, with the wall-clock time. */
  wasConnected?(uid: string, wallMs: number): void
  /** Called when a conversation is added to a user's index. */
  indexed?(slot: number, uid: string): void
  /**
   * Called when users join, leave or are introduced to a group. `uids` is undefined if any member
   * may have changed.
   */
  membersChanged?(row: SessionRow, uids: readonly string[] | undefined): void
  /** Called when a message becomes the newest of its session, even without a local member. */
  published?(row: SessionRow, message: Message): void
  /** Called with the key of each row that is deleted, and of each message that is overwritten. */
  readonly rowDeleted?: (key: string) => void
  /** Called when this set deletes its copy of a session, or a part of it. */
  copyDropped?(row: SessionRow): void
  /** Called when a large group receives a message. */
  largeGroupChanged?(): void
  /** Called for a change that only this user sees: new settings, or a group's read state. */
  ownChanged?(row: SessionRow, uid: string): void
  /** Called when messages are scheduled for deletion at this wall-clock time. */
  scheduled?(dueMs: number): void
}

/**
 * The tables of a set. Commands change them, and the leader reads them. The tables depend on
 * neither the commands nor this class.
 */
export class RouterState {
  readonly listener: MachineListener
  readonly catalog: RowCatalog
  readonly keys: StoredKeys
  readonly ownership: Ownership
  readonly divisions: Divisions
  readonly counters: CountersTable
  readonly eras: Eras
  readonly sessions: Sessions
  readonly dedup: Dedup
  readonly keptKeys: KeptKeys
  readonly gaps: Gaps
  readonly channels: Channels
  readonly changes: ChangeLog
  readonly branches: Branches
  readonly formerLogs: FormerLogs
  readonly timeFloor: TimeFloor
  readonly resets: DeviceResets
  readonly history: SetHistory
  readonly resumption: ResumptionState
  readonly dailyCounts: DailyCounts
  readonly transfers: Transfers
  readonly presence: Presence
  readonly access: Access
  readonly users: UserIndex
  readonly sequences: Sequences
  readonly rooms: Rooms
  readonly journal: Journal
  readonly members: Members
  readonly groups: Groups
  readonly copies: GroupCopies
  readonly amendments: Amendments
  readonly settings: UserSettings
  readonly retention: Retention
  readonly storedBytes: StoredBytes
  readonly tenantBytes: TenantBytes
  readonly erasures: Erasures
  readonly records: Records
  readonly permits: Permits
  readonly revocations: RevocationLog
  readonly orders: StoredOrders
  readonly writeLog: WriteLog
  /** The index of the entry being applied, or else the last applied entry. 0 after startup. */
  index = 0

  /**
   * Constructs all tables.
   * @param cacheBytes the total size of the decoded-row caches.
   */
  constructor(listener: MachineListener, cacheBytes?: number) {
    const catalog = new RowCatalog(cacheBytes)
    this.listener = listener
    this.catalog = catalog
    this.keys = new StoredKeys(catalog)
    this.ownership = new Ownership(catalog)
    this.divisions = new Divisions(catalog, this.ownership)
    this.counters = new CountersTable(catalog)
    this.eras = new Eras(catalog)
    this.sessions = new Sessions(catalog, this.ownership)
    catalog.addSlotRows(timelineRows)
    catalog.addSlotRows(importedCopyRows)
    catalog.addSlotRows(arrivalRows)
    this.dedup = new Dedup(catalog, this.sessions)
    this.keptKeys = new KeptKeys(catalog)
    this.gaps = new Gaps(catalog)
    this.channels = new Channels(catalog)
    this.changes = new ChangeLog(catalog)
    this.branches = new Branches(catalog)
    this.formerLogs = new FormerLogs(catalog)
    this.timeFloor = new TimeFloor(catalog)
    this.history = new SetHistory(catalog)
    this.resets = new DeviceResets(catalog)
    this.resumption = new ResumptionState(catalog)
    this.transfers = new Transfers(catalog)
    this.presence = new Presence(catalog, this.transfers, (slot, uid) =>
      listener.connectionsChanged?.(slot, uid)
    )
    this.access = new Access(catalog)
    this.users = new UserIndex(catalog, (slot, uid) => listener.indexed?.(slot, uid))
    this.dailyCounts = new DailyCounts(catalog, this)
    this.sequences = new Sequences(catalog)
    this.tenantBytes = new TenantBytes(catalog, this.ownership)
    this.rooms = new Rooms(catalog, this.divisions, this.tenantBytes)
    this.journal = new Journal(catalog, this.eras, this.divisions, this.history)
    this.members = new Members(this)
    this.groups = new Groups(catalog)
    this.copies = new GroupCopies(catalog, this)
    this.amendments = new Amendments(catalog)
    this.settings = new UserSettings(catalog)
    this.retention = new Retention(catalog)
    this.storedBytes = new StoredBytes(catalog, this.ownership, this.tenantBytes)
    this.erasures = new Erasures(catalog, this.ownership)
    this.records = new Records(catalog, this.keys, this.tenantBytes, listener)
    this.permits = new Permits(this.records)
    this.revocations = new RevocationLog(catalog, this)
    this.orders = new StoredOrders(this)
    this.writeLog = new WriteLog(this)
  }

  /**
   * Records that the current entry changed the cursors of a session's members.
   * @param members a bitmask in which bit i is set if member i sees the change.
   */
  changed(row: SessionRow, members: number, isReceipt = false): void {
    this.sessions.touch(row)
    // Sending a message to someone must not be enough to learn when that person is active.
    const observers = members & (Number(isContact(row, 0)) | (Number(isContact(row, 1)) << 1))
    if (observers !== 0) this.changes.add(this.index, row.session, observers)
    this.listener.changed(row, members, isReceipt)
  }

  /** Records that the current entry changed one member's settings or group read state. */
  ownChanged(row: SessionRow, uid: string): void {
    this.changes.addOwn(this.index, uid, row.session)
    this.orders.note(row, uid)
    this.listener.ownChanged?.(row, uid)
  }

  /** Records that `uids` joined or left a group. Undefined means any member may have changed. */
  rosterChanged(
    entry: { rows: Rows; space: SlotSpace },
    row: SessionRow,
    uids: readonly string[] | undefined
  ): void {
    const { groups } = this
    const { rows } = entry
    // The members in replaced buckets are indexed later.
    const all = groups.info(rows, row).isLarge ? [] : groups.members(rows, row)
    for (const member of uids?.map(uid => groups.member(rows, row, uid)) ?? all) {
      if (member !== undefined) this.indexMember(entry, row, member)
    }
    this.listener.membersChanged?.(row, uids)
  }

  /**
   * Syncs a user's indexes with the roster.
   * @returns true if the group was marked as left before.
   */
  indexMember(
    { rows, space }: { rows: Rows; space: SlotSpace },
    row: SessionRow,
    member: Member
  ): boolean {
    this.orders.note(row, member.uid)
    if (!isPresent(member)) return false
    const slot = slotOfKey(member.uid, space)
    const state = this.ownership.state(rows, slot)
    if (state !== 'owned' && state !== 'sealed') return false
    return this.users.unmarkLeft(rows, slot, member.uid, row.session)
  }

  /** Records that a message was appended to a timeline, or is a local member's first message. */
  appended(row: SessionRow, msgid: number, message: Message): void {
    this.changes.add(this.index, row.session, bothMembers)
    this.orders.note(row)
    this.listener.appended(row, msgid, message)
  }

  /** Counts a message that was added to the timeline. */
  count(row: SessionRow, message: Message): void {
    const informed = countMessage(row, message) & row.localMembers
    if (informed !== 0) this.changed(row, informed)
  }

  /**
   * Adds a message to the outboxes for these sets.
   * @param msgid the message's msgid, or 0 for a `stateMessage`.
   */
  queue(
    rows: Rows,
    { slot, session }: Pick<SessionRow, 'slot' | 'session'>,
    msgid: number,
    message: Buffer,
    targetSets: readonly string[]
  ): void {
    for (const targetSet of targetSets) {
      const position = this.channels.push(rows, targetSet, { slot, session, msgid })
      this.listener.queued(targetSet, position, session, message)
    }
  }
}
