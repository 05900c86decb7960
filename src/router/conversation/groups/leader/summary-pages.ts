import { isBreak, lastBefore } from '@ringset/protocol'
import { type Summary, summaryMessage } from '@ringset/protocol/content'
import {
  decodeGroupEvent,
  type GroupRole,
  groupLimits,
  type Message,
  type MsgidRange,
  memberCountChange,
  messageBytes,
  messageKinds,
  type Page
} from '@ringset/protocol/packets'
import type { Host } from '#conversation/host.ts'
import { messageViewOf } from '#conversation/messages/leader/user-views.ts'
import { blankStatus } from '#conversation/messages/state/amendments.ts'
import { MessageView } from '#conversation/messages/state/message-view.ts'
import type { Participant } from '#conversation/messages/state/participant.ts'
import {
  type MessagePages,
  messageOverheadBytes,
  type ReadPage
} from '#conversation/sync/leader/message-pages.ts'
import { readMessage } from '#kernel/state/sessions/timelines.ts'
import type { GroupRef } from '../state/groups.ts'
import { endless, type Member } from '../state/member.ts'
import { type Digest, isReaction } from './digest.ts'

/** A summary omits a preview above this size. */
const previewBytesMax = 16 * 1024

/**
 * The stand-in member on whose behalf a digest is read, once for all current members. `PageViews`
 * then hides what an individual member may not see.
 */
const anyMember: Member = {
  uid: '',
  role: 'member',
  mutedUntilMs: 0,
  removed: false,
  changedAtMs: 0,
  historyTo: 0,
  intervals: [{ from: 1, to: endless }]
}

/** The part of a digest that is sent to a subset of the members. */
export interface DigestPart extends MsgidRange {
  /** The msgids that are sent in full instead of being summarized. */
  readonly kept: readonly number[]
  /**
   * Whether the readers are current members. A former member learns nothing about the current
   * state.
   */
  readonly isPresent: boolean
}

/**
 * Builds the page for a part of a digest: the kept messages, and summaries between them. The result
 * is undefined if these messages have expired.
 */
export function digestPage(
  host: Host,
  { slot, session }: GroupRef,
  digest: Digest,
  { from, to, kept, isPresent }: DigestPart
): Page | undefined {
  const { machine, rows } = host
  const row = machine.sessions.get(rows, slot, session)
  const first = Math.max(from, row.first)
  if (first > to) return undefined
  const reader = { uid: '', member: anyMember, clearedTo: 0 }
  const view = new MessageView(machine.amendments, rows, row, reader)
  const shown = (msgid: number): Message | undefined => {
    const stored = isPresent ? readMessage(rows, row, msgid) : undefined
    return stored && view.show(stored)
  }
  const messages = [...new Set(kept)]
    .filter(msgid => first <= msgid && msgid <= to)
    .sort((a, b) => a - b)
    .flatMap(msgid => readMessage(rows, row, msgid) ?? [])
    .map(message => (isReaction(message) ? withCounts(message, shown) : message))
  const newest = digest.counted.findLast(msgid => msgid <= to)
  const group = isPresent && digest.hasEvents ? factsOf(host, row) : undefined
  const filled = withSummaries({ from: first, to }, messages, group, has => ({
    covers: digest.isShown ? 'activity' : 'listed',
    counted: digest.counted.filter(has),
    replies: [...digest.replies].flatMap(([root, msgid]) => (has(msgid) ? { root, msgid } : [])),
    preview: newest !== undefined && has(newest) ? asPreview(shown(newest)) : undefined
  }))
  return { session, first: row.first, latest: to, messages: filled }
}

/**
 * Builds the page that replaces the messages a passive device missed during one membership period.
 * It contains the events at both ends, the newest unread mentions, and summaries between them.
 */
export function catchUpPage(
  host: Host,
  pages: MessagePages,
  participant: Participant,
  missed: MsgidRange,
  limitBytes: number
): ReadPage {
  const { row, member, latest } = participant
  const { uid, intervals, role } = member!
  const to = Math.min(missed.to, latest)
  const mentions = participant.mentions()?.slice(-groupLimits.missedMentions) ?? []
  const kept = [...new Set([...intervals.flatMap(({ from, to }) => [from, to]), ...mentions])]
    .filter(msgid => missed.from <= msgid && msgid <= to)
    .sort((a, b) => a - b)
  // The first range is an empty placeholder, because a page needs at least one range.
  const ranges = [{ from: missed.from, to: 0 }, ...kept.map(msgid => ({ from: msgid, to: msgid }))]
  const { page, bytes } = pages.ofUser(uid, participant, ranges, 0, kept.length, limitBytes)
  const lastRead = page.messages.at(-1)?.msgid
  const end = lastRead !== undefined && lastRead < kept.at(-1)! ? lastRead : to
  const isCurrent = participant.isPresent && end === latest
  const stored = isCurrent && readMessage(host.rows, row, participant.preview(host.rows)!.msgid)
  const preview = stored ? asPreview(messageViewOf(host, row, uid).show(stored)) : undefined
  const group = isCurrent ? factsOf(host, row, role) : undefined
  const range = { from: Math.max(missed.from, page.first), to: end }
  const content = { covers: 'unlisted' as const, counted: [], replies: [] }
  const messages = withSummaries(range, page.messages, group, (_, isLast) => ({
    ...content,
    preview: isLast ? preview : undefined
  }))
  const addedBytes = messages.length * messageOverheadBytes + (preview ? messageBytes(preview) : 0)
  return { page: { ...page, messages }, bytes: bytes + addedBytes, whole: end === latest }
}

/**
 * Fills the gaps between some messages of a range with summaries.
 * @param group the group's state at the end of the range.
 * @param contentOf builds a gap's summary, given a predicate that matches the gap's msgids.
 */
function withSummaries(
  range: MsgidRange,
  kept: readonly Message[],
  group: Summary['group'],
  contentOf: (has: (msgid: number) => boolean, isLast: boolean) => Omit<Summary, 'group'>
): Message[] {
  const messages: Message[] = []
  let memberCount = group?.memberCount ?? 0
  let to = range.to
  let isLast = true
  const fill = (after: number): void => {
    if (after >= to) return
    const content = contentOf(msgid => after < msgid && msgid <= to, isLast)
    const facts = group && { ...group, memberCount: Math.max(memberCount, 0) }
    messages.push(summaryMessage(after, to, { ...content, group: facts }))
    isLast = false
  }
  for (const message of kept.toReversed()) {
    fill(message.msgid)
    messages.push(message)
    // Undo this event's effect on the member count, because the device applies the event after the
    // preceding summaries.
    if (message.header?.kind === messageKinds.membership)
      memberCount -= memberCountChange(decodeGroupEvent(message.body))
    to = isBreak(message) ? lastBefore(message) : message.msgid - 1
  }
  fill(range.from - 1)
  return messages.reverse()
}

function factsOf({ machine, rows }: Host, group: GroupRef, role?: GroupRole) {
  const { settings, memberCount, owner } = machine.groups.info(rows, group)
  return { title: settings.title, memberCount, owner, role }
}

function asPreview(message: Message | undefined): Message | undefined {
  return message && messageBytes(message) <= previewBytesMax ? message : undefined
}

/** Adds the target message's reaction counts to a reaction. They include unsent reactions. */
function withCounts(reaction: Message, shown: (msgid: number) => Message | undefined): Message {
  const header = reaction.header!
  const target = shown(header.target)?.header?.status
  if (target === undefined) return reaction
  const status = { ...blankStatus, asOf: target.asOf, reactions: target.reactions }
  return { ...reaction, header: { ...header, status } }
}
