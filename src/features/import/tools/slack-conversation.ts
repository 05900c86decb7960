import { hasLoneSurrogate } from '@ringset/base/input'
import type { ApiRequest, ApiResponse } from '@ringset/net/rpc'
import { fileLimits } from '@ringset/protocol'
import type { Attachment } from '@ringset/protocol/content'
import { headerLimits } from '@ringset/protocol/packets'
import type { EmojiOf } from '#slack-format/emoji.ts'
import {
  asFields,
  asList,
  asText,
  cutToBytes,
  type JsonFields,
  slackMessageText
} from '#slack-format/slack-text.ts'
import {
  type OnLoss,
  positionOfTs,
  reactorsOf,
  type SlackConversation,
  type SlackExport,
  type SlackMessage,
  slackFilesOf
} from './slack-export.ts'
import type { SlackFiles } from './slack-files.ts'

type SourceMessage = ApiRequest<'importMessages'>['messages'][number]

export interface ImportCounts {
  messages: number
  replies: number
  reactions: number
  pins: number
  files: number
  /** The number of messages that an earlier run already imported. */
  skipped: number
}

/** The state shared by all conversations in one run. */
export interface ImportRun {
  readonly source: SlackExport
  readonly users: ReadonlyMap<string, ApiResponse<'importUsers'>['users'][number]>
  readonly files: SlackFiles
  readonly emoji: EmojiOf
  readonly counts: ImportCounts
  readonly onLoss: OnLoss
  onDone(messages: number): void
  send(
    request: Omit<ApiRequest<'importMessages'>, 'source' | 'prefix'>
  ): Promise<ApiResponse<'importMessages'>>
}

/**
 * A batch is sent when it reaches any of these limits. Uploads expire, and are retried after a
 * crash.
 */
const batchLimits = { messages: 1_000, sizeBytes: 512 * 1024, files: 20 }
/** Bytes reserved for a body's non-text parts: fixed overhead, each mention, and each file. */
const reservedBytes = { rest: 100, mention: 70, file: 550 }
const reactorsMax = 1_000
const lossNames: Readonly<Record<string, string>> = {
  thread: 'replies outside their thread',
  time: 'messages that are stored with another time'
}
const countOfPart: Readonly<Record<string, keyof ImportCounts>> = {
  thread: 'replies',
  reaction: 'reactions',
  pin: 'pins'
}

/** The uids of those who have left a conversation, with the position of their last activity. */
export function formerMembers(
  { kind, isArchived, members, lastActivity }: SlackConversation,
  users: ImportRun['users']
): Map<string, number> {
  const former = new Map<string, number>()
  // No one can join an archived group, and Slack lists no members for it.
  if (kind === 'channel' && isArchived) return former
  // Two Slack accounts can map to one user.
  for (const [id, position] of lastActivity) {
    const { uid } = users.get(id)!
    former.set(uid, Math.max(position, former.get(uid) ?? 0))
  }
  for (const id of members) former.delete(users.get(id)!.uid)
  return former
}

/** Converts and sends one conversation's messages. */
export class ConversationImport {
  readonly #run: ImportRun
  readonly #conversation: SlackConversation
  readonly #target: ApiResponse<'importConversation'>
  /** The former members to remove, keyed by the position of their last message or reaction. */
  readonly #leaving = new Map<number, string[]>()
  #batch = { messages: [] as SourceMessage[], sizeBytes: 0, files: 0 }

  constructor(
    run: ImportRun,
    conversation: SlackConversation,
    target: ApiResponse<'importConversation'>
  ) {
    this.#run = run
    this.#conversation = conversation
    this.#target = target
    for (const [uid, position] of formerMembers(conversation, run.users))
      this.#leaving.set(position, [...(this.#leaving.get(position) ?? []), uid])
  }

  async run(): Promise<void> {
    const { source, onDone } = this.#run
    const { gaps } = this.#target
    const skipped: number[] = []
    let previous: SlackMessage | undefined
    for await (const messages of source.messages(this.#conversation)) {
      for (const message of messages) {
        const { position, sender, fields } = message
        if (position === previous?.position) {
          const isCopy = sender === previous.sender && fields.text === previous.fields.text
          if (!isCopy) this.#drop('messages with a duplicate timestamp', position)
          continue
        }
        previous = message
        if (position > this.#target.position) await this.#add(await this.#convert(message))
        else if (gaps.some(({ after, before }) => after < position && position < before))
          this.#drop('messages that are older than those of an earlier run', position)
        else skipped.push(position)
      }
      while (skipped.length >= batchLimits.messages) await this.#confirm(skipped)
      onDone(messages.length)
    }
    if (skipped.length > 0) await this.#confirm(skipped)
    await this.#flush()
    // Send this separately, because the response to a retry would not report the losses.
    await this.#run.send({
      id: this.#conversation.id,
      session: this.#target.session,
      messages: [],
      last: true,
      skipped: []
    })
  }

  /** Takes one batch from the front of `positions`, and reports those missing from the cluster. */
  async #confirm(positions: number[]): Promise<void> {
    const skipped = positions.splice(0, batchLimits.messages)
    const place = { id: this.#conversation.id, session: this.#target.session }
    const { losses } = await this.#run.send({ ...place, messages: [], last: false, skipped })
    this.#run.counts.skipped += skipped.length - losses.length
    for (const { position } of losses)
      this.#drop('messages that are older than those of an earlier run', position)
  }

  #lose(what: string, position: number, detail = '', isDropped = false): void {
    const time = new Date(position / 1_000).toISOString()
    this.#run.onLoss(what, `${this.#conversation.name} ${time} ${detail}`.trim(), isDropped)
  }

  #drop(what: string, position: number): void {
    this.#lose(what, position, '', true)
  }

  async #add(message: SourceMessage): Promise<void> {
    const batch = this.#batch
    batch.messages.push(message)
    batch.sizeBytes += Buffer.byteLength(JSON.stringify(message))
    batch.files += message.files.length
    if (
      batch.messages.length >= batchLimits.messages ||
      batch.sizeBytes >= batchLimits.sizeBytes ||
      batch.files >= batchLimits.files
    )
      await this.#flush()
  }

  async #flush(): Promise<void> {
    const { messages } = this.#batch
    const { counts, send } = this.#run
    if (messages.length === 0) return
    this.#batch = { messages: [], sizeBytes: 0, files: 0 }
    const { losses } = await send({
      id: this.#conversation.id,
      session: this.#target.session,
      messages,
      last: false,
      skipped: []
    })
    const lost = new Set(losses.filter(({ part }) => part === 'message').map(loss => loss.position))
    for (const { position, part, code } of losses) {
      const what = lossNames[part] ?? `${part}s that the cluster rejected`
      this.#lose(`${what} (${code})`, position, '', part === 'message' && code !== 'USER_ERASED')
      const name = countOfPart[part]
      if (name && !lost.has(position)) counts[name]--
    }
    for (const { thread, reactions, pinned, files } of messages.filter(
      message => !lost.has(message.position)
    )) {
      counts.messages++
      counts.replies += Number(thread !== undefined)
      counts.pins += Number(pinned)
      counts.files += files.length
      for (const { uids } of reactions) counts.reactions += uids.length
    }
  }

  async #convert({ position, sender, fields }: SlackMessage): Promise<SourceMessage> {
    const { source, users, emoji } = this.#run
    const { uid: from, state } = users.get(sender)!
    const mentions = new Set<string>()
    const converted = slackMessageText(fields, {
      emoji,
      user: id => {
        const { uid, handle } = users.get(id) ?? {}
        if (handle && mentions.size < headerLimits.mentions) mentions.add(uid!)
        return handle || undefined
      },
      channel: id => {
        const other = source.conversations.get(id)
        return other?.kind === 'channel' ? other.name : undefined
      },
      onUnknown: type => this.#lose('interactive or unknown blocks', position, type)
    })
    const { files, links } = await this.#copyFiles(
      state === 'erased' ? [] : slackFilesOf(fields),
      from,
      position
    )
    let whole = [converted, ...links].filter(Boolean).join('\n')
    if (whole === '' && files.length === 0) {
      this.#lose(
        'messages without text, shown as […]',
        position,
        asText(fields.subtype).slice(0, 40)
      )
      whole = '[…]'
    }
    const { rest, mention, file } = reservedBytes
    const text = cutToBytes(
      whole,
      Math.max(this.#target.bodyBytes - rest - mention * mentions.size - file * files.length, rest)
    )
    if (text.includes('\ufffd') && hasLoneSurrogate(fields))
      this.#lose('unpaired surrogates, shown as �', position, '')
    if (text !== whole) this.#drop('texts truncated to limits.bodyBytes', position)
    const root = positionOfTs(fields.thread_ts)
    return {
      position,
      from,
      text,
      files,
      atMs: Math.floor(position / 1_000),
      mentions: [...mentions],
      hasReplies: false,
      thread: root > 0 && root < position ? root : undefined,
      broadcast: fields.subtype === 'thread_broadcast',
      pinned:
        this.#conversation.pins.has(position) ||
        asList(fields.pinned_to).includes(this.#conversation.id),
      reactions: this.#reactions(fields, position),
      unreadBy: [],
      leaving: this.#leaving.get(position) ?? []
    }
  }

  async #copyFiles(given: readonly JsonFields[], from: string, position: number) {
    const files: Attachment[] = []
    const links: string[] = []
    for (const file of given) {
      const copy =
        files.length < fileLimits.filesPerMessage
          ? await this.#run.files.copy(file, from, this.#target)
          : { refusal: 'too many in one message' }
      if (!('refusal' in copy)) files.push(copy)
      else {
        const name = asText(file.name).slice(0, 200).toWellFormed() || 'file'
        this.#lose(`files converted to links (${copy.refusal})`, position, name)
        // Do not link to the download URL, whose token gives access to all of the export's files.
        links.push(`📎 ${name} ${asText(file.external_url ?? file.permalink)}`.trim())
      }
    }
    return { files, links }
  }

  #reactions(fields: JsonFields, position: number): SourceMessage['reactions'] {
    let room = reactorsMax
    return asList(fields.reactions).flatMap(reaction => {
      const name = asText(asFields(reaction).name).slice(0, 100).toWellFormed()
      const emoji = this.#run.emoji(name)
      const uids = reactorsOf(reaction)
        .slice(0, room)
        .map(id => this.#run.users.get(id)!.uid)
      room -= uids.length
      if (emoji === undefined)
        this.#lose('reactions with a custom emoji, shown by its name', position, name)
      if (Number(asText(asFields(reaction).count)) > uids.length)
        this.#lose('reactions with an incomplete user list', position, name)
      return uids.length > 0 ? { emoji: emoji ?? `:${name}:`, uids } : []
    })
  }
}
