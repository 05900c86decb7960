import { p2pSession, parseSession, peerOf } from '@ringset/protocol'
import { EmptySlots, type PayloadOf } from '@ringset/protocol/packets'
import { isProduction, isSharedBot, lacksMajority } from '@ringset/routing-table'
import { nextVersion } from '#conversation/inbox/state/user-settings.ts'
import { noticeOf } from '#conversation/users/state/lock-out-commands.ts'
import type { CallKind } from '#kernel/leader/set-calls.ts'
import { callSlotOnce, commit, resultOf } from '#kernel/leader/steps.ts'
import type { Job, Steps } from '#kernel/leader/tasks.ts'
import type { Command, Constant } from '#kernel/state/commands/command.ts'
import type { UserRef } from '#kernel/state/sessions/sessions.ts'
import { erasureCommands } from '../state/erasure-commands.ts'
import { erasuresPerSlot } from '../state/erasures.ts'
import type { ErasureTerm } from './erasure-term.ts'

const retryMs = 200
const checkedSessions = 500

/** Whether a slot belongs to another set, which the table shows without a majority. */
export function isDown({ env, setId: ownSet }: ErasureTerm, slot: number): boolean {
  const { setId } = env.table().owner(slot)!
  return setId !== ownSet && lacksMajority(env.table().set(setId)!)
}

/**
 * The steps of one user's erasure. Each is retried until it succeeds. The progress is stored in the
 * user's slot, so that another leader or set can continue.
 */
export class ErasureRun {
  readonly user: UserRef
  /** The erasure's `beginsAtMs`, or 0 for the postponed part of a finished erasure. */
  readonly beginsAtMs: number
  /** The job that runs the steps. */
  job: Job | undefined
  /** The slot that must answer before the run can continue. */
  awaitedSlot: number | undefined
  readonly #term: ErasureTerm
  readonly #tryCharge: () => boolean

  /** @param tryCharge charges an attempt to the user's tenant, or returns false if it must wait. */
  constructor(term: ErasureTerm, user: UserRef, beginsAtMs: number, tryCharge: () => boolean) {
    this.#term = term
    this.user = user
    this.beginsAtMs = beginsAtMs
    this.#tryCharge = tryCharge
  }

  /** Erases everything, from the user's session at `position` on. */
  *eraseAll(position: number): Steps {
    const { env, machine, rows } = this.#term
    const { user, beginsAtMs } = this
    const { slot, uid } = user
    yield Math.max(beginsAtMs - env.wallMs(), 0)
    yield* this.#endIfObsolete()
    const unconfirmed = yield* this.#closeSets()
    for (const session of machine.users.sessions(rows, slot, uid, position)) {
      yield* this.#eraseSession(session, ++position)
    }
    // Also erase the sessions with blocked users, even where no conversation exists.
    for (const peer of machine.settings.privacy(rows, user).blocked) {
      yield* this.#eraseSession(p2pSession(uid, peer), position)
    }
    // There is no user-to-room index, so every slot in the cluster is queried.
    yield* this.#eraseRooms(this.#allSlots(), unconfirmed)
    yield* this.#awaitArchive()
    yield* this.#commit(erasureCommands.finishErasure, at => at)
  }

  /** Erases the user's messages in the conversations and rooms of slots that were postponed. */
  *erasePostponed(slots: readonly number[]): Steps {
    const { env, lockOutNotices, machine, rows } = this.#term
    const { slot, uid } = this.user
    yield 0
    const unconfirmed = yield* this.#closeSets()
    const postponed = new Set(this.#allSlots(slots))
    const sessions = lockOutNotices.isEnabled ? machine.users.sessions(rows, slot, uid) : []
    for (const session of sessions) {
      const homeSlot = env.table().slotOf(parseSession(session).routingKey)
      if (postponed.has(homeSlot) && !unconfirmed.has(homeSlot)) yield* this.#eraseSession(session)
      else yield
    }
    yield* this.#eraseRooms(this.#allSlots(slots), unconfirmed)
  }

  /**
   * Makes each set refuse further writes as the user, and waits for what it has already queued for
   * this set. Only then is the user's list of sessions complete.
   * @returns the slots of the sets that are down.
   */
  *#closeSets(): Steps<Set<number>> {
    const { barrier, env, lockOutNotices: notices, machine, rows } = this.#term
    const { user } = this
    const slots = new Set<number>()
    if (!notices.isEnabled) return slots
    const mayPostpone = this.#mayPostpone()
    function* close(setId: string): Steps<boolean | 'down'> {
      if (env.table().set(setId) === undefined) return true
      if (!(yield* notices.send(setId, [noticeOf(machine, rows, user)])))
        return mayPostpone && notices.isDown(setId) && 'down'
      return yield* barrier.ofSet(setId, user.uid)
    }
    for (const { id } of env.table().table!.sets) {
      const own = [...this.#allSlots()].filter(slot => env.table().owner(slot)!.setId === id)
      if (own.length === 0 && notices.isDown(id)) continue
      if ((yield* this.#step(() => close(id))) === 'down') for (const slot of own) slots.add(slot)
    }
    return slots
  }

  #mayPostpone(): boolean {
    const { machine, rows } = this.#term
    return machine.erasures.postponedIn(rows, this.user.slot).length < erasuresPerSlot
  }

  /** @param position the progress to store; omitted once the erasure has finished. */
  *#eraseSession(session: string, position?: number): Steps {
    const { env, machine, rows } = this.#term
    const { slot, uid } = this.user
    const id = parseSession(session)
    const homeSlot = env.table().slotOf(id.routingKey)
    let clearedTo = 0
    // Check the routers before the archive, because a message may be archived at any time.
    for (const sender of this.#sendersIn(peerOf(id, uid))) {
      for (const inArchive of [false, true]) {
        for (let from = 1; from > 0;) {
          const step = { uid: sender, session, from, inArchive }
          const answer = yield* this.#call(homeSlot, 'ERASE', step)
          from = answer.next
          clearedTo = Math.max(clearedTo, answer.latest)
        }
      }
    }
    // Reset the restriction in the other slot first. Once the user's own settings are reset,
    // nothing would show that the restriction is stale.
    const before = machine.settings.of(rows, this.user, session)?.version ?? 0
    const version = nextVersion(before, machine.eras.get(rows, slot))
    const otherSlot = env.table().slotOf(peerOf(id, uid) ?? id.routingKey)
    yield* this.#call(otherSlot, 'RESTRICT', { uid, session, version, blocked: false, clearedTo })
    const fields = { homeSlot, session, clearedTo }
    yield* position === undefined
      ? this.#commit(erasureCommands.eraseLateSettings, at => ({ ...at, ...fields }))
      : this.#commit(erasureCommands.eraseSettings, at => ({ ...at, ...fields, position }))
  }

  /** Whose messages to erase. What a shared bot has told a tenant's user is that tenant's data. */
  #sendersIn(peer: string | undefined): string[] {
    const { env, limits, machine, rows } = this.#term
    const { uid } = this.user
    const isShared = peer !== undefined && isSharedBot(env.table().table!, limits.sharedBots, peer)
    return isShared && machine.tenants.rulesOf(rows, uid).isErased ? [peer, uid] : [uid]
  }

  /**
   * Yields all slots, including those created by a split during the iteration.
   * @param among if specified, yields only the families of these slots, which may since have been
   *   split.
   */
  *#allSlots(among?: readonly number[]): Generator<number> {
    const { env } = this.#term
    const { slotCount } = env.table().table!
    const originals = among && new Set(among.map(slot => slot % slotCount))
    for (let slot = 0; env.table().owner(slot) !== undefined; slot++) {
      if (originals?.has(slot % slotCount) ?? true) yield slot
    }
  }

  /**
   * Erases the user's messages in the rooms of some slots. Most users have no message in any room,
   * so the slots of a set that is down are postponed.
   * @param unconfirmed slots that are postponed in any case: see `#closeSets`.
   */
  *#eraseRooms(all: Iterable<number>, unconfirmed: ReadonlySet<number>): Steps {
    const term = this.#term
    const { env, machine, rows } = term
    const { user } = this
    const mayPostpone = this.#mayPostpone()
    const slots: number[] = []
    const silentSets = new Set<string>()
    const setOf = (slot: number): string => env.table().owner(slot)!.setId
    const empty = new EmptySlots()
    function* ask(
      request: PayloadOf<'USER_ROOMS'>
    ): Steps<PayloadOf<'USER_ROOMS_OK'> | 'down' | false> {
      const answer = yield* callSlotOnce(term, request.slot, 'USER_ROOMS', request)
      // Postpone only after a failed request, because the table may be stale.
      return answer ?? (mayPostpone && isDown(term, request.slot) && 'down')
    }
    for (const slot of all) {
      if (unconfirmed.has(slot)) slots.push(slot)
      if (unconfirmed.has(slot) || empty.has(slot)) continue
      let after = ''
      do {
        const request = {
          uid: user.uid,
          slot,
          after,
          erases: true,
          scansAhead: empty.scansAhead(slot)
        }
        const answer = silentSets.has(setOf(slot)) ? 'down' : yield* this.#step(() => ask(request))
        if (answer === 'down') {
          silentSets.add(setOf(slot))
          slots.push(slot)
          break
        }
        empty.take(answer)
        after = answer.next
      } while (after !== '')
    }
    if (slots.length === 0 && !machine.erasures.isPostponed(rows, user)) return
    yield* this.#commit(erasureCommands.postponeRooms, at => ({ ...at, slots }))
  }

  /**
   * Waits until the archive has applied the recalls. A trial cluster applies them when it takes
   * over.
   */
  *#awaitArchive(): Steps {
    const { env, archive, machine, rows } = this.#term
    const { user } = this
    if (archive === undefined) return
    const all = [...machine.users.sessions(rows, user.slot, user.uid)]
    const erasedTo = (session: string): number =>
      machine.settings.of(rows, user, session)?.clearedTo ?? 0
    while (all.length > 0 && isProduction(env.table().table)) {
      const sessions = all.splice(0, checkedSessions)
      yield* this.#step(() =>
        resultOf<boolean | undefined>(done =>
          archive.newest(sessions, newest =>
            done(newest && sessions.every(id => newest.get(id)! >= erasedTo(id)))
          )
        )
      )
    }
  }

  *#call<K extends CallKind>(slot: number, kind: K, payload: PayloadOf<K>) {
    this.awaitedSlot = slot
    const answer = yield* this.#step(() => callSlotOnce(this.#term, slot, kind, payload))
    this.awaitedSlot = undefined
    return answer
  }

  /** Commits a command for the user's slot, in its epoch at the time of each attempt. */
  #commit<T>(
    command: Command<T>,
    fieldsOf: (at: UserRef & { slotEpoch: number; beginsAtMs: number }) => NoInfer<Constant<T>>
  ): Steps<unknown> {
    const { machine, rows } = this.#term
    const { user, beginsAtMs } = this
    return this.#step(() => {
      const slotEpoch = machine.ownership.slotEpoch(rows, user.slot)
      return commit(this.#term, command, fieldsOf({ ...user, slotEpoch, beginsAtMs }))
    })
  }

  /** Retries an attempt until it succeeds. */
  *#step<T>(attempt: () => Steps<T | false | undefined>): Steps<T> {
    for (; ; yield retryMs) {
      for (; ; yield 0) {
        yield* this.#endIfObsolete()
        if (this.#tryCharge()) break
      }
      const result = yield* attempt()
      yield* this.#endIfObsolete()
      if (result) return result
    }
  }

  /**
   * Does not return if the user's slot has left or the erasure has ended. Another attempt could
   * then erase messages that the user has sent since.
   */
  *#endIfObsolete(): Steps {
    const { machine, rows } = this.#term
    const isCurrent =
      machine.ownership.state(rows, this.user.slot) === 'owned' &&
      (machine.erasures.of(rows, this.user)?.beginsAtMs ?? 0) === this.beginsAtMs
    if (!isCurrent) yield () => this.job!.cancel()
  }
}
