import type { Callable } from '@ringset/server/services/control/control-source.ts'
import { type Disturbance, type Disturbances, faultRequestOf } from './disturbances.ts'

const leaseMs = 5_000
const renewMs = 1_000

/**
 * Makes nodes inject faults into themselves. Renews the leases of the faults, including on nodes
 * that have restarted.
 */
export class LeasedFaults {
  readonly #node: (id: string) => Callable<'setFaults'>
  readonly #active = new Set<Disturbances>()
  readonly #renewal: NodeJS.Timeout
  /** Node id → the last request sent to it, until the node responds. */
  readonly #orders = new Map<string, Promise<number>>()

  constructor(cluster: { node(id: string): Callable<'setFaults'> }) {
    this.#node = id => cluster.node(id)
    this.#renewal = setInterval(() => {
      void this.#push(this.#touched().filter(id => !this.#orders.has(id)))
    }, renewMs)
  }

  /**
   * Resolves when every reachable node has applied the faults, with the time when the last one
   * confirmed them, on the `performance.now` clock; 0 if none did. Other nodes receive them with a
   * later renewal.
   */
  async do(disturbances: Disturbances): Promise<number> {
    this.#active.add(disturbances)
    return this.#push([...disturbances.keys()])
  }

  /** Removes the faults at once. On an unreachable node they expire with their lease. */
  async undo(disturbances: Disturbances): Promise<void> {
    if (this.#active.delete(disturbances)) await this.#push([...disturbances.keys()])
  }

  /** Removes all faults. No others can be injected afterwards. */
  async end(): Promise<void> {
    clearInterval(this.#renewal)
    const nodes = this.#touched()
    this.#active.clear()
    await this.#push(nodes)
  }

  #touched(): string[] {
    return [...new Set([...this.#active].flatMap(disturbances => [...disturbances.keys()]))]
  }

  /** @returns when the last responding node applied its request; 0 if none did. */
  async #push(nodes: readonly string[]): Promise<number> {
    return Math.max(0, ...(await Promise.all(nodes.map(id => this.#tell(id)))))
  }

  /** Sends one request at a time, so that requests cannot be reordered. */
  #tell(id: string): Promise<number> {
    const request = (this.#orders.get(id) ?? Promise.resolve(0)).then(async () => {
      const here: Disturbance[] = [...this.#active].flatMap(
        disturbances => disturbances.get(id) ?? []
      )
      // A node that is down or paused receives the request with the next renewal, or its lease
      // expires.
      const told = await this.#node(id)
        .calls.setFaults(faultRequestOf(here, leaseMs))
        .then(
          () => performance.now(),
          () => 0
        )
      if (this.#orders.get(id) === request) this.#orders.delete(id)
      return told
    })
    this.#orders.set(id, request)
    return request
  }
}
