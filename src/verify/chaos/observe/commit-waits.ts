import type { NodeObservation } from '@ringset/control/interface'

/**
 * A period in which a leader had pending entries but committed none. Times are `performance.now`
 * timestamps.
 */
export interface CommitWait {
  /** Set id or `arbiter`. */
  readonly group: string
  readonly node: string
  readonly fromMs: number
  untilMs: number
}

type Progress = Pick<NodeObservation['replicas'][number], 'term' | 'commit' | 'lastIndex'>

/**
 * The shortest wait that is reported. Shorter waits can come from a slow disk or a busy machine.
 */
const leastMs = 1_000

/** Finds replicas that remain leaders although no majority stores their entries. */
export class CommitWaits {
  /** Waits of at least a second. */
  readonly long: CommitWait[] = []
  /** The leader's current wait, by group. */
  readonly #open = new Map<string, { readonly progress: Progress; readonly wait: CommitWait }>()

  /** Call it for each observation of the newest leader of a group. */
  saw(group: string, node: string, progress: Progress, atMs: number): void {
    const { term, commit, lastIndex } = progress
    const open = this.#open.get(group)
    if (open?.progress.term === term && open.progress.commit === commit) {
      const { wait } = open
      const wasLong = wait.untilMs - wait.fromMs >= leastMs
      wait.untilMs = atMs
      if (!wasLong && atMs - wait.fromMs >= leastMs) this.long.push(wait)
    } else if (lastIndex > commit) {
      this.#open.set(group, { progress, wait: { group, node, fromMs: atMs, untilMs: atMs } })
    } else this.#open.delete(group)
  }
}
