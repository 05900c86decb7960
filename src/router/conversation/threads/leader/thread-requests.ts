import { type ErrorCode, RingsetError } from '@ringset/base'
import { isGroup } from '@ringset/protocol'
import { isRecalled } from '@ringset/protocol/content'
import {
  conversationLimits,
  isContent,
  isThreadOnly,
  type Message,
  messageBytes,
  type PayloadOf,
  type ThreadState
} from '@ringset/protocol/packets'
import { isPresent, placeholderFor, wasMemberAt } from '#conversation/groups/state/member.ts'
import type { Host } from '#conversation/host.ts'
import {
  blocks,
  latestForReader,
  listedParticipant,
  messageViewOf,
  participantOf,
  sessionRowOf,
  shownState,
  threadsOf,
  userOf
} from '#conversation/messages/leader/user-views.ts'
import type { MessageView } from '#conversation/messages/state/message-view.ts'
import { rulesOf } from '#conversation/messages/state/session-rules.ts'
import {
  isInArchive,
  readArchived,
  readOneArchived
} from '#conversation/retention/leader/archived-messages.ts'
import { readMessage } from '#kernel/state/sessions/timelines.ts'
import { FollowedThreads } from '../state/followed-threads.ts'
import { pairMember } from '../state/pair-threads.ts'
import { allMembers } from '../state/threads.ts'
import type { ThreadedSessions } from './threaded-sessions.ts'

/* Handles requests about threads and mentions. Runs in the requesting user's set. */

type PageRequest = PayloadOf<'THREAD'>
type Done = (answer: PayloadOf<'THREAD_OK'> | ErrorCode) => void

const pageMessagesMax = 200
const pageMentions = 30
/** Maximum length of the mention list. */
const listedMentionsMax = 1_000

/** Throws BAD_PACKET for a reply or a mention of all members that cannot be stored. */
export function checkGroupFields(sent: PayloadOf<'APPEND'>): void {
  if (sent.header === undefined) return
  const { thread, mentionsAll } = sent.header
  if (!thread && !mentionsAll) return
  if (!isGroup(sent.session) && (mentionsAll || thread?.broadcast)) {
    throw new RingsetError('BAD_PACKET', 'broadcasts and @all are available only in groups')
  }
  if (mentionsAll && isThreadOnly(sent)) {
    throw new RingsetError('BAD_PACKET', '@all is allowed only in the main timeline')
  }
}

/** Flags a message for mention indexing. Replicas add only flagged messages to mention lists. */
export function withIndexedMentions(sent: PayloadOf<'APPEND'>): PayloadOf<'APPEND'> {
  const { header, session } = sent
  if (!header?.mentions.length || !isContent(sent) || !isGroup(session)) return sent
  return { ...sent, header: { ...header, indexed: true } }
}

/**
 * Answers THREAD.
 * @param done may be called synchronously.
 */
export function readThread(host: Host, request: PageRequest, limitBytes: number, done: Done): void {
  const { uid, session, root } = request
  const row = sessionRowOf(host, session)
  const view = messageViewOf(host, row, uid)
  if (latestForReader(host, row, uid) === undefined) done(rulesOf(session).strangerError)
  else if (!isInArchive(host, row, root)) readPage(host, request, view, limitBytes, done)
  else {
    readOneArchived(host, session, root, found => {
      const { reader } = messageViewOf(host, sessionRowOf(host, session), uid)
      if (found === undefined) done('ARCHIVE_UNAVAILABLE')
      else readPage(host, request, found.viewOf(reader), limitBytes, done)
    })
  }
}

/** Returns the user's state in a thread. A visitor never follows a thread. */
function threadStateOf(host: Host, { uid, session, root }: PageRequest): ThreadState {
  const participant = participantOf(host, sessionRowOf(host, session), uid)
  if (participant === undefined) {
    const counts = { unread: 0, mentions: 0, broadcasts: 0, broadcastMentions: 0 }
    return { session, root, latest: 0, atMs: 0, readTo: 0, following: false, version: 0, ...counts }
  }
  const { row, member = pairMember(uid) } = participant
  const { slot } = userOf(host, uid)
  const threads = new FollowedThreads(host.machine, host.rows, row, member, slot)
  return threads.stateOf(threads.of(root))
}

/**
 * Reads one page of a thread.
 * @param index a view that covers all of the thread's replies.
 */
function readPage(
  host: Host,
  request: PageRequest,
  index: MessageView,
  limitBytes: number,
  done: Done
): void {
  const { uid, session, root, msgid, backward } = request
  const row = sessionRowOf(host, session)
  const latest = latestForReader(host, row, uid)
  if (latest === undefined) {
    done('NOT_MEMBER')
    return
  }
  const state = threadStateOf(host, request)
  const all = [root, ...index.replies(root).map(reply => reply.msgid)].filter(
    id => index.mayRead(id) && (id >= row.first || isInArchive(host, row, id))
  )
  const side = backward ? all.filter(id => id < msgid).reverse() : all.filter(id => id >= msgid)
  const wanted = side.slice(0, Math.min(request.limit, pageMessagesMax))
  readMessages(host, request, wanted, limitBytes, (messages, count) => {
    if (messages === undefined) return done('ARCHIVE_UNAVAILABLE')
    const hasMore = count < side.length
    if (backward) messages.reverse()
    const end = backward ? Math.min(msgid - 1, latest) : latest
    const last = messages.at(-1)?.msgid ?? (backward ? 0 : msgid - 1)
    if ((backward || !hasMore) && last < end) messages.push(placeholderFor({ msgid: end, atMs: 0 }))
    const page = { session, first: all[0] ?? 0, latest, messages, stale: false }
    done({ page, hasOlder: backward && hasMore, state })
  })
}

/**
 * Reads as many of these messages as fit into a page, in the given order.
 * @param done receives the messages and `count`, the number of msgids covered. The messages are
 *   absent if the archive read failed.
 */
function readMessages(
  host: Host,
  request: PageRequest,
  msgids: readonly number[],
  limitBytes: number,
  done: (messages: Message[] | undefined, count: number) => void
): void {
  const { session, uid } = request
  const row = sessionRowOf(host, session)
  const view = messageViewOf(host, row, uid)
  const shown = new Map<number, Message>()
  const { work } = host
  const startBytes = work.bytes
  let bytes = 0
  let count = 0
  for (; count < msgids.length && Math.max(bytes, work.bytes - startBytes) < limitBytes; count++) {
    const stored = readMessage(host.rows, row, msgids[count]!)
    if (stored === undefined) continue
    const message = view.show(stored)
    bytes += messageBytes(message)
    shown.set(message.msgid, message)
  }
  const covered = msgids.slice(0, count)
  const finish = (): void =>
    done(
      covered.flatMap(id => shown.get(id) ?? []),
      count
    )
  const archived = covered.filter(id => id < row.first).sort((a, b) => a - b)
  if (archived.length === 0) {
    finish()
    return
  }
  const ranges = archived.map(id => ({ from: id, to: id }))
  readArchived(host, { session, ranges, limit: count + 1, limitBytes }, found => {
    if (found === undefined) return done(undefined, 0)
    if (!found.isComplete && count > 1) {
      return readMessages(host, request, covered.slice(0, Math.ceil(count / 4)), limitBytes, done)
    }
    for (const message of found.shownTo(view.reader)) shown.set(message.msgid, message)
    finish()
  })
}

/** Answers THREADS, listing unread threads first and then the newest. Yields after each session. */
export function* listThreads(
  host: Host,
  threaded: ThreadedSessions,
  { uid, session }: PayloadOf<'THREADS'>
): Generator<void, PayloadOf<'THREADS_OK'>> {
  const found: ThreadState[] = []
  const best = (): ThreadState[] =>
    found.sort((a, b) => Math.sign(b.unread) - Math.sign(a.unread) || b.atMs - a.atMs)
  let examined = 0
  for (const id of session ? [session] : yield* threaded.of(uid)) {
    examined++
    const participant = listedParticipant(host, uid, id)
    const threads = participant && threadsOf(host, participant, uid)
    const isRequest = threads && !isGroup(id) && shownState(host, uid, participant).isRequest
    if (threads && !isRequest) found.push(...threads.all().map(thread => threads.stateOf(thread)))
    if (found.length > conversationLimits.listedThreads)
      best().splice(conversationLimits.listedThreads)
    yield
  }
  return { threads: best(), examined }
}

/** Answers MENTIONS, yielding after each group or message. */
export function* listMentions(
  host: Host,
  threaded: ThreadedSessions,
  { uid, skip }: PayloadOf<'MENTIONS'>,
  limitBytes: number
): Generator<void, PayloadOf<'MENTIONS_OK'>> {
  const { machine, rows } = host
  const found: { session: string; msgid: number; atMs: number }[] = []
  for (const session of yield* threaded.of(uid)) {
    if (!isGroup(session)) continue
    yield
    const { row, member } = listedParticipant(host, uid, session) ?? {}
    if (!row || !member || !isPresent(member)) continue
    const listed = [uid, allMembers].flatMap(id =>
      machine.groups.threads.mentions.peek(rows, row, id)
    )
    for (const [msgid, atMs] of new Map(listed.map(mention => [mention.msgid, mention.atMs]))) {
      if (msgid >= row.first && wasMemberAt(member, msgid)) found.push({ session, msgid, atMs })
    }
    if (listed.length > 0)
      found.sort((a, b) => b.atMs - a.atMs || b.msgid - a.msgid).splice(listedMentionsMax)
  }
  const results: PayloadOf<'MENTIONS_OK'>['results'] = []
  let next = skip
  let bytes = 0
  for (; next < found.length && results.length < pageMentions && bytes < limitBytes; next++) {
    yield
    const { session, msgid } = found[next]!
    const row = sessionRowOf(host, session)
    const stored = readMessage(rows, row, msgid)
    if (!stored || isRecalled(stored) || stored.from === uid || blocks(host, uid, stored.from))
      continue
    const message = messageViewOf(host, row, uid).show(stored)
    bytes += messageBytes(message)
    if (isContent(message)) results.push({ session, message })
  }
  return { results, next: next < found.length ? next : 0 }
}
