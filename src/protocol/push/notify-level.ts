import { groupLimits } from '../packets/group-layouts.ts'

/**
 * Which messages trigger a badge, a sound and a push notification. `mentions` covers mentions of
 * the user, and replies in threads that the user follows.
 */
export const notifyLevels = ['all', 'mentions', 'nothing'] as const
export type NotifyLevel = (typeof notifyLevels)[number]

/** Whether a group is so large that its default level is capped at `mentions`. */
export const isCrowded = (memberCount: number): boolean => memberCount > groupLimits.listedMembers

/** A conversation's effective notification level, from its own setting and the user's default. */
export function levelInForce(
  chosen: NotifyLevel | 'default',
  ofUser: NotifyLevel,
  isGroup: boolean,
  memberCount = 0
): NotifyLevel {
  if (chosen !== 'default') return chosen
  if (ofUser === 'all' && isCrowded(memberCount)) return 'mentions'
  // A direct message counts as a mention.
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

/** Counts the unread main-timeline messages that trigger a notification at the given level. */
export function notifiedCount({ notify, unread, unreadMentions }: ConversationCounts): number {
  return { all: unread, mentions: unreadMentions, nothing: 0 }[notify]
}

/**
 * Counts a followed thread's unread replies that trigger a notification, excluding those in
 * `notifiedCount`.
 */
export function notifiedReplies(notify: NotifyLevel, thread: ThreadCounts): number {
  if (notify === 'nothing') return 0
  return thread.unread - (notify === 'all' ? thread.broadcasts : thread.broadcastMentions)
}
