import type { Log } from '@ringset/base'
import type { RaftStatus } from '@ringset/raft'

export interface RepairGuardOptions {
  readonly log: Log
  nowMs(): number
  /** Whether files of the database are damaged. */
  damaged(): boolean
  /** The replicas that share the database. */
  replicas(): readonly RaftStatus[]
  /** @returns the groups whose leadership is moving to a healthy replica. */
  handOver(): readonly string[]
  /** Restarts the node with an empty database, which the other replicas fill. */
  repair(): void
}

/** The delay between leadership transfers, because each failed attempt briefly blocks its group. */
const restMs = 10_000

/**
 * Replaces a damaged database as soon as all groups of the node can spare this replica for a while.
 */
export class RepairGuard {
  readonly #options: RepairGuardOptions
  #repairing = false
  #allowedBefore = false
  #restUntilMs = Number.NEGATIVE_INFINITY

  constructor(options: RepairGuardOptions) {
    this.#options = options
  }

  /** Must be called every second. */
  check(): void {
    if (this.#repairing) return
    const { damaged, replicas, repair, log } = this.#options
    const allowed = damaged() && replicas().every(mayLeave)
    // Requires two positive checks in a row: after a pause of the process, the first check may be
    // based on old data.
    if (allowed && this.#allowedBefore) {
      this.#repairing = true
      log.warn('database_given_up')
      repair()
    } else if (damaged() && !allowed) this.#handOver()
    this.#allowedBefore = allowed
  }

  #handOver(): void {
    const { nowMs, handOver, log } = this.#options
    if (nowMs() < this.#restUntilMs) return
    const groups = handOver()
    if (groups.length === 0) return
    this.#restUntilMs = nowMs() + restMs
    log.warn('leaders_leave_damaged_disk', { groups })
  }
}

/** Whether the group can spare this replica. It always can if the replica is no longer a member. */
function mayLeave({ id, membership, mayRepair, lastIndex }: RaftStatus): boolean {
  const { voters, outgoing, learners } = membership
  const member = [voters, outgoing, learners].some(ids => ids.includes(id))
  return mayRepair === true || (!member && lastIndex > 0)
}
