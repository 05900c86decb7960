import type { ErrorCode } from '@ringset/base'
import {
  type ByteReader,
  type ByteWriter,
  list,
  struct,
  type ValueOf
} from '@ringset/base/encoding'
import { isBreak } from '@ringset/protocol'
import {
  conversationLimits,
  hasDisappeared,
  isContent,
  type Message,
  messageKinds,
  plainHeader,
  uid
} from '@ringset/protocol/packets'
import type { GroupRows } from '#conversation/groups/state/group-events.ts'
import { isPresent, mayRead } from '#conversation/groups/state/member.ts'
import { readMessage } from '#kernel/state/sessions/timelines.ts'
import { involvedBy, pairOf } from './pair-threads.ts'
import { allMembers, involvement, type Reply, threadLimits } from './threads.ts'

/**
 * Returns an error code if a member cannot send this content.
 * @param archivedRoot the thread's root message, if the leader fetched it from the archive.
 */
export function contentRefusal(
  at: GroupRows,
  { from, header }: Pick<Message, 'from' | 'header'>,
  isBackEnd: boolean,
  archivedRoot?: Message
): ErrorCode | undefined {
  const { groups, rows, group } = at
  const member = groups.member(rows, group, from)
  if (header?.mentionsAll && !isBackEnd && member?.role === 'member') {
    const manager = header.onBehalfOf ? groups.member(rows, group, header.onBehalfOf) : undefined
    const isOfAdmin = manager !== undefined && manager.role !== 'member'
    if (!isOfAdmin && groups.info(rows, group).settings.alerting === 'admins') return 'NOT_ADMIN'
  }
  if (header?.thread === undefined) return undefined
  const isReadable = ({ msgid }: Reply): boolean => member === undefined || mayRead(member, msgid)
  const replies = groups.threads.repliesFor(rows, group, header.thread.root, from, 'get')
  // A thread can continue without its root, even for members who joined after the root was sent.
  if (!replies.some(isReadable)) {
    const root = archivedRoot ?? readMessage(rows, group, header.thread.root)
    const isRoot = root && isContent(root) && !isBreak(root) && !root.header?.thread
    if (!isRoot || !isReadable(root) || hasDisappeared(root)) return 'MESSAGE_NOT_FOUND'
    if (root.header?.withheld && root.from !== from) return 'MESSAGE_NOT_FOUND'
  }
  return replies.length < conversationLimits.replies ? undefined : 'TOO_MANY_REPLIES'
}

/**
 * Applies the next message of a group to its threads and its lists of mentions.
 * @returns the members whose involvement has changed.
 */
export function applyToThreads(at: GroupRows, message: Message): readonly string[] {
  const { groups, rows, group } = at
  const { threads } = groups
  const { msgid, from, atMs, header = plainHeader } = message
  if (header.kind === messageKinds.recall && threads.hasAny(rows, group)) {
    threads.withdraw(rows, group, readMessage(rows, group, header.target))
  }
  if (header.uncounted) threads.omit(rows, group, msgid)
  if (!isContent(message) || !(header.thread || header.indexed || header.mentionsAll)) return []
  const isMember = (uid: string): boolean => isPresent(groups.member(rows, group, uid))
  const mentioned = [...new Set(header.mentions)].filter(uid => uid !== from && isMember(uid))
  for (const uid of header.mentionsAll ? [allMembers, ...mentioned] : mentioned) {
    threads.mentions.update(rows, group, uid, earlier =>
      [...earlier.filter(entry => entry.msgid < msgid), { msgid, atMs }].slice(
        -threadLimits.listedMentions
      )
    )
  }
  if (header.thread === undefined) return []
  threads.add(rows, group, message)
  if (header.importedAtMs) return []
  const { root } = header.thread
  const author = header.thread.author || (readMessage(rows, group, root)?.from ?? '')
  return [...new Set([author, from, ...mentioned])].filter(
    uid => isMember(uid) && involve(at, uid, message, author)
  )
}

/** Applies a reply in a direct conversation. Both members follow its thread. */
export function applyToPairThreads(at: GroupRows, reply: Message): void {
  at.groups.threads.add(at.rows, at.group, reply)
  for (const uid of involvedBy(at.group.session, reply)) involve(at, uid, reply, uid)
}

/** Deletes the thread rows of a direct message, when the conversation's copy is deleted. */
export function dropFromPairThreads(
  { groups, rows, group }: GroupRows,
  message: Message | undefined
): void {
  if (message?.header?.thread === undefined) return
  groups.threads.remove(rows, group, message)
  forgetPairThreads({ groups, rows, group })
}

export function forgetPairThreads({ groups, rows, group }: GroupRows): void {
  for (const uid of [allMembers, ...pairOf(group.session)]) groups.threads.forget(rows, group, uid)
}

/**
 * Involves a member in the thread of a reply.
 * @returns false if the reply changes nothing for this member.
 */
function involve(
  { groups, rows, group }: GroupRows,
  uid: string,
  reply: Message,
  author: string
): boolean {
  const { involvements } = groups.threads
  const { msgid, from, header } = reply
  const { root } = header!.thread!
  const known = involvements.get(rows, group, uid).find(entry => entry.root === root)
  const last = uid === from || header!.mentions.includes(uid) ? msgid : root
  if (known !== undefined && last <= known.last) return false
  // A reply's sender has seen the thread, unless the reply is deferred. For a member who is new to
  // the thread, earlier replies do not count as unread.
  const seenTo = uid === from && !header!.deferred ? msgid : (known?.seenTo ?? msgid - 1)
  // If only one user's mentions involve the member, blocking that user can hide the thread.
  const by = uid !== from && uid !== author && (known?.by ?? from) === from ? from : ''
  involvements.update(rows, group, uid, all =>
    [...all.filter(entry => entry !== known), { root, seenTo, last, by }].slice(
      -threadLimits.involvements
    )
  )
  return true
}

const sentInvolvements = list(struct({ uid, items: list(involvement) }))
/** The maximum involvements per base or piece, which keeps it far below the frame size limit. */
const sentInvolvementsMax = 65_536

/** Returns a user's thread involvements before `first`, which a new copy cannot derive itself. */
export function involvementsBefore({ groups, rows, group }: GroupRows, first: number, uid: string) {
  const all = groups.threads.involvements.peek(rows, group, uid)
  return all.length === 0 ? [] : [{ uid, items: all.filter(entry => entry.root < first) }]
}

/** Appends the involvements of users to an encoded base. */
export function writeInvolvements(
  members: ValueOf<typeof sentInvolvements>,
  writer: ByteWriter
): void {
  if (members.length === 0) return
  const share = Math.ceil(sentInvolvementsMax / members.length)
  const bounded = members.map(({ uid, items }) => ({ uid, items: items.slice(-share) }))
  sentInvolvements.write(writer, bounded)
}

export function readInvolvements({ groups, rows, group }: GroupRows, reader: ByteReader): void {
  if (reader.remaining === 0) return
  for (const { uid, items } of sentInvolvements.read(reader)) {
    groups.threads.involvements.update(rows, group, uid, () => items)
  }
}
