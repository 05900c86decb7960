import { refusal } from './error-code-entry.ts'

/** Group errors. */
export const groupErrors = {
  GROUP_NOT_FOUND: refusal(300, 'The group does not exist.', 'Check its name, or create it.'),
  GROUP_EXISTS: refusal(
    301,
    'This group name is already taken.',
    'Choose another name. Names are case-insensitive, and the name of a dissolved group cannot be reused.'
  ),
  GROUP_NAME_TAKEN: refusal(
    317,
    'The name belongs to a group that a user created, that was deleted, or that has another spelling.',
    'Do not use that group as your own: choose another name. Reserve a prefix for the back end in `permissions.namespaces`.'
  ),
  GROUP_DISSOLVED: refusal(
    302,
    'The group was dissolved.',
    'Its members can still read its messages. Create a new group to continue.'
  ),
  NOT_MEMBER: refusal(
    303,
    'The user is not a member of the group.',
    'Join the group, or ask an admin to add the user.'
  ),
  NOT_ADMIN: refusal(
    304,
    'Only a group admin can do this.',
    'Ask an admin, or ask the owner to make you an admin.'
  ),
  NOT_OWNER: refusal(
    305,
    'Only the group owner can do this.',
    'Ask the owner. Only the owner can change roles, remove or mute admins, and dissolve the group.'
  ),
  TARGET_IS_OWNER: refusal(
    306,
    'The owner of a group cannot be removed, muted or given another role.',
    'Transfer ownership to another member first.'
  ),
  TARGET_NOT_MEMBER: refusal(
    307,
    'One of the specified users is not a member of the group.',
    'Add the user first.'
  ),
  MEMBER_MUTED: refusal(
    308,
    'An admin has muted the user in this group.',
    'Wait for the mute to expire, or ask an admin to lift it.'
  ),
  GROUP_MUTED: refusal(
    309,
    'Only admins can post in this group.',
    'An admin can change the `posting` setting.'
  ),
  SLOW_MODE: refusal(
    316,
    'The group is in slow mode, and the user posted too recently.',
    'Wait for the `slowMode` interval to pass, then send the message again.'
  ),
  GROUP_ARCHIVED: refusal(
    790,
    'The group is archived.',
    'An admin can change the `status` setting.'
  ),
  GROUP_FULL: refusal(
    310,
    'The group has reached its member limit or its limit of pending join requests.',
    'Remove members or decline requests. Use a room for a larger audience.'
  ),
  GROUP_CLOSED: refusal(
    311,
    'The group can be joined only with an invitation.',
    'Ask an admin to invite or add the user.'
  ),
  INVITE_INVALID: refusal(
    312,
    'The invitation is invalid, has expired or was revoked.',
    'Ask an admin for a new one.'
  ),
  MEMBER_REMOVED: refusal(
    313,
    'The user was removed by an admin and cannot rejoin on their own.',
    'Ask an admin to add the user.'
  ),
  GROUP_TOO_LARGE: refusal(
    314,
    'The group is too large to report who has read a message.',
    'Read receipts are available in groups of up to 100 members.'
  ),
  TOO_MANY_JOINS: refusal(
    700,
    'The user has joined this group too often in the last hour.',
    'Try again later, or ask an admin to add the user. Operators can raise `limits.joinsPerHour`.'
  ),
  JOIN_REQUEST_INVALID: refusal(
    796,
    'The user has become a guest or has lost access since asking to join.',
    'Decline the request. After that, you can add the user.'
  ),
  REQUEST_TOO_SOON: refusal(
    315,
    'The user already asked to join this group less than a minute ago.',
    'Wait a minute and try again.'
  )
} as const
