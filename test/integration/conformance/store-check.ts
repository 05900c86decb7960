import { mkdtempSync, readdirSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ignoring, Prng, type RingsetError } from '@ringset/base'
import { groupSession, p2pSession } from '@ringset/protocol'
import { expect, vi } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { testSeed } from '../../support/seed.ts'
import type { ShownConversation, ShownMessage, StoreAdapter, StoringClient } from './adapter.ts'
import type { Stage } from './stage.ts'

const seed = testSeed()
const patience = { timeout: 30_000, interval: 200 }
const changesPerRound = 30
/** The number of messages that one conversation keeps. */
const keptCount = 12
/** A random change may name a message or a member that is gone. */
const ignoreGone = ignoring('MESSAGE_NOT_FOUND', 'MESSAGE_RECALLED', 'NOT_MEMBER')
/** A refused retry is reported as the cause of CANCELLED. */
const refused = (error: RingsetError) =>
  ignoreGone(error.code === 'CANCELLED' ? ((error.cause as RingsetError) ?? error) : error)

const compared = ({ msgid, text = '', recalled, reactions = [], replies }: ShownMessage) => ({
  msgid,
  text,
  recalled,
  reactions: reactions.map(({ emoji, count }) => `${emoji} ${count}`),
  replies: replies?.count ?? 0
})

/** The message texts in the files of a folder. The bytes before a text identify its row. */
function textsIn(folder: string): { text: string; place: string }[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter(entry => entry.isFile())
    .flatMap(({ parentPath, name }) => {
      const content = readFileSync(join(parentPath, name), 'latin1')
      return [...content.matchAll(/<text \d+>/g)].map(({ 0: text, index }) => {
        const before = content.slice(Math.max(index - 200, 0), index).replace(/[^ -~]+/g, '·')
        return { text, place: `${text} in ${name} at byte ${index}, after ${before}` }
      })
    })
}

/**
 * One user with a client that stores messages, and the people who change that user's conversations.
 */
class StoreLife {
  readonly #stage: Stage
  readonly #adapter: StoreAdapter
  readonly #random: Prng
  readonly #folder = mkdtempSync(join(tmpdir(), 'ringset-store-'))
  readonly #names: Record<'user' | 'near' | 'far' | 'erased' | 'team' | 'club', string>
  /** The conversations, each with the members who send to it. */
  readonly #writers: Map<string, string[]>
  #sent: { session: string; uid: string; msgid: number; isReply?: boolean }[] = []
  #texts = 0
  /** What the client did in each round so far, for failure messages. */
  readonly #rounds: string[] = []
  #client: StoringClient | undefined
  #backupAtMs = Number.POSITIVE_INFINITY
  /** A text that the client has stored after the backup. */
  #doomed = ''

  constructor(stage: Stage, adapter: StoreAdapter, [user = '', near = '', far = '']: string[]) {
    this.#stage = stage
    this.#adapter = adapter
    this.#random = new Prng(seed, adapter.name)
    const [erased, team, club] = [`${user}-erased`, `${user}-team`, `${user}-club`]
    this.#names = { user, near, far, erased, team, club }
    this.#writers = new Map([
      ...[near, far, erased].map((uid): [string, string[]] => [p2pSession(user, uid), [user, uid]]),
      [groupSession(team), [user, near, far, erased]],
      [groupSession(club), [near, far]]
    ])
  }

  get #api() {
    return this.#stage.cluster.cluster.control.api
  }

  async begin(): Promise<void> {
    const { user, near, far, erased, team, club } = this.#names
    await this.#api.createGroup({ group: team, owner: near, members: [user, far, erased] })
    await this.#api.createGroup({ group: club, owner: near, members: [user, far] })
    for (const [session, writers] of this.#writers) {
      for (const uid of writers) await this.#send(session, uid)
    }
    await this.#stage.backend.setRetention(p2pSession(user, far), { maxCount: keptCount })
    await this.#send(p2pSession(user, far), far)
    await this.check()
  }

  /**
   * Random changes around one event. Meanwhile the client is running, is stopped, or gets killed.
   */
  async round(name: string, event: () => Promise<unknown>): Promise<void> {
    const client = this.#client!
    const mode = this.#random.below(4)
    if (mode === 0) await client.stop()
    const killAt = mode >= 2 ? this.#random.below(changesPerRound) : -1
    const state = ['off', 'running'][mode] ?? `killed at change ${killAt}`
    this.#rounds.push(`${name} (from text ${this.#texts + 1}, ${state})`)
    for (let i = 0; i < changesPerRound; i++) {
      if (i === killAt) await client.kill()
      if (i === changesPerRound / 2) await event()
      await this.#change().catch(refused)
    }
    if (mode !== 1) this.#client = undefined
    await this.check()
  }

  async clear(): Promise<void> {
    const { user: uid, near, team } = this.#names
    for (const session of [p2pSession(uid, near), groupSession(team)]) {
      const { latestMsgid } = await this.#api.listMessages({ uid, session })
      await this.#api.updateConversation({ uid, session, settings: { clearedTo: latestMsgid - 2 } })
    }
  }

  /** Pushes the messages that the client has stored past the retention count set in `begin`. */
  async expire(): Promise<void> {
    const { user, far } = this.#names
    const session = p2pSession(user, far)
    const newest = (await this.#historyOf(session)).at(-1)!.msgid
    for (let i = 0; i < 3 * keptCount; i++) await this.#send(session, far)
    const msgids = async () => (await this.#historyOf(session)).map(({ msgid }) => msgid)
    await expect.poll(msgids).not.toContain(newest)
  }

  async erase(): Promise<void> {
    const { erased } = this.#names
    const { backend } = this.#stage
    for (const [session, writers] of this.#writers) {
      this.#writers.set(
        session,
        writers.filter(uid => uid !== erased)
      )
    }
    this.#sent = this.#sent.filter(({ uid }) => uid !== erased)
    await backend.eraseUser(erased)
    await expect.poll(async () => (await backend.erasure(erased)).state).toBe('finished')
  }

  /** A former member gets no recalls, so the oldest message is recalled after the removal. */
  async remove(): Promise<void> {
    const { user, club } = this.#names
    await this.#api.removeGroupMembers({ group: club, uids: [user] })
    const { session, uid, msgid } = this.#sent.find(one => one.session === groupSession(club))!
    await this.#stage.backend.recall({ session, uid, msgid }).catch(refused)
  }

  async writeAfterBackup(): Promise<void> {
    const { user, near } = this.#names
    this.#backupAtMs = Date.now()
    await this.#send(p2pSession(user, near), near)
    this.#doomed = `<text ${this.#texts}>`
    // No random change may edit or recall it.
    this.#sent.pop()
  }

  async checkLost(): Promise<void> {
    const texts = async () => (await this.#client!.lost()).map(({ text }) => text)
    await expect.poll(texts, { message: this.#adapter.name }).toContain(this.#doomed)
  }

  async addAgain(): Promise<void> {
    await this.#api.addGroupMembers({ group: this.#names.club, uids: [this.#names.user] })
  }

  /**
   * The store must converge with the server without reading any history. Then the client reads
   * everything, so that the next round has complete copies to change.
   */
  async check(): Promise<void> {
    const setup = this.#stage.setupOf(this.#names.user)
    this.#client ??= await this.#adapter.start(setup, this.#folder)
    const client = this.#client
    await client.online()
    await vi.waitFor(() => this.#compare(client), patience)
    for (const session of this.#writers.keys()) await client.readAll(session)
    // A client may write its store a moment after it has shown a page.
    await vi.waitFor(async () => {
      const shown = await this.#compare(client)
      const partial = shown.filter(({ hasOlder }) => hasOlder).map(({ session }) => session)
      // A client need not keep a group that its user has left.
      expect([groupSession(this.#names.club)]).toEqual(expect.arrayContaining(partial))
    }, patience)
  }

  async #compare(client: StoringClient): Promise<ShownConversation[]> {
    const where = `${this.#adapter.name}, seed ${seed}, after [${this.#rounds.join(', ')}]`
    const shown = await client.shownOffline()
    const { conversations } = await this.#api.listConversations({ uid: this.#names.user })
    const countsOf = (list: readonly { session: string; unread: number }[]) =>
      Object.fromEntries(list.map(({ session, unread }) => [session, unread]))
    expect(countsOf(shown), `${where}: unread counts`).toEqual(countsOf(conversations))
    const readable = new Set<string>()
    for (const { session, messages, hasOlder } of shown) {
      const history = await this.#historyOf(session)
      for (const { text } of history) readable.add(text)
      const main = history.filter(({ thread, broadcast }) => thread === undefined || broadcast)
      const expected = main.slice(hasOlder ? Math.max(main.length - messages.length, 0) : 0)
      expect(messages.map(compared), `${where}: ${session}`).toEqual(expected.map(compared))
    }
    for (const { atMs, text = '' } of await client.lost()) {
      const isLost = atMs >= this.#backupAtMs && !readable.has(text)
      expect(isLost, `${where}: ${text} counts as lost`).toBe(true)
      readable.add(text)
    }
    const stored = textsIn(this.#folder)
    expect(stored.length, 'texts in the files').toBeGreaterThan(0)
    const stale = stored.filter(({ text }) => !readable.has(text)).map(({ place }) => place)
    expect(stale, `${where}: texts that must be gone: ${stale.slice(0, 3).join('; ')}`).toEqual([])
    return shown
  }

  async #historyOf(session: string) {
    const range = { uid: this.#names.user, session, afterMsgid: 0, limit: 200 }
    const all = []
    for (let pageToken: string | undefined = ''; pageToken !== undefined;) {
      const page = await this.#api.listMessages({ ...range, pageToken })
      all.push(...page.messages)
      pageToken = page.nextPageToken
    }
    return all
  }

  async #send(session: string, uid: string, thread?: number): Promise<void> {
    const text = `<text ${++this.#texts}>`
    const body = thread === undefined ? text : { text, thread }
    const { msgid } = await this.#stage.backend.append({ session, uid, body })
    this.#sent.push({ session, uid, msgid, isReply: thread !== undefined })
  }

  async #change(): Promise<void> {
    const { backend } = this.#stage
    const pick = <T>(items: readonly T[]): T => items[this.#random.below(items.length)]!
    const { isReply, ...target } = pick(this.#sent)
    const { session, msgid } = target
    const uid = pick(this.#writers.get(session)!)
    const reaction = { session, uid, msgid, emoji: pick(['👍', '🎉']) }
    await pick([
      () => this.#send(session, uid),
      () => this.#send(session, uid),
      () => this.#send(session, uid, isReply ? undefined : msgid),
      () => backend.edit({ ...target, body: `<text ${++this.#texts}>` }),
      () => backend.recall(target),
      () => backend.react(reaction),
      () => backend.unreact(reaction),
      () => this.#api.markRead({ uid: this.#names.user, session, msgid })
    ])()
  }
}

/**
 * After random edits, recalls, clearing, expiry, erasure, removal from a group and a restore, each
 * client's store must match the server's history and unread counts. The only extra text allowed is
 * its copies of messages lost in the restore.
 */
export async function checkStore(stage: Stage, adapters: readonly StoreAdapter[]): Promise<void> {
  const lives = await Promise.all(
    adapters.map(async adapter => {
      const name = `store-${adapter.name}`
      const near = await stage.cluster.usersOf('s1', 2, name)
      const far = await stage.cluster.usersOf('s2', 1, name)
      return new StoreLife(stage, adapter, [...near, ...far])
    })
  )
  const each = (step: (life: StoreLife) => Promise<void>) => Promise.all(lives.map(step))
  await each(life => life.begin())
  for (const event of ['clear', 'expire', 'erase', 'remove', 'addAgain'] as const) {
    await each(life => life.round(event, () => life[event]()))
  }
  const backup = await stage.backUp()
  await each(life => life.writeAfterBackup())
  await each(life => life.round('remove', () => life.remove()))
  // All clients wait at a barrier in the middle of their last round.
  let arrived = 0
  let restored: Promise<unknown> | undefined
  await each(life =>
    life.round('restore', async () => {
      arrived++
      await eventually('all lives wait', patience.timeout, () => arrived === lives.length)
      restored ??= stage.restore(backup)
      await restored
    })
  )
  await each(life => life.checkLost())
}
