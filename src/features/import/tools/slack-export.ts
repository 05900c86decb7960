import { createHash } from 'node:crypto'
import { getOrInsert } from '@ringset/base/collections'
import { asFields, asList, asText, type JsonFields } from '#slack-format/slack-text.ts'
import { invalidExport, type ZipArchive } from './zip-archive.ts'

export interface SlackUser {
  readonly id: string
  readonly name: string
  readonly handle: string
  readonly email?: string | undefined
  readonly bot: boolean
  readonly deactivated: boolean
  readonly isGuest?: boolean
  /** Identifies an app's user in messages that have no `user` field. */
  readonly botId?: string
}

const lists = {
  channels: 'channel',
  groups: 'private channel',
  mpims: 'group conversation',
  dms: 'direct conversation'
} as const

/** The files that list items for which ringset has no counterpart. */
const notImported = new Map([
  ['canvases.json', 'canvases'],
  ['lists.json', 'lists'],
  ['huddle_transcripts.json', 'huddle transcripts']
])

export interface SlackConversation {
  readonly id: string
  /** The name of its folder, after that of its workspace if another workspace has the same. */
  readonly name: string
  readonly kind: (typeof lists)[keyof typeof lists]
  readonly description: string
  readonly isArchived: boolean
  /** The creator is listed first. */
  readonly members: Set<string>
  readonly pins: ReadonlySet<number>
  /** The position of the last message or reaction of each user. */
  readonly lastActivity: Map<string, number>
  /** Sorted by their first position. */
  readonly days: { readonly file: string; readonly first: number }[]
  count: number
  last: number
}

export interface SlackMessage {
  /** The message's timestamp in microseconds, which Slack uses as its id. */
  readonly position: number
  readonly sender: string
  readonly fields: JsonFields
}

/**
 * Reports something that is not imported verbatim. `what` is one of a few fixed strings.
 * @param isDropped true if history was lost, in which case the import reports failure at the end.
 */
export type OnLoss = (what: string, where: string, isDropped?: boolean) => void

/** These limits bound memory use on hostile input. */
const usersMax = 200_000
const waitingMax = 100_000

const isId = (text: string): boolean => /^[\w-]{1,40}$/.test(text)
const shortText = (value: unknown): string => asText(value).slice(0, 254).toWellFormed()

/** Converts a Slack timestamp to a position. Returns 0 for any other value. */
export function positionOfTs(ts: unknown): number {
  const [, seconds, fraction = ''] = /^(\d{1,10})(?:\.(\d{1,6}))?$/.exec(asText(ts)) ?? []
  const isPast = Number(seconds) > 0 && Number(seconds) < Date.now() / 1_000 + 86_400
  return isPast ? Number(seconds + fraction.padEnd(6, '0')) : 0
}

/** The files of a message, and of the messages that it forwards. */
export function slackFilesOf(fields: JsonFields): JsonFields[] {
  const forwarded = asList(fields.attachments)
    .map(asFields)
    .flatMap(one => [
      one,
      ...asList(one.message_blocks).map(part => asFields(asFields(part).message))
    ])
  const all = [fields, ...forwarded].flatMap(({ files, file, subtype }) =>
    (subtype === 'file_share' && file ? [file] : asList(files)).map(asFields)
  )
  return [...new Map(all.map(file => [asText(file.id) || file, file])).values()]
}

export const reactorsOf = (reaction: unknown): string[] =>
  asList(asFields(reaction).users).map(asText).filter(isId)

/** A Slack export. Only people, conversations and about one day of messages are in memory. */
export class SlackExport {
  readonly zip: ZipArchive
  readonly users = new Map<string, SlackUser>()
  readonly conversations = new Map<string, SlackConversation>()
  /** Maps a file id to its name in the archive, if a tool has added the file. */
  readonly uploads = new Map<string, string>()
  /** The workspaces of an Enterprise Grid export. */
  readonly workspaces: string[] = []
  readonly files = { count: 0, sizeBytes: 0 }
  readonly #byBotId = new Map<string, SlackUser>()

  constructor(zip: ZipArchive) {
    this.zip = zip
  }

  /**
   * Reads everything once, so that damage is found before any change. Rejects with EXPORT_INVALID.
   */
  async scan(onLoss: OnLoss, onProgress: (done: number, total: number) => void): Promise<void> {
    const names = this.zip.names()
    const [userFile] = names
      .filter(name => /^([^/]+\/)?(org_)?users\.json$/.test(name))
      .sort((a, b) => a.length - b.length)
    if (userFile === undefined)
      throw invalidExport('the archive has no users.json, so it is not a Slack export')
    const root = userFile.slice(0, userFile.indexOf('/') + 1)
    // An Enterprise Grid export has the shared conversations at its root, and a folder for each
    // workspace.
    const teamOf = (file: string): string | undefined =>
      /^teams\/([^/]+)\/(users|channels|groups)\.json$/.exec(file.slice(root.length))?.[1]
    this.workspaces.push(...new Set(names.flatMap(file => teamOf(file) ?? [])))
    const roots = [root, ...this.workspaces.map(name => `${root}teams/${name}/`)]
    const userFiles = roots.flatMap(one => [`${one}org_users.json`, `${one}users.json`])
    for (const file of userFiles) {
      for (const user of (await this.zip.readList(file)).map(asFields).map(userOf))
        if (!this.users.has(user.id)) this.#addUser(user)
    }
    for (const user of this.users.values()) if (user.botId) this.#byBotId.set(user.botId, user)
    const byFolder = await this.#readLists(roots)
    const listFiles = roots.flatMap(one => Object.keys(lists).map(list => `${one}${list}.json`))
    const known = new Set([...userFiles, ...listFiles])
    for (const [i, file] of names.entries()) {
      onProgress(i, names.length)
      const own = roots.findLast(one => file.startsWith(one))
      const [folder = '', name = '', upload] =
        own === undefined ? [] : file.slice(own.length).split('/')
      const isDay = /(^|\/)\d{4}-\d\d-\d\d[^/]*\.json$/i.test(file)
      const conversation = isDay && upload === undefined ? byFolder.get(own + folder) : undefined
      // Windows replaces the colon in the name of a folder with a canvas's comments.
      const items =
        isDay && /^FC[:_]/.test(folder) ? 'comments on canvases' : notImported.get(folder)
      if (conversation !== undefined) await this.#scanDay(conversation, file, onLoss)
      else if (folder === '__uploads' && upload) this.uploads.set(name, file)
      else if (items !== undefined) {
        for (const { id, ts } of (await this.zip.readList(file)).map(asFields))
          onLoss(`${items}, which are not imported`, `${file} ${shortText(id ?? ts)}`)
      } else if (isDay) onLoss('message logs that belong to no listed conversation', file, true)
      else if (!known.has(file)) onLoss('other parts of the archive', file)
    }
    for (const { days } of this.conversations.values()) days.sort((a, b) => a.first - b.first)
  }

  /**
   * Yields messages in ascending order. Some tools put a reply into the file of its root, so files
   * may overlap.
   */
  async *messages({ days }: SlackConversation): AsyncGenerator<SlackMessage[]> {
    let waiting: SlackMessage[] = []
    for (const [i, { file }] of days.entries()) {
      const all = waiting.concat(await this.#readDay(file)).sort((a, b) => a.position - b.position)
      const end = all.findIndex(({ position }) => position >= (days[i + 1]?.first ?? Infinity))
      waiting = end < 0 ? [] : all.splice(end)
      if (waiting.length > waitingMax)
        throw invalidExport(`too many messages in ${JSON.stringify(file)} are dated on later days`)
      yield all
    }
  }

  /** Returns the conversations by the path of their folders. */
  async #readLists(roots: readonly string[]): Promise<Map<string, SlackConversation>> {
    const byFolder = new Map<string, SlackConversation>()
    const names = new Set<string>()
    for (const [i, root] of roots.entries()) {
      const ids = new Set<string>()
      for (const [list, listed] of Object.entries(lists)) {
        // A public channel is public only in its workspace.
        const kind = listed === 'channel' && this.workspaces.length > 1 ? 'private channel' : listed
        for (const fields of await this.zip.readList(`${root}${list}.json`)) {
          const one = conversationOf(asFields(fields), kind)
          // A shared folder would leak a private channel's messages into another channel.
          if (!isId(one.id) || ids.has(one.id) || byFolder.has(root + one.name)) {
            throw invalidExport(`${list}.json has a conversation without a unique id and name`)
          }
          ids.add(one.id)
          const name = names.has(one.name) ? `${this.workspaces[i - 1]}-${one.name}` : one.name
          // Several workspaces can list one conversation.
          const conversation = getOrInsert(this.conversations, one.id, () => ({ ...one, name }))
          byFolder.set(root + one.name, conversation)
          names.add(conversation.name)
          for (const id of one.members) {
            conversation.members.add(id)
            this.#noteUser(id)
          }
        }
      }
    }
    return byFolder
  }

  async #scanDay(conversation: SlackConversation, file: string, onLoss: OnLoss): Promise<void> {
    const { lastActivity } = conversation
    let first = Number.POSITIVE_INFINITY
    for (const { position, sender, fields } of await this.#readDay(file, onLoss)) {
      first = Math.min(first, position)
      conversation.last = Math.max(conversation.last, position)
      conversation.count++
      this.#noteUser(sender, fields)
      for (const id of [sender, ...asList(fields.reactions).flatMap(reactorsOf)]) {
        this.#noteUser(id)
        lastActivity.set(id, Math.max(position, lastActivity.get(id) ?? 0))
      }
      for (const { size } of slackFilesOf(fields)) {
        this.files.count++
        this.files.sizeBytes += Number(asText(size)) || 0
      }
    }
    if (Number.isFinite(first)) conversation.days.push({ file, first })
  }

  async #readDay(file: string, onLoss?: OnLoss): Promise<SlackMessage[]> {
    return (await this.zip.readList(file)).map(asFields).flatMap(fields => {
      const position = positionOfTs(fields.ts)
      const subtype = asText(fields.subtype)
      const sender = this.#senderOf(fields)
      let loss: string | undefined
      if (/^(channel|group)_(join|leave)$/.test(subtype)) loss = 'join and leave notices'
      else if (/^message_(changed|deleted)$/.test(subtype))
        loss = 'earlier versions of edited or deleted messages'
      const where = `${file} ${shortText(fields.ts)}`
      if (loss !== undefined) onLoss?.(loss, where)
      else if (position > 0 && isId(sender)) return { position, sender, fields }
      else onLoss?.('messages without a valid time or sender', where, true)
      return []
    })
  }

  /** An integration can post under any name, for example for the people of a bridged system. */
  #senderOf(fields: JsonFields): string {
    const botId = asText(fields.bot_id)
    const given = asText(asFields(fields.comment).user ?? fields.user)
    const user = given ? this.users.get(given) : this.#byBotId.get(botId)
    const id = given || user?.id || botId || 'USLACKBOT'
    const name = shortText(fields.username)
    const isPerson = given !== '' && given !== 'USLACKBOT' && !user?.bot
    if (isPerson || name === '' || name === user?.name || name === user?.handle) return id
    return `B-${createHash('sha256').update(`${id}/${name}`).digest('hex').slice(0, 24)}`
  }

  /** users.json omits integrations and people from other organisations. */
  #noteUser(id: string, message: JsonFields = {}): void {
    const name = shortText(
      (id.startsWith('B-') && message.username) ||
        (asFields(message.user_profile).real_name ?? asFields(message.bot_profile).name)
    )
    const known = this.users.get(id)
    if (known && (known.name !== id || name === '')) return
    const bot = id === 'USLACKBOT' || id.startsWith('B')
    const shown = id === 'USLACKBOT' ? 'Slackbot' : name || (bot ? 'Integration' : id)
    this.#addUser({ id, bot, deactivated: !bot, ...known, name: shown, handle: shown })
  }

  #addUser(user: SlackUser): void {
    if (!isId(user.id)) throw invalidExport('users.json has a user without a valid id')
    if (this.users.set(user.id, user).size > usersMax)
      throw invalidExport(`it has more than ${usersMax} users`)
  }
}

function userOf(user: JsonFields): SlackUser {
  const profile = asFields(user.profile)
  return {
    id: asText(user.id),
    name: shortText(profile.real_name || user.real_name || profile.display_name || user.name),
    handle: shortText(user.name),
    email: (user.is_email_confirmed !== false && shortText(profile.email)) || undefined,
    bot: user.is_bot === true || user.id === 'USLACKBOT',
    botId: asText(profile.bot_id),
    deactivated: user.deleted === true,
    isGuest: user.is_restricted === true || user.is_ultra_restricted === true
  }
}

function conversationOf(fields: JsonFields, kind: SlackConversation['kind']): SlackConversation {
  const members = asList(fields.members).map(asText).filter(isId)
  const texts =
    kind === 'group conversation'
      ? []
      : [fields.purpose, fields.topic].map(one => asText(asFields(one).value))
  return {
    id: asText(fields.id),
    name: shortText(kind === 'direct conversation' ? fields.id : fields.name).normalize(),
    kind: kind === 'channel' && fields.is_private === true ? 'private channel' : kind,
    description: [...new Set(texts)].filter(Boolean).join('\n'),
    isArchived: fields.is_archived === true,
    members: new Set([...members.filter(id => id === fields.creator), ...members]),
    pins: new Set(asList(fields.pins).map(pin => positionOfTs(asFields(pin).id))),
    lastActivity: new Map(),
    days: [],
    count: 0,
    last: 0
  }
}
