import { getOrInsert } from '@ringset/base/collections'
import type { UserChange } from '@ringset/protocol/packets'
import type { SimContext } from '../context.ts'
import type { FaultKind } from '../swarm.ts'
import { SimFailure } from './invariants.ts'

/**
 * How long a gateway's heartbeat response may take. A gateway that missed a ban learns of it from
 * that response.
 */
const answerMs = 5_000
/** Faults that never separate a gateway from the leader of its set for long. */
const harmless: readonly FaultKind[] = ['changeUsers', 'moveSlots', 'clientReset']

interface Access {
  /**
   * When the ban was acknowledged; undefined while an unban is requested or done. No device of the
   * user may connect after that time.
   */
  bannedMs: number | undefined
  /** Like `bannedMs`, but only once every set has confirmed the ban. */
  lockedOutMs: number | undefined
  /** The time from which all of the user's devices may connect. */
  allowedMs: number | undefined
  changing: boolean
  kicked: boolean
}

/** Checks that bans and kicks affect the devices of their user, and no others. */
export class AccessWatch {
  readonly #world: SimContext
  readonly #users = new Map<string, Access>()
  /** The time from which every gateway has been able to reach its set's leader. */
  #reachableMs: number

  constructor(world: SimContext) {
    this.#world = world
    const calm = world.swarm.faults.every(({ kind }) => harmless.includes(kind))
    this.#reachableMs = calm ? 0 : Number.POSITIVE_INFINITY
  }

  /**
   * How long a banned user's connections may survive, counted from the ban or the end of all
   * faults.
   */
  get boundMs(): number {
    return this.#world.swarm.heartbeatMaxMs + answerMs
  }

  /** Users who are banned or may be. */
  get restricted(): string[] {
    return [...this.#users].flatMap(([uid, { allowedMs }]) =>
      allowedMs === undefined ? [uid] : []
    )
  }

  faultsEnded(): void {
    this.#reachableMs = Math.min(this.#reachableMs, this.#world.kernel.nowMs())
  }

  /**
   * Records the start of a kick, ban or unban.
   * @returns a function to call when it ends, or undefined if another change to the user is in
   *   progress.
   */
  begin(uid: string, change: UserChange): ((ok: boolean, isPartial?: boolean) => void) | undefined {
    const access = this.#of(uid)
    if (access.changing) return undefined
    access.changing = true
    if (change === 'kick') access.kicked = true
    else if (change === 'ban') access.allowedMs = undefined
    else Object.assign(access, { bannedMs: undefined, lockedOutMs: undefined })
    let ended = false
    return (ok, isPartial = false) => {
      if (ended) return
      ended = true
      access.changing = false
      this.#world.counted(`user_${change}_${ok ? 'done' : 'unknown'}`)
      const nowMs = this.#world.kernel.nowMs()
      this.#world.trace.tell(nowMs, uid, () => `${change} ${ok ? 'done' : 'got no response'}`)
      if (ok && change === 'ban') access.bannedMs = nowMs
      if (ok && change === 'ban' && !isPartial) access.lockedOutMs ??= nowMs
      if (ok && change === 'unban') access.allowedMs = nowMs
    }
  }

  /**
   * Checks that a device was allowed to connect.
   * @param sinceMs when the attempt began.
   */
  connected(uid: string, device: string, sinceMs: number): void {
    const { bannedMs } = this.#of(uid)
    if (bannedMs === undefined || sinceMs <= bannedMs) return
    const text = `${device} connects at ${sinceMs} although it was banned at ${bannedMs}`
    throw new SimFailure('bans', text)
  }

  /**
   * Checks that a BANNED refusal was justified.
   * @param sinceMs when the attempt began.
   */
  refused(uid: string, device: string, sinceMs: number): void {
    this.#world.marks.hit('banned user refused')
    const { allowedMs } = this.#of(uid)
    if (allowedMs === undefined || sinceMs <= allowedMs) return
    const text =
      `${device} is refused at ${sinceMs} although it has been allowed to connect since ` +
      `${allowedMs}`
    throw new SimFailure('bans', text)
  }

  /** Checks that a device was allowed to receive a message or an acknowledgement. */
  served(uid: string, device: string): void {
    const { bannedMs } = this.#of(uid)
    if (bannedMs === undefined) return
    const byMs = Math.max(bannedMs, this.#reachableMs) + this.boundMs
    if (this.#world.kernel.nowMs() <= byMs) return
    throw new SimFailure('bans', `${device} is served although it was banned at ${bannedMs}`)
  }

  /**
   * Checks that no set stores a message of a user after all have confirmed the user's ban.
   * @param sentMs when the application sent it.
   */
  stored(uid: string, device: string, sentMs: number): void {
    const { lockedOutMs } = this.#of(uid)
    if (lockedOutMs === undefined || sentMs <= lockedOutMs) return
    // The previous release sends no notices, and a set that is added later gets them in a while.
    const { mixed, faults } = this.#world.swarm
    if (mixed || faults.some(({ kind }) => kind === 'changeSets')) return
    const text = `a message of ${device} from ${sentMs} is stored despite a ban at ${lockedOutMs}`
    throw new SimFailure('lock-outs', text)
  }

  /** Checks that a kicked device's user was really kicked by an operator. */
  kicked(uid: string, device: string): void {
    if (!this.#of(uid).kicked)
      throw new SimFailure('kicks', `${device} is kicked without a request`)
    this.#world.marks.hit('user kicked')
  }

  #of(uid: string): Access {
    return getOrInsert(this.#users, uid, () => ({
      bannedMs: undefined,
      lockedOutMs: undefined,
      allowedMs: 0,
      changing: false,
      kicked: false
    }))
  }
}
