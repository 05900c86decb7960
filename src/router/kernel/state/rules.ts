/*
 * What the kernel's commands ask of the conversation. The kernel numbers messages, copies them
 * between sets and moves them with their slots, but does not know what they mean: groups, edits,
 * threads, attachments and retention are behind this interface.
 *
 * Any method may run on each replica while an entry is applied, so it must be deterministic.
 */

import type { ErrorCode } from '@ringset/base'
import type { Message } from '@ringset/protocol/packets'
import type { Rows } from '@ringset/raft'
import type { RoutingTable } from '@ringset/routing-table'
import type { Append, ArchivedTarget } from './commands/append-layout.ts'
import type { AppliedEntry, PlannedMessage, Planning } from './commands/command.ts'
import type { RowReader } from './rows/row-table.ts'
import type { SessionRow, UserRef } from './sessions/sessions.ts'
import type { SessionRef } from './sessions/timelines.ts'

/**
 * The steps of `executeAppend`, in its order. They run only in the session's home set.
 * `Verdict` is what `review` passes on to the later steps.
 */
export interface AppendRules<Verdict extends object = object> {
  /** Why the sender may not post in this session now. */
  senderRefusal(entry: AppliedEntry, row: SessionRow, sent: Append): ErrorCode | undefined
  /**
   * Checks the message itself.
   * @returns a refusal, a verdict to store it with changes, or undefined to store it as it is.
   */
  review(
    entry: AppliedEntry,
    row: SessionRow,
    sent: Append,
    archived: ArchivedTarget | undefined
  ): Verdict | ErrorCode | undefined
  /**
   * Checks what the message uses up, such as its attachments.
   * @returns a refusal, or the function that takes them once the message has a msgid.
   */
  claim(
    entry: AppliedEntry,
    row: SessionRow,
    sent: Append
  ): ((msgid: number) => void) | ErrorCode | undefined
  /** Appends what the members need after a break. */
  restate(entry: AppliedEntry, row: SessionRow, targetSets: readonly string[]): void
  /** Whether `restate` has left work for later entries, which new messages must wait for. */
  isRestating(rows: RowReader, row: SessionRow): boolean
  /** Returns the timeline row to store, given the row of the message as it was sent. */
  finalRow(
    entry: AppliedEntry,
    row: SessionRow,
    sent: Append,
    verdict: Verdict | undefined,
    stored: Buffer
  ): Buffer
  /** Called when a sender's message is stored. */
  accepted(entry: AppliedEntry, row: SessionRow, sent: Append, verdict: Verdict | undefined): void
  /** Called when the newest message, by a sender or by the router, is queued for the other sets. */
  announced(entry: AppliedEntry, row: SessionRow, stored: Buffer, isContent: boolean): void
}

/** The effects of a message in each copy of its session: see apply-message.ts. */
export interface MessageEffects {
  /** Prefetches the rows that these effects and `AppendRules` read. */
  plan(planning: Planning, message: PlannedMessage, row: SessionRow | undefined): void
  /** Called when a message is written. A slot move may repeat it. */
  stored(entry: AppliedEntry, row: SessionRow, stored: Buffer, message: Message): void
  /** Repeats the part of `stored` that changes earlier messages. */
  changeEarlier(entry: AppliedEntry, row: SessionRow, encoded: Buffer): void
  /** Called when a message has become the newest, before it is counted as unread. */
  publishing(entry: AppliedEntry, row: SessionRow, message: Message): void
  /** Called after it is counted. */
  published(entry: AppliedEntry, row: SessionRow, message: Message): void
  /** Called when a user of this set gets a first conversation. */
  userAdded(entry: AppliedEntry, uid: string): void
  /** Called when a group is added to a user's index. */
  introduced(entry: AppliedEntry, row: SessionRow, user: UserRef): void
  /** Called when a session may have a new place in the lists of its members, or of this one. */
  reordered(row: SessionRow, uid?: string): void
  /** Called after the last command of an entry. */
  endEntry(entry: AppliedEntry): void
}

/**
 * The conversation's part in moving, splitting and dropping data. A *base* stands for the messages
 * that retention has deleted from a session. The kernel passes it on as bytes.
 */
export interface MoveRules {
  hasBase(rows: RowReader, row: SessionRow): boolean
  /** Fast-forwards a copy to another copy's base. @returns false if the copy is unchanged. */
  takeBase(entry: AppliedEntry, row: SessionRow, base: Buffer): boolean
  /** Called when a direct session has been merged with its state in the old set. */
  imported(entry: AppliedEntry, row: SessionRow): void
  /** Called for each message that a resuming set takes from the copy in another set. */
  recovered(entry: AppliedEntry, row: SessionRow, encoded: Buffer): void
  /** Whether any user has a sort index, so that `reordered` has an effect. */
  keepsOrders(rows: RowReader): boolean
  /** Adds `count` more conversations to a user's sort index. */
  buildOrder(entry: AppliedEntry, user: UserRef, count: number): void
  /** Called before a session is emptied. */
  clearing(entry: AppliedEntry, row: SessionRow): void
  /** Called before a message of an emptied session is deleted. */
  dropping(entry: AppliedEntry, row: SessionRow, msgid: number): void
  /** Called before `dropping` if the message belongs to a history that was abandoned. */
  abandoned(
    entry: AppliedEntry,
    row: SessionRow,
    message: Message,
    conflict: SessionRef & { readonly forkMsgid: number }
  ): void
  /** Closes a user's connections, so that the devices connect again. */
  reconnect(entry: AppliedEntry, user: UserRef): void
  /** Called when a split has given sessions new home slots. */
  readdress(rows: Rows, homeOf: (session: string) => number): void
  /** The position of a slot's newest event. A division keeps it for `isExported`. */
  eventPosition(rows: RowReader, slot: number): number
  /** Whether no event of `parent` up to `position` still needs a message that has left it. */
  isExported(rows: RowReader, parent: number, position: number): boolean
  /** Called when a split slot becomes independent of `source`. */
  divided(rows: RowReader, source: number, slot: number): void
  /** Whether a user of this set is banned, or is a guest whose time is over. */
  isLockedOut(rows: RowReader, user: UserRef, wallMs: number): boolean
  /** Whether this set has a notice that a user of any set is banned or erased. */
  hasLockOutNotice(rows: RowReader, uid: string, table: RoutingTable): boolean
}

export interface ConversationRules {
  readonly append: AppendRules
  readonly effects: MessageEffects
  readonly moves: MoveRules
}
