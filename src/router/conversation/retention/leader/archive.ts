import type { SearchPosition } from '@ringset/protocol/features'
import type { MsgidRange } from '@ringset/protocol/packets'
import type { Reply } from '#conversation/threads/state/threads.ts'
import type { Withdrawal } from '../state/archive-commands.ts'
import type { ArchivePosition } from './archive-position.ts'

export type SessionRange = MsgidRange & { readonly session: string }

export interface ArchiveQuery {
  readonly session: string
  /** The oldest msgid on the routers. */
  readonly first: number
  /** The msgids to read, ascending. */
  readonly ranges: readonly MsgidRange[]
  readonly limit: number
  readonly limitBytes: number
}

export interface ArchivedPage {
  /** The first messages in the ranges. Empty only if the ranges contain no messages. */
  readonly messages: readonly Buffer[]
  /** All amendments to these messages, in ascending order per message. */
  readonly amendments: readonly Buffer[]
  /** The replies to these messages, ascending. A search omits them. */
  readonly replies?: readonly (Reply & { readonly root: number; readonly withheld?: boolean })[]
  /** The session's last archived msgid. Set only if the archive belongs to this cluster. */
  readonly newest?: number | undefined
  /** Whether this is the last page of the ranges. */
  readonly isComplete: boolean
}

export interface CandidateQuery {
  readonly uid: string
  /** The keys of the words to find: see `SearchQuery.keys`. */
  readonly keys: readonly number[]
  /** See `SearchQuery.formerKeys`. */
  readonly formerKeys: readonly number[]
  /** The readable ranges below `first`. Edits after `horizon` are hidden from the user. */
  readonly ranges: readonly (SessionRange &
    Pick<ArchiveQuery, 'first'> & { readonly horizon: number })[]
  readonly after: SearchPosition | undefined
  readonly limit: number
}

export interface Candidates {
  /** The newest archived msgid of each session. */
  readonly archivedTo: ReadonlyMap<string, number>
  /**
   * The candidates in result order. Each has one message, with at least one version that contains
   * all the keys.
   */
  readonly candidates: readonly (SearchPosition & Omit<ArchivedPage, 'isComplete'>)[]
  /** Whether these are the last candidates. */
  readonly isComplete: boolean
  /** If set, candidates after this position may be missing, and the next page starts there. */
  readonly examinedTo?: SearchPosition | undefined
  /** Whether the archive has lost some of the messages that were to be searched. */
  readonly hasGaps: boolean
}

export type SenderRange = SessionRange & { readonly uid: string }

export interface SenderPage {
  readonly withdrawals: readonly Withdrawal[]
  readonly hasGaps: boolean
  /** The first msgid that was not examined. */
  readonly next: number
}

/** The archive's self-reported state. */
export interface Inventory {
  /** The position of the archive in each slot. */
  readonly positions: ReadonlyMap<number, ArchivePosition>
  /** The number of lost messages across all sets, excluding accepted losses. */
  readonly missing: number
}

/**
 * The router's interface to the archive. Each callback runs once, within a bounded time, in a later
 * turn of the router.
 */
export interface Archive {
  /** Reads a page of messages. The page is undefined if the archive has failed, or is behind. */
  read(query: ArchiveQuery, done: (page: ArchivedPage | undefined) => void): void
  search(query: CandidateQuery, done: (found: Candidates | undefined) => void): void
  findSent(range: SenderRange, done: (page: SenderPage | undefined) => void): void
  /**
   * Finds the newest msgid of each session. This method and `prove` fail unless the cluster owns
   * the archive.
   */
  newest(
    sessions: readonly string[],
    done: (msgids: ReadonlyMap<string, number> | undefined) => void
  ): void
  /** Finds the sessions for which the archive has every message of the given range. */
  prove(
    ranges: readonly SessionRange[],
    done: (sessions: ReadonlySet<string> | undefined) => void
  ): void
  /**
   * Asks the archive for its inventory. A string result is a failure reason. Outside production, an
   * empty string means success.
   */
  inspect(slots: readonly number[], done: (result: Inventory | string) => void): void
}
