import type { ErrorCode } from '@ringset/sdk/client'

/**
 * User-facing error messages, in alphabetical order. Each says what to do next, and assumes no
 * knowledge of the server.
 */
export const englishErrors = {
  ACCOUNT_EXISTS: 'This name already has an account. Sign in, or choose another name.',
  ADDRESS_FORBIDDEN: 'The server may not contact this address. Use a public HTTPS address.',
  ADD_REFUSED:
    'One of these people does not allow you to add them, or is a guest. Send an invitation link, or ask an administrator to add the guest.',
  ARCHIVE_UNAVAILABLE: 'Older messages are not available at the moment. Try again later.',
  BAD_PROFILE:
    'A name cannot contain @. A handle must consist of digits and letters from a single alphabet, optionally separated by . _ or -.',
  BAD_ROOM:
    'This room name is empty, too long, or contains characters that are not allowed. Choose another name.',
  BAD_SEARCH: 'There is nothing to search for. Enter a word or a number.',
  BAD_SESSION:
    'This name is empty, too long, or contains characters that are not allowed. Choose another name.',
  BAD_UID:
    'This name is empty, too long, reserved, or contains characters that are not allowed. Choose another name.',
  BANNED: 'This account has been deactivated. Contact an administrator.',
  BODY_TOO_LARGE: 'The message is too long. Shorten it, or send it as a file.',
  CALL_OVER: 'This call has ended, or moved to another device. Start a new call.',
  CONVERSATION_EMPTY: 'This conversation has no messages yet. Send one first.',
  DATA_DAMAGED: 'Some of this data is damaged on the server. Contact an administrator.',
  DEVICE_REPLACED: 'You are now connected on another device. Continue there, or reconnect here.',
  DIRECTORY_SEARCH_OFF: 'Searching for people is turned off. Enter the exact handle.',
  DISK_NEARLY_FULL: 'The server has run out of space. Contact an administrator.',
  EDIT_WINDOW_OVER: 'It is too late to change this message. Send a new one instead.',
  FEATURE_DISABLED:
    'This feature is not available until the server is upgraded. Ask an administrator.',
  FILE_ALREADY_USED: 'This file belongs to another message. Attach it again.',
  FILE_NOT_ATTACHABLE: 'The upload has expired. Attach the file again.',
  FILE_NOT_FOUND: 'This file is no longer available. Ask the sender to send it again.',
  FILE_QUOTA_EXCEEDED: 'Your storage is full. Delete some files.',
  FILE_STORE_FAILED: 'File storage is temporarily unavailable. Try again later.',
  FILE_STORE_MISSING: 'The server has no storage for files. Contact an administrator.',
  FILE_STORE_NOT_OWNED: 'The server cannot store files right now. Contact an administrator.',
  FILE_TOO_LARGE: 'This file is too large. Send a smaller one.',
  FILE_TYPE_REFUSED: 'This server does not accept this type of file. Send it in another format.',
  FILE_UPLOADS_OFF: 'Uploads are turned off on this server. Share a link instead.',
  FORBIDDEN: 'You do not have permission to do this. Ask an administrator.',
  GROUP_ARCHIVED: 'This group is archived. Ask an admin to reopen it.',
  GROUP_CLOSED: 'You need an invitation to join this group. Ask one of its admins.',
  GROUP_DISSOLVED: 'This group was dissolved. Create a new group to continue.',
  GROUP_EXISTS: 'This name is taken. Choose another one.',
  GROUP_FULL: 'This group is full. Ask an admin to make room.',
  GROUP_MUTED: 'Only admins can post in this group. Ask one of them to post for you.',
  GROUP_NAME_TAKEN: 'Another group has this name, or one that looks like it. Choose another name.',
  GROUP_NOT_FOUND: 'There is no group with this name. Check the spelling.',
  GROUP_TOO_LARGE: 'This group has too many members for that. Use a smaller group.',
  HANDLE_TAKEN: 'Another person has this handle, or one that looks like it. Choose another one.',
  HOOK_FAILED: 'The server could not check this text. Try again later.',
  INVITATION_INVALID:
    'This link was already used or replaced, or has expired. If you have already set a password, sign ' +
    'in with it.',
  INVITE_INVALID: 'This invitation has expired or was revoked. Ask for a new link.',
  JOIN_REQUEST_INVALID: 'This person is no longer a full member of the team. Decline the request.',
  KICKED:
    'You are connected in another window, or an administrator has disconnected you. Reconnect to continue here.',
  LINE_BUSY: 'You are already in a phone call. End it first.',
  MEMBER_MUTED: 'An admin has muted you in this group. Ask an admin to unmute you.',
  MEMBER_REMOVED: 'You were removed from this group. Only an admin can add you again.',
  MESSAGE_NOT_FOUND: 'This message no longer exists. Reload the page if you still see it.',
  MESSAGE_RECALLED: 'That message was deleted. Ask its sender if you still need it.',
  MESSAGE_REFUSED: 'The server did not accept this text. Change it, and try again.',
  NOT_ADMIN: 'Only group admins can do this. Ask one of them.',
  NOT_ADMITTED: 'Your account does not have access to this chat. Ask an administrator.',
  NOT_AUTHOR: 'Only its sender can change this message. Ask them.',
  NOT_IN_PRODUCTION:
    'This action is not available, because this server is only a copy. Use your usual server.',
  NOT_MEMBER: 'You are not a member of this group. Join it, or ask an admin to add you.',
  NOT_OWNER: 'Only the owner of the group can do this. Ask the owner.',
  NO_GATEWAY: 'No server is available right now. Try again in a moment.',
  ORIGIN_REFUSED:
    'The server does not allow the chat at this address. Ask an administrator for the right one.',
  OUTSIDE_TENANT: 'This item belongs to another organization. Check the name or the link.',
  OVERLOADED: 'The server is too busy. Try again in a moment.',
  PASSWORD_WEAK: 'This password is too short or too easy to guess. Try a phrase of several words.',
  PUSH_DISABLED: 'This server does not send push notifications. Keep the page open to be notified.',
  RATE_LIMITED: 'Too many attempts. Try again in a minute.',
  REQUEST_TOO_LARGE: 'This request is too large for the server’s proxy. Contact an administrator.',
  REQUEST_TOO_SOON: 'You have just asked to join. Try again in a minute.',
  ROOM_BANNED: 'You are banned from this room. Contact an administrator.',
  ROOM_BUSY: 'The room is too busy. Try again in a moment.',
  ROOM_READ_ONLY: 'You can only read in this room. Write to people directly instead.',
  SET_UNAVAILABLE: 'Some servers are down. Try again later.',
  SIGNED_OUT: 'You were signed out. Sign in again to continue.',
  SIGN_IN_REFUSED: 'Incorrect username or password. Check both, and try again.',
  SIGN_IN_TOO_OLD: 'This needs a recent sign-in. Sign out, sign in again, and retry.',
  SLOW_MODE: 'This group is in slow mode. Wait a moment, then send the message again.',
  STORAGE_QUOTA_EXCEEDED:
    'You or your team have run out of storage. Delete some messages or files.',
  STORE_FAILED: 'This browser could not save your data. Free some disk space, and reload the page.',
  TARGET_IS_OWNER:
    'This cannot be done to the owner of the group. Ask the owner to hand it over first.',
  TARGET_NOT_MEMBER: 'This person is not a member of the group. Add them first.',
  TENANT_SUSPENDED: 'Your organization is suspended. Contact an administrator.',
  TIMEOUT: 'The request timed out. Check whether it worked, then try again.',
  TOO_MANY_CONNECTIONS: 'The server has too many connections. Try again in a moment.',
  TOO_MANY_EDITS: 'This message was edited too often. Delete it, and send a new one.',
  TOO_MANY_JOINS: 'You have joined too many times. Try again later.',
  TOO_MANY_NEW_CONVERSATIONS: 'You have started too many conversations. Try again later.',
  TOO_MANY_NEW_GROUPS: 'You have created too many groups. Try again later.',
  TOO_MANY_PINS: 'This conversation has too many pinned messages. Unpin one first.',
  TOO_MANY_REACTIONS:
    'This message has too many different reactions. Choose one that it already has.',
  TOO_MANY_REPLIES: 'This thread has too many replies. Start a new thread.',
  TOO_MANY_ROOMS: 'You are in too many rooms. Leave one first.',
  TOO_MANY_SETTINGS:
    'You have too many blocked people or conversation settings. Remove some first.',
  TOO_MANY_TIMERS: 'The timer of this conversation was changed too often. Try again later.',
  TRANSFER_TOO_SLOW: 'The connection is too slow for this file. Try again on a faster network.',
  UID_RETIRED: 'This name belonged to a deleted account. Choose another name.',
  UNREACHABLE: 'Cannot reach the server. Check your connection, and try again.',
  USER_BLOCKED: 'You have blocked this user. Unblock them first.',
  USER_DEACTIVATED:
    'This person’s account is deactivated. Ask an administrator if you need to reach them.',
  USER_UNKNOWN: 'Person not found. Check the spelling.',
  WRONG_CLUSTER: 'The server was replaced or reset. Reload the page.'
} satisfies Partial<Record<ErrorCode, string>>

/** Failures that have no error code of their own. */
export const englishCauses = {
  storeDamaged:
    'The data stored in this browser was damaged. Unsent messages may have been lost. Check your latest conversations.',
  guestExpired: 'Your guest access has expired. Ask the person who invited you to extend it.',
  reservedHandle: 'This handle is reserved for mentioning everyone. Choose another one.',
  offline: 'This device is offline. Connect it, and try again.',
  provider: 'Single sign-on failed. Contact an administrator.',
  proxy: (status: string) =>
    `A proxy responded instead of the server (status ${status}). Try again later.`,
  refusedText: (reason: string) => `${reason} (Change your text, and try again.)`,
  badInput: (details: string) =>
    `Something that you entered is not valid, or is too long. Check it, and try again. (Details: ${details})`,
  notDone: (code: string) =>
    `That did not work. Try again, and tell an administrator if it keeps happening. (Details: ${code})`,
  inDoubt: (code: string) =>
    `The server did not confirm this. Check whether it worked, then try again. (Details: ${code})`,
  pageFault: (details: string) =>
    `Something went wrong on this page. Reload it, and try again. (Details: ${details})`
}
