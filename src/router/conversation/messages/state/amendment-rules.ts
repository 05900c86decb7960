import type { ErrorCode } from '@ringset/base'
import { platformBytes } from '@ringset/base/encoding'
import { isBreak } from '@ringset/protocol'
import { isRecalled } from '@ringset/protocol/content'
import {
  conversationLimits,
  hasDisappeared,
  isContent,
  type Message,
  messageKinds,
  type ThreadLink
} from '@ringset/protocol/packets'
import type { Groups } from '#conversation/groups/state/groups.ts'
import { mayRead } from '#conversation/groups/state/member.ts'
import type { ArchivedTarget, SenderPermissions } from '#kernel/state/commands/append-layout.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { readMessage } from '#kernel/state/sessions/timelines.ts'
import { type Amendments, viewerBit } from './amendments.ts'
import { rulesOf } from './session-rules.ts'

interface Tables {
  readonly amendments: Amendments
  readonly groups: Groups
}

/** How an amendment is stored. */
export interface Verdict {
  /** Whether the amendment changes anything. If not, only its msgid is stored. */
  readonly hasEffect: boolean
  readonly withheld: boolean
  /** The `late` field of `MessageHeader`. */
  readonly late?: readonly number[] | undefined
  readonly thread?: ThreadLink | undefined
  /** The message that a recall erases. */
  readonly recalled?: Message | undefined
  /** The message whose text an edit replaces. Adding a link preview does not count. */
  readonly edited?: Message | undefined
}

/** Decides whether a member may amend a message. Runs in the session's home set. */
export function reviewAmendment(
  { amendments, groups }: Tables,
  rows: RowReader,
  row: SessionRow,
  message: Message,
  permissions: SenderPermissions,
  archived?: ArchivedTarget
): Verdict | ErrorCode {
  const { from, atMs } = message
  const { kind, target: msgid, withheld = false, previewOf } = message.header!
  const member = rulesOf(row.session).member({ groups, rows, group: row }, from)
  const isReadable = msgid <= row.latest && (member === undefined || mayRead(member, msgid))
  const target = isReadable ? (archived?.target ?? readMessage(rows, row, msgid)) : undefined
  if (target === undefined || !isContent(target) || isBreak(target)) return 'MESSAGE_NOT_FOUND'
  if (hasDisappeared(target)) return 'MESSAGE_NOT_FOUND'
  const isTargetWithheld = target.header?.withheld === true
  if (isTargetWithheld && target.from !== from) return 'MESSAGE_NOT_FOUND'

  const isAdmin = permissions.isBackEnd || (member !== undefined && member.role !== 'member')
  const isPin = kind === messageKinds.pin || kind === messageKinds.unpin
  if (isPin && member !== undefined && !isAdmin) return 'NOT_ADMIN'
  const isRecall = kind === messageKinds.recall
  const needsAuthor = kind === messageKinds.edit || (isRecall && !isAdmin)
  if (needsAuthor && target.from !== from) return 'NOT_AUTHOR'
  const changesNotice = target.header?.notice === true && (needsAuthor || isRecall)
  if (changesNotice && !permissions.isBackEnd) return 'NOT_AUTHOR'

  const removes = isRecall || kind === messageKinds.unreaction || kind === messageKinds.unpin
  let hasEffect: boolean | ErrorCode
  if (isRecalled(target)) hasEffect = removes ? false : 'MESSAGE_RECALLED'
  else if (needsAuthor && isLate(atMs - target.atMs, permissions)) hasEffect = 'EDIT_WINDOW_OVER'
  else if (previewOf && (archived || isEditedAfter(amendments, rows, row, msgid, previewOf.asOf)))
    hasEffect = false
  else if (archived !== undefined)
    hasEffect = lateEffectOf(amendments, rows, row, message, archived)
  else hasEffect = isRecall || effectOf(amendments, rows, row, message)
  if (typeof hasEffect === 'string') return hasEffect
  const late = archived && (isRecall ? archived.edits : [])
  const thread = isRecall ? target.header?.thread : undefined
  // A recall erases the body for both members, even if the recall's sender is blocked.
  return {
    hasEffect,
    late,
    thread,
    recalled: isRecall && hasEffect ? target : undefined,
    edited: kind === messageKinds.edit && hasEffect && !previewOf ? target : undefined,
    withheld: isTargetWithheld || (withheld && !(isRecall && hasEffect))
  }
}

/**
 * Returns the effect of an amendment to an archived message. The request is retried if an amendment
 * since the leader's read may change the result.
 */
function lateEffectOf(
  amendments: Amendments,
  rows: RowReader,
  row: SessionRow,
  { from, header }: Message,
  { asOf, effect }: ArchivedTarget
): boolean | ErrorCode {
  for (const other of amendments.late.after(rows, row, header!.target, asOf)) {
    const { kind } = other.header!
    const changesBody = kind === messageKinds.edit || kind === messageKinds.recall
    if (changesBody || other.from === from) return 'ROUTER_BEHIND'
  }
  return effect === 'none' ? false : effect === 'changes' || effect
}

function isEditedAfter(
  amendments: Amendments,
  rows: RowReader,
  row: SessionRow,
  target: number,
  asOf: number
): boolean {
  return amendments.ofMessage(rows, row, target).edits.some(edit => edit.msgid > asOf)
}

function isLate(ageMs: number, { isBackEnd, editWindowMs }: SenderPermissions): boolean {
  return !isBackEnd && editWindowMs > 0 && ageMs > editWindowMs
}

/**
 * Returns whether an edit, reaction or pin changes what its sender sees, or an error code if it
 * exceeds a limit.
 */
export function effectOf(
  amendments: Amendments,
  rows: RowReader,
  row: SessionRow,
  { from, header, body }: Pick<Message, 'from' | 'header' | 'body'>
): boolean | ErrorCode {
  const { kind, target } = header!
  const viewer = viewerBit(row.session, from)
  if (kind === messageKinds.pin || kind === messageKinds.unpin) {
    const pins = amendments.ofSession(rows, row).pins.filter(pin => (pin.viewers & viewer) !== 0)
    const isPinned = pins.some(pin => pin.msgid === target)
    if (kind === messageKinds.unpin) return isPinned
    return !isPinned && (pins.length < conversationLimits.pins || 'TOO_MANY_PINS')
  }
  const { edits, reactions, reactionCount } = amendments.ofMessage(rows, row, target)
  if (kind === messageKinds.edit) return edits.length < conversationLimits.edits || 'TOO_MANY_EDITS'
  const users = reactions.get(platformBytes.decode(body))
  const hasReacted = ((users?.get(from) ?? 0) & viewer) !== 0
  if (kind === messageKinds.unreaction) return hasReacted
  const hasRoom =
    reactionCount < conversationLimits.reactions &&
    (users !== undefined || reactions.size < conversationLimits.emojis)
  return !hasReacted && (hasRoom || 'TOO_MANY_REACTIONS')
}
