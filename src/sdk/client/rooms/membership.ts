import { backoffMs, errorCodeOf, errorCodes, type Random, RingsetError } from '@ringset/base'
import { type Packet, type PayloadOf, packet, type RoomMessage } from '@ringset/protocol/packets'
import type { ClientCore } from '../client-core.ts'
import type { RoomSnapshot } from './room-api.ts'

const joinTimeoutMs = 10_000
/** The delay after a failed join doubles between these limits. */
const shortestPauseMs = 500
const longestPauseMs = 8_000

export interface MembershipEnv {
  readonly random: Random
  nowMs(): number
  /** Undefined before the client has started. */
  core(): ClientCore | undefined
}

/**
 * Keeps a client in one room: rejoins after each interruption, and drops duplicate messages.
 * Synchronous, like `ClientCore`.
 */
export class Membership {
  state: RoomSnapshot['state'] = 'left'
  error: RingsetError | undefined
  listeners = 0
  readOnly = false
  readonly #room: string
  readonly #env: MembershipEnv
  readonly #onChange: (messages: readonly RoomMessage[]) => void
  #newestId = 0
  #failures = 0
  #joinAtMs = Number.POSITIVE_INFINITY
  #cancelJoin: (() => void) | undefined

  /** @param onChange called after each change, with any new messages. */
  constructor(
    room: string,
    env: MembershipEnv,
    onChange: (messages: readonly RoomMessage[]) => void
  ) {
    this.#room = room
    this.#env = env
    this.#onChange = onChange
  }

  join(): void {
    if (this.state !== 'left') return
    this.#failures = 0
    this.#enter('joining', undefined, 0)
    this.tick()
  }

  /** @param error the reason, if the client is forced to leave. */
  leave(error?: RingsetError): void {
    if (this.state !== 'left') this.#env.core()?.post(packet('ROOM_LEAVE', { room: this.#room }))
    if (error === undefined) this.#newestId = 0
    this.#enter('left', error)
  }

  /** Call when the connection closes, which also ends the membership. */
  disconnected(error: RingsetError | undefined): void {
    if (this.state === 'joined') this.#enter('joining', error ?? new RingsetError('UNREACHABLE'), 0)
  }

  /** Rejoins after a reconnect, unless a join is pending, which the core retries itself. */
  connected(): void {
    if (this.state === 'joining' && this.#cancelJoin === undefined) this.#joinAtMs = 0
  }

  /** Call when the cluster was recreated, which restarts its message ids. */
  reset(): void {
    this.#newestId = 0
    if (this.state !== 'left') this.#enter('joining', undefined, 0)
  }

  received(notice: Packet<'ROOM_PUSH' | 'ROOM_LEFT'>): void {
    // Ignore notices that are meant for another tab on the same connection.
    if (this.state !== 'joined') return
    if (notice.kind === 'ROOM_PUSH') this.#update(notice.payload)
    else this.#failed(new RingsetError(errorCodeOf(notice.payload.code)))
  }

  tick(): void {
    const core = this.#env.core()
    if (core === undefined || this.#env.nowMs() < this.#joinAtMs) return
    this.#joinAtMs = Number.POSITIVE_INFINITY
    let isOpen = true
    const request = { room: this.#room, after: this.#newestId }
    const end = core.request('ROOM_JOIN', request, joinTimeoutMs, result => {
      if (!isOpen) return
      isOpen = false
      this.#cancelJoin = undefined
      if (result instanceof RingsetError) this.#failed(result)
      else this.#update(result)
    })
    if (!isOpen) return
    this.#cancelJoin = () => {
      isOpen = false
      end(new RingsetError('CANCELLED'))
    }
  }

  #update({ listeners, readOnly, messages }: PayloadOf<'ROOM_PUSH'>): void {
    const fresh = messages.filter(({ id }) => id > this.#newestId)
    this.#newestId = fresh.at(-1)?.id ?? this.#newestId
    this.#failures = 0
    this.state = 'joined'
    this.error = undefined
    this.listeners = listeners
    this.readOnly = readOnly
    this.#onChange(fresh)
  }

  #failed(error: RingsetError): void {
    // Also retry after CANCELLED: the gateway cancels a join if another tab leaves the room in the
    // meantime.
    if (errorCodes[error.code].retry || error.code === 'CANCELLED') {
      const pauseMs = backoffMs(this.#failures++, shortestPauseMs, longestPauseMs)
      this.#enter('joining', error, this.#env.nowMs() + pauseMs * (0.5 + this.#env.random.float()))
    } else this.leave(error)
  }

  #enter(
    state: 'left' | 'joining',
    error: RingsetError | undefined,
    joinAtMs = Number.POSITIVE_INFINITY
  ): void {
    this.#cancelJoin?.()
    this.#cancelJoin = undefined
    this.#joinAtMs = joinAtMs
    this.state = state
    this.error = error
    this.listeners = 0
    this.#onChange([])
  }
}
