import { RingsetError } from '../../../base/errors.ts'
import type * as api from '../../../net/rpc/gen/ringset/api/v1/api_pb.ts'
import type { Plain } from '../../../net/rpc/plain.ts'
import type { Body } from '../../../protocol/content/content-types.ts'
import { fileLimits, isFileId } from '../../../protocol/files.ts'
import { isContent } from '../../../protocol/packets/message-header.ts'
import { searchLimits } from '../../../protocol/packets/user-data-kinds.ts'
import {
  checkUid,
  isGroup,
  namesOfSession,
  parseSession,
  peerOf
} from '../../../protocol/session.ts'
import { emojiRule } from '../../../sdk/client/conversations/amendments.ts'
import { ReceivedMessage } from '../../../sdk/client/receiving/received-message.ts'
import {
  batchCost,
  type Call,
  type ConversationFields,
  inRange,
  type Methods,
  namesAt,
  oneOf,
  ownsSession,
  sessionAt
} from '../method.ts'
import { pageTokenOf, positionOf } from '../page-token.ts'
import { problemOf } from '../problem.ts'
import { shownMessage } from '../shown-message.ts'

type SendRequest = Plain<api.SendMessageRequest>

const pageItems = { initial: 50, max: 200 } as const
const limitOf = (limit: number = pageItems.initial): number =>
  inRange('limit', limit, 1, pageItems.max)

function bodyOf({ text, content, data }: Pick<SendRequest, 'text' | 'content' | 'data'>): Body {
  return oneOf<unknown>({ text, content, data }) as Body
}

async function send(request: SendRequest, { actor }: Call, key: string | undefined) {
  const { from: uid, notice } = request
  const message = { uid, session: sessionAt(uid, request), body: bodyOf(request), notice }
  return await actor.append(key === undefined ? message : { ...message, key })
}

/**
 * Limit of the messages of one sender to one conversation in a batch with an `Idempotency-Key`.
 * Routers remember 255 keys of that sender; the rest is for other calls before the retry.
 */
const keyedBatchItems = 100

/** Throws BAD_REQUEST if a retry of the batch could store its messages again. */
function checkRepeatable(messages: readonly SendRequest[]): void {
  const counts = new Map<string, number>()
  for (const message of messages) {
    const session = sessionAt(message.from, message)
    const sender = JSON.stringify([message.from, session])
    const count = (counts.get(sender) ?? 0) + 1
    counts.set(sender, count)
    if (count > keyedBatchItems) {
      throw new RingsetError(
        'BAD_REQUEST',
        `with an Idempotency-Key, a batch has at most ${keyedBatchItems} messages of one sender ` +
          `to ${session}; divide it, and complete each part before the next`
      )
    }
  }
}

const names = (request: Pick<SendRequest, 'from' | 'to' | 'group' | 'session'>) => {
  if (request.from !== '' || request.to === undefined) return namesAt(request.from, request)
  throw new RingsetError('BAD_REQUEST', 'from is required in a conversation of two')
}

const hasPlace = ({ to, group, session }: ConversationFields): boolean =>
  (to ?? group ?? session) !== undefined

function reacting(kind: 'react' | 'unreact'): Methods['addReaction'] {
  return {
    audit: { of: 'people', title: ({ uid }) => `Change a reaction of ${uid}` },
    names: request => namesAt(request.uid, request),
    async run(request, { actor, idempotency }) {
      const { uid, msgid, emoji } = request
      const session = sessionAt(uid, request)
      await actor[kind]({ uid, session, msgid, emoji, key: idempotency?.id })
      return {}
    }
  }
}

export const messageMethods = {
  sendMessage: {
    audit: {
      of: 'people',
      title: request => `Send a message in ${sessionAt(request.from, request)}`
    },
    names,
    run: (request, call) => send(request, call, call.idempotency?.id)
  },
  sendMessages: {
    audit: { of: 'people', title: ({ messages }) => `Send ${messages.length} messages` },
    names: ({ messages }) => messages.flatMap(names),
    cost: ({ messages }) => batchCost('messages', messages),
    async run({ messages }, call) {
      if (call.idempotency !== undefined) checkRepeatable(messages)
      const results = await Promise.all(
        messages.map((message, i) =>
          send(message, call, call.idempotency && `${call.idempotency.id}/${i}`).then(
            sent => ({ sent }),
            error => ({ problem: problemOf(error) })
          )
        )
      )
      const failed = results.filter(result => 'problem' in result).length
      call.isPartial = failed > 0
      return { results, failed }
    }
  },
  editMessage: {
    audit: {
      of: 'people',
      title: request => `Edit a message in ${sessionAt(request.from, request)}`
    },
    names,
    async run(request, { actor, idempotency }) {
      const { from: uid, msgid } = request
      const session = sessionAt(uid, request)
      await actor.edit({ uid, session, msgid, body: bodyOf(request), key: idempotency?.id })
      return {}
    }
  },
  recallMessage: {
    audit: {
      of: 'people',
      title: request => `Recall a message in ${sessionAt(request.from, request)}`
    },
    names,
    async run(request, { actor, idempotency }) {
      const { from: uid, msgid } = request
      await actor.recall({ uid, session: sessionAt(uid, request), msgid, key: idempotency?.id })
      return {}
    }
  },
  addReaction: reacting('react'),
  removeReaction: reacting('unreact'),
  listReactors: {
    names: request => namesAt(request.uid, request),
    async run(request, call) {
      const { uid, msgid } = request
      checkUid(uid)
      const emoji = emojiRule(request.emoji, 'emoji')
      return await call.asBackend().request(uid, 'REACTIONS', {
        uid,
        session: sessionAt(uid, request),
        msgid,
        emoji
      })
    }
  },
  listMessages: {
    names: request => namesAt(request.uid, request),
    async run(request, call) {
      const { asBackend } = call
      const { uid, afterMsgid, beforeMsgid, thread: root } = request
      if (afterMsgid !== undefined) oneOf({ afterMsgid, beforeMsgid })
      const session = sessionAt(uid, request)
      const limit = limitOf(request.limit)
      if (root !== undefined) {
        checkUid(uid)
        const backward = afterMsgid === undefined
        const msgid = backward ? (beforeMsgid ?? Number.MAX_SAFE_INTEGER) : afterMsgid + 1
        const { page } = await call.asBackend().request(uid, 'THREAD', {
          uid,
          session,
          root,
          msgid,
          backward,
          limit
        })
        const messages = page.messages
          .filter(isContent)
          .map(message => shownMessage(new ReceivedMessage(session, message)))
        return { messages, latestMsgid: page.latest, stale: page.stale }
      }
      const { messages, latest, stale } = await (afterMsgid === undefined
        ? asBackend().historyBefore(uid, session, beforeMsgid ?? Number.MAX_SAFE_INTEGER, limit)
        : asBackend().history(uid, session, afterMsgid + 1, limit))
      return { messages: messages.map(shownMessage), latestMsgid: latest, stale }
    }
  },
  listThreads: {
    names: ({ uid }) => [uid],
    async run({ uid }, call) {
      checkUid(uid)
      const { threads } = await call.asBackend().request(uid, 'THREADS', { uid, session: '' })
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
    audit: { of: 'people', title: ({ uid }) => `Mark messages as read for ${uid}` },
    names: request => namesAt(request.uid, request),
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
    audit: { of: 'people', title: ({ uid }) => `Change the threads that ${uid} follows` },
    names: request => namesAt(request.uid, request),
    async run(request, call) {
      const { uid, thread: root, following = true } = request
      checkUid(uid)
      const user = call.asUser(uid)
      const mark = { session: sessionAt(uid, request), root, readTo: 0, version: 0 }
      const { version } = await user.request(uid, 'THREAD_MARK', { ...mark, following: undefined })
      const state = await user.request(uid, 'THREAD_MARK', { ...mark, version, following })
      if (state.version === version) throw new RingsetError('MESSAGE_NOT_FOUND')
      return {}
    }
  },
  getFileAddress: {
    names: ({ session }) => namesOfSession(session),
    async run({ session, id }, { files, caller, clock }) {
      if (!isFileId(id)) throw new RingsetError('BAD_REQUEST', 'id must be 32 hex digits')
      const nowMs = Math.floor(clock.wallMs())
      const { url, expiresInMs } = await (await files()).address(caller.actsAs, session, id)
      return { url, expiresAtMs: nowMs + expiresInMs }
    }
  },
  createUpload: {
    // The message that gets the file has an entry.
    audit: { of: 'people', title: () => undefined },
    names,
    async run(request, { files, caller }) {
      const { from, name, type, sizeBytes } = request
      checkUid(from)
      inRange('the size of name', Buffer.byteLength(name), 1, fileLimits.nameBytes)
      inRange('the size of type', Buffer.byteLength(type), 1, fileLimits.typeBytes)
      const file = { session: sessionAt(from, request), name, type, sizeBytes }
      return await (await files()).beginUpload(from, file, caller.bot && caller.key?.hash)
    }
  },
  searchMessages: {
    userCost: 5,
    names: request =>
      (hasPlace(request) ? namesAt(request.uid, request) : [request.uid]).concat(
        request.from || []
      ),
    async run(request, call) {
      const { uid, words = '', limit = 20, pageToken, from, hasFiles, sinceMs, beforeMs } = request
      const range = {
        from,
        hasFiles,
        sinceMs,
        beforeMs,
        in: hasPlace(request) ? sessionAt(uid, request) : undefined,
        limit: inRange('limit', limit, 1, searchLimits.results),
        after: positionOf(call, pageToken) || undefined
      }
      // The router skips other tenants: a page that was filtered here would reveal their matches.
      const prefix = call.caller.tenant?.prefix
      const { messages, next, partial } = await call.asBackend().search(uid, words, range, prefix)
      return {
        messages: messages.map(shownMessage),
        nextPageToken: next && pageTokenOf(call, next),
        partial
      }
    }
  },
  listConversations: {
    names: ({ uid }) => [uid],
    async run({ uid, limit, pageToken }, call) {
      checkUid(uid)
      const page = { uid, limit: limitOf(limit), after: positionOf(call, pageToken) }
      const { conversations, next } = await call.asBackend().request(uid, 'CONVERSATIONS', page)
      const visible = conversations.filter(({ state }) => ownsSession(call, state.session))
      return {
        conversations: visible.map(({ state, message, group }) => {
          const { session, unread, readTo, peerReadTo } = state
          const parts = parseSession(session)
          const latest = isContent(message) ? new ReceivedMessage(session, message) : undefined
          return {
            session,
            unread,
            readTo,
            peerReadTo,
            title: group?.title,
            peer: peerOf(parts, uid),
            group: isGroup(session) ? parts.routingKey : undefined,
            latest: latest && shownMessage(latest)
          }
        }),
        nextPageToken: next === '' ? undefined : pageTokenOf(call, next)
      }
    }
  }
} satisfies Partial<Methods>
