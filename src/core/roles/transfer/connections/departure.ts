import { type ClientScheme, clientSchemes } from '#base/host-port.ts'
import type { ClientLinks } from '#protocol/client-links.ts'
import { packet } from '#protocol/packets/packet.ts'
import type { RoleEnv } from '#protocol/role.ts'
import type { TransferEntry } from '#protocol/table/table.ts'
import type { TableView } from '#protocol/table/table-view.ts'
import { isDrained } from '#protocol/table/zones.ts'
import { addressesOf } from '../gateway-addresses.ts'
import type { Connection } from './connection.ts'
import type { ConnectionTable } from './connection-table.ts'
import { Drain, reconnectWindowMs } from './drain.ts'

/** A client leaves within this time after it was asked to. */
const withinMs = 200
/** Grace period for the last packets of a client that ignores a request to leave. */
const graceMs = 3_000
/** A process that stops waits this long for `openRequests`. Its roles have 8 s to shut down. */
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
  /** Whether this gateway could serve, and another one seems dead although the table says `up`. */
  isDoubted(gatewayId: string): boolean
  /** What `CutOff` knows about the other gateways. */
  partition(): {
    readonly leasedTable: TableView
    includes(gatewayId: string): boolean
    isSilent(gatewayId: string): boolean
  }
}

/**
 * Sends the clients of a gateway to others: because an operator drains it or its zone, because it
 * has lost contact with its set, or because its process stops. A drain lasts until it is cancelled,
 * or until the process stops (except for a zone drain). While no other gateway of the set is up
 * that they can connect to, an unforced drain keeps its clients and accepts new ones.
 */
export class Departure {
  readonly #env: RoleEnv
  readonly #links: ClientLinks
  readonly #connections: ConnectionTable
  readonly #options: DepartureOptions
  /** The current drain, by the scheme of the clients. */
  #drains: ReadonlyMap<ClientScheme, Drain> | undefined
  /** Send clients away even if the set has no other gateway. */
  #forced = false
  /** Connections that were asked to leave and are closed. */
  #moved = 0
  /**
   * Why this gateway drains, apart from its zone. `cutOff`: the drain started automatically, and
   * ends when the set is reachable again.
   */
  #cause: 'operator' | 'cutOff' | undefined
  #isZoneDrained = false
  #stopAtMs: number | undefined
  #waitsUntilMs = 0
  /** The clients whose turn has come, and who are asked to leave when their requests have ended. */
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

  /** Connections that have left because of the drain; undefined while there is no drain. */
  get moved(): number | undefined {
    return this.#drains === undefined ? undefined : this.#moved
  }

  /**
   * Accepts no more clients and sends the existing ones to other gateways of the set, evenly over
   * `windowMs` (undefined: a window that depends on their number).
   * @param forced even if there is no other gateway. @returns false when the same drain is already
   * in progress.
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
   * Begins a drain, unless one is in progress. @param windowMs receives the number of connections.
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
   * Cancels the drain, unless it is a zone drain. Clients that were asked to leave still go; the
   * others stay.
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
   * The gateway has lost contact with its set: starts an unforced drain, unless there is one
   * already. Or contact is restored.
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
      this.#askToLeave([connection], this.#otherGateways(connection.scheme))
    }
    if (this.#drains === undefined) return
    for (const [scheme, drain] of this.#drains) this.#send(scheme, drain)
  }

  #send(scheme: ClientScheme, drain: Drain): void {
    const now = this.#env.nowMs()
    const addresses = this.#otherGateways(scheme)
    const due = drain.due(now, addresses.length === 0 && !this.#forced)
    if (due.length > 0) this.#askToLeave(this.#holdBack(due), addresses)
  }

  /** A gateway that is cut off delivers no messages, so its clients must leave immediately. */
  #mustFinish(connection: Connection): boolean {
    return !this.cutOff && this.#options.openRequests.has(connection)
  }

  /** Postpones the turn of the clients with open requests, and returns the others. */
  #holdBack(due: readonly Connection[]): Connection[] {
    for (const connection of due) if (this.#mustFinish(connection)) this.#finishing.add(connection)
    return due.filter(connection => !this.#finishing.has(connection))
  }

  #askToLeave(due: readonly Connection[], addresses: string[]): void {
    const now = this.#env.nowMs()
    const leave = packet('RECONNECT', { withinMs, addresses })
    for (const connection of due) {
      connection.leaveByMs = now + withinMs + graceMs
      this.#links.send(connection.connId, leave)
      this.#options.watch(connection, connection.leaveByMs)
    }
  }

  /**
   * Drives shutdown. The first call asks all clients to leave. `asked`: they have time · `over`:
   * close the remaining connections · `late`: stop waiting.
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
