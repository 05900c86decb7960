import { type ErrorCode, RingsetError } from '@ringset/base'
import type { PayloadOf } from '@ringset/protocol/packets'
import { lacksMajority, type RoutingTable, type SetEntry } from '@ringset/routing-table'
import type { RequestOptions, RouteEnv } from './route-types.ts'
import { keyInSet } from './set-keys.ts'

/** The probe timeout, which is also the interval between probes. */
const probeMs = 1_000
/** The retry delay that is returned to callers when their set is down. */
const retryAfterMs = 250

export function outageError(set: string, text = `set ${set} is down`): RingsetError {
  return new RingsetError('SET_UNAVAILABLE', text, { set, retryAfterMs })
}

const silences: readonly ErrorCode[] = ['TIMEOUT', 'UNREACHABLE', 'NO_LEADER', 'SET_UNAVAILABLE']

interface Suspect {
  isDown: boolean
  probeAtMs: number
  /** The reason that the set itself reported for its outage. */
  reason?: string
}

interface Ports {
  probe(slot: number, payload: PayloadOf<'LOOKUP'>, options: RequestOptions<'LOOKUP'>): void
  onDown(setId: string): void
}

/**
 * A circuit breaker for each set, so that requests fail fast during an outage instead of waiting
 * for their deadlines.
 *
 * It opens if the table shows the set without a majority, and a probe finds no leader. Both are
 * needed: the table may be outdated, and a probe also fails during a slow election. It closes when
 * either the table or a probe shows that the set is back. It also opens if the set reports that it
 * is *fenced* (stopped because it has lost data), and then only a probe closes it.
 */
export class SetOutages {
  /** The payloads of the probes in progress. */
  readonly probes = new Set<object>()
  readonly #env: RouteEnv
  readonly #ports: Ports
  #suspects = new Map<string, Suspect>()
  #table: RoutingTable | undefined

  constructor(env: RouteEnv, ports: Ports) {
    this.#env = env
    this.#ports = ports
  }

  isDown(setId: string): boolean {
    return this.#suspects.get(setId)?.isDown === true
  }

  /** The error for the requests to a set that is down. */
  error(set: string): RingsetError {
    return outageError(set, this.#suspects.get(set)?.reason)
  }

  /** Called when a set's leader refuses a request because the set is fenced. */
  onRefusal(setId: string, reason: string): void {
    const wasDown = this.isDown(setId)
    const suspect = this.#suspects.get(setId) ?? { probeAtMs: this.#env.nowMs() + probeMs }
    this.#suspects.set(setId, Object.assign(suspect, { isDown: true, reason }))
    if (!wasDown) this.#ports.onDown(setId)
  }

  /** Must be called on every tick, and whenever the table changes. */
  update(): void {
    const { table } = this.#env.table()
    if (table !== this.#table) {
      this.#table = table
      const stateOf = (id: string) => this.#suspects.get(id) ?? { isDown: false, probeAtMs: 0 }
      const isSuspect = (set: SetEntry): boolean =>
        lacksMajority(set) || this.#suspects.get(set.id)?.reason !== undefined
      this.#suspects = new Map(table?.sets.filter(isSuspect).map(({ id }) => [id, stateOf(id)]))
    }
    if (this.#suspects.size === 0) return
    for (const [setId, suspect] of this.#suspects) {
      if (this.#env.nowMs() >= suspect.probeAtMs) this.#probe(setId, suspect)
    }
  }

  #probe(setId: string, suspect: Suspect): void {
    suspect.probeAtMs = this.#env.nowMs() + probeMs
    const uid = keyInSet(this.#table!, setId)
    if (uid === undefined) return
    const payload = { uids: [uid] }
    this.probes.add(payload)
    this.#ports.probe(this.#env.table().slotOf(uid), payload, {
      deadlineMs: probeMs,
      onDone: result => {
        this.probes.delete(payload)
        suspect.isDown = result instanceof RingsetError && silences.includes(result.code)
        if (this.isDown(setId)) this.#ports.onDown(setId)
        else if (suspect.reason !== undefined) this.#suspects.delete(setId)
      }
    })
  }
}
