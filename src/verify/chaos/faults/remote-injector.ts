import { RingsetError } from '@ringset/base'
import { waitUntil, within } from '@ringset/base/async'
import type { DrillCluster } from '../cluster/arena.ts'
import type { ProcessAction, ScenarioFault } from '../scenario.ts'

/**
 * The restart timeout. After repeated crashes, Kubernetes delays a restart by up to five minutes.
 */
const restartMs = 330_000
const pollMs = 100
/**
 * The time within which a pause request is assumed to arrive, since a paused process cannot
 * acknowledge it.
 */
const requestDelayMs = 50

interface FaultRequest {
  readonly crash: boolean
  readonly atMs: number
  /** Rejects if the node did not accept the request. */
  readonly accepted: Promise<void>
}

/**
 * Crashes or pauses processes on other machines. Each request specifies when the fault ends, so the
 * cluster recovers even if the drill crashes. It has the same methods as `FaultInjector`.
 */
export class RemoteInjector {
  readonly failStops = []
  readonly rowDamages = []
  readonly #cluster: Pick<DrillCluster, 'node'>
  readonly #orders = new Map<string, FaultRequest>()

  constructor(cluster: Pick<DrillCluster, 'node'>) {
    this.#cluster = cluster
  }

  get disturbed(): string[] {
    return [...this.#orders.keys()]
  }

  free(_action: ProcessAction, node: string): boolean {
    return !this.#orders.has(node)
  }

  async do(fault: ScenarioFault, action: ProcessAction, nodes: readonly string[]): Promise<number> {
    const crash = action === 'kill'
    const atMs = performance.now()
    const all = Promise.all(
      nodes.map(id => {
        const accepted = this.#sendRequest(id, crash, Math.ceil(fault.seconds * 1_000))
        this.#orders.set(id, { crash, atMs, accepted })
        return accepted
      })
    )
    await (crash ? all : within(requestDelayMs, all))
    return performance.now()
  }

  /**
   * Waits until the nodes run again. Throws RESTART_FAILED, or the node's error if it rejects a
   * command.
   */
  async undo(nodes: readonly string[]): Promise<void> {
    const results = await Promise.allSettled(
      nodes.map(id => this.#awaitReturn(id).finally(() => this.#orders.delete(id)))
    )
    for (const result of results) if (result.status === 'rejected') throw result.reason
  }

  undoAll(): Promise<void> {
    return this.undo(this.disturbed)
  }

  async #sendRequest(id: string, crash: boolean, forMs: number): Promise<void> {
    try {
      await this.#cluster.node(id).calls.failProcess({ crash, forMs })
    } catch (error) {
      // Tolerate an unknown outcome: a crash closes the connection, and a pause may outlast the
      // call.
      if (!(error instanceof RingsetError) || error.outcome !== 'unknown') throw error
    }
  }

  async #awaitReturn(id: string): Promise<void> {
    const { crash, atMs, accepted } = this.#orders.get(id)!
    await accepted
    const fail = (why: string) =>
      new RingsetError('RESTART_FAILED', `node ${id} ${why}`, { node: id })
    const runningStatus = async () => {
      const status = await this.#cluster
        .node(id)
        .status()
        .catch(() => undefined)
      return status?.state === 'running' && status
    }
    const status = await waitUntil(runningStatus, { timeoutMs: restartMs, intervalMs: pollMs })
    if (!status) throw fail(`has not restarted after ${restartMs / 1_000} s`)
    if (crash && status.uptimeMs > performance.now() - atMs) throw fail('has not crashed')
  }
}
