import type { FaultRecord } from '../report/recovery.ts'
import { killsNodes } from '../scenario.ts'
import type { LeaderChange } from './cluster-watch.ts'

/** How long lookups returned a dead gateway for users who did not reconnect. */
export interface WrongOnline {
  /** Index of the fault. */
  readonly fault: number
  readonly transfer: string
  /** How long after the fault lookups still returned the gateway; 0 if none did. */
  readonly totalMs: number
  /**
   * The longest part of that period without an election. Elections matter because a new leader
   * grants a full lease.
   */
  readonly ms: number
  /** False if the last lookup of the drill still returned the gateway. */
  readonly isDropped: boolean
}

/** The location of a user according to a lookup. */
export interface UserObservation {
  readonly uid: string
  readonly routes: readonly { readonly transferId: string; readonly transferBootId: number }[]
}

/** The observed lifetime of one gateway process. */
interface Life {
  readonly transfer: string
  readonly firstMs: number
  lastAskedMs: number
  /** The last time that a lookup returned this gateway for a user who never reconnects. */
  witnessedMs: number
  /** Groups with a user on this gateway. */
  readonly groups: Set<number>
}

/**
 * The longest gap between lookup responses that is ignored. A response shows only the state at the
 * time of its request, so a gateway may have been listed throughout a longer gap.
 */
const silentMs = 1_000

/**
 * The results of presence lookups, which ask for one group of users at a time. Times are
 * `performance.now` timestamps.
 */
export class PresenceLog {
  /** First and last sighting of each gateway process. */
  readonly #lives = new Map<string, Life>()
  /** For each user, the history of the gateways that they were connected to. */
  readonly #gateways = new Map<string, { atMs: number; names: string }[]>()
  /** For each group of users, the times of the answered requests, in ascending order. */
  readonly #asked = new Map<number, number[]>()
  #vanishing = new Set<string>()

  /**
   * Registers the users who do not reconnect. Only these users show that a lease expires, because
   * the others replace their routes long before.
   */
  expectToVanish(uids: readonly string[]): void {
    this.#vanishing = new Set(uids)
  }

  answered(group: number, askedMs: number, users: readonly UserObservation[]): void {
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
          witnessedMs: -Infinity,
          groups: new Set()
        }
        this.#lives.set(key, life)
        life.lastAskedMs = Math.max(life.lastAskedMs, askedMs)
        if (this.#vanishing.has(uid)) life.witnessedMs = Math.max(life.witnessedMs, askedMs)
        life.groups.add(group)
      }
    }
  }

  /** Returns the gateways that a user was connected to at a given time, or '' if none is known. */
  gatewaysOf(uid: string, atMs: number): string {
    return this.#gateways.get(uid)?.findLast(one => one.atMs <= atMs)?.names ?? ''
  }

  #sawUser(uid: string, routes: UserObservation['routes'], atMs: number): void {
    const names = [...new Set(routes.map(({ transferId }) => transferId))].sort().join(', ')
    const changes = this.#gateways.get(uid) ?? []
    if (changes.at(-1)?.names === names) return
    changes.push({ atMs, names })
    this.#gateways.set(uid, changes)
  }

  /**
   * For each killed gateway whose users vanished: the last time when a lookup returned it, or may
   * have done so while there was no response.
   * @param gatewaysOf returns a node's gateways.
   */
  after(
    faults: readonly FaultRecord[],
    gatewaysOf: (node: string) => readonly string[],
    elections: readonly Pick<LeaderChange, 'group' | 'atMs'>[]
  ): WrongOnline[] {
    const found: WrongOnline[] = []
    const measured = new Set<Life>()
    for (const [fault, { action, nodes, sets, atMs }] of faults.entries()) {
      if (!killsNodes(action)) continue
      for (const transfer of nodes.flatMap(gatewaysOf)) {
        const dead = [...this.#lives.values()]
          .filter(live => live.transfer === transfer && live.firstMs < atMs)
          .sort((a, b) => b.firstMs - a.firstMs)[0]
        if (dead === undefined || measured.has(dead) || dead.witnessedMs < atMs - silentMs) continue
        measured.add(dead)
        const { untilMs, isDropped } = this.#lastReturned(dead, atMs)
        const electedMs = elections.flatMap(one => (sets.includes(one.group) ? one.atMs : []))
        const ms = longestGapMs(atMs, untilMs, electedMs)
        found.push({ fault, transfer, totalMs: untilMs - atMs, ms, isDropped })
      }
    }
    return found
  }

  #lastReturned({ groups, lastAskedMs }: Life, atMs: number) {
    const lastMs = Math.max(atMs, lastAskedMs)
    const next = [...groups].map(group => {
      return this.#asked.get(group)!.find(askedMs => askedMs > lastMs) ?? Infinity
    })
    const againMs = Math.max(...next)
    const isDropped = Number.isFinite(againMs)
    return { untilMs: isDropped && againMs - lastMs > silentMs ? againMs : lastMs, isDropped }
  }
}

/** The longest part of a period that contains none of the events, which are in ascending order. */
function longestGapMs(fromMs: number, untilMs: number, eventsMs: readonly number[]): number {
  const endsMs = [...eventsMs.filter(atMs => atMs > fromMs && atMs < untilMs), untilMs]
  return Math.max(...endsMs.map((endMs, i) => endMs - (endsMs[i - 1] ?? fromMs)))
}
