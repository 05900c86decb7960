import { causedBy, refusal } from './error-code-entry.ts'

/** Errors from amendments, settings changes and attempts to contact a user. */
export const conversationErrors = {
  MESSAGE_NOT_FOUND: refusal(
    330,
    'No content message with this msgid is visible to the user in this conversation.',
    'Check the msgid. Edits, reactions and group changes cannot be amended.'
  ),
  MESSAGE_RECALLED: refusal(
    331,
    'The message was recalled.',
    'A recalled message cannot be edited, pinned or reacted to.'
  ),
  NOT_AUTHOR: refusal(
    332,
    'Only the sender of a message may edit or recall it.',
    'In a group, an admin can recall it.'
  ),
  EDIT_WINDOW_OVER: refusal(
    333,
    'The time window for editing or recalling this message has expired.',
    'Send a new message, or ask a group admin to recall it. Operators can raise `limits.editWindowMs`.'
  ),
  TOO_MANY_EDITS: refusal(
    334,
    'The message has reached its limit of 50 edits.',
    'Recall it, and send a new message.'
  ),
  TOO_MANY_REACTIONS: refusal(
    335,
    'The message has reached its limit of 20 different emoji, or of 5,000 reactions.',
    'React with an emoji that is already on the message, or remove a reaction.'
  ),
  TOO_MANY_REPLIES: refusal(
    349,
    'The thread has reached its limit of 5,000 replies.',
    'Send a new message.'
  ),
  TOO_MANY_PINS: refusal(
    336,
    'The conversation has reached its limit of 20 pinned messages.',
    'Unpin another message first.'
  ),
  USER_BLOCKED: refusal(
    337,
    'The sender has blocked the other member.',
    'Unblock that user first.'
  ),
  TOO_MANY_SETTINGS: refusal(
    338,
    'The user has reached the limit of 1,000 blocked users, or of 100,000 conversations with custom settings.',
    'Unblock another user first. With `firstMessage: request`, messages from new senders become requests, so you need not block them.'
  ),
  ADD_REFUSED: refusal(
    339,
    "The user's privacy settings do not allow the caller to add them to groups.",
    'Retry the change without that user, and send the user an invitation.'
  ),
  TOO_MANY_NEW_CONVERSATIONS: refusal(
    340,
    'The user has started too many conversations in the last hour.',
    'Try again later. Operators can raise `limits.newConversationsPerHour`; back ends have no limit.'
  ),
  TOO_MANY_NEW_GROUPS: refusal(
    341,
    'The user has created too many groups in the last hour.',
    'Try again later. Operators can raise `limits.newGroupsPerHour`; back ends have no limit.'
  ),
  STORAGE_QUOTA_EXCEEDED: refusal(
    445,
    'The user or the tenant has reached its storage quota.',
    'Recall large messages or delete other data, or wait until old ones expire. If the user is below the quota, the tenant is full: ask the operator to raise `retention.quotas`.'
  ),
  CONVERSATION_EMPTY: refusal(446, 'The conversation has no messages.', 'Send a message first.'),
  TOO_MANY_TIMERS: refusal(
    620,
    'The conversation has reached its limit of 64 pending disappearing-message timers.',
    'Wait until earlier messages have disappeared. The timer can always be turned off.'
  ),
  ARCHIVE_UNAVAILABLE: causedBy(
    'archive',
    refusal(
      447,
      'These messages are in the archive, which is not responding.',
      'Try again later. Newer messages can still be read.'
    )
  ),
  BAD_SEARCH: refusal(
    475,
    'The search query is empty, or its page cursor is invalid.',
    'Include at least one letter, digit or emoji in the query.'
  )
} as const
