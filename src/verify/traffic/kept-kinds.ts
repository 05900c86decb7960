import { isDeepStrictEqual } from 'node:util'
import type { ClusterConfig } from '@ringset/control/config'
import { p2pSession } from '@ringset/protocol'
import { groupLimits } from '@ringset/protocol/packets'
import { type AppendOptions, allAnswered, type LogicClient } from '@ringset/sdk/internal/backend'
import type { BasicClient, Message } from '@ringset/sdk/internal/client'
import { type CheckUsers, isWritten, stalledMs } from './service-check/check-users.ts'

/** A slot with test data. Its functions return the same name for the same role. */
export interface Place {
  readonly slot: number
  /** `large` exceeds the pages and windows of the routers. `plain` has no conversations. */
  readonly size: 'large' | 'small' | 'plain'
  readonly limits: ClusterConfig['limits']
  /** Whether the cluster is deleted afterwards, so that it may get data which is hard to erase. */
  readonly isTemporary: boolean
  readonly users: CheckUsers
  name(role: string): string
  user(role: string): string
  group(role: string): string
  /** Users in this slot, in another slot of its set, and in another set. */
  partners(): string[]
  /** A connected device of the user `owner`. */
  device(): Promise<BasicClient>
}

/** Tells for each stored item whether it is unchanged. Rejects if a request fails. */
export type Finder = (backend: LogicClient) => Promise<boolean[]>

/** The kinds of data whose loss makes the cluster store a retried message again. */
export const retryKinds: readonly string[] = ['idempotency key', 'message id']

/** By kind of data, which is a singular noun such as `ban`. */
export type Finders = Readonly<Record<string, Finder>>

export interface KeptKind {
  readonly name: string
  /** Whether it needs no conversation. */
  readonly isPlain?: boolean
  /** Resolves with undefined if this place gets no such data. */
  store(place: Place, backend: LogicClient): Promise<Finder | Finders | undefined>
}

/** More than the 255 keys that a router keeps beside a conversation; older ones are elsewhere. */
const manyKeys = 300
/** A router stores the ids of a sender separately if there are more than four. */
const manyIds = 8
/** With `manyKeys`, the messages exceed a page of history, and a chunk of a slot move. */
const textBytes = 1_000
const hourMs = 3_600_000
const patiently = { timeoutMs: stalledMs }

/** Messages in one conversation that have an identity, so that they can be retried. */
export class KeyedMessages {
  attempts = 0
  readonly #from: string
  readonly #to: string
  /** Acknowledged message → its msgid. */
  readonly #sent = new Map<AppendOptions, number>()

  constructor(from: string, to: string) {
    this.#from = from
    this.#to = to
  }

  /** @param deviceId if given, the message has an id of this device instead of a key. */
  async send(backend: LogicClient, sizeBytes = 0, deviceId?: string): Promise<void> {
    const number = ++this.attempts
    const identity = deviceId
      ? { deviceId, clientMsgId: number }
      : { key: `an order in the shop at the railway station, number ${number}` }
    const body = `order ${number}`.padEnd(sizeBytes, '.')
    const message = { uid: this.#from, to: this.#to, body, ...identity }
    this.#sent.set(message, (await backend.append(message)).msgid)
  }

  /** @param identity the kind of the messages' identities. */
  finders(identity = 'idempotency key'): Finders {
    return { message: backend => this.#read(backend), [identity]: backend => this.#retry(backend) }
  }

  async #read(backend: LogicClient): Promise<boolean[]> {
    if (this.#sent.size === 0) return []
    const messages = await historyOf(backend, this.#to, p2pSession(this.#from, this.#to))
    const texts = new Map(messages.map(({ msgid, text }) => [msgid, text]))
    return [...this.#sent].map(([{ body }, msgid]) => texts.get(msgid) === body)
  }

  #retry(backend: LogicClient): Promise<boolean[]> {
    const retries = [...this.#sent].map(async ([message, msgid]) => {
      return (await backend.append(message, patiently)).msgid === msgid
    })
    return Promise.all(retries)
  }
}

export const keptKinds: readonly KeptKind[] = [
  { name: 'idempotency key', store: storeKeys },
  { name: 'message id', store: storeIds },
  { name: 'message', store: storeMessages },
  { name: 'ban', isPlain: true, store: storeBan },
  { name: 'sequence', isPlain: true, store: storeSequence },
  { name: 'read state', store: storeReadStates },
  { name: 'setting', store: storeSettings },
  { name: 'group', store: storeGroup },
  { name: 'room', isPlain: true, store: storeRoom }
]

/** Reads the items now, and compares them with a later read. */
async function unchanged(
  backend: LogicClient,
  read: (backend: LogicClient) => Promise<readonly unknown[]>
): Promise<Finder> {
  const before = await read(backend)
  return async later => {
    const now = await read(later)
    return before.map((item, i) => isDeepStrictEqual(item, now[i]))
  }
}

async function historyOf(backend: LogicClient, uid: string, session: string): Promise<Message[]> {
  const all: Message[] = []
  for (let from = 1; ;) {
    const { messages, latest } = await backend.history(uid, session, from, 1_000, patiently)
    all.push(...messages.filter(isWritten))
    const last = messages.at(-1)?.msgid ?? 0
    if (last < from || last >= latest) return all
    from = last + 1
  }
}

async function storeKeys(place: Place, backend: LogicClient): Promise<Finders> {
  const { idempotencyKeys, idempotencyWindowMs, bodyBytes } = place.limits
  // With a short window, the older keys would expire during the drill.
  const isLong = place.size === 'large' && idempotencyWindowMs >= hourMs
  const length = isLong ? Math.min(manyKeys, idempotencyKeys) : 2
  const messages = new KeyedMessages(place.user('shop'), place.user('customer'))
  const sizeBytes = Math.min(textBytes, bodyBytes)
  await Promise.all(Array.from({ length }, () => messages.send(backend, sizeBytes)))
  return messages.finders()
}

async function storeIds(place: Place, backend: LogicClient): Promise<Finders> {
  const messages = new KeyedMessages(place.user('till'), place.user('customer'))
  const length = place.size === 'large' ? manyIds : 2
  await Promise.all(Array.from({ length }, () => messages.send(backend, 0, 'till')))
  return messages.finders('message id')
}

/** Messages that are edited, recalled, reacted to and replied to. */
async function storeMessages(place: Place, backend: LogicClient): Promise<Finder> {
  const at = { uid: place.user('author'), to: place.user('customer') }
  const sent = await Promise.all(['a', 'b', 'c'].map(body => backend.append({ ...at, body })))
  const [first, second, third] = sent.map(({ msgid }) => msgid) as [number, number, number]
  await Promise.all([
    backend.edit({ ...at, msgid: first, body: 'corrected' }),
    backend.recall({ ...at, msgid: second }),
    backend.react({ ...at, msgid: third, emoji: '👍' }),
    backend.append({ ...at, body: { text: 'a reply', thread: third } })
  ])
  return unchanged(backend, later => historyOf(later, at.to, sent[0]!.session))
}

async function storeBan(place: Place, backend: LogicClient): Promise<Finder> {
  const uid = place.user('banned')
  await backend.ban(uid)
  return async later => {
    const users = allAnswered(await later.lookup([uid], patiently))
    await later.unban(uid, patiently)
    return users.map(({ bannedSinceMs }) => bannedSinceMs > 0)
  }
}

async function storeSequence(place: Place, backend: LogicClient): Promise<Finder | undefined> {
  if (!place.isTemporary) return undefined
  const name = place.name('sequence')
  const { first, count } = await backend.sequence(name, 1_000_000)
  return async later => [(await later.sequence(name, 1, patiently)).first >= first + count]
}

/** The owner reads the first of three messages from each partner. */
async function storeReadStates(place: Place, backend: LogicClient): Promise<Finder> {
  const to = place.user('owner')
  const writes = place.partners().map(async uid => {
    const sent = await Promise.all(['a', 'b', 'c'].map(body => backend.append({ uid, to, body })))
    return sent[0]!
  })
  const firsts = await Promise.all(writes)
  const find = async (): Promise<boolean[]> => {
    const { items } = await (await place.device()).conversations({}, patiently)
    return firsts.map(({ session, msgid }) =>
      items.some(one => one.session === session && one.unread === 2 && one.readTo === msgid)
    )
  }
  const device = await place.device()
  let before: boolean[] = []
  await place.users.soon('messages are marked as read', async () => {
    for (const { session, msgid } of firsts) device.markRead(session, msgid)
    before = await find()
    return before.every(Boolean)
  })
  return async () => (await find()).filter((_, i) => before[i])
}

async function storeSettings(place: Place, backend: LogicClient): Promise<Finder> {
  const friend = place.user('friend')
  const { session } = await backend.append({ uid: friend, to: place.user('owner'), body: 'hello' })
  const device = await place.device()
  await device.updateSettings(session, { muted: true, pinned: true })
  await device.block(place.user('blocked'))
  await device.setNotifyLevel('mentions')
  await device.updatePrivacy({ groupAdds: 'contacts' })
  await device.showPresence(false)
  await backend.setRetention(session, { maxCount: 100 })
  const find = await unchanged(backend, async later => {
    const client = await place.device()
    const { items } = await client.conversations({}, patiently)
    return [
      items.find(one => one.session === session)?.settings,
      await client.blocked(patiently),
      await client.notifyLevel(patiently),
      await client.privacy(patiently),
      (await later.retention(session, patiently)).maxCount
    ]
  })
  return async later => {
    const client = await place.device()
    const hidden: boolean[] = []
    client.on('visibility', ({ visible }) => hidden.push(!visible))
    client.watchPresence([friend])
    await place.users.soon('users see whether their presence is hidden', () => hidden.length > 0)
    return [...(await find(later)), ...hidden.slice(0, 1)]
  }
}

async function storeGroup(place: Place, backend: LogicClient): Promise<Finders> {
  const name = place.group('group')
  const [admin, muted] = [place.user('admin'), place.user('muted')]
  const group = backend.group(name)
  await group.create({ title: 'Kept', members: [place.user('owner'), admin, muted] })
  const length = place.size === 'large' && place.isTemporary ? groupLimits.pageMembers : 0
  const others = Array.from({ length }, (_, i) => `${name}-member-${i}`)
  while (others.length > 0) await group.add(others.splice(0, groupLimits.changeUsers))
  await group.setRole([admin], 'admin')
  await group.mute([muted])
  await group.invite()
  const { session } = await backend.append({ uid: admin, group: name, body: 'hello' })
  const members = await unchanged(backend, async later => {
    const all = await later.group(name).members({ ...patiently, limit: 2 * length + 10 })
    return all.toSorted((a, b) => (a.uid < b.uid ? -1 : 1))
  })
  const info = await unchanged(backend, async later => {
    const { items } = await (await place.device()).conversations({}, patiently)
    const isListed = items.some(one => one.session === session)
    return [{ ...(await later.group(name).info(patiently)), isListed }]
  })
  const message = await unchanged(backend, later => historyOf(later, admin, session))
  return { group: info, 'group member': members, message }
}

async function storeRoom(place: Place, backend: LogicClient): Promise<Finder | undefined> {
  if (!place.isTemporary) return undefined
  const room = place.name('room')
  await backend.configureRoom(room, { keep: 5, readOnly: true, ban: ['somebody'] })
  return unchanged(backend, async later => {
    const { keep, readOnly, banned } = await later.roomInfo(room, patiently)
    return [{ keep, readOnly, banned }]
  })
}
