import type { GroupRequests } from '#conversation/groups/leader/group-requests.ts'
import type { Term } from '#conversation/term.ts'
import { isBehind } from '#kernel/leader/host.ts'
import { commit, eachPage, readPage } from '#kernel/leader/steps.ts'
import { idle, type Steps, type Task } from '#kernel/leader/tasks.ts'
import { slotRowKey } from '#kernel/state/rows/row-keys.ts'
import { messagesOf } from '#kernel/state/sessions/timelines.ts'
import { archiveCommands } from '../state/archive-commands.ts'
import { readScheduleKey, scheduleKey, schedulePrefix } from '../state/retention.ts'
import { retentionCommands } from '../state/retention-commands.ts'
import { retryMs } from '../state/schedule.ts'
import { expiryStep, nextTimerStep } from '../state/timer-steps.ts'
import { tombstoneKey } from '../state/tombstones.ts'
import { ArchiveProofs } from './archive-proofs.ts'
import { type ExpiryPlan, planExpiry } from './expiry-plan.ts'

/** A session in the schedule. */
interface Due {
  readonly dueMs: number
  readonly session: string
}

interface Step extends Due {
  readonly slot: number
  readonly slotEpoch: number
  readonly version: number
  readonly plan: ExpiryPlan
}

const pageBytes = 32 * 1024
const scheduleEnd = `${schedulePrefix.slice(0, -1)}0`
/** The maximum sessions per round. A round also ends once it has done one full step of work. */
const roundSessions = 128
/** The interval between schedule reads. Each read flushes all dirty rows, so it is expensive. */
const readEveryMs = 200
/** How long sessions continue without another read, which may delay other sessions by as much. */
const continueMs = 1_000
const noPlan: ExpiryPlan = {
  first: 0,
  outcome: 'deleted',
  pauseMs: retryMs,
  messages: 0,
  sizeBytes: 0
}

/**
 * Deletes expired messages of the sessions whose home is here. It works through the expiry
 * schedule, one round of bounded work at a time, and does nothing while no session is due.
 */
export class Expiry implements Task {
  readonly workKind = 'sweep'
  readonly #term: Term
  readonly #groups: GroupRequests
  readonly #proofs: ArchiveProofs
  /** No session is due before this time, apart from those in `#queue`. */
  #nextMs = 0
  #queue: Due[] = []
  #pausedUntilMs = 0
  /** When the schedule was last read. */
  #readAtMs = 0

  constructor(term: Term, groups: GroupRequests) {
    this.#term = term
    this.#groups = groups
    this.#proofs = new ArchiveProofs(term)
  }

  /** Records that an entry has added a session to the schedule. */
  scheduled(dueMs: number): void {
    this.#nextMs = Math.min(this.#nextMs, dueMs)
  }

  *run(): Steps {
    // A split may have cancelled a read or a round, whose sessions must be found again.
    this.#nextMs = 0
    for (;;) {
      const isDue = this.#isDue()
      if (isDue) yield* this.#queue.length > 0 ? this.#round() : this.#readSchedule()
      yield isDue || this.#queue.length > 0 ? 0 : idle()
    }
  }

  #isDue(): boolean {
    const { env, clock } = this.#term
    if (env.nowMs() < this.#pausedUntilMs) return false
    if (this.#queue.length === 0 && this.#nextMs > env.wallMs()) return false
    // Commands schedule by their entry's timestamp, so wait while our clock is far ahead.
    return !isBehind(this.#term) && clock.wallMs() > 0 && clock.aheadMs === 0
  }

  /**
   * Reads the sessions that are due. The read begins at `#nextMs`, because LevelDB would otherwise
   * iterate over all deleted rows before it.
   */
  *#readSchedule(): Steps {
    const { env, clock } = this.#term
    const range = { after: scheduleKey(this.#nextMs, ''), before: scheduleEnd, maxBytes: pageBytes }
    this.#nextMs = Number.POSITIVE_INFINITY
    const wallMs = clock.wallMs()
    // A row that is not due yet needs no checkpoint: its key says when to read again.
    const filter = (key: string): boolean => {
      const { dueMs } = readScheduleKey(key)
      if (dueMs > wallMs) this.scheduled(dueMs)
      return dueMs <= wallMs
    }
    const { rows, more } = yield* readPage(this.#term, { ...range, filter })
    const found = rows.map(([key]) => readScheduleKey(key))
    this.#queue = found.filter(({ dueMs }) => dueMs <= wallMs).reverse()
    const next = found[this.#queue.length] ?? (more ? found.at(-1) : undefined)
    if (next !== undefined) this.scheduled(next.dueMs)
    this.#readAtMs = env.nowMs()
    if (!more) this.#pausedUntilMs = env.nowMs() + readEveryMs
  }

  *#round(): Steps {
    const { machine, rows, clock } = this.#term
    const branches: Steps[] = []
    const moves: Step[] = []
    for (let count = 0, work = 0; work < 1 && count < roundSessions; count++) {
      const due = this.#queue.pop()
      if (due === undefined) break
      const step = this.#plan(due)
      const { slot, session, plan } = step
      work += workOf(plan)
      if (plan.first > 0 && plan.outcome === 'archived') moves.push(step)
      else branches.push(this.#expire(step))
      if (machine.ownership.state(rows, slot) !== 'owned') continue
      const atMs = clock.wallMs()
      const timer = nextTimerStep(machine, rows, machine.sessions.get(rows, slot, session), atMs)
      if (timer === undefined) continue
      work += workOf(timer)
      branches.push(this.#advanceTimer(step, atMs, timer.expired.length))
    }
    yield moves.length > 0 ? [...branches, this.#move(moves)] : branches
  }

  #plan(due: Due): Step {
    const { machine, rows, routes, clock } = this.#term
    const slot = routes.homeSlot(due.session)
    const step = { ...due, slot, slotEpoch: machine.ownership.slotEpoch(rows, slot) }
    if (machine.ownership.state(rows, slot) !== 'owned')
      return { ...step, version: 0, plan: noPlan }
    const row = machine.sessions.get(rows, slot, due.session)
    const { version } = machine.retention.ofSession(rows, row)
    return { ...step, version, plan: planExpiry(this.#term, row, clock.wallMs()) }
  }

  /** Deletes messages from the routers, but only after the archive confirms that it has them. */
  *#move(steps: readonly Step[]): Steps {
    const { machine, rows } = this.#term
    const ranges = steps.map(({ slot, session, plan }) => {
      return { session, from: machine.sessions.get(rows, slot, session).first, to: plan.first - 1 }
    })
    const { proven, pauseMs } = yield* this.#proofs.request(ranges)
    yield steps.map(before => {
      // Plan again, because the policy or the messages may have changed in the meantime.
      const step = this.#plan(before)
      const plan = { ...step.plan, first: Math.min(step.plan.first, before.plan.first) }
      const isProven = proven.has(step.session) && step.slotEpoch === before.slotEpoch
      return this.#expire({ ...step, plan: isProven ? plan : { ...noPlan, pauseMs } })
    })
  }

  /** Takes the next step of a session's timer. After a failure the session is still scheduled. */
  *#advanceTimer({ slot, slotEpoch, session }: Step, atMs: number, messages: number): Steps {
    const at = { slot, slotEpoch, session }
    const fields = { ...at, atMs, ...this.#groups.routing(at) }
    if (yield* commit(this.#term, retentionCommands.disappear, fields))
      this.#term.env.metrics.count('router_expired_messages_total', messages)
  }

  *#expire(step: Step): Steps {
    const { env, machine, rows } = this.#term
    if (!((yield* this.#expireSenders(step)) && (yield* this.#expireMessages(step)))) {
      // Retry by reading the schedule again, which still contains the session.
      this.scheduled(step.dueMs)
      this.#pausedUntilMs = env.nowMs() + retryMs
    } else if (step.plan.first > 0) {
      env.metrics.count('router_expired_messages_total', step.plan.messages)
      // A session that has more to delete queues behind the others, instead of awaiting a read. But
      // not for long: sessions that become due meanwhile are found only once the queue is empty.
      if (env.nowMs() >= this.#readAtMs + continueMs) return
      const { dueMs } = machine.retention.ofSession(rows, step)
      if (dueMs > 0 && dueMs <= env.wallMs()) this.#queue.unshift({ dueMs, session: step.session })
    }
  }

  /** Scans the session's deduplication rows, if they are due. @returns false after a failure. */
  *#expireSenders(step: Step): Steps<boolean> {
    const { env, limits, machine, rows } = this.#term
    const { slot, slotEpoch, session } = step
    const isHere = machine.ownership.refusal(rows, slot, slotEpoch) === undefined
    const dueMs = isHere ? machine.retention.ofSession(rows, step).sendersDueMs : 0
    if (dueMs === 0 || dueMs > env.wallMs()) return true
    const prefix = `${slotRowKey(slot, 'dedup', session)}/`
    return yield* eachPage(this.#term, prefix, pageBytes, (page, isLast) => {
      const senders = page.map(([key]) => key.slice(prefix.length))
      const { deduplicationMs } = limits.retention
      const fields = { slot, slotEpoch, session, senders, isLast, deduplicationMs }
      return commit(this.#term, retentionCommands.expireSenders, fields)
    })
  }

  /** @returns false after a failure. */
  *#expireMessages({ plan: { first, outcome, pauseMs }, ...step }: Step): Steps<boolean> {
    const routing = first === 0 ? { localMembers: 0, targetSets: [] } : this.#groups.routing(step)
    if (isBehind(this.#term)) return false
    if (first > 0 && outcome === 'archived' && !this.#keepTombstones(step, first)) return false
    const { deduplicationMs } = this.#term.limits.retention
    const fields = { ...step, ...routing, first, outcome, pauseMs, deduplicationMs }
    return yield* commit(this.#term, retentionCommands.expire, fields)
  }

  /**
   * Proposes to keep the tombstones of messages that are about to expire.
   * @returns false if the command cannot be proposed now.
   */
  #keepTombstones({ slot, slotEpoch, session }: Omit<Step, 'plan'>, first: number): boolean {
    const { machine, proposals, rows } = this.#term
    const row = machine.sessions.get(rows, slot, session)
    const msgids = [...messagesOf(rows, row, row.first, first - 1)]
      .filter(message => tombstoneKey(row, message) !== undefined)
      .map(({ msgid }) => msgid)
    const fields = { slot, slotEpoch, session, msgids }
    return msgids.length === 0 || proposals.propose(archiveCommands.keepTombstones, fields)
  }
}

/** The cost of a plan or a timer's step, where 1 is a full step. */
const workOf = ({ messages, sizeBytes }: Pick<ExpiryPlan, 'messages' | 'sizeBytes'>): number =>
  messages / expiryStep.messages + sizeBytes / expiryStep.sizeBytes
