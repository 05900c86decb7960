import { restMs } from '@ringset/base/collections/tick-list.ts'
import { noTenant } from '@ringset/limits'
import type { PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import { p2pSession, parseSession, peerOf } from '@ringset/protocol/session.ts'
import { EmptySlots } from '@ringset/protocol/work/empty-slots.ts'
import { isProduction } from '@ringset/routing-table/lineage.ts'
import { lacksMajority } from '@ringset/routing-table/table.ts'
import { sameTenant } from '@ringset/routing-table/tenants.ts'
import { nextVersion } from '#conversation/inbox/state/user-settings.ts'
import type { Proposals } from '#kernel/leader/proposals.ts'
import type { CallKind } from '#kernel/leader/set-calls.ts'
import type { FieldsOf } from '#kernel/state/commands/command.ts'
import { isCommandError } from '#kernel/state/commands/command.ts'
import type { UserRef } from '#kernel/state/sessions/sessions.ts'
import { erasureCommands } from '../state/erasure-commands.ts'
import { type Erasure, erasuresPerSlot } from '../state/erasures.ts'
import type { ErasureTerm } from './erasure-term.ts'

/** One attempt at a request or command. Calls `done` once, with undefined on failure. */
interface Step {
  (done: (result: object | undefined) => void): void
  /** The slot to which a request goes. */
  slot?: number
}
type Steps<T = void> = Generator<Step, T, unknown>
type Progress = 'eraseSettings' | 'postponeRooms' | 'finishErasure'

interface Run {
  readonly user: UserRef
  /**
   * The erasure's `beginsAtMs`, or 0 if the run only handles the postponed rooms of a finished
   * erasure.
   */
  readonly beginsAtMs: number
  readonly steps: Steps
  step: Step | undefined
  /** The time of the next attempt, or Infinity while an attempt is in progress. */
  dueAtMs: number
}

/** Maximum concurrent erasures per set. */
const runsMax = 16
/** Maximum number of erasures in progress, including those that wait for a set that is down. */
const allRunsMax = 256
const retryMs = 200
const slotsPerTick = 64
const checkedSessions = 500
/** The work charged to a tenant for one step, which may scan the rooms of many slots. */
const stepWorkBytes = 64 * 1024
/** The fraction of a tenant's work rate limit that its erasures may use. */
const tenantShare = 0.5

/**
 * Carries out the erasures of this set's users. Each step is retried until it succeeds. The
 * progress is stored in the user's slot, so that another leader or set can continue.
 */
export class Eraser {
  readonly workKind = 'sweep'
  readonly #host: ErasureTerm
  readonly #proposals: Proposals
  /** The erasures in progress, by uid. */
  readonly #runs = new Map<string, Run>()
  /** Slots that may contain an erasure for which no run has been started. */
  readonly #unexamined = new Set<number>()
  /** Slots in which an erasure has started or finished. They are examined first. */
  readonly #urgent = new Set<number>()
  /** For each slot, the ownership epoch in which it was found to have no erasures. */
  readonly #quietEpochs = new Map<number, number>()
  /** For each tenant, the earliest time at which its next erasure step may run. */
  readonly #nextStepsMs = new Map<string, number>()
  /** A key that changes when a slot arrives, so that the slots are examined again. */
  #ownershipKey = ''

  constructor(host: ErasureTerm, proposals: Proposals) {
    this.#host = host
    this.#proposals = proposals
  }

  examine(slot: number): void {
    this.#quietEpochs.delete(slot)
    this.#urgent.add(slot)
  }

  tick(): number {
    this.#work()
    return this.#runs.size + this.#urgent.size + this.#unexamined.size > 0 ? 0 : restMs
  }

  #work(): void {
    const { env } = this.#host
    this.#findSlots()
    this.#startRuns()
    const nowMs = env.nowMs()
    for (const run of this.#runs.values()) if (run.dueAtMs <= nowMs) this.#attempt(run)
  }

  #findSlots(): void {
    const { env, machine, rows, setId } = this.#host
    const view = env.table()
    const counts = (['owned', 'gone'] as const).map(state => machine.ownership.count(rows, state))
    const key = `${view.epoch} ${counts}`
    if (key === this.#ownershipKey) return
    this.#ownershipKey = key
    for (let slot = 0; view.owner(slot) !== undefined; slot++) {
      const owner = view.owner(slot)!
      const isQuiet = this.#quietEpochs.get(slot) === owner.slotEpoch
      if (owner.setId === setId && !isQuiet) this.#unexamined.add(slot)
    }
  }

  #startRuns(): void {
    for (const slot of [this.#urgent, this.#unexamined].flatMap(slots => firstOf(slots))) {
      this.#urgent.delete(slot)
      this.#unexamined.delete(slot)
      // Requeue the slot behind the others, which may belong to another tenant.
      if (!this.#startRunsOf(slot)) this.#unexamined.add(slot)
    }
  }

  /** Starts a slot's erasures. Returns false if any of them must wait for capacity. */
  #startRunsOf(slot: number): boolean {
    const { env, machine, rows } = this.#host
    if (machine.ownership.state(rows, slot) !== 'owned') return true
    const running = machine.erasures.ofSlot(rows, slot)
    const postponed = machine.erasures.postponedIn(rows, slot)
    if (running.length + postponed.length === 0) {
      this.#quietEpochs.set(slot, machine.ownership.slotEpoch(rows, slot))
    }
    for (const erasure of running) {
      const { uid, beginsAtMs } = erasure
      if (this.#runs.get(uid)?.beginsAtMs === beginsAtMs) continue
      if (!this.#hasPlaceFor(uid)) return false
      const user = { slot, uid }
      const dueAtMs = env.nowMs() + beginsAtMs - env.wallMs()
      const steps = this.#erase(user, erasure)
      this.#runs.set(uid, { user, beginsAtMs, steps, step: undefined, dueAtMs })
    }
    for (const { uid, slots } of postponed) {
      // Skip the user if all sets with the remaining rooms are down. When a set recovers, the table
      // changes and all slots are examined again.
      if (this.#runs.has(uid) || slots.every(other => this.#isDown(other))) continue
      if (!this.#hasPlaceFor(uid)) return false
      const user = { slot, uid }
      const steps = this.#eraseRooms(user, 0, this.#allSlots(slots))
      this.#runs.set(uid, { user, beginsAtMs: 0, steps, step: undefined, dueAtMs: 0 })
    }
    return true
  }

  /**
   * Whether an erasure may start for this user. Each tenant can always run one erasure, even if
   * other tenants have used all the capacity.
   */
  #hasPlaceFor(uid: string): boolean {
    const table = this.#host.env.table().table!
    const runs = [...this.#runs.values()]
    if (!runs.some(({ user }) => sameTenant(table, uid, user.uid))) return true
    if (runs.length >= allRunsMax) return false
    const active = runs.filter(({ step }) => step?.slot === undefined || !this.#isDown(step.slot))
    return active.length < runsMax
  }

  #isDown(slot: number): boolean {
    const view = this.#host.env.table()
    const { setId } = view.owner(slot)!
    return setId !== this.#host.setId && lacksMajority(view.set(setId)!)
  }

  #attempt(run: Run, result?: object): void {
    const { env, machine, rows } = this.#host
    const { slot, uid } = run.user
    const isCurrent =
      machine.ownership.state(rows, slot) === 'owned' &&
      (machine.erasures.of(rows, run.user)?.beginsAtMs ?? 0) === run.beginsAtMs
    if (isCurrent) run.step ??= run.steps.next(result).value ?? undefined
    if (!isCurrent || run.step === undefined) {
      this.#runs.delete(uid)
      this.examine(slot)
      return
    }
    run.dueAtMs = env.nowMs()
    if (!this.#tryChargeTenant(uid)) return
    run.dueAtMs = Number.POSITIVE_INFINITY
    run.step(outcome => {
      if (this.#runs.get(uid) !== run) return
      if (outcome === undefined) run.dueAtMs = env.nowMs() + retryMs
      else {
        run.step = undefined
        this.#attempt(run, outcome)
        env.flushIn(0)
      }
    })
  }

  /**
   * Charges a step to the user's tenant, or returns false if the step must wait. Steps run after
   * the original call has returned, so that call's limits do not throttle them. They bypass the
   * tenant's queue, because an erasure must finish however busy its tenant is.
   */
  #tryChargeTenant(uid: string): boolean {
    const { env } = this.#host
    const tenant = env.tenantWork?.tenantOf(uid) ?? noTenant
    if (tenant === noTenant) return true
    if (env.nowMs() < (this.#nextStepsMs.get(tenant) ?? 0)) return false
    env.tenantWork!.charge(tenant, stepWorkBytes)
    const rate = tenantShare * env.tenantWork!.rate
    if (rate > 0) this.#nextStepsMs.set(tenant, env.nowMs() + (1_000 * stepWorkBytes) / rate)
    return true
  }

  *#erase(user: UserRef, { beginsAtMs, position: first }: Erasure): Steps {
    const { machine, rows } = this.#host
    const { slot, uid } = user
    let position = first
    for (const session of machine.users.sessions(rows, slot, uid, first)) {
      yield* this.#eraseSession(user, session, { beginsAtMs, position: ++position })
    }
    // Also erase the sessions with blocked users, even where no conversation exists.
    for (const peer of machine.settings.privacy(rows, user).blocked) {
      yield* this.#eraseSession(user, p2pSession(uid, peer), { beginsAtMs, position })
    }
    // There is no user-to-room index, so every slot in the cluster is queried.
    yield* this.#eraseRooms(user, beginsAtMs, this.#allSlots())
    yield* this.#awaitArchive(user)
    yield this.#command('finishErasure', { ...user, beginsAtMs })
  }

  /**
   * Yields all slots, including those created by a split during the iteration.
   * @param among if specified, yields only the families of these slots, which may since have been
   *   split.
   */
  *#allSlots(among?: readonly number[]): Generator<number> {
    const { env } = this.#host
    const { slotCount } = env.table().table!
    const originals = among && new Set(among.map(slot => slot % slotCount))
    for (let slot = 0; env.table().owner(slot) !== undefined; slot++) {
      if (originals?.has(slot % slotCount) ?? true) yield slot
    }
  }

  /**
   * Erases the user's messages in the rooms of some slots. Most users have no message in any room,
   * so the slots of a set that is down are postponed.
   */
  *#eraseRooms(user: UserRef, beginsAtMs: number, all: Iterable<number>): Steps {
    const { env, machine, rows } = this.#host
    const { erasures } = machine
    const mayPostpone = erasures.postponedIn(rows, user.slot).length < erasuresPerSlot
    const slots: number[] = []
    const silentSets = new Set<string>()
    const setOf = (slot: number): string => env.table().owner(slot)!.setId
    const empty = new EmptySlots()
    for (const slot of all) {
      if (empty.has(slot)) continue
      if (silentSets.has(setOf(slot))) {
        slots.push(slot)
        continue
      }
      let after = ''
      do {
        const request = this.#request(slot, 'USER_ROOMS', {
          uid: user.uid,
          slot,
          after,
          erases: true,
          scansAhead: empty.scansAhead(slot)
        })
        const answer = (yield done =>
          request(result => {
            // Postpone only after a failed request, because the table may be stale.
            if (result || !mayPostpone || !this.#isDown(slot)) return done(result)
            silentSets.add(setOf(slot))
            slots.push(slot)
            done({ next: '' })
          })) as Pick<PayloadOf<'USER_ROOMS_OK'>, 'next' | 'scanned'>
        empty.take(answer)
        after = answer.next
      } while (after !== '')
    }
    if (slots.length === 0 && !erasures.isPostponed(rows, user)) return
    yield this.#command('postponeRooms', { ...user, beginsAtMs, slots })
  }

  /**
   * Waits until the archive has applied the recalls. A trial cluster applies them when it takes
   * over.
   */
  *#awaitArchive(user: UserRef): Steps {
    const { env, archive, machine, rows } = this.#host
    if (archive === undefined) return
    const all = [...machine.users.sessions(rows, user.slot, user.uid)]
    const erasedTo = (session: string): number =>
      machine.settings.of(rows, user, session)?.clearedTo ?? 0
    while (all.length > 0 && isProduction(env.table().table)) {
      const sessions = all.splice(0, checkedSessions)
      yield done =>
        archive.newest(sessions, newest =>
          done(newest && sessions.every(id => newest.get(id)! >= erasedTo(id)) ? {} : undefined)
        )
    }
  }

  *#eraseSession(user: UserRef, session: string, progress: Omit<Erasure, 'uid'>): Steps {
    const { env, machine, rows } = this.#host
    const { slot, uid } = user
    const id = parseSession(session)
    const homeSlot = env.table().slotOf(id.routingKey)
    let clearedTo = 0
    // Check the routers before the archive, because a message may be archived at any time.
    for (const inArchive of [false, true]) {
      for (let from = 1; from > 0;) {
        const answer = yield* this.#call(homeSlot, 'ERASE', { uid, session, from, inArchive })
        from = answer.next
        clearedTo = Math.max(clearedTo, answer.latest)
      }
    }
    // Reset the restriction in the other slot first. Once the user's own settings are reset,
    // nothing would show that the restriction is stale.
    const before = machine.settings.of(rows, user, session)?.version ?? 0
    const version = nextVersion(before, machine.eras.get(rows, slot))
    const otherSlot = env.table().slotOf(peerOf(id, uid) ?? id.routingKey)
    yield* this.#call(otherSlot, 'RESTRICT', { uid, session, version, blocked: false, clearedTo })
    yield this.#command('eraseSettings', { ...user, ...progress, homeSlot, session, clearedTo })
  }

  *#call<K extends CallKind>(
    slot: number,
    kind: K,
    payload: PayloadOf<K>
  ): Steps<PayloadOf<`${K}_OK`>> {
    return (yield Object.assign(this.#request(slot, kind, payload), {
      slot
    })) as PayloadOf<`${K}_OK`>
  }

  #request<K extends CallKind>(slot: number, kind: K, payload: PayloadOf<K>): Step {
    const { env, calls } = this.#host
    return done => {
      const { setId, slotEpoch } = env.table().owner(slot)!
      const call = calls.send(setId, kind, payload, { slot, slotEpoch }, result =>
        done(typeof result === 'string' ? undefined : result)
      )
      if (call === undefined) done(undefined)
    }
  }

  #command<K extends Progress>(
    name: K,
    fields: Omit<FieldsOf<(typeof erasureCommands)[K]>, 'slotEpoch'> & UserRef
  ): Step {
    const { machine, rows } = this.#host
    return done => {
      const writer = this.#proposals.open()
      if (writer === undefined) return done(undefined)
      const slotEpoch = machine.ownership.slotEpoch(rows, fields.slot)
      erasureCommands[name].write(writer, { ...fields, slotEpoch } as never)
      this.#proposals.own(result => done(isCommandError(result) ? undefined : (result as object)))
    }
  }
}

/** The slots that one tick examines. */
function firstOf(slots: ReadonlySet<number>): number[] {
  const first: number[] = []
  for (const slot of slots) if (first.push(slot) === slotsPerTick) break
  return first
}
