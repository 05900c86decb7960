/*
 * Repairs this set's *copies* of sessions whose *home*, the set that numbers their messages, is
 * elsewhere. Channels normally feed the copies, but after a slot move some messages have gone to
 * another set. The state machine records a *gap* when a message arrives before its predecessor.
 * `SlotSettler` also asks for a *renewal*: a comparison with the home, although no gap is known. In
 * both cases the leader reads from the home with HISTORY_READ, and proposes the result as `fill`.
 *
 * Invariants:
 * - A pull starts right after the copy's newest message, so the copy never has a hole.
 * - Gaps are replicated, so a new leader resumes their pulls. Renewals are in memory, and end with
 *   the term.
 * - Pulls are limited in total and per home, so one dead set cannot block pulls from other sets.
 */

import { isGroup } from '@ringset/protocol'
import { encodeMessage } from '@ringset/protocol/content'
import type { PayloadOf } from '@ringset/protocol/packets'
import { channelCommands } from '#kernel/state/commands/channel-commands.ts'
import { isCommandError } from '#kernel/state/commands/command.ts'
import type { Gap } from '#kernel/state/sessions/gaps.ts'
import { call, propose } from '../steps.ts'
import { damagedRetryMs, type Job, type Steps } from '../tasks.ts'
import type { KernelTerm } from '../term.ts'

type Copy = Pick<Gap, 'slot' | 'session'>

/** A leader component that has asked for copies to be brought up to date with their home set. */
export interface RenewalCaller {
  /** Called when a requested copy is up to date, unless leadership was lost in the meantime. */
  renewed(): void
}

interface Renewal {
  /** The callers that are waiting for the copy, with one entry per request. */
  readonly callers: readonly RenewalCaller[]
}

interface Pull {
  readonly session: string
  readonly homeSet: string
  job?: Job
  /**
   * `Gap.renewal` and the pending `renew` calls at the time the request was sent. The response may
   * be too old for a renewal that was requested later.
   */
  readonly gapRenewal: number | undefined
  readonly renewal: Renewal | undefined
  state: 'requested' | 'filling' | 'resting'
}

/** Session copies being repaired. At the limit: the rest follows in the next tick. */
const pullsMax = 32
/** The maximum concurrent pulls per home set, so that one unresponsive set cannot starve others. */
const pullsPerHomeMax = 16
const restMs = 200
const pullMessages = 500

/** Schedules the pulls round-robin over the sessions, and retries those that fail. */
export class GapPuller {
  readonly #term: KernelTerm
  readonly #pulls = new Map<string, Pull>()
  /** Copies to bring up to date, whether they have a gap or not. */
  readonly #renewals = new Map<string, Renewal>()
  /** The round-robin queue of sessions to pull. A session moves to the back after each request. */
  readonly #queue = new Set<string>()

  constructor(term: KernelTerm) {
    this.#term = term
  }

  /** Brings a copy up to date with the state of its home set at the time of the call. */
  renew(session: string, caller: RenewalCaller): void {
    const callers = [...(this.#renewals.get(session)?.callers ?? []), caller]
    this.#renewals.set(session, { callers })
    this.#queue.add(session)
    // Cancel any in-flight pull, because the home set may answer it using an older table.
    const pull = this.#pulls.get(session)
    if (pull?.state !== 'requested') return
    pull.job?.cancel()
    this.#pulls.delete(session)
  }

  /** Cancels all requests of `caller`. */
  withdraw(caller: RenewalCaller): void {
    for (const [session, renewal] of this.#renewals) {
      const callers = renewal.callers.filter(other => other !== caller)
      if (callers.length === 0) this.#renewals.delete(session)
      else this.#renewals.set(session, { callers })
    }
  }

  /**
   * Begins the pulls that are due. It must run on every tick, because gaps arise in the state
   * machine, and users are waiting for the missing messages.
   */
  tick(): number {
    if (this.#gaps().size + this.#queue.size + this.#pulls.size > 0) this.#beginPulls()
    return 0
  }

  #beginPulls(): void {
    if (this.#term.env.table().table === undefined) return
    const places = this.#places()
    for (const session of this.#gaps().keys()) this.#queue.add(session)
    for (const session of this.#queue) {
      if (places.all >= pullsMax) return
      const copy = this.#wanted(session)
      if (copy === undefined) this.#queue.delete(session)
      else if (this.#pulls.has(session)) continue
      else if (this.#needsNoPull(copy)) this.#renewed(session)
      else this.#begin(copy, places)
    }
  }

  #gaps(): ReadonlyMap<string, Gap> {
    return this.#term.machine.gaps.all(this.#term.rows)
  }

  #wanted(session: string): Copy | undefined {
    const isWanted = this.#gaps().has(session) || this.#renewals.has(session)
    return isWanted ? { slot: this.#term.routes.homeSlot(session), session } : undefined
  }

  /**
   * Whether there is nothing to request: this set is the session's home, or the copy has neither a
   * gap nor a member in this set. A gap is pulled even without members, because it is replicated
   * state, which only an applied command such as `fill` can close.
   */
  #needsNoPull({ slot, session }: Copy): boolean {
    const { env, setId } = this.#term
    const owner = env.table().owner(slot)
    if (owner === undefined) return false
    if (owner.setId === setId) return true
    return !this.#gaps().has(session) && this.#term.routes.route(session).localMembers === 0
  }

  /** Counts the pulls in progress, for the limits. */
  #places(): Places {
    const places: Places = { all: 0, byHome: new Map() }
    for (const { state, homeSet } of this.#pulls.values()) {
      if (state !== 'resting') takePlace(places, homeSet)
    }
    return places
  }

  /**
   * Sends a request to the session's home set, if the limits allow it. An immediate failure also
   * counts against the limits of this tick.
   */
  #begin(copy: Copy, places: Places): void {
    const { env } = this.#term
    const { session, slot } = copy
    const owner = env.table().owner(slot)
    if (owner === undefined || (places.byHome.get(owner.setId) ?? 0) >= pullsPerHomeMax) return
    takePlace(places, owner.setId)
    this.#queue.delete(session)
    this.#queue.add(session)
    const pull: Pull = {
      session,
      homeSet: owner.setId,
      gapRenewal: this.#gaps().get(session)?.renewal,
      renewal: this.#renewals.get(session),
      state: 'requested'
    }
    this.#pulls.set(session, pull)
    pull.job = this.#term.tasks.start(this.#pull(pull, slot, owner.slotEpoch), {
      onDamage: () => (pull.job = this.#term.tasks.start(this.#rest(pull, damagedRetryMs)))
    })
  }

  *#rest(pull: Pull, pauseMs: number): Steps {
    pull.state = 'resting'
    yield pauseMs
    this.#pulls.delete(pull.session)
  }

  *#pull(pull: Pull, slot: number, slotEpoch: number): Steps {
    const { machine, rows, routes, rules } = this.#term
    const { session, homeSet } = pull
    const uid = routes.route(session).members[0] ?? ''
    const from = machine.sessions.get(rows, slot, session).latest + 1
    const staged = rules.bases.cursorOf({ slot, session })
    const range = { uid, session, from, limit: pullMessages, copy: false, staged }
    const page = yield* call(this.#term, homeSet, 'HISTORY_READ', range, { slot, slotEpoch })
    if (page === undefined || !(yield* this.#fill(pull, page))) yield* this.#rest(pull, restMs)
    else this.#pulls.delete(session)
  }

  /** @returns whether the session may be pulled again without a pause. */
  *#fill(
    pull: Pull,
    { session, messages, latest, base }: PayloadOf<'HISTORY_READ_OK'>
  ): Steps<boolean> {
    const { machine, rows, routes, proposals } = this.#term
    const wanted = this.#wanted(pull.session)
    if (session === pull.session && wanted !== undefined) this.#confirm(pull, wanted.slot, latest)
    const isCurrent = messages.length === 0 || (wanted !== undefined && this.#needsNoPull(wanted))
    if (isCurrent) this.#renewed(pull.session)
    if (session !== pull.session || wanted === undefined || isCurrent) return false
    const copy = { ...wanted, localMembers: routes.route(session).localMembers }
    // A *base* is the session's state before the oldest message that the home still stores. If it
    // is not logged, the messages after it leave a gap, and the pull is retried.
    if (base !== undefined) proposals.propose(channelCommands.pullBase, { ...copy, base })
    pull.state = 'filling'
    // If no member needs the copy, one message is enough: applying it closes the gap.
    const taken = copy.localMembers === 0 ? messages.slice(0, 1) : messages
    const fill = { ...copy, messages: taken.map(encodeMessage) }
    const result = yield* propose(this.#term, channelCommands.fill, fill)
    if (isCommandError(result) && result.error === 'OVERLOADED') return false
    if (isCommandError(result) && result.error === 'DATA_DAMAGED') {
      pull.state = 'resting'
      yield damagedRetryMs
      return false
    }
    // Compare with this response's `latest`, because a busy session never returns an empty page.
    const isComplete = machine.sessions.get(rows, copy.slot, session).latest >= latest
    if (isComplete && this.#renewals.get(session) === pull.renewal) this.#renewed(session)
    return true
  }

  /**
   * Logs the home's newest msgid if a group's gap cannot close without it: either the end of the
   * gap is unknown (`Gap.renewal` is above 0), or the home has lost the group (`latest` is 0).
   */
  #confirm({ session, gapRenewal: renewal }: Pull, slot: number, latest: number): void {
    if (renewal === undefined || !isGroup(session) || (renewal === 0 && latest > 0)) return
    this.#term.proposals.propose(channelCommands.gapRenewed, { slot, session, renewal, latest })
  }

  #renewed(session: string): void {
    const renewal = this.#renewals.get(session)
    this.#renewals.delete(session)
    for (const caller of renewal?.callers ?? []) caller.renewed()
  }
}

interface Places {
  all: number
  readonly byHome: Map<string, number>
}

function takePlace(places: Places, homeSet: string): void {
  places.all++
  places.byHome.set(homeSet, (places.byHome.get(homeSet) ?? 0) + 1)
}
