import type { RingsetError } from '@ringset/base'
import type { Message } from '@ringset/protocol/packets'
import type { Rows } from '@ringset/raft'
import { Branches, FormerLogs } from './branches.ts'
import { ChangeLog } from './change-log.ts'
import { Channels } from './channels.ts'
import { commandsFor } from './commands/command.ts'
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
import type { ConversationRules } from './rules.ts'
import { Sequences } from './sequences.ts'
import { Dedup } from './sessions/dedup.ts'
import { Gaps } from './sessions/gaps.ts'
import { GroupCopies } from './sessions/group-copies.ts'
import { importedCopyRows } from './sessions/imported-copies.ts'
import { KeptKeys } from './sessions/kept-keys.ts'
import { Members } from './sessions/members.ts'
import { isContact } from './sessions/read-cursors.ts'
import { countMessage } from './sessions/session-state.ts'
import type { SessionRow } from './sessions/sessions.ts'
import { Sessions } from './sessions/sessions.ts'
import { timelineRows } from './sessions/timelines.ts'
import { UserIndex } from './sessions/user-index.ts'
import { Divisions } from './splits/divisions.ts'
import { TimeFloor } from './time-floor.ts'

const bothMembers = 0b11

/** Observes entries while they are applied. Must not change rows. */
export interface KernelListener {
  /**
   * Called when a message is appended to a timeline, or is a local member's first message. Must not
   * modify `message`.
   */
  readonly appended?: (row: SessionRow, msgid: number, message: Message) => void
  /** Called once for each new message, in its home set. Copies and moves do not count. */
  readonly accepted?: () => void
  /** Called for each message that is stored, even if it is not visible yet, with `storedAtMs`. */
  readonly stored?: (session: string, atMs: number) => void
  /** Called when a message becomes the newest of its session, even without a local member. */
  readonly published?: (row: SessionRow, message: Message) => void
  /**
   * Called when a session's read cursors or receipts change.
   * @param members a bitmask in which bit i is set if member i sees the change.
   */
  readonly changed?: (row: SessionRow, members: number, isReceipt: boolean) => void
  /** Called when an item is added to the outbox for another set. */
  readonly queued?: (targetSet: string, position: number, session: string, message: Buffer) => void
  /** Called when a conversation is added to a user's index. */
  readonly indexed?: (slot: number, uid: string) => void
  /** Called with the key of each row that is deleted, and of each message that is overwritten. */
  readonly rowDeleted?: (key: string) => void
  /** Called when this set deletes its copy of a session, or a part of it. */
  readonly copyDropped?: (row: SessionRow) => void
  /**
   * Called when a part of an entry is refused, because it needs a row that is marked as damaged.
   */
  readonly refused?: (error: RingsetError) => void
}

/**
 * The kernel's tables. Commands change them, and the leader reads them. Each adds its kinds of rows
 * to the catalog.
 */
export abstract class KernelState {
  abstract readonly rules: ConversationRules
  /** The parts of the current term. */
  listener: KernelListener = {}
  /** The index of the entry being applied, or else the last applied entry. 0 after startup. */
  index = 0
  readonly catalog: RowCatalog = new RowCatalog()
  readonly keys: StoredKeys = new StoredKeys(this.catalog)

  // Slots.
  readonly ownership: Ownership = new Ownership(this.catalog)
  readonly divisions: Divisions = new Divisions(this.catalog, this.ownership)
  readonly eras: Eras = new Eras(this.catalog)
  readonly counters: CountersTable = new CountersTable(this.catalog)
  readonly sequences: Sequences = new Sequences(this.catalog)

  // Sessions, and who needs them.
  readonly sessions: Sessions = new Sessions(this.catalog, this.ownership)
  readonly dedup: Dedup = new Dedup(this.catalog, this.sessions)
  readonly keptKeys: KeptKeys = new KeptKeys(this.catalog)
  readonly users: UserIndex = new UserIndex(this.catalog, (slot, uid) =>
    this.listener.indexed?.(slot, uid)
  )
  readonly members: Members = new Members(this)
  readonly copies: GroupCopies = new GroupCopies(this.catalog, this)

  // Channels between sets.
  readonly channels: Channels = new Channels(this.catalog)
  readonly gaps: Gaps = new Gaps(this.catalog)

  // The log's own history.
  readonly changes: ChangeLog = new ChangeLog(this.catalog)
  readonly branches: Branches = new Branches(this.catalog)
  readonly formerLogs: FormerLogs = new FormerLogs(this.catalog)
  readonly timeFloor: TimeFloor = new TimeFloor(this.catalog)
  readonly history: SetHistory = new SetHistory(this.catalog)
  readonly resets: DeviceResets = new DeviceResets(this.catalog)
  readonly resumption: ResumptionState = new ResumptionState(this.catalog)
  readonly writeLog: WriteLog = new WriteLog(this)

  constructor() {
    // These are never cached in decoded form, so they have no table.
    for (const kind of [timelineRows, importedCopyRows, arrivalRows]) this.catalog.addSlotRows(kind)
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
    this.listener.changed?.(row, members, isReceipt)
  }

  /** Records that a message was appended to a timeline, or is a local member's first message. */
  appended(row: SessionRow, msgid: number, message: Message): void {
    this.changes.add(this.index, row.session, bothMembers)
    this.rules.effects.reordered(row)
    this.listener.appended?.(row, msgid, message)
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
      this.listener.queued?.(targetSet, position, session, message)
    }
  }
}

/** Declare commands that need only the kernel's tables. */
export const { command, ownerCommand } = commandsFor<KernelState>()
