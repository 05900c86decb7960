import {
  added,
  bool,
  list,
  oneOf,
  optional,
  record,
  text,
  uint,
  type ValueOf
} from '@ringset/base/encoding'
import { type NotifyLevel, notifyLevels } from '../push/notify-level.ts'

/** Limits on amendments and settings. */
export const conversationLimits = {
  /**
   * Maximum edits per message.
   * @limit Messages: edits per message → `TOO_MANY_EDITS`
   */
  edits: 50,
  /**
   * Maximum size of an emoji or emoji name.
   * @limit Messages: size of an emoji (bytes) → `BAD_PACKET`
   */
  emojiBytes: 64,
  /**
   * Maximum distinct emoji per message.
   * @limit Messages: different emoji on one message → `TOO_MANY_REACTIONS`
   */
  emojis: 20,
  /**
   * Maximum reactions per message, across all users.
   * @limit Messages: reactions to one message → `TOO_MANY_REACTIONS`
   */
  reactions: 5_000,
  /**
   * Maximum users listed per emoji on a message.
   * @limit Messages: users that a message names for one emoji → REACTIONS returns the full list
   */
  namedUsers: 3,
  /**
   * Maximum pinned messages per conversation.
   * @limit Messages: pinned messages per conversation → `TOO_MANY_PINS`
   */
  pins: 20,
  /**
   * Maximum replies per thread stored on the routers.
   * @limit Messages: replies per thread on the routers → `TOO_MANY_REPLIES`
   */
  replies: 5_000,
  /** Maximum conversations per page of the conversation list. */
  listedAtOnce: 200,
  /**
   * Maximum threads in a user's thread list.
   * @limit Messages: threads in the list of a user → the oldest threads without unread replies are
   * omitted
   */
  listedThreads: 1_000,
  /**
   * Maximum blocked users per user.
   * @limit Messages: users whom one user has blocked → `TOO_MANY_SETTINGS`
   */
  blockedUsers: 1_000,
  /**
   * Maximum conversations with settings per user.
   * @limit Messages: conversations for which one user has settings → `TOO_MANY_SETTINGS`
   */
  settings: 100_000
} as const

/** Duplicated from layouts.ts, which imports this file. */
const uid = text(64)
export const emoji = text(conversationLimits.emojiBytes)

/**
 * The reactions with one emoji. `own` is true if the reader reacted with it, and `uids` lists the
 * first few users who did.
 */
const reaction = record({
  emoji,
  count: uint(),
  own: bool(),
  uids: list(uid, conversationLimits.namedUsers)
})

/**
 * The state of a content message after its amendments. The message takes the type, body and
 * mentions from its last edit. After a recall it is an empty text.
 *
 * - `asOf`: msgid of the newest amendment that is included. Apply only later amendments to this
 *   message, but always apply a recall.
 * - `editedAtMs`, `recalledAtMs`: wall-clock times; 0 if the message was not edited or recalled.
 * - `reactions`: in the order of their first use.
 */
export const messageStatus = record(
  {
    asOf: uint(),
    editedAtMs: uint(),
    recalledAtMs: uint(),
    recalledBy: uid,
    pinned: bool(),
    reactions: list(reaction, conversationLimits.emojis)
  },
  'messageStatus'
)
export type MessageStatus = ValueOf<typeof messageStatus>

/**
 * The thread of a reply: see docs/reference/rules.md.
 * - `broadcast`: the main timeline shows the reply too.
 * - `author`: the root's author, if the root is only in the archive. Set by the home set; otherwise
 *   empty.
 */
export const threadLink = record({ root: uint(), broadcast: bool(), author: uid }, 'threadLink')
export type ThreadLink = ValueOf<typeof threadLink>

/**
 * Summarizes a message's replies that are visible to the reader, up to msgid `asOf`. `uids` lists
 * the last few senders, most recent first.
 */
export const replySummary = record(
  { asOf: uint(), count: uint(), uids: list(uid, conversationLimits.namedUsers) },
  'replySummary'
)
export type ReplySummary = ValueOf<typeof replySummary>

/**
 * Selects a user's conversations.
 * - `prefix`: only the groups whose names begin with it. Empty selects direct conversations too.
 * - `tenantPrefix`: only the conversations in which all names begin with it.
 * - `unreadOnly`: only the conversations that count in `unreadTotals.conversations`.
 */
export const inboxFilter = record(
  { prefix: uid, tenantPrefix: uid, unreadOnly: bool() },
  'inboxFilter'
)
export type InboxFilter = ValueOf<typeof inboxFilter>

/**
 * What a user has not read. `conversations` have unread messages or are marked as unread.
 * `notified` counts the `messages` that the notification levels select, except in requests.
 */
export const unreadTotals = record(
  { conversations: uint(), messages: uint(), notified: uint() },
  'unreadTotals'
)
export type UnreadTotals = ValueOf<typeof unreadTotals>

export const notifyLevel = oneOf(notifyLevels)

/** The user's default notification level. `version` increases with each change. */
export const userLevel = record({ version: uint(), notify: notifyLevel }, 'userLevel')
export type UserLevel = ValueOf<typeof userLevel>

/** Do not add fields to this list, because it defines a record that is stored in rows. */
export const storedSettingsFields = {
  version: uint(),
  muted: bool(),
  pinned: bool(),
  archived: bool(),
  markedUnread: bool(),
  accepted: bool(),
  blocked: bool(),
  clearedTo: uint()
}

/**
 * A user's settings for one conversation. `version` counts the changes so far.
 *
 * - `notify`: only `all` or `nothing`; see `chosenLevel`.
 * - `muted`: the chosen level is `mentions` or `nothing`.
 * - `archived`, `markedUnread`: only applications act on them.
 * - `pinned`: the conversation appears at the top of the conversation list.
 * - `accepted`: the conversation is not a request.
 * - `blocked`: the user has blocked the other member. Not for groups.
 * - `clearedTo`: messages up to this msgid are hidden from the user. It only increases.
 */
export const conversationSettings = record(
  { ...storedSettingsFields, notify: added(optional(notifyLevel), undefined) },
  'conversationSettings'
)
export type ConversationSettings = ValueOf<typeof conversationSettings>

/** Returns the chosen notification level. `muted` without `notify` means `mentions`. */
export function chosenLevel(settings: ConversationSettings | undefined): NotifyLevel | 'default' {
  return settings?.notify ?? (settings?.muted ? 'mentions' : 'default')
}

export const defaultConversationSettings: ConversationSettings = {
  version: 0,
  muted: false,
  pinned: false,
  archived: false,
  markedUnread: false,
  accepted: false,
  blocked: false,
  clearedTo: 0
}

/** Do not add fields to this list, because it defines a record that is stored in commands. */
export const storedPatchFields = {
  muted: optional(bool()),
  pinned: optional(bool()),
  archived: optional(bool()),
  markedUnread: optional(bool()),
  accepted: optional(bool()),
  blocked: optional(bool()),
  clearedTo: optional(uint())
}

/** The settings to change. Setting `notify` also sets `muted`; `muted` alone clears `notify`. */
export const conversationPatch = record(
  { ...storedPatchFields, notify: added(optional(notifyLevel), undefined) },
  'conversationPatch'
)
export type ConversationPatch = ValueOf<typeof conversationPatch>

/**
 * With `request`, new conversations started by others are held as requests until the user accepts
 * them or replies.
 */
export const firstMessage = oneOf(['allow', 'request'])
/**
 * Who may add the user to groups. `contacts` means users to whom this user has written, or whose
 * request this user has accepted.
 */
export const groupAdds = oneOf(['everyone', 'contacts', 'none'])

/** Who may contact a user. `version` counts the changes made with PRIVACY. */
export const privacy = record(
  {
    version: uint(),
    firstMessage,
    groupAdds,
    blocked: list(uid, conversationLimits.blockedUsers),
    userLevel: added(optional(userLevel), undefined)
  },
  'privacy'
)
export type Privacy = ValueOf<typeof privacy>
