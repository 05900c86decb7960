/*
 * Decides whether this router may serve a request for a slot. Routing tables spread lazily, so the
 * caller, the router or both may be out of date. Each request therefore carries its slot and the
 * *slotEpoch*: the table version at which that slot last changed owner. Comparing it with the
 * slotEpoch in this set's log shows who is behind:
 *
 * - STALE_SLOT, MOVED: the caller is behind, and needs a newer table.
 * - ROUTER_BEHIND: this router is behind, and the caller retries.
 * - SLOT_SEALED: the slot is frozen for a move, or `MoveThrottle` slows its writers.
 *
 * Invariant: a request is admitted only by a leader whose log owns the slot at exactly that
 * slotEpoch. The slot may still be sealed before the command commits, so the state machine checks
 * again when it applies it. docs/internals/routing-table.md has the full matrix.
 */

import type { ErrorCode } from '@ringset/base'
import { actorOf, type EndpointId } from '@ringset/protocol'
import type { LeaderHint, Packet, PacketHeader } from '@ringset/protocol/packets'
import type { KernelHost } from './host.ts'
import { isBehind } from './host.ts'
import { MoveThrottle } from './move-throttle.ts'
import { RequestRate } from './request-rate.ts'

/** The checks that request handlers make before they read or propose. */
export class Admission {
  readonly throttle: MoveThrottle
  readonly #rate = new RequestRate()
  readonly #host: KernelHost

  constructor(host: KernelHost) {
    this.#host = host
    this.throttle = new MoveThrottle(host)
  }

  /**
   * Returns the error with which to refuse a request, or undefined to admit it.
   * @param slot the slot that this router computed from the request's key.
   */
  refusal(request: PacketHeader, slot: number): ErrorCode | undefined {
    const { replica, machine, rows } = this.#host
    this.#rate.count++
    if (request.slot !== slot) return this.#misrouted(request, slot)
    const asked = request.slotEpoch
    if (!replica.leading()) {
      return asked > this.#knownEpoch(slot) ? 'ROUTER_BEHIND' : this.leadership()
    }
    const { ownership } = machine
    const own = ownership.slotEpoch(rows, slot)
    switch (ownership.state(rows, slot)) {
      case 'owned':
        if (asked === own) return isBehind(this.#host) ? 'ROUTER_BEHIND' : undefined
        return asked < own ? 'STALE_SLOT' : 'ROUTER_BEHIND'
      case 'sealed':
        return 'SLOT_SEALED'
      case 'importing':
        return asked > own ? 'ROUTER_BEHIND' : 'MOVED'
      default:
        return this.#notOurs(asked, slot)
    }
  }

  /**
   * Whether a client request comes from a banned user or an expired guest. That can happen because
   * the connection may still be open, and a gateway may retry an earlier request. Back ends may act
   * for the user.
   */
  isBanned(from: EndpointId, uid: string): boolean {
    return actorOf(from) === 'user' && this.hasBan(uid)
  }

  /** Whether a user is banned. For the users of other sets, this set goes by their notices. */
  hasBan(uid: string): boolean {
    const { env, machine, rows } = this.#host
    const slot = env.table().slotOf(uid)
    if (machine.ownership.state(rows, slot) !== 'owned') {
      return machine.rules.moves.hasLockOutNotice(rows, uid, env.table().table!)
    }
    return machine.rules.moves.isLockedOut(rows, { slot, uid }, env.wallMs())
  }

  /** The requests per second that have recently been checked. */
  requestRate(): number {
    return Math.round(this.#rate.perSecond(this.#host.env.nowMs()))
  }

  /** Returns DISK_NEARLY_FULL if commands that need significant disk space must be rejected. */
  room(): ErrorCode | undefined {
    return this.#host.diskLow() ? 'DISK_NEARLY_FULL' : undefined
  }

  /** Returns undefined if this replica is the leader, and otherwise NOT_LEADER or NO_LEADER. */
  leadership(): ErrorCode | undefined {
    const { replica, replicaId } = this.#host
    if (replica.leading()) return undefined
    const leader = replica.leader()
    return leader === 0 || leader === replicaId ? 'NO_LEADER' : 'NOT_LEADER'
  }

  /** The leader hint that an error carries. */
  hint(code: ErrorCode, slot: number): LeaderHint | undefined {
    const { env, setId, replica, hints } = this.#host
    if (code === 'NOT_LEADER') {
      return { setId, replicaId: replica.leader(), term: replica.term() }
    }
    if (code !== 'MOVED' && code !== 'STALE_SLOT') return undefined
    const owner = env.table().owner(slot)
    return owner === undefined ? undefined : hints.get(owner.setId)
  }

  /**
   * Decides whether a group read is addressed to the group's `home` slot or to the user's `own`
   * slot, whose set has a copy. `request.slot` may equal neither if the caller has a table with
   * different tenant splits. A slot and those split off it are equal modulo `slotCount`.
   */
  homeOrOwn(request: Packet, home: number, own: number): number {
    if (request.slot === home) return home
    const { table } = this.#host.env.table()
    const isCurrent = request.epoch >= (table?.splits?.at(-1)?.epoch ?? 0)
    if (request.slot === own && isCurrent) return own
    return (request.slot - home) % table!.slotCount === 0 ? home : own
  }

  /**
   * Handles a request that names a different slot from the one this router has computed, which is
   * legitimate if their tables have different splits.
   */
  #misrouted(request: PacketHeader, slot: number): ErrorCode {
    const view = this.#host.env.table()
    const { slotCount = 0, splits = [] } = view.table ?? {}
    if ((request.slot - slot) % slotCount !== 0) return 'BAD_PACKET'
    if (request.slot > slot) return request.epoch > view.epoch ? 'ROUTER_BEHIND' : 'BAD_PACKET'
    const split = splits[Math.floor(slot / slotCount) - 1]
    return split === undefined ? 'BAD_PACKET' : 'STALE_SLOT'
  }

  #notOurs(asked: number, slot: number): ErrorCode {
    const { env, setId } = this.#host
    const known = this.#knownEpoch(slot)
    if (asked > known) return 'ROUTER_BEHIND'
    if (asked < known) return 'MOVED'
    const owner = env.table().owner(slot)
    // If the table has no such slot, the request proves nothing about the cluster.
    if (owner === undefined) return 'MOVED'
    // The table may assign the slot to this set before the log does.
    if (owner.setId === setId) return 'ROUTER_BEHIND'
    env.log.error('slot_routed_to_wrong_set', { slot, slotEpoch: asked, setId })
    env.metrics.count('router_misrouted_total')
    return 'MOVED'
  }

  #knownEpoch(slot: number): number {
    const { env, machine, rows } = this.#host
    const own = machine.ownership.slotEpoch(rows, slot)
    return Math.max(own, env.table().owner(slot)?.slotEpoch ?? 0)
  }
}
