import type { Attachment, MediaDetails } from '@ringset/protocol/content'
import type { CallOptions } from '../message-api.ts'

export interface UploadProgress {
  /** Restarts from 0 if the upload is retried after a network failure. */
  readonly sentBytes: number
  readonly totalBytes: number
}

/** `timeoutMs` has no default here: the entry point aborts an upload that is too slow. */
export interface UploadOptions extends MediaDetails, CallOptions {
  /** Default: the name of a `File`, else `file`. A name of more than 255 bytes is shortened. */
  readonly name?: string | undefined
  /** The media type. Default: the type of the `Blob`, else `application/octet-stream`. */
  readonly type?: string | undefined
  /** A small picture for the file, with its size in pixels. Servers do not generate thumbnails. */
  readonly thumbnail?:
    | { readonly data: Blob; readonly width: number; readonly height: number }
    | undefined
  readonly onProgress?: ((progress: UploadProgress) => void) | undefined
}

export interface AddressOptions extends CallOptions {
  /** If true, browsers download the file under its name instead of displaying it. */
  readonly download?: boolean | undefined
}

/**
 * A signed URL. It needs no other credentials and supports range requests, so it suits `<img>`,
 * `<video>` and links.
 */
export interface FileAddress {
  readonly url: string
  /** The expiry time by this device's clock. A download already in progress is not interrupted. */
  readonly expiresAtMs: number
}

/** The upload limits that apply to this user. */
export interface FileLimits {
  /** False if the cluster has no file store. Applications should then hide uploads. */
  readonly enabled: boolean
  readonly maxBytes: number
  /** The accepted media types, or families such as `image/*`. If empty, all types are accepted. */
  readonly types: readonly string[]
  readonly usedBytes: number
  /** The user's quota, or 0 if unlimited. */
  readonly quotaBytes: number
}

/** An `Attachment`, or its thumbnail. */
export type FileRef = Pick<Attachment, 'id'>
