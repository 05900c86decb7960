import { RingsetError } from '../../base/errors.ts'
import type { ApiResponse } from '../../net/rpc/api-calls.ts'
import { groupLimits } from '../../protocol/packets/group-layouts.ts'
import { parseSession } from '../../protocol/session.ts'
import { slackEmoji } from '../../services/slack/emoji.ts'
import { cutToBytes, slackMessageText } from '../../services/slack/slack-text.ts'
import { retried } from './retried.ts'
import { ConversationImport, type ImportCounts, type ImportRun } from './slack-conversation.ts'
import { type OnLoss, type SlackConversation, SlackExport, type SlackUser } from './slack-export.ts'
import { type FileOptions, SlackFiles } from './slack-files.ts'
import { ZipArchive } from './zip-archive.ts'

export interface SlackImportOptions extends FileOptions {
  readonly path: string
  /** Of a tenant. */
  readonly prefix: string
  /** The uids for some people, by their id or name in Slack. */
  readonly uids: ReadonlyMap<string, string>
  /** Nothing has changed until it resolves with true. */
  confirm(plan: ImportPlan): Promise<boolean>
  readonly onLoss: OnLoss
  onProgress(step: string, done: number, total: number): void
}

export interface ImportPlan {
  /** Numbers by the `state` of `ImportUsers`, and by the kind of conversation. */
  readonly people: Record<string, number>
  readonly conversations: Record<string, number>
  readonly messages: number
  readonly files: { readonly count: number; readonly sizeBytes: number }
  readonly warnings: readonly string[]
}

const usersPerCall = 10
const conversationsAtOnce = 4
/** Leaves room for the name of the source. */
const titleBytes = 100
/** These concern only one conversation. */
const conversationRefusals = [
  'USER_BLOCKED',
  'USER_UNKNOWN',
  'GROUP_DISSOLVED',
  'GROUP_ARCHIVED',
  'GROUP_FULL',
  'GROUP_EXISTS'
]

/**
 * Imports an export of Slack: see docs/operate/import.md. `counts` is undefined if the plan was not
 * confirmed. The cluster knows the progress, so a repetition continues.
 */
export async function importSlack(options: SlackImportOptions) {
  const source = new SlackExport(await ZipArchive.open(options.path))
  const files = new SlackFiles(source, options)
  try {
    await source.scan(options.onLoss, (done, total) => options.onProgress('reading', done, total))
    const work = new SlackImport(source, options)
    const plan = await work.plan()
    return { plan, counts: (await options.confirm(plan)) ? await work.run(files) : undefined }
  } finally {
    files.close()
    source.zip.close()
  }
}

class SlackImport {
  readonly #source: SlackExport
  readonly #options: SlackImportOptions
  readonly #users = new Map<string, ApiResponse<'importUsers'>['users'][number]>()
  /** The largest first. */
  readonly #conversations: SlackConversation[]
  readonly #total: number
  /** By conversation: how far earlier runs have come. */
  readonly #positions = new Map<string, number>()

  constructor(source: SlackExport, options: SlackImportOptions) {
    this.#source = source
    this.#options = options
    this.#conversations = [...source.conversations.values()]
      .filter(({ kind, count }) => count > 0 || kind.endsWith('channel'))
      .sort((a, b) => b.count - a.count)
    this.#total = this.#conversations.reduce((sum, { count }) => sum + count, 0)
  }

  async plan(): Promise<ImportPlan> {
    const warnings = new Map<string, string[]>()
    const warn = (text: string, name: string): void =>
      void (warnings.get(text) ?? warnings.set(text, []).get(text)!).push(name)
    const signIn = await this.#importUsers(true)
    for (const user of this.#source.users.values()) {
      const { uid, state } = this.#users.get(user.id)!
      if (state === 'erased') warn('the messages of erased users are left out', user.id)
      if (state !== 'new' || user.bot || user.deactivated) continue
      if (user.isGuest) warn('guests become ordinary users, who can join open groups', uid)
      if (signIn === 'oidc')
        warn(
          'these people will never have access to their history, unless they sign in before the import',
          user.handle
        )
      else if (signIn !== 'accounts' && !this.#chosenUid(user))
        warn('your sign-in method must use these uids; --users chooses others', uid)
    }
    let done = 0
    await this.#eachConversation(
      true,
      warn,
      async ({ id, name, kind, count, days, last }, target) => {
        const { session, position, inUse, maxAgeMs = Infinity, maxCount = Infinity } = target
        this.#options.onProgress('planning', ++done, this.#conversations.length)
        this.#positions.set(id, position)
        if (last <= position) return
        const group = parseSession(session).routingKey
        if (kind.endsWith('channel') && group !== this.#options.prefix + name)
          warn('channels get another name, because theirs is not available', group)
        if (position > 0) warn('only messages after those of an earlier run are added', session)
        if (inUse) warn('the history follows newer messages, which are marked as read', session)
        if (days[0]!.first / 1_000 < Date.now() - maxAgeMs || count > maxCount)
          warn(
            'retention will DELETE imported messages; raise its limits or add an archive first',
            session
          )
      }
    )
    return {
      people: tally([...this.#users.values()].map(({ state }) => state)),
      conversations: tally(this.#conversations.map(({ kind }) => kind)),
      messages: this.#total,
      files: this.#source.files,
      warnings: [...warnings].map(
        ([text, names]) =>
          `${text}: ${names.sort().slice(0, 5).join(', ')}${names.length > 5 ? ` and ${names.length - 5} more` : ''}`
      )
    }
  }

  async run(files: SlackFiles): Promise<ImportCounts> {
    const { api, prefix, signal, onLoss, onProgress } = this.#options
    await this.#importUsers(false)
    for (const { id, handle, bot } of this.#source.users.values()) {
      const user = this.#users.get(id)!
      if (user.state === 'new' && !bot && user.handle !== handle.toLowerCase())
        onLoss('names that are not available as handles', `${handle} is @${user.handle}`)
    }
    let done = 0
    const run: ImportRun = {
      files,
      onLoss,
      source: this.#source,
      users: this.#users,
      emoji: await slackEmoji(),
      counts: { messages: 0, replies: 0, reactions: 0, pins: 0, files: 0, skipped: 0 },
      onDone: count => {
        done += count
        onProgress('messages', done, this.#total)
      },
      send: request =>
        retried(() => api.importMessages({ ...request, source: 'slack', prefix }), signal)
    }
    await this.#eachConversation(false, onLoss, (one, target) =>
      new ConversationImport(run, one, target).run()
    )
    return run.counts
  }

  #chosenUid({ id, handle }: SlackUser): string | undefined {
    return this.#options.uids.get(id) ?? this.#options.uids.get(handle)
  }

  /** Returns the sign-in method. */
  async #importUsers(dryRun: boolean): Promise<string> {
    const { api, prefix, signal, uids, onProgress } = this.#options
    // People get their handles before bots do.
    const all = [...this.#source.users.values()].sort((a, b) => +a.bot - +b.bot)
    for (const name of uids.keys()) {
      const { length } = all.filter(({ id, handle }) => id === name || handle === name)
      if (length !== 1)
        throw new RingsetError(
          'USAGE',
          `--users: the export has ${length} users ${JSON.stringify(name)}`
        )
    }
    let signIn = ''
    for (let at = 0; at < all.length; at += usersPerCall) {
      onProgress('people', at, all.length)
      const users = all
        .slice(at, at + usersPerCall)
        .map(one => ({ ...one, uid: this.#chosenUid(one) }))
      const answer = await retried(
        () => api.importUsers({ source: 'slack', prefix, users, dryRun }),
        signal
      )
      for (const [i, { id }] of users.entries()) this.#users.set(id, answer.users[i]!)
      signIn = answer.signIn
    }
    return signIn
  }

  async #eachConversation(
    dryRun: boolean,
    onRefusal: OnLoss,
    work: (one: SlackConversation, target: ApiResponse<'importConversation'>) => Promise<void>
  ): Promise<void> {
    const left = this.#conversations.toReversed()
    const failures: unknown[] = []
    const lane = async (): Promise<void> => {
      while (left.length > 0 && failures.length === 0) {
        const one = left.pop()!
        try {
          await work(one, await this.#prepare(one, dryRun))
        } catch (error) {
          const { code } = error as RingsetError
          if (conversationRefusals.includes(code))
            onRefusal(`conversations that are left out (${code})`, one.name)
          else failures.push(error)
        }
      }
    }
    await Promise.all(Array.from({ length: conversationsAtOnce }, lane))
    if (failures.length > 0) throw failures[0]
  }

  async #prepare(one: SlackConversation, isPlan: boolean) {
    const { api, prefix, signal } = this.#options
    const { id, kind, name } = one
    // An older export must not add people who have left since.
    const position = this.#positions.get(id) ?? 0
    const dryRun = isPlan || (position > 0 && one.last <= position)
    // Without members, the owner is the last writer, who was able to read all messages.
    const ownerRank = (id: string): number => {
      const { bot, deactivated } = this.#source.users.get(id)!
      return bot ? 3 : one.members.has(id) ? Number(deactivated) : 2
    }
    const writers = [...one.lastActivity]
      .filter(([, last]) => dryRun || last > position)
      .sort((a, b) => b[1] - a[1])
      .map(([id]) => id)
    const ids = [...new Set([...one.members, ...writers])].sort(
      (a, b) => ownerRank(a) - ownerRank(b)
    )
    if (ids.length === 0) throw new RingsetError('USER_UNKNOWN')
    if (ids.length > groupLimits.members) throw new RingsetError('GROUP_FULL')
    const isPair = kind === 'direct conversation' && one.members.size > 0 && one.members.size <= 2
    const members = (isPair ? [...one.members] : ids).map(id => this.#users.get(id)!.uid)
    const handles = (): string =>
      ids
        .map(id => this.#users.get(id)!.handle)
        .filter(Boolean)
        .join(', ')
    const isChannel = kind.endsWith('channel')
    const group = {
      name: isChannel ? name : `slack-${id.toLowerCase()}`,
      title: cutToBytes(isChannel ? name : handles(), titleBytes).replace(/\p{Cc}/gu, ' '),
      description: cutToBytes(
        slackMessageText({ text: one.description }, { emoji: await slackEmoji() }),
        groupLimits.descriptionBytes
      ),
      open: kind === 'channel',
      archived: one.isArchived
    }
    return await retried(
      () =>
        api.importConversation({
          source: 'slack',
          prefix,
          id,
          members,
          dryRun,
          ...(!isPair && group)
        }),
      signal
    )
  }
}

function tally(names: readonly string[]): Record<string, number> {
  const counts: Record<string, number> = {}
  for (const name of names) counts[name] = (counts[name] ?? 0) + 1
  return counts
}
