import { RingsetError } from '@ringset/base'
import type * as api from '@ringset/net/proto/api'
import type { Plain } from '@ringset/net/rpc'
import { checkUid, fileLimits, firstKeyId, groupSession, isFileId } from '@ringset/protocol'
import type { Body } from '@ringset/protocol/content'
import { isContent, searchLimits } from '@ringset/protocol/packets'
import {
  emojiRule,
  orAsVisitor,
  type ReadPage,
  type ReadResults,
  searchResults
} from '@ringset/sdk/internal/client'
import { currentWork } from '../../foundation/budgets/call-work.ts'
import { mapPaced, shownMessage } from '../answers/shown-message.ts'
import { type Given, userExample } from '../example.ts'
import { contentAfter, contentBefore, type MessagePage } from '../message-pages.ts'
import {
  type Call,
  hasPlace,
  inRange,
  type Methods,
  oneOf,
  ownsSession,
  participants,
  sessionAt
} from '../method.ts'
import { namesOf, place } from '../names.ts'
import { pageCursorOf, pageTokenOf } from '../page-token.ts'
import { problemOf } from '../problem.ts'

type SendRequest = Plain<api.SendMessageRequest>

const pageItems = { initial: 50, max: 200 } as const
const limitOf = (limit: number = pageItems.initial): number =>
  inRange('limit', limit, 1, pageItems.max)

function bodyOf({ text, content, data }: Pick<SendRequest, 'text' | 'content' | 'data'>): Body {
  return oneOf<unknown>({ text, content, data }) as Body
}

async function send(request: SendRequest, { actor, caller }: Call, callKey: string | undefined) {
  const { from: uid, notice, clientId, key = callKey, deferred = false } = request
  const message = { uid, session: sessionAt(uid, request), body: bodyOf(request), notice, deferred }
  if (clientId !== undefined) {
    oneOf({ clientId, key: request.key })
    // Routers treat these ids as keys, which belong to the user and not to a device.
    const clientMsgId = firstKeyId + inRange('clientId', clientId, 1, firstKeyId - 1)
    // A user's device generates an id for every message, and never replays it late.
    const hasKey = caller.actsAs === undefined || caller.bot !== undefined
    return await actor.append({ ...message, deviceId: 'api', clientMsgId, hasKey })
  }
  return await actor.append(key === undefined ? message : { ...message, key })
}

const sender = { from: 'actor', ...place } as const
const reaction = ({ uid, group, msgid }: Given) => ({ uid, group, msgid, emoji: '👍' })

/**
 * A page of messages ends after this much work. A back end's page fits the maximum number of
 * messages at the default size limit.
 */
const pageWorkBytes = { user: 1024 * 1024, key: 16 * 1024 * 1024 } as const
/** How long a search continues before it returns a short page, or even an empty one. */
const searchMs = { withResults: 1_000, empty: 10_000 } as const
/** The maximum size of a router page. */
const readBytes = 256 * 1024

const pageWorkOf = ({ caller }: Call): number => pageWorkBytes[caller.actsAs ? 'user' : 'key']
export const isPageFull = (call: Call): boolean =>
  (currentWork()?.spentBytes ?? 0) >= pageWorkOf(call)

/** @param from the exclusive msgid bound at which reading starts. */
async function readMessages(
  { uid, thread: root, pageToken, ...request }: Plain<api.ListMessagesRequest>,
  call: Call,
  { session, isBackward, from }: { session: string; isBackward: boolean; from: number }
): Promise<MessagePage> {
  const limit = limitOf(request.limit)
  if (root !== undefined) {
    const range = { uid, session, root, limit, backward: isBackward }
    const msgid = isBackward ? from : from + 1
    const { page, hasOlder } = await call.actor.request(uid, 'THREAD', { ...range, msgid })
    const edge = page.messages.at(isBackward ? 0 : -1)?.msgid
    const hasMore = isBackward ? hasOlder : edge !== undefined && edge < page.latest
    return { ...page, messages: page.messages.filter(isContent), next: hasMore ? edge : undefined }
  }
  const read: ReadPage = (from, limit) => call.actor.readPage({ uid, session, from, limit })
  // A caller without page tokens mistakes an empty page for the end of the history.
  const isFull = (count: number) => (count > 0 || pageToken !== undefined) && isPageFull(call)
  if (!isBackward) return await contentAfter(read, from, limit, isFull)
  return await contentBefore(read, from, limit, { isFull, readsMax: pageWorkOf(call) / readBytes })
}

function reacting(kind: 'react' | 'unreact'): Methods['addReaction'] {
  return {
    callers: participants,
    reveals: 'conversation',
    names: { uid: 'actor', ...place },
    retry: 'routers',
    paging: 'none',
    example: { after: kind === 'react' ? 'sendMessage' : 'addReaction', request: reaction },
    audit: { of: 'people', title: ({ uid }) => `Change a reaction of ${uid}` },
    async run(request, { actor, idempotency }) {
      const { uid, msgid, emoji } = request
      const session = sessionAt(uid, request)
      await actor[kind]({ uid, session, msgid, emoji, key: idempotency?.id })
    }
  }
}

export const messageMethods = {
  sendMessage: {
    callers: participants,
    reveals: 'conversation',
    names: { from: 'actor', ...place, key: 'text' },
    retry: 'routers',
    paging: 'none',
    example: { request: ({ uid, group, text }) => ({ from: uid, group, text }) },
    audit: {
      of: 'people',
      title: request => `Send a message in ${sessionAt(request.from, request)}`
    },
    async run(request, call) {
      const { caller, idempotency } = call
      const isUser = caller.actsAs !== undefined && caller.bot === undefined
      if (isUser && (idempotency ?? request.clientId ?? request.key) === undefined) {
        const text = 'a message needs the header Idempotency-Key, with the same value in each retry'
        throw new RingsetError('BAD_REQUEST', text)
      }
      return await send(request, call, idempotency?.id)
    }
  },
  sendMessages: {
    callers: [],
    reveals: 'anything',
    names: { messages: messages => messages.flatMap(message => namesOf(sender, message)) },
    retry: 'routers',
    paging: 'whole',
    example: { request: ({ uid, group, text }) => ({ messages: [{ from: uid, group, text }] }) },
    audit: { of: 'people', title: ({ messages }) => `Send ${messages.length} messages` },
    authors: ({ messages }) => messages.map(({ from }) => from),
    async run({ messages }, call) {
      const results = await Promise.all(
        messages.map((message, i) =>
          send(message, call, call.idempotency && `${call.idempotency.id}/${i}`).then(
            sent => ({ sent }),
            error => ({ problem: problemOf(error) })
          )
        )
      )
      const failed = results.filter(result => 'problem' in result).length
      return { results, failed }
    }
  },
  editMessage: {
    callers: participants,
    reveals: 'conversation',
    names: sender,
    retry: 'routers',
    paging: 'none',
    example: {
      after: 'sendMessage',
      request: ({ uid, group, msgid, text }) => ({ from: uid, group, msgid, text })
    },
    audit: {
      of: 'people',
      title: request => `Edit a message in ${sessionAt(request.from, request)}`
    },
    async run(request, { actor, idempotency }) {
      const { from: uid, msgid } = request
      const session = sessionAt(uid, request)
      await actor.edit({ uid, session, msgid, body: bodyOf(request), key: idempotency?.id })
    }
  },
  recallMessage: {
    callers: participants,
    reveals: 'conversation',
    names: sender,
    retry: 'routers',
    paging: 'none',
    example: {
      after: 'sendMessage',
      request: ({ uid, group, msgid }) => ({ from: uid, group, msgid })
    },
    // List no authors, so that a tenant can clean up after a banned user.
    authors: () => [],
    audit: {
      of: 'people',
      title: request => `Recall a message in ${sessionAt(request.from, request)}`
    },
    async run(request, { actor, idempotency }) {
      const { from: uid, msgid } = request
      await actor.recall({ uid, session: sessionAt(uid, request), msgid, key: idempotency?.id })
    }
  },
  addReaction: reacting('react'),
  removeReaction: reacting('unreact'),
  listReactors: {
    callers: participants,
    reveals: 'conversation',
    names: { uid: 'actor', ...place },
    retry: 'safe',
    paging: 'whole',
    example: { after: 'addReaction', request: reaction },
    async run(request, call) {
      const { uid, msgid } = request
      checkUid(uid)
      const emoji = emojiRule(request.emoji, 'emoji')
      return await call.actor.request(uid, 'REACTIONS', {
        uid,
        session: sessionAt(uid, request),
        msgid,
        emoji
      })
    }
  },
  listMessages: {
    callers: participants,
    reveals: 'conversation',
    names: { uid: 'actor', ...place },
    retry: 'safe',
    paging: { items: 'messages' },
    example: {
      request: ({ uid, group, old }) => ({ uid, group, beforeMsgid: old + 1, limit: 50 })
    },
    async run(request, call) {
      const { uid, afterMsgid, beforeMsgid, pageToken } = request
      if (afterMsgid !== undefined) oneOf({ afterMsgid, beforeMsgid })
      checkUid(uid)
      const session = sessionAt(uid, request)
      const position = /^(after|before) (\d+)$/.exec(pageCursorOf(call, pageToken, session))
      const isBackward = position ? position[1] === 'before' : afterMsgid === undefined
      const from = Number(position?.[2] ?? afterMsgid ?? beforeMsgid ?? Number.MAX_SAFE_INTEGER)
      const page = await readMessages(request, call, { session, isBackward, from })
      const next = `${isBackward ? 'before' : 'after'} ${page.next}`
      return {
        messages: await mapPaced(page.messages, message => shownMessage(session, message)),
        latestMsgid: page.latest,
        stale: page.stale,
        nextPageToken: page.next === undefined ? undefined : pageTokenOf(call, next, session)
      }
    }
  },
  listThreads: {
    callers: participants,
    reveals: 'own',
    names: { uid: 'actor' },
    retry: 'safe',
    paging: 'whole',
    example: userExample,
    async run({ uid }, call) {
      checkUid(uid)
      const { threads } = await call.actor.request(uid, 'THREADS', { uid, session: '' })
      return {
        threads: threads
          .filter(({ session }) => ownsSession(call, session))
          .map(({ session, root, latest, readTo, unread }) => ({
            session,
            root,
            latest,
            readTo,
            unread
          }))
      }
    }
  },
  markRead: {
    callers: participants,
    reveals: 'conversation',
    names: { uid: 'actor', ...place },
    retry: 'prompt',
    paging: 'none',
    example: {
      after: 'sendMessage',
      request: ({ peer, group, msgid }) => ({ uid: peer, group, msgid })
    },
    audit: { of: 'people', title: ({ uid }) => `Mark messages as read for ${uid}` },
    async run(request, call) {
      const { uid, msgid, thread: root } = request
      checkUid(uid)
      const session = sessionAt(uid, request)
      const user = call.asUser(uid)
      if (root === undefined) return await user.request(uid, 'READ', { session, msgid })
      const mark = { session, root, readTo: msgid, version: 0, following: undefined }
      return await user.request(uid, 'THREAD_MARK', mark)
    }
  },
  followThread: {
    callers: participants,
    reveals: 'conversation',
    names: { uid: 'actor', group: 'group', session: 'session' },
    retry: 'stored',
    paging: 'none',
    example: {
      after: 'sendMessage',
      request: ({ uid, group, msgid }) => ({ uid, group, thread: msgid, following: true })
    },
    audit: { of: 'people', title: ({ uid }) => `Change the threads that ${uid} follows` },
    async run(request, call) {
      const { uid, thread: root, following = true } = request
      checkUid(uid)
      const user = call.asUser(uid)
      const mark = { session: sessionAt(uid, request), root, readTo: 0, version: 0 }
      const { version } = await user.request(uid, 'THREAD_MARK', { ...mark, following: undefined })
      const state = await user.request(uid, 'THREAD_MARK', { ...mark, version, following })
      if (state.version === version) throw new RingsetError('MESSAGE_NOT_FOUND')
    }
  },
  getFileAddress: {
    callers: participants,
    reveals: 'conversation',
    names: { session: 'session' },
    retry: 'safe',
    paging: 'none',
    example: {
      needs: 'an attached file',
      request: ({ group }) => ({ session: groupSession(group), id: '0'.repeat(32) })
    },
    async run({ session, id }, { files, caller, clock }) {
      if (!isFileId(id)) throw new RingsetError('BAD_REQUEST', 'id must be 32 hex digits')
      const nowMs = Math.floor(clock.wallMs())
      const { url, expiresInMs } = await (await files()).address(caller.actsAs, session, id)
      return { url, expiresAtMs: nowMs + expiresInMs }
    }
  },
  createUpload: {
    callers: ['bot'],
    reveals: 'conversation',
    names: { from: 'actor', ...place, type: 'text' },
    retry: 'once',
    paging: 'none',
    example: {
      request: ({ name, uid }) => ({
        from: name,
        to: uid,
        name: 'a.txt',
        type: 'text/plain',
        sizeBytes: 1
      })
    },
    // The message to which the file is attached is audited instead.
    audit: { of: 'people', title: () => undefined },
    async run(request, { files, caller }) {
      const { from, name, type, sizeBytes } = request
      checkUid(from)
      inRange('the size of name', Buffer.byteLength(name), 1, fileLimits.nameBytes)
      inRange('the size of type', Buffer.byteLength(type), 1, fileLimits.typeBytes)
      const file = { session: sessionAt(from, request), name, type, sizeBytes }
      return await (await files()).beginUpload(from, file, caller)
    }
  },
  searchMessages: {
    callers: ['user', 'guest'],
    reveals: 'conversation',
    names: { uid: 'actor', ...place, from: from => (from ? [from] : []), words: 'text' },
    retry: 'safe',
    paging: { items: 'messages' },
    example: { request: ({ uid, text }) => ({ uid, words: text.split(' ')[0] }) },
    async run(request, call) {
      const { uid, words = '', limit = 20, pageToken, from, hasFiles, sinceMs, beforeMs } = request
      const range = {
        from,
        hasFiles,
        sinceMs,
        beforeMs,
        in: hasPlace(request) ? sessionAt(uid, request) : undefined,
        limit: inRange('limit', limit, 1, searchLimits.results),
        after: pageCursorOf(call, pageToken) || undefined
      }
      // Let the router filter by tenant. Filtering the page here would reveal that other tenants
      // have matches.
      const prefix = call.caller.tenant?.prefix
      const read: ReadResults = async query => {
        const own = await call.actor.request(uid, 'SEARCH', { ...query, prefix })
        return await orAsVisitor({ ...query, prefix }, own, (group, open) =>
          call.actor.request(group, 'SEARCH_OPEN', open)
        )
      }
      const startMs = performance.now()
      const { results, next, ...page } = await searchResults(read, uid, words, range, found => {
        const elapsedMs = performance.now() - startMs
        if (found.results.length === 0) return elapsedMs < searchMs.empty
        return elapsedMs < searchMs.withResults && !isPageFull(call)
      })
      return {
        messages: await mapPaced(results, ({ session, message }) => shownMessage(session, message)),
        nextPageToken: next && pageTokenOf(call, next),
        ...page
      }
    }
  }
} satisfies Partial<Methods>
