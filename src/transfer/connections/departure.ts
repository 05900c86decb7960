import { type ClientScheme, clientSchemes } from '@ringset/base'
import type { ClientLinks, RoleEnv } from '@ringset/protocol'
import { packet } from '@ringset/protocol/packets'
import { isDrained, type TableView, type TransferEntry } from '@ringset/routing-table'
import { addressesOf } from '../gateway-addresses.ts'
import type { Connection } from './connection.ts'
import type { ConnectionTable } from './connection-table.ts'
import { Drain, reconnectWindowMs } from './drain.ts'

/** The time that a client is given to disconnect after it is asked to leave. */
const withinMs = 200
/** Grace period for the last packets of a client that ignores a request to leave. */
const graceMs = 3_000
/** How long a stopping process waits for `openRequests`. Its roles have 8 s to shut down. */
const openRequestsMs = 7_000
/** Window in which the clients of an isolated gateway leave. */
const cutOffWindowMs = 500
/** The clients of a drained zone leave within this window, however many there are. */
const zoneWindowMaxMs = 30_000

export interface DepartureOptions {
  readonly id: string
  readonly setId: string
  readonly nodeId: string
  readonly standbys: readonly string[] | undefined
  /** Clients leave within this window when the process stops. */
  readonly stopMs: number
  /** The connections with requests whose results would be lost if their clients left now. */
  readonly openRequests: ReadonlyMap<Connection | undefined, number>
  /** Wakes the connection at `atMs` at the latest. */
  watch(connection: Connection, atMs: number): void
  /** Announces to the arbiters whether the gateway is leaving. */
  announce(): void
  /** Whether this gateway is healthy, while the given gateway seems dead but is listed as `up`. */
  isDoubted(gatewayId: string): boolean
  /** What `CutOff` knows about the other gateways. */
  partition(): {
    readonly leasedTable: TableView
    includes(gatewayId: string): boolean
    isSilent(gatewayId: string): boolean
  }
}

/**
 * Moves a gateway's clients to other gateways when an operator drains it or its zone, when it loses
 * contact with its set, or when its process stops. A drain lasts until it is cancelled, or until
 * the process stops (except for a zone drain). If the set has no other gateway that the clients can
 * use, an unforced drain keeps its clients and accepts new ones.
 */
export class Departure {
  readonly #env: RoleEnv
  readonly #links: ClientLinks
  readonly #connections: ConnectionTable
  readonly #options: DepartureOptions
  /** The current drains, one per client scheme. */
  #drains: ReadonlyMap<ClientScheme, Drain> | undefined
  /** Whether to send clients away even if the set has no other gateway. */
  #forced = false
  /** The number of connections that closed after being asked to leave. */
  #moved = 0
  /**
   * Why this gateway is draining, not counting a zone drain. A `cutOff` drain starts automatically,
   * and ends when the set is reachable again.
   */
  #cause: 'operator' | 'cutOff' | undefined
  #isZoneDrained = false
  #stopAtMs: number | undefined
  #waitsUntilMs = 0
  /** Clients that are due to leave, and will be asked to once their requests have finished. */
  readonly #finishing = new Set<Connection>()

  constructor(
    env: RoleEnv,
    links: ClientLinks,
    connections: ConnectionTable,
    options: DepartureOptions
  ) {
    this.#env = env
    this.#links = links
    this.#connections = connections
    this.#options = options
  }

  /**
   * Whether clients should use other gateways; the routing table calls this draining. A zone drain
   * does not count: the gateway stays `up` in the table, as the last resort of its set.
   */
  get leaving(): boolean {
    return this.#cause !== undefined || this.stopping
  }

  get state(): 'up' | 'draining' | 'stopping' {
    if (this.stopping) return 'stopping'
    const sendsAway = this.#isZoneDrained && clientSchemes.some(scheme => this.elsewhere(scheme))
    return this.leaving || sendsAway ? 'draining' : 'up'
  }

  get cutOff(): boolean {
    return this.#cause === 'cutOff'
  }

  get stopping(): boolean {
    return this.#stopAtMs !== undefined
  }

  /** Whether a client has been asked to leave, or will be when its open requests have ended. */
  isLeaving(connection: Connection): boolean {
    return this.stopping || connection.leaveByMs > 0 || this.#finishing.has(connection)
  }

  /** Whether a client has not been asked to leave, and would lose no result if it left now. */
  isFree(connection: Connection): boolean {
    return !this.isLeaving(connection) && !this.#mustFinish(connection)
  }

  /** The number of connections that the drain has moved, or undefined if there is no drain. */
  get moved(): number | undefined {
    return this.#drains === undefined ? undefined : this.#moved
  }

  /**
   * Stops accepting clients, and moves the existing clients to the set's other gateways.
   * @param windowMs the period over which clients leave. If undefined, it depends on their number.
   * @param forced if true, drains even if there is no other gateway.
   * @returns false if the same drain is already in progress.
   */
  drain(windowMs: number | undefined, forced: boolean): boolean {
    const before = this.#cause
    const isChanged = before !== 'operator' || (forced && !this.#forced)
    this.#cause = 'operator'
    this.#forced ||= forced
    this.#begin(count => windowMs ?? reconnectWindowMs(count))
    if (before === undefined) this.#options.announce()
    return isChanged
  }

  /**
   * Begins a drain, unless one is in progress.
   * @param windowMs computes the drain window from the number of connections.
   */
  #begin(windowMs: (connections: number) => number): void {
    if (this.#drains !== undefined) return
    const open = this.#connections
      .all()
      .filter(({ phase }) => phase === 'open' || phase === 'forwarded')
    const now = this.#env.nowMs()
    this.#moved = 0
    this.#drains = new Map(
      clientSchemes.map(scheme => {
        const own = open.filter(connection => connection.scheme === scheme)
        return [scheme, new Drain(now, windowMs(open.length), own)]
      })
    )
  }

  /**
   * Cancels the drain, unless it is a zone drain. Clients that were asked to leave still leave, and
   * the others stay.
   * @returns false when there was no such drain.
   */
  undrain(): boolean {
    if (this.#cause === undefined) return false
    this.#cause = undefined
    this.#forced = false
    this.#endIfNoCause()
    this.#options.announce()
    return true
  }

  #endIfNoCause(): void {
    if (this.#cause !== undefined || this.#isZoneDrained) return
    this.#drains = undefined
    if (!this.stopping) this.#finishing.clear()
    for (const connection of this.#connections.all()) connection.leaveByMs = 0
  }

  /**
   * Starts an unforced drain when the gateway loses contact with its set, unless it is already
   * draining. Cancels that drain when contact is restored.
   */
  setCutOff(cutOff: boolean): void {
    if (!cutOff) {
      if (this.cutOff) this.undrain()
    } else if (this.#cause === undefined) {
      this.drain(cutOffWindowMs, false)
      this.#cause = 'cutOff'
    }
  }

  /** Tracks the zone's drain state in the routing table. */
  #followZone(): void {
    const isZoneDrained = isDrained(this.#env.table().table, this.#options.nodeId)
    if (isZoneDrained === this.#isZoneDrained) return
    this.#isZoneDrained = isZoneDrained
    this.#env.log.info(isZoneDrained ? 'transfer_zone_drained' : 'transfer_zone_undrained')
    if (isZoneDrained) this.#begin(count => Math.min(reconnectWindowMs(count), zoneWindowMaxMs))
    else this.#endIfNoCause()
  }

  /** Other gateways for a client that has just connected; undefined if it may stay. */
  elsewhere(scheme: ClientScheme): string[] | undefined {
    if (this.#drains === undefined) return undefined
    const addresses = this.#otherGateways(scheme)
    return addresses.length > 0 || this.#forced ? addresses : undefined
  }

  opened(connection: Connection): void {
    this.#drains?.get(connection.scheme)?.add(connection)
  }

  closed(connection: Connection): void {
    this.#finishing.delete(connection)
    if (this.#drains === undefined) return
    if (connection.leaveByMs > 0) this.#moved++
    else this.#drains.get(connection.scheme)?.remove(connection)
  }

  tick(): void {
    this.#followZone()
    for (const connection of this.#finishing) {
      if (this.#mustFinish(connection)) continue
      this.#finishing.delete(connection)
      this.askToLeave([connection], this.#otherGateways(connection.scheme))
    }
    if (this.#drains === undefined) return
    for (const [scheme, drain] of this.#drains) this.#send(scheme, drain)
  }

  #send(scheme: ClientScheme, drain: Drain): void {
    const now = this.#env.nowMs()
    const addresses = this.#otherGateways(scheme)
    const due = drain.due(now, addresses.length === 0 && !this.#forced)
    if (due.length > 0) this.askToLeave(this.#holdBack(due), addresses)
  }

  /**
   * Whether a client must finish its open requests before it leaves. This is never the case on a
   * gateway that is cut off, which delivers no messages.
   */
  #mustFinish(connection: Connection): boolean {
    return !this.cutOff && this.#options.openRequests.has(connection)
  }

  /** Holds back the clients that have requests in flight, and returns the others. */
  #holdBack(due: readonly Connection[]): Connection[] {
    for (const connection of due) if (this.#mustFinish(connection)) this.#finishing.add(connection)
    return due.filter(connection => !this.#finishing.has(connection))
  }

  /** Asks clients to move to these addresses now. Those that stay are disconnected. */
  askToLeave(due: readonly Connection[], addresses: string[]): void {
    const now = this.#env.nowMs()
    const leave = packet('RECONNECT', { withinMs, addresses })
    for (const connection of due) {
      connection.leaveByMs = now + withinMs + graceMs
      this.#links.send(connection.connId, leave)
      this.#options.watch(connection, connection.leaveByMs)
    }
  }

  /**
   * Drives shutdown. The first call asks all clients to leave. Returns `asked` while they still
   * have time, `over` when the remaining connections should be closed, and `late` when the caller
   * should stop waiting.
   */
  stop(): 'asked' | 'over' | 'late' {
    const { stopMs } = this.#options
    const now = this.#env.nowMs()
    if (this.#stopAtMs === undefined) {
      this.#stopAtMs = now + stopMs
      this.#waitsUntilMs = now + openRequestsMs
      this.reconnect(this.#holdBack(this.#connections.all()), stopMs)
      this.#options.announce()
    }
    if (this.#options.openRequests.size > 0 && now < this.#waitsUntilMs) {
      this.#stopAtMs = Math.max(this.#stopAtMs, now + withinMs)
    }
    if (now < this.#stopAtMs) return 'asked'
    return now < this.#stopAtMs + graceMs ? 'over' : 'late'
  }

  /** Asks clients to reconnect at a time of their choice within a window. */
  reconnect(connections: readonly Connection[], within: number): void {
    const packets = clientSchemes.map(scheme =>
      packet('RECONNECT', { withinMs: within, addresses: this.#otherGateways(scheme) })
    )
    for (const { connId, scheme } of connections) {
      this.#links.send(connId, packets[clientSchemes.indexOf(scheme)]!)
    }
  }

  #otherGateways(scheme: ClientScheme): string[] {
    const { id, setId, standbys, isDoubted } = this.#options
    const partition = this.#options.partition()
    const view = this.#env.table()
    // Gateways of drained zones must not send their clients to each other.
    const isForZone = this.#isZoneDrained && !this.leaving
    const isWanted = (other: TransferEntry): boolean =>
      other.id !== id &&
      !partition.includes(other.id) &&
      !(isForZone && (isDrained(view.table, other.nodeId) || isDoubted(other.id)))
    const addresses = addressesOf(view, setId, scheme, standbys, isWanted)
    if (addresses.length > 0 || !this.cutOff) return addresses
    const mayWork = (other: TransferEntry): boolean =>
      other.id !== id && partition.isSilent(other.id)
    return addressesOf(partition.leasedTable, setId, scheme, standbys, mayWork)
  }
}
