import type { NotifyLevel } from '@ringset/protocol/features'
import type { GroupSummary } from '../groups/group-api.ts'
import type { ConversationSettings, Message } from '../message-api.ts'

/** One entry of the conversation list. */
export interface Conversation {
  readonly session: string
  /** The other user; empty for a group. */
  readonly peer: string
  readonly group: GroupSummary | undefined
  /** The newest message. Undefined if the user cleared it, or if a group has no messages yet. */
  readonly latest: Message | undefined
  /** The list's sort key, in ms since 1970. */
  readonly atMs: number
  /**
   * The number of messages from others after `readTo`, except replies that were read in their
   * threads.
   */
  readonly unread: number
  /** In a group, the number of unread messages that mention the user. */
  readonly unreadMentions: number
  /** The last message that the user has read, on any device. */
  readonly readTo: number
  /** The last messages that the other user has read and received. */
  readonly peerReadTo: number
  readonly peerDeliveredTo: number
  readonly settings: ConversationSettings
  /**
   * The effective notification level. `notifiedCount` and `notifiedReplies` apply it to the unread
   * counts.
   */
  readonly notify: NotifyLevel
  /** Whether the other user started the conversation and this user has not accepted it yet. */
  readonly isRequest: boolean
  /** Whether this user has blocked the other user. */
  readonly isBlocked: boolean
}
