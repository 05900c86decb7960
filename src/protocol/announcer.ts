import { backoffMs, errorCodes } from '@ringset/base'
import type { TableView } from '@ringset/routing-table'
import { arbiterEndpoint, type EndpointId } from './endpoint.ts'
import type { PayloadOf } from './packets/kinds.ts'
import { type Packet, packet } from './packets/packet.ts'
import type { RoleEnv } from './role.ts'

/**
 * The first sequence number for announcements. It is far above the sequence numbers of the
 * process's roles, which share its boot id and start at 1.
 */
const firstSequence = 2 ** 47
const leastWaitMs = 50
/**
 * The maximum number of leader hints followed without a pause. The limit is needed because two
 * arbiters may each name the other as leader.
 */
const hintsFollowed = 3

/**
 * Returns the arbiters listed in the routing table, or the configured arbiters if there is no table
 * yet.
 */
export function arbitersOf(
  { table }: TableView,
  configured: readonly EndpointId[]
): readonly EndpointId[] {
  if (table === undefined || table.arbiters.length === 0) return configured
  return table.arbiters.map(({ replicaId }) => arbiterEndpoint(replicaId))
}

/**
 * Announces a process to the arbiters at regular intervals; used by gateways, logics and routers.
 * It tries the arbiters in turn, follows NOT_LEADER hints, and stays with the one that answered. At
 * most one announcement is pending.
 */
export class Announcer {
  readonly #env: RoleEnv
  readonly #arbiters: () => readonly EndpointId[]
  readonly #makeAnnounce: () => PayloadOf<'ANNOUNCE'>
  readonly #announceMs: number
  #arbiter: EndpointId | undefined
  #sequence = firstSequence
  #awaiting = false
  #followed = 0
  #failures = 0
  /** The epoch at which the arbiters rejected the set as unknown. Cleared by the next attempt. */
  #refusedEpoch: number | undefined
  #dueMs = Number.NEGATIVE_INFINITY
  #acceptedMs = Number.NEGATIVE_INFINITY

  /**
   * @param arbiters returns the arbiter endpoints that are currently known.
   * @param makeAnnounce builds the payload of each announcement.
   */
  constructor(
    env: RoleEnv,
    arbiters: () => readonly EndpointId[],
    makeAnnounce: () => PayloadOf<'ANNOUNCE'>,
    announceMs: number
  ) {
    this.#env = env
    this.#arbiters = arbiters
    this.#makeAnnounce = makeAnnounce
    this.#announceMs = announceMs
  }

  tick(): void {
    // Retry as soon as a newer table arrives, because it may list the set. This also batches the
    // set's announcements into a few epochs.
    const mayBeListed =
      this.#refusedEpoch !== undefined && this.#env.table().epoch > this.#refusedEpoch
    if (this.#env.nowMs() < this.#dueMs && !mayBeListed) return
    if (this.#awaiting) this.#turnToNext()
    this.announceNow()
  }

  /**
   * Whether an arbiter recently accepted an announcement, which shows that there is a leader that
   * can change the table.
   */
  get heard(): boolean {
    return this.#env.nowMs() - this.#acceptedMs <= 2 * this.#announceMs
  }

  /**
   * Announces immediately instead of at the next interval. Call it when the process's state
   * changes.
   */
  announceNow(): void {
    this.#followed = 0
    this.#announce()
  }

  /**
   * Returns true if `packet` responds to the current or an earlier announcement. Such a packet
   * needs no further handling.
   */
  onPacket(packet: Packet): boolean {
    if (packet.kind !== 'ANNOUNCE_OK' && packet.kind !== 'ERROR') return false
    if (packet.bootId !== this.#env.bootId || packet.sequence <= firstSequence) return false
    if (packet.sequence !== this.#sequence || !this.#awaiting) return true
    this.#awaiting = false
    if (packet.kind === 'ERROR') {
      this.#onError(packet.payload)
      return true
    }
    this.#failures = 0
    this.#acceptedMs = this.#env.nowMs()
    this.#dueNext()
    return true
  }

  #onError({ code, retryAfterMs, hint }: PayloadOf<'ERROR'>): void {
    if (code === errorCodes.NOT_LEADER.number && hint?.setId === 'arbiter') {
      const leader = arbiterEndpoint(hint.replicaId)
      if (this.#followed < hintsFollowed && this.#arbiters().includes(leader)) {
        this.#followed++
        this.#arbiter = leader
        this.#announce()
        return
      }
    }
    const elsewhere = code === errorCodes.NOT_LEADER.number || code === errorCodes.NO_LEADER.number
    if (elsewhere) this.#turnToNext()
    else this.#env.log.warn('announcer.refused', { arbiter: this.#arbiter, code })
    if (code === errorCodes.SET_UNKNOWN.number) this.#refusedEpoch = this.#env.table().epoch
    // Exponential backoff limits the load while the arbiters have no majority.
    const waitMs = Math.max(
      backoffMs(this.#failures++, leastWaitMs, this.#announceMs),
      retryAfterMs
    )
    this.#dueIn(Math.min(waitMs, this.#announceMs))
  }

  #announce(): void {
    this.#refusedEpoch = undefined
    this.#awaiting = false
    this.#sequence++
    const header = { bootId: this.#env.bootId, sequence: this.#sequence }
    const deadlineMs = Math.ceil(this.#announceMs / 2)
    const announcement = packet('ANNOUNCE', this.#makeAnnounce(), { ...header, deadlineMs })
    for (let tries = this.#arbiters().length; tries > 0 && !this.#awaiting; tries--) {
      const arbiter = this.#current()
      if (arbiter === undefined) break
      this.#awaiting = this.#env.send(arbiter, announcement)
      if (!this.#awaiting) this.#turnToNext()
    }
    this.#dueIn(deadlineMs)
  }

  #current(): EndpointId | undefined {
    const arbiters = this.#arbiters()
    if (this.#arbiter === undefined || !arbiters.includes(this.#arbiter)) {
      this.#arbiter = arbiters[0]
    }
    return this.#arbiter
  }

  #turnToNext(): void {
    const arbiters = this.#arbiters()
    const at = this.#arbiter === undefined ? -1 : arbiters.indexOf(this.#arbiter)
    this.#arbiter = arbiters[(at + 1) % arbiters.length]
  }

  /**
   * Schedules the next announcement. A process's roles all announce in the same event loop turn, so
   * the arbiter wakes only once. Different processes are staggered.
   */
  #dueNext(): void {
    const { bootId } = this.#env
    const phaseMs = bootId % this.#announceMs
    const earliestMs = this.#env.nowMs() + this.#announceMs / 4
    const periods = Math.ceil((earliestMs - phaseMs) / this.#announceMs)
    this.#dueMs = phaseMs + periods * this.#announceMs
  }

  /** Subtracts up to 10% jitter, so that processes started together do not stay synchronised. */
  #dueIn(waitMs: number): void {
    this.#dueMs = this.#env.nowMs() + waitMs * (1 - 0.1 * this.#env.random.float())
  }
}
