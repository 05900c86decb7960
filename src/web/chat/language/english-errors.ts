import type { ErrorCode } from '@ringset/sdk/client'

/** User-facing error messages, in alphabetical order. They assume no knowledge of the server. */
export const englishErrors = {
  NO_GATEWAY: 'No server is available right now.',
  OVERLOADED: 'The server is too busy. Try again in a moment.',
  TIMEOUT: 'The request timed out.',
  ADD_REFUSED:
    'One of these people does not allow you to add them, or is a guest. Send an invitation link, or ask an administrator to add the guest.',
  ARCHIVE_UNAVAILABLE: 'Older messages are not available at the moment.',
  BAD_PROFILE:
    'A name cannot contain @. A handle must consist of digits and letters from a single alphabet, optionally separated by . _ or -.',
  BAD_SEARCH: 'Enter a word or a number.',
  BAD_SESSION: 'This name is empty, too long, or contains characters that are not allowed.',
  BAD_UID: 'This name is empty, too long, reserved, or contains characters that are not allowed.',
  BANNED: 'This account has been deactivated. Contact an administrator.',
  BODY_TOO_LARGE: 'The message is too long.',
  GROUP_DISSOLVED: 'This group was deleted.',
  MESSAGE_NOT_FOUND: 'This message no longer exists.',
  NOT_ADMIN: 'Only group admins can do this.',
  REQUEST_TOO_LARGE: 'This request is too large for the server’s proxy. Contact an administrator.',
  DEVICE_REPLACED: 'You are now connected on another device.',
  EDIT_WINDOW_OVER: 'It is too late to change this message.',
  FEATURE_DISABLED: 'This feature is not available until the server is upgraded.',
  FILE_NOT_ATTACHABLE: 'The upload has expired. Attach the file again.',
  FILE_NOT_FOUND: 'This file is no longer available.',
  FILE_QUOTA_EXCEEDED: 'Your storage is full. Delete some files.',
  FILE_STORE_FAILED: 'File storage is temporarily unavailable.',
  FILE_STORE_NOT_OWNED: 'The server cannot store files right now.',
  NOT_IN_PRODUCTION: 'This action is not available, because this server is only a copy.',
  FILE_TYPE_REFUSED: 'This server does not accept this type of file.',
  GROUP_ARCHIVED: 'This group is archived.',
  GROUP_CLOSED: 'You need an invitation to join this group.',
  GROUP_EXISTS: 'This name is taken.',
  GROUP_MUTED: 'Only admins can post in this group.',
  GROUP_NOT_FOUND: 'There is no group with this name.',
  HANDLE_TAKEN: 'Another person has this handle, or one that looks like it.',
  INVITATION_INVALID:
    'This link was already used or replaced, or has expired. If you have already set a password, sign ' +
    'in with it.',
  KICKED: 'You are connected in another window, or an administrator has disconnected you.',
  SLOW_MODE: 'This group is in slow mode. Wait a moment, then send the message again.',
  MEMBER_MUTED: 'An admin has muted you in this group.',
  MEMBER_REMOVED: 'You were removed from this group. Only an admin can add you again.',
  NOT_ADMITTED: 'Your account does not have access to this chat. Ask an administrator.',
  NOT_MEMBER: 'You are not a member of this group.',
  OUTSIDE_TENANT: 'This item belongs to another organization.',
  PASSWORD_WEAK: 'This password is too short or too easy to guess.',
  RATE_LIMITED: 'Too many attempts. Try again in a minute.',
  JOIN_REQUEST_INVALID: 'This person is no longer a full member of the team. Decline the request.',
  REQUEST_TOO_SOON: 'You have just asked to join. Try again in a minute.',
  TOO_MANY_JOINS: 'You have joined too many times. Try again later.',
  ROOM_BANNED: 'You are banned from this room.',
  ROOM_BUSY: 'The room is too busy. Try again in a moment.',
  SIGN_IN_REFUSED: 'Incorrect username or password.',
  SIGNED_OUT: 'You were signed out.',
  STORAGE_QUOTA_EXCEEDED:
    'You or your team have run out of storage. Delete some messages or files.',
  TOO_MANY_NEW_CONVERSATIONS: 'You have started too many conversations. Try again later.',
  TOO_MANY_NEW_GROUPS: 'You have created too many groups. Try again later.',
  TOO_MANY_REACTIONS: 'This message has too many different reactions.',
  TOO_MANY_REPLIES: 'This thread has too many replies.',
  TRANSFER_TOO_SLOW: 'The connection is too slow for this file.',
  TENANT_SUSPENDED: 'Your organization is suspended. Contact an administrator.',
  SET_UNAVAILABLE: 'Some servers are down. Try again later.',
  UNREACHABLE: 'Cannot reach the server.',
  USER_BLOCKED: 'You have blocked this user.',
  USER_DEACTIVATED: 'This person’s account is deactivated.',
  USER_UNKNOWN: 'Person not found.',
  WRONG_CLUSTER: 'The server was replaced or reset. Reload the page.'
} satisfies Partial<Record<ErrorCode, string>>

/** Failures that have no error code of their own. */
export const englishCauses = {
  storeDamaged: 'The data stored in this browser was damaged. Unsent messages may have been lost.',
  guestExpired: 'Your guest access has expired. Ask the person who invited you to extend it.',
  offline: 'This device is offline.',
  provider: 'Single sign-on failed. Contact an administrator.',
  proxy: (status: string) => `A proxy responded instead of the server (status ${status}).`
}
