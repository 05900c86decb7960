import { type ErrorCode, errorCodeOf, errorCodes, Prng, RingsetError } from '@ringset/base'
import {
  type ClientLinks,
  type EndpointId,
  type TransferRole,
  transferEndpoint
} from '@ringset/protocol'
import { errorPayload, type Packet, packet } from '@ringset/protocol/packets'
import type { ClientLink, DialEvents } from '@ringset/sdk/internal/client'
import { addressesOf } from '@ringset/transfer'
import type { SimContext } from '../context.ts'
import { SimFailure } from '../invariants/invariants.ts'
import type { SimProcess } from './sim-process.ts'
import { tokenExpiryMs } from './sim-tokens.ts'

const connectTimeoutMs = 5_000
/** Timeout for a gateway to close a connection after its token has expired. */
const expiryMs = 1_000
/** Maximum age of the backlog of a slow device. Gateways do not keep a larger backlog. */
const backlogMaxMs = 5_000
/**
 * The packet kinds that a muted device receives later. No heartbeat would repair their loss, and
 * TCP never loses data on a connection that survives.
 */
const retransmittedKinds = new Set<Packet['kind']>(['PRESENCE', 'ROOM_PUSH', 'ROOM_LEFT'])
const retransmitMs = 200

/**
 * The device's end of its connections. The caller must delay events while the network is paused or
 * dead.
 */
export interface ClientEnd {
  readonly name: string
  readonly uid: string
  /** If true, packets in both directions are dropped, except `retransmittedKinds`. */
  muted: boolean
  /** The interval at which the device reads packets, or 0 to read them immediately. */
  readsEveryMs: number
}

/** The current connection of a device and its gateway. */
interface PresentConnection {
  readonly process: SimProcess
  readonly endpoint: EndpointId
  readonly connId: number
}

/** A connection of a client to a gateway. */
interface Connection {
  readonly connId: number
  readonly gate: Gate
  readonly end: ClientEnd
  readonly events: DialEvents
  authenticated: boolean
  /** When the newest presented token expires. */
  tokenUntilMs: number
  /** Whether the device was asked for a new token; undefined until it is connected. */
  tokenAsked: boolean | undefined
  serverOpen: boolean
  clientOpen: boolean
  farewell: RingsetError | undefined
  toServerMs: number
  toClientMs: number
  /** Packets that wait until the device is no longer muted. */
  readonly delayed: Packet[]
}

export const clientAddressOf = (transferId: string): string => `tcp://${transferId}`

/** All client connections of the world. */
export class SimGates {
  /** When the last packet that is on its way to a client arrives. Slow readers have a backlog. */
  lastArrivalMs = 0
  readonly #world: SimContext
  readonly random: Prng
  readonly #gates = new Map<string, Gate>()

  constructor(world: SimContext) {
    this.#world = world
    this.random = new Prng(world.seed, 'clients')
  }

  get world(): SimContext {
    return this.#world
  }

  /** Opens a gateway's listener when its process starts. */
  open(process: SimProcess, transferId: string): Gate {
    const gate = new Gate(this, process, transferId)
    this.#gates.set(clientAddressOf(transferId), gate)
    return gate
  }

  /**
   * Closes the connections of a process that has exited. After a power loss, the clients get no
   * notification.
   */
  stopped(process: SimProcess, kind: 'killed' | 'powerLoss'): void {
    for (const gate of this.#gates.values()) {
      if (gate.process === process) gate.stopped(kind === 'killed')
    }
  }

  /** Connects a device. Every attempt ends with one call of `onOpen` or `onClose`. */
  dial(address: string, end: ClientEnd, events: DialEvents): void {
    const { kernel } = this.#world
    const gate = this.#gates.get(address)
    const fail = (delayMs: number): void =>
      kernel.schedule(delayMs, () => events.onClose(new RingsetError('UNREACHABLE')))
    if (gate === undefined || (!gate.process.alive && gate.process.powered)) {
      fail(this.travelMs() * 2)
    } else if (end.muted || !gate.process.powered) fail(connectTimeoutMs)
    else gate.accept(end, events)
  }

  /** The connection that both ends consider open. */
  connectionOf(end: ClientEnd): PresentConnection | undefined {
    for (const gate of this.#gates.values()) {
      const found = gate.connectionOf(end)
      if (found !== undefined) return found
    }
    return undefined
  }

  /** Resets a device's connections. Data in transit is lost. */
  reset(end: ClientEnd): void {
    for (const gate of this.#gates.values()) gate.reset(end)
  }

  travelMs(): number {
    const { clientLatencyMs } = this.#world.swarm
    return clientLatencyMs * (0.5 - 0.5 * Math.log(1 - this.random.float()))
  }
}

/** The client connections of one gateway process. Simulates the real listener. */
export class Gate implements ClientLinks {
  readonly #gates: SimGates
  readonly process: SimProcess
  readonly #transferId: string
  readonly #endpoint: EndpointId
  readonly #life: number
  readonly #connections = new Map<number, Connection>()
  #lastConnId = 0

  constructor(gates: SimGates, process: SimProcess, transferId: string) {
    this.#gates = gates
    this.process = process
    this.#transferId = transferId
    this.#endpoint = transferEndpoint(transferId)
    this.#life = process.life
  }

  // Client actions

  accept(end: ClientEnd, events: DialEvents): void {
    const connection: Connection = {
      connId: ++this.#lastConnId,
      gate: this,
      end,
      events,
      authenticated: false,
      tokenUntilMs: 0,
      tokenAsked: undefined,
      serverOpen: false,
      clientOpen: false,
      farewell: undefined,
      toServerMs: 0,
      toClientMs: 0,
      delayed: []
    }
    // The operating system accepts connections even while the process is paused.
    this.#toServer(connection, () => {
      this.#connections.set(connection.connId, connection)
      connection.serverOpen = true
      this.#event(role => role.onClientOpen(connection.connId, 'tcp'))
    })
    this.#toClient(connection, () => {
      connection.clientOpen = true
      const link: ClientLink = {
        send: sent => this.#fromClient(connection, sent),
        close: () => this.#closedByClient(connection)
      }
      events.onOpen(link)
    })
  }

  #fromClient(connection: Connection, sent: Packet): boolean {
    if (!connection.clientOpen) return false
    if (connection.end.muted) return true
    this.#toServer(connection, () => {
      if (!connection.serverOpen) return
      if (sent.kind === 'CONNECT' || sent.kind === 'TOKEN') {
        connection.tokenUntilMs = tokenExpiryMs(sent.payload.token)
      }
      this.#event(role => role.onClientPacket(connection.connId, sent))
    })
    return true
  }

  #closedByClient(connection: Connection): void {
    if (!connection.clientOpen) return
    connection.clientOpen = false
    if (connection.end.muted) return
    this.#toServer(connection, () => this.#closeServer(connection))
  }

  connectionOf(end: ClientEnd): PresentConnection | undefined {
    for (const { connId, end: own, clientOpen, authenticated } of this.#connections.values()) {
      if (own !== end || !clientOpen || !authenticated) continue
      return { process: this.process, endpoint: this.#endpoint, connId }
    }
    return undefined
  }

  reset(end: ClientEnd): void {
    for (const connection of this.#connections.values()) {
      if (connection.end !== end) continue
      this.#closeServer(connection)
      this.#closeClient(connection)
    }
  }

  stopped(told: boolean): void {
    for (const connection of this.#connections.values()) {
      connection.serverOpen = false
      if (told) this.#toClient(connection, () => this.#closeClient(connection))
    }
    this.#connections.clear()
  }

  // Gateway actions

  send(connId: number, sent: Packet): boolean {
    const connection = this.#connections.get(connId)
    if (connection === undefined || !connection.serverOpen) return false
    const { end } = connection
    this.#judgeToken(connection, sent)
    if (sent.kind === 'REDIRECT') this.#judgeRedirect(end, sent.payload.addresses)
    const isRetransmitted = retransmittedKinds.has(sent.kind)
    if (end.muted && !isRetransmitted) return true
    this.#toClient(connection, () => {
      if (!end.muted) this.#retransmit(connection)
      else if (isRetransmitted && connection.delayed.push(sent) === 1) this.#retransmit(connection)
      if (!connection.clientOpen || end.muted) return
      if (sent.kind === 'ERROR' && sent.bootId === 0) {
        const { code, text } = sent.payload
        connection.farewell = new RingsetError(errorCodeOf(code), text || undefined)
      }
      connection.events.onPacket(sent)
    })
    return true
  }

  #retransmit(connection: Connection): void {
    const { delayed, end, events } = connection
    while (delayed.length > 0 && connection.clientOpen) {
      if (end.muted) {
        this.#gates.world.kernel.schedule(retransmitMs, () => this.#retransmit(connection))
        return
      }
      events.onPacket(delayed.shift()!)
    }
  }

  #judgeToken(connection: Connection, sent: Packet): void {
    const { tokenUntilMs, end, authenticated } = connection
    const { kernel, marks, swarm } = this.#gates.world
    if (sent.kind === 'CONNECTED' || sent.kind === 'TOKEN_OK') connection.tokenAsked = false
    if (sent.kind === 'TOKEN_EXPIRES') connection.tokenAsked = true
    if (sent.kind === 'TOKEN_OK') marks.hit('token renewed')
    // Skip the expiry check if there are clock jumps or pauses: tokens expire by wall-clock time,
    // and a paused process cannot close connections.
    const timed = !swarm.faults.some(({ kind }) => kind === 'pause' || kind === 'wallJump')
    if (sent.kind === 'ERROR') {
      if (sent.payload.code !== errorCodes.TOKEN_EXPIRED.number) return
      marks.hit('token expired')
      if (connection.tokenAsked !== false || !timed) return
      throw new SimFailure(
        'tokens',
        `${end.name} was not asked for a token before its current token expired`
      )
    }
    // A sign-in that waits in the queue gets no data. Its token is checked again when it opens.
    if (sent.kind === 'QUEUED') return
    if (!authenticated || !timed || kernel.nowMs() <= tokenUntilMs + expiryMs) return
    const text = `${end.name} is sent ${sent.kind}, but its token expired at ${tokenUntilMs}`
    throw new SimFailure('tokens', text)
  }

  /**
   * Checks that a device is redirected to the best gateways of its user's set, according to the
   * table of the redirecting gateway. A gateway that drains omits itself, even while its table
   * lists it as the only one outside the drained zones. If the table lists none as up, it may come
   * from a minority partition, so any other gateway of the set is acceptable.
   */
  #judgeRedirect({ uid }: ClientEnd, addresses: readonly string[]): void {
    const view = this.process.keeper.view()
    const setId = view.owner(view.slotOf(uid))?.setId ?? ''
    const isOther = ({ id }: { id: string }): boolean => id !== this.#transferId
    const best = addressesOf(view, setId, 'tcp', [], isOther)
    const others = view.set(setId)?.transfers.filter(isOther) ?? []
    const right = best.length > 0 ? best : others.flatMap(({ clientAddresses }) => clientAddresses)
    const wrong = addresses.find(address => !right.includes(address))
    if (wrong === undefined) return
    throw new SimFailure(
      'redirects',
      `${uid} is redirected to ${wrong}, which does not serve its set`
    )
  }

  authenticated(connId: number): void {
    const connection = this.#connections.get(connId)
    if (connection !== undefined) connection.authenticated = true
  }

  /** The simulation does not pace connections. */
  charge(): void {}

  close(connId: number, code?: ErrorCode, text = ''): void {
    const connection = this.#connections.get(connId)
    if (connection === undefined || !connection.serverOpen) return
    if (code !== undefined) this.send(connId, packet('ERROR', errorPayload(code, text)))
    this.process.after(0, () => this.#closeServer(connection))
    this.#toClient(connection, () => this.#closeClient(connection))
  }

  #closeServer(connection: Connection): void {
    if (!connection.serverOpen) return
    connection.serverOpen = false
    this.#connections.delete(connection.connId)
    this.#event(role => role.onClientClosed(connection.connId))
  }

  #closeClient(connection: Connection): void {
    if (!connection.clientOpen || connection.end.muted) return
    connection.clientOpen = false
    connection.events.onClose(connection.farewell ?? new RingsetError('UNREACHABLE', 'closed'))
  }

  #event(event: (role: TransferRole) => void): void {
    this.process.enqueue(() => {
      if (this.process.life === this.#life) {
        this.process.role(this.#endpoint, role => event(role as TransferRole))
      }
    })
  }

  #toServer(connection: Connection, event: () => void): void {
    const { kernel } = this.#gates.world
    const nowMs = kernel.nowMs()
    connection.toServerMs = Math.max(nowMs + this.#gates.travelMs(), connection.toServerMs + 1e-6)
    const { life } = this.process
    kernel.schedule(connection.toServerMs - nowMs, () => {
      if (this.process.alive && this.process.life === life && life === this.#life) event()
    })
  }

  #toClient(connection: Connection, event: () => void): void {
    const { kernel } = this.#gates.world
    const nowMs = kernel.nowMs()
    const arrivesMs = nowMs + this.#gates.travelMs()
    const { readsEveryMs } = connection.end
    const behindMs = Math.min(connection.toClientMs + readsEveryMs, arrivesMs + backlogMaxMs)
    connection.toClientMs = Math.max(arrivesMs, behindMs, connection.toClientMs + 1e-6)
    this.#gates.lastArrivalMs = Math.max(this.#gates.lastArrivalMs, connection.toClientMs)
    kernel.schedule(connection.toClientMs - nowMs, event)
  }
}
