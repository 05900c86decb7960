// `npm run gen` writes this file. Do not edit it.

/** Why a call, or one message of a batch, has failed (RFC 9457). */
export interface Problem {
  /** `urn:ringset:error:` and the code. */
  readonly type: string
  /** The same text for all problems with this code. */
  readonly title: string
  /** The HTTP status. */
  readonly status: number
  /** What was wrong in this case. */
  readonly detail: string
  /** The stable name of the error, such as `NOT_MEMBER`. */
  readonly code: string
  /** What the caller or an operator can do. */
  readonly remedy: string
  /** `unknown`: the call may have taken effect. Retry it with the same `Idempotency-Key`. */
  readonly outcome: 'not-done' | 'unknown'
  /** Whether the same call may succeed later. */
  readonly retry: boolean
  /** Time to wait before the next attempt. */
  readonly retryAfterMs?: number | undefined
  /** For `HANDLER_REFUSED`: the code that the handler has given. For `SYNC_INTERRUPTED`: `replaced` if another call has the same device. */
  readonly reason?: string | undefined
}

/** The call has succeeded. */
export type Done = Record<string, never>

/** The result of a change. */
export interface Change {
  /** False if nothing changed. */
  readonly changed: boolean
  /** The number of connections that were closed. */
  readonly connections: number
  /** A set has yet to confirm the ban or its end. The cluster tells it when it is back. */
  readonly isPartial: boolean
}

/** Has no fields. */
export type GetKeyRequest = Record<string, never>

/** What a key may do. */
export interface GetKeyResponse {
  /** The name that the operator has given it. */
  readonly name: string
  /** The scopes of the methods that it may call. */
  readonly scopes: ReadonlyArray<string>
  /** Absent if the key may use all names. */
  readonly tenant?: string | undefined
  /** With a tenant: the prefix of every uid, group and room that the key may use. */
  readonly prefix?: string | undefined
  /** Absent if the key does not expire. */
  readonly expiresAtMs?: number | undefined
  /** The rate limit at each server. */
  readonly callsPerSecond: number
  /** The enabled features, out of `calls`, `directorySearch`, `disappearingMessages`, `files`, `linkPreviews` and `push`. Later versions may add names. */
  readonly features: ReadonlyArray<string>
}

/** A user and a lifetime. */
export interface IssueTokenRequest {
  /** The user. */
  readonly uid: string
  /** 1 to 31,536,000; default 3,600. The token expires with the key at the latest. */
  readonly ttlSeconds?: number | undefined
}

/** A connect token. */
export interface IssueTokenResponse {
  /** For the option `token` of the client SDK. */
  readonly token: string
  /** When the token expires. */
  readonly expiresAtMs: number
}

/** The structured content of a message. */
export interface Content {
  /** With a `customType`: fallback text for applications that do not support the type. */
  readonly text?: string | undefined
  /** At most 100 uids. In a group, each of these members gets an unread mention. */
  readonly mentions?: ReadonlyArray<string> | undefined
  /** The msgid of the message that this one replies to. */
  readonly replyTo?: number | undefined
  /** The original of a forwarded message, as the sender states it. */
  readonly forwarded?: Forwarded | undefined
  /** An application-defined type, such as `poll`; at most 64 bytes. */
  readonly customType?: string | undefined
  /** Application data: at most 1,000 values in 8 levels. Bytes are returned as base64. Send integers above 2^53 − 1 as strings: as numbers they are refused. */
  readonly fields?: Readonly<Record<string, unknown>> | undefined
  /** At most 10. To send one, call `CreateUpload` first. */
  readonly files?: ReadonlyArray<Attachment> | undefined
  /** The msgid of the root of a thread. Only that thread then shows the message. */
  readonly thread?: number | undefined
  /** With `thread`: the main timeline shows the reply too. */
  readonly broadcast?: boolean | undefined
  /** Mentions all members of a group. Only in the main timeline. */
  readonly mentionsAll?: boolean | undefined
  /** The preview of a link in the text, as the sender states it. */
  readonly preview?: LinkPreview | undefined
}

/** Metadata of a web page. */
export interface LinkPreview {
  /** The link. */
  readonly url?: string | undefined
  /** The title of the page. */
  readonly title?: string | undefined
  /** May be empty. */
  readonly description?: string | undefined
}

/** An attachment, as described by its sender. */
export interface Attachment {
  /** For `GetFileAddress`. */
  readonly id: string
  /** It may be any text. Never use it as a path. */
  readonly name: string
  /** A media type, such as `image/png`. */
  readonly type: string
  /** Its size. */
  readonly sizeBytes?: number | undefined
  /** For a picture or a video, in pixels. */
  readonly width?: number | undefined
  /** For a picture or a video, in pixels. */
  readonly height?: number | undefined
  /** For a video or a recording. */
  readonly durationMs?: number | undefined
  /** True for a voice message. */
  readonly voice?: boolean | undefined
  /** A thumbnail of the file. */
  readonly thumbnail?: Thumbnail | undefined
}

/** A small picture for a file. It is downloaded like a file. */
export interface Thumbnail {
  /** For `GetFileAddress`. */
  readonly id: string
  /** A media type. */
  readonly type: string
  /** Its size. */
  readonly sizeBytes?: number | undefined
  /** In pixels. */
  readonly width: number
  /** In pixels. */
  readonly height: number
}

/** Identifies an attachment. */
export interface GetFileAddressRequest {
  /** The conversation of the message. */
  readonly session: string
  /** The id of the file or thumbnail. */
  readonly id: string
}

/** The address of a download. It needs no key, and supports ranges. */
export interface FileAddress {
  /** A signed URL of an entry point or of the S3 store. */
  readonly url: string
  /** When the URL expires. */
  readonly expiresAtMs: number
}

/** A new bot. */
export interface CreateBotRequest {
  /** Up to 60 of a-z, 0-9 and `._-`, followed by `:bot`. The suffix is added if it is missing. */
  readonly uid: string
  /** The name in its profile. */
  readonly name?: string | undefined
  /** Receives the events of the conversations of the bot. It must be a public HTTPS address, or be in `outbound.allowedNetworks`. */
  readonly webhookUrl?: string | undefined
}

/** A change of a bot. */
export interface UpdateBotRequest {
  /** The bot. */
  readonly uid: string
  /** Replaces the key. */
  readonly newKey?: boolean | undefined
  /** Replaces the address and the secret of the webhook. An empty text removes it. */
  readonly webhookUrl?: string | undefined
}

/** The new secrets of a bot. They cannot be read again. */
export interface BotSecrets {
  /** The bot. */
  readonly uid: string
  /** For `Authorization: Bearer`. */
  readonly key?: string | undefined
  /** Signs the requests to the webhook, by the Standard Webhooks specification. */
  readonly webhookSecret?: string | undefined
}

/** Names a bot. */
export interface DeleteBotRequest {
  /** The bot. */
  readonly uid: string
}

/** A page of bots. */
export interface ListBotsResponse {
  /** By uid. */
  readonly bots: ReadonlyArray<Bot>
  /** Absent on the last page. */
  readonly nextPageToken?: string | undefined
  /** True if a set is down, and its bots are missing. */
  readonly isPartial: boolean
}

/** A bot, without its secrets. */
export interface Bot {
  /** It ends with `:bot`. */
  readonly uid: string
  /** When it was created. */
  readonly createdAtMs: number
  /** The scheme, host and port of its webhook. */
  readonly webhookOrigin?: string | undefined
  /** Why the last request to the webhook has failed. */
  readonly webhookError?: string | undefined
  /** Its slash commands. */
  readonly commands: ReadonlyArray<BotCommand>
  /** The administrator who created the API key that gave it its key, or who has taken it over. */
  readonly createdBy?: string | undefined
  /** Its key or its webhook is suspended with that API key. */
  readonly isSuspended: boolean
}

/** A slash command. */
export interface BotCommand {
  /** Up to 32 of a-z, 0-9, `_` and `-`, without the slash. */
  readonly name: string
  /** At most 100 bytes. */
  readonly description?: string | undefined
}

/** All commands of a bot. */
export interface SetBotCommandsRequest {
  /** The bot. With its own key, it may be omitted. */
  readonly uid?: string | undefined
  /** At most 25. */
  readonly commands?: ReadonlyArray<BotCommand> | undefined
}

/** A piece of a message. It has one of `to`, `group` and `session`. */
export interface StreamMessageRequest {
  /** The bot. With its own key, it may be omitted. */
  readonly from?: string | undefined
  /** The uid of the recipient. */
  readonly to?: string | undefined
  /** The name of a group. */
  readonly group?: string | undefined
  /** The id of a conversation. */
  readonly session?: string | undefined
  /** The same for all pieces of a message, and new for each message: up to 64 ASCII characters. */
  readonly id: string
  /** 0 for the first piece, then 1, 2 and so on. */
  readonly index?: number | undefined
  /** Appended to the text; at most 16,384 characters. An empty piece keeps the stream open. In JSON, a piece may end with the first half of a surrogate pair that the next one completes. */
  readonly text?: string | undefined
  /** Ends the stream, and stores the message. */
  readonly last?: boolean | undefined
  /** In the first piece: the msgid of the message that this one answers. */
  readonly replyTo?: number | undefined
  /** Without a further piece in this time, the stream is interrupted. 1 to 300; default 30. */
  readonly idleSeconds?: number | undefined
  /** In the first piece: the msgid of the root of its thread. */
  readonly thread?: number | undefined
}

/** The piece is on the disks of a majority of replicas. */
export interface StreamMessageResponse {
  /** After the last piece. */
  readonly sent?: SentMessage | undefined
}

/** A new file. It has one of `to`, `group` and `session`. */
export interface CreateUploadRequest {
  /** The sender of the message that the file will be attached to. */
  readonly from?: string | undefined
  /** The uid of the recipient. */
  readonly to?: string | undefined
  /** The name of a group. */
  readonly group?: string | undefined
  /** The id of a conversation. */
  readonly session?: string | undefined
  /** The name of the file. */
  readonly name: string
  /** A media type, such as `image/png`. */
  readonly type: string
  /** Its exact size. */
  readonly sizeBytes?: number | undefined
}

/** An upload whose content has not been sent yet. */
export interface Upload {
  /** For `Attachment.id`. */
  readonly id: string
  /** Accepts one PUT with the type `application/octet-stream`. It needs no key. */
  readonly url: string
}

/** People from another system. */
export interface ImportUsersRequest {
  /** Names the other system, such as `slack`: up to 16 of a-z and 0-9. */
  readonly source: string
  /** The prefix of the tenant into which it is imported. A key with a tenant must give it. */
  readonly prefix?: string | undefined
  /** At most 20. */
  readonly users: ReadonlyArray<SourceUser>
  /** Returns the result, but changes nothing. */
  readonly dryRun?: boolean | undefined
}

/** A person or a bot from another system. */
export interface SourceUser {
  /** Its id there: up to 40 letters, digits, `_` and `-`. */
  readonly id: string
  /** The name for a new profile. */
  readonly name?: string | undefined
  /** The handle for a new profile. A number is added if it is taken. */
  readonly handle?: string | undefined
  /** Only an address that the source has verified. */
  readonly email?: string | undefined
  /** Uses this user, instead of finding one by the address. */
  readonly uid?: string | undefined
  /** A new user is a bot without a key. */
  readonly bot?: boolean | undefined
  /** A new user is deactivated. */
  readonly deactivated?: boolean | undefined
  /** A new user is a guest. */
  readonly guest?: boolean | undefined
}

/** The user that each person maps to. */
export interface ImportUsersResponse {
  /** In the order of the request. */
  readonly users: ReadonlyArray<ImportedUser>
  /** The sign-in method of the cluster. Only with `accounts` do new users get an account. */
  readonly signIn: string
}

/** The user for one person. */
export interface ImportedUser {
  /** For `members` and `from`. */
  readonly uid: string
  /** Empty without a profile. */
  readonly handle: string
  /** `new`; `matched` to an existing user; `known` from an earlier call; or `erased`. */
  readonly state: string
  /** The role of the account: `none`, `guest`, `viewer` or `administrator`. */
  readonly role: string
}

/** A conversation from another system. */
export interface ImportConversationRequest {
  /** Names the other system, such as `slack`: up to 16 of a-z and 0-9. */
  readonly source: string
  /** The prefix of the tenant into which it is imported. A key with a tenant must give it. */
  readonly prefix?: string | undefined
  /** Its id there: up to 40 letters, digits, `_` and `-`. */
  readonly id: string
  /** The uids of all who have written, reacted or may read. The first one owns a group. */
  readonly members: ReadonlyArray<string>
  /** Makes it a new group with this name after the prefix. If that is taken, the group gets another one. */
  readonly name?: string | undefined
  /** Default: the name. At most 100 bytes. */
  readonly title?: string | undefined
  /** At most 1,024 bytes. */
  readonly description?: string | undefined
  /** Any user may join the group, and read its history. */
  readonly open?: boolean | undefined
  /** The group is read-only. */
  readonly archived?: boolean | undefined
  /** Returns the result, but changes nothing. */
  readonly dryRun?: boolean | undefined
  /** The members who have left the conversation. They never stay in a group that is in use. */
  readonly former?: ReadonlyArray<string> | undefined
  /** The position of the first message that the caller has. It is needed for `gaps`. */
  readonly firstPosition?: number | undefined
  /** The position of the last message. If it is already imported, the call changes nothing. */
  readonly lastPosition?: number | undefined
  /** The number of its messages. Without it, a count-based retention limit keeps a later import out of the conversation. */
  readonly messageCount?: number | undefined
}

/** Where messages are imported. */
export interface ImportedConversation {
  /** The id of the conversation. */
  readonly session: string
  /** The position of the last imported message; 0 for none. */
  readonly position: number
  /** The conversation cannot take this history, so `session` is an archived group of its own. */
  readonly inUse: boolean
  /** Retention deletes older messages. Absent if it keeps or archives them. */
  readonly maxAgeMs?: number | undefined
  /** Retention deletes all but this number of messages. */
  readonly maxCount?: number | undefined
  /** The largest message. */
  readonly bodyBytes: number
  /** The largest file. */
  readonly fileBytes: number
  /** Messages in these ranges were not imported, and cannot be added any more. */
  readonly gaps: ReadonlyArray<ImportGap>
}

/** Positions that no run has covered. */
export interface ImportGap {
  /** The position before the range. */
  readonly after: number
  /** The position after it. */
  readonly before: number
}

/** The next messages of one conversation. */
export interface ImportMessagesRequest {
  /** Names the other system, such as `slack`: up to 16 of a-z and 0-9. */
  readonly source: string
  /** The prefix of the tenant into which it is imported. A key with a tenant must give it. */
  readonly prefix?: string | undefined
  /** As in `ImportConversation`. */
  readonly id: string
  /** From its answer. */
  readonly session: string
  /** At most 2,000, ascending by position. A position up to the last imported one is not stored. It is a loss, unless it has this message already. */
  readonly messages?: ReadonlyArray<SourceMessage> | undefined
  /** Marks the imported messages as read, and lets people write in a new group. After an error with `retry`, retry the call. */
  readonly last?: boolean | undefined
  /** At most 2,000 ascending positions that the caller skips as imported. The response reports a loss with the code MESSAGE_NOT_FOUND for each one that no run has sent. */
  readonly skipped?: ReadonlyArray<number> | undefined
}

/** A message from another system. */
export interface SourceMessage {
  /** Increases within the conversation, and is the same in each run. For example, a time in microseconds. */
  readonly position: number
  /** The uid of the sender. */
  readonly from: string
  /** Its original time. If that is before the previous message's, it gets that message's time. */
  readonly atMs: number
  /** Markdown. */
  readonly text?: string | undefined
  /** The uids of the users who are @-mentioned in the text. */
  readonly mentions?: ReadonlyArray<string> | undefined
  /** From `CreateUpload`, with the same sender. */
  readonly files?: ReadonlyArray<Attachment> | undefined
  /** Has no effect: any message can be the root of a thread. */
  readonly hasReplies?: boolean | undefined
  /** The position of the root of its thread. */
  readonly thread?: number | undefined
  /** With `thread`: the main timeline shows it too. */
  readonly broadcast?: boolean | undefined
  /** Pins it. */
  readonly pinned?: boolean | undefined
  /** From at most 2,000 users. */
  readonly reactions?: ReadonlyArray<SourceReaction> | undefined
  /** These members leave a new group after this message. */
  readonly leaving?: ReadonlyArray<string> | undefined
  /** An application-defined type, as in `Content`. */
  readonly customType?: string | undefined
  /** Application data, as in `Content`. */
  readonly fields?: Readonly<Record<string, unknown>> | undefined
  /** Bytes that only the application understands, instead of any other content. In base64. */
  readonly data?: string | undefined
  /** Makes it a system notice. Its `from` must still be a member. */
  readonly notice?: boolean | undefined
  /** The members for whom this message and the later ones stay unread. */
  readonly unreadBy?: ReadonlyArray<string> | undefined
}

/** The users who have reacted with one emoji. */
export interface SourceReaction {
  /** At most 64 bytes. */
  readonly emoji: string
  /** Members of the conversation. */
  readonly uids?: ReadonlyArray<string> | undefined
}

/** The messages are stored. */
export interface ImportMessagesResponse {
  /** What this call could not store. */
  readonly losses: ReadonlyArray<ImportLoss>
}

/** A part of a message that was not stored. */
export interface ImportLoss {
  /** Of the message. */
  readonly position: number
  /** `message`, `reaction`, `pin` or `leave`; `thread` for a reply that is stored outside its thread; or `time` for a message that is stored with another time. */
  readonly part: string
  /** The reason, as an error code. */
  readonly code: string
}

/** The original of a forwarded message. */
export interface Forwarded {
  /** Its sender. */
  readonly from: string
  /** Its time. */
  readonly atMs?: number | undefined
}

/** A new message. It has one of `to`, `group` and `session`, and one of `text`, `content` and `data`. */
export interface SendMessageRequest {
  /** The uid of the sender. Only a notice to a group needs none. */
  readonly from?: string | undefined
  /** The uid of the recipient. */
  readonly to?: string | undefined
  /** The name of a group. */
  readonly group?: string | undefined
  /** The id of a conversation, as returned in other responses and events. */
  readonly session?: string | undefined
  /** Plain text. By default, a message has at most 64 KiB. */
  readonly text?: string | undefined
  /** A text with mentions, a reply or application data. */
  readonly content?: Content | undefined
  /** Bytes that only the application understands. In base64. */
  readonly data?: string | undefined
  /** Makes it a system notice, which applications show without a sender. Users can neither send, edit nor recall one. To reach a single user, send it from a uid of your service. */
  readonly notice?: boolean | undefined
  /** A random number from 1 to 2^52 − 1 that replaces the header `Idempotency-Key`. The sender's devices find it in the event of the message, which may arrive before this response. */
  readonly clientId?: number | undefined
  /** The message was queued, as in the outbox of an offline device, so it does not mark the earlier messages as read. A retry with `clientId` may add it. */
  readonly deferred?: boolean | undefined
  /** The idempotency key of this message, of at most 1,024 bytes. Unlike the header, it does not depend on the message's position in a batch, and it is the same key as `key` in the SDKs. */
  readonly key?: string | undefined
}

/** A message for later. It has one of `to`, `group` and `session`, and `text` or `content`. */
export interface ScheduleMessageRequest {
  /** The uid of the sender. */
  readonly from?: string | undefined
  /** The uid of the recipient. */
  readonly to?: string | undefined
  /** The name of a group. */
  readonly group?: string | undefined
  /** The id of a conversation. */
  readonly session?: string | undefined
  /** A plain text of at most 64 KiB. */
  readonly text?: string | undefined
  /** A text with mentions, files or other parts. */
  readonly content?: Content | undefined
  /** The time, at most 366 days ahead. */
  readonly atMs?: number | undefined
  /** Instead of `atMs`: a local time in `timeZone`, such as `2027-03-28T09:00`. A time that daylight saving time skips moves forward by the gap. For an ambiguous time, the earlier one is used. */
  readonly localTime?: string | undefined
  /** With `localTime`: a name such as `Europe/Berlin`. */
  readonly timeZone?: string | undefined
  /** With a user's token: the id of the new item, of 1 to 64 letters, digits, `_` and `-`. A call with an id that is in use has no effect. */
  readonly id?: string | undefined
}

/** A reminder. */
export interface CreateReminderRequest {
  /** The user to remind. */
  readonly uid?: string | undefined
  /** What the reminder says. */
  readonly text?: string | undefined
  /** The message to which it refers. The reminder has none of its text. */
  readonly about?: MessageRef | undefined
  /** The time, at most 366 days ahead. */
  readonly atMs?: number | undefined
  /** Instead of `atMs`: a local time in `timeZone`, such as `2027-03-28T09:00`. A time that daylight saving time skips moves forward by the gap. For an ambiguous time, the earlier one is used. */
  readonly localTime?: string | undefined
  /** With `localTime`: a name such as `Europe/Berlin`. */
  readonly timeZone?: string | undefined
  /** With a user's token: the id of the new item, of 1 to 64 letters, digits, `_` and `-`. A call with an id that is in use has no effect. */
  readonly id?: string | undefined
}

/** Names a message. */
export interface MessageRef {
  /** The id of its conversation. */
  readonly session: string
  /** Its position. */
  readonly msgid: number
}

/** A reminder or a message that is scheduled. */
export interface ScheduledId {
  /** For `UpdateScheduled` and `CancelScheduled`. */
  readonly id: string
  /** Its time. */
  readonly atMs: number
}

/** Names a user. */
export interface ListScheduledRequest {
  /** The user whose items are listed. */
  readonly uid?: string | undefined
}

/** The reminders and scheduled messages of a user. */
export interface ListScheduledResponse {
  /** At most 300, the earliest first. */
  readonly items: ReadonlyArray<Scheduled>
}

/** A reminder or a scheduled message that has not been sent. */
export interface Scheduled {
  /** For `UpdateScheduled` and `CancelScheduled`. */
  readonly id: string
  /** What it is. */
  readonly kind: 'message' | 'reminder'
  /** A message that has `failed` stays until it is changed or cancelled. */
  readonly state: 'waiting' | 'failed'
  /** Its time. */
  readonly atMs: number
  /** The conversation of a message. For a reminder, the user's own notes. */
  readonly session: string
  /** Its text and other parts. */
  readonly content: Content
  /** The message to which a reminder refers. */
  readonly about?: MessageRef | undefined
  /** Why it has failed: the code of an error, such as `NOT_MEMBER`. */
  readonly error?: string | undefined
}

/** A change of a reminder or a scheduled message. Absent fields stay as they are. */
export interface UpdateScheduledRequest {
  /** Its user. */
  readonly uid?: string | undefined
  /** Its id. */
  readonly id: string
  /** Replaces the whole content with plain text. */
  readonly text?: string | undefined
  /** Replaces the content of a message. */
  readonly content?: Content | undefined
  /** The time, at most 366 days ahead. */
  readonly atMs?: number | undefined
  /** Instead of `atMs`: a local time in `timeZone`, such as `2027-03-28T09:00`. A time that daylight saving time skips moves forward by the gap. For an ambiguous time, the earlier one is used. */
  readonly localTime?: string | undefined
  /** With `localTime`: a name such as `Europe/Berlin`. */
  readonly timeZone?: string | undefined
}

/** Names a reminder or a scheduled message. */
export interface CancelScheduledRequest {
  /** Its user. */
  readonly uid?: string | undefined
  /** Its id. */
  readonly id: string
}

/** The permanent position of a message. */
export interface SentMessage {
  /** The id of the conversation. */
  readonly session: string
  /** Increases with each message and each change in the conversation. */
  readonly msgid: number
  /** When the cluster accepted the message. */
  readonly atMs: number
}

/** A batch of messages. */
export interface SendMessagesRequest {
  /** At most 500. */
  readonly messages: ReadonlyArray<SendMessageRequest>
}

/** The results of a batch. */
export interface SendMessagesResponse {
  /** One for each message, in the same order. */
  readonly results: ReadonlyArray<SendResult>
  /** The number of results with a problem. */
  readonly failed: number
}

/** Has exactly one of its fields. */
export interface SendResult {
  /** The message is stored. */
  readonly sent?: SentMessage | undefined
  /** The message has failed. */
  readonly problem?: Problem | undefined
}

/** New content. It has one of `to`, `group` and `session`, and one of `text`, `content` and `data`. */
export interface EditMessageRequest {
  /** The sender of the message. Omit it for a notice to a group that has none. */
  readonly from?: string | undefined
  /** The other user. */
  readonly to?: string | undefined
  /** The name of a group. */
  readonly group?: string | undefined
  /** The id of a conversation. */
  readonly session?: string | undefined
  /** The message to change. */
  readonly msgid: number
  /** A plain text. */
  readonly text?: string | undefined
  /** Structured content. */
  readonly content?: Content | undefined
  /** Bytes. In base64. */
  readonly data?: string | undefined
}

/** A message to erase. It has one of `to`, `group` and `session`. */
export interface RecallMessageRequest {
  /** The member who is shown as having recalled it. In a group, it may be omitted. */
  readonly from?: string | undefined
  /** The other user. */
  readonly to?: string | undefined
  /** The name of a group. */
  readonly group?: string | undefined
  /** The id of a conversation. */
  readonly session?: string | undefined
  /** The message to erase. */
  readonly msgid: number
}

/** A stored message. */
export interface Message {
  /** The id of the conversation. */
  readonly session: string
  /** Its position. Edits, reactions and changes of a group take msgids too. */
  readonly msgid: number
  /** The sender. May be empty for a notice. */
  readonly from: string
  /** When the cluster accepted it. */
  readonly atMs: number
  /** `break`: messages before it were lost, as after a restore. `other`: unknown or malformed. */
  readonly type: 'text' | 'structured' | 'bytes' | 'url' | 'break' | 'other'
  /** The text or the URL. Empty for the other types, and after a recall. */
  readonly text: string
  /** For the type `structured`. */
  readonly content?: Content | undefined
  /** For the types `bytes` and `other`. In base64. */
  readonly data?: string | undefined
  /** Whether it is a system notice. */
  readonly notice: boolean
  /** The time of the last edit. */
  readonly editedAtMs?: number | undefined
  /** Whether its content was erased. */
  readonly recalled: boolean
  /** Whether it is pinned in its conversation. */
  readonly pinned: boolean
  /** The reactions of the members. */
  readonly reactions: ReadonlyArray<Reaction>
  /** For a reply: the msgid of the root of its thread. Unlike `content.thread`, it was checked. */
  readonly thread?: number | undefined
  /** For a reply: whether the main timeline shows it too. */
  readonly broadcast?: boolean | undefined
  /** Only for the root of a thread. */
  readonly replies?: Replies | undefined
  /** When its timer expires. A client that stores it deletes it then, even while offline. */
  readonly disappearsAtMs?: number | undefined
}

/** The replies to a message. */
export interface Replies {
  /** Their number. */
  readonly count: number
  /** The last three senders, the latest first. */
  readonly uids: ReadonlyArray<string>
}

/** Names a user. */
export interface ListThreadsRequest {
  /** The user who follows the threads. */
  readonly uid?: string | undefined
}

/** The threads that a user follows. */
export interface ListThreadsResponse {
  /** At most 1,000: those with unread replies first, then the newest. */
  readonly threads: ReadonlyArray<Thread>
}

/** A thread as one member sees it. */
export interface Thread {
  /** The id of the conversation. */
  readonly session: string
  /** The msgid of its root. */
  readonly root: number
  /** The msgid of its newest reply; 0 if there is none, or only archived ones. */
  readonly latest: number
  /** The member has read the replies up to this msgid. */
  readonly readTo: number
  /** The number of later replies. */
  readonly unread: number
}

/** The users who have reacted with one emoji. */
export interface Reaction {
  /** The emoji. */
  readonly emoji: string
  /** The number of users. */
  readonly count: number
  /** At most three of them. */
  readonly uids: ReadonlyArray<string>
  /** True if the reader is one of the users. */
  readonly own?: boolean | undefined
}

/** A reaction to a message. It has one of `to`, `group` and `session`. */
export interface ReactionRequest {
  /** The member who reacts or reads. */
  readonly uid?: string | undefined
  /** The other user. */
  readonly to?: string | undefined
  /** The name of a group. */
  readonly group?: string | undefined
  /** The id of a conversation. */
  readonly session?: string | undefined
  /** The message. */
  readonly msgid: number
  /** One emoji. */
  readonly emoji: string
}

/** The users with one reaction. */
export interface ListReactorsResponse {
  /** The earliest first. */
  readonly uids: ReadonlyArray<string>
}

/** A part of a history. It has one of `to`, `group` and `session`. */
export interface ListMessagesRequest {
  /** The member who reads. */
  readonly uid?: string | undefined
  /** The other user. */
  readonly to?: string | undefined
  /** The name of a group. */
  readonly group?: string | undefined
  /** The id of a conversation. */
  readonly session?: string | undefined
  /** Returns the oldest messages after this one; 0 for the beginning. To continue, pass the last msgid of the response, until a response has no messages. */
  readonly afterMsgid?: number | undefined
  /** Returns the newest messages before this one. To continue, pass the first msgid of the response. */
  readonly beforeMsgid?: number | undefined
  /** 1 to 200; default 50. A response may have fewer messages if they are large. */
  readonly limit?: number | undefined
  /** Returns only this root and the replies in its thread. */
  readonly thread?: number | undefined
  /** `nextPageToken` of the previous response, or empty for the first page. It replaces the value of `afterMsgid` or `beforeMsgid`. With this field, a page may be empty even if more pages follow. */
  readonly pageToken?: string | undefined
}

/** A part of a history. */
export interface ListMessagesResponse {
  /** Oldest first. */
  readonly messages: ReadonlyArray<Message>
  /** The newest msgid of the conversation that the member may read; 0 if there is none. */
  readonly latestMsgid: number
  /** A part of the cluster does not respond, so the newest messages may be missing. */
  readonly stale: boolean
  /** Continues in the same direction. Absent on the last page. */
  readonly nextPageToken?: string | undefined
}

/** A search. Without `to`, `group` and `session`, it covers all conversations of the user. */
export interface SearchMessagesRequest {
  /** The user who searches. */
  readonly uid?: string | undefined
  /** At most 256 bytes, with at least one letter or digit. May be empty with `from` or `hasFiles`. */
  readonly words?: string | undefined
  /** Only the conversation with this user. */
  readonly to?: string | undefined
  /** Only this group. */
  readonly group?: string | undefined
  /** Only the conversation with this id. */
  readonly session?: string | undefined
  /** 1 to 100; default 20. */
  readonly limit?: number | undefined
  /** `nextPageToken` of the previous response. */
  readonly pageToken?: string | undefined
  /** Only the messages of this uid. */
  readonly from?: string | undefined
  /** Only messages with files. */
  readonly hasFiles?: boolean | undefined
  /** Only messages from this time on. */
  readonly sinceMs?: number | undefined
  /** Only messages before this time. */
  readonly beforeMs?: number | undefined
}

/** A page of results. The search is complete only when `nextPageToken` is absent. While an account is being indexed, a page may be short, or after ten seconds even empty. */
export interface SearchMessagesResponse {
  /** The newest first. */
  readonly messages: ReadonlyArray<Message>
  /** Absent on the last page. */
  readonly nextPageToken?: string | undefined
  /** The archive is not available, so older messages may be missing. */
  readonly partial: boolean
  /** All messages after this time have been searched. Absent on the last page. */
  readonly searchedToMs?: number | undefined
}

/** A page of the data of a user. */
export interface ExportUserRequest {
  /** The user. */
  readonly uid: string
  /** `nextPageToken` of the previous response. */
  readonly pageToken?: string | undefined
  /** Uses the uid even if `CheckUser` reports it as unknown. Otherwise the call then fails with USER_UNKNOWN. */
  readonly exact?: boolean | undefined
}

/** A page of an export. It may be empty although more pages follow. docs/operate/user-data.md describes the objects, which are those of `ringset user export`. */
export interface ExportUserResponse {
  /** Only on the first page: `uid`, the privacy settings, the ban and the connected devices. */
  readonly user?: Readonly<Record<string, unknown>> | undefined
  /** Each has `session`, `with` or `group` and `role`, `readTo` and `settings`. */
  readonly conversations: ReadonlyArray<Readonly<Record<string, unknown>>>
  /** Each has `kind` (`message`, `edit` or `membership`), `session`, `msgid`, `from` and `at`. The first two kinds have `type`, and `text` or `bodyBase64`. */
  readonly messages: ReadonlyArray<Readonly<Record<string, unknown>>>
  /** The messages of the user that rooms keep. Each has `room`, `id`, `at` and a body. */
  readonly roomMessages: ReadonlyArray<Readonly<Record<string, unknown>>>
  /** Absent on the last page. */
  readonly nextPageToken?: string | undefined
  /** A set is down. This page lacks its rooms, and may lack the newest messages of its conversations. */
  readonly isPartial: boolean
}

/** The progress of the erasure of a user. */
export interface Erasure {
  /** `none` if no erasure of this user has ever begun. */
  readonly state: 'none' | 'running' | 'finished'
  /** While it is running: the number of the user's conversations that are done. */
  readonly conversations: number
  /** When the last erasure has ended. */
  readonly finishedAtMs?: number | undefined
  /** A set is down, or the arbiters are. The cluster completes the erasure when they are back. */
  readonly isPartial: boolean
}

/** A page of the conversations of a user. */
export interface ListConversationsRequest {
  /** The user. */
  readonly uid?: string | undefined
  /** 1 to 1,000; default 50. */
  readonly limit?: number | undefined
  /** `nextPageToken` of the previous response. */
  readonly pageToken?: string | undefined
  /** The sum of the `checksum` of the conversations that the caller has. If the page has the same sum, the response omits its conversations. */
  readonly knownChecksum?: number | undefined
  /** Lists only the groups whose names begin with this, such as `order-`. */
  readonly prefix?: string | undefined
  /** Lists only the conversations that have unread messages, or are marked as unread. */
  readonly unreadOnly?: boolean | undefined
  /** Adds `totals` to the response. `prefix` and `unreadOnly` do that too. */
  readonly withTotals?: boolean | undefined
}

/** A page of conversations. It may be short or empty although more pages follow. */
export interface ListConversationsResponse {
  /** The conversations. */
  readonly conversations: ReadonlyArray<Conversation>
  /** Absent on the last page. */
  readonly nextPageToken?: string | undefined
  /** True if the page has the sum `knownChecksum`. */
  readonly isUnchanged?: boolean | undefined
  /** What is unread in all conversations that match `prefix`, not only on this page. */
  readonly totals?: UnreadTotals | undefined
}

/** What a user has not read. Replies that only a thread shows do not count. */
export interface UnreadTotals {
  /** The conversations that have unread messages, or are marked as unread. */
  readonly conversations: number
  /** The sum of their `unread`. */
  readonly messages: number
  /** The number for a badge: `messages` without requests, and without what the user has muted. */
  readonly notified: number
}

/** A conversation as one member sees it. */
export interface Conversation {
  /** Its id. */
  readonly session: string
  /** The other user, in a direct conversation. */
  readonly peer?: string | undefined
  /** The name of the group. */
  readonly group?: string | undefined
  /** The title of the group. */
  readonly title?: string | undefined
  /** The number of unread messages. */
  readonly unread: number
  /** The member has read all messages up to this msgid. */
  readonly readTo: number
  /** The newest message, if the member sees one. */
  readonly latest?: Message | undefined
  /** In a direct conversation: the read cursor of the other member. */
  readonly peerReadTo: number
  /** In a direct conversation: a device of the other member has the messages up to this msgid. */
  readonly peerDeliveredTo: number
  /** The newest msgid that the member may know. It may be that of a change. */
  readonly latestMsgid: number
  /** The time of the newest message, or of the join. It decides the order of the list. */
  readonly atMs: number
  /** The number of unread messages that mention the member. */
  readonly unreadMentions: number
  /** What the member has set. */
  readonly settings: ConversationSettings
  /** Whether the other user started the conversation, and the member has not accepted it yet. */
  readonly isRequest: boolean
  /** In a group: the relation of the user to it. */
  readonly membership?: 'none' | 'requested' | 'member' | 'left' | 'removed' | undefined
  /** In a group: the role of the member. */
  readonly role?: 'member' | 'admin' | 'owner' | undefined
  /** In a group: the number of its members; 0 for a former member. */
  readonly memberCount?: number | undefined
  /** In a group: whether it is dissolved. */
  readonly dissolved?: boolean | undefined
  /** Changes when the member follows or reads a thread. `ListThreads` has the present state. */
  readonly threadsVersion: number
  /** A hash of the other fields, below 2^40. */
  readonly checksum: number
  /** In a group: the `data` of its settings. Absent for a former member. */
  readonly data?: Readonly<Record<string, unknown>> | undefined
}

/** What one member has set for a conversation. In a request, absent fields stay as they are. A response omits those that have their default. */
export interface ConversationSettings {
  /** The list begins with these conversations. */
  readonly pinned?: boolean | undefined
  /** Only applications act on it. */
  readonly archived?: boolean | undefined
  /** Only applications act on it. */
  readonly markedUnread?: boolean | undefined
  /** The messages that cause notifications. */
  readonly notify?: 'default' | 'all' | 'mentions' | 'nothing' | undefined
  /** The member does not get the messages up to this msgid any more. It cannot be undone. */
  readonly clearedTo?: number | undefined
  /** In a direct conversation: the other user is blocked. */
  readonly blocked?: boolean | undefined
  /** In a direct conversation: the member has accepted the request. */
  readonly accepted?: boolean | undefined
}

/** New settings. It has one of `to`, `group` and `session`. */
export interface UpdateConversationRequest {
  /** The member. */
  readonly uid?: string | undefined
  /** The other user. */
  readonly to?: string | undefined
  /** The name of a group. */
  readonly group?: string | undefined
  /** The id of a conversation. */
  readonly session?: string | undefined
  /** The settings that change. */
  readonly settings: ConversationSettings
}

/** A typing indicator. It has one of `to`, `group` and `session`. */
export interface SendTypingRequest {
  /** The member who types. */
  readonly uid?: string | undefined
  /** The other user. */
  readonly to?: string | undefined
  /** The name of a group. */
  readonly group?: string | undefined
  /** The id of a conversation. */
  readonly session?: string | undefined
  /** False if the member has stopped without sending a message. Default: true. */
  readonly typing?: boolean | undefined
}

/** A message that a user has read. It has one of `to`, `group` and `session`. */
export interface MarkReadRequest {
  /** The reader. */
  readonly uid?: string | undefined
  /** The uid of the other member. */
  readonly to?: string | undefined
  /** The name of a group. */
  readonly group?: string | undefined
  /** The id of a conversation. */
  readonly session?: string | undefined
  /** All messages up to this one are read. A msgid above the newest one of the conversation has no effect. */
  readonly msgid: number
  /** The msgid of the root of a thread, which has its own cursor. */
  readonly thread?: number | undefined
}

/** How far a user has read. */
export interface ReadState {
  /** The msgid of the read cursor. It never decreases. */
  readonly readTo: number
  /** The number of messages from others after it. */
  readonly unread: number
}

/** A thread, and whether a user follows it. It has one of `group` and `session`. */
export interface FollowThreadRequest {
  /** The member. */
  readonly uid?: string | undefined
  /** The name of the group. */
  readonly group?: string | undefined
  /** The id of its conversation. */
  readonly session?: string | undefined
  /** The msgid of the root of the thread. */
  readonly thread: number
  /** Default: true. */
  readonly following?: boolean | undefined
}

/** A device, and the position that it has reached. */
export interface SyncRequest {
  /** The user. */
  readonly uid?: string | undefined
  /** A name that the client chooses once: up to 48 letters, digits, `.`, `_` and `-`. A new device begins after the newest messages. It has one call at a time. */
  readonly device: string
  /** `next` of the last response whose events are processed. Without it, the device continues at the position that it has presented last. */
  readonly since?: string | undefined
  /** The longest time to wait for an event: 0 to 300; default 50. */
  readonly waitSeconds?: number | undefined
  /** The largest number of events: 1 to 100; default 100. Those of `include` do not count. */
  readonly limit?: number | undefined
  /** Further events. `conversations`: `conversation`, `update`, `read` and `outdated`. `typing`: `typing`. `presence`: `presence`. `profiles`: `profile`. */
  readonly include?: ReadonlyArray<'conversations' | 'typing' | 'presence' | 'profiles'> | undefined
  /** The class in which the device counts for the limits of the user. Default: `bot`. */
  readonly deviceClass?: 'mobile' | 'desktop' | 'web' | 'bot' | undefined
  /** A random name, in the form of `device`, that a program chooses at each start. When another one connects with the same device, the calls of this one fail with DEVICE_REPLACED. */
  readonly poller?: string | undefined
  /** The users for `presence` and `profiles`; at most 200. */
  readonly watch?: ReadonlyArray<string> | undefined
  /** Replaces most messages of the large groups that are not in `shown` by events of the type `skip`. */
  readonly passive?: boolean | undefined
  /** With `passive`: the ids of the conversations that the application shows; at most 32. */
  readonly shown?: ReadonlyArray<string> | undefined
  /** For `presence`: the names of groups. Their members in `watch` are visible like contacts if the group has at most ten, and its namespace allows `presence`. */
  readonly watchGroups?: ReadonlyArray<string> | undefined
}

/** The next events of a device. */
export interface SyncResponse {
  /** In the order of each conversation. Empty if the wait timed out. */
  readonly events: ReadonlyArray<Event>
  /** For `since`. It is opaque, and has at most 2,000 ASCII characters. */
  readonly next: string
  /** Only with `include`: whether the device has all events now. */
  readonly isCurrent?: boolean | undefined
}

/** An event in one of the user's conversations, including the user's own actions. */
export interface Event {
  /** Ignore a type that you do not know. `message`: a new message. `edit`, `recall`, `react`, `unreact`, `pin`, `unpin`: a change of the message `target`. `group`: a change of the members or settings. `delete`: retention has deleted a range of messages. `gap`: a range of messages cannot be delivered. `reset`: the device cannot continue at its position, so events of any conversation may be missing. Only on request: `conversation`: the present state of a conversation. `update`: the present state of the message `target`. `outdated`: any conversation may have changed, so read the list again. `skip`: a passive device does not get a range of messages. `read`: in a group of at most ten, `from` has read up to `target`; it may be lost. `typing`, `presence`, `profile`. */
  readonly type: string
  /** The id of the conversation. Empty for `reset`, `outdated`, `presence` and `profile`. */
  readonly session: string
  /** Identifies the event in its conversation, and rises. 0 for `reset` and the events of `include`. */
  readonly msgid: number
  /** The user who caused it. Empty for a back end or the cluster. For `profile`: its user. */
  readonly from: string
  /** When it happened. */
  readonly atMs: number
  /** In a direct conversation: the other member. */
  readonly peer?: string | undefined
  /** In a group: its name. */
  readonly group?: string | undefined
  /** For `message`. It may already include later changes, whose events still follow. For `update`: absent if the message cannot be read. */
  readonly message?: Message | undefined
  /** The msgid of the changed message. For `read`: that of the last message read. */
  readonly target?: number | undefined
  /** For `edit`: the new text. */
  readonly text?: string | undefined
  /** For `edit`: the new structured content. */
  readonly content?: Content | undefined
  /** For `edit`: the new bytes. In base64. */
  readonly data?: string | undefined
  /** For `react` and `unreact`. */
  readonly emoji?: string | undefined
  /** For `group`: `create`, `update`, `add`, `join`, `leave`, `remove`, `role`, `mute`, `dissolve`, `request` or `decline`. `GetGroup` has the present state. */
  readonly action?: string | undefined
  /** For `group`: the users whose membership, role or mute has changed. For `presence`: all users of `watch` who are online. */
  readonly uids: ReadonlyArray<string>
  /** For `delete`, `gap` and `skip`: the first msgid of the range. */
  readonly firstMsgid?: number | undefined
  /** For `delete`, `gap` and `skip`: the last msgid of the range. */
  readonly lastMsgid?: number | undefined
  /** For `conversation`: absent if it is not in the list of the user. */
  readonly conversation?: Conversation | undefined
  /** For a `message` that the user sent, with `conversations`: the `clientId` with which it was sent. */
  readonly clientId?: number | undefined
  /** For `typing`: false if the user has stopped. Otherwise show it for 5 s. */
  readonly typing?: boolean | undefined
  /** For `profile`: absent if the user has none. */
  readonly profile?: Profile | undefined
}

/** Users. */
export interface GetUsersRequest {
  /** At most 500. */
  readonly uids: ReadonlyArray<string>
  /** While a set is down, its users get a `problem`. Otherwise the whole call fails. */
  readonly allowPartial?: boolean | undefined
}

/** The state of users. */
export interface GetUsersResponse {
  /** In the order of the request. A uid that was never used is offline. */
  readonly users: ReadonlyArray<User>
}

/** The state of a user. */
export interface User {
  /** The user. */
  readonly uid: string
  /** Whether a device is connected. */
  readonly online: boolean
  /** The connected devices. */
  readonly devices: ReadonlyArray<Device>
  /** Absent unless the user is banned. */
  readonly bannedSinceMs?: number | undefined
  /** With `allowPartial`: why the state of this user is unknown. Only `uid` is valid then. */
  readonly problem?: Problem | undefined
}

/** How a user appears to others. */
export interface Profile {
  /** The user. */
  readonly uid: string
  /** Not unique: show it together with the handle. */
  readonly name: string
  /** Unique in the tenant, without `@`. */
  readonly handle: string
  /** Empty without one. */
  readonly status: string
  /** Changes with the picture; empty without one. */
  readonly pictureId: string
  /** Whether a search finds the user. Absent in the results of `FindProfiles`. */
  readonly isListed?: boolean | undefined
  /** `invited`: has not signed in yet. Absent for an active user. */
  readonly state?: 'invited' | 'deactivated' | undefined
  /** True for a bot or an incoming webhook. */
  readonly isBot?: boolean | undefined
  /** True for a guest. */
  readonly isGuest?: boolean | undefined
}

/** Names users. */
export interface GetProfilesRequest {
  /** At most 500. */
  readonly uids: ReadonlyArray<string>
}

/** The profiles of users. */
export interface GetProfilesResponse {
  /** In the order of the request. Users without a profile are missing. */
  readonly profiles: ReadonlyArray<Profile>
  /** At an entry point: the users whose sets did not respond. */
  readonly unavailable: ReadonlyArray<string>
}

/** A search for people. Without `text` and `handle`, it returns all listed users, by name. */
export interface FindProfilesRequest {
  /** The user whose tenant is searched. Default: the users without a tenant. */
  readonly uid?: string | undefined
  /** Each word must begin a word of the name, or of the handle. Finds only listed users. */
  readonly text?: string | undefined
  /** An exact handle. */
  readonly handle?: string | undefined
  /** `nextPageToken` of the previous response. */
  readonly pageToken?: string | undefined
  /** The most results for `text`, up to 100. Default: 20. */
  readonly limit?: number | undefined
}

/** The people that were found. */
export interface FindProfilesResponse {
  /** The best match first. A page has 50 in the list of all users. */
  readonly profiles: ReadonlyArray<Profile>
  /** Only the list of all users has further pages. */
  readonly nextPageToken?: string | undefined
  /** True if a set is down, and its part of this page is missing. */
  readonly isPartial: boolean
  /** True if more people match `text`. */
  readonly hasMore?: boolean | undefined
}

/** A change of a profile. Absent fields stay as they are. */
export interface UpdateProfileRequest {
  /** The user. */
  readonly uid: string
  /** 1 to 64 characters. */
  readonly name?: string | undefined
  /** 1 to 32 letters and digits, with `.`, `_` or `-` between them. */
  readonly handle?: string | undefined
  /** At most 140 characters. */
  readonly status?: string | undefined
  /** PNG, JPEG or WebP of at most 32 KiB. An empty value removes the picture. In base64. */
  readonly picture?: string | undefined
  /** Whether a search finds the user. */
  readonly isListed?: boolean | undefined
}

/** The result of a change. */
export interface UpdateProfileResponse {
  /** As it is stored now. */
  readonly profile: Profile
}

/** A connected device. */
export interface Device {
  /** As reported by the client. */
  readonly deviceId: string
  /** Such as `mobile`, `desktop` or `web`. */
  readonly deviceClass: string
  /** When it connected. */
  readonly sinceMs: number
}

/** A user. */
export interface UserRequest {
  /** The user. */
  readonly uid: string
  /** Uses the uid even if `CheckUser` reports it as unknown. Otherwise the call then fails with USER_UNKNOWN. */
  readonly exact?: boolean | undefined
  /** For `DeactivateUser` and `EraseUser`: suspends all that `ListCreations` shows at once. Otherwise keys with administrative scopes stop at once, and the rest after seven days. */
  readonly suspendNow?: boolean | undefined
}

/** A page of a list. A key with a tenant gets only the names of that tenant. */
export interface PageRequest {
  /** `nextPageToken` of the previous response. */
  readonly pageToken?: string | undefined
}

/** A page of users. It may be short or empty although more pages follow. */
export interface ListUsersResponse {
  /** At most 200. */
  readonly users: ReadonlyArray<User>
  /** Absent on the last page. */
  readonly nextPageToken?: string | undefined
  /** True if a set is down, and its part of this page is missing. */
  readonly isPartial: boolean
}

/** A page of groups. It may be short or empty although more pages follow. */
export interface ListGroupsResponse {
  /** At most 200. */
  readonly groups: ReadonlyArray<Group>
  /** Absent on the last page. */
  readonly nextPageToken?: string | undefined
  /** True if a set is down, and its part of this page is missing. */
  readonly isPartial: boolean
}

/** A uid as a person has entered it. */
export interface CheckUserRequest {
  /** The uid to check. */
  readonly uid: string
}

/** Whether a uid looks like a mistake. */
export interface CheckUserResponse {
  /** True if no user is known by exactly this uid. */
  readonly unknown: boolean
  /** The user who has it as a user name in another spelling, or as a handle. */
  readonly similarUid?: string | undefined
}

/** The result of a deactivation or reactivation. */
export interface Activation {
  /** False if the user already was in this state. */
  readonly changed: boolean
  /** The groups that the user owned. */
  readonly groups: ReadonlyArray<GroupOwner>
  /** False if a set is down. The cluster completes the remaining steps when it recovers. */
  readonly isComplete: boolean
  /** After a reactivation: the user has a ban for another reason. */
  readonly banned: boolean
}

/** A group of a deactivated user. */
export interface GroupOwner {
  /** Its name. */
  readonly group: string
  /** Still the deactivated user if no other member is active. */
  readonly owner: string
}

/** The limits of a new team link. */
export interface CreateTeamLinkRequest {
  /** The number of accounts that it can create: 1 to 5,000. */
  readonly limit: number
  /** Its lifetime; at most 90 days. Default: `entry.accounts.linkMs`. */
  readonly ttlSeconds?: number | undefined
  /** The prefix of the tenant of the new users. A key with a tenant must give it. */
  readonly prefix?: string | undefined
}

/** A link with which people create their own accounts. */
export interface TeamLink {
  /** Not secret. */
  readonly id: string
  /** Only when it is created. The link is the address of the chat page, `/#team=` and this code. */
  readonly code?: string | undefined
  /** The number of accounts that it can create. */
  readonly limit: number
  /** The number that it has created. */
  readonly used: number
  /** When the link expires. */
  readonly expiresAtMs: number
  /** The prefix of the tenant of the new users. */
  readonly prefix: string
  /** As in the audit log. */
  readonly createdBy: string
  /** True while the link does not work, because its creator may no longer invite. */
  readonly isSuspended?: boolean | undefined
}

/** A page of team links. */
export interface ListTeamLinksResponse {
  /** At most 200. */
  readonly links: ReadonlyArray<TeamLink>
  /** Absent on the last page. */
  readonly nextPageToken?: string | undefined
  /** True if a set is down, and its part of this page is missing. */
  readonly isPartial: boolean
}

/** Names a team link. */
export interface RevokeTeamLinkRequest {
  /** `id` of the link. */
  readonly id: string
}

/** Names an invitation. */
export interface RevokeInvitationRequest {
  /** The invited user. With OpenID Connect, the e-mail address of an invited guest. */
  readonly uid: string
}

/** A new account. */
export interface InviteAccountRequest {
  /** The user name: up to 64 of a-z, 0-9 and `. _ @ + ' = -`. Its lower-case form is the uid. */
  readonly uid: string
  /** The full name; at most 256 characters. */
  readonly name?: string | undefined
  /** The role in the console. Default: `none`, or that of an earlier invitation. */
  readonly role?: 'none' | 'viewer' | 'administrator' | undefined
  /** The lifetime of the link; at most 90 days. Default: `entry.accounts.linkMs`. */
  readonly ttlSeconds?: number | undefined
  /** Also sends the link to this address. It needs the section `mail` of the configuration. */
  readonly email?: string | undefined
  /** Also sends the link to this number. It needs the section `sms`, and the scope `sms:send`. */
  readonly phone?: string | undefined
}

/** A new guest. */
export interface InviteGuestRequest {
  /** An unused user name, as in `InviteAccount`. */
  readonly uid: string
  /** The full name; at most 256 characters. */
  readonly name?: string | undefined
  /** The groups of the guest; at most 50. */
  readonly groups: ReadonlyArray<string>
  /** When access expires, within ten years. 0: never. Absent: as in the pending invitation, if any. */
  readonly untilMs?: number | undefined
  /** The lifetime of the link; at most 90 days. Default: `entry.accounts.linkMs`. */
  readonly ttlSeconds?: number | undefined
  /** Also sends the link to this address. It needs the section `mail` of the configuration. */
  readonly email?: string | undefined
}

/** A change of a guest. */
export interface UpdateGuestRequest {
  /** The guest. */
  readonly uid: string
  /** The new expiry time, within ten years. 0: none. Absent: unchanged. */
  readonly untilMs?: number | undefined
  /** Further groups; at most 50. They need the scope `groups:write`. */
  readonly groups?: ReadonlyArray<string> | undefined
  /** Groups that the guest leaves; at most 50. They need the scope `groups:write`. */
  readonly removedGroups?: ReadonlyArray<string> | undefined
}

/** A member who becomes a guest. */
export interface DemoteMemberRequest {
  /** The member. */
  readonly uid: string
  /** When access expires, within ten years. Absent or 0: never. */
  readonly untilMs?: number | undefined
  /** The groups that the user keeps or joins; at most 50. */
  readonly groups?: ReadonlyArray<string> | undefined
}

/** Names a guest. */
export interface PromoteGuestRequest {
  /** The guest. */
  readonly uid: string
}

/** A page of guests. It may be short or empty although more pages follow. */
export interface ListGuestsResponse {
  /** At most 50. */
  readonly guests: ReadonlyArray<Guest>
  /** Absent on the last page. */
  readonly nextPageToken?: string | undefined
  /** True if a set is down, and its part of this page is missing. */
  readonly isPartial: boolean
}

/** A user who sees only their own groups and their members. */
export interface Guest {
  /** The user. */
  readonly uid: string
  /** From the profile. */
  readonly name: string
  /** `invited`: has not signed in yet. `expired`: the access has expired. */
  readonly state: 'active' | 'invited' | 'expired' | 'deactivated'
  /** The time of the invitation. */
  readonly sinceMs: number
  /** When access expires; 0 for never. */
  readonly untilMs: number
  /** The administrator, the key or the operator that has invited the guest. */
  readonly invitedBy: string
  /** The groups of which the guest is a member. Empty without the scope `groups:read`. */
  readonly groups: ReadonlyArray<string>
  /** The address with which the user signs in, if the uid is opaque. */
  readonly userName?: string | undefined
  /** True if the invitation link has expired, or its creator may no longer invite. */
  readonly isLinkExpired?: boolean | undefined
}

/** An account whose user cannot sign in. */
export interface ResetAccountRequest {
  /** The user name: up to 64 of a-z, 0-9 and `. _ @ + ' = -`. Its lower-case form is the uid. */
  readonly uid: string
  /** Also deletes passkeys, the authenticator app and recovery codes. */
  readonly secondFactors?: boolean | undefined
  /** The lifetime of the link; at most 90 days. Default: `entry.accounts.resetLinkMs`. */
  readonly ttlSeconds?: number | undefined
  /** Also sends the link to this address. It needs the section `mail` of the configuration. */
  readonly email?: string | undefined
}

/** A link with which a user chooses a password. It works once. */
export interface AccountLink {
  /** The uid of the account. Use it in all other methods. */
  readonly uid: string
  /** The secret. The link is the address of the chat page, `/#invitation=` and this code. */
  readonly code: string
  /** When the link expires. */
  readonly expiresAtMs: number
  /** With `email`: whether the mail server has accepted the message. The link is valid either way. */
  readonly mailed?: boolean | undefined
  /** The reason, if it was not accepted. */
  readonly mailError?: string | undefined
  /** With `phone`: whether the SMS gateway has accepted the message. */
  readonly texted?: boolean | undefined
  /** The reason, if it was not accepted. */
  readonly smsError?: string | undefined
}

/** A page of the running calls. */
export interface ListCallsRequest {
  /** `nextPageToken` of the previous response. */
  readonly pageToken?: string | undefined
}

/** A call, a conference or a live stream. */
export interface RunningCall {
  /** As in the events of the call. */
  readonly id: string
  /** A session, or `room/NAME`. */
  readonly place: string
  /** Of two users, in a group, in a room, or to telephones. */
  readonly kind: 'pair' | 'conference' | 'stream' | 'phone'
  /** The user who has started it. */
  readonly from: string
  /** Whether it was answered. */
  readonly state: 'ringing' | 'active'
  /** When it was started. */
  readonly startedAtMs: number
  /** The users who are in it, without the viewers of a stream. For telephones, the user of the call. */
  readonly uids: ReadonlyArray<string>
  /** The id of its media server, if it has one. */
  readonly server?: string | undefined
}

/** A page of calls. It may be short or empty although more pages follow. */
export interface ListCallsResponse {
  /** By place. */
  readonly calls: ReadonlyArray<RunningCall>
  /** Absent on the last page. */
  readonly nextPageToken?: string | undefined
  /** The calls of a set that is down are missing. */
  readonly isPartial: boolean
}

/** It has no arguments. */
export type GetCallServersRequest = Record<string, never>

/** The state of the call servers. */
export interface CallServers {
  /** Empty without TURN. */
  readonly turnUrls: ReadonlyArray<string>
  /** For these addresses. */
  readonly username: string
  /** Its password. */
  readonly credential: string
  /** The ids of the media servers. */
  readonly mediaServers: ReadonlyArray<string>
  /** For each of them: why the answering node cannot use it; empty if it can. */
  readonly problems: ReadonlyArray<string>
  /** For each of them: why it cannot host phone conferences. Empty if it can, if it has another problem, or if no key has the scope `calls:dial`. */
  readonly mixerProblems: ReadonlyArray<string>
  /** The statuses with which the SIP trunk has refused calls in the last hour, except those for a wrong number, or for a callee who is busy or away. Empty while their set is down. */
  readonly trunkRefusals: ReadonlyArray<TrunkRefusal>
}

/** The last call that the SIP trunk has refused with one status. */
export interface TrunkRefusal {
  /** The SIP status, such as 403. */
  readonly sipStatus: number
  /** The time of the refusal. */
  readonly atMs: number
}

/** The call to end. */
export interface EndCallRequest {
  /** A session, or `room/NAME`. */
  readonly place: string
  /** Ends the call only if it has this id. */
  readonly id?: string | undefined
}

/** The result of `EndCall`. */
export interface EndCallResponse {
  /** False if no such call was running. */
  readonly changed: boolean
}

/** The phone numbers to connect. */
export interface DialConferenceRequest {
  /** A user of `calls.phone.users`, who can have one phone call at a time. The notes of this user get the notices of the call. */
  readonly uid: string
  /** Two to eight numbers: `+`, the country code, and digits. Each must begin with one of `calls.phone.allowedPrefixes`. */
  readonly numbers?: ReadonlyArray<string> | undefined
  /** How long the telephones ring, from 5 to 120. By default 45. */
  readonly ringSeconds?: number | undefined
  /** The maximum duration of the call, including the ringing. At most, and by default, `calls.phone.maxDurationMs`. At least `ringSeconds`, plus the session timeout of Janus, plus 7. */
  readonly maxDurationSeconds?: number | undefined
}

/** A conference whose telephones are being dialed. */
export interface DialedConference {
  /** As in the events of the call. */
  readonly id: string
  /** For `EndCall`. */
  readonly place: string
  /** No telephone is connected from this time on. The cluster hangs up 7 s earlier. */
  readonly limitAtMs: number
}

/** Which statistics to return. Days begin at midnight UTC. */
export interface GetStatisticsRequest {
  /** The number of days: 1 to 731; default 30. */
  readonly days?: number | undefined
  /** The last day, such as `2027-03-31`; default today. Future days count, but have no rows. */
  readonly until?: string | undefined
  /** Only this set, which may have been removed. Not for a key with a tenant. */
  readonly set?: string | undefined
  /** Only this tenant, which may have been removed. */
  readonly tenant?: string | undefined
  /** With `csv`, the response has `csv` instead of `days`. Default `json`. */
  readonly format?: 'json' | 'csv' | undefined
}

/** The daily statistics of the cluster, a set or a tenant. */
export interface Statistics {
  /** Ascending, without gaps. The days before the first recorded one are omitted. */
  readonly days: ReadonlyArray<DayStatistics>
  /** The same as a CSV table (RFC 4180), with a header. An unknown value is an empty cell. */
  readonly csv?: string | undefined
  /** The relative standard error of the numbers of active users: 0.017. */
  readonly activeUsersError: number
  /** The sets with data in these days. Empty for a key with a tenant. */
  readonly sets: ReadonlyArray<string>
  /** A set did not respond, so its statistics are missing. */
  readonly isPartial: boolean
}

/** The statistics of one day. An absent value is unknown, for example because the cluster was down. */
export interface DayStatistics {
  /** Such as `2027-03-31`. */
  readonly date: string
  /** An estimate of the users who were connected on this day. */
  readonly dailyActiveUsers?: number | undefined
  /** The same for the 7 days that end with this one. */
  readonly weeklyActiveUsers?: number | undefined
  /** The same for 30 days. */
  readonly monthlyActiveUsers?: number | undefined
  /** The users who were connected and had a conversation for the first time. */
  readonly newUsers?: number | undefined
  /** The stored messages of users and back ends, without amendments, rooms and imports. */
  readonly messages?: number | undefined
  /** Peak concurrent connections. Several sets are added up every five minutes. */
  readonly peakConnections?: number | undefined
  /** The size of one replica of each set, without recent writes. For a tenant, that of its messages. */
  readonly databaseBytes?: number | undefined
  /** The size of the files, as they count for the quotas of their uploaders. */
  readonly fileBytes?: number | undefined
  /** The day has not ended, or some of its data may be missing. */
  readonly isPartial: boolean
}

/** A text message to a phone. */
export interface SendSmsRequest {
  /** `+`, the country code, and digits. It must begin with one of `sms.allowedPrefixes`. */
  readonly to: string
  /** At most 1,530 characters of the GSM alphabet, or 670 others. */
  readonly text: string
}

/** A text message that the gateway has accepted. */
export interface SentSms {
  /** The number of short messages that it needs. */
  readonly parts: number
  /** What is left of today's quota. */
  readonly partsLeft: number
}

/** A new role. */
export interface SetAccountRoleRequest {
  /** The user name: up to 64 of a-z, 0-9 and `. _ @ + ' = -`. Its lower-case form is the uid. */
  readonly uid: string
  /** The role in the console. */
  readonly role: 'none' | 'viewer' | 'administrator'
  /** If the user stops being an administrator: suspends all their keys and sinks at once. */
  readonly suspendNow?: boolean | undefined
}

/** The account that has the role. */
export interface SetAccountRoleResponse {
  /** Its uid. */
  readonly uid: string
  /** The user's keys and sinks are not suspended yet. The cluster completes that when it recovers. */
  readonly isPartial: boolean
}

/** Whose creations to list. */
export interface ListCreationsRequest {
  /** The user. Without it, the response has the keys and sinks of all administrators. */
  readonly uid?: string | undefined
  /** Only those that needed the role of an administrator. */
  readonly needsRole?: boolean | undefined
}

/** A secret that a person has created. */
export interface Creation {
  /** What it is. */
  readonly kind: 'key' | 'sink' | 'bot' | 'webhook'
  /** Identifies it among its kind. */
  readonly id: string
  /** Its name. */
  readonly name: string
  /** Its creator, or whoever has taken it over. Empty for an operator. */
  readonly createdBy: string
  /** `ending` means that it works until `suspendsAtMs`. */
  readonly state: 'active' | 'ending' | 'suspended'
  /** When it is suspended, or was. For a key, this includes its bots and webhooks. */
  readonly suspendsAtMs?: number | undefined
}

/** The creations. */
export interface ListCreationsResponse {
  /** All of them. */
  readonly creations: ReadonlyArray<Creation>
  /** The bots and webhooks of a set that is down are missing. */
  readonly isPartial: boolean
}

/** A creation to take over. */
export interface TakeOverCreationRequest {
  /** What it is. */
  readonly kind: 'key' | 'sink' | 'bot' | 'webhook'
  /** Its id, or the name of a key or a sink. */
  readonly id: string
  /** The administrator who takes it over. Default: the one who calls, or else nobody. */
  readonly by?: string | undefined
}

/** It is active. */
export type TakeOverCreationResponse = Record<string, never>

/** A page of accounts. It may be short or empty although more pages follow. */
export interface ListAccountsResponse {
  /** At most 100. */
  readonly accounts: ReadonlyArray<Account>
  /** Absent on the last page. */
  readonly nextPageToken?: string | undefined
  /** True if a set is down, and its part of this page is missing. */
  readonly isPartial: boolean
}

/** An account, without its secrets. */
export interface Account {
  /** The user. */
  readonly uid: string
  /** From the invitation or the identity provider. */
  readonly name: string
  /** The role in the console. The configuration can give a higher one. */
  readonly role: 'none' | 'viewer' | 'administrator'
  /** `invited`, `reset`: a link is not used yet. `expired`: it can no longer be used. */
  readonly state: 'active' | 'invited' | 'reset' | 'expired' | 'provider' | 'deactivated'
  /** The time of its creation. */
  readonly createdAtMs: number
  /** The kinds of its second factors: `passkey`, `totp`. */
  readonly factors: ReadonlyArray<string>
  /** The address with which the user signs in, if the uid is opaque. */
  readonly userName?: string | undefined
}

/** The result of closing connections. */
export interface ClosedConnections {
  /** Their number. */
  readonly connections: number
  /** False if the call had no effect. */
  readonly changed: boolean
}

/** The settings of a group. In a request, absent fields keep their value or get their default. */
export interface GroupSettings {
  /** At most 128 bytes. */
  readonly title?: string | undefined
  /** At most 1,024 bytes. */
  readonly description?: string | undefined
  /** Who may join without an invitation: no user (default), any after approval, or any. */
  readonly joining?: 'closed' | 'approval' | 'open' | undefined
  /** What a new member may read: the messages from the join on (default), or all. */
  readonly history?: 'joined' | 'all' | undefined
  /** Who may send messages. Default: `members`. */
  readonly posting?: 'members' | 'admins' | undefined
  /** Who may add users and see the invitation. Default: `members` for a group that is created as `open`, otherwise `admins`. */
  readonly adding?: 'members' | 'admins' | undefined
  /** An archived group can be read, but gets no messages and no members. Default: `active`. */
  readonly status?: 'active' | 'archived' | undefined
  /** Who may mention all members at once. Default: `admins`. */
  readonly alerting?: 'members' | 'admins' | undefined
  /** The minimum interval between a member's messages; admins and bots are exempt. Default: `off`. */
  readonly slowMode?: 'off' | '10s' | '30s' | '1m' | '5m' | '15m' | '1h' | undefined
  /** Who may read without joining. `anyone` has an effect only while the group is `open` and `active` with the history `all`. Default: `members`. */
  readonly reading?: 'members' | 'anyone' | undefined
  /** The application's data, at most 1,024 bytes of JSON. Only a back end can set it, and a new value replaces the whole object. Members see it. Erasing a user does not change it. */
  readonly data?: Readonly<Record<string, unknown>> | undefined
  /** What a user may read after leaving or being removed: what was readable before, or nothing. With `auto` (default), the group's namespace decides, and guests keep nothing. */
  readonly formerMembers?: 'auto' | 'keep' | 'nothing' | undefined
}

/** A new group. */
export interface CreateGroupRequest {
  /** Its name, which is unique in the cluster and never changes. */
  readonly group: string
  /** The uid of its owner. */
  readonly owner?: string | undefined
  /** The other members. A group has at most 100,000. */
  readonly members?: ReadonlyArray<string> | undefined
  /** Its settings. */
  readonly settings?: GroupSettings | undefined
  /** Like `exact` of `BanUser`, for `owner` and `members`. */
  readonly exact?: boolean | undefined
  /** The labels by which `ListGroups` finds it, each up to 96 bytes without spaces. Only API keys can set and see them. */
  readonly labels?: ReadonlyArray<string> | undefined
}

/** The result of a change of a group. */
export interface GroupChange {
  /** The msgid of the change in the conversation of the group. */
  readonly msgid: number
  /** False if nothing changed. */
  readonly changed: boolean
}

/** A group. */
export interface GroupRequest {
  /** Its name. */
  readonly group: string
}

/** The state of a group. */
export interface Group {
  /** Its name. */
  readonly group: string
  /** The id of its conversation. */
  readonly session: string
  /** All fields except `data` are set. */
  readonly settings: GroupSettings
  /** Empty if the group is dissolved. */
  readonly owner: string
  /** The number of members. */
  readonly memberCount: number
  /** The time of its creation. */
  readonly createdAtMs: number
  /** Whether the group was dissolved. */
  readonly dissolved: boolean
  /** The users who wait for approval. */
  readonly requests: ReadonlyArray<string>
  /** The current invitation. Only for a key that also has the scope `groups:write`. */
  readonly invitation?: Invitation | undefined
  /** Grows with each change of its settings, members or labels, but not with messages. Without labels, it is the msgid of the newest change. */
  readonly version: number
  /** Its labels, sorted. Only for an API key. */
  readonly labels: ReadonlyArray<string>
}

/** Selects members of a group. A member must meet all conditions. */
export interface ListGroupMembersRequest {
  /** Its name. */
  readonly group: string
  /** `nextPageToken` of the previous response. */
  readonly pageToken?: string | undefined
  /** The page ends soon after this number of members: 1 to 5,000; default 5,000. */
  readonly pageSize?: number | undefined
  /** A uid prefix; case-insensitive. */
  readonly prefix?: string | undefined
  /** Only these users; at most 200. */
  readonly uids?: ReadonlyArray<string> | undefined
  /** `admins` includes the owner. */
  readonly only?: 'admins' | 'bots' | undefined
}

/** A page of the members of a group. */
export interface ListGroupMembersResponse {
  /** Without `pageSize`, a group of up to 5,000 has one page. */
  readonly members: ReadonlyArray<GroupMember>
  /** Absent on the last page. */
  readonly nextPageToken?: string | undefined
}

/** A member of a group. */
export interface GroupMember {
  /** The user. */
  readonly uid: string
  /** A group has exactly one owner. */
  readonly role: 'member' | 'admin' | 'owner'
  /** The time of the join. */
  readonly sinceMs: number
  /** 0 or in the past if the member may write. */
  readonly mutedUntilMs: number
}

/** A message of a group. */
export interface ListGroupReadersRequest {
  /** The name of the group. */
  readonly group: string
  /** The message. Without it, the response has `receipts` instead. */
  readonly msgid?: number | undefined
}

/** How far a member has read a group. */
export interface Receipt {
  /** The member. */
  readonly uid: string
  /** The member has read all messages up to this one; 0 before the first. */
  readonly msgid: number
}

/** The members who have received a message. */
export interface ListGroupReadersResponse {
  /** Those who have read it. */
  readonly read: ReadonlyArray<string>
  /** The others. */
  readonly unread: ReadonlyArray<string>
  /** Without `msgid`: one for each member, except for those of a set that is down. */
  readonly receipts: ReadonlyArray<Receipt>
}

/** New settings of a group. */
export interface UpdateGroupRequest {
  /** The name of the group. */
  readonly group: string
  /** The settings that change. */
  readonly settings?: GroupSettings | undefined
  /** Replaces its labels: see `CreateGroupRequest`. This and the following fields need an API key. */
  readonly labels?: ReadonlyArray<string> | undefined
  /** Removes all its labels. */
  readonly clearLabels?: boolean | undefined
  /** The users to add, as by `AddGroupMembers`. */
  readonly add?: ReadonlyArray<string> | undefined
  /** The members to remove, as by `RemoveGroupMembers`. */
  readonly remove?: ReadonlyArray<string> | undefined
  /** If the group's `version` differs, nothing changes, and the call fails with `GROUP_CHANGED`. */
  readonly ifVersion?: number | undefined
  /** Like `exact` of `BanUser`, for `add` and `remove`. */
  readonly exact?: boolean | undefined
}

/** Users of a group. */
export interface GroupUsersRequest {
  /** The name of the group. */
  readonly group: string
  /** If one of them is refused, none is changed. */
  readonly uids: ReadonlyArray<string>
  /** Like `exact` of `BanUser`. */
  readonly exact?: boolean | undefined
}

/** A user who wants to join. */
export interface JoinGroupRequest {
  /** The name of the group. */
  readonly group: string
  /** The user. */
  readonly uid?: string | undefined
  /** The code of an invitation. */
  readonly invitation?: string | undefined
  /** Like `exact` of `BanUser`. */
  readonly exact?: boolean | undefined
}

/** The result of joining. */
export interface JoinGroupResponse {
  /** `requested`: an admin must approve. */
  readonly state: 'member' | 'requested'
}

/** A user who leaves. */
export interface LeaveGroupRequest {
  /** The name of the group. */
  readonly group: string
  /** The user. */
  readonly uid?: string | undefined
  /** Like `exact` of `BanUser`. */
  readonly exact?: boolean | undefined
}

/** A new role. */
export interface SetGroupRoleRequest {
  /** The name of the group. */
  readonly group: string
  /** The members; exactly one for `owner`. */
  readonly uids: ReadonlyArray<string>
  /** The role. */
  readonly role: 'member' | 'admin' | 'owner'
}

/** Members who may not write. */
export interface MuteGroupMembersRequest {
  /** The name of the group. */
  readonly group: string
  /** The members. */
  readonly uids: ReadonlyArray<string>
  /** Default: until they are unmuted. */
  readonly untilMs?: number | undefined
}

/** A new invitation. */
export interface CreateGroupInvitationRequest {
  /** The name of the group. */
  readonly group: string
  /** Default: it does not expire. */
  readonly expiresAtMs?: number | undefined
}

/** An invitation to a group. */
export interface Invitation {
  /** Any user who knows it can join. */
  readonly code: string
  /** Absent if it does not expire. */
  readonly expiresAtMs?: number | undefined
}

/** A message to a room, with one of `text` and `data` of at most 4,096 bytes. */
export interface SendRoomMessageRequest {
  /** The name of the room. */
  readonly room: string
  /** The sender that the listeners see. */
  readonly from: string
  /** A plain text. */
  readonly text?: string | undefined
  /** Bytes. In base64. */
  readonly data?: string | undefined
}

/** A message that a room has accepted. */
export interface SentRoomMessage {
  /** Increases with each message of the room, in steps of any size. */
  readonly id: number
  /** When the cluster accepted it. */
  readonly atMs: number
}

/** A room. */
export interface GetRoomRequest {
  /** Its name. */
  readonly room: string
}

/** The state of a room. */
export interface Room {
  /** Its settings. */
  readonly settings: RoomSettings
  /** The approximate number of connections in it. */
  readonly listeners: number
  /** The kept messages, oldest first. */
  readonly messages: ReadonlyArray<RoomMessage>
  /** The number of gateways of the listeners. */
  readonly gateways: number
}

/** A kept message of a room. */
export interface RoomMessage {
  /** Its position. */
  readonly id: number
  /** The sender. */
  readonly from: string
  /** When the cluster accepted it. */
  readonly atMs: number
  /** The text or the URL. Empty if the message has `data`. */
  readonly text: string
  /** Bytes. In base64. */
  readonly data?: string | undefined
}

/** The settings of a room. */
export interface RoomSettings {
  /** The number of messages that are kept for those who join. */
  readonly keep: number
  /** Whether only back ends may send. */
  readonly readOnly: boolean
  /** Users who may neither listen nor send. */
  readonly banned: ReadonlyArray<string>
}

/** Changes of a room. Absent fields keep their value. */
export interface UpdateRoomRequest {
  /** The name of the room. */
  readonly room: string
  /** 0 to 100. A lower number deletes messages. */
  readonly keep?: number | undefined
  /** Whether only back ends may send. */
  readonly readOnly?: boolean | undefined
  /** Users to ban. A room has at most 1,000 banned users. */
  readonly ban?: ReadonlyArray<string> | undefined
  /** Users to unban. */
  readonly unban?: ReadonlyArray<string> | undefined
  /** Like `exact` of `BanUser`, for the users in `ban` and `unban`. */
  readonly exact?: boolean | undefined
}

/** A request of a user to a handler. */
export interface HandlerRequest {
  /** The user. */
  readonly uid?: string | undefined
  /** The device, as in `Sync`. The handler gets it with the prefix `http:`. */
  readonly device: string
  /** The name of the handler, such as `orders.cancel`. */
  readonly name: string
  /** Any JSON value of up to 64 KiB; default null. */
  readonly data?: unknown | undefined
  /** The deadline: 1 to 60,000; default 10,000. */
  readonly timeoutMs?: number | undefined
}

/** What a handler has returned. */
export interface HandlerResult {
  /** Any JSON value. */
  readonly result: unknown
}

/** A request for the data of one user. */
export interface OwnRequest {
  /** The user. */
  readonly uid: string
}

/** A conversation, as one of its members sees it. */
export interface MemberRequest {
  /** The member. */
  readonly uid: string
  /** The other user. */
  readonly to?: string | undefined
  /** The name of a group. */
  readonly group?: string | undefined
  /** The id of a conversation. */
  readonly session?: string | undefined
}

/** Has no fields if the user has no picture. */
export interface ProfilePicture {
  /** The media type. */
  readonly type?: string | undefined
  /** The picture. In base64. */
  readonly data?: string | undefined
}

/** Absent settings keep their values. */
export interface UpdatePrivacyRequest {
  /** The user. */
  readonly uid: string
  /** Whether the first message of a stranger arrives as a request. */
  readonly firstMessage?: 'allow' | 'request' | undefined
  /** Who may add the user to groups. */
  readonly groupAdds?: 'everyone' | 'contacts' | 'none' | undefined
  /** The default notification level. */
  readonly notify?: 'all' | 'mentions' | 'nothing' | undefined
}

/** Who may contact and notify a user. */
export interface Privacy {
  /** Whether the first message of a stranger arrives as a request. */
  readonly firstMessage: 'allow' | 'request'
  /** Who may add the user to groups. */
  readonly groupAdds: 'everyone' | 'contacts' | 'none'
  /** The default notification level. */
  readonly notify: 'all' | 'mentions' | 'nothing'
  /** The blocked users. `UpdateConversation` changes them. */
  readonly blocked: ReadonlyArray<string>
}

/** When messages disappear. 0 means no limit. */
export interface RetentionPolicy {
  /** The lifetime of a message. */
  readonly maxAgeMs?: number | undefined
  /** The number of messages that are kept. */
  readonly maxCount?: number | undefined
}

/** A conversation and its new policy. */
export interface UpdateRetentionRequest {
  /** The member. */
  readonly uid: string
  /** The other user. */
  readonly to?: string | undefined
  /** The name of a group. */
  readonly group?: string | undefined
  /** The id of a conversation. */
  readonly session?: string | undefined
  /** Replaces both limits. */
  readonly policy?: RetentionPolicy | undefined
}

/** The policies that apply to a conversation. */
export interface Retention {
  /** Set by its members. */
  readonly policy: RetentionPolicy
  /** Set by the operator. */
  readonly inherited: RetentionPolicy
}

/** A message to pin. */
export interface PinMessageRequest {
  /** The member. */
  readonly uid: string
  /** The other user. */
  readonly to?: string | undefined
  /** The name of a group. */
  readonly group?: string | undefined
  /** The id of a conversation. */
  readonly session?: string | undefined
  /** The message. */
  readonly msgid: number
  /** False unpins it. Default: true. */
  readonly pinned?: boolean | undefined
}

/** The pinned messages. `ListMessages` returns their content. */
export interface ListPinsResponse {
  /** In ascending order. */
  readonly msgids: ReadonlyArray<number>
}

/** A message to save. */
export interface SaveMessageRequest {
  /** The member. */
  readonly uid: string
  /** The other user. */
  readonly to?: string | undefined
  /** The name of a group. */
  readonly group?: string | undefined
  /** The id of a conversation. */
  readonly session?: string | undefined
  /** The message. */
  readonly msgid: number
  /** False removes it from the list. Default: true. */
  readonly isSaved?: boolean | undefined
}

/** A reference to a saved message. `ListMessages` returns its content. */
export interface SavedMessage {
  /** The id of its conversation. */
  readonly session: string
  /** Its position. */
  readonly msgid: number
  /** When it was saved. */
  readonly savedAtMs: number
}

/** A user's saved messages. */
export interface ListSavedResponse {
  /** The most recently saved first. */
  readonly messages: ReadonlyArray<SavedMessage>
}

/** A request for a page of mentions. */
export interface ListMentionsRequest {
  /** The user. */
  readonly uid: string
  /** `next` of the previous page. Prefer `pageToken`. */
  readonly after?: number | undefined
  /** `nextPageToken` of the previous response. */
  readonly pageToken?: string | undefined
}

/** A page of mentions. */
export interface ListMentionsResponse {
  /** The newest first. */
  readonly messages: ReadonlyArray<Message>
  /** Absent on the last page. */
  readonly next?: number | undefined
  /** Absent on the last page. */
  readonly nextPageToken?: string | undefined
}

/** A search for open groups. */
export interface FindGroupsRequest {
  /** The user. */
  readonly uid: string
  /** Each word must begin a word of the name, title or description. */
  readonly text?: string | undefined
  /** `next` of the previous page. Prefer `pageToken`. */
  readonly after?: string | undefined
  /** `nextPageToken` of the previous response. */
  readonly pageToken?: string | undefined
}

/** A group that any user may join. */
export interface OpenGroup {
  /** Its name. */
  readonly name: string
  /** May be empty. */
  readonly title: string
  /** May be empty. */
  readonly description: string
  /** The number of its members. */
  readonly memberCount: number
  /** Whether the user has joined it. */
  readonly isMember: boolean
}

/** A page of groups. It may be empty even if it has `next`. */
export interface FindGroupsResponse {
  /** At most 50, by name. */
  readonly groups: ReadonlyArray<OpenGroup>
  /** Absent on the last page. */
  readonly next?: string | undefined
  /** True if a set is down, and its groups are missing. */
  readonly isPartial: boolean
  /** Absent on the last page. */
  readonly nextPageToken?: string | undefined
}

/** The groups to examine. */
export interface GroupsWithGuestsRequest {
  /** The user. */
  readonly uid: string
  /** Their names. */
  readonly groups?: ReadonlyArray<string> | undefined
}

/** The groups that have both the user and a guest as members. */
export interface GroupsWithGuests {
  /** Their names. */
  readonly groups: ReadonlyArray<string>
  /** True if a set is down, and its groups are missing. */
  readonly isPartial: boolean
}

/** A link in a message. */
export interface AddPreviewRequest {
  /** The member. */
  readonly uid: string
  /** The other user. */
  readonly to?: string | undefined
  /** The name of a group. */
  readonly group?: string | undefined
  /** The id of a conversation. */
  readonly session?: string | undefined
  /** The message. */
  readonly msgid: number
  /** As it is written in the text. */
  readonly link: string
}

/** The result. */
export interface AddPreviewResponse {
  /** Absent if the page has none, or may not be fetched. */
  readonly preview?: LinkPreview | undefined
}

/** A daily period without push notifications. */
export interface QuietHours {
  /** Its start, such as `22:00`. */
  readonly from: string
  /** Its end. */
  readonly to: string
  /** Such as `Europe/Berlin`. */
  readonly timeZone: string
  /** Days that are quiet throughout, from `mon` to `sun`. */
  readonly days?: ReadonlyArray<string> | undefined
  /** If true, the time zone does not follow the user's devices. */
  readonly keepsTimeZone?: boolean | undefined
}

/** A user's new quiet hours. */
export interface SetQuietHoursRequest {
  /** The user. */
  readonly uid: string
  /** Omit this to remove them. */
  readonly hours?: QuietHours | undefined
}

/** A user's quiet hours. */
export interface QuietHoursResponse {
  /** Absent if there are none. */
  readonly hours?: QuietHours | undefined
}

/** The public VAPID key of the cluster. */
export interface PushKey {
  /** In Base64url. */
  readonly key: string
}

/** The keys of a subscription (RFC 8291), in Base64url. */
export interface WebPushKeys {
  /** The public key. */
  readonly p256dh: string
  /** The authentication secret. */
  readonly auth: string
}

/** Has either `endpoint` and `keys`, or `service` and `token`. */
export interface SubscribePushRequest {
  /** The user. */
  readonly uid: string
  /** The device. */
  readonly deviceId: string
  /** The public HTTPS URL for Web Push or UnifiedPush. */
  readonly endpoint?: string | undefined
  /** The keys for that endpoint. */
  readonly keys?: WebPushKeys | undefined
  /** The push service of an app. */
  readonly service?: 'apns' | 'fcm' | undefined
  /** The app's token at that service. */
  readonly token?: string | undefined
  /** Whether notifications contain the message. Default: true. */
  readonly showsText?: boolean | undefined
  /** For FCM: an Android app gets data messages, which it must show itself. Google neither collapses nor throttles them. */
  readonly dataOnly?: boolean | undefined
}

/** A subscribed device. */
export interface UnsubscribePushRequest {
  /** The user. */
  readonly uid: string
  /** The device. */
  readonly deviceId: string
}

/** A device that gets push notifications. */
export interface PushDevice {
  /** The device. */
  readonly deviceId: string
  /** Its push service. */
  readonly service: 'web' | 'apns' | 'fcm'
  /** The host of the endpoint; empty for APNs and FCM. */
  readonly host: string
  /** Whether notifications contain the message. */
  readonly showsText: boolean
  /** When the subscription ends, unless it is renewed. */
  readonly expiresAtMs: number
  /** The outcome of `TestPush`. */
  readonly result?: 'sent' | 'ended' | 'failed' | 'skipped' | undefined
  /** For `TestPush`: the status from the push service, or why there is none. */
  readonly detail?: string | undefined
}

/** A user's push subscriptions. */
export interface PushDevices {
  /** One for each subscribed device. */
  readonly devices: ReadonlyArray<PushDevice>
}

/** A message that a bot is writing. */
export interface OpenStream {
  /** The id of the stream. */
  readonly id: string
  /** The bot. */
  readonly from: string
  /** The text so far. */
  readonly text: string
  /** The root, if it is a reply in a thread. */
  readonly thread?: number | undefined
}

/** The open streams of a conversation. */
export interface ListStreamsResponse {
  /** The oldest first. */
  readonly streams: ReadonlyArray<OpenStream>
}

/** A command that a bot offers. */
export interface SlashCommand {
  /** The uid of the bot. */
  readonly bot: string
  /** Without the slash. */
  readonly name: string
  /** May be empty. */
  readonly description: string
}

/** The slash commands in a conversation. */
export interface ListCommandsResponse {
  /** From at most 50 bots. */
  readonly commands: ReadonlyArray<SlashCommand>
}

/** A group with webhooks. */
export interface ListWebhooksRequest {
  /** An admin of the group. */
  readonly uid: string
  /** The name of the group. */
  readonly group: string
}

/** A secret URL that posts to a group. */
export interface Webhook {
  /** Its id. */
  readonly id: string
  /** Shown as the sender. */
  readonly name: string
  /** Its creator. */
  readonly createdBy: string
  /** When it was created. */
  readonly createdAtMs: number
  /** The creator, or the admin who has taken it over. */
  readonly managedBy: string
  /** False while it is suspended. */
  readonly isActive: boolean
  /** When it is suspended, or was, because its creator has left. */
  readonly suspendsAtMs?: number | undefined
}

/** The incoming webhooks of a group. */
export interface ListWebhooksResponse {
  /** The oldest first. */
  readonly webhooks: ReadonlyArray<Webhook>
}

/** A new incoming webhook. */
export interface CreateWebhookRequest {
  /** An admin of the group. */
  readonly uid: string
  /** The name of the group. */
  readonly group: string
  /** Shown as the sender. */
  readonly name?: string | undefined
  /** The base of the webhook's URL, if `entry.publicUrl` is not set. */
  readonly entryUrl?: string | undefined
}

/** The new webhook. */
export interface CreateWebhookResponse {
  /** Its id. */
  readonly id: string
  /** A secret that is shown only once. */
  readonly url: string
}

/** A webhook to remove. */
export interface RemoveWebhookRequest {
  /** An admin of the group. */
  readonly uid: string
  /** The name of the group. */
  readonly group: string
  /** Its id. */
  readonly id: string
}

/** Which users to list. */
export interface ListUsersRequest {
  /** `nextPageToken` of the previous response. */
  readonly pageToken?: string | undefined
  /** Only the users of this tenant. */
  readonly tenant?: string | undefined
}

/** Which groups to list. */
export interface ListGroupsRequest {
  /** `nextPageToken` of the previous response. */
  readonly pageToken?: string | undefined
  /** Only the groups of this tenant. */
  readonly tenant?: string | undefined
  /** Only the groups with this label, sorted by name. It reads no other groups. */
  readonly label?: string | undefined
}

/** Names a tenant. */
export interface TenantRequest {
  /** Its id. */
  readonly tenant: string
}

/** A tenant to add. */
export interface CreateTenantRequest {
  /** Its id: 1 to 31 characters from `a-z 0-9 _ -`. It never changes. */
  readonly tenant: string
  /** Whether existing users, groups and rooms with its prefix may become part of it. */
  readonly adopt?: boolean | undefined
  /** See `UpdateTenantRequest`. */
  readonly quotaBytes?: number | undefined
  /** See `UpdateTenantRequest`. */
  readonly retention?: RetentionPolicy | undefined
}

/** The limits of a tenant that change. */
export interface UpdateTenantRequest {
  /** Its id. */
  readonly tenant: string
  /** The most that it may store, before replication; 0 for no limit. */
  readonly quotaBytes?: number | undefined
  /** When its messages expire. The cluster's policy applies too. A stricter policy takes effect after `retention.graceMs`. */
  readonly retention?: RetentionPolicy | undefined
}

/** A customer organisation. */
export interface Tenant {
  /** Its id. */
  readonly tenant: string
  /** The beginning of the names of its users, groups and rooms. */
  readonly prefix: string
  /** Its state. */
  readonly state: 'active' | 'suspended' | 'erasing' | 'erased'
  /** When it was created; absent if it was added with slots of its own. */
  readonly createdAtMs?: number | undefined
  /** The quota from `UpdateTenant`; 0 for none. */
  readonly quotaBytes: number
  /** The policy from `UpdateTenant`. */
  readonly retention: RetentionPolicy
  /** When a stricter `retention` takes effect, if that is still to come. */
  readonly retentionFromMs?: number | undefined
  /** Only from `GetTenant`: what it stores, as its quota counts it. Absent while a set is down. */
  readonly storedBytes?: number | undefined
  /** Once its erasure has begun: how many users have been erased. */
  readonly erasedUsers?: number | undefined
  /** Once its erasure has begun: how many groups have been deleted. */
  readonly deletedGroups?: number | undefined
}

/** A page of tenants. */
export interface ListTenantsResponse {
  /** About 200. */
  readonly tenants: ReadonlyArray<Tenant>
  /** Absent on the last page. */
  readonly nextPageToken?: string | undefined
  /** True if a set is down, and its part of this page is missing. */
  readonly isPartial: boolean
}

/** A page of a tenant's export. */
export interface ExportTenantRequest {
  /** Its id. */
  readonly tenant: string
  /** `nextPageToken` of the previous response. */
  readonly pageToken?: string | undefined
}

/** A part of one group or one user. A page may be empty although more follow. */
export interface ExportTenantResponse {
  /** The group that `members` and `messages` belong to. */
  readonly group?: Group | undefined
  /** Up to 5,000 of its members. */
  readonly members: ReadonlyArray<GroupMember>
  /** Up to 200 of its messages, oldest first. */
  readonly messages: ReadonlyArray<Message>
  /** The user that `user` belongs to. */
  readonly uid?: string | undefined
  /** A page of that user's export, which has the messages that the user sent in direct conversations. */
  readonly user?: ExportUserResponse | undefined
  /** Absent on the last page. */
  readonly nextPageToken?: string | undefined
}

/** The methods of the server API. */
export interface Methods<Options> {
  /** Describes the caller's key, and lists the enabled features. A user or a bot can call it. */
  readonly getKey: (request?: GetKeyRequest, options?: Options) => Promise<GetKeyResponse>
  /** Creates a token with which a client connects as a user. The client can do everything that the user can. The token stays valid if the key is revoked; `SignOutUser` revokes it. Needs the scope `tokens`. */
  readonly issueToken: (request: IssueTokenRequest, options?: Options) => Promise<IssueTokenResponse>
  /** Sends a message on behalf of a user, or a system notice. It is on the disks of a majority of replicas when the call returns. Hooks do not see it. In a group, the sender must be a member. Needs the scope `messages:write`. A user or a bot can call it. Only a key with the scope has to give `from`. */
  readonly sendMessage: (request?: SendMessageRequest, options?: Options) => Promise<SentMessage>
  /** Sends up to 500 messages. Each succeeds or fails separately, so examine `results`. Messages to one conversation keep their order. Each counts towards the rate limit. After a failure, retry the whole call with the same `Idempotency-Key`, or give each message a `key`: only the missing messages are sent. Needs the scope `messages:write`. */
  readonly sendMessages: (request: SendMessagesRequest, options?: Options) => Promise<SendMessagesResponse>
  /** Replaces the content of a message of any age. Needs the scope `messages:write`. A user or a bot can call it. Only a key with the scope has to give `from`. */
  readonly editMessage: (request: EditMessageRequest, options?: Options) => Promise<Done>
  /** Erases a message for all members, regardless of its sender and age. Needs the scope `messages:write`. A user or a bot can call it. Only a key with the scope has to give `from`. */
  readonly recallMessage: (request: RecallMessageRequest, options?: Options) => Promise<Done>
  /** Adds a reaction to a message, on behalf of a member. Needs the scope `messages:write`. A user or a bot can call it. Only a key with the scope has to give `uid`. */
  readonly addReaction: (request: ReactionRequest, options?: Options) => Promise<Done>
  /** Removes the reaction of a member. Needs the scope `messages:write`. A user or a bot can call it. Only a key with the scope has to give `uid`. */
  readonly removeReaction: (request: ReactionRequest, options?: Options) => Promise<Done>
  /** Lists all users who have reacted to a message with an emoji. Needs the scope `messages:read`. A user or a bot can call it. Only a key with the scope has to give `uid`. */
  readonly listReactors: (request: ReactionRequest, options?: Options) => Promise<ListReactorsResponse>
  /** Lists the threads that a user follows, with their unread replies. Needs the scope `messages:read`. A user or a bot can call it. Only a key with the scope has to give `uid`. */
  readonly listThreads: (request?: ListThreadsRequest, options?: Options) => Promise<ListThreadsResponse>
  /** Reads the history of a conversation as one member sees it, with all edits applied. Without `afterMsgid` and `beforeMsgid`, it returns the newest messages. Needs the scope `messages:read`. A user or a bot can call it. Only a key with the scope has to give `uid`. */
  readonly listMessages: (request?: ListMessagesRequest, options?: Options) => Promise<ListMessagesResponse>
  /** Returns a short-lived URL from which an attachment can be downloaded with GET. Needs the scope `messages:read`. A user or a bot can call it. */
  readonly getFileAddress: (request: GetFileAddressRequest, options?: Options) => Promise<FileAddress>
  /** Lists the conversations of a user: the pinned ones, then by their newest messages. A key with a tenant gets only the conversations within the tenant. Needs the scope `messages:read`. A user or a bot can call it. Only a key with the scope has to give `uid`. */
  readonly listConversations: (request?: ListConversationsRequest, options?: Options) => Promise<ListConversationsResponse>
  /** Changes the settings that a user has for a conversation, on all devices of that user. Needs the scope `messages:write`. A user or a bot can call it. Only a key with the scope has to give `uid`. */
  readonly updateConversation: (request: UpdateConversationRequest, options?: Options) => Promise<Done>
  /** Tells the other members that a user is typing. The signal is not stored, and may be lost. Send it every 3 s while the user types. It is dropped in a group of more than 50 members. Needs the scope `messages:write`. A user or a bot can call it. Only a key with the scope has to give `uid`. */
  readonly sendTyping: (request?: SendTypingRequest, options?: Options) => Promise<Done>
  /** Moves the read cursor of a user forward, in a conversation or in one of its threads. Needs the scope `messages:write`. A user or a bot can call it. Only a key with the scope has to give `uid`. */
  readonly markRead: (request: MarkReadRequest, options?: Options) => Promise<ReadState>
  /** Follows or unfollows a thread on behalf of a user. Needs the scope `messages:write`. A user or a bot can call it. Only a key with the scope has to give `uid`. */
  readonly followThread: (request: FollowThreadRequest, options?: Options) => Promise<Done>
  /** Schedules a message. It is sent once, as if the user sent it then: bans, blocks, the rules of the group and hooks apply. After a refusal it stays in the list, and the user gets a notice. Needs the scope `messages:write`. A user can call it. Only a key with the scope has to give `from`. */
  readonly scheduleMessage: (request?: ScheduleMessageRequest, options?: Options) => Promise<ScheduledId>
  /** Sets a reminder. It arrives once, as an unread notice in the user's own notes. Needs the scope `messages:write`. A user can call it. Only a key with the scope has to give `uid`. */
  readonly createReminder: (request?: CreateReminderRequest, options?: Options) => Promise<ScheduledId>
  /** Lists a user's pending and failed reminders and scheduled messages. A key with a tenant gets only those within the tenant. Needs the scope `messages:read`. A user can call it. Only a key with the scope has to give `uid`. */
  readonly listScheduled: (request?: ListScheduledRequest, options?: Options) => Promise<ListScheduledResponse>
  /** Changes the time or the content of a reminder or a scheduled message. A failed item is rescheduled. If it is too late, the problem is `ALREADY_SENT`. Needs the scope `messages:write`. A user can call it. Only a key with the scope has to give `uid`. */
  readonly updateScheduled: (request: UpdateScheduledRequest, options?: Options) => Promise<Done>
  /** Cancels a reminder or a scheduled message. After a success it is never sent. If it is too late, the problem is `ALREADY_SENT`. Needs the scope `messages:write`. A user can call it. Only a key with the scope has to give `uid`. */
  readonly cancelScheduled: (request: CancelScheduledRequest, options?: Options) => Promise<Done>
  /** Waits for a device's events, and returns them with a position. Presenting that position in the next call confirms them. A retried call loses nothing, at any server. The user is online meanwhile. See docs/build/http-client.md. Needs the scope `tokens`. A user or a bot can call it. Only a key with the scope has to give `uid`. */
  readonly sync: (request: SyncRequest, options?: Options) => Promise<SyncResponse>
  /** Calls a handler of the operator as a user, and returns its result. A rejection by the handler is reported as the problem `HANDLER_REFUSED`. See docs/build/handlers.md. Needs the scope `tokens`. A user or a bot can call it. Only a key with the scope has to give `uid`. */
  readonly request: (request: HandlerRequest, options?: Options) => Promise<HandlerResult>
  /** Finds the messages that a user may read and that contain all words, the newest first. Whole words match, ignoring case and accents; Chinese matches anywhere. A key with a tenant gets only messages of conversations within the tenant. Needs the scope `messages:read`. A user can call it. Only a key with the scope has to give `uid`. */
  readonly searchMessages: (request?: SearchMessagesRequest, options?: Options) => Promise<SearchMessagesResponse>
  /** Returns the online state and the connected devices of up to 500 users, including users who hide their state from their contacts. Needs the scope `users:read`. */
  readonly getUsers: (request: GetUsersRequest, options?: Options) => Promise<GetUsersResponse>
  /** Lists the users who have a profile, a conversation or a ban, in no particular order. A user who gets the first conversation during the listing may appear twice. Needs the scope `users:read`. */
  readonly listUsers: (request?: ListUsersRequest, options?: Options) => Promise<ListUsersResponse>
  /** Tells whether a uid looks like a mistake. Only a cluster with built-in accounts or OpenID Connect knows its users; any other reports no mistake. Needs the scope `users:read`. */
  readonly checkUser: (request: CheckUserRequest, options?: Options) => Promise<CheckUserResponse>
  /** Returns the profiles of up to 500 users. Needs the scope `users:read`. A bot can call it. */
  readonly getProfiles: (request: GetProfilesRequest, options?: Options) => Promise<GetProfilesResponse>
  /** Finds people as a user would. `directory.search` does not restrict keys. Needs the scope `users:read`. */
  readonly findProfiles: (request?: FindProfilesRequest, options?: Options) => Promise<FindProfilesResponse>
  /** Changes the given fields of a profile. It creates a missing one, which makes the user known. Needs the scope `users:write`. */
  readonly updateProfile: (request: UpdateProfileRequest, options?: Options) => Promise<UpdateProfileResponse>
  /** Closes the connections of a user, who may connect again. Needs the scope `users:write`. */
  readonly kickUser: (request: UserRequest, options?: Options) => Promise<ClosedConnections>
  /** Closes the connections of a user, and revokes all tokens that were issued so far. For a bot, it also revokes the key; `UpdateBot` makes a new one. Needs the scope `users:write`. */
  readonly signOutUser: (request: UserRequest, options?: Options) => Promise<ClosedConnections>
  /** Signs a user out, and refuses new connections until `UnbanUser`. Needs the scope `users:write`. */
  readonly banUser: (request: UserRequest, options?: Options) => Promise<Change>
  /** Lets a banned user connect again, with a new token. Needs the scope `users:write`. */
  readonly unbanUser: (request: UserRequest, options?: Options) => Promise<Change>
  /** For a person who has left: bans the user, labels the profile, refuses new messages to the user, and transfers the user's groups to active members. The messages are kept. Needs the scope `users:write`. */
  readonly deactivateUser: (request: UserRequest, options?: Options) => Promise<Activation>
  /** Undoes `DeactivateUser`. The user is an admin of the groups that were transferred. Needs the scope `users:write`. */
  readonly reactivateUser: (request: UserRequest, options?: Options) => Promise<Activation>
  /** Returns one page of the data of a user. Join the lists of all pages. A key with a tenant gets only the conversations and rooms within the tenant. Needs the scope `users:export`. */
  readonly exportUser: (request: ExportUserRequest, options?: Options) => Promise<ExportUserResponse>
  /** Bans a user, and begins to erase the user's messages and settings everywhere. It cannot be undone. The cluster continues by itself; call `GetErasure` until the state is `finished`. The uid is retired: it stays banned, and calls that would reuse it fail with `UID_RETIRED`. Needs the scope `users:erase`. */
  readonly eraseUser: (request: UserRequest, options?: Options) => Promise<Erasure>
  /** Returns the progress of `EraseUser`. Needs the scope `users:erase`. */
  readonly getErasure: (request: UserRequest, options?: Options) => Promise<Erasure>
  /** Creates a built-in account, or replaces its unused link. The holder of the link becomes this user. An account with a role in the console also needs the scope `accounts:roles`. If an erased user had the name, the account gets a new uid, which the response contains. Needs the scope `accounts:write`. */
  readonly inviteAccount: (request: InviteAccountRequest, options?: Options) => Promise<AccountLink>
  /** Deletes the password of a built-in account, signs the user out, and returns a new link. An account with a role in the console also needs the scope `accounts:roles`. Needs the scope `accounts:write`. */
  readonly resetAccount: (request: ResetAccountRequest, options?: Options) => Promise<AccountLink>
  /** Changes the role of a built-in account in the console. A key with a tenant cannot do this. Needs the scope `accounts:roles`. */
  readonly setAccountRole: (request: SetAccountRoleRequest, options?: Options) => Promise<SetAccountRoleResponse>
  /** Lists the API keys, sinks, bots and incoming webhooks that a user has created, which are suspended when the user leaves. A key with a tenant cannot do this. Needs the scope `accounts:roles`. */
  readonly listCreations: (request?: ListCreationsRequest, options?: Options) => Promise<ListCreationsResponse>
  /** Makes another administrator responsible for one of them, and lifts its suspension. Its secret stays the same. A key with a tenant cannot do this. Needs the scope `accounts:roles`. */
  readonly takeOverCreation: (request: TakeOverCreationRequest, options?: Options) => Promise<TakeOverCreationResponse>
  /** Creates a link with which a limited number of people create accounts without a role. It expires no later than the key. Needs the scope `accounts:write`. */
  readonly createTeamLink: (request: CreateTeamLinkRequest, options?: Options) => Promise<TeamLink>
  /** Lists the team links that have not expired, without their codes. Needs the scope `accounts:read`. */
  readonly listTeamLinks: (request?: PageRequest, options?: Options) => Promise<ListTeamLinksResponse>
  /** Revokes a team link. Accounts created with it are not affected. Needs the scope `accounts:write`. */
  readonly revokeTeamLink: (request: RevokeTeamLinkRequest, options?: Options) => Promise<Done>
  /** Lists the built-in accounts, except guests, whose invitation is unused or has expired. Needs the scope `accounts:read`. */
  readonly listInvitations: (request?: PageRequest, options?: Options) => Promise<ListAccountsResponse>
  /** Revokes the invitation of a member or a guest who has never signed in. The user leaves all groups, unless they had conversations before the invitation, and can be invited again. Needs the scope `accounts:write`. */
  readonly revokeInvitation: (request: RevokeInvitationRequest, options?: Options) => Promise<Done>
  /** Lists the built-in accounts and the users of the identity provider, by uid. Needs the scope `accounts:read`. */
  readonly listAccounts: (request?: PageRequest, options?: Options) => Promise<ListAccountsResponse>
  /** Creates the built-in account of a guest, who sees only the given groups and their members. For a guest who has not used the link yet, it replaces the link. It also needs the scope `groups:write`. With OpenID Connect, `uid` is an e-mail address, and the response has no code: the user who first signs in with that address becomes the guest. Needs the scope `accounts:write`. */
  readonly inviteGuest: (request: InviteGuestRequest, options?: Options) => Promise<AccountLink>
  /** Lists the guests, by uid. Needs the scope `accounts:read`. */
  readonly listGuests: (request?: PageRequest, options?: Options) => Promise<ListGuestsResponse>
  /** Changes the expiry of a guest, even after it has passed, or the guest's groups. Needs the scope `accounts:write`. */
  readonly updateGuest: (request: UpdateGuestRequest, options?: Options) => Promise<Done>
  /** Makes the user of an account a guest of the given groups. The user leaves all other groups, and permanently loses access to their past messages. It also needs the scope `groups:write`. Needs the scope `accounts:write`. */
  readonly demoteMember: (request: DemoteMemberRequest, options?: Options) => Promise<Done>
  /** Makes a guest an ordinary user, who joins the default groups. Needs the scope `accounts:write`. */
  readonly promoteGuest: (request: PromoteGuestRequest, options?: Options) => Promise<Done>
  /** Creates a bot, and returns its key. That key has no scopes: it sends, edits, recalls, reacts and reads with the permissions of a user, and only as the bot. See docs/build/bots.md. Needs the scope `bots`. */
  readonly createBot: (request: CreateBotRequest, options?: Options) => Promise<BotSecrets>
  /** Replaces the key or the webhook of a bot. Needs the scope `bots`. */
  readonly updateBot: (request: UpdateBotRequest, options?: Options) => Promise<BotSecrets>
  /** Revokes a bot's key and webhook, and removes it from its groups. Its messages stay. Its uid is retired, so a new bot needs another one. Its handle becomes free. Needs the scope `bots`. */
  readonly deleteBot: (request: DeleteBotRequest, options?: Options) => Promise<Done>
  /** Lists the bots, by uid. Needs the scope `bots`. */
  readonly listBots: (request?: PageRequest, options?: Options) => Promise<ListBotsResponse>
  /** Replaces the slash commands of a bot. The bot can call this with its own key. Needs the scope `bots`. A bot can call it. Only a key with the scope has to give `uid`. */
  readonly setBotCommands: (request?: SetBotCommandsRequest, options?: Options) => Promise<Done>
  /** Adds a piece to a message that a bot is writing. Readers see it at once. The last piece stores the whole text as one message. A piece can be retried, at any server. In a group it counts as one further call for each 100 members. Needs the scope `messages:write`. A bot can call it. Only a key with the scope has to give `from`. */
  readonly streamMessage: (request: StreamMessageRequest, options?: Options) => Promise<StreamMessageResponse>
  /** Begins the upload of a file. Send the bytes to the returned address within two minutes, then name the id in `content.files` of a message. Needs the scope `messages:write`. A bot can call it. Only a key with the scope has to give `from`. */
  readonly createUpload: (request: CreateUploadRequest, options?: Options) => Promise<Upload>
  /** Finds or creates the users for people from another system. Like the next two methods, it notifies no one, and a retry changes nothing. See docs/operate/import.md. Needs the scope `import`. */
  readonly importUsers: (request: ImportUsersRequest, options?: Options) => Promise<ImportUsersResponse>
  /** Prepares a conversation for `ImportMessages`, and returns its import progress. Needs the scope `import`. */
  readonly importConversation: (request: ImportConversationRequest, options?: Options) => Promise<ImportedConversation>
  /** Appends messages with their original times. It skips those up to the last imported position. Fails with CONVERSATION_IN_USE after a live message. Needs the scope `import`. */
  readonly importMessages: (request: ImportMessagesRequest, options?: Options) => Promise<ImportMessagesResponse>
  /** Creates a group. Fails with GROUP_EXISTS if a different group has the name. A back end gets that code only if a back end created the group, and otherwise GROUP_NAME_TAKEN. Needs the scope `groups:write`. A user can call it. Only a key with the scope has to give `owner`. */
  readonly createGroup: (request: CreateGroupRequest, options?: Options) => Promise<GroupChange>
  /** Returns the settings and the state of a group. Needs the scope `groups:read`. A user or a bot can call it. */
  readonly getGroup: (request: GroupRequest, options?: Options) => Promise<Group>
  /** Lists all groups, including dissolved ones, in no particular order. Needs the scope `groups:read`. */
  readonly listGroups: (request?: ListGroupsRequest, options?: Options) => Promise<ListGroupsResponse>
  /** Lists or searches the members. In each page the owner and the admins come first. A page counts as one further call for each 500 members. Needs the scope `groups:read`. A user or a bot can call it. */
  readonly listGroupMembers: (request: ListGroupMembersRequest, options?: Options) => Promise<ListGroupMembersResponse>
  /** Lists the members who have read a message, in a group of up to 100 members. Needs the scope `groups:read`. A user can call it. */
  readonly listGroupReaders: (request: ListGroupReadersRequest, options?: Options) => Promise<ListGroupReadersResponse>
  /** Changes the settings, labels and members of a group in one step: all of them, or none. Needs the scope `groups:write`. A user can call it. */
  readonly updateGroup: (request: UpdateGroupRequest, options?: Options) => Promise<GroupChange>
  /** Adds users, regardless of their privacy settings. Also approves their requests to join. Needs the scope `groups:write`. A user can call it. */
  readonly addGroupMembers: (request: GroupUsersRequest, options?: Options) => Promise<GroupChange>
  /** Removes members. They can still read the history up to their removal. Needs the scope `groups:write`. A user can call it. */
  readonly removeGroupMembers: (request: GroupUsersRequest, options?: Options) => Promise<GroupChange>
  /** Refuses requests to join. Needs the scope `groups:write`. A user can call it. */
  readonly declineGroupRequests: (request: GroupUsersRequest, options?: Options) => Promise<GroupChange>
  /** Lets a user join according to the group's rules. Needs the scope `groups:write`. A user can call it. Only a key with the scope has to give `uid`. */
  readonly joinGroup: (request: JoinGroupRequest, options?: Options) => Promise<JoinGroupResponse>
  /** Lets a user leave. If the owner leaves, the group passes to another member. Needs the scope `groups:write`. A user or a bot can call it. Only a key with the scope has to give `uid`. */
  readonly leaveGroup: (request: LeaveGroupRequest, options?: Options) => Promise<GroupChange>
  /** Changes the role of members. With a new owner, the former one becomes an admin. Needs the scope `groups:write`. A user can call it. */
  readonly setGroupRole: (request: SetGroupRoleRequest, options?: Options) => Promise<GroupChange>
  /** Prevents members from posting. Needs the scope `groups:write`. A user can call it. */
  readonly muteGroupMembers: (request: MuteGroupMembersRequest, options?: Options) => Promise<GroupChange>
  /** Lets muted members write again. Needs the scope `groups:write`. A user can call it. */
  readonly unmuteGroupMembers: (request: GroupUsersRequest, options?: Options) => Promise<GroupChange>
  /** Creates a code with which any user can join. The previous code becomes invalid. Needs the scope `groups:write`. A user can call it. */
  readonly createGroupInvitation: (request: CreateGroupInvitationRequest, options?: Options) => Promise<Invitation>
  /** Revokes the invitation code. Needs the scope `groups:write`. A user can call it. */
  readonly revokeGroupInvitation: (request: GroupRequest, options?: Options) => Promise<GroupChange>
  /** Dissolves a group. Its members can still read their history. Needs the scope `groups:write`. A user can call it. */
  readonly dissolveGroup: (request: GroupRequest, options?: Options) => Promise<GroupChange>
  /** Deletes a group with its messages, files, title and data, also from the archive and from devices. This cannot be undone, and the name is never reused. A user must own the group, and needs the action `delete`. Needs the scope `groups:write`. A user can call it. */
  readonly deleteGroup: (request: GroupRequest, options?: Options) => Promise<GroupChange>
  /** Lists the running calls, conferences and live streams. Needs the scope `calls:read`. */
  readonly listCalls: (request?: ListCallsRequest, options?: Options) => Promise<ListCallsResponse>
  /** Returns the state of the media servers, and a credential with which to test TURN. Not for a key with a tenant. Needs the scope `calls:write`. */
  readonly getCallServers: (request?: GetCallServersRequest, options?: Options) => Promise<CallServers>
  /** Ends the call in a conversation or room for all participants. Needs the scope `calls:write`. */
  readonly endCall: (request: EndCallRequest, options?: Options) => Promise<EndCallResponse>
  /** Dials two or more telephones over the SIP trunk, and joins those that answer. It returns at once; events report each leg. It needs an `Idempotency-Key`. Needs the scope `calls:dial`. */
  readonly dialConference: (request: DialConferenceRequest, options?: Options) => Promise<DialedConference>
  /** Adds a tenant. Its users, groups and rooms are those whose names begin with its `prefix`: its id and the cluster's separator. It shares the sets with other tenants. Fails with `TENANT_OVERLAPS` if the id is taken, and with `TENANT_HAS_NAMES` if such names exist already. Needs the scope `tenants:write`. */
  readonly createTenant: (request: CreateTenantRequest, options?: Options) => Promise<Tenant>
  /** Returns a tenant, with its storage and the progress of its erasure. A key with a tenant can read only that one. `GetStatistics` has its usage by day. Needs the scope `tenants:read`. */
  readonly getTenant: (request: TenantRequest, options?: Options) => Promise<Tenant>
  /** Lists all tenants by id, including erased ones. Not for a key with a tenant. Needs the scope `tenants:read`. */
  readonly listTenants: (request?: PageRequest, options?: Options) => Promise<ListTenantsResponse>
  /** Changes a tenant's quota or retention policy. A set that is down applies it when it is back. Needs the scope `tenants:write`. */
  readonly updateTenant: (request: UpdateTenantRequest, options?: Options) => Promise<Tenant>
  /** Closes a tenant's connections, and refuses its users, bots and keys. Nothing is deleted. Needs the scope `tenants:write`. */
  readonly suspendTenant: (request: TenantRequest, options?: Options) => Promise<Tenant>
  /** Ends a suspension. Needs the scope `tenants:write`. */
  readonly resumeTenant: (request: TenantRequest, options?: Options) => Promise<Tenant>
  /** Returns one page of a tenant's data: first its groups, then its users. It also needs the scope `messages:read`. A key with a tenant can export only that one. Needs the scope `users:export`. */
  readonly exportTenant: (request: ExportTenantRequest, options?: Options) => Promise<ExportTenantResponse>
  /** Ends a tenant's access at once, and begins to delete its keys, groups, users and files. It cannot be undone, and the id is never reused. The cluster continues by itself; call `GetTenant` until the state is `erased`. Needs the scope `tenants:write`. */
  readonly eraseTenant: (request: TenantRequest, options?: Options) => Promise<Tenant>
  /** Returns daily statistics for up to two years. A key with a tenant gets those of its tenant. Each 30 days count as a further call for the rate limit. Needs the scope `statistics:read`. */
  readonly getStatistics: (request?: GetStatisticsRequest, options?: Options) => Promise<Statistics>
  /** Sends a text message to a phone, within the daily quota of the key. Success means that the gateway has accepted it. Needs the scope `sms:send`. */
  readonly sendSms: (request: SendSmsRequest, options?: Options) => Promise<SentSms>
  /** Sends a message to a room's current listeners, even if it is read-only. Rooms are created implicitly. Needs the scope `rooms:write`. */
  readonly sendRoomMessage: (request: SendRoomMessageRequest, options?: Options) => Promise<SentRoomMessage>
  /** Returns the settings, the number of listeners and the kept messages of a room. Needs the scope `rooms:read`. */
  readonly getRoom: (request: GetRoomRequest, options?: Options) => Promise<Room>
  /** Changes the settings of a room, and bans users from it. Needs the scope `rooms:write`. */
  readonly updateRoom: (request: UpdateRoomRequest, options?: Options) => Promise<RoomSettings>
  /** Returns the profile picture of a user. Needs the scope `users:read`. */
  readonly getProfilePicture: (request: OwnRequest, options?: Options) => Promise<ProfilePicture>
  /** Changes the given privacy settings of a user, and returns all of them. Needs the scope `tokens`. */
  readonly updatePrivacy: (request: UpdatePrivacyRequest, options?: Options) => Promise<Privacy>
  /** Sets the timer of a conversation as one of its members. Without `policy`, it only reads. Needs the scope `tokens`. */
  readonly updateRetention: (request: UpdateRetentionRequest, options?: Options) => Promise<Retention>
  /** Pins or unpins a message for all members. Needs the scope `tokens`. */
  readonly pinMessage: (request: PinMessageRequest, options?: Options) => Promise<Done>
  /** Lists the pinned messages of a conversation. Needs the scope `tokens`. */
  readonly listPins: (request: MemberRequest, options?: Options) => Promise<ListPinsResponse>
  /** Adds a message to a user's saved messages, or removes it. Needs the scope `tokens`. */
  readonly saveMessage: (request: SaveMessageRequest, options?: Options) => Promise<Done>
  /** Lists a user's saved messages. Needs the scope `tokens`. */
  readonly listSaved: (request: OwnRequest, options?: Options) => Promise<ListSavedResponse>
  /** Lists the recent messages that mention a user. Needs the scope `tokens`. */
  readonly listMentions: (request: ListMentionsRequest, options?: Options) => Promise<ListMentionsResponse>
  /** Finds the open groups in a user's tenant. Needs the scope `tokens`. */
  readonly findGroups: (request: FindGroupsRequest, options?: Options) => Promise<FindGroupsResponse>
  /** Tells which of a user's groups have a guest. Needs the scope `tokens`. */
  readonly findGroupsWithGuests: (request: GroupsWithGuestsRequest, options?: Options) => Promise<GroupsWithGuests>
  /** Adds a link preview to a message that the user sent or edited in the last 10 minutes. Needs the scope `tokens`. */
  readonly addPreview: (request: AddPreviewRequest, options?: Options) => Promise<AddPreviewResponse>
  /** Returns the hours in which a user gets no push notifications. Needs the scope `tokens`. */
  readonly getQuietHours: (request: OwnRequest, options?: Options) => Promise<QuietHoursResponse>
  /** Sets or removes a user's quiet hours. Needs the scope `tokens`. */
  readonly setQuietHours: (request: SetQuietHoursRequest, options?: Options) => Promise<QuietHoursResponse>
  /** Returns the public VAPID key, with which a browser subscribes. Needs the scope `tokens`. */
  readonly getPushKey: (request: OwnRequest, options?: Options) => Promise<PushKey>
  /** Subscribes a device to push notifications, or extends its subscription. Needs the scope `tokens`. */
  readonly subscribePush: (request: SubscribePushRequest, options?: Options) => Promise<PushDevice>
  /** Ends the push subscription of a device. Needs the scope `tokens`. */
  readonly unsubscribePush: (request: UnsubscribePushRequest, options?: Options) => Promise<Done>
  /** Lists a user's push subscriptions. Needs the scope `tokens`. */
  readonly listPushDevices: (request: OwnRequest, options?: Options) => Promise<PushDevices>
  /** Sends a test notification from this server to each subscribed device of a user. Needs the scope `tokens`. */
  readonly testPush: (request: OwnRequest, options?: Options) => Promise<PushDevices>
  /** Lists the messages that bots are writing in a conversation. Needs the scope `tokens`. */
  readonly listStreams: (request: MemberRequest, options?: Options) => Promise<ListStreamsResponse>
  /** Lists the slash commands of the bots in a conversation. Needs the scope `tokens`. */
  readonly listCommands: (request: MemberRequest, options?: Options) => Promise<ListCommandsResponse>
  /** Lists the incoming webhooks of a group. Needs the scope `tokens`. */
  readonly listWebhooks: (request: ListWebhooksRequest, options?: Options) => Promise<ListWebhooksResponse>
  /** Creates an incoming webhook. Needs the scope `tokens`. */
  readonly createWebhook: (request: CreateWebhookRequest, options?: Options) => Promise<CreateWebhookResponse>
  /** Removes an incoming webhook. Its messages remain. Needs the scope `tokens`. */
  readonly removeWebhook: (request: RemoveWebhookRequest, options?: Options) => Promise<Done>
}
