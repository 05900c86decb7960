import { randomInt } from 'node:crypto'
import { type ErrorCode, RingsetError } from '@ringset/base'
import type { ApiRequest, ApiResponse } from '@ringset/net/rpc'
import { isGroup } from '@ringset/protocol'
import {
  type Body,
  type Content,
  type Encoded,
  encodeBody,
  fileIdsOf
} from '@ringset/protocol/content'
import {
  conversationLimits,
  type Message,
  type MessageHeader,
  messageKinds,
  plainHeader,
  recordLimits
} from '@ringset/protocol/packets'
import type { ServiceContext } from '@ringset/services/foundation'
import { compareAndSet, conflict } from '@ringset/services/records'
import pMap from 'p-map'
import { ErasedUsers } from './erased-users.ts'
import { finishPart } from './import-conversation.ts'
import { ImportPart } from './import-part.ts'
import { originKey, requestsAtOnce } from './origin.ts'
import { importRecords } from './records.ts'
import { differingIn } from './replays.ts'

type Request = ApiRequest<'importMessages'>
type Given = Request['messages'][number]
type Loss = ApiResponse<'importMessages'>['losses'][number]

export const importLimits = {
  /** @limit Import: messages per call → `BAD_REQUEST` */
  messages: 2_000,
  /** The maximum reactions and departing members per message. */
  additions: 2_000,
  /** Caps one command's size, so that the set's other messages wait only briefly. */
  stepMessages: 400,
  stepBytes: 128 * 1024
} as const

/** The number of index entries that fit in one record. */
const indexEntries = 100

/** The content of one IMPORT. */
interface Step {
  readonly messages: Message[]
  /** Describes, for each message, what is lost if the router refuses it. */
  readonly parts: Omit<Loss, 'code'>[]
  /** Maps a message's position to its msgid, or to its root's msgid if it is a reply. */
  readonly index: Map<number, number>
  /** Maps the position of a missing thread root to the msgid of its first reply. */
  readonly roots: Map<number, number>
  /** Maps a uid to the msgid of its first unread message. */
  readonly unread: Map<string, number>
  readonly erased: ErasedUsers
  readonly losses: Loss[]
  sizeBytes: number
  /** The time of the last message. */
  atMs: number
}

export const uidsOf = ({ from, reactions, leaving }: Given): string[] => [
  from,
  ...reactions.flatMap(reaction => reaction.uids),
  ...leaving
]

/** Stores the messages after the conversation's position. See `ImportMessages`. */
export async function importMessages(
  context: ServiceContext,
  request: Request
): Promise<ApiResponse<'importMessages'>> {
  const { messages } = request
  const key = originKey(context, request)
  const stored = (await context.records.collection(importRecords.conversation).get(key))?.value
  if (stored?.session !== request.session || !stored.isComplete)
    throw new RingsetError(
      'BAD_REQUEST',
      '`session` must be the value that ImportConversation returned for the same id'
    )
  const fileIds = messages.flatMap(({ files }) => fileIdsOf(files))
  const isValid = (one: Given, i: number): boolean =>
    one.position > (messages[i - 1]?.position ?? 0) &&
    uidsOf(one).length <= importLimits.additions + 1
  if (!messages.every(isValid) || new Set(fileIds).size < fileIds.length) {
    const text = `positions must be ascending, a file can belong to only one message, and a message can have at most ${importLimits.additions} reactions`
    throw new RingsetError('BAD_REQUEST', text)
  }
  const hasMore = ({ text, files, mentions, thread, customType, fields }: Given): boolean =>
    Boolean(text || files.length || mentions.length || thread || customType || fields)
  if (messages.some(one => one.data !== undefined && hasMore(one)))
    throw new RingsetError('BAD_REQUEST', 'a message with `data` can have no other content')
  // The import no longer manages the members of a released group.
  const mayRemove = stored.releaseAs !== undefined
  const current = new ImportPart(context, key, stored)
  const earlier = (stored.earlier ?? []).map(
    (session, part) => new ImportPart(context, key, { session, part })
  )
  const { position } = await current.progress()
  const replayed = messages.filter(one => one.position <= position)
  const batch = new Batch(context, current, mayRemove)
  while (await compareAndSet(() => batch.step(messages)));
  if (request.last) await finishPart(context, key, stored)
  else await current.allowUploads()
  const unsent = await lossesOfEarlier(context, [...earlier, current], replayed, request.skipped)
  return { losses: [...batch.losses, ...unsent] }
}

/** Reports the messages that were skipped as imported, but are missing or differ. */
async function lossesOfEarlier(
  context: ServiceContext,
  parts: readonly ImportPart[],
  replayed: readonly Given[],
  skipped: readonly number[]
): Promise<Loss[]> {
  const compared = replayed.map(given => {
    const { position, from, atMs, thread } = given
    const encoded = encode(context, bodyOf(given, {}), false)
    const isValid = typeof encoded !== 'string'
    return {
      position,
      from,
      atMs,
      isReply: Boolean(thread),
      encoded: isValid ? encoded : undefined
    }
  })
  const positions = new Set([...skipped, ...replayed.map(({ position }) => position)])
  let missing: readonly number[] = [...positions].sort((a, b) => a - b)
  const differing: number[] = []
  for (const part of parts) {
    missing = await part.lacking(missing)
    if (compared.length > 0) differing.push(...(await differingIn(part, compared)))
  }
  const lossOf = (code: ErrorCode) => (position: number) => ({ position, part: 'message', code })
  return [
    ...missing.map(lossOf('MESSAGE_NOT_FOUND')),
    ...differing.map(lossOf('MESSAGE_ID_REUSED'))
  ]
}

/** @param links the message's place in a thread. */
function bodyOf(given: Given, links: Pick<Content, 'replyTo' | 'thread' | 'broadcast'>): Body {
  const { text, files, mentions, customType, fields, data } = given
  return data ?? ({ text, files, mentions, customType, fields, ...links } as Content)
}

function encode(context: ServiceContext, body: Body, isEmoji: boolean): Encoded | ErrorCode {
  try {
    const encoded = encodeBody(body, 'message')
    const limitBytes = isEmoji ? conversationLimits.emojiBytes : context.config.limits.bodyBytes
    return encoded.body.length > limitBytes ? 'BODY_TOO_LARGE' : encoded
  } catch (error) {
    if (error instanceof RingsetError) return error.code
    throw error
  }
}

/** Predicts the msgids, because replies and reactions must contain their targets' msgids. */
class Batch {
  readonly losses: Loss[] = []
  readonly #context: ServiceContext
  readonly #part: ImportPart
  readonly #mayRemove: boolean
  /** The msgids of thread roots from earlier steps, keyed by position. */
  readonly #msgids = new Map<number, number>()
  #latest = 0

  constructor(context: ServiceContext, part: ImportPart, mayRemove: boolean) {
    this.#context = context
    this.#part = part
    this.#mayRemove = mayRemove
  }

  /** Imports the next step. Returns false if no messages were left. */
  async step(all: readonly Given[]): Promise<boolean | typeof conflict> {
    const part = this.#part
    const { position, msgid, isOpen, version, atMs = 0 } = await part.progress()
    const left = all.filter(given => given.position > position).slice(0, importLimits.stepMessages)
    if (left.length === 0) return false
    await this.#loadRoots(left, position)
    this.#latest ||= await this.#context.asBackend().latestOf(part.session)
    // The router applies the step only if no further message has arrived.
    if (!isOpen || (await part.isUsedBetween(msgid, this.#latest)))
      throw new RingsetError('CONVERSATION_IN_USE')
    const erased = new ErasedUsers(this.#context, left.flatMap(uidsOf))
    return await erased.around(() => this.#write(left, { version, atMs }, erased))
  }

  async #write(
    left: readonly Given[],
    { version, atMs }: { version: number; atMs: number },
    erased: ErasedUsers
  ) {
    const { records, asBackend } = this.#context
    const { key, session, owner } = this.#part
    const step: Step = {
      messages: [],
      parts: [],
      index: new Map(),
      roots: new Map(),
      unread: new Map(),
      erased,
      losses: [],
      sizeBytes: 0,
      atMs
    }
    const rootsMax = recordLimits.changes - 1 - importLimits.stepMessages / indexEntries
    let position = 0
    for (const given of left) {
      const isFull =
        step.messages.length >= importLimits.stepMessages ||
        step.sizeBytes >= importLimits.stepBytes
      if (isFull || step.roots.size === rootsMax) break
      this.#add(step, given)
      position = given.position
    }
    const { messages } = step
    const latest = this.#latest
    const id = randomInt(1, 2 ** 48)
    const progress = {
      position,
      msgid: latest + messages.length,
      isRead: false,
      isOpen: true,
      atMs: step.atMs
    }
    await this.#part.noteUnread(step.unread, latest)
    const changes = [records.collection(importRecords.progress).putting(key, progress, { version })]
    for (const [at, msgid] of step.roots)
      changes.push(records.collection(importRecords.root).putting(`${key}/${at}`, msgid))
    for (const rest = [...step.index]; rest.length > 0;) {
      const entries = rest.splice(0, indexEntries)
      const index = records.collection(importRecords.index)
      changes.push(index.putting(this.#part.indexKey(entries.at(-1)![0]), entries))
    }
    const answer = await asBackend().request(owner, 'IMPORT', {
      session,
      latest,
      messages,
      id,
      changes
    })
    this.#latest = answer.latest
    // Check the stored progress, because this response may be for a retry of a packet that was
    // already applied.
    if (!answer.isApplied && (await this.#part.progress()).version !== id) return conflict
    for (const [at, msgid] of [...step.index, ...step.roots]) this.#msgids.set(at, msgid)
    this.losses.push(...step.losses)
    for (const { msgid, code } of answer.refused) {
      const { position, part } = step.parts[msgid - latest - 1]!
      this.losses.push({
        position,
        part: part === 'message' && code !== 'NOT_MEMBER' ? 'thread' : part,
        code
      })
    }
    return true
  }

  async #loadRoots(messages: readonly Given[], upTo: number): Promise<void> {
    const { records } = this.#context
    const { key, owner } = this.#part
    const wanted = messages.flatMap(({ thread }) =>
      thread && thread <= upTo && !this.#msgids.has(thread) ? thread : []
    )
    await pMap(
      [...new Set(wanted)],
      async position => {
        const range = { prefix: `${key}/`, after: this.#part.indexKey(position - 1), limit: 1 }
        const { items } = await records.collection(importRecords.index).list(owner, range)
        const msgid =
          items[0]?.value.find(([at]) => at === position)?.[1] ||
          (await records.collection(importRecords.root).get(owner, `${key}/${position}`))?.value
        if (msgid) this.#msgids.set(position, msgid)
      },
      requestsAtOnce
    )
  }

  #add(step: Step, given: Given): void {
    const { position, from, files, thread, notice } = given
    // Reads by time stop at the first older message, so times must not decrease.
    const atMs = Math.max(
      step.atMs,
      Math.min(given.atMs, Math.floor(this.#context.records.wallMs()))
    )
    for (const uid of given.unreadBy ?? []) {
      if (!step.unread.has(uid)) step.unread.set(uid, this.#latest + step.parts.length + 1)
    }
    const push = (
      part: Loss['part'],
      from: string,
      body: Body,
      header: Partial<MessageHeader>
    ): number | undefined => {
      const encoded = step.erased.has(from)
        ? 'USER_ERASED'
        : encode(this.#context, body, part === 'reaction')
      if (typeof encoded === 'string')
        return void step.losses.push({ position, part, code: encoded })
      const msgid = this.#latest + step.parts.push({ position, part })
      step.messages.push({
        msgid,
        from,
        deviceId: '',
        clientMsgId: 0,
        atMs,
        ...encoded,
        header: { ...plainHeader, ...header }
      })
      step.sizeBytes += encoded.body.length
      return msgid
    }
    const root = thread
      ? step.index.get(thread) || step.roots.get(thread) || this.#msgids.get(thread)
      : undefined
    const link =
      root && isGroup(this.#part.session)
        ? { root, broadcast: given.broadcast, author: '' }
        : undefined
    const body = bodyOf(given, {
      replyTo: root,
      thread: link?.root,
      broadcast: link?.broadcast || undefined
    })
    // Mentions are only in the body, so they are shown but not counted.
    const target = push('message', from, body, { thread: link, files: fileIdsOf(files), notice })
    if (target === undefined) step.index.set(position, 0)
    else {
      step.atMs = atMs
      if (atMs !== given.atMs) step.losses.push({ position, part: 'time', code: 'TIME_ADJUSTED' })
      // If the root is missing, the thread's first reply takes its place.
      if (thread && !root) {
        step.losses.push({ position, part: 'thread', code: 'MESSAGE_NOT_FOUND' })
        step.roots.set(thread, target)
      }
      step.index.set(position, root ?? target)
      for (const { emoji, uids } of given.reactions) {
        for (const uid of uids)
          push('reaction', uid, emoji, { kind: messageKinds.reaction, target })
      }
      if (given.pinned) push('pin', from, '', { kind: messageKinds.pin, target })
    }
    for (const uid of this.#mayRemove ? given.leaving : []) {
      if (!step.erased.has(uid)) push('leave', uid, '', { kind: messageKinds.membership })
    }
  }
}
