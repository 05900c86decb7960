import { refusal } from './error-code-entry.ts'

/** Why a request about a group is refused. */
export const groupErrors = {
  GROUP_NOT_FOUND: refusal(300, 'The group does not exist.', 'Check its name, or create it.'),
  GROUP_EXISTS: refusal(
    301,
    'A group with this name exists, or has existed.',
    'Choose another name; case is ignored. The name of a dissolved group is not used again.'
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
    'Only an admin of the group may do this.',
    'Ask an admin, or ask the owner for the role.'
  ),
  NOT_OWNER: refusal(
    305,
    'Only the owner of the group may do this.',
    'Ask the owner. Only the owner changes roles, removes or mutes admins, and dissolves the group.'
  ),
  TARGET_IS_OWNER: refusal(
    306,
    'The owner of a group cannot be removed, muted or given another role.',
    'Make another member the owner first.'
  ),
  TARGET_NOT_MEMBER: refusal(
    307,
    'A user that the change names is not a member of the group.',
    'Add the user first.'
  ),
  MEMBER_MUTED: refusal(
    308,
    'An admin has muted the user in this group.',
    'Wait until the time is over, or ask an admin.'
  ),
  GROUP_MUTED: refusal(
    309,
    'Only admins may write to this group.',
    'An admin can change the setting `posting`.'
  ),
  SLOW_MODE: refusal(
    316,
    'The group is in slow mode, and the user has written too recently.',
    'Wait for the time of the setting `slowMode`, then send the message again.'
  ),
  GROUP_ARCHIVED: refusal(
    790,
    'The group is archived.',
    'An admin can change the setting `status`.'
  ),
  GROUP_FULL: refusal(
    310,
    'The group has reached its limit of members, or of requests to join.',
    'Remove members or decline requests. Use a room for a larger audience.'
  ),
  GROUP_CLOSED: refusal(
    311,
    'The group can be joined only with an invitation.',
    'Ask an admin for an invitation, or to add the user.'
  ),
  INVITE_INVALID: refusal(
    312,
    'The invitation is wrong, has expired or was revoked.',
    'Ask an admin for a new one.'
  ),
  MEMBER_REMOVED: refusal(
    313,
    'An admin has removed the user, who cannot join again without an admin.',
    'Ask an admin to add the user.'
  ),
  GROUP_TOO_LARGE: refusal(
    314,
    'The group is too large to report who has read a message.',
    'It is reported for groups of up to 100 members.'
  ),
  TOO_MANY_JOINS: refusal(
    700,
    'The user has joined this group too often in the last hour.',
    'Try again later, or ask an admin to add the user. Operators set `limits.joinsPerHour`.'
  ),
  JOIN_REQUEST_INVALID: refusal(
    796,
    'The user has become a guest or has lost access since asking to join.',
    'Decline the request. After that, you can add the user.'
  ),
  REQUEST_TOO_SOON: refusal(
    315,
    'The user has asked to join this group less than a minute ago.',
    'Ask again later.'
  )
} as const
