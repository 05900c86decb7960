import { randomInt } from 'node:crypto'
import type { ErrorCode } from '../../base/error-codes/error-codes.ts'
import { RingsetError } from '../../base/errors.ts'
import type { ApiRequest, ApiResponse } from '../../net/rpc/api-calls.ts'
import { fileIdsOf } from '../../protocol/content/attachments.ts'
import { type Encoded, encodeBody } from '../../protocol/content/content.ts'
import type { Body } from '../../protocol/content/content-types.ts'
import { conversationLimits } from '../../protocol/packets/conversation-layouts.ts'
import type { Message } from '../../protocol/packets/layouts.ts'
import {
  type MessageHeader,
  messageKinds,
  plainHeader
} from '../../protocol/packets/message-header.ts'
import { recordLimits } from '../../protocol/packets/record-kinds.ts'
import { importRecords } from '../../protocol/records/import-records.ts'
import { isGroup, parseSession } from '../../protocol/session.ts'
import type { Collection } from '../records/collection.ts'
import { compareAndSet, conflict } from '../records/compare-and-set.ts'
import type { TeamPorts } from '../team/team-ports.ts'
import { markRead } from './import-conversation.ts'
import { erasedAmong, inBatches, originKey } from './origin.ts'

type Request = ApiRequest<'importMessages'>
type Given = Request['messages'][number]
type Loss = ApiResponse<'importMessages'>['losses'][number]

/** See docs/reference/limits.md. */
export const importLimits = {
  users: 20,
  messages: 2_000,
  /** Reactions and leaving members of one message. */
  additions: 2_000,
  /** One command ends at these limits, so that other messages of the set wait only briefly. */
  stepMessages: 400,
  stepBytes: 128 * 1024
} as const

/** The content of one IMPORT. */
interface Step {
  readonly messages: Message[]
  /** For each message: what is lost if the router refuses it. */
  readonly parts: Omit<Loss, 'code'>[]
  readonly roots: Map<number, number>
  readonly losses: Loss[]
  sizeBytes: number
}

export const uidsOf = ({ from, reactions, leaving }: Given): string[] => [
  from,
  ...reactions.flatMap(one => one.uids),
  ...leaving
]

/** Stores the messages after the conversation's position. See `ImportMessages`. */
export async function importMessages(
  ports: TeamPorts,
  request: Request
): Promise<ApiResponse<'importMessages'>> {
  const { messages } = request
  const key = originKey(ports, request)
  const session = (await ports.records.collection(importRecords.conversation).get(key))?.value
    .session
  if (session !== request.session)
    throw new RingsetError(
      'BAD_REQUEST',
      'session must be from ImportConversation, for the same id'
    )
  const fileIds = messages.flatMap(({ files }) => fileIdsOf(files))
  const isValid = (one: Given, i: number): boolean =>
    one.position > (messages[i - 1]?.position ?? 0) &&
    uidsOf(one).length <= importLimits.additions + 1
  if (!messages.every(isValid) || new Set(fileIds).size < fileIds.length) {
    const text = `positions must ascend, a file belongs to one message, and a message has at most ${importLimits.additions} reactions`
    throw new RingsetError('BAD_REQUEST', text)
  }
  const batch = new Batch(ports, key, session, await erasedAmong(ports, messages.flatMap(uidsOf)))
  while (await compareAndSet(() => batch.step(messages)));
  if (request.last) await markRead(ports, key, session)
  return { losses: batch.losses }
}

/** Predicts the msgids, because replies and reactions contain those of their targets (ADR 200). */
class Batch {
  readonly losses: Loss[] = []
  readonly #ports: TeamPorts
  readonly #key: string
  readonly #session: string
  readonly #owner: string
  readonly #erased: ReadonlySet<string>
  readonly #storedRoots: Collection<number>
  readonly #roots = new Map<number, number>()
  #latest = 0

  constructor(ports: TeamPorts, key: string, session: string, erased: ReadonlySet<string>) {
    this.#ports = ports
    this.#key = key
    this.#session = session
    this.#owner = parseSession(session).routingKey
    this.#erased = erased
    this.#storedRoots = ports.records.collection(importRecords.root)
  }

  /** False if no message was left. */
  async step(all: readonly Given[]): Promise<boolean | typeof conflict> {
    const { backend, records, request } = this.#ports
    const [key, session, owner] = [this.#key, this.#session, this.#owner]
    const progresses = records.collection(importRecords.progress)
    const progress = await progresses.get(owner, key)
    let position = progress?.value.position ?? 0
    const left = all.filter(one => one.position > position).slice(0, importLimits.stepMessages)
    if (left.length === 0) return false
    await this.#loadRoots(left, position)
    this.#latest ||= (await backend.latest([session]))[0]!.msgid
    const step: Step = { messages: [], parts: [], roots: new Map(), losses: [], sizeBytes: 0 }
    for (const given of left) {
      const isFull =
        step.messages.length >= importLimits.stepMessages ||
        step.sizeBytes >= importLimits.stepBytes
      if (isFull || step.roots.size === recordLimits.changes - 1) break
      this.#add(step, given)
      position = given.position
    }
    const [latest, id, { messages }] = [this.#latest, randomInt(1, 2 ** 48), step]
    const changes = [...step.roots].map(([at, msgid]) =>
      this.#storedRoots.putting(`${key}/${at}`, msgid)
    )
    changes.push(
      progresses.putting(
        key,
        { position, msgid: latest + messages.length, isRead: false },
        { version: progress?.version ?? 0 }
      )
    )
    const answer = await request(owner, 'IMPORT', { session, latest, messages, id, changes })
    this.#latest = answer.latest
    // The answer may be that of a repeated packet.
    if (!answer.isApplied && (await progresses.get(owner, key))?.version !== id) return conflict
    for (const [at, msgid] of step.roots) this.#roots.set(at, msgid)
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
    const wanted = messages.flatMap(({ thread }) =>
      thread && thread <= upTo && !this.#roots.has(thread) ? thread : []
    )
    await inBatches([...new Set(wanted)], async position => {
      const root = await this.#storedRoots.get(this.#owner, `${this.#key}/${position}`)
      if (root) this.#roots.set(position, root.value)
    })
  }

  #add(step: Step, given: Given): void {
    const { position, from, text, files, mentions, thread } = given
    const atMs = Math.min(given.atMs, Math.floor(this.#ports.records.wallMs()))
    const push = (
      part: Loss['part'],
      from: string,
      body: Body,
      header: Partial<MessageHeader>
    ): number | undefined => {
      const encoded = this.#encode(from, body, part === 'reaction')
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
    const root = thread ? (step.roots.get(thread) ?? this.#roots.get(thread)) : undefined
    const link =
      root && isGroup(this.#session) ? { root, broadcast: given.broadcast, author: '' } : undefined
    const content = {
      text,
      files,
      mentions,
      replyTo: root,
      thread: link?.root,
      broadcast: link?.broadcast || undefined
    }
    // Mentions are only in the body, so they are shown but not counted.
    const target = push('message', from, content, { thread: link, files: fileIdsOf(files) })
    if (target !== undefined) {
      // Without its root, a thread continues at its first reply.
      if (thread && !root) step.losses.push({ position, part: 'thread', code: 'MESSAGE_NOT_FOUND' })
      if (!root && (thread || given.hasReplies)) step.roots.set(thread || position, target)
      for (const { emoji, uids } of given.reactions) {
        for (const uid of uids)
          push('reaction', uid, emoji, { kind: messageKinds.reaction, target })
      }
      if (given.pinned) push('pin', from, '', { kind: messageKinds.pin, target })
    }
    for (const uid of isGroup(this.#session) ? given.leaving : []) {
      if (!this.#erased.has(uid)) push('leave', uid, '', { kind: messageKinds.membership })
    }
  }

  #encode(from: string, body: Body, isEmoji: boolean): Encoded | ErrorCode {
    if (this.#erased.has(from)) return 'USER_ERASED'
    try {
      const encoded = encodeBody(body, 'message')
      const limitBytes = isEmoji
        ? conversationLimits.emojiBytes
        : this.#ports.config.limits.bodyBytes
      return encoded.body.length > limitBytes ? 'BODY_TOO_LARGE' : encoded
    } catch (error) {
      if (error instanceof RingsetError) return error.code
      throw error
    }
  }
}
