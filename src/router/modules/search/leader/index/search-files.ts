import type { Host } from '#conversation/host.ts'
import type { Term } from '#conversation/term.ts'

/** A file with bytes of the search index. */
export interface SearchFile {
  /** Returns undefined if the file is missing or damaged. */
  read(offset: number, length: number): Buffer | undefined
  delete(): void
}

/** Temporary files for the part of the search index that does not fit in memory. */
export interface SearchFiles {
  /** @param done called once, in a later turn. It gets undefined if the write has failed. */
  write(bytes: Buffer, done: (file: SearchFile | undefined) => void): void
}

export type SearchHost = Host & { readonly searchFiles: SearchFiles | undefined }
export type SearchTerm = Term & SearchHost
