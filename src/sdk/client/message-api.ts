import type { RingsetError } from '@ringset/base'
import type { Content, MessageType } from '@ringset/protocol/content'
import type { NotifyLevel } from '@ringset/protocol/features'

/** The users who have reacted to a message with one emoji. */
export interface Reaction {
  readonly emoji: string
  readonly count: number
  /** Whether this user has reacted with the emoji. */
  readonly own: boolean
  /** Up to three of the users who reacted. Call `reactors` for the full list. */
  readonly uids: readonly string[]
}

/** What a user has set for one conversation. It is the same on all the user's devices. */
export interface ConversationSettings {
  /** The level that the user has chosen. `Conversation.notify` is the one in effect. */
  readonly notify: NotifyLevel | 'default'
  /**
   * Whether `notify` is `mentions` or `nothing`. Setting it to true selects `mentions`, and false
   * selects `default`.
   */
  readonly muted: boolean
  /** If true, applications list the conversation first. */
  readonly pinned: boolean
  /** If true, applications list the conversation separately. */
  readonly archived: boolean
  /** If true, applications show the conversation as unread. `markRead` resets it. */
  readonly markedUnread: boolean
  /** Messages up to this msgid are hidden from the user. It is 0 if nothing was cleared. */
  readonly clearedTo: number
}

/** Who may contact a user. */
export interface Privacy {
  /** `request`: a conversation that another user begins is a request until this user accepts it. */
  readonly firstMessage: 'allow' | 'request'
  /** Who may add the user to groups. `contacts`: users to whom this user has written. */
  readonly groupAdds: 'everyone' | 'contacts' | 'none'
}

/** Some fields of `T`. */
export type Patch<T> = { readonly [K in keyof T]?: T[K] | undefined }

/** A message in a session, including the user's own messages. */
export interface Message {
  readonly session: string
  /** Position in the session: 1, 2, 3 …, with a large jump after a break. */
  readonly msgid: number
  /** The sender's uid and device. */
  readonly from: string
  readonly deviceId: string
  /** The id that the sender assigned to the message, as in `OutgoingMessage`. */
  readonly clientMsgId: number
  readonly type: MessageType
  readonly body: Uint8Array
  /** The text of structured content, or else the body, decoded as UTF-8. */
  readonly text: string
  /** Has only `text` unless the type is `structured`. */
  readonly content: Content
  /**
   * A system notice from a back end: show it without a sender. In a group, `from` may be empty.
   * Users cannot forge, edit or recall one.
   */
  readonly isNotice: boolean
  /**
   * A notice of `Schedule` in the user's own notes. It is unread, even though `from` is the user.
   */
  readonly isReminder?: boolean | undefined
  /**
   * True if the message was scheduled or waited in an outbox. Such a message does not advance its
   * sender's read cursor.
   */
  readonly isDeferred?: boolean | undefined
  /** Set on messages imported from another system. A program should not reply to such a message. */
  readonly importedAtMs?: number | undefined
  /**
   * When the message disappears, in ms since 1970. An application that stores it should delete it
   * then.
   */
  readonly disappearsAtMs?: number | undefined
  /** Time at which the session's home set accepted the message; ms since 1970. */
  readonly atMs: number
  /**
   * These fields and the body show the updates up to the time of reading. Later ones arrive as the
   * `update` event.
   */
  readonly editedAtMs: number | undefined
  /** A recalled message has empty text. */
  readonly recalled: boolean
  /** Who recalled the message: the sender or an admin. Empty for a back end acting as no user. */
  readonly recalledBy: string | undefined
  readonly reactions: readonly Reaction[]
  readonly pinned: boolean
  /**
   * Set on a reply in a thread. `broadcast`: it also belongs to the main timeline. The cluster has
   * checked this field and the next one, unlike those of `content`.
   */
  readonly thread: { readonly root: number; readonly broadcast: boolean } | undefined
  readonly mentionsAll: boolean
  /** Set on a thread's root. `uids`: the last three senders, latest first. */
  readonly replies: { readonly count: number; readonly uids: readonly string[] } | undefined
}

/** A thread that the user follows. It is the same on all the user's devices. */
export interface FollowedThread {
  readonly session: string
  readonly root: number
  /** The msgid and the time of the newest reply; 0 if there is none, or only archived ones. */
  readonly latest: number
  readonly atMs: number
  readonly readTo: number
  /**
   * The number of replies after `readTo` that were not read in the main timeline, and how many of
   * them mention the user.
   */
  readonly unread: number
  readonly mentions: number
  /** The portions of those two counts that are also included in the conversation's counts. */
  readonly broadcasts: number
  readonly broadcastMentions: number
}

export interface MentionPage {
  /** Newest first. */
  readonly messages: readonly Message[]
  /** The cursor for the next page; 0 on the last page. */
  readonly next: number
}

export interface SearchRange {
  /** The conversation to search. Defaults to all of the user's conversations. */
  readonly in?: ConversationId | undefined
  /**
   * Up to 1,000 names of open groups, as `Team.groups` lists them. Each is searched too, if the
   * user may read it without joining (`GroupSettings.reading`).
   */
  readonly openGroups?: readonly string[] | undefined
  /** Only messages from this uid. If this or `hasFiles` is set, the words may be empty. */
  readonly from?: string | undefined
  /** Only messages with files. */
  readonly hasFiles?: boolean | undefined
  /** Only messages from this time on, in ms since 1970. */
  readonly sinceMs?: number | undefined
  /** Only messages before this time. */
  readonly beforeMs?: number | undefined
  /** 1 to 100; default 20. */
  readonly limit?: number | undefined
  /** The `next` cursor from the previous page. */
  readonly after?: string | undefined
}

export interface SearchPage {
  /** The matches, newest first. Only the last page has fewer than `limit`, and it may be empty. */
  readonly messages: readonly Message[]
  /** The cursor for the next page; undefined on the last page. */
  readonly next: string | undefined
  /**
   * All messages after this time have been searched, in ms since 1970. It may lie in the future at
   * first. Undefined on the last page, and until the cluster has listed the user's conversations.
   */
  readonly searchedToMs?: number | undefined
  /** True if the archive or an open group's home set was unavailable, so matches may be missing. */
  readonly partial: boolean
}

export interface SearchOptions extends CallOptions {
  /** Called with the page so far while a search takes several requests, as a first one may. */
  readonly onProgress?: ((page: SearchPage) => void) | undefined
}

/** A message that the application must process. */
export interface Delivery extends Message {
  /** The delivery attempt. It starts at 1 and increases when the listener fails on the message. */
  readonly attempt: number
}

/** A message from `messages()`. The next message of its session arrives after `ack`. */
export interface AckableDelivery extends Delivery {
  /** Marks the message as processed. This device does not receive it again. */
  ack(): void
  /** Delivers the message again, first after 1 s, then with growing delays of up to a minute. */
  nack(): void
}

/** A message from this client that the cluster has not acknowledged yet. */
export interface OutgoingMessage {
  /**
   * Equals `clientMsgId` of the delivered message. 0 before the first transmission if the client
   * does not keep unsent messages.
   */
  readonly clientMsgId: number
  /** As given to `send`. */
  readonly key: string | undefined
  readonly session: string
  readonly type: MessageType
  readonly body: Uint8Array
  /** As in `Message`. */
  readonly text: string
  readonly content: Content
  /** When `send` was called, in ms since 1970. */
  readonly atMs: number
}

/** An outgoing message's status. A `waiting` message needs a connection or an acknowledgement. */
export interface OutgoingStatus {
  readonly message: OutgoingMessage
  readonly state: 'waiting' | 'sent' | 'failed'
  readonly sent?: Sent | undefined
  readonly error?: RingsetError | undefined
}

/** The permanent position of a sent message. A majority of its home set has stored it. */
export interface Sent {
  readonly session: string
  readonly msgid: number
  /**
   * True if an earlier call with the same key had stored the message. Retries within this call do
   * not count, unless `uncertain` is set.
   */
  readonly duplicate: boolean
  /**
   * Set, together with `duplicate`, if it cannot be known whether an earlier call stored the
   * message or an unanswered attempt of this call did. The message is stored once in either case.
   */
  readonly uncertain?: true
  /** What was stored instead of the given content, if a hook of the cluster has changed it. */
  readonly rewritten?: Content
  /** As in `Message`. */
  readonly atMs: number
}

/** Options of every call that waits for the cluster. */
export interface CallOptions {
  /** Aborting this signal rejects the call with CANCELLED. */
  readonly signal?: AbortSignal | undefined
  /** The call rejects with TIMEOUT after this many milliseconds. */
  readonly timeoutMs?: number | undefined
}

export interface SendOptions extends CallOptions {
  /**
   * Idempotency key, at most 1,024 bytes: calls with the same key, from any run or device of the
   * user, send one message. The cluster remembers a user's keys in a session for
   * `limits.idempotencyWindowMs`, by default a day.
   */
  readonly key?: string | undefined
  /** Default: `text` for a string, `bytes` for a Uint8Array. Not for structured content. */
  readonly type?: 'text' | 'bytes' | 'url' | undefined
  /**
   * False if the caller keeps the message itself, as `SharedOutbox` does. It is then neither
   * stored for the next run nor listed after a failure, and `key` is also the key of its item.
   */
  readonly keep?: boolean | undefined
  /** True if the message was written earlier. It then does not mark those before it as read. */
  readonly deferred?: boolean | undefined
}

/** A user, the name of a group, or a session such as `p2pSession('ann', 'bob')`. */
export type Recipient =
  { readonly to: string } | { readonly group: string } | { readonly session: string }

/** A `Recipient`, or the id of a session. */
export type ConversationId = Recipient | string

/** An edit, a recall, a reaction or a pin. It does not count as an unread message. */
export type MessageUpdate = {
  readonly session: string
  /** The update's own position in the session. */
  readonly msgid: number
  /** The msgid of the message that it changes. */
  readonly target: number
  readonly from: string
  readonly atMs: number
} & (
  | ({
      readonly kind: 'edit'
      /** Only `content.preview` has changed. The message does not count as edited. */
      readonly addsPreview?: true
    } & Pick<Message, 'type' | 'body' | 'text' | 'content'>)
  | { readonly kind: 'recall' | 'pin' | 'unpin' }
  | { readonly kind: 'react' | 'unreact'; readonly emoji: string }
)

/** When messages expire. 0 means no limit. */
export interface RetentionPolicy {
  /**
   * The maximum message age: 0, or at least 1,000. A message may stay up to 10% longer, but by no
   * more than an hour.
   */
  readonly maxAgeMs: number
  /** The number of newest messages to keep. Up to 25% more may be kept temporarily. */
  readonly maxCount: number
}

/** A conversation's policy. It makes later messages disappear for all members. */
export interface Retention extends RetentionPolicy {
  /**
   * The policy of the cluster or the tenant. If there is an archive, it only moves messages there.
   */
  readonly inherited: RetentionPolicy
}

/** Reports that a session's messages before the msgid `first` no longer exist. */
export interface Expiry {
  readonly session: string
  readonly first: number
}

/**
 * Reports that the content messages from msgid `first` to `last` have disappeared because their
 * timer expired.
 */
export interface Disappearance {
  readonly session: string
  readonly first: number
  readonly last: number
}

/** The size of a user's messages on the routers. A `quotaBytes` of 0 means no limit. */
export interface StorageUsage {
  readonly usedBytes: number
  readonly quotaBytes: number
}

export interface ConversationRange {
  /** Default 50, at most 200. */
  readonly limit?: number | undefined
  /** The `next` cursor from the previous page. */
  readonly after?: string | undefined
  /** Lists only the groups whose names begin with this, such as `order-`. */
  readonly prefix?: string | undefined
  /** Lists only the conversations that have unread messages, or are marked as unread. */
  readonly unreadOnly?: boolean | undefined
  /** Adds `totals` to the page. `prefix` and `unreadOnly` do that too. */
  readonly withTotals?: boolean | undefined
}

/** What the user has not read. Replies that only a thread shows do not count. */
export interface UnreadTotals {
  /** The conversations that have unread messages, or are marked as unread. */
  readonly conversations: number
  /** The sum of their `unread`. */
  readonly messages: number
  /** The number for a badge: `messages` without requests, and without what the user has muted. */
  readonly notified: number
}
