import { groupLimits } from '../packets/group-layouts.ts'

/**
 * What causes a badge, a sound and a push notification.
 * `mentions`: mentions of the user, and the replies in threads that the user follows.
 */
export const notifyLevels = ['all', 'mentions', 'nothing'] as const
export type NotifyLevel = (typeof notifyLevels)[number]

/** Whether the default level of a group is at most `mentions`. */
export const isCrowded = (memberCount: number): boolean => memberCount > groupLimits.listedMembers

/** The level of a conversation, given the choice for it and the user's default. */
export function levelInForce(
  chosen: NotifyLevel | 'default',
  ofUser: NotifyLevel,
  isGroup: boolean,
  memberCount = 0
): NotifyLevel {
  if (chosen !== 'default') return chosen
  if (ofUser === 'all' && isCrowded(memberCount)) return 'mentions'
  // A message of one person to another is addressed as a mention is.
  return ofUser === 'mentions' && !isGroup ? 'all' : ofUser
}

interface ConversationCounts {
  readonly notify: NotifyLevel
  readonly unread: number
  readonly unreadMentions: number
}

interface ThreadCounts {
  readonly unread: number
  readonly broadcasts: number
  readonly broadcastMentions: number
}

/** The unread messages of a main timeline that its level includes. */
export function notifiedCount({ notify, unread, unreadMentions }: ConversationCounts): number {
  return { all: unread, mentions: unreadMentions, nothing: 0 }[notify]
}

/** The unread replies of a followed thread that the level includes, and `notifiedCount` omits. */
export function notifiedReplies(notify: NotifyLevel, thread: ThreadCounts): number {
  if (notify === 'nothing') return 0
  return thread.unread - (notify === 'all' ? thread.broadcasts : thread.broadcastMentions)
}
