import type { RingsetError } from '@ringset/base'
import type { Attachment, Content, MessageRef } from '@ringset/protocol/content'

/** A file that a message in the outbox is waiting for. The application keeps its bytes. */
export interface OutboxFile {
  /** Chosen by the application, and unique on the device. */
  readonly id: string
  readonly name: string
  /** Any JSON value that `OutboxOptions.upload` needs. */
  readonly details?: unknown
}

export interface OutboxMessage {
  readonly kind: 'message'
  readonly session: string
  readonly content: Content
  /** The files to upload first. They are appended to `content.files`. */
  readonly files?: readonly OutboxFile[] | undefined
}

/** A forward to `session`. The original is read when it is the forward's turn. */
export interface OutboxForward {
  readonly kind: 'forward'
  readonly session: string
  readonly original: MessageRef
}

export interface OutboxEdit extends MessageRef, Pick<Content, 'text' | 'mentions'> {
  readonly kind: 'edit'
  /**
   * The texts of the message that the user has seen. If it has another one by then, the edit fails
   * with MESSAGE_REFUSED, and `facts.editedTo` is that text. Default: any text is replaced.
   */
  readonly replaces?: readonly string[] | undefined
}

/** A change to a stored message. */
export type OutboxChange =
  | OutboxEdit
  | (MessageRef & { readonly kind: 'react' | 'unreact'; readonly emoji: string })
  | (MessageRef & { readonly kind: 'recall' | 'pin' | 'unpin' })

export type OutboxRequest = OutboxMessage | OutboxForward | OutboxChange

export interface OutboxUpload {
  readonly file: OutboxFile
  /** Set once the file is stored. */
  readonly attachment: Attachment | undefined
  readonly error: RingsetError | undefined
}

/** A request in the outbox. An entry that has not changed remains the same object. */
export type OutboxEntry<Request = OutboxRequest> = Request & {
  readonly id: string
  /** When the user made the request, in ms since 1970. It orders the entries. */
  readonly atMs: number
  /** Whether it may have reached the cluster. */
  readonly isTried: boolean
  /** Whether it is a forward, lacks a file, or follows such an entry in its conversation. */
  readonly isHeld: boolean
  readonly uploads: readonly OutboxUpload[]
  /** Why it or one of its files was refused. It then holds up no other entry. */
  readonly error: RingsetError | undefined
}

/** The part of `localStorage` that the outbox uses. Its methods may throw. */
export interface OutboxStorage {
  readonly length: number
  key(index: number): string | null
  getItem(key: string): string | null
  setItem(key: string, value: string): void
  removeItem(key: string): void
}

/** The part of `navigator.locks` that the outbox uses. */
export interface OutboxLocks {
  request(
    name: string,
    options: { readonly ifAvailable?: boolean; readonly signal?: AbortSignal },
    work: (lock: unknown) => Promise<void>
  ): Promise<unknown>
}

export interface OutboxOptions {
  /** Identifies the user and the cluster. The tabs with the same name share one outbox. */
  readonly name: string
  /** Usually `localStorage`. Default: the outbox is in memory, and belongs to this tab. */
  readonly storage?: OutboxStorage | undefined
  /** Default: `navigator.locks`, if there is a `storage`. */
  readonly locks?: OutboxLocks | undefined
  /**
   * Uploads a file, usually with `Files.upload`. One tab at a time calls it, first the one that
   * added the message. It is called again after a temporary error.
   * @param earlier the result of an upload over an hour ago, which the cluster may have deleted.
   *   Return it if the bytes are gone.
   */
  readonly upload?:
    | ((
        file: OutboxFile,
        context: { session: string; signal: AbortSignal; earlier: Attachment | undefined }
      ) => Promise<Attachment>)
    | undefined
}

export interface OutboxEvents {
  /** The entries have changed, in any tab. */
  change: readonly OutboxEntry[]
  /** This tab has sent an entry. */
  done: OutboxEntry
  /** This tab has tried an entry, and it was refused. It stays until `retry` or `remove`. */
  failed: OutboxEntry
}
