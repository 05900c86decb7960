import { RingsetError } from '@ringset/base'
import { groupSession, p2pSession } from '@ringset/protocol'
import type {
  BasicClient,
  ClientEvents,
  Conversation,
  MessageItem
} from '@ringset/sdk/internal/client'
import { inListOrder } from '../../src/sdk/client/conversations/inbox-page.ts'
import type { Privacy, Profile, RoomSnapshot } from '../../src/sdk/client/sdk.ts'
import { FakeConversation } from './fake-conversation.ts'
import { addSamples } from './samples.ts'

export { notifyLevels } from '@ringset/protocol/features'
export { Account, Files, MemoryStore, Onboarding, Push, Team } from '@ringset/sdk/internal/client'
export { notifiedCount, notifiedReplies } from '../../src/protocol/push/notify-level.ts'
export { Directory } from '../../src/sdk/client/directory/directory.ts'
export { SharedOutbox } from '../../src/sdk/client/outbox/shared-outbox.ts'
export { groupSession, p2pSession, RingsetError }

/** A scripted in-memory client, for page model tests and screenshots. */
export class FakeClient {
  readonly uid: string
  status: BasicClient['status'] = { state: 'connecting', error: undefined }
  refuse = false
  bodyLimitBytes = 65_536
  readonly profiles = new Map<string, Profile>()
  readonly #listeners = new Map<string, Set<(value: never) => unknown>>()
  readonly #conversations = new Map<string, FakeConversation>()

  constructor({ user }: { user: string }) {
    this.uid = user
    Object.assign(globalThis, { fake: this })
  }

  asClient(): BasicClient {
    return this as unknown as BasicClient
  }

  async connect(): Promise<void> {
    await new Promise(done => setTimeout(done, 50))
    if (this.uid === 'nobody') throw new RingsetError('SIGN_IN_REFUSED')
    this.setState('connected')
  }

  setState(state: BasicClient['status']['state'], error?: RingsetError): void {
    this.status = { state, error }
    this.emit('state', this.status)
  }

  on(event: string, listener: (value: never) => unknown): () => void {
    const listeners = this.#listeners.get(event) ?? new Set()
    this.#listeners.set(event, listeners.add(listener))
    return () => listeners.delete(listener)
  }

  emit<E extends keyof ClientEvents>(event: E, value: ClientEvents[E]): void {
    for (const listener of this.#listeners.get(event) ?? []) listener(value as never)
  }

  conversation({ session }: { session: string }): FakeConversation {
    const conversation = this.#conversations.get(session) ?? new FakeConversation(this, session)
    this.#conversations.set(session, conversation)
    return conversation
  }

  with(peer: string): FakeConversation {
    return this.conversation({ session: p2pSession(this.uid, peer) })
  }

  receive(from: string, text: string): void {
    const conversation = this.with(from)
    const item = conversation.add(from, text)
    this.emit('message', { ...item, session: conversation.session, attempt: 1 } as never)
  }

  /** The page lists only to probe its connection. */
  async conversations(): Promise<{ items: Conversation[] }> {
    return { items: [] }
  }

  inbox() {
    const changes = new Set<(snapshot: object) => void>()
    const inbox = {
      snapshot: { items: [] as Conversation[], loaded: false, hasMore: false },
      on: (_: string, listener: (snapshot: object) => void) => changes.add(listener),
      open: async () => update(),
      reload: async () => update()
    }
    const update = (): void => {
      const items = [...this.#conversations.values()]
        .filter(conversation => conversation.snapshot.items.length > 0)
        .map(conversation => conversation.listed)
      inbox.snapshot = { items: items.sort(inListOrder), loaded: true, hasMore: false }
      for (const listener of changes) listener(inbox.snapshot)
    }
    this.on('conversation', update)
    return inbox
  }

  async stored() {
    return { conversations: [], threads: [], blocked: [] }
  }

  get unsentCounts() {
    const items = [...this.#conversations.values()].flatMap(({ snapshot }) => snapshot.items)
    const count = (state: string) =>
      items.filter(item => (item as MessageItem).state === state).length
    return { waiting: count('waiting'), failed: count('failed') }
  }

  get failed() {
    return [...this.#conversations.values()].flatMap(({ session, messages }) =>
      messages.filter(({ state }) => state === 'failed').map(item => ({ ...item, session }))
    )
  }

  async history(session: string, { from }: { from: number }) {
    return {
      messages: this.conversation({ session }).messages.filter(({ msgid }) => msgid === from)
    }
  }

  group(name: string) {
    return this.conversation({ session: groupSession(name) }).group
  }

  room(name: string) {
    const lines = ['What a goal!', 'That was **offside**', 'No, look at the replay']
    const messages = ['lena', 'omar', this.uid].map((from, id) => {
      return { room: name, id, from, type: 'text', text: lines[id], atMs: Date.now() }
    })
    const snapshot = { state: 'joined', listeners: 1_284, messages } as unknown as RoomSnapshot
    return { name, snapshot, on: () => () => {}, join: async () => {} }
  }

  #directory(path: string, body: Record<string, string>): unknown {
    const all = [...this.profiles.values()]
    const { text = '', handle, uids } = body
    if (path === 'find-groups') return { groups: [], isPartial: false }
    if (path === 'get-profiles')
      return { profiles: all.filter(profile => uids!.includes(profile.uid)), unavailable: [] }
    if (path === 'find-profiles' && handle)
      return { profiles: all.filter(profile => `@${profile.handle}` === handle) }
    if (path === 'find-profiles') {
      return { profiles: all.filter(({ name }) => ` ${name}`.toLowerCase().includes(` ${text}`)) }
    }
    const wanted = all.find(profile => path.endsWith('profile') && profile.uid === this.uid)
    if (!wanted) throw new RingsetError('USER_UNKNOWN')
    return { ...wanted, isListed: true, canSearch: true, namePrefix: '' }
  }

  addProfile(uid: string, name: string, handle: string, status = ''): void {
    this.profiles.set(uid, { uid, name, handle, status, pictureId: '' })
  }

  async blocked(): Promise<string[]> {
    return ['spammer']
  }

  async privacy(): Promise<Privacy> {
    return { firstMessage: 'request', groupAdds: 'everyone' }
  }

  async request(_method: string, path: string, { body = {} } = {}): Promise<unknown> {
    if (/profile|^find-groups$/.test(path)) return this.#directory(path, body)
    if (path !== 'devices') throw new RingsetError('NO_ENTRY_POINT')
    const devices = ['Firefox, Linux', 'Safari, iPhone', ''].map((name, id) => {
      const use = { lastUsedAtMs: Date.now() - id * 86_400_000, isOnline: id < 2 }
      return { id, name, address: `203.0.113.${id + 7}`, ...use, isCurrent: id === 0 }
    })
    return { devices }
  }

  reconnect(): void {
    this.setState('connected')
  }

  async showPresence(visible: boolean): Promise<void> {
    this.emit('visibility', { visible })
  }

  watchPresence(): void {
    this.emit('visibility', { visible: true })
    for (const uid of ['bob', 'dora']) this.emit('presence', { uid, online: true })
  }

  end(code: RingsetError['code']): void {
    this.setState('closed', new RingsetError(code))
  }

  async close(): Promise<void> {
    this.setState('closed')
  }

  async countUnsent(): Promise<number> {
    return this.unsentCounts.waiting
  }

  async forget(): Promise<void> {
    this.end('SIGNED_OUT')
  }
}

export function createClient(options: { user: string }): BasicClient {
  const client = new FakeClient(options)
  client.addProfile(client.uid, client.uid, client.uid)
  client.addProfile('Carla Fernández', 'Carla Fernández', 'carla.fernández', 'In Oslo until Friday')
  if (options.user !== 'new') addSamples(client.uid, session => client.conversation({ session }))
  return client.asClient()
}
