import { type ErrorCode, RingsetError } from '@ringset/base'
import { restMs } from '@ringset/base/collections'
import { Limiter } from '@ringset/limits'
import {
  type ClientLinks,
  checkRoom,
  checkRoomMessage,
  type EndpointId,
  isFrom,
  leastCostBytes,
  type RoleEnv
} from '@ringset/protocol'
import { answer, clientError, errorPayload, type Packet } from '@ringset/protocol/packets'
import type { RouteClient } from '@ringset/route-client'
import type { Connection } from '../connections/connection.ts'
import type { FanOut } from '../delivery/fan-out.ts'
import type { LogicCaller } from '../requests/logic-caller.ts'
import { LocalRoom, type LocalRoomPorts } from './local-room.ts'
import { RoomLeases } from './room-leases.ts'

/** @limit Groups and rooms: rooms per connection → `TOO_MANY_ROOMS` */
const roomsPerConnection = 16
/** Rooms per gateway. At the limit: `OVERLOADED`. */
const roomsMax = 50_000
/**
 * Per-user rate limits and burst sizes, across all rooms and connections on this gateway.
 * @limit Groups and rooms: joins per second per user on a gateway → `RATE_LIMITED`; the burst
 * allowance is 4 s
 */
const joinsPerSecond = 8
/**
 * @limit Groups and rooms: messages per second per user on a gateway → `RATE_LIMITED`; the burst
 * allowance is 4 s
 */
const messagesPerSecond = 5
const sendDeadlineMs = 5_000
/** Listener count changes are reported to the home and to the listeners at this interval. */
const recountMs = 1_000

type RoomRequest = Packet<'ROOM_JOIN' | 'ROOM_LEAVE' | 'ROOM_SEND'>

/** Manages a gateway's rooms, handling client requests and broadcasts from the home sets. */
export class Rooms {
  readonly #env: RoleEnv
  readonly #links: ClientLinks
  readonly #caller: LogicCaller
  readonly #leases: RoomLeases
  readonly #ports: LocalRoomPorts
  readonly #joinRates: Limiter
  readonly #sendRates: Limiter
  readonly #recounted = new Set<LocalRoom>()
  #recountAtMs = 0
  #listeners = 0

  constructor(
    env: RoleEnv,
    links: ClientLinks,
    route: RouteClient,
    caller: LogicCaller,
    fanOut: FanOut
  ) {
    this.#env = env
    this.#joinRates = new Limiter('roomJoins', env, joinsPerSecond)
    this.#sendRates = new Limiter('roomMessages', env, messagesPerSecond)
    this.#links = links
    this.#caller = caller
    this.#leases = new RoomLeases(env, route)
    this.#ports = {
      env,
      links,
      fanOut,
      onCount: (room, change) => {
        this.#listeners += change
        this.#recounted.add(room)
      },
      refuse: (connection, request, code) => this.#refuse(connection, request, code)
    }
  }

  /** Handles a packet from an open connection. Returns false if it is not a room request. */
  serve(connection: Connection, received: Packet): boolean {
    const { kind } = received
    if (kind !== 'ROOM_JOIN' && kind !== 'ROOM_LEAVE' && kind !== 'ROOM_SEND') return false
    try {
      this.#serve(connection, received)
    } catch (error) {
      if (!(error instanceof RingsetError) || error.code === 'INTERNAL') throw error
      this.#fail(connection, received, error)
    }
    return true
  }

  onBroadcast(from: EndpointId, { payload }: Packet<'ROOM_BROADCAST'>): void {
    if (!isFrom(from, 'router') || this.#env.table().epoch === 0) return
    // A broadcast for an unknown room means a stale subscription. Reopening the room cancels it.
    const room = this.#leases.get(payload.room) ?? this.#open(payload.room)
    if (room === undefined) return
    room.onBroadcast(payload)
    if (payload.settingsId !== room.confirmed.settingsId) this.#leases.renew(room)
  }

  onTable(): void {
    this.#leases.onTable()
  }

  tick(nowMs: number): number {
    this.#leases.tick()
    this.#env.metrics.gauge('room_listeners', this.#listeners)
    if (nowMs >= this.#recountAtMs) this.#recount(nowMs)
    return this.#listeners > 0 ? 0 : restMs
  }

  #recount(nowMs: number): void {
    this.#recountAtMs = nowMs + recountMs
    for (const room of this.#recounted) {
      const isReported = room.size === room.reported || this.#leases.get(room.name) !== room
      if (!isReported) this.#leases.renew(room)
      if (room.showCount(nowMs) && isReported) this.#recounted.delete(room)
    }
  }

  flush(): void {
    this.#leases.flush()
  }

  #serve(connection: Connection, request: RoomRequest): void {
    const { room } = request.payload
    checkRoom(room)
    if (request.kind === 'ROOM_JOIN') this.#join(connection, request)
    else if (request.kind === 'ROOM_SEND') this.#send(connection, request)
    else this.#leases.get(room)?.leave(connection)
  }

  #join(connection: Connection, request: Packet<'ROOM_JOIN'>): void {
    if (!this.#charge(connection, request, this.#joinRates, 1)) return
    const name = request.payload.room
    // Leave any closed instance of this room that has not dismissed the connection yet.
    for (const joined of connection.rooms ?? []) {
      if (joined.name === name && joined !== this.#leases.get(name)) joined.leave(connection)
    }
    const known = this.#leases.get(name)
    const isMember = known !== undefined && connection.rooms?.has(known) === true
    if (!isMember && (connection.rooms?.size ?? 0) >= roomsPerConnection) {
      this.#refuse(connection, request, 'TOO_MANY_ROOMS')
      return
    }
    const room = known ?? this.#open(name)
    if (room === undefined) this.#refuse(connection, request, 'OVERLOADED', 1_000)
    else room.join(connection, request)
  }

  #open(name: string): LocalRoom | undefined {
    if (this.#leases.size >= roomsMax) return undefined
    const room = new LocalRoom(name, this.#ports)
    this.#leases.add(room)
    return room
  }

  #send(connection: Connection, request: Packet<'ROOM_SEND'>): void {
    const { payload } = request
    checkRoomMessage(payload)
    const cost = Math.max(1, payload.body.length / leastCostBytes)
    if (!this.#charge(connection, request, this.#sendRates, cost)) return
    const publication = { ...payload, uid: connection.uid }
    this.#caller.request('ROOM_PUBLISH', publication, sendDeadlineMs, result => {
      if (result instanceof RingsetError) this.#fail(connection, request, result)
      else {
        const { id, atMs } = result.payload
        this.#links.send(connection.connId, answer(request, 'ROOM_SEND_OK', { id, atMs }))
      }
    })
  }

  /** Refuses the request and returns false if the user is over the rate limit. */
  #charge(connection: Connection, request: Packet, rates: Limiter, cost: number): boolean {
    const waitMs = rates.of(connection.uid).tryTake(cost)
    if (waitMs > 0) this.#refuse(connection, request, 'RATE_LIMITED', waitMs)
    return waitMs === 0
  }

  #fail(connection: Connection, request: Packet, error: RingsetError): void {
    const { code, message, facts } = clientError(error)
    this.#refuse(connection, request, code, Number(facts.retryAfterMs ?? 0), message)
  }

  #refuse(
    connection: Connection,
    request: Packet,
    code: ErrorCode,
    waitMs = 0,
    text?: string
  ): void {
    this.#links.send(connection.connId, answer(request, 'ERROR', errorPayload(code, text, waitMs)))
  }
}
