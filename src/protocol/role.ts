import type { Clock, Log, Metrics, Random } from '@ringset/base'
import type { Background } from '@ringset/base/collections'
import type { TableView } from '@ringset/routing-table'
import type { EndpointId } from './endpoint.ts'
import type { Packet } from './packets/packet.ts'

/**
 * The services that the driver (the host, or the simulator) provides to each role. All calls are
 * synchronous and never call back into the role before they return.
 */
export interface RoleEnv extends Clock {
  readonly self: EndpointId
  /** The time at which the driver started the current event or batch of events. */
  nowMs(): number
  /** A fresh reading of the same clock, for time-sliced work. */
  runningMs(): number
  /** A random id, generated at each process start and shared by all of the process's roles. */
  readonly bootId: number
  readonly random: Random
  readonly log: Log
  readonly metrics: Metrics
  /**
   * Sends without waiting. Returns false if the packet was certainly dropped (no known address, or
   * the link's bounded queue is full). True guarantees nothing: a caller that needs a response
   * waits for it with a deadline. The link fills in epoch and clusterTag.
   */
  send(to: EndpointId, packet: Packet): boolean
  /** The process's newest routing table. Its `epoch` is 0 until a table is known. */
  table(): TableView
  /** Flushes the role again after `delayMs`, which may be less than a tick, even without input. */
  flushIn(delayMs: number): void
  /**
   * CPU contention: the fraction of its runnable time that this process spent waiting for a CPU.
   */
  cpuWait(): number
  /**
   * How many bytes a bulk transfer may have in flight to `to`, so that other packets on that link
   * do not wait long: see `LinkWindow`. Infinity without a link, and within this process.
   */
  windowBytes(to: EndpointId): number
  /** The `RecurringLag` of this process or of `peer`, whichever is larger. */
  lagMs(peer: EndpointId): number
  /** The process's budget for background work. Without one, such work is done at once. */
  readonly background?: Background
  /**
   * The `TenantWork` of the process. It may make the driver delay reading from a tenant's
   * connections.
   */
  readonly tenantWork?: {
    readonly rate: number
    tenantOf(uid: string): string
    charge(tenant: string, workBytes: number): void
  }
}

/**
 * A role: a synchronous state machine. The driver calls one method at a time and, after one or more
 * of them, `flush()` once at the end of the turn, where a role does its batched work. An exception
 * is a broken invariant and stops the process, so roles answer invalid input with ERROR packets
 * instead.
 */
export interface Role {
  /** Called once, before all other methods. */
  start(): void
  /**
   * Called on each host tick (20 ms by default). Ticks may be late after a stall, but never come
   * two at once. A process without work skips ticks: see `TickPlan`.
   */
  tick(): void
  /** The part of `tick` that elections depend on. An idle process mostly calls only this. */
  tickRaft?(): void
  /**
   * Whether the role has a deadline at this tick. If not, a busy process skips it, but ticks it at
   * least every `beatMs`. A role without this method gets every tick.
   */
  isDue?(): boolean
  /**
   * How many ticks remain until the role next needs one, assuming no input. A role without this
   * method tolerates skipped ticks.
   */
  ticksToNext?(): number
  onPacket(from: EndpointId, packet: Packet): void
  /**
   * Called when `peer`'s process becomes reachable or unreachable. `refused` is true if the
   * connection closed and an immediate reconnect was refused, so the process has certainly stopped
   * (evidence for a fast failover).
   */
  onPeer(peer: EndpointId, up: boolean, refused: boolean): void
  /** Called after a newer table was adopted. `env.table()` already returns it. */
  onTable(): void
  flush(): void
  /**
   * Starts a graceful shutdown: transfer leadership, accept no more work. Returns true once nothing
   * is left to do (called in each tick).
   */
  stopping(): boolean
}
