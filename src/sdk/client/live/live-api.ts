/// <reference lib="esnext.disposable" preserve="true" />
import type { RingsetError } from '@ringset/base'
import type { Body, Content, MessageType } from '@ringset/protocol/content'
import type { NotifyLevel } from '@ringset/protocol/features'
import type {
  Group,
  GroupEvent,
  GroupInfo,
  GroupMember,
  MemberQuery,
  Receipt
} from '../groups/group-api.ts'
import type {
  CallOptions,
  ConversationId,
  ConversationSettings,
  FollowedThread,
  MentionPage,
  Message,
  Patch,
  Privacy,
  Reaction,
  Recipient,
  Retention,
  RetentionPolicy,
  SearchOptions,
  SearchPage,
  SearchRange,
  SendOptions,
  Sent,
  StorageUsage
} from '../message-api.ts'

/** A message as an application shows it: stored or unsent, with its edits and reactions applied. */
export interface MessageItem extends Pick<Message, 'thread' | 'mentionsAll' | 'replies'> {
  readonly kind: 'message'
  /** Unique in the conversation, and the same before and after the message is stored. */
  readonly key: string
  /** Undefined until the cluster has stored the message. */
  readonly msgid: number | undefined
  readonly from: string
  /** As in `Message`. A notice is never `own`. */
  readonly isNotice: boolean
  /** Whether this user sent the message, from any device. */
  readonly own: boolean
  readonly atMs: number
  readonly type: MessageType
  readonly body: Uint8Array
  /** `text` and `content` are empty after a recall. */
  readonly text: string
  readonly content: Content
  readonly mentionsMe: boolean
  /** Whether this user has blocked the sender. In groups, applications hide such messages. */
  readonly fromBlocked: boolean
  /**
   * The message that `content.replyTo` refers to. `unavailable`: the user cannot read it. Undefined
   * while it is being read. Its own `replied` is not set.
   */
  readonly replied: MessageItem | 'unavailable' | undefined
  /** Time of the last edit. */
  readonly editedAtMs: number | undefined
  readonly recalled: boolean
  readonly recalledBy: string | undefined
  readonly reactions: readonly Reaction[]
  readonly pinned: boolean
  /** `delivered` and `read` occur only for the user's own direct messages. */
  readonly state: 'waiting' | 'failed' | 'sent' | 'delivered' | 'read'
  /** Why the message has failed. */
  readonly error: RingsetError | undefined
}

/** A group change. */
export interface EventItem {
  readonly kind: 'event'
  readonly key: string
  readonly msgid: number
  readonly atMs: number
  readonly event: GroupEvent
}

/**
 * Marks a point before which messages may be missing, because their set or part of the archive was
 * lost.
 */
export interface BreakItem {
  readonly kind: 'break'
  /**
   * True if the conversation starts here, after a recovery or a restore. Usually it is simply new,
   * but the cluster cannot distinguish it from a conversation that was lost entirely.
   */
  readonly isFirst: boolean
  readonly key: string
  readonly msgid: number
  readonly atMs: number
}

/** A change to the disappearing-message timer. `from` is empty if a back end made it. */
export interface RetentionItem {
  readonly kind: 'retention'
  readonly key: string
  readonly msgid: number
  readonly atMs: number
  readonly from: string
  readonly policy: RetentionPolicy
}

/** An entry of the list. It remains the same object until it changes. */
export type ConversationItem = MessageItem | EventItem | BreakItem | RetentionItem

/** A conversation's state. It is immutable: each change creates a new one. */
export interface ConversationSnapshot {
  /** A range of at most 1,000 stored items without gaps, oldest first, then unsent messages. */
  readonly items: readonly ConversationItem[]
  /** False until the first range is known. */
  readonly loaded: boolean
  /**
   * True while the cluster has not answered yet, and `items` is this device's stored copy
   * (`messageStoreBytes`). `hasOlder` and `hasNewer` tell where it is incomplete. The loading
   * methods have no effect, and neither does `markRead` if the copy lacks unread messages.
   */
  readonly isStored: boolean
  /** Whether a range is being loaded. */
  readonly loading: boolean
  /**
   * Why the last read has failed. It is retried every 2 s and after a reconnect. A refusal, such as
   * that of a user who is not a member, is retried only after the membership has changed. With
   * ARCHIVE_UNAVAILABLE, `items` has the newer messages, and only older ones are missing.
   */
  readonly error: RingsetError | undefined
  /**
   * Whether the user's messages are pending because the home set is down. They are sent when the
   * set recovers.
   */
  readonly waitsForSet: boolean
  /** Whether the conversation has items before or after the range. */
  readonly hasOlder: boolean
  readonly hasNewer: boolean
  /** The msgid at which the range ends, or 0. It may belong to an edit or a reaction. */
  readonly loadedTo: number
  /**
   * Where to draw the "New messages" divider: the messages after this msgid were unread when `open`
   * was called.
   */
  readonly unreadAfter: number | undefined
  /** As in `Conversation`. */
  readonly unread: number
  readonly unreadMentions: number
  readonly readTo: number
  /** The other users who are typing, except blocked ones. */
  readonly typing: readonly string[]
  /** The pinned messages, including those outside the range, oldest first. */
  readonly pinned: readonly MessageItem[]
  readonly settings: ConversationSettings
  /** Whether the other user started the conversation and this user has not accepted it yet. */
  readonly isRequest: boolean
  /** Whether this user has blocked the other user. */
  readonly isBlocked: boolean
  /**
   * When new messages disappear; both limits are 0 if they never do. Undefined until it is known.
   */
  readonly timer: RetentionPolicy | undefined
  /**
   * Undefined for a direct conversation, and while the group is unknown or not visible to this
   * user.
   */
  readonly group: GroupInfo | undefined
  /**
   * Sorted like `Group.members`. Undefined before `loadMembers`, and for a user who has left. With
   * more than 5,000 members it has the admins and some others: see `loadMoreMembers`.
   */
  readonly members: readonly GroupMember[] | undefined
  /** In a group of at most ten: the other members who have read something, and how far. */
  readonly receipts: readonly Receipt[]
}

/**
 * One conversation as an application shows it. It merges history, new messages, edits, reactions,
 * recalls, group changes and unsent messages into one list.
 */
export interface LiveConversation extends Disposable {
  readonly session: string
  /** The root's msgid, if this is a thread. */
  readonly root: number | undefined
  /** The other user; undefined in a group. */
  readonly peer: string | undefined
  /** The operations on the group; undefined for a direct conversation. */
  readonly group: Group | undefined
  readonly snapshot: ConversationSnapshot

  /**
   * Adds a listener and returns a function that removes it. Changes that happen together, such as a
   * burst of messages, cause one call.
   */
  on(event: 'change', listener: (snapshot: ConversationSnapshot) => unknown): () => void

  /**
   * Loads the messages around the first unread message, or else the newest messages, and tracks all
   * changes until `close`. Meanwhile the client consumes messages as if `message` had a listener.
   * Like the other loading methods, it never rejects: see `snapshot.error`.
   */
  open(): Promise<void>
  /**
   * Drops the stored items. Unsent and failed messages remain for the next `open`. A `using`
   * declaration calls this at the end of its block.
   */
  close(): void

  /**
   * Extends the range by up to 50 items. Above 1,000, items at the other end are dropped. New
   * messages extend a full range only while all its items are marked as read.
   */
  loadOlder(): Promise<void>
  loadNewer(): Promise<void>
  /** Replaces the range with the newest items, unless they are already loaded. */
  loadNewest(): Promise<void>
  /** Replaces the range with the items around a message, unless that message is already loaded. */
  loadAround(msgid: number): Promise<void>
  /** Retries a failed read immediately. */
  reload(): Promise<void>
  /** Keeps only the newest 50 items if there are more than 500. Call it while these are visible. */
  trim(): void
  /** Loads the group's members. `snapshot.members` is then kept up to date. */
  loadMembers(options?: CallOptions): Promise<void>
  /**
   * Call after `loadMembers` in a group of more than 5,000. Adds up to 200 members who match
   * `prefix` or `uids` to `snapshot.members` or, without a filter, adds the next page. The new
   * members may evict others.
   */
  loadMoreMembers(query?: Omit<MemberQuery, 'only'>): Promise<void>

  /**
   * Like `Client.send`. The message appears in `items` immediately, and remains there if it fails,
   * so the promise may be ignored. Throws INVALID_ARGUMENT and BODY_TOO_LARGE immediately.
   */
  send(body: Body, options?: SendOptions): Promise<Sent>
  /** Sends the failed item with this key again. The conversation contains it at most once. */
  resend(key: string): void
  /** Removes a failed item, or cancels a pending one. */
  discard(key: string): void
  /**
   * Sends a copy of a message to another conversation, without its mentions and its reply. Its
   * files are copied first, which needs the entry point.
   */
  forward(item: MessageItem, to: Recipient, options?: SendOptions): Promise<Sent>

  /** See the calls of `Client` with the same names. */
  edit(msgid: number, body: Body, options?: CallOptions): Promise<void>
  recall(msgid: number, options?: CallOptions): Promise<void>
  react(msgid: number, emoji: string, options?: CallOptions): Promise<void>
  unreact(msgid: number, emoji: string, options?: CallOptions): Promise<void>
  pin(msgid: number, options?: CallOptions): Promise<void>
  unpin(msgid: number, options?: CallOptions): Promise<void>
  updateSettings(settings: Patch<ConversationSettings>, options?: CallOptions): Promise<void>
  accept(options?: CallOptions): Promise<void>
  clear(options?: CallOptions): Promise<void>

  /** Marks the items up to this msgid as read. Default and upper bound: `loadedTo`. */
  markRead(msgid?: number): void
  /**
   * Call it with true for each keystroke, and with false when the draft becomes empty. Signals are
   * throttled. `send` and `close` also clear the typing indicator.
   */
  setTyping(isTyping: boolean): void
}

/** The calls of a client that concern conversations and their messages. */
export interface ConversationCalls {
  /**
   * Returns the live view of a conversation, which is the same object on every call. Throws
   * NOT_CONNECTED for `{ to }` before the first sign-in.
   */
  conversation(to: ConversationId): LiveConversation

  /**
   * A thread: its items are the root and the replies. `send` replies with a text or with content.
   * `markRead`, `unread` and `readTo` apply to the thread, and everything else applies to the whole
   * session.
   * @example
   * ```ts
   * await client.thread({ group: 'team' }, 7).send({ text: 'Agreed', broadcast: true })
   * ```
   */
  thread(to: ConversationId, root: number): LiveConversation

  /**
   * Returns up to 200 thread messages after a msgid, starting at the root by default. The result is
   * empty at the end of the thread.
   * @throws NOT_MEMBER, ARCHIVE_UNAVAILABLE
   */
  threadHistory(
    to: ConversationId,
    root: number,
    after?: number,
    options?: CallOptions
  ): Promise<Message[]>

  /**
   * Marks the replies up to this one as read, on all devices.
   * @throws NOT_MEMBER
   */
  markThreadRead(
    to: ConversationId,
    root: number,
    msgid: number,
    options?: CallOptions
  ): Promise<void>

  /** The threads that the user follows: those with unread replies first, then the newest. */
  threads(options?: CallOptions): Promise<readonly FollowedThread[]>

  /**
   * Follows a thread. If `following` is false, unfollows it until the user replies or is mentioned.
   * @throws NOT_MEMBER, MESSAGE_NOT_FOUND
   */
  follow(
    to: ConversationId,
    root: number,
    following?: boolean,
    options?: CallOptions
  ): Promise<void>

  /**
   * Returns recent group messages that mention the user.
   * @param after the `next` cursor from the previous page.
   */
  mentions(after?: number, options?: CallOptions): Promise<MentionPage>

  /** Returns a group handle. Throws BAD_SESSION for an invalid name. */
  group(name: string): Group

  /**
   * Replaces the content of the user's own message, within the cluster's edit window.
   * @throws MESSAGE_NOT_FOUND, NOT_AUTHOR, MESSAGE_RECALLED, EDIT_WINDOW_OVER, TOO_MANY_EDITS,
   * MESSAGE_REFUSED
   * @example
   * ```ts
   * const { msgid } = await client.send({ to: 'bob' }, 'at five')
   * await client.edit({ to: 'bob' }, msgid, 'at six')
   * ```
   */
  edit(to: ConversationId, msgid: number, body: Body, options?: CallOptions): Promise<void>

  /**
   * Erases the user's own message for all members, within the cluster's edit window. Admins of a
   * group may recall any message at any time.
   * @throws MESSAGE_NOT_FOUND, NOT_AUTHOR, EDIT_WINDOW_OVER
   */
  recall(to: ConversationId, msgid: number, options?: CallOptions): Promise<void>

  /**
   * Adds this user's reaction to a message.
   * @throws MESSAGE_NOT_FOUND, MESSAGE_RECALLED, TOO_MANY_REACTIONS
   */
  react(to: ConversationId, msgid: number, emoji: string, options?: CallOptions): Promise<void>
  /**
   * Removes this user's reaction from a message.
   * @throws MESSAGE_NOT_FOUND
   */
  unreact(to: ConversationId, msgid: number, emoji: string, options?: CallOptions): Promise<void>

  /**
   * Returns all users who have reacted to a message with this emoji, earliest first.
   * @throws NOT_MEMBER, ARCHIVE_UNAVAILABLE
   */
  reactors(
    to: ConversationId,
    msgid: number,
    emoji: string,
    options?: CallOptions
  ): Promise<string[]>

  /**
   * Pins a message for all members. In groups only admins may pin.
   * @throws MESSAGE_NOT_FOUND, MESSAGE_RECALLED, NOT_ADMIN, TOO_MANY_PINS
   */
  pin(to: ConversationId, msgid: number, options?: CallOptions): Promise<void>
  /**
   * Removes a pin.
   * @throws MESSAGE_NOT_FOUND
   */
  unpin(to: ConversationId, msgid: number, options?: CallOptions): Promise<void>

  /**
   * Returns the pinned messages, oldest first.
   * @throws NOT_MEMBER
   */
  pinned(to: ConversationId, options?: CallOptions): Promise<Message[]>

  /**
   * Finds the messages that the user may read and that contain all words, newest first. Case and
   * accents do not matter. It continues until the page is full or all messages are searched.
   * Rejects with BAD_SEARCH if `words` has no letter or digit. A group that the user cannot read is
   * refused as in `history`.
   */
  search(words: string, range?: SearchRange, options?: SearchOptions): Promise<SearchPage>

  /**
   * Changes the user's own settings for a conversation, on all devices. Returns all of them.
   * @throws NOT_MEMBER, TOO_MANY_SETTINGS
   */
  updateSettings(
    to: ConversationId,
    settings: Patch<ConversationSettings>,
    options?: CallOptions
  ): Promise<ConversationSettings>

  /**
   * Returns the default notification level, which applies to conversations whose `notify` setting
   * is `default`. It is initially `all`.
   */
  notifyLevel(options?: CallOptions): Promise<NotifyLevel>

  /**
   * Changes the default level on all devices. With `mentions`, direct conversations still have the
   * level `all`.
   */
  setNotifyLevel(level: NotifyLevel, options?: CallOptions): Promise<void>

  /**
   * Marks the current messages of a conversation and of its followed threads as read.
   * @throws NOT_MEMBER
   */
  markConversationRead(to: ConversationId, options?: CallOptions): Promise<void>

  /** Marks all conversations except requests as read. `timeoutMs` applies to each step. */
  markAllRead(options?: CallOptions): Promise<void>

  /**
   * Hides all current messages of a conversation from this user, on all devices.
   * @throws NOT_MEMBER, TOO_MANY_SETTINGS
   */
  clear(to: ConversationId, options?: CallOptions): Promise<void>

  /**
   * Returns a conversation's retention policy.
   * @throws NOT_MEMBER
   */
  retention(to: ConversationId, options?: CallOptions): Promise<Retention>

  /**
   * Makes later messages of a conversation disappear for all members. Earlier ones are kept. An
   * omitted limit is off. In groups, only admins may call this. Returns the policy in effect, which
   * differs if a concurrent change came first. Rejects with CONVERSATION_EMPTY, and with FORBIDDEN
   * if the cluster does not allow it.
   */
  setRetention(
    to: ConversationId,
    policy: Patch<RetentionPolicy>,
    options?: CallOptions
  ): Promise<Retention>

  /** How much of the quota this user has used. Sizes are counted only once a quota was set. */
  storage(options?: CallOptions): Promise<StorageUsage>

  /** Accepts a conversation request. Replying also accepts it; to decline, call `block`. */
  accept(to: ConversationId, options?: CallOptions): Promise<void>

  /**
   * Blocks a user's messages and signals. The blocked user cannot detect this.
   * @throws BAD_UID, TOO_MANY_SETTINGS
   */
  block(uid: string, options?: CallOptions): Promise<void>
  /**
   * Unblocks a user. Messages sent during the block stay hidden.
   * @throws BAD_UID
   */
  unblock(uid: string, options?: CallOptions): Promise<void>

  /** The users whom this user has blocked. */
  blocked(options?: CallOptions): Promise<string[]>

  /** Who may start a conversation with this user, and who may add this user to groups. */
  privacy(options?: CallOptions): Promise<Privacy>
  /** Updates the privacy settings and returns all of them. */
  updatePrivacy(settings: Patch<Privacy>, options?: CallOptions): Promise<Privacy>
}
