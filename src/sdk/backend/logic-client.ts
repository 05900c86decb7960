import { RingsetError } from '@ringset/core/base/errors.ts'
import * as rules from '@ringset/core/protocol/arguments.ts'
import type { AnswerKind, PayloadOf, RequestKind } from '@ringset/core/protocol/packets/kinds.ts'
import {
  type AnyUserChange,
  type Cursor,
  hardLimits,
  type Route
} from '@ringset/core/protocol/packets/layouts.ts'
import { packet } from '@ringset/core/protocol/packets/packet.ts'
import { isBotUid, parseSession } from '@ringset/core/protocol/session.ts'
import { slotTotal } from '@ringset/core/protocol/table/slot-of.ts'
import type { Tenant } from '@ringset/core/protocol/table/table.ts'
import type { WorkMeter } from '@ringset/core/protocol/work/work.ts'
import {
  type BackendMessage,
  findReaders,
  HistoryReads,
  OrderedAppends,
  type RequestOptions,
  type RouteClient,
  type RouteCounters,
  type RouteEnv,
  UserChanges
} from '@ringset/core/roles/route'
import type { ConversationId, History, Sent } from '../client/api.ts'
import { sessionOf } from '../client/client-arguments.ts'
import type { ReadPage } from '../client/conversations/page-before.ts'
import { exchangeRetention } from '../client/conversations/retention.ts'
import { type ReadResults, searchMessages } from '../client/conversations/search.ts'
import { type GroupCall, GroupHandle, type GroupKind } from '../client/groups/group.ts'
import type { Group } from '../client/groups/group-api.ts'
import type {
  Patch,
  Retention,
  RetentionPolicy,
  SearchPage,
  SearchRange,
  StorageUsage
} from '../client/message-api.ts'
import { readHistory } from '../client/receiving/received-message.ts'
import type { RoomSent } from '../client/rooms/room-api.ts'
import { roomName } from '../client/rooms/room-arguments.ts'
import { idOfKey } from '../client/sending/message-key.ts'
import {
  AppendIdentity,
  type AppendOptions,
  type EditOptions,
  type ReactionOptions,
  type RecallOptions
} from './append.ts'
import * as rooms from './backend-rooms.ts'
import { freshId48 } from './fresh-ids.ts'
import type { Handler, ServeOptions } from './handlers/handler-api.ts'
import {
  type BackendLink,
  closedError,
  type LogicClientEvents,
  type LogicClientOptions,
  NodeLinks
} from './node-links.ts'
import {
  beginErasure,
  type Erasure,
  type ExportPage,
  exportPage,
  type RoomSlots,
  readErasure,
  type UserDataCalls
} from './user-data.ts'

/** The numbers `first` … `first + count − 1`. */
export interface NumberRange {
  readonly first: number
  readonly count: number
}

export interface GroupOptions {
  readonly uid?: string | undefined
  readonly key?: string | undefined
}

export interface UserRoutes {
  readonly uid: string
  readonly routes: readonly Route[]
  /** Milliseconds since 1970; 0 if the user is not banned. */
  readonly bannedSinceMs: number
}

/** Where a logic client sends the requests for a user. */
export interface UserRoute {
  /** Of the client's routing table. */
  readonly epoch: number
  readonly slot: number
  /** The epoch since which the set owns the slot. */
  readonly slotEpoch: number
  readonly set: string
  /** The node of the last known leader of the set. */
  readonly leader: string | undefined
}

interface Answer<K extends RequestKind> {
  readonly payload: PayloadOf<AnswerKind<K>>
}

const historyFields = rules.fields({
  uid: rules.uid,
  from: rules.integer(0),
  limit: rules.integer(1, hardLimits.listItems)
})
const groupFields = rules.fields({
  uid: rules.optional(rules.uid, ''),
  key: rules.optional(rules.key)
})
const sequenceFields = rules.fields({
  name: rules.text(hardLimits.nameBytes),
  count: rules.integer(1, 1_000_000)
})
/** Limit of unfinished calls. Above it, calls are rejected with OVERLOADED. */
const maxCalls = 100_000

/** The calls of `LogicClient`. A node makes them through its own links. */
export class BackendCalls {
  readonly #link: BackendLink
  readonly #deadlineMs: number
  readonly #env: RouteEnv
  readonly #route: RouteClient
  readonly #history: HistoryReads
  readonly #users: UserChanges
  readonly #identity = new AppendIdentity()
  readonly #appends: OrderedAppends
  readonly #userData: UserDataCalls = {
    slotCount: () => slotTotal(this.#env.table().table!),
    call: async (key, kind, payload) => (await this.#call(key, kind, payload)).payload
  }
  /** For the services of this package, which keep their data in records. */
  readonly recordPort = { call: this.#userData.call, wallMs: Date.now }
  #calls = 0

  constructor(link: BackendLink) {
    const { env, route } = link
    this.#link = link
    this.#deadlineMs = link.deadlineMs
    this.#env = env
    this.#route = route
    this.#history = new HistoryReads(env, route)
    this.#appends = new OrderedAppends(env, route, freshId48())
    this.#users = new UserChanges(env, route)
  }

  /**
   * Adds a message to a session on behalf of a user. Each call sends a new message, unless it has
   * an identity (`AppendOptions.key` or `clientMsgId`). The messages to one session are stored in
   * the order of the calls, also if the calls are not awaited.
   * @throws BAD_UID, BODY_TOO_LARGE, GROUP_NOT_FOUND, NOT_MEMBER, MESSAGE_ID_REUSED,
   * DUPLICATE_EXPIRED
   * @example
   * ```ts
   * await logic.append({ uid: 'shop', to: 'ann', body: 'Shipped', key: 'order-17-shipped' })
   * ```
   */
  async append(options: AppendOptions): Promise<Sent> {
    const message = this.#identity.message(options)
    const { session } = message
    const { msgid, duplicate, atMs } = await this.#store(message)
    return { session, msgid, duplicate, atMs }
  }

  /**
   * Replaces the content of a message.
   * @throws MESSAGE_NOT_FOUND, NOT_AUTHOR, MESSAGE_RECALLED, BODY_TOO_LARGE
   */
  async edit(options: EditOptions): Promise<void> {
    await this.#amend('edit', options)
  }

  /**
   * Erases a message for all members.
   * @throws MESSAGE_NOT_FOUND, NOT_AUTHOR
   */
  async recall(options: RecallOptions): Promise<void> {
    await this.#amend('recall', options)
  }

  /** Adds the reaction of a member. Rejects with MESSAGE_NOT_FOUND and TOO_MANY_REACTIONS. */
  async react(options: ReactionOptions): Promise<void> {
    await this.#amend('react', options)
  }

  /** Removes the reaction of a member. Rejects with MESSAGE_NOT_FOUND. */
  async unreact(options: ReactionOptions): Promise<void> {
    await this.#amend('unreact', options)
  }

  async #amend(...amendment: Parameters<AppendIdentity['amendment']>): Promise<void> {
    await this.#store(this.#identity.amendment(...amendment))
  }

  async #store(message: BackendMessage): Promise<PayloadOf<'APPEND_OK'>> {
    try {
      const answer = await this.#start<'APPEND'>(call => this.#appends.append(message, call), true)
      return answer.payload
    } catch (error) {
      const code = error instanceof RingsetError && (error.facts.reason ?? error.code)
      // Unless the caller chose the id, only a copy of this process can have stored a later one.
      if (code === 'DUPLICATE_EXPIRED' && message.minWindow === undefined) {
        this.#identity.renew()
        this.#appends.renew(freshId48())
      }
      throw error
    }
  }

  /**
   * The operations on a group: with the permissions of the user `uid`, or else with all. `join` and
   * `leave` need a user. `deadlineMs` replaces the options of the calls. With `key`, the
   * same sequence of changes takes effect once, also if several processes make it. Throws
   * BAD_SESSION.
   */
  group(name: string, options: GroupOptions = {}): Group {
    const { uid, key } = groupFields(options, 'group.options')
    const identify = changeIds(key)
    const call: GroupCall = async (kind, request) => {
      const payload = { ...request, uid, ...identify(kind) } as never
      if (kind === 'READ_BY') return (await this.#findReaders(payload)) as never
      return (await this.#call(name, kind, payload)).payload as never
    }
    return new GroupHandle(name, call)
  }

  /**
   * When the messages of a session expire.
   * @throws BAD_SESSION
   */
  retention(session: string): Promise<Retention> {
    return this.#retention(session, undefined)
  }

  /**
   * Like `Client.setRetention`, but also where users may not.
   * @throws BAD_SESSION, CONVERSATION_EMPTY, GROUP_NOT_FOUND, TOO_MANY_TIMERS
   */
  setRetention(session: string, policy: Patch<RetentionPolicy>): Promise<Retention> {
    return this.#retention(session, policy ?? {})
  }

  /**
   * The size of a user's messages on the routers, and the quota.
   * @throws BAD_UID
   */
  async storage(uid: string): Promise<StorageUsage> {
    return (await this.#call(rules.uid(uid, 'storage.uid'), 'STORAGE', { uid })).payload
  }

  async #retention(
    session: string,
    policy: Patch<RetentionPolicy> | undefined
  ): Promise<Retention> {
    const { routingKey } = parseSession(rules.session(session, 'retention.session'))
    return await exchangeRetention(async change => {
      return (await this.#call(routingKey, 'RETENTION', { uid: '', session, ...change })).payload
    }, policy)
  }

  /**
   * The newest msgid of each session; 0 for a session without messages.
   * @throws BAD_SESSION
   */
  async latest(sessions: readonly string[]): Promise<Cursor[]> {
    const checked = rules.list(rules.session, 0, hardLimits.listItems)(sessions, 'latest.sessions')
    const keys = checked.map(session => parseSession(session).routingKey)
    const answers = await this.#callPerSlot(checked, keys, (group, key) =>
      this.#call(key, 'LATEST', { sessions: group })
    )
    return orderByKeys(
      checked,
      answers.flatMap(({ payload }) => payload.cursors),
      cursor => cursor.session
    )
  }

  /**
   * The connections of the devices of each user.
   * @throws BAD_UID
   */
  async lookup(uids: readonly string[]): Promise<UserRoutes[]> {
    const checked = rules.list(rules.uid, 0, hardLimits.listItems)(uids, 'lookup.uids')
    const answers = await this.#callPerSlot(checked, checked, (group, key) =>
      this.#call(key, 'LOOKUP', { uids: group })
    )
    return orderByKeys(
      checked,
      answers.flatMap(({ payload }) =>
        payload.users.map(({ uid, routes, bannedSinceMs }) => ({ uid, routes, bannedSinceMs }))
      ),
      user => user.uid
    )
  }

  /**
   * Closes all connections of a user, who may reconnect. Returns their number.
   * @throws BAD_UID, USER_CHANGED
   */
  async kick(uid: string): Promise<number> {
    return (await this.changeUser(uid, 'kick')).connections
  }

  /**
   * Closes all connections of a user with SIGNED_OUT, and revokes the tokens and renewal secrets
   * issued so far. The user can sign in again. Returns the number of connections. For a bot, use
   * `SignOutUser` of the server API.
   * @throws BAD_UID, USER_CHANGED
   */
  async signOut(uid: string): Promise<number> {
    if (isBotUid(rules.uid(uid, 'signOut.uid'))) {
      throw rules.invalid('signOut.uid', 'no bot, whose key only the server API can revoke', uid)
    }
    return (await this.changeUser(uid, 'sign-out')).connections
  }

  /**
   * Like `signOut`, and rejects new connections with BANNED until `unban`. Returns false when
   * the user was already banned. `append` and `history` on behalf of the user still work.
   * @throws BAD_UID, USER_CHANGED
   */
  async ban(uid: string): Promise<boolean> {
    return (await this.changeUser(uid, 'ban')).changed
  }

  /**
   * Returns false when the user was not banned.
   * @throws BAD_UID, USER_CHANGED, UID_RETIRED
   */
  async unban(uid: string): Promise<boolean> {
    return (await this.changeUser(uid, 'unban')).changed
  }

  /**
   * Messages of a session from msgid `from`, as the member `uid` may read them. `stale`: the home
   * set of the session did not respond, and the newest messages may be missing.
   * @throws BAD_UID, NOT_MEMBER, ARCHIVE_UNAVAILABLE
   */
  async history(uid: string, to: ConversationId, from: number, limit: number): Promise<History> {
    return await this.#readHistory(uid, to, historyFields({ uid, from, limit }, 'history'))
  }

  /**
   * Like `history`, but the newest `limit` messages before the msgid `before`.
   * @throws BAD_UID, NOT_MEMBER, ARCHIVE_UNAVAILABLE
   */
  async historyBefore(
    uid: string,
    to: ConversationId,
    before: number,
    limit: number
  ): Promise<History> {
    historyFields({ uid, from: before, limit }, 'historyBefore')
    return await this.#readHistory(uid, to, { before, limit })
  }

  async #readHistory(
    uid: string,
    to: ConversationId,
    range: Parameters<typeof readHistory>[2]
  ): Promise<History> {
    const session = sessionOf(uid, to, 'history.session')
    return await readHistory(session, this.pageReader(uid, session), range)
  }

  protected pageReader(uid: string, session: string): ReadPage {
    return async (from, limit) => {
      const request = { uid, session, from, limit, copy: false }
      return (await this.#start<'HISTORY_READ'>(call => this.#history.read(request, call))).payload
    }
  }

  /**
   * Like `Client.search`, in the messages that the user `uid` may read.
   * @param prefix of a tenant: searches only conversations whose group, or both users, have it.
   * @throws BAD_SEARCH
   */
  async search(
    uid: string,
    words: string,
    range: Omit<SearchRange, 'openGroups'> = {},
    prefix?: string
  ): Promise<SearchPage> {
    if (prefix !== undefined) rules.text(32)(prefix, 'search.prefix')
    const read: ReadResults = async request =>
      (await this.#call(uid, 'SEARCH', { ...request, prefix })).payload
    return await searchMessages(read, rules.uid(uid, 'search.uid'), words, range)
  }

  /**
   * One page of the data of a user, in the format of docs/operate/user-data.md.
   * @param after `next` of the previous page.
   * @throws BAD_UID, ARCHIVE_UNAVAILABLE
   */
  async exportUser(uid: string, after = '', roomSlots?: RoomSlots): Promise<ExportPage> {
    return await exportPage(this.#userData, rules.uid(uid, 'exportUser.uid'), after, roomSlots)
  }

  /**
   * Bans a uid permanently, and begins to erase its messages and settings. The cluster continues by
   * itself, even after a crash: `erasure` shows when it has finished. It cannot be undone.
   * @throws BAD_UID, USER_CHANGED
   */
  async eraseUser(uid: string): Promise<Erasure> {
    await beginErasure(this.#userData, rules.uid(uid, 'eraseUser.uid'))
    return await this.erasure(uid)
  }

  /**
   * The progress of `eraseUser`.
   * @throws BAD_UID
   */
  async erasure(uid: string): Promise<Erasure> {
    return await readErasure(this.#userData, rules.uid(uid, 'erasure.uid'))
  }

  /**
   * Sends a message to the listeners of a room, also of a read-only one. Calls that are not awaited
   * may change their order. Rejects with ROOM_BUSY above the rate of the room.
   */
  async publish(options: rooms.PublishOptions): Promise<RoomSent> {
    const publication = rooms.publicationOf(options)
    return (await this.#call(publication.room, 'ROOM_PUBLISH', publication)).payload
  }

  /**
   * Changes the settings of a room, and returns them. A lower `keep` deletes messages.
   * @throws BAD_ROOM
   */
  async configureRoom(room: string, change: rooms.RoomChange): Promise<rooms.RoomSettings> {
    const request = rooms.roomChangeOf(room, change)
    return rooms.roomSettingsOf((await this.#call(room, 'ROOM_CHANGE', request)).payload)
  }

  /**
   * The settings, the listeners and the kept messages of a room.
   * @throws BAD_ROOM
   */
  async roomInfo(name: string): Promise<rooms.RoomInfo> {
    const room = roomName(name, 'roomInfo.room')
    return rooms.roomInfoOf(room, (await this.#call(room, 'ROOM_READ', { room })).payload)
  }

  /**
   * Reserves `count` numbers of the named sequence: `first` … `first + count − 1`. Numbers are
   * never reused but may have gaps.
   * @example
   * ```ts
   * const { first } = await logic.sequence('orders', 100)
   * ```
   */
  async sequence(name: string, count = 1): Promise<NumberRange> {
    const wanted = sequenceFields({ name, count }, 'sequence')
    return (await this.#call(wanted.name, 'SEQUENCE', wanted)).payload
  }

  /** Sends no more of the messages that wait for earlier ones. */
  protected stopSending(): void {
    this.#appends.close()
  }

  /** `kick`, `signOut`, `ban` or `unban`, with both of their results. */
  async changeUser(uid: string, change: AnyUserChange): Promise<PayloadOf<'USER_CHANGE_OK'>> {
    const user = rules.uid(uid, `${change}.uid`)
    return (await this.#start<'USER_CHANGE'>(options => this.#users.change(user, change, options)))
      .payload
  }

  async #findReaders(request: PayloadOf<'READ_BY'>): Promise<PayloadOf<'READ_BY_OK'>> {
    const { payload } = await this.#start<'READ_BY'>(options =>
      findReaders(this.#env, this.#route, request, options, result =>
        options.onDone(result instanceof RingsetError ? result : packet('READ_BY_OK', result))
      )
    )
    return payload
  }

  /** @param key a routing key, or a slot. */
  #call<K extends RequestKind>(
    key: string | number,
    kind: K,
    payload: PayloadOf<K>
  ): Promise<Answer<K>> {
    return this.#start(options => {
      this.#route.request(typeof key === 'number' ? { slot: key } : { key }, kind, payload, options)
    })
  }

  #start<K extends RequestKind>(
    request: (options: RequestOptions<K>) => void,
    isMessage = false
  ): Promise<Answer<K>> {
    const run = (meter?: WorkMeter) => this.#run(request, meter)
    return this.#link.charge?.(isMessage, run) ?? run()
  }

  async #run<K extends RequestKind>(
    request: (options: RequestOptions<K>) => void,
    meter: WorkMeter | undefined
  ): Promise<Answer<K>> {
    if (this.#calls >= maxCalls)
      throw new RingsetError('OVERLOADED', `${maxCalls} calls are in progress`)
    const deadlineAtMs = performance.now() + this.#deadlineMs
    this.#calls++
    try {
      await this.#link.ready()
      return await this.#send(request, deadlineAtMs, meter)
    } finally {
      this.#calls--
    }
  }

  #send<K extends RequestKind>(
    request: (options: RequestOptions<K>) => void,
    deadlineAtMs: number,
    meter: WorkMeter | undefined
  ): Promise<Answer<K>> {
    if (this.#link.isClosed()) return Promise.reject(closedError())
    return new Promise((resolve, reject) => {
      request({
        deadlineMs: deadlineAtMs - performance.now(),
        meter,
        onDone: result => {
          if (result instanceof RingsetError) reject(result)
          else resolve(result as unknown as Answer<K>)
        }
      })
    })
  }

  /** One call per slot, because a request is routed and checked by one slot. */
  async #callPerSlot<T>(
    items: readonly string[],
    keys: readonly string[],
    call: (group: string[], key: string) => Promise<T>
  ): Promise<T[]> {
    await this.#link.ready()
    const view = this.#env.table()
    const groups = new Map<number, { readonly key: string; readonly items: string[] }>()
    for (const [i, item] of items.entries()) {
      const key = keys[i]!
      const slot = view.slotOf(key)
      const group = groups.get(slot)
      if (group) group.items.push(item)
      else groups.set(slot, { key, items: [item] })
    }
    return await Promise.all([...groups.values()].map(group => call(group.items, group.key)))
  }
}

/**
 * A client for backends. It contains the routing table and sends requests directly to the routers,
 * without a proxy or a look-up call. After a change of the table or of a leader, a request may need
 * one more hop. Every method rejects with a RingsetError whose `outcome` tells whether the call may
 * have taken effect. It is safe to retry an `append` with the same ids. Besides the codes that it
 * names, each can have INVALID_ARGUMENT, TIMEOUT, CANCELLED and OVERLOADED.
 * @example
 * ```ts
 * const credentialFile = '.ringset/credential'
 * const logic = new LogicClient({ addresses: ['127.0.0.1:7101'], credentialFile })
 * await logic.ready()
 * ```
 */
export class LogicClient extends BackendCalls {
  readonly #links: NodeLinks

  /** Throws INVALID_ARGUMENT, BAD_CREDENTIAL, and CONFIG_INVALID for an unreadable file. */
  constructor(options: LogicClientOptions) {
    const links = new NodeLinks(options)
    super(links)
    this.#links = links
  }

  /** Cost of the calls. `extraHops` counts packets beyond one per request. */
  get counters(): RouteCounters {
    return this.#links.route.counters
  }

  /** Epoch of the routing table in use; 0: no table yet. */
  get tableEpoch(): number {
    return this.#links.env.table().epoch
  }

  /**
   * Resolves when the first routing table has arrived. Calls wait for it automatically. Rejects
   * immediately when no address can work (UNAUTHENTICATED, WRONG_PORT …), otherwise after
   * `deadlineMs` (UNREACHABLE, NO_TABLE), and with CANCELLED when the client is closed.
   */
  async ready(): Promise<void> {
    await this.#links.connected()
  }

  /**
   * The route of a user by the client's own table. It sends no request, so it may be outdated.
   * Rejects like `ready`.
   * @throws BAD_UID
   */
  async route(uid: string): Promise<UserRoute> {
    rules.uid(uid, 'route.uid')
    await this.#links.ready()
    const view = this.#links.env.table()
    const slot = view.slotOf(uid)
    const { setId, slotEpoch } = view.owner(slot)!
    const leaderId = this.#links.route.leaderOf(setId)
    const leader = view.set(setId)?.routers.find(({ replicaId }) => replicaId === leaderId)
    return { epoch: view.epoch, slot, slotEpoch, set: setId, leader: leader?.nodeId }
  }

  /** Adds a listener, and returns a function that removes it. */
  on<E extends keyof LogicClientEvents>(
    event: E,
    listener: (value: LogicClientEvents[E]) => unknown
  ): () => void {
    if (event !== 'table') throw rules.invalid('on.event', "'table'", event)
    if (typeof listener !== 'function') throw rules.invalid('on.listener', 'a function', listener)
    return this.#links.events.on(event, listener)
  }

  /** The tenants of the cluster, sorted by their prefixes. Rejects like `ready`. */
  async tenants(): Promise<readonly Tenant[]> {
    await this.#links.ready()
    return this.#links.env.table().table!.tenants
  }

  /**
   * Makes this client an instance that runs handlers for the requests of users: see
   * docs/build/handlers.md. Resolves when the gateways have accepted it. Call it once.
   * @throws API_KEY_INVALID, API_KEY_EXPIRED, SCOPE_MISSING, UNREACHABLE
   * @example
   * ```ts
   * await logic.serve({ 'orders.list': ({ uid }) => [`an order of ${uid}`] })
   * ```
   */
  serve(handlers: Readonly<Record<string, Handler>>, options: ServeOptions = {}): Promise<void> {
    return this.#links.serve(handlers, options)
  }

  /**
   * Ends all calls with CANCELLED and closes the links. An instance first takes no more requests,
   * and waits up to 60 s for its running handlers.
   */
  async close(): Promise<void> {
    const drained = this.#links.drain()
    if (drained !== undefined) await drained
    this.stopSending()
    await this.#links.close()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }
}

/** Gives the changes of a group the same ids in each sequence of calls with this key. */
export function changeIds(key: string | undefined): (kind: GroupKind) => { id?: number } {
  let changes = 0
  return kind =>
    key === undefined || kind !== 'GROUP_CHANGE'
      ? {}
      : { id: idOfKey(`${changes++}/${key}`) % 2 ** 48 }
}

function orderByKeys<T>(
  keys: readonly string[],
  found: readonly T[],
  keyOf: (item: T) => string
): T[] {
  const byKey = new Map(found.map(item => [keyOf(item), item]))
  if (!keys.every(key => byKey.has(key)))
    throw new RingsetError('BAD_PACKET', 'the answer is incomplete')
  return keys.map(key => byKey.get(key)!)
}
