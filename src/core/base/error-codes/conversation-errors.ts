import { refusal } from './error-code-entry.ts'

/** Why an amendment, a setting or an attempt to contact a user is refused. */
export const conversationErrors = {
  MESSAGE_NOT_FOUND: refusal(
    330,
    'The conversation has no content message with this msgid that the user may read.',
    'Check the msgid. Edits, reactions and changes of a group cannot be amended.'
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
    'The time in which the message could be edited or recalled is over.',
    'Send a new message, or ask an admin of the group to recall it. Operators set `limits.editWindowMs`.'
  ),
  TOO_MANY_EDITS: refusal(
    334,
    'The message has reached its limit of 50 edits.',
    'Recall it, and send a new message.'
  ),
  TOO_MANY_REACTIONS: refusal(
    335,
    'The message has reached its limit of 20 different emoji, or of 5,000 reactions.',
    'Use an emoji that the message already has, or remove a reaction.'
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
    'The user has blocked 1,000 users, or has settings for 100,000 conversations.',
    'Unblock another user first. With `firstMessage: request`, messages from new senders become requests, so you need not block them.'
  ),
  ADD_REFUSED: refusal(
    339,
    'The privacy settings of a user do not allow the caller to add that user to groups.',
    'Retry the change without that user, and send the user an invitation.'
  ),
  TOO_MANY_NEW_CONVERSATIONS: refusal(
    340,
    'The user has begun too many conversations in the last hour.',
    'Try again later. Operators set `limits.newConversationsPerHour`; back ends have no limit.'
  ),
  TOO_MANY_NEW_GROUPS: refusal(
    341,
    'The user has created too many groups in the last hour.',
    'Try again later. Operators set `limits.newGroupsPerHour`; back ends have no limit.'
  ),
  STORAGE_QUOTA_EXCEEDED: refusal(
    445,
    'The stored messages or other data of the user, or of the tenant, have reached their quota.',
    'Recall large messages or delete other data, or wait until old ones expire. If the user is below the quota, the tenant is full: ask the operator to raise `retention.quotas`.'
  ),
  CONVERSATION_EMPTY: refusal(446, 'The conversation has no messages.', 'Send a message first.'),
  TOO_MANY_TIMERS: refusal(
    620,
    'Messages of the conversation wait for 64 different timers.',
    'Wait until earlier messages have disappeared. The timer can always be turned off.'
  ),
  ARCHIVE_UNAVAILABLE: refusal(
    447,
    'These messages are in the archive, which does not answer.',
    'Try again later. Newer messages can still be read.'
  ),
  BAD_SEARCH: refusal(
    475,
    'The search has no word, or an invalid position.',
    'Give at least one letter or digit.'
  )
} as const
