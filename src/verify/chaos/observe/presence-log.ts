import type { FaultRecord } from '../report/recovery.ts'
import { killsNodes } from '../scenario.ts'

/** How long lookups returned a dead gateway for some user. */
export interface WrongOnline {
  /** Index of the fault. */
  readonly fault: number
  readonly transfer: string
  /** Since the fault; 0: no lookup returned it afterwards. */
  readonly ms: number
}

/** The location of a user according to a lookup. */
export interface UserSight {
  readonly uid: string
  readonly routes: readonly { readonly transferId: string; readonly transferBootId: number }[]
}

/** One process of a gateway. */
interface Life {
  readonly transfer: string
  readonly firstMs: number
  lastAskedMs: number
  /** Groups with a user on this gateway. */
  readonly groups: Set<number>
}

/**
 * A response shows the state at the time of its request. After a longer gap between responses, a
 * gateway may have been returned during the whole gap.
 */
const silentMs = 1_000

/**
 * The results of presence lookups, which ask for one group of users at a time. Times by
 * `performance.now`.
 */
export class PresenceLog {
  /** First and last sighting of each gateway process. */
  readonly #lives = new Map<string, Life>()
  /** User → the gateways with a connection of the user, for each change. */
  readonly #gateways = new Map<string, { atMs: number; names: string }[]>()
  /** Group → times of requests that got a response, ascending. */
  readonly #asked = new Map<number, number[]>()

  answered(group: number, askedMs: number, users: readonly UserSight[]): void {
    const answeredMs = performance.now()
    const asked = this.#asked.get(group) ?? []
    asked.push(askedMs)
    this.#asked.set(group, asked)
    for (const { uid, routes } of users) {
      this.#sawUser(uid, routes, answeredMs)
      for (const { transferId: transfer, transferBootId: bootId } of routes) {
        const key = `${transfer} ${bootId}`
        const life = this.#lives.get(key) ?? {
          transfer,
          firstMs: answeredMs,
          lastAskedMs: askedMs,
          groups: new Set()
        }
        this.#lives.set(key, life)
        life.lastAskedMs = Math.max(life.lastAskedMs, askedMs)
        life.groups.add(group)
      }
    }
  }

  /** The gateways that held a connection of a user at a time; empty: none known. */
  gatewaysOf(uid: string, atMs: number): string {
    return this.#gateways.get(uid)?.findLast(one => one.atMs <= atMs)?.names ?? ''
  }

  #sawUser(uid: string, routes: UserSight['routes'], atMs: number): void {
    const names = [...new Set(routes.map(({ transferId }) => transferId))].sort().join(', ')
    const changes = this.#gateways.get(uid) ?? []
    if (changes.at(-1)?.names === names) return
    changes.push({ atMs, names })
    this.#gateways.set(uid, changes)
  }

  /**
   * For each fault that ended gateways: the last time when a lookup returned them, or may have done
   * so while there was no response.
   * @param gatewaysOf the gateways of a node.
   */
  after(
    faults: readonly FaultRecord[],
    gatewaysOf: (node: string) => readonly string[],
    endMs: number
  ): WrongOnline[] {
    const found: WrongOnline[] = []
    for (const [fault, { action, nodes, atMs }] of faults.entries()) {
      if (!killsNodes(action)) continue
      for (const transfer of nodes.flatMap(gatewaysOf)) {
        const dead = [...this.#lives.values()]
          .filter(live => live.transfer === transfer && live.firstMs < atMs)
          .sort((a, b) => b.firstMs - a.firstMs)[0]
        if (dead === undefined) continue
        found.push({ fault, transfer, ms: this.#namedUntil(dead, atMs, endMs) - atMs })
      }
    }
    return found
  }

  #namedUntil({ groups, lastAskedMs }: Life, atMs: number, endMs: number): number {
    const lastMs = Math.max(atMs, lastAskedMs)
    const next = [...groups].map(group => {
      return this.#asked.get(group)!.find(askedMs => askedMs > lastMs) ?? endMs
    })
    const againMs = Math.max(...next)
    return againMs - lastMs > silentMs ? againMs : lastMs
  }
}
