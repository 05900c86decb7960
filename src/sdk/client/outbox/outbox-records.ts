/*
 * The stored form of an outbox. Tabs see each other's writes only after a delay, and a storage has
 * no transactions. So each fact has a key of its own, with one kind of writer:
 *
 * - `request ID`: what the user wants. User actions write it, and the sending tab deletes it.
 * - `progress ID`: what has been tried. The tab that holds the conversation's lock writes it.
 * - `file ID`: the result of an upload. The tab that holds the file's lock writes it.
 *
 * A late result thus cannot bring back a request that the user has removed.
 */

import { type ErrorCode, errorCodes, RingsetError } from '@ringset/base'
import { parseJson } from '@ringset/base/input'
import type { Attachment, Content } from '@ringset/protocol/content'
import type { OutboxRequest, OutboxStorage } from './outbox-api.ts'

/** A message body as JSON. */
export type StoredBody = Content | { readonly type: 'bytes' | 'url'; readonly binary: string }

/** A refusal. It applies to one revision of a request, so a new revision is tried again. */
export interface Failure {
  readonly revision: number
  readonly code: ErrorCode
  readonly text: string
  readonly facts: RingsetError['facts']
}

export type StoredRequest = OutboxRequest & {
  readonly atMs: number
  readonly revision: number
  /** Whether it was made without a connection. */
  readonly isDeferred?: boolean
  /** Marks a removed message until it is known whether the cluster has stored it. */
  readonly isRemoved?: boolean
}

export interface Progress {
  /** Set before the first transmission. For a message, the bodies that the cluster may have. */
  readonly tried?: readonly StoredBody[] | undefined
  readonly failure?: Failure | undefined
  /** Outlasts the request, because the user may still be editing it as a waiting message. */
  readonly sent?: { readonly session: string; readonly msgid: number; readonly atMs: number }
}

export interface FileResult {
  readonly attachment?: Attachment
  readonly atMs?: number
  readonly failure?: Failure
}

interface Kinds {
  request: StoredRequest
  progress: Progress
  file: FileResult
}

export function failureOf(error: unknown, revision: number): Failure {
  const known = error instanceof RingsetError ? error : new RingsetError('INTERNAL', `${error}`)
  return { revision, code: known.code, text: known.message, facts: known.facts }
}

export function errorOf(failure: Failure | undefined, revision: number): RingsetError | undefined {
  if (failure?.revision !== revision) return undefined
  // The code may be unknown if a newer release stored it.
  const code = failure.code in errorCodes ? failure.code : 'INTERNAL'
  return new RingsetError(code, failure.text, failure.facts)
}

/** The records of one outbox. No method throws: what the storage refuses stays in memory. */
export class OutboxRecords {
  readonly prefix: string
  readonly #storage: OutboxStorage | undefined
  /** An undefined value stands for a failed removal. */
  readonly #unwritten = new Map<string, string | undefined>()

  constructor(name: string, storage: OutboxStorage | undefined) {
    this.prefix = `ringset outbox ${JSON.stringify(name)} `
    this.#storage = storage
  }

  get isDurable(): boolean {
    return this.#storage !== undefined && ![...this.#unwritten.values()].some(Boolean)
  }

  ids(kind: keyof Kinds): string[] {
    const prefix = `${this.prefix}${kind} `
    const keys = new Set(this.#unwritten.keys())
    try {
      for (let i = 0; i < (this.#storage?.length ?? 0); i++) keys.add(this.#storage!.key(i) ?? '')
    } catch {
      // The storage is blocked.
    }
    return [...keys].filter(key => key.startsWith(prefix)).map(key => key.slice(prefix.length))
  }

  /** Returns undefined if the record is missing or malformed. */
  get<K extends keyof Kinds>(kind: K, id: string): Kinds[K] | undefined {
    const key = `${this.prefix}${kind} ${id}`
    try {
      const text = this.#unwritten.has(key) ? this.#unwritten.get(key) : this.#storage?.getItem(key)
      return parseJson<Kinds[K]>(text ?? undefined) ?? undefined
    } catch {
      return undefined
    }
  }

  set<K extends keyof Kinds>(kind: K, id: string, value: Kinds[K] | undefined): void {
    const key = `${this.prefix}${kind} ${id}`
    const text = value && JSON.stringify(value)
    this.#unwritten.set(key, text)
    try {
      if (text === undefined) this.#storage?.removeItem(key)
      else this.#storage?.setItem(key, text)
      if (this.#storage || text === undefined) this.#unwritten.delete(key)
    } catch {
      // The storage is blocked or full.
    }
  }

  clear(): void {
    for (const kind of ['request', 'progress', 'file'] as const)
      for (const id of this.ids(kind)) this.set(kind, id, undefined)
  }
}
