/// <reference lib="esnext.disposable" preserve="true" />

import type { Log, RingsetError } from '@ringset/base'
import type { DeviceClass } from '@ringset/protocol'
import type { Body } from '@ringset/protocol/content'
import type { Conversation } from './conversations/conversation-api.ts'
import type { GroupEvent } from './groups/group-api.ts'
import type { InboxOptions, LiveInbox } from './live/inbox-api.ts'
import type { ConversationCalls } from './live/live-api.ts'
import type {
  AckableDelivery,
  CallOptions,
  ConversationId,
  ConversationRange,
  Delivery,
  Disappearance,
  Expiry,
  FollowedThread,
  Message,
  MessageUpdate,
  OutgoingMessage,
  OutgoingStatus,
  Recipient,
  SendOptions,
  Sent,
  UnreadTotals
} from './message-api.ts'
import type { Room } from './rooms/room-api.ts'
import type { ClientStore } from './store/store.ts'

export type {
  Attachment,
  Body,
  Content,
  FieldValue,
  LinkPreview,
  MediaDetails,
  MessageType,
  Thumbnail
} from '@ringset/protocol/content'
export type * from './message-api.ts'

/**
 * The connection state. `connecting` includes the time between attempts. `closed` is final:
 * `close()` was called, or the client cannot continue.
 */
export type ConnectionState = 'connecting' | 'connected' | 'closed'

export interface ConnectionStatus {
  readonly state: ConnectionState
  /** Why the last attempt failed, the connection ended, or the client is closed. */
  readonly error: RingsetError | undefined
  /** After the error DEVICE_REPLACED: the device whose connection has replaced this one. */
  readonly replacedBy?: { readonly deviceId: string; readonly class: DeviceClass } | undefined
}

/** The last message that a member has received or read in a session. */
export interface Position {
  readonly session: string
  readonly uid: string
  readonly msgid: number
}

/** A short-lived notice from another member, such as `typing`. It is not stored and can be lost. */
export interface Signal {
  readonly session: string
  readonly from: string
  readonly name: string
  /** A part of a streamed message. `Bots.watchStreams` joins them. */
  readonly piece?:
    | {
        readonly id: string
        readonly offset: number
        readonly text?: string | undefined
        readonly thread?: number | undefined
      }
    | undefined
}

/**
 * A user's presence. `online` is also false for users who hide their presence, or who have never
 * messaged this user.
 */
export interface Presence {
  readonly uid: string
  readonly online: boolean
}

export type { Conversation }

/** The events of a client, and the value that a listener receives. */
export interface ClientEvents {
  /**
   * A message in any of the user's sessions, delivered in session order. It is processed when all
   * listeners have returned and their promises have resolved. After an exception or a rejection the
   * listener is called again with the same message, first after 1 s, then with growing delays of up
   * to a minute. The session waits meanwhile.
   */
  message: Delivery
  /**
   * A new message from another user. Among several tabs of a browser, only one emits this event, so
   * it is the place for sounds and notifications. It omits blocked users, and whatever the
   * conversation's notification level excludes. Replies in a thread notify only its followers.
   */
  notify: Message
  /** All threads that the user follows: once after a listener is added, and after each change. */
  threads: readonly FollowedThread[]
  /** An edit, a recall, a reaction or a pin, in session order. */
  update: MessageUpdate
  /** A change to one of the user's groups, in session order. */
  membership: GroupEvent
  /**
   * Emitted when messages have expired. An application that stores messages should delete them too.
   */
  expiry: Expiry
  /**
   * Emitted when messages have disappeared. An application that stores messages should delete them
   * too.
   */
  disappearance: Disappearance
  /**
   * Emitted when a `passive` client skips a range of messages. These may have edited or removed
   * earlier messages, so an application that stores messages should reload them.
   */
  skip: { readonly session: string; readonly first: number; readonly last: number }
  /**
   * Emitted for messages that were deleted, cleared or archived before the device fetched them.
   * `history` returns those that still exist.
   */
  gap: { readonly session: string; readonly first: number; readonly last: number }
  state: ConnectionStatus
  /**
   * Emitted when the cluster's history has changed. Reload whatever the application displays.
   * `restored`: it was restored from a backup or from copies of its folders, and may lack the
   * newest messages; the device receives all new ones, and none twice. Otherwise it was recreated:
   * the earlier messages are gone, and the msgids of all sessions start over. `restoredToMs`: see
   * `LostHistory`.
   */
  reset: { readonly restored: boolean; readonly restoredToMs?: number | undefined }
  /** Emitted when `StoredState.lost` changes. */
  lost: LostHistory | undefined
  /**
   * Emitted when the store starts failing, or recovers (`error` is then undefined). See
   * `storeError`.
   */
  storage: { readonly error: RingsetError | undefined }
  /** Emitted when a message from this client is queued, sent, refused or discarded. */
  outgoing: OutgoingStatus
  /**
   * Emitted when this user reads a session on any device, or another member of at most ten does.
   */
  read: Position
  /** Emitted when another member's device has received all messages up to this msgid. */
  delivered: Position
  signal: Signal
  /** The presence of a user passed to `watchPresence`, initially and after each change. */
  presence: Presence
  /**
   * Whether the contacts of this user see when the user is online. Emitted initially and after each
   * change. A change made on another device is reported within 30 s.
   */
  visibility: { readonly visible: boolean }
  /**
   * Emitted when a listed conversation changes, or when any conversation gets a new message.
   * Changes during an outage or without a connection are reported afterwards.
   */
  conversation: Conversation
  /**
   * Emitted when a listed conversation leaves the list: its group was deleted, or the user has left
   * the group and keeps nothing of it. Remove whatever the application shows or stores of it.
   */
  unlisted: { readonly session: string }
}

/** A message for `sendAll`. */
export type Draft = Recipient & {
  readonly body: Body
  readonly key?: string | undefined
  readonly type?: SendOptions['type']
}

/** The result of one message of `sendAll`. */
export type DraftResult =
  | { readonly draft: Draft; readonly sent: Sent; readonly error?: undefined }
  | { readonly draft: Draft; readonly sent?: undefined; readonly error: RingsetError }

/** Which messages of a session to read. `limit`: default 100, at most 1,000. */
export type HistoryRange =
  | { readonly newest: number }
  /** The newest messages before this msgid. */
  | { readonly before: number; readonly limit?: number | undefined }
  /** The oldest messages from this msgid on. */
  | { readonly from: number; readonly limit?: number | undefined }
  /** The oldest messages from this time on. It needs about 20 requests for a million messages. */
  | { readonly sinceMs: number; readonly limit?: number | undefined }

/** Messages of a session, oldest first. The range includes every message that the user may read. */
export interface History {
  /** The oldest and the newest stored msgid; 0 for a session without messages. */
  readonly first: number
  readonly latest: number
  /** The messages. There may be fewer than requested if they do not fit in one response. */
  readonly messages: readonly Message[]
  /** The group changes in the same range. They do not count towards the limit. */
  readonly events: readonly GroupEvent[]
  /**
   * True if the session's home set did not respond and the messages came from a copy. The newest
   * messages may be missing.
   */
  readonly stale: boolean
}

/** A page of conversations. Pinned conversations come first, then the most recently active. */
export interface ConversationPage {
  readonly items: readonly Conversation[]
  /** What is unread in all conversations that match `prefix`, not only on this page. */
  readonly totals?: UnreadTotals
  /** The cursor for the next page; undefined on the last page. */
  readonly next: string | undefined
}

/** The data lost from a damaged store, not counting cached server data. */
export interface StoreDamage {
  /** Whether the user has to sign in again. */
  readonly lostSignIn: boolean
  /** The number of unsent messages that are lost; undefined if it is unknown. */
  readonly lostUnsent: number | undefined
}

/** The messages that the server lost in a restore or recovery, and that this device still has. */
export interface LostHistory {
  /** The time of the backup, in ms since 1970; undefined if no backup was restored. */
  readonly restoredToMs: number | undefined
  /**
   * The lost messages by conversation, oldest first. They are read-only: their msgids may name
   * other messages now, and their attachments are gone. Timers, leaving a group and a revoked
   * sign-in delete them.
   */
  readonly messages: readonly Message[]
  /** False while the client is still comparing its copies with the server. */
  readonly isComplete: boolean
  /** Deletes these messages, and this notice, from the device. */
  discard(): void
}

/** The data that a device can display while offline: see the option `messageStoreBytes`. */
export interface StoredState {
  /** The stored conversations, in the order in which `Client.conversations` lists them. */
  readonly conversations: readonly Conversation[]
  /** The followed threads. `message` is the root, if the device has it. */
  readonly threads: readonly (FollowedThread & { readonly message: Message | undefined })[]
  /** The users whom this user has blocked. */
  readonly blocked: readonly string[]
  /** Set after a `reset` with `restored`, until the application discards it. */
  readonly lost?: LostHistory | undefined
}

/** A connect token, or a function that fetches a new one. Each call times out after 30 s. */
export type TokenSource = string | (() => string | Promise<string>)

/**
 * When a client uses long polling. With `fallback`, it does so only while WebSocket does not work.
 */
export type PollingMode = 'fallback' | 'always' | 'never'

/**
 * Credentials for signing in at the entry point, or a token from the application's own service.
 * Without a password or a credential, the session from an earlier run is resumed.
 */
export type Credentials =
  | {
      /** The user name. In browsers, it also selects the store. */
      readonly user: string
      readonly password?: string | undefined
      /** An alternative to a password that the entry point accepts, such as a JWT. */
      readonly credential?: TokenSource | undefined
      /** The renewal secret of a sign-in that was started with `Onboarding`. */
      readonly renewal?: string | undefined
      /**
       * The name shown in the user's device list, at most 64 characters. Default: browser and
       * system.
       */
      readonly deviceName?: string | undefined
      /**
       * A random secret of 16 to 128 characters, by which entry points recognize this device during
       * a password-guessing attack. By default, the client keeps one in its store.
       */
      readonly deviceKey?: string | undefined
    }
  | { readonly uid: string; readonly token: TokenSource }

/** Options of a client except its credentials. */
export interface ClientSettings {
  /**
   * URL of the HTTP entry point, which signs users in and selects gateways. It may have a path. In
   * browsers it may be relative to the page, and the default is the page's origin. With several
   * URLs, the next one is used when one does not respond.
   */
  readonly entry?: string | readonly string[] | undefined
  /**
   * Gateways, such as `tcp://host:port` or `wss://host/path`. Without `entry`, at least one is
   * required. With `entry`, they are used if it does not respond.
   */
  readonly addresses?: readonly string[] | undefined
  /** Addresses of relays to connect through, best first. Default: those that `entry` assigns. */
  readonly relays?: readonly string[] | undefined
  /** When a `ws://` or `wss://` address is reached by HTTP long polling. Default: `fallback`. */
  readonly polling?: PollingMode | undefined
  /** Default: `web` in browsers, else `bot`. */
  readonly class?: DeviceClass | undefined
  /** Name of this installation. Default: the name in the store, or else a random one. */
  readonly deviceId?: string | undefined
  /**
   * Keeps cursors and unsent messages across restarts: the name of an IndexedDB database in
   * browsers (default: one per user), the path of a file in Node (default: none), a custom store,
   * or `false`.
   */
  readonly store?: string | false | ClientStore | undefined
  /**
   * The former addresses of this server, oldest first. Without them, `connect` rejects with
   * STORE_OF_OTHER_SERVER for a store that was used with another `entry`. The default store is
   * named after the first one.
   */
  readonly movedFrom?: readonly string[] | undefined
  /**
   * Keeps unsent messages in the store, and sends them after a restart. `send` then has no timeout
   * by default. Default: only in browsers.
   */
  readonly keepUnsent?: boolean | undefined
  /**
   * Keeps the listed conversations and their newest messages in the store, up to this size, so that
   * `stored` and open conversations can show them offline. All of them are also in memory. Default:
   * 0, which deletes those from an earlier run.
   */
  readonly messageStoreBytes?: number | undefined
  /**
   * Where a new device begins: `oldest` delivers all stored messages, `newest` only those after the
   * first connection. Default: `newest` in browsers, else `oldest`.
   */
  readonly startAt?: 'oldest' | 'newest' | undefined
  /**
   * For a group that has had more than 5,000 members, the client gets all messages only while its
   * `conversation` is open, or its level is `all` and `notify` has a listener. Otherwise it gets
   * mentions immediately, and the unread count and the preview every few seconds. Joins, leaves and
   * reactions of others arrive as counts. Default: false, each message is delivered.
   */
  readonly passive?: boolean | undefined
  /**
   * The room that this client will mainly listen to. The entry point places its listeners on few
   * gateways. Default: the first room that is joined at the time of the sign-in.
   */
  readonly room?: string | undefined
  /** Default: warnings and errors go to the console or become warnings of the Node process. */
  readonly log?: Log | undefined
}

export type ClientOptions = Credentials & ClientSettings

export type HttpMethod = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'

/** The part of the standard `fetch` that the SDK uses. */
export type Fetch = (url: string, init?: RequestInit) => Promise<Response>

export type HttpSender = (
  url: string,
  authorization: string
) => Promise<{
  readonly status: number
  readonly text: string
  /** The `Retry-After` header. */
  readonly retryAfter?: string | null
}>

/** Options of a request to the entry point. `timeoutMs` applies per attempt (default 10 s). */
export interface RequestOptions extends CallOptions {
  /** Undefined values are omitted. */
  readonly query?: Readonly<Record<string, string | number | boolean | undefined>> | undefined
  /** Sent as JSON, except a `Blob`, which is sent as it is with its type. */
  readonly body?: unknown
  /**
   * Whether the request may be retried after a lost response. Default: true, except for POST and
   * PATCH.
   */
  readonly idempotent?: boolean | undefined
  /** In a browser, the request continues after its page is closed. Default: false. */
  readonly keepalive?: boolean | undefined
  /** Makes the request instead of `fetch`, for example to report progress. It has no timeout. */
  readonly send?: HttpSender | undefined
}

/** Options of a request to a handler. `timeoutMs`: default 10 s, at most 60 s. */
export interface HandlerRequestOptions extends CallOptions {
  /**
   * An idempotency key of up to 255 bytes. With it, the request is retried if its instance fails,
   * and another call with this key gets the same result. Without a key, the request is never
   * delivered to a handler twice.
   */
  readonly key?: string | undefined
}

/** The part of a client that calls the entry point's services. It needs no connection. */
export interface EntryClient {
  /**
   * Sends a request as this user, and resolves with the JSON of the response. `path` is below
   * `/v1/`. Renews an expired token, and tries the next entry point after a failure. Rejects with
   * the code of the response, with NO_ENTRY_POINT, or with TIMEOUT if the request may have had an
   * effect.
   */
  request<T = unknown>(method: HttpMethod, path: string, options?: RequestOptions): Promise<T>

  /** The URL of the entry point that is in use; undefined if the client has none. */
  readonly entry: string | undefined

  /** In Node, a `fetch` through the proxy or the agent of this client. `Files` uses it. */
  readonly fetch?: Fetch | undefined
}

/**
 * A client for one device of one user. It stays connected, sends each message once, and delivers
 * each message once and in order. Calls reject with a `RingsetError`. Besides the codes that it
 * lists, each call can fail with INVALID_ARGUMENT, TIMEOUT, CANCELLED, OVERLOADED and RATE_LIMITED,
 * and CLIENT_CLOSED after `close`.
 */
export interface BasicClient extends ConversationCalls, EntryClient, AsyncDisposable {
  /** See `EntryClient`. */
  request<T = unknown>(method: HttpMethod, path: string, options?: RequestOptions): Promise<T>
  /**
   * Calls an operator-supplied handler over the connection, and resolves with its result. `data`
   * and the result are sent as JSON. See docs/build/handlers.md.
   * @throws HANDLER_REFUSED with the handler's code in `facts.reason`, NO_HANDLER, HANDLER_FAILED,
   * HANDLER_LOST, HANDLER_CRASHED, IDEMPOTENCY_KEY_REUSED, BODY_TOO_LARGE, REQUEST_TOO_LARGE
   * @example
   * ```ts
   * await client.request('orders.cancel', { order: 17 }, { key: 'cancel-17' })
   * ```
   */
  request<T = unknown>(name: string, data?: unknown, options?: HandlerRequestOptions): Promise<T>

  /** Empty until the first sign-in with `user` and `password` has succeeded. */
  readonly uid: string
  readonly deviceId: string
  readonly status: ConnectionStatus
  /** Address of the connected gateway. */
  readonly gateway: string | undefined
  /** Address of the relay between this client and that gateway, if there is one. */
  readonly relay: string | undefined
  /**
   * Whether the connection uses HTTP long polling. False in a tab that uses another tab's
   * connection.
   */
  readonly isPolling: boolean
  /**
   * Size of the largest body that the cluster accepts (`limits.bodyBytes`). Before the first
   * connection, the largest size that any cluster accepts.
   */
  readonly bodyLimitBytes: number
  /** How long a user may edit and recall a message. Undefined if unlimited or not known yet. */
  readonly editWindowMs: number | undefined
  /** Counts of the user's own messages that conversations show as `waiting` and `failed`. */
  readonly unsentCounts: { readonly waiting: number; readonly failed: number }
  /**
   * The messages that conversations show as `failed`. With `keepUnsent`, those that were sent by a
   * `LiveConversation` remain after a restart, until they are resent or discarded.
   */
  readonly failed: readonly OutgoingMessage[]
  /** Messages without an acknowledgement, oldest first, including those from an earlier run. */
  readonly outgoing: readonly OutgoingMessage[]
  /**
   * Defined while the store is failing, for example because the browser blocks it or its quota is
   * used up. The client then continues in memory: a reload loses unsent messages and the sign-in.
   */
  readonly storeError: RingsetError | undefined
  /** Defined if `connect` has found the store damaged, and has repaired it. */
  readonly storeDamage: StoreDamage | undefined

  /**
   * Resolves after the first connection. The client then reconnects automatically. Rejects and
   * closes the client when it is refused, or after `timeoutMs` (default 30 s, or 2 minutes with a
   * password).
   * @throws SIGN_IN_REFUSED, SECOND_FACTOR_REQUIRED, BAD_TOKEN, BANNED, NO_ENTRY_POINT, NO_GATEWAY
   */
  connect(options?: CallOptions): Promise<void>

  /**
   * Tries to connect immediately, without the delay after a failed attempt. If the client is
   * connected, it checks the connection.
   */
  reconnect(): void

  /**
   * Adds a listener and returns a function that removes it. `signal` removes it too. Without any
   * `message` listener or `messages()` loop, messages wait.
   * @example
   * ```ts
   * const stop = client.on('message', ({ from, text }) => console.log(from, text))
   * ```
   */
  on<E extends keyof ClientEvents>(
    event: E,
    listener: (value: ClientEvents[E]) => unknown,
    options?: { readonly signal?: AbortSignal | undefined }
  ): () => void

  /**
   * The messages of the `message` event, to be acknowledged one by one. The loop ends when the
   * client is closed, and throws the error if there was one, such as KICKED.
   * @example
   * ```ts
   * for await (const message of client.messages()) {
   *   await save(message)
   *   message.ack()
   * }
   * ```
   */
  messages(options?: {
    readonly signal?: AbortSignal | undefined
  }): AsyncIterableIterator<AckableDelivery>

  /**
   * Sends a message, and resolves when a majority of the replicas in its home set have stored it.
   * Waits for a connection and retries across reconnects. `outcome` of the error tells whether the
   * message may have been sent (TIMEOUT, CANCELLED) or definitely was not (FORBIDDEN,
   * BODY_TOO_LARGE …).
   * @throws BODY_TOO_LARGE, MESSAGE_REFUSED, HOOK_FAILED, USER_UNKNOWN, USER_BLOCKED,
   * GROUP_NOT_FOUND, NOT_MEMBER, MEMBER_MUTED, GROUP_MUTED, SLOW_MODE, GROUP_ARCHIVED,
   * USER_DEACTIVATED,
   * FILE_NOT_ATTACHABLE,
   * STORAGE_QUOTA_EXCEEDED, MESSAGE_ID_REUSED
   * @example
   * ```ts
   * const { msgid } = await client.send({ to: 'bob' }, 'hello')
   * await client.send({ group: 'team' }, { text: 'hello @bob', mentions: ['bob'] })
   * ```
   */
  send(to: ConversationId, body: Body, options?: SendOptions): Promise<Sent>

  /**
   * Sends many messages and yields their results in the same order. Reads more drafts only while
   * fewer than 1,000 are pending. A refused message does not end the loop. Leaving the loop cancels
   * the messages that are still pending.
   */
  sendAll(
    drafts: Iterable<Draft> | AsyncIterable<Draft>,
    options?: CallOptions
  ): AsyncIterableIterator<DraftResult>

  /**
   * Discards a waiting or failed message, even one from an earlier run. Returns false if no such
   * message exists.
   */
  discard(clientMsgId: number): boolean

  /**
   * Number of unsent messages that `forget` would delete: those of this client, and in browsers
   * those of the other tabs with the same database, including closed ones. Before `connect`, it
   * opens the store as `stored` does.
   */
  countUnsent(): Promise<number>

  /**
   * Reads a conversation's history, by default its newest 100 messages.
   * @throws BAD_SESSION, FORBIDDEN, NOT_MEMBER, ARCHIVE_UNAVAILABLE
   * @example
   * ```ts
   * const { messages } = await client.history({ to: 'bob' }, { newest: 20 })
   * ```
   */
  history(to: ConversationId, range?: HistoryRange, options?: CallOptions): Promise<History>

  /**
   * One page of the user's conversations.
   * @example
   * ```ts
   * const first = await client.conversations({ limit: 20 })
   * if (first.next) await client.conversations({ limit: 20, after: first.next })
   * ```
   */
  conversations(range?: ConversationRange, options?: CallOptions): Promise<ConversationPage>

  /**
   * Creates a live view of the conversation list. Each call returns a new one.
   * @throws INVALID_ARGUMENT
   * @example
   * ```ts
   * const inbox = client.inbox()
   * inbox.on('change', ({ items, totals }) => console.log(items.length, totals.notified))
   * await inbox.open()
   * ```
   */
  inbox(options?: InboxOptions): LiveInbox

  /**
   * Returns what the device has stored, and needs no network. Before `connect`, it opens the store,
   * which stays open until `close`. In browsers, call `connect` or `close` soon afterwards: the
   * other tabs connect through the one that has opened the store first.
   * @throws DATA_LOCKED, STORE_OF_OTHER_SERVER, STORE_FAILED, unless `connect` reports them
   */
  stored(): Promise<StoredState>

  /**
   * Marks the session as read up to this message. The read cursor never moves backwards. The client
   * retries the update until the cluster has stored it, even after a restart. A msgid that does not
   * exist stands for the newest message that this device knows, and never marks later ones.
   */
  markRead(to: ConversationId, msgid: number): void

  /**
   * Resolves when the cluster has stored or refused all read cursors. A client without a store
   * should call it before `close`, because a group's cursor update is delayed by up to 2 s.
   */
  flushReads(options?: CallOptions): Promise<void>

  /**
   * Sends a short-lived notice, such as `typing`, to the devices of the other members that are
   * online. `name` is 1 to 32 bytes; the meaning is up to the applications. Nothing is stored or
   * retried: the signal is lost while the client is not connected, when the cluster is busy, and
   * above two signals per second on average. Throws INVALID_ARGUMENT, BAD_SESSION.
   */
  sendSignal(to: ConversationId, name: string): void

  /**
   * Returns the handle for a room, which is the same object on every call. Does not join the room.
   * Throws BAD_ROOM.
   * @example
   * ```ts
   * const lobby = client.room('lobby')
   * await lobby.join()
   * await lobby.send('hello, all')
   * ```
   */
  room(name: string): Room

  /**
   * Sets the users whose presence is reported as `presence` events. The limit is 200 users across
   * all tabs of the browser. A change is reported after about 3 s. Throws INVALID_ARGUMENT,
   * BAD_UID.
   * @param options `groups` names up to 50 groups. Their members are visible like contacts if the
   *   group has at most ten, and its namespace allows `presence`.
   */
  watchPresence(uids: readonly string[], options?: { readonly groups?: readonly string[] }): void

  /**
   * Shows or hides the presence of this user, on all devices. Contacts, who are all users to whom
   * this user has ever written, see it by default.
   */
  showPresence(visible: boolean, options?: CallOptions): Promise<void>

  /**
   * Waits up to 2 s for running listeners, disconnects, rejects unacknowledged messages with
   * CANCELLED and saves the cursors. With `keepUnsent`, the next run sends these messages: their
   * error has the outcome `unknown` and the `kept` fact.
   */
  close(): Promise<void>

  /**
   * Signs the user out, even without a connection: closes the client, and those of other tabs with
   * SIGNED_OUT, and deletes the store with the session and unsent messages. Waits up to 2 s for the
   * entry point to end the sign-in; without its response, the sign-in stays in the device list.
   * @throws STORE_OF_OTHER_SERVER, and then deletes nothing
   */
  forget(): Promise<void>
}

export type { DeviceClass, Log }
