import { restMs } from '@ringset/base/collections/tick-list.ts'
import type { GroupRequests } from '#conversation/groups/leader/group-requests.ts'
import type { Term } from '#conversation/term.ts'
import { isBehind } from '#kernel/leader/host.ts'
import { isCommandError } from '#kernel/state/commands/command.ts'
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

/** The expiry state for one leader term. */
interface Progress {
  /** No session is due before this time, apart from those in `queue`. */
  nextMs: number
  queue: Due[]
  /** Reads and commands in progress. */
  open: number
  pausedUntilMs: number
  /** When the schedule was last read. */
  readAtMs: number
}

const pageBytes = 32 * 1024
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

const newProgress = (): Progress => ({
  nextMs: 0,
  queue: [],
  open: 0,
  pausedUntilMs: 0,
  readAtMs: 0
})

/**
 * Deletes expired messages of the sessions whose home is here. It works through the expiry
 * schedule, one round of bounded work at a time, and does nothing while no session is due.
 */
export class Expiry {
  readonly workKind = 'sweep'
  readonly #term: Term
  readonly #groups: GroupRequests
  readonly #proofs: ArchiveProofs
  readonly #progress = newProgress()

  constructor(term: Term, groups: GroupRequests) {
    this.#term = term
    this.#groups = groups
    this.#proofs = new ArchiveProofs(term)
  }

  /** Records that an entry has added a session to the schedule. */
  scheduled(dueMs: number): void {
    this.#progress.nextMs = Math.min(this.#progress.nextMs, dueMs)
  }

  tick(): number {
    this.#step()
    return this.#progress.open + this.#progress.queue.length > 0 ? 0 : restMs
  }

  #step(): void {
    const { env } = this.#term
    const progress = this.#progress
    if (progress.open > 0 || env.nowMs() < progress.pausedUntilMs) return
    if (progress.queue.length === 0 && progress.nextMs > env.wallMs()) return
    if (env.table().table === undefined || isBehind(this.#term)) return
    // Commands schedule by their entry's timestamp, so wait while our clock is far ahead.
    if (this.#term.clock.wallMs() === 0 || this.#term.clock.aheadMs > 0) return
    if (progress.queue.length > 0) this.#round(progress)
    else this.#readSchedule(progress)
  }

  /**
   * Reads the sessions that are due. The read begins at `nextMs`, because LevelDB would otherwise
   * iterate over all deleted rows before it.
   */
  #readSchedule(progress: Progress): void {
    const { env, readRows } = this.#term
    const after = scheduleKey(progress.nextMs, '')
    const before = `${schedulePrefix.slice(0, -1)}0`
    progress.nextMs = Number.POSITIVE_INFINITY
    progress.open++
    const wallMs = this.#term.clock.wallMs()
    // A row that is not due yet needs no checkpoint: its key says when to read again.
    const filter = (key: string): boolean => {
      const { dueMs } = readScheduleKey(key)
      if (dueMs > wallMs) progress.nextMs = Math.min(progress.nextMs, dueMs)
      return dueMs <= wallMs
    }
    readRows({ after, before, maxBytes: pageBytes, filter }, ({ rows, more }) => {
      progress.open--
      const found = rows.map(([key]) => readScheduleKey(key))
      progress.queue = found.filter(({ dueMs }) => dueMs <= wallMs).reverse()
      const next = found[progress.queue.length] ?? (more ? found.at(-1) : undefined)
      progress.nextMs = Math.min(progress.nextMs, next?.dueMs ?? progress.nextMs)
      progress.readAtMs = env.nowMs()
      if (!more) progress.pausedUntilMs = env.nowMs() + readEveryMs
    })
  }

  #round(progress: Progress): void {
    let work = 0
    const moves: Step[] = []
    for (let count = 0; work < 1 && count < roundSessions && progress.queue.length > 0; count++) {
      const step = this.#plan(progress.queue.pop()!)
      work += step.plan.messages / expiryStep.messages + step.plan.sizeBytes / expiryStep.sizeBytes
      if (step.plan.first > 0 && step.plan.outcome === 'archived') moves.push(step)
      else this.#propose(progress, step)
      work += this.#advanceTimer(progress, step)
    }
    if (moves.length > 0) this.#move(progress, moves)
  }

  /** Deletes messages from the routers, but only after the archive confirms that it has them. */
  #move(progress: Progress, steps: readonly Step[]): void {
    const { machine, rows } = this.#term
    const ranges = steps.map(({ slot, session, plan }) => {
      return { session, from: machine.sessions.get(rows, slot, session).first, to: plan.first - 1 }
    })
    progress.open++
    this.#proofs.request(ranges, (proven, pauseMs) => {
      progress.open--
      if (progress !== this.#progress) return
      for (const before of steps) {
        // Plan again, because the policy or the messages may have changed in the meantime.
        const step = this.#plan(before)
        const plan = { ...step.plan, first: Math.min(step.plan.first, before.plan.first) }
        const isProven = proven.has(step.session) && step.slotEpoch === before.slotEpoch
        this.#propose(progress, { ...step, plan: isProven ? plan : { ...noPlan, pauseMs } })
      }
    })
  }

  /**
   * Proposes to keep the tombstones of messages that are about to expire.
   * @returns false if the command cannot be proposed now.
   */
  #keepTombstones({ slot, slotEpoch, session }: Omit<Step, 'plan'>, first: number): boolean {
    const { machine, rows } = this.#term
    const row = machine.sessions.get(rows, slot, session)
    const msgids = [...messagesOf(rows, row, row.first, first - 1)]
      .filter(message => tombstoneKey(row, message) !== undefined)
      .map(({ msgid }) => msgid)
    if (msgids.length === 0) return true
    const writer = this.#term.proposals.open()
    if (writer === undefined) return false
    archiveCommands.keepTombstones.write(writer, { slot, slotEpoch, session, msgids })
    this.#term.proposals.own(() => {})
    return true
  }

  /**
   * Proposes the next step of a session's timer. After a failure the session is still in the
   * schedule.
   * @returns the work done, measured in full steps.
   */
  #advanceTimer(progress: Progress, { slot, slotEpoch, session }: Step): number {
    const { env, machine, rows } = this.#term
    if (machine.ownership.state(rows, slot) !== 'owned') return 0
    const atMs = this.#term.clock.wallMs()
    const step = nextTimerStep(machine, rows, machine.sessions.get(rows, slot, session), atMs)
    if (step === undefined) return 0
    const routing = this.#groups.routing(this.#term.routes, { slot, slotEpoch, session })
    const writer = this.#term.proposals.open()
    if (writer === undefined) return 0
    retentionCommands.disappear.write(writer, { slot, slotEpoch, session, atMs, ...routing })
    progress.open++
    this.#term.proposals.own(result => {
      progress.open--
      if (!isCommandError(result))
        env.metrics.count('router_expired_messages_total', step.expired.length)
    })
    env.flushIn(0)
    return step.messages / expiryStep.messages + step.sizeBytes / expiryStep.sizeBytes
  }

  #plan(due: Due): Step {
    const { machine, rows } = this.#term
    const slot = this.#term.routes.homeSlot(due.session)
    const step = { ...due, slot, slotEpoch: machine.ownership.slotEpoch(rows, slot) }
    if (machine.ownership.state(rows, slot) !== 'owned')
      return { ...step, version: 0, plan: noPlan }
    const row = machine.sessions.get(rows, slot, due.session)
    const { version } = machine.retention.ofSession(rows, row)
    return {
      ...step,
      version,
      plan: planExpiry(this.#term, row, this.#term.clock.wallMs())
    }
  }

  #propose(progress: Progress, step: Step): void {
    const { env, machine, rows } = this.#term
    const isHere = machine.ownership.refusal(rows, step.slot, step.slotEpoch) === undefined
    const dueMs = isHere ? machine.retention.ofSession(rows, step).sendersDueMs : 0
    if (dueMs > 0 && dueMs <= env.wallMs()) this.#expireSenders(progress, step, '')
    else this.#expireMessages(progress, step)
  }

  #expireMessages(progress: Progress, { plan, ...step }: Step): void {
    const { env } = this.#term
    const { first, outcome, pauseMs } = plan
    const routing =
      first === 0
        ? { localMembers: 0, targetSets: [] }
        : this.#groups.routing(this.#term.routes, step)
    const isReady =
      !isBehind(this.#term) &&
      (first === 0 || outcome !== 'archived' || this.#keepTombstones(step, first))
    const writer = isReady ? this.#term.proposals.open() : undefined
    if (writer === undefined) {
      this.#retry(progress, step)
      return
    }
    const { deduplicationMs } = this.#term.limits.retention
    retentionCommands.expire.write(writer, {
      ...step,
      ...routing,
      first,
      outcome,
      pauseMs,
      deduplicationMs
    })
    progress.open++
    this.#term.proposals.own(result => {
      progress.open--
      if (isCommandError(result)) this.#retry(progress, step)
      else if (first > 0) {
        env.metrics.count('router_expired_messages_total', plan.messages)
        this.#continueIfDue(progress, step)
      }
    })
    env.flushIn(0)
  }

  /** Queues a session that has more to delete behind the others, instead of awaiting a read. */
  #continueIfDue(progress: Progress, step: Omit<Step, 'plan'>): void {
    const { env, machine, rows } = this.#term
    // Sessions that become due meanwhile are found only once the queue is empty.
    if (env.nowMs() >= progress.readAtMs + continueMs) return
    const { dueMs } = machine.retention.ofSession(rows, step)
    if (dueMs > 0 && dueMs <= env.wallMs()) progress.queue.unshift({ dueMs, session: step.session })
  }

  /** Scans the session's deduplication rows, one page at a time. */
  #expireSenders(progress: Progress, step: Step, last: string): void {
    const { env, readRows } = this.#term
    const { slot, slotEpoch, session } = step
    const prefix = slotRowKey(slot, 'dedup', session)
    const range = { after: `${prefix}/${last}`, before: `${prefix}0`, maxBytes: pageBytes }
    progress.open++
    readRows(range, ({ rows, more }) => {
      const writer = progress === this.#progress ? this.#term.proposals.open() : undefined
      if (writer === undefined) {
        progress.open--
        this.#retry(progress, step)
        return
      }
      const senders = rows.map(([key]) => key.slice(prefix.length + 1))
      const { deduplicationMs } = this.#term.limits.retention
      const command = { slot, slotEpoch, session, senders, isLast: !more, deduplicationMs }
      retentionCommands.expireSenders.write(writer, command)
      this.#term.proposals.own(result => {
        progress.open--
        if (isCommandError(result) || progress !== this.#progress) this.#retry(progress, step)
        else if (more) this.#expireSenders(progress, step, senders.at(-1)!)
        else this.#expireMessages(progress, step)
      })
      env.flushIn(0)
    })
  }

  /** Retries a failed step by rereading the schedule, which still contains the session. */
  #retry(progress: Progress, { dueMs }: Due): void {
    progress.nextMs = Math.min(progress.nextMs, dueMs)
    progress.pausedUntilMs = this.#term.env.nowMs() + retryMs
  }
}
