import { type ErrorCode, RingsetError } from '@ringset/base'
import type { RoleEnv } from '@ringset/protocol'
import type { RouteClient, RouteResult } from '@ringset/route-client'
import type { LocalRoom } from './local-room.ts'

/** The maximum interval between requests to a home set, so that a new leader is noticed. */
const heartbeatMs = 500
/** Listeners are removed from a room whose home set does not respond within this time. */
const leaseDeadlineMs = 5_000
/** The maximum number of in-flight requests per set. */
const requestsAtOnce = 64

/** The rooms of this gateway that have their home in one set. */
interface Home {
  /** The rooms, least recently renewed first. */
  readonly rooms: Set<RoomLease>
  /** The rooms for which a lease request is due. */
  readonly due: Set<RoomLease>
  requests: number
  leaseId: number
  askedAtMs: number
  heardAtMs: number
}

interface RoomLease {
  readonly room: LocalRoom
  slotEpoch: number
  home: Home
  isAsking: boolean
}

/**
 * The rooms of a gateway, and their subscriptions at the leaders of their home sets. A room needs a
 * request when it changes. The heartbeat to a set renews one room at a time in rotation, so its
 * cost does not depend on the number of rooms.
 */
export class RoomLeases {
  readonly #env: RoleEnv
  readonly #route: RouteClient
  readonly #entries = new Map<string, RoomLease>()
  readonly #homes = new Map<string, Home>()

  constructor(env: RoleEnv, route: RouteClient) {
    this.#env = env
    this.#route = route
  }

  get size(): number {
    return this.#entries.size
  }

  get(name: string): LocalRoom | undefined {
    return this.#entries.get(name)?.room
  }

  /** Adds a room. It is dropped once its home acknowledges that it has no listeners here. */
  add(room: LocalRoom): void {
    const entry = { room, ...this.#placeOf(room), isAsking: false }
    this.#entries.set(room.name, entry)
    entry.home.rooms.add(entry)
    entry.home.due.add(entry)
  }

  /** Schedules a request for the room. */
  renew(room: LocalRoom): void {
    const entry = this.#entries.get(room.name)
    if (entry?.room === room) entry.home.due.add(entry)
  }

  tick(): void {
    const nowMs = this.#env.nowMs()
    for (const [setId, { rooms, due, askedAtMs, requests }] of this.#homes) {
      if (rooms.size + requests === 0) this.#homes.delete(setId)
      if (nowMs < askedAtMs + heartbeatMs) continue
      for (const entry of rooms) {
        if (entry.isAsking) continue
        due.add(entry)
        break
      }
    }
  }

  /** Reassigns rooms whose slots have moved. */
  onTable(): void {
    const view = this.#env.table()
    for (const entry of this.#entries.values()) {
      if (view.owner(view.slotOf(entry.room.name))?.slotEpoch === entry.slotEpoch) continue
      entry.home.rooms.delete(entry)
      entry.home.due.delete(entry)
      Object.assign(entry, this.#placeOf(entry.room))
      entry.home.rooms.add(entry)
      entry.home.due.add(entry)
    }
  }

  flush(): void {
    if (this.#homes.size === 0) return
    for (const home of this.#homes.values()) {
      for (const entry of home.due) {
        if (home.requests >= requestsAtOnce) break
        if (!entry.isAsking) this.#ask(entry, home)
      }
    }
  }

  #placeOf({ name }: LocalRoom): Pick<RoomLease, 'home' | 'slotEpoch'> {
    const view = this.#env.table()
    const { setId = '', slotEpoch = 0 } = view.owner(view.slotOf(name)) ?? {}
    const nowMs = this.#env.nowMs()
    const home = this.#homes.get(setId) ?? {
      rooms: new Set(),
      due: new Set(),
      requests: 0,
      leaseId: 0,
      askedAtMs: nowMs,
      heardAtMs: nowMs
    }
    this.#homes.set(setId, home)
    return { home, slotEpoch }
  }

  #ask(entry: RoomLease, home: Home): void {
    const { room } = entry
    const listeners = room.size
    home.due.delete(entry)
    home.rooms.delete(entry)
    home.rooms.add(entry)
    home.requests++
    home.askedAtMs = this.#env.nowMs()
    entry.isAsking = true
    if (listeners === 0) room.isSubscribed = false
    const payload = { room: room.name, listeners, ...room.confirmed }
    this.#route.request({ key: room.name }, 'ROOM_LEASE', payload, {
      deadlineMs: leaseDeadlineMs,
      onDone: result => {
        home.requests--
        entry.isAsking = false
        if (this.#entries.get(room.name) === entry) this.#onResult(entry, home, listeners, result)
      }
    })
  }

  #onResult(
    entry: RoomLease,
    asked: Home,
    listeners: number,
    result: RouteResult<'ROOM_LEASE'>
  ): void {
    const { room, home } = entry
    const nowMs = this.#env.nowMs()
    // Ignore the result if the slot has moved. The room is already queued for its new home.
    if (home !== asked) return
    if (result instanceof RingsetError) {
      const isSilent = nowMs - home.heardAtMs >= leaseDeadlineMs
      for (const lost of isSilent ? home.rooms : [entry]) this.#drop(lost, 'SET_UNAVAILABLE')
      return
    }
    home.heardAtMs = nowMs
    if (home.leaseId !== result.payload.leaseId) {
      home.leaseId = result.payload.leaseId
      for (const other of home.rooms) if (other !== entry) home.due.add(other)
    }
    room.onLease(listeners, result.payload)
    if (listeners === 0 && room.size === 0) this.#drop(entry, 'CANCELLED')
    else if (listeners === 0) home.due.add(entry)
  }

  #drop(entry: RoomLease, code: ErrorCode): void {
    entry.home.rooms.delete(entry)
    entry.home.due.delete(entry)
    this.#entries.delete(entry.room.name)
    entry.room.end(code)
  }
}
