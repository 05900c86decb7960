import { pause } from '@ringset/base/async'
import { type ArbiterCalls, pollMs } from '@ringset/control/interface'
import type { ClusterStatus } from '@ringset/control/status'
import type { RoutingTable } from '@ringset/routing-table'
import { divisionWaits, moveWaits } from './move-waits.ts'

/** With up to this many moves, the poller long-polls for a newer table instead of sleeping. */
const fewMoves = 4
/**
 * First poll interval for nodes that cannot wait for a newer table. It grows with the duration of
 * the moves.
 */
const soonMs = 20
/** The poll interval, as a fraction of the time that the moves have taken so far. */
const lateShare = 1 / 4
/**
 * How long moves may make no progress before the poller reads the status of all nodes to diagnose
 * the stall. That read is expensive, so progress is normally polled from one node.
 */
const wholeLookAfterMs = 1_000

/**
 * Polls the routing table for the progress of moves: often for a few moves, less often for many.
 */
export class MovePoller {
  /** Reasons why moves are waiting. */
  waits: readonly string[] = []
  /** The last status of all nodes. It is read only while no move ends. */
  status: ClusterStatus | undefined
  readonly #arbiters: ArbiterCalls<unknown>
  readonly #signal: AbortSignal | undefined
  /** Epoch of a table that contains all started moves. */
  #epoch = 0
  /** Epoch of the newest table that was read. */
  #seen = 0
  #begunMs = performance.now()
  #underWay = 0
  /** When progress was last made, or the status of all nodes was last read. */
  #stillSinceMs = performance.now()

  /** @param signal once aborted, the poller no longer waits between polls. */
  constructor(arbiters: ArbiterCalls<unknown>, signal?: AbortSignal) {
    this.#arbiters = arbiters
    this.#signal = signal
  }

  /** @param epoch the epoch of a table that contains all started moves. */
  began(epoch: number): void {
    this.#epoch = Math.max(this.#epoch, epoch)
    this.#begunMs = performance.now()
    this.#progressed()
  }

  /**
   * Waits, and returns a table that contains all started moves. Returns undefined if no such table
   * was found or no move is in progress. Throws the errors of `ArbiterCalls.look`.
   */
  async next(underWay: number): Promise<RoutingTable | undefined> {
    if (underWay === 0) {
      await this.#rest(soonMs)
      return undefined
    }
    if (underWay !== this.#underWay) {
      this.#underWay = underWay
      this.#progressed()
    }
    let table = underWay > fewMoves ? await this.#later() : await this.#newer()
    if (performance.now() - this.#stillSinceMs > wholeLookAfterMs) {
      // Finds another node if the polled one is down or behind.
      const whole = await this.#arbiters.look(this.#epoch)
      this.#stillSinceMs = performance.now()
      this.waits = [...moveWaits(whole.status), ...divisionWaits(whole)]
      this.status = whole.status
      table = whole.table
    }
    this.#seen = Math.max(this.#seen, table?.epoch ?? 0)
    return table
  }

  /** Records progress, and clears the reasons for waiting. */
  #progressed(): void {
    this.#stillSinceMs = performance.now()
    this.waits = []
  }

  async #later(): Promise<RoutingTable | undefined> {
    await this.#rest(pollMs)
    return this.#arbiters.tableOfNewest(this.#epoch)
  }

  async #newer(): Promise<RoutingTable | undefined> {
    const fromMs = performance.now()
    const known = Math.max(this.#seen, this.#epoch)
    const table = await this.#arbiters.tableOfNewest(this.#epoch, known, pollMs)
    if (table === undefined || table.epoch <= known) {
      const nowMs = performance.now()
      const restMs = Math.max(soonMs, (nowMs - this.#begunMs) * lateShare)
      await this.#rest(Math.min(restMs, pollMs) - (nowMs - fromMs))
    }
    return table
  }

  async #rest(restMs: number): Promise<void> {
    if (restMs > 0) await pause(restMs, this.#signal)
  }
}
