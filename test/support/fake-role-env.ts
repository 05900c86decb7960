import { type Log, type LogFacts, type Metrics, Prng } from '@ringset/base'
import type { EndpointId, RoleEnv } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import type { TableView } from '@ringset/routing-table'
import { emptyTableView } from '../../src/routing-table/compile-table.ts'

export interface SentPacket {
  readonly to: EndpointId
  readonly packet: Packet
  /** Epoch of the process's table when the packet was sent, as in a stamp. */
  readonly epoch: number
}

/** A controlled environment for a role: the clock is frozen, and sent packets are recorded. */
export class FakeRoleEnv implements RoleEnv {
  readonly self: EndpointId
  readonly bootId: number
  readonly random: Prng
  readonly sent: SentPacket[] = []
  readonly events: { event: string; facts: LogFacts }[] = []
  readonly counts = new Map<string, number>()
  now = 1_000
  /** The wall clock's skew. */
  aheadMs = 0
  /** Arguments of `flushIn`. */
  readonly flushesIn: number[] = []
  /** Result of `cpuWait`. */
  waitShare = 0
  /** Results of `windowBytes` and `lagMs`. */
  link = { windowBytes: Number.POSITIVE_INFINITY, lagMs: 0 }
  /** Sends to these endpoints are dropped. */
  readonly unreachable = new Set<EndpointId>()
  view: () => TableView = () => emptyTableView

  constructor(self: EndpointId, bootId = 1, seed = 1) {
    this.self = self
    this.bootId = bootId
    this.random = new Prng(seed, self)
  }

  nowMs(): number {
    return this.now
  }

  runningMs(): number {
    return this.nowMs()
  }

  wallMs(): number {
    return 1_700_000_000_000 + this.now + this.aheadMs
  }

  send(to: EndpointId, packet: Packet): boolean {
    if (this.unreachable.has(to)) return false
    this.sent.push({ to, packet, epoch: this.table().epoch })
    return true
  }

  table(): TableView {
    return this.view()
  }

  flushIn(delayMs: number): void {
    this.flushesIn.push(delayMs)
  }

  cpuWait(): number {
    return this.waitShare
  }

  windowBytes(): number {
    return this.link.windowBytes
  }

  lagMs(): number {
    return this.link.lagMs
  }

  /** Returns the packets since the last call. */
  take(): SentPacket[] {
    return this.sent.splice(0)
  }

  readonly log: Log = {
    debug: (event, facts = {}) => this.#note(event, facts),
    info: (event, facts = {}) => this.#note(event, facts),
    warn: (event, facts = {}) => this.#note(event, facts),
    error: (event, facts = {}) => this.#note(event, facts)
  }

  readonly metrics: Metrics = {
    count: (name, amount = 1) => {
      this.counts.set(name, (this.counts.get(name) ?? 0) + amount)
    },
    gauge() {},
    limited() {},
    observe() {}
  }

  #note(event: string, facts: LogFacts): void {
    this.events.push({ event, facts })
  }
}
