import type { MessageHop } from '@ringset/protocol/server'
import type { HistoryLine } from '../check/history.ts'

/** The recording of a drill or a simulation. Each method may be called several times. */
export interface Recording {
  /** The history's time origin, on the clock used by hops and notes. */
  readonly historyStartMs: number
  /** The origin of the step times. */
  readonly startMs: number
  history(): Iterable<HistoryLine>
  hops(): Iterable<MessageHop>
  /** Returns the notes, in any order. */
  notes(): Iterable<Note>
}

/** A line of a node's log, or a fault if `who` is `nemesis`. */
export interface Note {
  readonly atMs: number
  readonly who: string
  readonly text: string
}

export interface Step {
  /**
   * The time of the step in seconds, as on the timeline of the report or in the trace of the
   * simulation.
   */
  readonly at: number
  /**
   * The kind of the step. `client`: seen by a user or a back end. `commit`: a hop that reports a
   * commit.
   */
  readonly kind: 'client' | 'hop' | 'commit' | 'fault' | 'log'
  readonly from: string
  /** The receiver, which only hops and commits have. */
  readonly to?: string
  readonly text: string
}

/** A step timestamped on the recording's clock. */
export type TimedStep = Omit<Step, 'at'> & { readonly atMs: number }

/** What happened to one message, in chronological order. */
export interface Journey {
  /** The journey in one sentence. */
  readonly summary: string
  readonly steps: readonly Step[]
  /** Number of additional steps that were left out. */
  readonly omitted: number
}
