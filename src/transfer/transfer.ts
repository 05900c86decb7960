/*
 * The gateway, whose role is called `transfer`. It holds the connections of one set's users,
 * forwards their requests to a logic (`ClientRequests`), and pushes what the routers deliver. It
 * does no I/O itself: `ClientListener` owns the sockets. This file wires the parts together, and
 * runs the life cycle of a connection:
 *
 * 1. `new`: it must send CONNECT with a valid token. A user of another set is redirected.
 * 2. `opening`: it waits in the `SignInQueue`. Then its *route* (device, gateway, connection id) is
 *    registered with the routers, which check bans and revocations.
 * 3. `open`: it is served until it closes, idles, is evicted, or its token expires.
 *
 * Invariants:
 * - Requests are served only on open connections, and a device has at most one open connection at
 *   this gateway.
 * - Routes are valid for one boot id, which changes with a restart or an expired lease. Router
 *   packets for another boot id are dropped.
 * - Nothing is durable: reconnects and heartbeats repair the loss of the gateway's memory.
 */

import {
  type ClientScheme,
  type ErrorCode,
  errorCodes,
  isTranslated,
  RingsetError
} from '@ringset/base'
import { restMs, TickList, TimerWheel, unscheduled } from '@ringset/base/collections'
import {
  Announcer,
  arbitersOf,
  type ClientLinks,
  type EndpointId,
  isFrom,
  isGroup,
  isRouterOf,
  type RoleEnv,
  type TransferRole
} from '@ringset/protocol'
import {
  answer,
  clientError,
  type Device,
  type KickReason,
  type Packet,
  type PayloadOf,
  packet,
  type Route
} from '@ringset/protocol/packets'
import { authorize } from '@ringset/protocol/server'
import { RouteClient } from '@ringset/route-client'
import { resumptionOf } from '@ringset/routing-table'
import { allows, credentialRefusal, type Policy, refusalError } from '@ringset/routing-table/access'
import { AccessChecks } from './connections/access-checks.ts'
import { Connection } from './connections/connection.ts'
import { ConnectionTable } from './connections/connection-table.ts'
import { CutOff } from './connections/cut-off.ts'
import { Departure } from './connections/departure.ts'
import { reconnectWindowMs } from './connections/drain.ts'
import { Rebalancer } from './connections/rebalancer.ts'
import { ReturnPace } from './connections/return-pace.ts'
import { RouteCloser } from './connections/route-closer.ts'
import { SignInQueue, type Urgency } from './connections/sign-in-queue.ts'
import { TokenLifetimes } from './connections/token-lifetimes.ts'
import { Traces } from './connections/traces.ts'
import { FanOut } from './delivery/fan-out.ts'
import { PageRounds } from './delivery/page-rounds.ts'
import { retransmitAfterMs } from './delivery/push-retransmits.ts'
import { addressesOf } from './gateway-addresses.ts'
import { GatewayList } from './gateway-list.ts'
import { HandlerRequests, isForHandlers } from './handlers/handler-requests.ts'
import { Instance } from './instance.ts'
import { ClientRequests } from './requests/client-requests.ts'
import { GuestGate } from './requests/guest-gate.ts'
import { LogicCaller, type LogicResult } from './requests/logic-caller.ts'
import { Rooms } from './rooms/rooms.ts'
import type { TokenClaim, TransferOptions, VerifyToken } from './transfer-options.ts'

// biome-ignore lint/suspicious/noControlCharactersInRegex: refusing control characters is meant.
const badDeviceId = /^$|[\u0000-\u001f\u007f-\u009f]/

export type Admission = TokenClaim & PayloadOf<'CONNECT'>

/** Returns the user and device from a connection's first packet, or an error code to refuse it. */
function admitted(received: Packet, verifyToken: VerifyToken): Admission | ErrorCode {
  if (received.kind !== 'CONNECT') return 'UNEXPECTED_PACKET'
  const connect = received.payload
  const claim = verifyToken(connect.token)
  if (typeof claim === 'string') return claim
  if (badDeviceId.test(connect.deviceId)) return 'BAD_PACKET'
  return { ...connect, ...claim }
}

/** A set whose leader has not renewed the lease for this long is considered unavailable. */
const setSilentMs = 10_000
/**
 * How long REGISTER is retried for a client that can wait. The client keeps its place in the queue.
 */
const patientRegisterMs = 30_000

/** Returns a sign-in's priority. MQTT clients cannot wait: QUEUED does not extend their timeout. */
function urgencyOf({ canWait, isUrgent }: Admission, { scheme }: Connection): Urgency {
  if (!canWait || isTranslated(scheme)) return 'impatient'
  return isUrgent ? 'urgent' : 'idle'
}

/** The route of a new connection. `place` identifies the connection at its gateway. */
function routeOf(
  { deviceId, class: deviceClass, connSeq }: Admission,
  place: Pick<Route, 'transferId' | 'transferBootId' | 'connId' | 'sinceMs'>
): Route {
  return { ...place, deviceId, class: deviceClass, connSeq }
}

/** The gateway role. `RoleRunner` or the simulation calls it with packets and ticks. */
export class Transfer implements TransferRole {
  readonly #env: RoleEnv
  readonly #links: ClientLinks
  readonly #verifyToken: VerifyToken
  readonly #tokens: TokenLifetimes
  readonly #options: TransferOptions
  readonly #route: RouteClient
  readonly #caller: LogicCaller
  readonly #gateways: GatewayList
  readonly #requests: ClientRequests
  readonly #guests: GuestGate
  readonly #access: AccessChecks
  readonly #rooms: Rooms
  readonly #fanOut: FanOut
  readonly #rounds: PageRounds
  readonly #closer: RouteCloser
  readonly #signIns: SignInQueue
  readonly #returnPace: ReturnPace
  readonly #instance: Instance
  readonly #announcer: Announcer
  readonly #wheel: TimerWheel<Connection>
  #resumedEpoch: number
  readonly #connections = new ConnectionTable()
  readonly departure: Departure
  readonly traces: Traces
  readonly handlers: HandlerRequests
  readonly #cutOff: CutOff
  readonly #rebalancer: Rebalancer
  readonly #ticks: TickList
  #splitCount = 0
  /** The policy to which the subscriptions of the connections conform. */
  #policy: Policy

  constructor(
    env: RoleEnv,
    clientLinks: ClientLinks,
    verifyToken: VerifyToken,
    options: TransferOptions
  ) {
    const { id, setId, nodeId, limits, times } = options
    this.traces = new Traces(env, this.#connections)
    const links = this.traces.recording(clientLinks)
    this.#env = env
    this.#resumedEpoch = resumptionOf(env.table().table, options.setId)?.epoch ?? 0
    this.#links = links
    this.#verifyToken = verifyToken
    this.#tokens = new TokenLifetimes(env, links, verifyToken)
    this.#options = options
    this.#route = new RouteClient(env)
    this.#caller = new LogicCaller(env, {
      setId,
      nodeId,
      maxPending: limits.pending,
      maxHeldBytes: limits.heldBytes,
      attemptMs: times.attemptMs,
      onMessageAnswered: tookMs => this.#signIns.messageAnswered(tookMs)
    })
    this.#closer = new RouteCloser(this.#caller, env, times.requestDeadlineMs)
    this.#signIns = new SignInQueue(env, links, {
      isSetWorking: () => this.#instance.silentMs < setSilentMs,
      refuse: (connection, error) => this.#openFailed(connection, error)
    })
    this.#returnPace = new ReturnPace(limits.signInsPerSecond)
    this.#gateways = new GatewayList(env, links, setId, options.standbys)
    const fanOut = new FanOut(env)
    this.#fanOut = fanOut
    this.#requests = new ClientRequests(
      env,
      links,
      this.#route,
      this.#caller,
      fanOut,
      this.#connections,
      options
    )
    this.#rooms = new Rooms(env, links, this.#route, this.#caller, fanOut)
    this.handlers = new HandlerRequests(env, links, options, one => this.departure.isLeaving(one))
    const ports = { links, caller: this.#caller, requests: this.#requests, options }
    this.#guests = new GuestGate({ ...ports, serve: (...request) => this.#serve(...request) })
    const { pushes, repeats, watches } = this.#requests
    this.#access = new AccessChecks(env, { ...ports, watches, close: this.#end.bind(this) })
    this.#rounds = new PageRounds({
      pushes,
      fanOut,
      metrics: env.metrics,
      onPushed: (connection, page) => this.#watch(connection, repeats.watch(connection, page))
    })
    const who = { transferId: id, setId, renewMs: times.renewMs }
    this.#instance = new Instance(env, this.#route, who, () => this.#reconnectAll(times.drainMs))
    this.#announcer = new Announcer(
      env,
      () => arbitersOf(env.table(), options.arbiters),
      () => this.#announcement(),
      times.announceMs
    )
    this.#wheel = new TimerWheel<Connection>(env.nowMs())
    this.departure = new Departure(env, links, this.#connections, {
      id,
      setId,
      nodeId,
      standbys: options.standbys,
      stopMs: times.drainMs,
      openRequests: this.handlers.atEndpoints,
      watch: (connection, atMs) => this.#watch(connection, atMs),
      announce: () => this.#announcer.announceNow(),
      // Without the arbiters, the table cannot show that a gateway has failed.
      isDoubted: other => !this.#announcer.heard && this.#cutOff.missesOnly(other),
      partition: () => this.#cutOff
    })
    this.#cutOff = new CutOff(env, this.departure, this.#instance, { ...options, ...who })
    this.#rebalancer = new Rebalancer(env, this.#connections, this.departure, this.#cutOff, options)
    const upkeep = { tick: () => this.#maintain() }
    this.#policy = limits.policy
    this.#ticks = new TickList([...this.#requests.ticking(), this.#rooms, this.handlers, upkeep])
  }

  /** Identifies this incarnation of the gateway in routes and leases. */
  get transferBootId(): number {
    return this.#instance.bootId
  }

  get connections(): number {
    return this.#connections.size
  }

  get stalledSets(): string[] {
    return this.#caller.stalledSets()
  }

  /** Number of connected users. */
  get users(): number {
    return this.#connections.users
  }

  start(): void {}

  tick(): void {
    const nowMs = this.#env.nowMs()
    this.#route.tick()
    this.#caller.tick()
    this.#closer.tick()
    this.#signIns.tick(nowMs)
    this.#ticks.tick(nowMs)
    this.#announcer.tick()
    this.#instance.tick(this.#connections)
    this.departure.tick()
    this.#wheel.advance(nowMs, this.#due)
  }

  /** Periodic maintenance that needs no precise timing. */
  #maintain(): number {
    if (this.#policy !== this.#options.limits.policy) this.#applyPolicy()
    this.#cutOff.tick()
    this.#rebalancer.tick()
    this.traces.tick()
    this.#env.metrics.gauge('transfer_connections', this.#connections.size)
    this.#env.metrics.gauge('transfer_waiting_sign_ins', this.#signIns.size)
    this.#env.metrics.gauge('transfer_logic_pending', this.#caller.pending)
    return restMs
  }

  /** Requests are authorized one by one, but rooms and presence last until they are ended. */
  #applyPolicy(): void {
    this.#policy = this.#options.limits.policy
    for (const connection of this.#connections.all()) {
      this.#requests.watches.recheckGroups(connection)
      for (const room of connection.rooms ?? []) {
        if (!allows(this.#policy, 'join', room.name)) room.remove(connection, 'FORBIDDEN')
      }
    }
  }

  onPacket(from: EndpointId, received: Packet): void {
    const { kind } = received
    if (kind === 'LOAD') {
      this.#env.send(from, answer(received, 'LOAD_OK', this.#load()))
    } else if (kind === 'LOAD_OK') {
      this.#cutOff.onReport(from, received.payload.hasLease === true)
      this.#rebalancer.onLoad(from, received.payload)
    } else if (isForConnections(received)) this.#onRouterPacket(from, received)
    else if (kind === 'ROOM_BROADCAST') this.#rooms.onBroadcast(from, received)
    else if (isFrom(from, 'logic')) this.#caller.onPacket(from, received)
    else if (isForHandlers(received))
      this.handlers.onPacket(from, received, this.departure.stopping)
    else if (!this.#announcer.onPacket(received)) this.#route.onPacket(from, received)
  }

  onPeer(peer: EndpointId, up: boolean, refused = false): void {
    this.#cutOff.onPeer(peer, up, refused)
    this.#rebalancer.onPeer(peer, up)
    this.#route.onPeer(peer, up)
    this.#caller.onPeer(peer, up)
    if (!up) this.handlers.instances.remove(peer)
  }

  onTable(): void {
    this.#ticks.wake()
    this.#route.onTable()
    this.#caller.onTable()
    this.#rooms.onTable()
    this.handlers.instances.onTable()
    const view = this.#env.table()
    const resumedEpoch = resumptionOf(view.table, this.#options.setId)?.epoch ?? 0
    // A set that was resumed after a rollback has dropped all routes. Make all devices reconnect,
    // which also tells them of the loss.
    if (resumedEpoch !== this.#resumedEpoch && this.#connections.size > 0) {
      this.#instance.expired(this.#instance.bootId)
    }
    this.#resumedEpoch = resumedEpoch
    const splitCount = view.table?.splits?.length ?? 0
    const hasNewSplit = splitCount !== this.#splitCount
    this.#splitCount = splitCount
    for (const connection of this.#connections.all()) {
      if (connection.phase === 'new' || connection.phase === 'forwarded') continue
      const { uid, tokenIssuedAtMs: issuedAtMs, keyStamp } = connection
      const refusal = credentialRefusal({ uid, issuedAtMs, keyStamp }, view.table)
      if (refusal !== undefined) {
        this.#end(connection, refusal === 'TOKEN_REVOKED' ? 'SIGNED_OUT' : refusal)
        continue
      }
      if (hasNewSplit) connection.slot = view.slotOf(connection.uid)
      const owner = view.owner(connection.slot)
      if (owner && owner.setId !== this.#options.setId) this.#redirect(connection, owner.setId)
    }
  }

  flush(): void {
    this.#requests.pushes.flush()
    this.#requests.interests.flush()
    this.#rooms.flush()
    this.#fanOut.flush()
  }

  stopping(): boolean {
    const phase = this.departure.stop()
    if (phase !== 'asked') {
      for (const connection of this.#connections.all()) this.#end(connection)
    }
    const idle = this.#connections.size + this.#caller.pending + this.handlers.pending === 0
    return idle || phase === 'late'
  }

  onClientOpen(connId: number, scheme: ClientScheme): void {
    const { limits, times } = this.#options
    const now = this.#env.nowMs()
    if (this.departure.stopping) {
      this.#links.close(connId, 'UNREACHABLE')
      return
    }
    const connection = new Connection(connId, scheme, now, 2 * times.heartbeatMaxMs)
    this.#connections.add(connection)
    this.#wheel.schedule(connection, now + limits.handshakeTimeoutMs)
  }

  onClientPacket(connId: number, received: Packet): void {
    const connection = this.#connections.get(connId)
    if (!connection) return
    connection.heardAtMs = this.#env.nowMs()
    this.traces.received(connection, received)
    if (received.kind === 'BYE') this.#end(connection)
    else if (connection.phase === 'new') this.#connect(connection, received)
    else if (received.kind === 'HURRY') this.#signIns.hurry(connection)
    else if (connection.phase === 'open' && received.kind === 'TOKEN') {
      this.#renewToken(connection, received)
    } else if (connection.phase === 'open') {
      if (!this.#guests.take(connection, received)) this.#serve(connection, received)
    } else this.#requests.refuse(connection, received, 'UNEXPECTED_PACKET', 0)
  }

  #serve(connection: Connection, received: Packet): void {
    const { isolatesTenants, policy, sharedBots } = this.#options.limits
    const table = isolatesTenants ? this.#env.table().table : undefined
    const request = authorize(policy, table, connection.uid, received, sharedBots)
    if (request instanceof RingsetError) this.#requests.fail(connection, received, request)
    else if (request.kind === 'REQUEST') this.handlers.serve(connection, request)
    else if (!this.#rooms.serve(connection, request)) this.#requests.serve(connection, request)
    if (received.kind !== 'PING') return
    this.#tellGateways(connection)
    this.#watch(connection, connection.heardAtMs + connection.idleMs)
  }

  #renewToken(connection: Connection, request: Packet<'TOKEN'>): void {
    const claim = this.#tokens.renew(connection, request)
    if (typeof claim === 'string') {
      this.#requests.refuse(connection, request, claim, 1_000)
      return
    }
    this.#access.tokenRenewed(connection, claim.issuedAtMs)
    this.#watchAccess(connection)
  }

  onClientClosed(connId: number): void {
    const connection = this.#connections.get(connId)
    if (connection === undefined) return
    this.traces.closed(connection)
    this.#forget(connection)
  }

  #connect(connection: Connection, received: Packet): void {
    const admission = admitted(received, this.#verifyToken)
    if (typeof admission === 'string') {
      this.#end(connection, admission)
      return
    }
    const { uid, issuedAtMs } = admission
    const view = this.#env.table()
    if (view.epoch === 0) {
      this.#end(connection, 'NO_TABLE')
      return
    }
    const refusal = credentialRefusal(admission, view.table)
    if (refusal !== undefined) {
      this.#end(connection, refusal, refusalError(refusal).message)
      return
    }
    connection.uid = uid
    connection.accountId = admission.accountId
    connection.tokenIssuedAtMs = issuedAtMs
    this.#tokens.begin(connection, admission)
    connection.slot = view.slotOf(uid)
    connection.route = routeOf(admission, {
      transferId: this.#options.id,
      transferBootId: this.#instance.bootId,
      connId: connection.connId,
      sinceMs: this.#env.wallMs()
    })
    this.traces.received(connection, received)
    // Only the set knows whether the token is revoked. Until it has answered, the connection must
    // neither use the user's budget nor affect the user's other connections.
    this.#links.authenticated(connection.connId, `${uid}\n${issuedAtMs}`)
    const owner = view.owner(connection.slot)
    const elsewhere = this.departure.elsewhere(connection.scheme)
    if (owner && owner.setId !== this.#options.setId) {
      if (isTranslated(connection.scheme) && elsewhere === undefined)
        this.#forward(connection, owner.setId)
      else this.#redirect(connection, owner.setId)
      return
    }
    if (elsewhere !== undefined) {
      this.#redirect(connection, this.#options.setId, elsewhere)
      return
    }
    connection.phase = 'opening'
    // From here on the deadline of REGISTER limits the wait, not the handshake timeout.
    this.#watch(connection, this.#env.nowMs() + connection.idleMs)
    this.#watchAccess(connection)
    const urgency = urgencyOf(admission, connection)
    this.#signIns.add(connection, urgency, onDone => {
      const deadlineMs = urgency === 'impatient' ? undefined : patientRegisterMs
      const onResult = (result: LogicResult<'REGISTER'>): void => {
        onDone(!(result instanceof RingsetError && errorCodes[result.code].retry))
        this.#registered(connection, admission, result)
      }
      this.#closer.open(connection, admission, onResult, deadlineMs)
    })
  }

  #registered(connection: Connection, claim: TokenClaim, result: LogicResult<'REGISTER'>): void {
    if (result instanceof RingsetError) {
      if (connection.phase === 'opening') this.#openFailed(connection, result)
      else if (result.outcome === 'unknown') this.#closer.close(connection)
      return
    }
    if (connection.phase !== 'opening') {
      this.#closer.close(connection)
      return
    }
    const { uid, connId } = connection
    const { deviceId, connSeq } = connection.route!
    const { position, isRolledBack } = result.payload
    const current = this.#connections.ofDevice(uid, deviceId)
    const newerConnSeq = Math.max(result.payload.newerConnSeq, current?.route?.connSeq ?? 0)
    if (result.payload.newerConnSeq > 0 || newerConnSeq > connSeq) {
      this.#refuseOlder(connection, newerConnSeq)
      // The responses for two connections arrived out of order.
      if (result.payload.newerConnSeq === 0) this.#closer.close(connection)
      return
    }
    if (current) this.#kick(current, 'same-device', connection.route)
    // Check the token's origin here. The set found no ban or sign-out, but it does not know the
    // origin.
    const access = { bannedSinceMs: 0, notBeforeMs: 0, guest: result.payload.guest }
    const refusal = credentialRefusal(claim, this.#env.table().table, access)
    connection.isGuest = result.payload.guest !== undefined
    this.#instance.registered(position)
    this.#connections.open(connection)
    this.#links.authenticated(connId, uid)
    // The token may have expired while the sign-in waited, for example for a leader election.
    if (this.#tokens.isExpired(connection) || refusal !== undefined) {
      this.#end(connection, refusal ?? 'TOKEN_EXPIRED')
      return
    }
    this.departure.opened(connection)
    this.#returnPace.admitted(this.#env.nowMs())
    this.#links.send(connId, packet('CONNECTED', { ...this.#welcome(), position, isRolledBack }))
    this.#tellGateways(connection)
    this.#access.confirm(connection, connection.tokenIssuedAtMs)
    this.#watchAccess(connection)
  }

  /** The first response to an accepted client. */
  #welcome(): Omit<PayloadOf<'CONNECTED'>, 'position'> {
    const { times, limits } = this.#options
    const { clusterId, origin } = this.#env.table().table!
    return {
      heartbeatMinMs: times.heartbeatMinMs,
      heartbeatMaxMs: times.heartbeatMaxMs,
      serverTimeMs: this.#env.wallMs(),
      bodyLimitBytes: limits.bodyBytes,
      editWindowMs: limits.editWindowMs,
      clusterId: Number.parseInt(clusterId, 16),
      restoredToMs: origin?.backupAtMs,
      restoredEra: origin?.era ?? 0,
      takesDeferred: true,
      reconnectMs: reconnectWindowMs(this.#connections.size)
    }
  }

  /** What the gateway tells the arbiters about itself. */
  #announcement(): PayloadOf<'ANNOUNCE'> {
    const { id, setId, nodeId, address, clientAddresses, version } = this.#options
    return {
      role: 'transfer',
      id,
      setId,
      nodeId,
      bootId: this.#env.bootId,
      address,
      clientAddresses: [...clientAddresses],
      version,
      stopping: this.departure.leaving
    }
  }

  #load(): PayloadOf<'LOAD_OK'> {
    const { limits, balance } = this.#options
    return {
      connections: this.connections,
      capacity: limits.connections,
      hasLease: this.#cutOff.hasLease,
      traits: balance.traits
    }
  }

  #tellGateways(connection: Connection): void {
    const { connections } = this
    this.#gateways.tell(connection, connections, this.#returnPace.spreadMs(connections))
  }

  #openFailed(connection: Connection, error: RingsetError): void {
    const { transferBootId } = connection.route!
    const { code, message, facts } = clientError(error)
    this.#end(connection, code, message, Number(facts.retryAfterMs ?? 0))
    if (error.outcome === 'unknown') this.#closer.close(connection)
    if (error.code === 'TRANSFER_EXPIRED') this.#instance.expired(transferBootId)
  }

  #redirect(connection: Connection, setId: string, others?: string[]): void {
    const { standbys } = this.#options
    const addresses = others ?? addressesOf(this.#env.table(), setId, connection.scheme, standbys)
    this.#links.send(connection.connId, packet('REDIRECT', { addresses }))
    this.#env.metrics.count('transfer_redirects_total')
    this.#end(connection)
  }

  /**
   * Tells the transport to proxy an MQTT client to the user's set, since the client cannot follow a
   * redirect. The connection still counts against the limits here, and is closed by a drain.
   */
  #forward(connection: Connection, setId: string): void {
    const addresses = addressesOf(this.#env.table(), setId, connection.scheme)
    connection.phase = 'forwarded'
    this.departure.opened(connection)
    this.#links.send(connection.connId, packet('REDIRECT', { addresses }))
  }

  /** Refuses an outdated connection. The client may reconnect with a value above `connSeq`. */
  #refuseOlder(connection: Connection, connSeq: number): void {
    this.#kick(connection, 'same-device', connection.route, connSeq)
  }

  #kick(connection: Connection, reason: KickReason, by?: Device, connSeq = 0): void {
    this.#links.send(connection.connId, packet('KICK', { reason, by, connSeq }))
    this.#env.metrics.count('transfer_kicks_total')
    this.#end(connection)
  }

  /** Dispatches a router's packet, unless it is for the connections of an earlier boot id. */
  #onRouterPacket(from: EndpointId, command: ConnectionPacket): void {
    if (!isFrom(from, 'router') || command.payload.transferBootId !== this.#instance.bootId) {
      this.#env.metrics.count('transfer_fenced_total')
    } else if (command.kind === 'DELIVER') this.#deliver(from, command.payload)
    else if (command.kind === 'EVICT') this.#evict(command.payload)
    else if (command.kind === 'UNWATCH')
      this.#requests.watches.blockChanged(command.payload, this.#connections)
    else this.#requests.notices.forward(command.payload, this.#connections)
  }

  #deliver(leader: EndpointId, { items, mark }: PayloadOf<'DELIVER'>): void {
    if (isRouterOf(leader, this.#options.setId)) this.#requests.pushes.mark = mark
    const dueAtMs = this.#env.nowMs() + retransmitAfterMs[0]
    for (const item of items) {
      const { connIds, page } = item
      if (isGroup(page.session)) {
        this.#deliverToGroup(leader, item, dueAtMs)
        continue
      }
      for (const connId of connIds) {
        const connection = this.#connections.get(connId)
        if (connection === undefined) this.#closer.closeAgain(connId)
        if (connection?.phase !== 'open') continue
        this.#requests.push(connection, page, dueAtMs)
        this.#watch(connection, dueAtMs)
      }
    }
  }

  #deliverToGroup(leader: EndpointId, item: DeliveredItem, dueAtMs: number): void {
    const { connIds, page, interest } = item
    const all = this.#receivers(connIds)
    const receivers = interest
      ? this.#requests.interests.receivers(leader, page, interest, all)
      : all
    if (this.#rounds.add(page, receivers, interest === 'hidden')) return
    for (const connection of receivers) {
      this.#requests.push(connection, page, dueAtMs)
      this.#watch(connection, dueAtMs)
    }
  }

  #receivers(connIds: readonly number[]): Connection[] {
    const receivers: Connection[] = []
    for (const connId of connIds) {
      const connection = this.#connections.get(connId)
      if (connection?.phase === 'open') receivers.push(connection)
      else if (!connection) this.#closer.closeAgain(connId)
    }
    return receivers
  }

  #evict({ connId, reason, by }: PayloadOf<'EVICT'>): void {
    const connection = this.#connections.get(connId)
    if (connection === undefined) return
    if (reason === 'role-changed') {
      this.departure.reconnect([connection], 0)
      this.#end(connection)
    } else if (reason === 'banned') {
      this.#end(connection, 'BANNED')
      this.#caller.giveUpMessages(connection.uid)
    } else if (reason === 'signed-out') this.#end(connection, 'SIGNED_OUT')
    else this.#kick(connection, reason, by)
  }

  /** Makes all clients reconnect, because the lease has expired and all routes are invalid. */
  #reconnectAll(withinMs: number): void {
    const connections = this.#connections.all()
    this.#closer.forget()
    this.departure.reconnect(connections, withinMs)
    for (const connection of connections) {
      this.#links.close(connection.connId)
      this.#connections.remove(connection)
      this.#signIns.remove(connection)
      this.departure.closed(connection)
    }
  }

  /** Wakes the connection at `atMs` at the latest. */
  #watch(connection: Connection, atMs: number): void {
    if (
      connection.wakeTick !== unscheduled &&
      connection.wakeAtMs <= atMs &&
      connection.phase !== 'opening'
    ) {
      return
    }
    this.#wheel.schedule(connection, atMs)
  }

  #watchAccess(connection: Connection): void {
    const tokenAtMs = this.#env.nowMs() + this.#tokens.check(connection)
    const dueMs = Math.min(tokenAtMs, connection.accessCheckAtMs)
    if (dueMs < connection.wakeAtMs) this.#wheel.schedule(connection, dueMs)
  }

  readonly #due = (connection: Connection): void => {
    const now = this.#env.nowMs()
    if (connection.phase === 'closed') return
    if (connection.phase === 'new') {
      this.#end(connection, 'HANDSHAKE_TIMEOUT')
      return
    }
    if (connection.leaveByMs > 0 && now >= connection.leaveByMs) {
      this.#end(connection)
      return
    }
    const tokenMs = this.#tokens.check(connection)
    if (tokenMs === 0) {
      this.#end(connection, 'TOKEN_EXPIRED')
      return
    }
    if (connection.phase === 'forwarded' || connection.pinging) connection.heardAtMs = now
    const idleAtMs = connection.heardAtMs + connection.idleMs
    if (connection.phase === 'open' && now >= idleAtMs) {
      this.#end(connection, 'IDLE_TIMEOUT')
      return
    }
    this.#access.check(connection)
    const repeatAtMs = this.#requests.repeats.check(connection)
    const leaveAtMs = connection.leaveByMs || Number.POSITIVE_INFINITY
    const nextMs = Math.min(Math.max(idleAtMs, now + 1_000), repeatAtMs, leaveAtMs, now + tokenMs)
    this.#wheel.schedule(connection, Math.min(nextMs, connection.accessCheckAtMs))
  }

  /** Closes the connection from this side. */
  #end(connection: Connection, code?: ErrorCode, text?: string, retryAfterMs = 0): void {
    const shown = code === undefined ? undefined : (text ?? errorCodes[code].summary)
    this.#links.close(connection.connId, code, shown, retryAfterMs)
    this.#forget(connection)
  }

  #forget(connection: Connection): void {
    const { phase } = connection
    this.#connections.remove(connection)
    this.#signIns.remove(connection)
    this.#wheel.cancel(connection)
    this.departure.closed(connection)
    // For an `opening` connection, the REGISTER response decides if a route must be unregistered.
    if (phase === 'open') this.#closer.close(connection)
  }
}

type DeliveredItem = PayloadOf<'DELIVER'>['items'][number]

/** The packets that routers send about the connections of one gateway incarnation. */
type ConnectionPacket = Packet<'DELIVER' | 'EVICT' | 'NOTIFY' | 'UNWATCH'>

function isForConnections(received: Packet): received is ConnectionPacket {
  const { kind } = received
  return kind === 'DELIVER' || kind === 'EVICT' || kind === 'NOTIFY' || kind === 'UNWATCH'
}
