import { RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import { accountUid } from '@ringset/base/input'
import type { ApiResponse } from '@ringset/net/rpc'
import { parseSession } from '@ringset/protocol'
import { groupLimits } from '@ringset/protocol/packets'
import pRetry from 'p-retry'
import { slackEmoji } from '#slack-format/emoji.ts'
import { cutToBytes, slackMessageText } from '#slack-format/slack-text.ts'
import { byPrecedence } from '../precedence.ts'
import { retried } from './retried.ts'
import {
  ConversationImport,
  formerMembers,
  type ImportCounts,
  type ImportRun
} from './slack-conversation.ts'
import { type OnLoss, type SlackConversation, SlackExport } from './slack-export.ts'
import { type FileOptions, SlackFiles } from './slack-files.ts'
import { refusedLine, resolveUserMap, type UserMap } from './user-map.ts'
import { ZipArchive } from './zip-archive.ts'

export interface SlackImportOptions extends FileOptions {
  readonly path: string
  /** The tenant prefix. */
  readonly prefix: string
  readonly uids: UserMap
  /** Asks for confirmation. Nothing is changed unless it resolves with true. */
  confirm(plan: ImportPlan): Promise<boolean>
  readonly onLoss: OnLoss
  onProgress(step: string, done: number, total: number): void
}

export interface ImportPlan {
  /** Counts by the `state` of `ImportUsers`, and by the kind of conversation. */
  readonly people: Record<string, number>
  readonly conversations: Record<string, number>
  /** How each line of the user map was understood. */
  readonly pairs: readonly {
    readonly slack: string
    readonly uid: string
    readonly state: string
  }[]
  /** The users who get the history of several Slack accounts. */
  readonly merges: readonly { readonly slack: readonly string[]; readonly uid: string }[]
  readonly messages: number
  readonly files: { readonly count: number; readonly sizeBytes: number }
  readonly warnings: readonly string[]
}

const usersPerCall = 10
const conversationsAtOnce = 4
/** How many times a conversation's import may restart because people started using it. */
const restartsMax = 3
const withRole =
  'these accounts have a role, and will inherit the history of the Slack user with the same ' +
  'e-mail address'
/** The title limit, which leaves room for the source's name. */
const titleBytes = 100
/** The errors that affect only one conversation. */
const conversationRefusals = [
  'USER_BLOCKED',
  'USER_UNKNOWN',
  'GROUP_DISSOLVED',
  'GROUP_NOT_FOUND',
  'GROUP_ARCHIVED',
  'GROUP_FULL',
  'GROUP_EXISTS'
]

/**
 * Imports a Slack export: see docs/operate/import.md. `counts` is undefined if the plan was not
 * confirmed. `dropped` counts the parts of the history that were lost. The cluster tracks the
 * progress, so a retry resumes.
 */
export async function importSlack(given: SlackImportOptions) {
  let dropped = 0
  const warnings = new Warnings()
  const onLoss: OnLoss = (what, where, isDropped = false) => {
    dropped += Number(isDropped)
    given.onLoss(what, where, isDropped)
  }
  const options = { ...given, onLoss }
  using zip = await ZipArchive.open(options.path)
  const source = new SlackExport(zip)
  using files = new SlackFiles(source, options)
  await source.scan(
    (what, where, isDropped) => {
      if (isDropped) warnings.add(`the import will FAIL for ${what}`, where)
      onLoss(what, where, isDropped)
    },
    (done, total) => options.onProgress('reading', done, total)
  )
  const { api, prefix } = options
  const uids = await resolveUserMap(options.uids, [...source.users.values()], api, prefix)
  const work = new SlackImport(source, { ...options, uids })
  const plan = await work.plan(warnings)
  const counts = (await options.confirm(plan)) ? await work.run(files) : undefined
  return { plan, counts, dropped }
}

class Warnings {
  readonly #names = new Map<string, string[]>()

  add(text: string, name: string): void {
    getOrInsert(this.#names, text, () => []).push(name)
  }

  lines(): string[] {
    return [...this.#names].map(([text, names]) => {
      const shown = names.sort().slice(0, text === withRole ? undefined : 5)
      const rest = names.length - shown.length
      return `${text}: ${shown.join(', ')}${rest > 0 ? ` and ${rest} more` : ''}`
    })
  }
}

class SlackImport {
  readonly #source: SlackExport
  readonly #options: SlackImportOptions
  readonly #users = new Map<string, ApiResponse<'importUsers'>['users'][number]>()
  /** Largest first. */
  readonly #conversations: SlackConversation[]
  readonly #total: number
  /** The position that earlier runs reached in each conversation. */
  readonly #positions = new Map<string, number>()

  /** @param options has the user map by Slack id. */
  constructor(source: SlackExport, options: SlackImportOptions) {
    this.#source = source
    this.#options = options
    this.#conversations = [...source.conversations.values()]
      .filter(({ kind, count }) => count > 0 || kind.endsWith('channel'))
      .sort((a, b) => b.count - a.count)
    this.#total = this.#conversations.reduce((sum, { count }) => sum + count, 0)
  }

  async plan(warnings: Warnings): Promise<ImportPlan> {
    const warn = (text: string, name: string): void => warnings.add(text, name)
    const signIn = await this.#importUsers(true)
    const pairs = await this.#pairs()
    if (this.#source.workspaces.length > 1) {
      const text = 'public channels become closed groups, because the export has several workspaces'
      for (const name of this.#source.workspaces) warn(text, name)
    }
    for (const user of this.#source.users.values()) {
      const { uid, state, role } = this.#users.get(user.id)!
      if (state === 'matched' && ['viewer', 'administrator'].includes(role)) {
        // The operator must recognize the account, whose uid may be opaque.
        const { prefix, uids } = this.#options
        const given = uids.get(user.id)?.name ?? prefix + user.email
        const name = (signIn === 'accounts' && accountUid(given)) || uid
        warn(withRole, `${name} (${role}; ${user.handle} in Slack)`)
      }
      if (state === 'erased') warn('the messages of erased users are left out', user.id)
      if (user.isGuest && role !== 'guest' && ['matched', 'known'].includes(state))
        warn('Slack guests become full members; see `ringset user guest --demote`', uid)
      if (state !== 'new' || user.bot || user.deactivated) continue
      if (user.isGuest && role !== 'guest')
        warn('guests are deactivated, unless you finalize the upgrade first', uid)
      if (signIn === 'oidc')
        warn(
          'these people will never have access to their history, unless they sign in before the import',
          user.handle
        )
      else if (signIn !== 'accounts' && !this.#options.uids.has(user.id))
        warn('your sign-in method must use these uids; --user-map chooses others', uid)
    }
    let done = 0
    await this.#eachConversation(warn, async conversation => {
      const { id, name, kind, count, days, last } = conversation
      this.#options.onProgress('planning', ++done, this.#conversations.length)
      let target = await this.#prepare(conversation, true)
      const { position, gaps } = target
      const first = days[0]?.first ?? 0
      this.#positions.set(id, position)
      if (
        gaps.some(({ after, before }) => days.some(day => after < day.first && day.first < before))
      )
        warn('the import will FAIL for messages that are older than those of an earlier run', name)
      if (last <= position) return
      // Prepare again, because the member list depends on the position.
      if (position > 0) target = await this.#prepare(conversation, true)
      const { session, inUse, maxAgeMs = Infinity, maxCount = Infinity } = target
      const group = parseSession(session).routingKey
      if (inUse)
        warn('the history of conversations that are in use goes into archived groups', group)
      else if (kind.endsWith('channel') && group !== this.#options.prefix + name)
        warn('channels are renamed because their names are not available', group)
      else if (kind === 'direct conversation' && !isPair(conversation))
        warn('direct messages with a third sender go into archived groups', group)
      if (position > 0) warn('only messages after those of an earlier run are added', session)
      if (first / 1_000 < Date.now() - maxAgeMs || count > maxCount)
        warn(
          'retention will DELETE imported messages; raise its limits or add an archive first',
          session
        )
    })
    return {
      people: tally([...this.#users.values()].map(({ state }) => state)),
      conversations: tally(this.#conversations.map(({ kind }) => kind)),
      pairs,
      merges: this.#merges(),
      messages: this.#total,
      files: this.#source.files,
      warnings: warnings.lines()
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
        onProgress('messages', Math.min(done, this.#total), this.#total)
      },
      send: request =>
        retried(() => api.importMessages({ ...request, source: 'slack', prefix }), signal)
    }
    await this.#eachConversation(onLoss, async conversation => {
      const attempt = async () => {
        const target = await this.#prepare(conversation, false)
        return await new ConversationImport(run, conversation, target).run()
      }
      return await pRetry(attempt, {
        retries: restartsMax,
        minTimeout: 0,
        shouldRetry({ error }) {
          if ((error as RingsetError).code !== 'CONVERSATION_IN_USE') return false
          onLoss(
            'conversations that came into use; the rest is in an archived group',
            conversation.name
          )
          return true
        }
      })
    })
    return run.counts
  }

  #labelOf(id: string): string {
    return `${this.#source.users.get(id)!.handle} (${id})`
  }

  /** Rejects with USAGE if a new uid looks like a mistake for an existing user. */
  async #pairs(): Promise<ImportPlan['pairs']> {
    const pairs = []
    for (const [id, { kind, line }] of this.#options.uids) {
      const { uid, state } = this.#users.get(id)!
      const isDoubtful = state === 'new' && kind === 'uid'
      const { similarUid } = isDoubtful ? await this.#options.api.checkUser({ uid }) : {}
      if (similarUid !== undefined) {
        const advice = `did you mean ${await this.#userNameOf(similarUid)}? If not, put it in double quotes`
        throw refusedLine(line, `${uid} has no account; ${advice}`)
      }
      pairs.push({ slack: this.#labelOf(id), uid, state })
    }
    return pairs
  }

  /** The address behind an opaque uid. Any other uid is returned as it is. */
  async #userNameOf(uid: string): Promise<string> {
    let pageToken: string | undefined
    do {
      const page = await this.#options.api.listAccounts({ pageToken })
      const account = page.accounts.find(one => one.uid === uid)
      if (account !== undefined) return account.userName ?? uid
      pageToken = page.nextPageToken
    } while (pageToken)
    return uid
  }

  #merges(): ImportPlan['merges'] {
    const byUid = new Map<string, string[]>()
    for (const [id, { uid }] of this.#users)
      getOrInsert(byUid, uid, () => []).push(this.#labelOf(id))
    return [...byUid].flatMap(([uid, slack]) => (slack.length > 1 ? { uid, slack } : []))
  }

  /** Imports the users, and returns the cluster's sign-in method. */
  async #importUsers(dryRun: boolean): Promise<string> {
    const { api, prefix, signal, uids, onProgress } = this.#options
    const all = [...this.#source.users.values()]
      .map(({ isGuest = false, botId: _, ...user }) => ({
        ...user,
        uid: uids.get(user.id)?.name,
        guest: isGuest || undefined
      }))
      .sort(byPrecedence)
    let signIn = ''
    for (let at = 0; at < all.length; at += usersPerCall) {
      onProgress('people', at, all.length)
      const users = all.slice(at, at + usersPerCall)
      const answer = await retried(
        () => api.importUsers({ source: 'slack', prefix, users, dryRun }),
        signal
      ).catch((error: RingsetError) => {
        // The cluster's refusal of a chosen uid begins with the person's id.
        const line = uids.get(error.message.split(/[ :]/, 1)[0]!)?.line
        throw line === undefined ? error : refusedLine(line, error.message)
      })
      for (const [i, { id }] of users.entries()) this.#users.set(id, answer.users[i]!)
      signIn = answer.signIn
    }
    return signIn
  }

  async #eachConversation(
    onRefusal: OnLoss,
    work: (conversation: SlackConversation) => Promise<void>
  ): Promise<void> {
    const left = this.#conversations.toReversed()
    const failures: unknown[] = []
    const lane = async (): Promise<void> => {
      while (left.length > 0 && failures.length === 0) {
        const one = left.pop()!
        try {
          await work(one)
        } catch (error) {
          const { code } = error as RingsetError
          if (conversationRefusals.includes(code))
            onRefusal(`conversations that are left out (${code})`, one.name, one.count > 0)
          else failures.push(error)
        }
      }
    }
    await Promise.all(Array.from({ length: conversationsAtOnce }, lane))
    if (failures.length > 0) throw failures[0]
  }

  async #prepare(conversation: SlackConversation, dryRun: boolean) {
    const { api, prefix, signal } = this.#options
    const { id, kind, name } = conversation
    const position = this.#positions.get(id) ?? 0
    // Without members, the owner is the last writer, who was able to read all messages.
    const ownerRank = (id: string): number => {
      const { bot, deactivated, isGuest = false } = this.#source.users.get(id)!
      return bot ? 3 : conversation.members.has(id) ? Number(deactivated || isGuest) : 2
    }
    const writers = [...conversation.lastActivity]
      .filter(([, last]) => last > position || conversation.last <= position)
      .sort((a, b) => b[1] - a[1])
      .map(([id]) => id)
    const ids = [...new Set([...conversation.members, ...writers])].sort(
      (a, b) => ownerRank(a) - ownerRank(b)
    )
    if (ids.length === 0) throw new RingsetError('USER_UNKNOWN')
    if (ids.length > groupLimits.listedMembers) throw new RingsetError('GROUP_FULL')
    const members = ids.map(id => this.#users.get(id)!.uid)
    const former = formerMembers(conversation, this.#users)
    const handles = (): string =>
      ids
        .map(id => this.#users.get(id)!.handle)
        .filter(Boolean)
        .join(', ')
    const isChannel = kind.endsWith('channel')
    const group = {
      name: isPair(conversation) ? undefined : isChannel ? name : `slack-${id.toLowerCase()}`,
      title: cutToBytes(isChannel ? name : handles(), titleBytes).replace(/\p{Cc}/gu, ' '),
      description: cutToBytes(
        slackMessageText({ text: conversation.description }, { emoji: await slackEmoji() }),
        groupLimits.descriptionBytes
      ),
      open: kind === 'channel',
      archived: conversation.isArchived || kind === 'direct conversation'
    }
    return await retried(
      () =>
        api.importConversation({
          source: 'slack',
          prefix,
          id,
          members,
          dryRun,
          former: members.filter(uid => former.has(uid)),
          firstPosition: conversation.days[0]?.first,
          lastPosition: conversation.last,
          messageCount: conversation.count,
          ...group
        }),
      signal
    )
  }
}

/**
 * Whether this can be imported as a direct conversation, which cannot contain messages from an
 * integration.
 */
function isPair({ kind, members, lastActivity }: SlackConversation): boolean {
  const hasOthers = [...lastActivity.keys()].some(id => !members.has(id))
  return kind === 'direct conversation' && members.size <= 2 && !hasOthers
}

function tally(names: readonly string[]): Record<string, number> {
  const counts: Record<string, number> = {}
  for (const name of names) counts[name] = (counts[name] ?? 0) + 1
  return counts
}
