import type { ErrorCode } from '#base/error-codes/error-codes.ts'
import { RingsetError } from '#base/errors.ts'
import type { PayloadOf } from '#protocol/packets/kinds.ts'
import type { RoutingTable } from '#protocol/table/table.ts'
import { lacksMajority } from '#protocol/table/table.ts'
import type { RequestOptions, RouteEnv } from './route-types.ts'
import { keyInSet } from './set-keys.ts'

/** The timeout of a probe, and the interval of the probes. */
const probeMs = 1_000
/** Of the requests that are refused because their set is down. */
const retryAfterMs = 250

export function outageError(set: string): RingsetError {
  return new RingsetError('SET_UNAVAILABLE', `set ${set} is down`, { set, retryAfterMs })
}

const silences: readonly ErrorCode[] = ['TIMEOUT', 'UNREACHABLE', 'NO_LEADER', 'SET_UNAVAILABLE']

interface Suspect {
  isDown: boolean
  probeAtMs: number
}

interface Ports {
  probe(slot: number, payload: PayloadOf<'LOOKUP'>, options: RequestOptions<'LOOKUP'>): void
  onDown(setId: string): void
}

/**
 * A circuit breaker for each set. A set is down if the table shows it without a majority, and a
 * probe has found no leader. The table alone may be outdated, and a probe alone also fails during a
 * slow election (ADR 175).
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

  /** Call for each tick and each new table. */
  update(): void {
    const { table } = this.#env.table()
    if (table !== this.#table) {
      this.#table = table
      const stateOf = (id: string) => this.#suspects.get(id) ?? { isDown: false, probeAtMs: 0 }
      this.#suspects = new Map(table?.sets.filter(lacksMajority).map(({ id }) => [id, stateOf(id)]))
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
      }
    })
  }
}
