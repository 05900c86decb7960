import type { RoleEnv } from '@ringset/protocol'
import type { Route } from '@ringset/protocol/packets'
import type { Host } from '#conversation/host.ts'
import type { Term } from '#conversation/term.ts'

/** How many recent changes a follower keeps, and for how long. */
const recentMax = 1_024
const recentMs = 2_000
/** The maximum changes kept for sealed slots. The excess is dropped and recovered by heartbeats. */
const withheldMax = 4_096
/** The maximum deferred changes sent per turn, since a new leader has more urgent work. */
const duePerTurn = 32

/** What a change is about: a session, or a group as one member sees it. */
interface Subject {
  readonly session: string
  readonly uid?: string | undefined
}

export function keyOf({ session, uid }: Subject): string {
  return uid === undefined ? session : `${session}\n${uid}`
}

/** The last changes that a follower has applied. It outlives the term. */
export class RecentChanges<T> {
  readonly #env: RoleEnv
  #changes: { readonly change: T; readonly atMs: number }[] = []
  #next = 0

  constructor(env: RoleEnv) {
    this.#env = env
  }

  add(change: T): void {
    this.#changes[this.#next] = { change, atMs: this.#env.nowMs() }
    this.#next = (this.#next + 1) % recentMax
  }

  /** Removes all changes, and returns those that are still recent, oldest first. */
  take(): T[] {
    const sinceMs = this.#env.nowMs() - recentMs
    const all = [...this.#changes.splice(this.#next), ...this.#changes]
    this.#changes = []
    this.#next = 0
    return all.filter(({ atMs }) => atMs >= sinceMs).map(({ change }) => change)
  }
}

/**
 * Changes of sessions that devices may not have received, and that the leader sends later:
 *
 * - those that this replica applied as a follower shortly before it became the leader;
 * - those for users whose slot was sealed, if the move is aborted.
 */
export class UnsentChanges<T extends Subject> {
  readonly #term: Host
  readonly #recent: RecentChanges<T>
  /** The newest change of each session, grouped by sealed slot. */
  readonly #withheld = new Map<number, Map<string, T>>()
  #due: T[] = []

  constructor(term: Term, recent: RecentChanges<T>) {
    this.#term = term
    this.#recent = recent
    if (term.isLeading) this.#due = recent.take()
  }

  /** Keeps a change that this replica has applied as a follower. */
  keep(change: T): void {
    this.#recent.add(change)
  }

  /**
   * Returns the connections that should receive a change. Returns none if the user's slot is
   * sealed: the new set has already copied the slot, and a device must not see data that the new
   * set cannot serve.
   */
  routes(userSlot: number, uid: string, change: T): readonly Route[] {
    const { machine, rows } = this.#term
    const state = machine.ownership.state(rows, userSlot)
    if (state === 'owned') return machine.presence.routes(rows, userSlot, uid)
    if (state === 'sealed') this.withhold(userSlot, change)
    return []
  }

  /** Keeps a change for the users of a sealed slot, in case the move is aborted. */
  withhold(userSlot: number, change: T): void {
    const changes = this.#withheld.get(userSlot) ?? new Map<string, T>()
    if (changes.size < withheldMax) changes.set(keyOf(change), change)
    this.#withheld.set(userSlot, changes)
  }

  /** Keeps the unsent changes, because this replica may also be the next leader. */
  end(): void {
    for (const change of this.#due.splice(0)) this.keep(change)
  }

  /** Whether `takeDue` may return changes, now or later. */
  get isWaiting(): boolean {
    return this.#withheld.size + this.#due.length > 0
  }

  /** The changes to send in this turn, oldest first. */
  takeDue(): readonly T[] {
    const { env, machine, rows } = this.#term
    for (const [slot, changes] of this.#withheld) {
      const state = machine.ownership.state(rows, slot)
      if (state === 'owned') this.#due.push(...changes.values())
      if (state !== 'sealed') this.#withheld.delete(slot)
    }
    if (this.#due.length === 0) return this.#due
    if (this.#due.length > duePerTurn) env.flushIn(0)
    return this.#due.splice(0, duePerTurn)
  }
}
