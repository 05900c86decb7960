import { RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import { getOrInsert } from '@ringset/base/collections'
import type { Callable } from '@ringset/control/interface'
import { failureText } from '../failure-text.ts'
import { type Disturbance, type Disturbances, faultRequestOf } from './disturbances.ts'

const leaseMs = 5_000
const renewMs = 1_000
const confirmWithinMs = 10_000
const pollMs = 50

/** How far a node has followed the changes to its faults. */
interface Standing {
  /** The number of changes, and how many of them the node has confirmed. */
  changes: number
  confirmed: number
  /** When `confirmed` last rose. */
  confirmedMs: number
  /** Why the last request failed. */
  error: string
}

/**
 * Makes nodes inject faults into themselves. Renews the leases of the faults, including on nodes
 * that have restarted, and repeats each change until the node has confirmed it.
 */
export class LeasedFaults {
  readonly #node: (id: string) => Callable<'setFaults'>
  readonly #active = new Set<Disturbances>()
  readonly #renewal: NodeJS.Timeout
  /** Node id → the last request sent to it, until the node responds. */
  readonly #orders = new Map<string, Promise<number>>()
  readonly #standings = new Map<string, Standing>()
  readonly #ended = new AbortController()

  constructor(cluster: { node(id: string): Callable<'setFaults'> }) {
    this.#node = id => cluster.node(id)
    this.#renewal = setInterval(() => {
      const behind = [...this.#standings].flatMap(([id, { changes, confirmed }]) =>
        confirmed < changes ? id : []
      )
      const due = new Set([...this.#touched(), ...behind])
      void this.#push([...due].filter(id => !this.#orders.has(id)))
    }, renewMs)
  }

  /**
   * Resolves when every reachable node has applied the faults, with the time when the last one
   * confirmed them, on the `performance.now` clock; 0 if none did. Other nodes receive them with a
   * later renewal: see `confirm`.
   */
  async do(disturbances: Disturbances): Promise<number> {
    if (this.#ended.signal.aborted) return 0
    this.#active.add(disturbances)
    return this.#change([...disturbances.keys()])
  }

  /** Removes the faults at once. Other nodes learn it with a later renewal: see `confirm`. */
  async undo(disturbances: Disturbances): Promise<void> {
    if (this.#active.delete(disturbances)) await this.#change([...disturbances.keys()])
  }

  /** Removes all faults, like `undo`. */
  async undoAll(): Promise<void> {
    const nodes = this.#touched()
    this.#active.clear()
    await this.#change(nodes)
  }

  /**
   * Waits until the nodes have confirmed all changes so far. Throws NODE_FAILED if one keeps
   * refusing them or does not respond, and after `end`.
   * @param isExcused whether a node need not confirm, because it is down.
   * @returns when the last of the nodes that had to be waited for confirmed; 0 if there was none.
   */
  async confirm(nodes: Iterable<string>, isExcused: (id: string) => boolean): Promise<number> {
    const awaited = [...nodes].flatMap(id => {
      const standing = this.#standingOf(id)
      return standing.confirmed < standing.changes ? { id, standing, wanted: standing.changes } : []
    })
    const silent = () =>
      awaited.filter(({ id, standing, wanted }) => standing.confirmed < wanted && !isExcused(id))
    const wait = { timeoutMs: confirmWithinMs, intervalMs: pollMs, signal: this.#ended.signal }
    if (!(await waitUntil(() => silent().length === 0, wait))) {
      const texts = silent().map(({ id, standing }) => `${id} did not confirm (${standing.error})`)
      throw new RingsetError('NODE_FAILED', texts.join('; '))
    }
    const late = awaited.filter(({ standing, wanted }) => standing.confirmed >= wanted)
    return Math.max(0, ...late.map(({ standing }) => standing.confirmedMs))
  }

  /**
   * Removes all faults. On an unreachable node they expire with their lease. No others can be
   * injected afterwards.
   */
  async end(): Promise<void> {
    clearInterval(this.#renewal)
    this.#ended.abort()
    await this.undoAll()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.end()
  }

  #touched(): string[] {
    return [...new Set([...this.#active].flatMap(disturbances => [...disturbances.keys()]))]
  }

  #standingOf(id: string): Standing {
    const none = () => ({ changes: 0, confirmed: 0, confirmedMs: 0, error: 'no response' })
    return getOrInsert(this.#standings, id, none)
  }

  #change(nodes: readonly string[]): Promise<number> {
    for (const id of nodes) this.#standingOf(id).changes++
    return this.#push(nodes)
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
      const standing = this.#standingOf(id)
      const { changes } = standing
      try {
        await this.#node(id).calls.setFaults(faultRequestOf(here, leaseMs))
        if (standing.confirmed < changes) standing.confirmedMs = performance.now()
        standing.confirmed = changes
        return performance.now()
      } catch (error) {
        standing.error = failureText(error)
        return 0
      } finally {
        if (this.#orders.get(id) === request) this.#orders.delete(id)
      }
    })
    this.#orders.set(id, request)
    return request
  }
}
