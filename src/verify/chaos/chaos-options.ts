import type { ClusterConfig } from '@ringset/control/config'
import type { AttachOptions } from './cluster/attach.ts'
import type { RollWork } from './faults/operations.ts'
import type { ProgramFault } from './program/program-faults.ts'
import type { Scenario } from './scenario.ts'

export interface ChaosOptions {
  readonly scenario: Scenario
  readonly seed: number
  /** Messages per second. Defaults to the scenario's rate, which calibration may lower. */
  readonly rate?: number | undefined
  /** If true, only the safety verdict counts in `junit.xml`, and in a suite. */
  readonly isSafetyOnly?: boolean | undefined
  /** When aborted, the load ends early, and the drill continues to its verdict. */
  readonly finish?: AbortSignal | undefined
  /** The directory for the report, the history and the node logs. It is created if missing. */
  readonly reportDirectory?: string | undefined
  /** A shell command that runs during the drill, and whose results are part of the verdict. */
  readonly program?: string | undefined
  /** A shell command that starts one instance of the user's handlers. */
  readonly handlers?: string | undefined
  /** The faults to inject into the user's program. Default: all. */
  readonly programFaults?: readonly ProgramFault[] | undefined
  /** The configuration whose layout and settings the temporary cluster copies. */
  readonly config?: ClusterConfig | undefined
  /** If given, the drill's own cluster is not removed. Called with its data directory. */
  readonly onKept?: ((directory: string) => void) | undefined
  readonly onProgress: (progress: ChaosProgress) => void
  /** Performs a rolling restart, as `ringset node restart` does. */
  readonly roll: RollWork
  /** The running cluster to test. If undefined, the drill uses a temporary cluster of its own. */
  readonly attach?: AttachOptions | undefined
  /**
   * When aborted, the drill repairs all faults, cleans up and reports what it observed. If the load
   * has not started yet, the drill rejects with CANCELLED.
   */
  readonly signal: AbortSignal
}

export interface ChaosProgress {
  readonly phase:
    | 'starting'
    | 'connecting'
    | 'calibrating'
    | 'starting the program'
    | 'load'
    | 'healing'
    | 'settling'
    | 'trying all functions'
    | 'reading back'
    | 'comparing replicas'
    | 'judging'
    | 'removing test users'
  readonly secondsLeft: number
  readonly acked: number
  readonly delivered: number
  readonly ackedPerSecond: number
  /** Nodes and links with an active fault. */
  readonly disturbed: readonly string[]
  /** A fault that has just begun or ended, as text. */
  readonly event?: string
}
