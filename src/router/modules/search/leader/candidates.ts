import type { SearchPosition } from '@ringset/protocol/features'
import type { Message } from '@ringset/protocol/packets'
import type { ReadSteps } from '#kernel/leader/requests/handler.ts'
import type { SearchedSession } from './searched-session.ts'

/** A stored message that the user may read, and that may match. */
export interface Candidate {
  readonly place: SearchPosition
  readonly source: SearchedSession
  readonly stored: Message
}

/**
 * Why no candidate follows:
 * - `end`: there are no more.
 * - `late`: the time is up. The next request continues.
 * - `full`: the index has no room, so the messages must be scanned.
 */
export type Stop = 'end' | 'late' | 'full'

/** Supplies the candidates of one request, newest first. */
export interface CandidateSource {
  next(): ReadSteps<Candidate | Stop>
  /**
   * Ends the request.
   * @param end where the next page begins, if there is one.
   * @returns false if a wrong clock may have made the search pass over a message.
   */
  finish(end: SearchPosition | undefined): boolean
}

/**
 * A message can be newer than its successor, if the leaders' clocks differed. This much is usual,
 * and with more than `skewMaxMs` nobody can sign in.
 */
export const [usualSkewMs, skewMaxMs] = [2_000, 86_400_000]

/** A position that precedes all messages of that time. */
export const startOf = (atMs: number): SearchPosition => ({ atMs, session: '', msgid: 0 })
