import type { RingsetError } from '@ringset/core/base/errors.ts'
import type { Body, Content, MessageType } from '@ringset/core/protocol/content/content-types.ts'
import type { NotifyLevel } from '@ringset/core/protocol/push/notify-level.ts'
import type { Group, GroupEvent, GroupInfo, GroupMember, MemberQuery } from '../groups/group-api.ts'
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
  /** This user has sent it, on any device. */
  readonly own: boolean
  readonly atMs: number
  readonly type: MessageType
  readonly body: Uint8Array
  /** Both are empty after a recall. */
  readonly text: string
  readonly content: Content
  readonly mentionsMe: boolean
  /** This user has blocked the sender. In groups, applications hide such messages. */
  readonly fromBlocked: boolean
  /**
   * The message that `content.replyTo` names. `unavailable`: the user cannot read it. Undefined
   * while it is being read. Its own `replied` is not set.
   */
  readonly replied: MessageItem | 'unavailable' | undefined
  /** Time of the last edit. */
  readonly editedAtMs: number | undefined
  readonly recalled: boolean
  readonly recalledBy: string | undefined
  readonly reactions: readonly Reaction[]
  readonly pinned: boolean
  /** `delivered` and `read` occur only for own messages to one other user. */
  readonly state: 'waiting' | 'failed' | 'sent' | 'delivered' | 'read'
  /** Why the message has failed. */
  readonly error: RingsetError | undefined
}

/** A change of the group. */
export interface EventItem {
  readonly kind: 'event'
  readonly key: string
  readonly msgid: number
  readonly atMs: number
  readonly event: GroupEvent
}

/** Messages before this position may have been lost, with their set or from the archive. */
export interface BreakItem {
  readonly kind: 'break'
  readonly key: string
  readonly msgid: number
  readonly atMs: number
}

/** A member has set when the messages disappear. `from` is empty for a back end. */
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

/** The state of a conversation. It never changes: each change creates a new one. */
export interface ConversationSnapshot {
  /** A range of at most 1,000 stored items without gaps, oldest first, then unsent messages. */
  readonly items: readonly ConversationItem[]
  /** False until the first range is known. */
  readonly loaded: boolean
  /**
   * The cluster has not answered yet, and `items` is the copy of this device (`messageStoreBytes`).
   * `hasOlder` and `hasNewer` tell where it is incomplete. The calls that load have no effect, nor
   * has `markRead` if the copy lacks unread messages.
   */
  readonly isStored: boolean
  /** A range is being read. */
  readonly loading: boolean
  /**
   * Why the last read has failed. It is retried every 2 s and after a reconnect. A refusal, such as
   * that of a user who is not a member, is retried only after the membership has changed. With
   * ARCHIVE_UNAVAILABLE, `items` has the newer messages, and only older ones are missing.
   */
  readonly error: RingsetError | undefined
  /** Own messages wait because the home set is down. They are sent when it is back. */
  readonly waitsForSet: boolean
  /** The conversation has items before or after the range. */
  readonly hasOlder: boolean
  readonly hasNewer: boolean
  /** The msgid at which the range ends, or 0. It may be that of an edit or a reaction. */
  readonly loadedTo: number
  /** The messages after this msgid were unread at `open`: the place for a line "New messages". */
  readonly unreadAfter: number | undefined
  /** As in `Conversation`. */
  readonly unread: number
  readonly unreadMentions: number
  readonly readTo: number
  /** The other users who are typing, except blocked ones. */
  readonly typing: readonly string[]
  /** The pinned messages, also those outside the range, oldest first. */
  readonly pinned: readonly MessageItem[]
  readonly settings: ConversationSettings
  /** The other user has begun the conversation, and this user has not accepted it yet. */
  readonly isRequest: boolean
  /** This user has blocked the other one. */
  readonly isBlocked: boolean
  /** When new messages disappear; both limits are 0 if they stay. Undefined until it is known. */
  readonly timer: RetentionPolicy | undefined
  /** Undefined for two users, and while the group is unknown or not visible to this user. */
  readonly group: GroupInfo | undefined
  /**
   * Sorted like `Group.members`. Undefined before `loadMembers`, and for a user who has left. Of
   * more than 5,000 members it has the admins and some others: see `loadMoreMembers`.
   */
  readonly members: readonly GroupMember[] | undefined
}

/**
 * One conversation as an application shows it. It merges history, new messages, edits, reactions,
 * recalls, changes of the group and unsent messages into one list.
 */
export interface LiveConversation {
  readonly session: string
  /** Of a thread. */
  readonly root: number | undefined
  /** The other user; undefined in a group. */
  readonly peer: string | undefined
  /** The operations on the group; undefined for two users. */
  readonly group: Group | undefined
  readonly snapshot: ConversationSnapshot

  /**
   * Adds a listener and returns a function that removes it. Changes that happen together, such as a
   * burst of messages, cause one call.
   */
  on(event: 'change', listener: (snapshot: ConversationSnapshot) => unknown): () => void

  /**
   * Loads the messages around the first unread one, or else the newest ones, and follows all
   * changes until `close`. Meanwhile the client takes messages as if `message` had a listener. Like
   * the other calls that load, it never rejects: see `snapshot.error`.
   */
  open(): Promise<void>
  /** Drops the stored items. Unsent and failed messages remain for the next `open`. */
  close(): void

  /**
   * Extends the range by up to 50 items. Above 1,000, items at the other end are dropped. New
   * messages extend a full range only while all its items are marked as read.
   */
  loadOlder(): Promise<void>
  loadNewer(): Promise<void>
  /** Replaces the range by the newest items, if it does not have them. */
  loadNewest(): Promise<void>
  /** Replaces the range by the items around a message, if it does not have that one. */
  loadAround(msgid: number): Promise<void>
  /** Retries a failed read at once. */
  reload(): Promise<void>
  /** Keeps only the newest 50 items if there are more than 500. Call it while these are visible. */
  trim(): void
  /** Reads the members of the group. `snapshot.members` then follows the changes. */
  loadMembers(options?: CallOptions): Promise<void>
  /**
   * After `loadMembers` in a group of more than 5,000: adds up to 200 members who match `prefix` or
   * `uids` to `snapshot.members`, or without these the next page. They may displace others.
   */
  loadMoreMembers(query?: Omit<MemberQuery, 'only'>): Promise<void>

  /**
   * Like `Client.send`. The message is in `items` at once, and remains there if it fails, so the
   * promise may be ignored. Throws INVALID_ARGUMENT and
   * BODY_TOO_LARGE at once.
   */
  send(body: Body, options?: SendOptions): Promise<Sent>
  /** Sends the failed item with this key again. The conversation contains it at most once. */
  resend(key: string): void
  /** Removes a failed item, or gives up one that waits. */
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

  /** The user has seen the items up to this msgid. Default and upper bound: `loadedTo`. */
  markRead(msgid?: number): void
  /**
   * Call it with true for each keystroke, and with false when the draft becomes empty. It sends few
   * signals. `send` and `close` end the typing too.
   */
  setTyping(isTyping: boolean): void
}

/** The calls of a client that concern conversations and their messages. */
export interface ConversationCalls {
  /**
   * The same object for each call with the same conversation. Throws NOT_CONNECTED for `{ to }`
   * before the first sign-in.
   */
  conversation(to: ConversationId): LiveConversation

  /**
   * A thread: its items are the root and the replies. `send` replies with a text or with
   * content. `markRead`, `unread` and `readTo` concern the thread, and all else its session.
   * @example
   * ```ts
   * await client.thread({ group: 'team' }, 7).send({ text: 'Agreed', broadcast: true })
   * ```
   */
  thread(to: ConversationId, root: number): LiveConversation

  /**
   * Up to 200 messages of a thread after a msgid, by default from its root on. None at the end.
   * @throws NOT_MEMBER, ARCHIVE_UNAVAILABLE
   */
  threadHistory(
    to: ConversationId,
    root: number,
    after?: number,
    options?: CallOptions
  ): Promise<Message[]>

  /**
   * The user has read the replies up to this one, on all devices.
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
   * Follows a thread, or with `following` false stops until the user replies or is mentioned.
   * @throws NOT_MEMBER, MESSAGE_NOT_FOUND
   */
  follow(
    to: ConversationId,
    root: number,
    following?: boolean,
    options?: CallOptions
  ): Promise<void>

  /** Recent messages of groups that mention the user. @param after `next` of the previous page. */
  mentions(after?: number, options?: CallOptions): Promise<MentionPage>

  /** Throws BAD_SESSION for an invalid name. */
  group(name: string): Group

  /**
   * Replaces the content of the user's own message, within the edit window of the cluster.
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
   * Erases the user's own message for all members, within the edit window of the cluster. Admins of
   * a group may recall any message at any time.
   * @throws MESSAGE_NOT_FOUND, NOT_AUTHOR, EDIT_WINDOW_OVER
   */
  recall(to: ConversationId, msgid: number, options?: CallOptions): Promise<void>

  /**
   * Adds a reaction of this user.
   * @throws MESSAGE_NOT_FOUND, MESSAGE_RECALLED, TOO_MANY_REACTIONS
   */
  react(to: ConversationId, msgid: number, emoji: string, options?: CallOptions): Promise<void>
  /**
   * Removes a reaction of this user.
   * @throws MESSAGE_NOT_FOUND
   */
  unreact(to: ConversationId, msgid: number, emoji: string, options?: CallOptions): Promise<void>

  /**
   * All users who have reacted to a message with this emoji, the earliest first.
   * @throws NOT_MEMBER, ARCHIVE_UNAVAILABLE
   */
  reactors(
    to: ConversationId,
    msgid: number,
    emoji: string,
    options?: CallOptions
  ): Promise<string[]>

  /**
   * Pins a message for all members. In groups only admins may.
   * @throws MESSAGE_NOT_FOUND, MESSAGE_RECALLED, NOT_ADMIN, TOO_MANY_PINS
   */
  pin(to: ConversationId, msgid: number, options?: CallOptions): Promise<void>
  /**
   * Removes a pin.
   * @throws MESSAGE_NOT_FOUND
   */
  unpin(to: ConversationId, msgid: number, options?: CallOptions): Promise<void>

  /**
   * The pinned messages, oldest first.
   * @throws NOT_MEMBER
   */
  pinned(to: ConversationId, options?: CallOptions): Promise<Message[]>

  /**
   * The messages that the user may read and that contain all words, the newest first. Case and
   * accents do not matter. Rejects with BAD_SEARCH if `words` has no letter or digit.
   */
  search(words: string, range?: SearchRange, options?: CallOptions): Promise<SearchPage>

  /**
   * Changes the user's own settings of a conversation, on all devices. Returns all of them.
   * @throws NOT_MEMBER, TOO_MANY_SETTINGS
   */
  updateSettings(
    to: ConversationId,
    settings: Patch<ConversationSettings>,
    options?: CallOptions
  ): Promise<ConversationSettings>

  /** The level of the conversations whose setting `notify` is `default`. At first it is `all`. */
  notifyLevel(options?: CallOptions): Promise<NotifyLevel>

  /**
   * Changes it on all devices. With `mentions`, direct conversations still have the level `all`.
   */
  setNotifyLevel(level: NotifyLevel, options?: CallOptions): Promise<void>

  /**
   * Marks the present messages of a conversation and of its followed threads as read.
   * @throws NOT_MEMBER
   */
  markConversationRead(to: ConversationId, options?: CallOptions): Promise<void>

  /** The same for all conversations except requests. `timeoutMs` applies to each step. */
  markAllRead(options?: CallOptions): Promise<void>

  /**
   * Hides all present messages of a conversation from this user, on all devices.
   * @throws NOT_MEMBER, TOO_MANY_SETTINGS
   */
  clear(to: ConversationId, options?: CallOptions): Promise<void>

  /**
   * When the messages of a conversation expire.
   * @throws NOT_MEMBER
   */
  retention(to: ConversationId, options?: CallOptions): Promise<Retention>

  /**
   * Makes later messages of a conversation disappear for all members. Earlier ones stay. An
   * omitted limit is off. In groups only admins may. Returns the policy in force, which is another
   * one if a concurrent change came first. Rejects with CONVERSATION_EMPTY, and with FORBIDDEN if
   * the cluster does not allow it.
   */
  setRetention(
    to: ConversationId,
    policy: Patch<RetentionPolicy>,
    options?: CallOptions
  ): Promise<Retention>

  /** How much of the quota this user has used. Sizes are counted only once a quota was set. */
  storage(options?: CallOptions): Promise<StorageUsage>

  /** Accepts a conversation that is a request. An answer accepts it too; to refuse it, `block`. */
  accept(to: ConversationId, options?: CallOptions): Promise<void>

  /**
   * This user gets no messages and signals of the other user, who cannot detect that.
   * @throws BAD_UID, TOO_MANY_SETTINGS
   */
  block(uid: string, options?: CallOptions): Promise<void>
  /**
   * Ends a block. The messages from its time stay hidden.
   * @throws BAD_UID
   */
  unblock(uid: string, options?: CallOptions): Promise<void>

  /** The users whom this user has blocked. */
  blocked(options?: CallOptions): Promise<string[]>

  /** Who may write to this user first, and who may add this user to groups. */
  privacy(options?: CallOptions): Promise<Privacy>
  /** Returns all settings. */
  updatePrivacy(settings: Patch<Privacy>, options?: CallOptions): Promise<Privacy>
}
