/** A value of a custom field. Numbers must be finite. */
export type FieldValue =
  | null
  | boolean
  | number
  | string
  | Uint8Array
  | readonly FieldValue[]
  | { readonly [name: string]: FieldValue }

/** Metadata that lets applications lay out an image, video or recording before loading it. */
export interface MediaDetails {
  /** The width in pixels. */
  readonly width?: number | undefined
  readonly height?: number | undefined
  readonly durationMs?: number | undefined
  /** Whether the recording is a voice message. */
  readonly voice?: boolean | undefined
}

/** An attachment, as described by its sender. `Files` uploads and downloads it. */
export interface Attachment extends MediaDetails {
  readonly id: string
  /** Arbitrary text from the sender. Never use it as a path. */
  readonly name: string
  /** A media type, such as `image/png`. */
  readonly type: string
  readonly sizeBytes: number
  readonly thumbnail?: Thumbnail | undefined
}

/** A preview image of an attachment. It is downloaded like any other file. */
export interface Thumbnail extends Pick<Attachment, 'id' | 'type' | 'sizeBytes'> {
  readonly width: number
  readonly height: number
}

/** Preview metadata provided by a web page. */
export interface LinkPreview {
  readonly url: string
  readonly title: string
  readonly description: string
}

/** The content of a structured message. */
export interface Content {
  /** With `customType`, this is the fallback text for applications that do not know the type. */
  readonly text: string
  /** At most 100 uids. In a group, each of these members gets an unread mention. */
  readonly mentions?: readonly string[] | undefined
  /** The msgid of the message being replied to, in the same conversation. */
  readonly replyTo?: number | undefined
  /** The msgid of the thread root. If set, the message appears only in that thread. */
  readonly thread?: number | undefined
  /** If true, a thread reply also appears in the main timeline. Requires `thread`. */
  readonly broadcast?: boolean | undefined
  /** Mentions all members, if the sender is allowed to. Works only in the main timeline. */
  readonly mentionsAll?: boolean | undefined
  /** Added to a sent message by `Personal.addPreview`. Senders can also supply their own. */
  readonly preview?: LinkPreview | undefined
  /** The original message, as claimed by the forwarder. The cluster does not verify it. */
  readonly forwarded?: { readonly from: string; readonly atMs: number } | undefined
  /** Up to 10 attachments, as returned by `Files.upload`. An edit cannot add attachments. */
  readonly files?: readonly Attachment[] | undefined
  /** An application-defined type, such as `poll`; at most 64 bytes. */
  readonly customType?: string | undefined
  /** Application data: at most 1,000 values, nested at most 8 levels deep. */
  readonly fields?: { readonly [name: string]: FieldValue } | undefined
}

/** What a message contains: a text, bytes, or structured content. */
export type Body = string | Uint8Array | Content

/**
 * A `break` marks where messages may have been lost in a failure. It has no sender (''), and its
 * text is the last msgid before it. `other` is a type that this version of the SDK does not know,
 * or malformed structured content.
 */
export type MessageType = 'text' | 'bytes' | 'url' | 'structured' | 'break' | 'other'

/** The `customType` of a streamed message that was interrupted before its last chunk. */
export const interruptedType = 'ringset.interrupted'
