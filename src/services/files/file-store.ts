import type { Readable } from 'node:stream'

/** The headers used to serve a file to a browser. */
export interface Presentation {
  readonly contentType: string
  readonly disposition: string
}

/**
 * Holds the bytes of files, and knows nothing else about them. Calls reject with FILE_STORE_FAILED.
 */
export interface FileStore {
  /** Rejects if a new file of this size would leave too little space. */
  checkRoom(sizeBytes: number): Promise<void>
  /**
   * Resolves when the file is durable. Called once per id. After a failure, a partial file may
   * remain. If `content` fails, it rejects with that error.
   */
  put(id: string, content: Readable, sizeBytes: number): Promise<void>
  /** Rejects with FILE_NOT_FOUND. */
  copy(fromId: string, toId: string): Promise<void>
  /** Also succeeds if the file does not exist. */
  remove(id: string): Promise<void>
  /** A signed URL, or a signed path at the entry points, whose use is charged to `uid`. */
  address(id: string, presentation: Presentation, lifetimeMs: number, uid?: string): Promise<string>
}

/** The name of the object that says which cluster owns a store. */
export const markerName = 'ringset-owner.json'

/** A store without ownership checks, plus the calls that backups need. */
export interface RawStore extends FileStore {
  /** The store's path or URL, for operators. */
  readonly location: string
  /** Undefined if the file does not exist. */
  sizeOf(id: string): Promise<number | undefined>
  /** The range must be within the file, and not empty. Undefined if the file does not exist. */
  read(id: string, offset: number, sizeBytes: number): Promise<Buffer | undefined>
  readMarker(): Promise<string | undefined>
  /** Replaces the marker atomically. */
  writeMarker(text: string): Promise<void>
}
