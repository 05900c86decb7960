import { RingsetError } from '@ringset/base'
import { isBotUid, parseSession } from '@ringset/protocol'
import * as rules from '@ringset/protocol/arguments'
import {
  type AnyUserChange,
  afterEffect,
  type Cursor,
  hardLimits,
  type PayloadOf,
  type Route
} from '@ringset/protocol/packets'
import {
  type BackendMessage,
  HistoryReads,
  OrderedAppends,
  type RouteCounters,
  UserChanges
} from '@ringset/route-client'
import { slotTotal, type Tenant } from '@ringset/routing-table'
import type { ConversationId, History, Sent } from '../client/api.ts'
import { callOptions, sessionOf } from '../client/client-arguments.ts'
import type { ReadPage } from '../client/conversations/page-before.ts'
import { readHistory } from '../client/conversations/read-history.ts'
import { exchangeRetention } from '../client/conversations/retention.ts'
import { orAsVisitor, type ReadResults, searchMessages } from '../client/conversations/search.ts'
import type { Group } from '../client/groups/group-api.ts'
import type {
  CallOptions,
  Patch,
  Retention,
  RetentionPolicy,
  SearchOptions,
  SearchPage,
  SearchRange,
  StorageUsage
} from '../client/message-api.ts'
import type { RoomSent } from '../client/rooms/room-api.ts'
import { roomName } from '../client/rooms/room-arguments.ts'
import { duplicateOf } from '../client/sending/duplicate.ts'
import {
  AppendIdentity,
  type AppendOptions,
  type EditOptions,
  idScopeOf,
  type ReactionOptions,
  type RecallOptions
} from './append.ts'
import * as rooms from './backend-rooms.ts'
import { type AppendAllOptions, type AppendStream, appendStream } from './calls/append-stream.ts'
import { backendGroup, type GroupOptions } from './calls/backend-group.ts'
import { type ItemResult, readBatch } from './calls/batches.ts'
import {
  type Answer,
  type BackendCallOptions,
  type BackendLink,
  type Call,
  CallPath,
  closedError
} from './calls/call.ts'
import { freshId48 } from './fresh-ids.ts'
import type { Handler, ServeOptions } from './handlers/handler-api.ts'
import type { LogicClientEvents } from './known-nodes.ts'
import { type LogicClientOptions, NodeLinks } from './node-links.ts'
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

export interface UserRoutes {
  readonly uid: string
  readonly routes: readonly Route[]
  /** Milliseconds since 1970; 0 if the user is not banned. */
  readonly bannedSinceMs: number
}

/** Where a logic client sends the requests for a user. */
export interface UserRoute {
  /** The epoch of the client's routing table. */
  readonly epoch: number
  readonly slot: number
  /** The epoch at which the set acquired the slot. */
  readonly slotEpoch: number
  readonly set: string
  /** The node that hosts the set's last known leader. */
  readonly leader: string | undefined
}

const historyFields = rules.fields({
  uid: rules.uid,
  from: rules.integer(0),
  limit: rules.integer(1, hardLimits.listItems)
})
const routingKeyOf = (session: string): string => parseSession(session).routingKey
const sessionList = rules.list(rules.session, 0, hardLimits.listItems)
const uidList = rules.list(rules.uid, 0, hardLimits.listItems)
const eventName = rules.oneOf<keyof LogicClientEvents>(['table', 'leader', 'link'])
const sequenceFields = rules.fields({
  name: rules.text(hardLimits.nameBytes),
  count: rules.integer(1, 1_000_000)
})

/** The calls of `LogicClient`. A node makes them through its own links. */
export class BackendCalls {
  readonly #link: BackendLink
  protected readonly path: CallPath
  readonly #history: HistoryReads
  readonly #users: UserChanges
  readonly #identity = new AppendIdentity()
  readonly #appends: OrderedAppends
  readonly #closing = new AbortController()
  /** @internal Record access for this package's services, which store their data in records. */
  readonly recordPort: Pick<UserDataCalls, 'call'> & { wallMs(): number } = {
    call: (...request) => this.path.run('records', undefined, call => call.request(...request)),
    wallMs: Date.now
  }

  constructor(link: BackendLink) {
    const { env, route } = link
    this.#link = link
    this.path = new CallPath(link)
    this.#history = new HistoryReads(env, route)
    this.#appends = new OrderedAppends(env, route, freshId48())
    this.#users = new UserChanges(env, route)
  }

  /**
   * Adds a message to a session on behalf of a user. Each call sends a new message, unless it has
   * an identity (`AppendOptions.key` or `clientMsgId`). The messages to one session are stored in
   * call order, even if the calls are not awaited.
   * @throws BAD_UID, BODY_TOO_LARGE, GROUP_NOT_FOUND, NOT_MEMBER, MESSAGE_ID_REUSED,
   * DUPLICATE_EXPIRED, TOO_MANY_KEYS
   * @example
   * ```ts
   * await logic.append({ uid: 'shop', to: 'ann', body: 'Shipped', key: 'order-17-shipped' })
   * ```
   */
  append(message: AppendOptions, options?: BackendCallOptions): Promise<Sent> {
    return this.path.run('append', options, call =>
      this.#store(call, this.#identity.message(message))
    )
  }

  /**
   * Appends any number of messages with bounded memory, and yields their results in order. It reads
   * `readAhead` messages ahead. After yielding a result with an `error`, the iteration throws
   * that error; resending from that message keeps each session in order. Leaving the loop stops
   * sending. After an abort or `close`, the iteration throws CANCELLED.
   * @example
   * ```ts
   * const messages = ['ann', 'bob'].map(to => ({ uid: 'shop', to, body: 'Sale', key: 'sale-7' }))
   * await logic.appendAll(messages)
   * ```
   */
  appendAll(
    messages: Iterable<AppendOptions> | AsyncIterable<AppendOptions>,
    options: AppendAllOptions = {}
  ): AppendStream {
    return appendStream(messages, options, this.#closing.signal, (given, options, onFailure) => {
      const message = this.#identity.message(given)
      return this.path.run('append', options, call => {
        call.onFailure = onFailure
        return this.#store(call, message)
      })
    })
  }

  /**
   * Replaces a message's content.
   * @throws MESSAGE_NOT_FOUND, NOT_AUTHOR, MESSAGE_RECALLED, BODY_TOO_LARGE
   */
  edit(change: EditOptions, options?: BackendCallOptions): Promise<void> {
    return this.#amend('edit', change, options)
  }

  /**
   * Erases a message for all members.
   * @throws MESSAGE_NOT_FOUND, NOT_AUTHOR
   */
  recall(change: RecallOptions, options?: BackendCallOptions): Promise<void> {
    return this.#amend('recall', change, options)
  }

  /** Adds a member's reaction. Rejects with MESSAGE_NOT_FOUND and TOO_MANY_REACTIONS. */
  react(change: ReactionOptions, options?: BackendCallOptions): Promise<void> {
    return this.#amend('react', change, options)
  }

  /** Removes a member's reaction. Rejects with MESSAGE_NOT_FOUND. */
  unreact(change: ReactionOptions, options?: BackendCallOptions): Promise<void> {
    return this.#amend('unreact', change, options)
  }

  async #amend(
    kind: Parameters<AppendIdentity['amendment']>[0],
    change: RecallOptions,
    options: BackendCallOptions | undefined
  ): Promise<void> {
    await this.path.run(kind, options, call =>
      this.#store(call, this.#identity.amendment(kind, change))
    )
  }

  async #store(call: Call, message: BackendMessage): Promise<Sent> {
    const { session } = message
    try {
      const answer = await call.start<'APPEND'>(
        [routingKeyOf(session)],
        options => this.#appends.append(message, options),
        true
      )
      const { msgid, atMs } = answer
      return { session, msgid, atMs, ...duplicateOf(answer, idScopeOf(message)) }
    } catch (error) {
      const code = error instanceof RingsetError && (error.facts.reason ?? error.code)
      // Unless the caller chose the id, only a clone of this process can have used a higher id.
      if (code === 'DUPLICATE_EXPIRED' && message.minWindow === undefined) {
        this.#identity.renew()
        this.#appends.renew(freshId48())
      }
      throw error
    }
  }

  /**
   * Returns a group handle that acts as the user `uid`, or with full permissions if `uid` is
   * omitted. `join` and `leave` need a user. With `key`, the same sequence of changes takes effect
   * once, even if several processes make it, and a different sequence rejects with
   * MESSAGE_ID_REUSED. Throws BAD_SESSION.
   *
   * The role of `uid` applies, but the `permissions` section does not, because a back end is
   * trusted. A group that the handle creates counts as a back end's.
   */
  group(name: string, options: GroupOptions = {}): Group {
    return backendGroup(this.#link, this.path, name, options)
  }

  /**
   * Returns a session's retention policy.
   * @throws BAD_SESSION
   */
  retention(session: string, options?: BackendCallOptions): Promise<Retention> {
    return this.path.run('retention', options, call => this.#retention(call, session))
  }

  /**
   * Like `Client.setRetention`, but works even where users are not allowed to.
   * @throws BAD_SESSION, CONVERSATION_EMPTY, GROUP_NOT_FOUND, TOO_MANY_TIMERS
   */
  setRetention(
    session: string,
    policy: Patch<RetentionPolicy>,
    options?: BackendCallOptions
  ): Promise<Retention> {
    return this.path.run('setRetention', options, call =>
      this.#retention(call, session, policy ?? {})
    )
  }

  /**
   * Returns a user's storage usage on the routers, and the quota.
   * @throws BAD_UID
   */
  storage(uid: string, options?: BackendCallOptions): Promise<StorageUsage> {
    return this.path.run('storage', options, call =>
      call.request(rules.uid(uid, 'storage.uid'), 'STORAGE', { uid })
    )
  }

  #retention(call: Call, session: string, policy?: Patch<RetentionPolicy>): Promise<Retention> {
    const key = routingKeyOf(rules.session(session, 'retention.session'))
    return exchangeRetention(
      change => call.request(key, 'RETENTION', { uid: '', session, ...change }),
      policy
    )
  }

  /**
   * Returns each session's newest msgid, or 0 for a session without messages. A session whose set
   * does not answer has an `error` instead.
   * @throws BAD_SESSION
   */
  latest(
    sessions: readonly string[],
    options?: BackendCallOptions
  ): Promise<ItemResult<Cursor, 'session'>[]> {
    return this.path.run('latest', options, call =>
      readBatch(call, sessionList(sessions, 'latest.sessions'), {
        field: 'session',
        keyOf: routingKeyOf,
        read: async (key, sessions, spansSlots) =>
          (await call.request(key, 'LATEST', { sessions }, spansSlots)).cursors
      })
    )
  }

  /**
   * Returns the connections of each user's devices. A user whose set does not answer has an `error`
   * instead.
   * @throws BAD_UID
   */
  lookup(
    uids: readonly string[],
    options?: BackendCallOptions
  ): Promise<ItemResult<UserRoutes, 'uid'>[]> {
    return this.path.run('lookup', options, call =>
      readBatch(call, uidList(uids, 'lookup.uids'), {
        field: 'uid',
        keyOf: uid => uid,
        read: async (key, uids, spansSlots) => {
          const { users } = await call.request(key, 'LOOKUP', { uids }, spansSlots)
          return users.map(({ uid, routes, bannedSinceMs }) => ({ uid, routes, bannedSinceMs }))
        }
      })
    )
  }

  /**
   * Closes all connections of a user, who may reconnect. Returns the count.
   * @throws BAD_UID, USER_CHANGED
   */
  kick(uid: string, options?: BackendCallOptions): Promise<number> {
    return this.path.run('kick', options, async call => {
      return (await this.#changeUser(call, uid, 'kick')).connections
    })
  }

  /**
   * Closes all connections of a user with SIGNED_OUT, and revokes the tokens and renewal secrets
   * issued so far. The user can sign in again. Returns the number of connections. For a bot, use
   * `SignOutUser` of the server API.
   * @throws BAD_UID, USER_CHANGED
   */
  signOut(uid: string, options?: BackendCallOptions): Promise<number> {
    return this.path.run('signOut', options, async call => {
      if (isBotUid(rules.uid(uid, 'signOut.uid'))) {
        throw rules.invalid(
          'signOut.uid',
          "a user, not a bot (only the server API can revoke a bot's key)",
          uid
        )
      }
      return (await this.#changeUser(call, uid, 'sign-out')).connections
    })
  }

  /**
   * Like `signOut`, and rejects new connections with BANNED until `unban`. Returns false when
   * the user was already banned. `append` and `history` on behalf of the user still work.
   * @throws BAD_UID, USER_CHANGED
   */
  ban(uid: string, options?: BackendCallOptions): Promise<boolean> {
    return this.path.run('ban', options, async call => {
      return (await this.#changeUser(call, uid, 'ban')).changed
    })
  }

  /**
   * Lifts a user's ban. Returns false when the user was not banned.
   * @throws BAD_UID, USER_CHANGED, UID_RETIRED
   */
  unban(uid: string, options?: BackendCallOptions): Promise<boolean> {
    return this.path.run('unban', options, async call => {
      return (await this.#changeUser(call, uid, 'unban')).changed
    })
  }

  /**
   * Returns a session's messages that the member `uid` may read, starting at msgid `from`. If
   * `stale` is set, the session's home set did not respond, and the newest messages may be missing.
   * @throws BAD_UID, NOT_MEMBER, ARCHIVE_UNAVAILABLE
   */
  history(
    uid: string,
    to: ConversationId,
    from: number,
    limit: number,
    options?: BackendCallOptions
  ): Promise<History> {
    return this.path.run('history', options, call =>
      this.#readHistory(call, uid, to, historyFields({ uid, from, limit }, 'history'))
    )
  }

  /**
   * Like `history`, but returns the newest `limit` messages before the msgid `before`.
   * @throws BAD_UID, NOT_MEMBER, ARCHIVE_UNAVAILABLE
   */
  historyBefore(
    uid: string,
    to: ConversationId,
    before: number,
    limit: number,
    options?: BackendCallOptions
  ): Promise<History> {
    return this.path.run('historyBefore', options, call => {
      historyFields({ uid, from: before, limit }, 'historyBefore')
      return this.#readHistory(call, uid, to, { before, limit })
    })
  }

  #readHistory(
    call: Call,
    uid: string,
    to: ConversationId,
    range: Parameters<typeof readHistory>[2]
  ): Promise<History> {
    const session = sessionOf(uid, to, 'history.session')
    return readHistory(session, this.pageReader(call, uid, session), range)
  }

  protected pageReader(call: Call, uid: string, session: string): ReadPage {
    return (from, limit) =>
      call.start<'HISTORY_READ'>([routingKeyOf(session), uid], options =>
        this.#history.read({ uid, session, from, limit, copy: false }, options)
      )
  }

  /**
   * Like `Client.search`, in the messages that the user `uid` may read.
   * @param prefix a tenant prefix. Limits the search to conversations whose group name, or both
   *   uids, start with it.
   * @throws BAD_SEARCH, GROUP_NOT_FOUND, NOT_MEMBER
   */
  search(
    uid: string,
    words: string,
    range: Omit<SearchRange, 'openGroups'> = {},
    prefix?: string,
    options?: BackendCallOptions & SearchOptions
  ): Promise<SearchPage> {
    return this.path.run('search', options, call => {
      if (prefix !== undefined) rules.text(32)(prefix, 'search.prefix')
      const read: ReadResults = async request => {
        const own = await call.request(uid, 'SEARCH', { ...request, prefix })
        return await orAsVisitor({ ...request, prefix }, own, (group, open) =>
          call.request(group, 'SEARCH_OPEN', open)
        )
      }
      return searchMessages(read, rules.uid(uid, 'search.uid'), words, range, options?.onProgress)
    })
  }

  /**
   * Exports one page of a user's data, in the format of docs/operate/user-data.md.
   * @param after the `next` cursor from the previous page.
   * @throws BAD_UID, ARCHIVE_UNAVAILABLE
   */
  exportUser(
    uid: string,
    after = '',
    roomSlots?: RoomSlots,
    options?: BackendCallOptions
  ): Promise<ExportPage> {
    return this.path.run('exportUser', options, call =>
      exportPage(this.#userData(call), rules.uid(uid, 'exportUser.uid'), after, roomSlots)
    )
  }

  /**
   * Bans a uid permanently, and begins to erase its messages and settings. The cluster continues in
   * the background, even after a crash: `erasure` shows when it has finished. It cannot be undone.
   * @throws BAD_UID, USER_CHANGED
   */
  eraseUser(uid: string, options?: BackendCallOptions): Promise<Erasure> {
    return this.path.run('eraseUser', options, async call => {
      await beginErasure(this.#userData(call), rules.uid(uid, 'eraseUser.uid'))
      return await readErasure(this.#userData(call), uid).catch(error => {
        throw afterEffect(error, 'data')
      })
    })
  }

  /**
   * Returns the progress of `eraseUser`.
   * @throws BAD_UID
   */
  erasure(uid: string, options?: BackendCallOptions): Promise<Erasure> {
    return this.path.run('erasure', options, call =>
      readErasure(this.#userData(call), rules.uid(uid, 'erasure.uid'))
    )
  }

  /**
   * Sends a message to the listeners of a room, even a read-only one. Calls that are not awaited
   * may be reordered. Rejects with ROOM_BUSY above the room's rate limit.
   */
  publish(message: rooms.PublishOptions, options?: BackendCallOptions): Promise<RoomSent> {
    return this.path.run('publish', options, call => {
      const publication = rooms.publicationOf(message)
      return call.request(publication.room, 'ROOM_PUBLISH', publication)
    })
  }

  /**
   * Changes the settings of a room, and returns them. A lower `keep` deletes messages.
   * @throws BAD_ROOM
   */
  configureRoom(
    room: string,
    change: rooms.RoomChange,
    options?: BackendCallOptions
  ): Promise<rooms.RoomSettings> {
    return this.path.run('configureRoom', options, async call =>
      rooms.roomSettingsOf(
        await call.request(room, 'ROOM_CHANGE', rooms.roomChangeOf(room, change))
      )
    )
  }

  /**
   * Returns a room's settings, listener count and retained messages.
   * @throws BAD_ROOM
   */
  roomInfo(name: string, options?: BackendCallOptions): Promise<rooms.RoomInfo> {
    return this.path.run('roomInfo', options, async call => {
      const room = roomName(name, 'roomInfo.room')
      return rooms.roomInfoOf(room, await call.request(room, 'ROOM_READ', { room }))
    })
  }

  /**
   * Reserves `count` numbers of the named sequence: `first` … `first + count − 1`. Numbers are
   * never reused but may have gaps.
   * @example
   * ```ts
   * const { first } = await logic.sequence('orders', 100)
   * ```
   */
  sequence(name: string, count = 1, options?: BackendCallOptions): Promise<NumberRange> {
    return this.path.run('sequence', options, call =>
      call.request(name, 'SEQUENCE', sequenceFields({ name, count }, 'sequence'))
    )
  }

  /** Stops sending the messages that are queued behind earlier ones. */
  protected stopSending(): void {
    this.#appends.close()
    this.#closing.abort(closedError())
  }

  /** Performs `kick`, `signOut`, `ban` or `unban`, and returns the full result. */
  changeUser(
    uid: string,
    change: AnyUserChange,
    options?: BackendCallOptions
  ): Promise<PayloadOf<'USER_CHANGE_OK'>> {
    return this.path.run('changeUser', options, call => this.#changeUser(call, uid, change))
  }

  #changeUser(call: Call, uid: string, change: AnyUserChange): Promise<Answer<'USER_CHANGE'>> {
    rules.uid(uid, `${change}.uid`)
    return call.start<'USER_CHANGE'>([uid], options => this.#users.change(uid, change, options))
  }

  #userData(call: Call): UserDataCalls {
    return {
      slotCount: () => slotTotal(this.#link.env.table().table!),
      call: (...request) => call.request(...request)
    }
  }
}

/**
 * A client for backends. It holds the routing table and sends requests directly to the routers,
 * without a proxy or a lookup call. After a table or leader change, a request may need one more
 * hop. Every method rejects with a RingsetError whose `outcome` tells whether the call may have
 * taken effect. It is safe to retry an `append` with the same ids. Besides the codes that it lists,
 * each method can fail with INVALID_ARGUMENT, TIMEOUT, CANCELLED and OVERLOADED, and during an
 * outage with SET_UNAVAILABLE and SET_INTERRUPTED. The last argument of every method takes a
 * `signal`, a `timeoutMs` for the whole call, and `waitForSet`.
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

  /** Routing statistics. `extraHops` counts packets beyond one per request. */
  get counters(): RouteCounters {
    return this.#links.route.counters
  }

  /** The epoch of the current routing table, or 0 if none has arrived yet. */
  get tableEpoch(): number {
    return this.#links.env.table().epoch
  }

  /**
   * Resolves when the first routing table has arrived. Calls wait for it automatically. Rejects
   * immediately when no address can work (UNAUTHENTICATED, WRONG_PORT …), otherwise after
   * `deadlineMs` (UNREACHABLE, NO_TABLE), and with CANCELLED when the client is closed.
   */
  ready(options?: BackendCallOptions): Promise<void> {
    return this.path.run('ready', options, call => this.#links.connected(call.leftMs()))
  }

  /**
   * Looks up a user's route in the client's own table. No request is sent, so the result may be
   * outdated. Rejects like `ready`.
   * @throws BAD_UID
   */
  route(uid: string, options?: BackendCallOptions): Promise<UserRoute> {
    return this.path.run('route', options, async call => {
      rules.uid(uid, 'route.uid')
      const view = await call.table()
      const slot = view.slotOf(uid)
      const { setId: set, slotEpoch } = view.owner(slot)!
      return { epoch: view.epoch, slot, slotEpoch, set, leader: this.#links.nodes.leaderOf(set) }
    })
  }

  /** Adds a listener, and returns a function that removes it. */
  on<E extends keyof LogicClientEvents>(
    event: E,
    listener: (value: LogicClientEvents[E]) => unknown
  ): () => void {
    eventName(event, 'on.event')
    if (typeof listener !== 'function') throw rules.invalid('on.listener', 'a function', listener)
    return this.#links.events.on(event, listener)
  }

  /** Returns the cluster's tenants, sorted by prefix. Rejects like `ready`. */
  tenants(options?: BackendCallOptions): Promise<readonly Tenant[]> {
    return this.path.run('tenants', options, async call => (await call.table()).table!.tenants)
  }

  /**
   * Makes this client an instance that runs handlers for user requests: see docs/build/handlers.md.
   * Resolves when the gateways have accepted it. Call it once.
   * @throws API_KEY_INVALID, API_KEY_EXPIRED, API_KEY_SUSPENDED, SCOPE_MISSING, UNREACHABLE
   * @example
   * ```ts
   * await logic.serve({ 'orders.list': ({ uid }) => [`an order of ${uid}`] })
   * ```
   */
  serve(
    handlers: Readonly<Record<string, Handler>>,
    settings: ServeOptions = {},
    options?: BackendCallOptions
  ): Promise<void> {
    return this.path.run('serve', options, call => this.#links.serve(handlers, settings, call))
  }

  /**
   * Rejects all calls with CANCELLED and closes the links. An instance first stops accepting
   * requests, and waits for its running handlers until `signal` or `timeoutMs` (default 60 s).
   */
  async close(options: CallOptions = {}): Promise<void> {
    const drained = this.#links.drain(callOptions(options, 'close.options'))
    if (drained !== undefined) await drained
    this.stopSending()
    await this.#links.close()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }
}
