/** A value of a custom field. Numbers must be finite. */
export type FieldValue =
  | null
  | boolean
  | number
  | string
  | Uint8Array
  | readonly FieldValue[]
  | { readonly [name: string]: FieldValue }

/** What applications need to show a picture, a video or a recording before they load it. */
export interface MediaDetails {
  /** In pixels. */
  readonly width?: number | undefined
  readonly height?: number | undefined
  readonly durationMs?: number | undefined
  /** A voice message. */
  readonly voice?: boolean | undefined
}

/** A file of a message, as its sender describes it. `Files` uploads and downloads it. */
export interface Attachment extends MediaDetails {
  readonly id: string
  /** It may be any text. Never use it as a path. */
  readonly name: string
  /** A media type, such as `image/png`. */
  readonly type: string
  readonly sizeBytes: number
  readonly thumbnail?: Thumbnail | undefined
}

/** A small picture that stands for a file. It is downloaded like a file. */
export interface Thumbnail extends Pick<Attachment, 'id' | 'type' | 'sizeBytes'> {
  readonly width: number
  readonly height: number
}

/** What a web page says about itself. */
export interface LinkPreview {
  readonly url: string
  readonly title: string
  readonly description: string
}

/** The content of a structured message. */
export interface Content {
  /** With a `customType`: what applications show that do not know the type. */
  readonly text: string
  /** At most 100 uids. In a group, each of these members gets an unread mention. */
  readonly mentions?: readonly string[] | undefined
  /** The msgid of the message of the same conversation that this one answers. */
  readonly replyTo?: number | undefined
  /** The msgid of the root of a thread. Only that thread then shows the message. */
  readonly thread?: number | undefined
  /** With `thread`: the main timeline shows the reply too. */
  readonly broadcast?: boolean | undefined
  /** Mentions all members, if the group allows it to the sender. Only in the main timeline. */
  readonly mentionsAll?: boolean | undefined
  /** `Personal.addPreview` adds it to a sent message. A sender can also state any other. */
  readonly preview?: LinkPreview | undefined
  /** The original message, as the sender of the copy states it. The cluster does not check it. */
  readonly forwarded?: { readonly from: string; readonly atMs: number } | undefined
  /** At most 10 results of `Files.upload`. An edit cannot add any. */
  readonly files?: readonly Attachment[] | undefined
  /** A type of the application, such as `poll`; at most 64 bytes. */
  readonly customType?: string | undefined
  /** Data of the application: at most 1,000 values in 8 levels. */
  readonly fields?: { readonly [name: string]: FieldValue } | undefined
}

/** What a message contains: a text, bytes, or structured content. */
export type Body = string | Uint8Array | Content

/**
 * `break`: messages before it may have been lost by a failure. It has no sender (''), and its
 * text is the last msgid before it. `other`: a type that this version of the SDK does not know,
 * or malformed structured content.
 */
export type MessageType = 'text' | 'bytes' | 'url' | 'structured' | 'break' | 'other'

/** The `customType` of the message of a stream that has ended without its last piece. */
export const interruptedType = 'ringset.interrupted'
