import { list, platformBytes, struct, u8, uint, type ValueOf } from '@ringset/base/encoding'
import { isBreak, isGroup, memberIndexOf } from '@ringset/protocol'
import { decodeMessage, isRecalled, messageTypes } from '@ringset/protocol/content'
import {
  emoji,
  hasDisappeared,
  isAmendment,
  isContent,
  isErasure,
  isUncounted,
  type Message,
  type MessageStatus,
  messageKinds,
  plainHeader,
  uid
} from '@ringset/protocol/packets'
import type { Rows } from '@ringset/raft'
import { type Row, type RowCatalog, storedAs } from '#kernel/state/rows/row-kind.ts'
import { rowOwners } from '#kernel/state/rows/row-owners.ts'
import { type RowReader, SlotTable } from '#kernel/state/rows/row-table.ts'
import {
  kindOf,
  readMessage,
  replaceMessage,
  type SessionRef
} from '#kernel/state/sessions/timelines.ts'
import { type ErasedRun, erasedRuns, withErased } from './erased-runs.ts'
import { LateAmendments } from './late-amendments.ts'

/**
 * A message and who can see it. Throughout this file, bit i of `viewers` is set if member i of a
 * direct session can see the item. The members of a group share bit 0. The bits differ only after
 * an amendment by a blocked user.
 */
const shownMessage = struct({ msgid: uint(), viewers: u8() })
type ShownMessage = ValueOf<typeof shownMessage>
const allViewers = 0b11

/** The amendments of one message. */
export interface TargetRow extends Row {
  /** The msgid of the newest amendment included, or 0 if there is none. */
  asOf: number
  edits: ShownMessage[]
  /** Emoji → uid → viewers. */
  readonly reactions: Map<string, Map<string, number>>
  reactionCount: number
}

/** The amendments of a session. */
export interface AmendedRow extends Row {
  asOf: number
  /** A lower bound for the msgids that have amendments, or 0 if no message has any. */
  oldestTarget: number
  /** The pinned messages, ascending. */
  pins: ShownMessage[]
  /** The messages of erased users. The field is stored only if it is not empty. */
  erased: ErasedRun[]
}

const targetFields = struct({
  asOf: uint(),
  edits: list(shownMessage),
  reactions: list(struct({ emoji, users: list(struct({ uid, viewers: u8() })) }))
})
const amendedFields = storedAs(
  struct({ asOf: uint(), oldestTarget: uint(), pins: list(shownMessage) })
)

export const noBody = Buffer.alloc(0)
export const blankStatus: MessageStatus = {
  asOf: 0,
  editedAtMs: 0,
  recalledAtMs: 0,
  recalledBy: '',
  pinned: false,
  reactions: []
}

/** Returns the bit that represents a member in the `viewers` bitmask. */
export function viewerBit(session: string, uid: string): number {
  return 1 << Math.max(memberIndexOf(session, uid), 0)
}

/**
 * The aggregated state of edits, reactions and pins, which each copy derives from its timeline. A
 * slot move may apply a message twice, or before it is visible. So each row records the msgid of
 * the newest amendment that it includes, and ignores older amendments.
 */
export class Amendments {
  readonly late: LateAmendments
  readonly #targets: SlotTable<TargetRow>
  readonly #sessions: SlotTable<AmendedRow>

  constructor(catalog: RowCatalog) {
    this.late = new LateAmendments(catalog)
    this.#targets = new SlotTable<TargetRow>(catalog, {
      name: 'amended-message',
      version: 1,
      holds: 'content',
      grantsAccess: false,
      move: 'derived',
      of: rowOwners.session,
      extraBytes: row => 200 + 48 * row.edits.length + 80 * row.reactionCount,
      isScanned: true,
      blank: key => ({
        key,
        dirty: false,
        asOf: 0,
        edits: [],
        reactions: new Map(),
        reactionCount: 0
      }),
      read: (row, reader) => {
        const { reactions, ...fields } = targetFields.read(reader)
        Object.assign(row, fields)
        for (const { emoji, users } of reactions) {
          row.reactions.set(emoji, new Map(users.map(({ uid, viewers }) => [uid, viewers])))
          row.reactionCount += users.length
        }
      },
      write: ({ asOf, edits, reactions }, writer) => {
        if (asOf === 0) return
        const lists = [...reactions].map(([emoji, users]) => ({
          emoji,
          users: [...users].map(([uid, viewers]) => ({ uid, viewers }))
        }))
        targetFields.write(writer, { asOf, edits, reactions: lists })
      }
    })
    this.#sessions = new SlotTable<AmendedRow>(catalog, {
      name: 'amended-session',
      version: 1,
      holds: 'content',
      grantsAccess: false,
      move: 'derived',
      of: rowOwners.session,
      extraBytes: row => 48 * (row.pins.length + row.erased.length),
      blank: key => ({ key, dirty: false, asOf: 0, oldestTarget: 0, pins: [], erased: [] }),
      read: (row, reader) => {
        amendedFields.read(row, reader)
        if (reader.remaining > 0) row.erased = erasedRuns.read(reader)
      },
      write: (row, writer) => {
        if (row.oldestTarget > 0) amendedFields.write(row, writer)
        if (row.erased.length > 0) erasedRuns.write(writer, row.erased)
      }
    })
  }

  ofSession(rows: RowReader, { slot, session }: SessionRef): Readonly<AmendedRow> {
    return this.#sessions.peek(rows, slot, session)
  }

  ofMessage(rows: RowReader, { slot, session }: SessionRef, msgid: number): Readonly<TargetRow> {
    return this.#targets.peek(rows, slot, `${session}/${msgid}`)
  }

  /**
   * Applies a stored message if it is an amendment.
   * @param stored the encoded message.
   */
  apply(rows: Rows, at: SessionRef & { readonly first: number }, stored: Buffer): void {
    if (!isAmendment(kindOf(stored))) return
    const message = decodeMessage(stored)
    const { msgid, from } = message
    const { kind, target: targetId, withheld } = message.header!
    this.late.add(rows, at, message)
    this.#erase(rows, at, message.header!.late ?? [], message)
    if (targetId < at.first) return
    const viewers = withheld ? viewerBit(at.session, from) : allViewers
    const target = this.#targets.ofSlot(rows, at.slot, `${at.session}/${targetId}`)
    this.#targets.touch(target)
    // An edit is listed even if the row has a newer amendment: its body may replace a placeholder,
    // and a recall must find it.
    if (kind === messageKinds.edit && !target.edits.some(edit => edit.msgid === msgid)) {
      target.edits.push({ msgid, viewers })
    }
    if (kind === messageKinds.recall) {
      this.#erase(rows, at, [targetId, ...target.edits.map(edit => edit.msgid)], message)
    }
    if (msgid > target.asOf) applyToTarget(target, message, viewers)
    const amended = this.#sessions.ofSlot(rows, at.slot, at.session)
    this.#sessions.touch(amended)
    amended.oldestTarget = Math.min(amended.oldestTarget || targetId, targetId)
    if (msgid <= amended.asOf) return
    applyToPins(amended, message, viewers)
    if (isErasure(message)) addErased(amended, at.session, readMessage(rows, at, targetId))
  }

  /** Replaces a recalled message and its edits in the timeline. */
  #erase(rows: Rows, at: SessionRef, msgids: readonly number[], recall: Message): void {
    for (const msgid of msgids) {
      const stored = readMessage(rows, at, msgid)
      // A message without a sender is erased only by a recall that is marked as a notice.
      if (stored?.from === '' && isContent(stored) && recall.header!.notice !== true) continue
      const erased = stored && erasedBy(recall, stored)
      if (erased === undefined) continue
      this.late.remove(rows, at, stored!)
      replaceMessage(rows, at, erased)
    }
  }

  /** Deletes the amendments of a message that is about to be deleted with its copy. */
  drop(rows: RowReader, at: SessionRef, msgid: number): void {
    const message = readMessage(rows, at, msgid)
    if (message !== undefined) this.late.remove(rows, at, message)
    if (this.#dropTarget(rows, at, msgid)) this.dropSession(rows, at)
  }

  dropSession(rows: RowReader, { slot, session }: SessionRef): void {
    const amended = this.#sessions.ofSlot(rows, slot, session)
    this.#sessions.touch(Object.assign(amended, { asOf: 0, oldestTarget: 0, pins: [], erased: [] }))
  }

  /** Deletes the amendments and the pin of a message that has expired or disappeared. */
  expire(rows: RowReader, at: SessionRef, msgid: number): void {
    const amended = this.#sessions.ofSlot(rows, at.slot, at.session)
    if (amended.oldestTarget === 0 || !this.#dropTarget(rows, at, msgid)) return
    amended.pins = amended.pins.filter(pin => pin.msgid !== msgid)
    this.#sessions.touch(amended)
  }

  /** Deletes a message's amendment row. Returns false if there is no such row. */
  #dropTarget(rows: RowReader, { slot, session }: SessionRef, msgid: number): boolean {
    const id = `${session}/${msgid}`
    if (this.#targets.peek(rows, slot, id).asOf === 0) return false
    const target = this.#targets.ofSlot(rows, slot, id)
    target.reactions.clear()
    this.#targets.touch(Object.assign(target, { asOf: 0, edits: [], reactionCount: 0 }))
    return true
  }
}

function applyToTarget(target: TargetRow, message: Message, viewers: number): void {
  const { msgid, from, header, body } = message
  const { kind } = header!
  target.asOf = msgid
  if (kind === messageKinds.recall) {
    target.reactions.clear()
    target.reactionCount = 0
  }
  if (kind !== messageKinds.reaction && kind !== messageKinds.unreaction) return
  const emoji = platformBytes.decode(body)
  const users = target.reactions.get(emoji) ?? new Map<string, number>()
  const before = users.get(from) ?? 0
  const after = kind === messageKinds.reaction ? before | viewers : before & ~viewers
  target.reactionCount += Number(after !== 0) - Number(before !== 0)
  if (after === 0) users.delete(from)
  else users.set(from, after)
  if (users.size === 0) target.reactions.delete(emoji)
  else target.reactions.set(emoji, users)
}

function applyToPins(amended: AmendedRow, { msgid, header }: Message, viewers: number): void {
  const { kind, target } = header!
  amended.asOf = msgid
  const removes = kind === messageKinds.unpin || kind === messageKinds.recall
  if (kind !== messageKinds.pin && !removes) return
  const before = amended.pins.find(pin => pin.msgid === target)?.viewers ?? 0
  const after = removes ? before & ~viewers : before | viewers
  const pins = amended.pins.filter(pin => pin.msgid !== target)
  if (after !== 0) pins.push({ msgid: target, viewers: after })
  amended.pins = pins.sort((a, b) => a.msgid - b.msgid)
}

/**
 * Adds an erased user's message to the runs that unread counts exclude. Edits and withheld messages
 * are skipped: an erasure recalls them too, but they never counted as unread.
 */
function addErased(amended: AmendedRow, session: string, target: Message | undefined): void {
  if (target === undefined || !isRecalled(target) || target.header!.withheld === true) return
  if (isUncounted(target)) return
  amended.erased = withErased(amended.erased, target.msgid, recipientsOf(session, target))
}

/** The `viewers` for which a message can be unread. */
export function recipientsOf(session: string, { from, header }: Message): number {
  return isGroup(session) || header?.reminder ? allViewers : allViewers & ~viewerBit(session, from)
}

/**
 * Returns what remains of a recalled message or one of its edits. Mentions are kept, because group
 * copies count them. Returns undefined for any other message, such as a break that replaced a
 * corrupted message.
 */
export function erasedBy(recall: Message, stored: Message): Message | undefined {
  if (stored.header?.kind === messageKinds.edit) return voided(stored)
  if (isBreak(stored) || !isContent(stored) || hasDisappeared(stored)) return undefined
  const recalled = { asOf: recall.msgid, recalledAtMs: recall.atMs, recalledBy: recall.from }
  return withoutContent(stored, { ...blankStatus, ...recalled })
}

/** Strips the body and the attachments from a content message. */
export function withoutContent(stored: Message, status: MessageStatus): Message {
  const { files: _, ...kept } = stored.header ?? plainHeader
  const header = { ...kept, status }
  return { ...stored, type: messageTypes.text, header, body: noBody }
}

/** Strips an amendment of its content and effect. Its sender can still recognize it. */
export function voided(message: Message): Message {
  const { ordinalOffset, withheld } = message.header!
  const header = { ...plainHeader, ordinalOffset, kind: messageKinds.hidden, withheld }
  return { ...message, type: messageTypes.text, header, body: noBody }
}
