import { restMs } from '@ringset/base/collections/tick-list.ts'
import { isBehind } from '#leader/admission.ts'
import type { SharedPorts } from '#leader/shared-ports.ts'
import { isCommandError } from '#state/commands/command.ts'
import { writeCommand } from '#state/commands.ts'
import { slotRowKey } from '#state/rows/row-keys.ts'
import { messagesOf } from '#state/sessions/timelines.ts'
import type { GroupRequests } from '../../groups/leader/group-requests.ts'
import { readScheduleKey, scheduleKey, schedulePrefix } from '../state/retention.ts'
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
interface Term {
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

const newTerm = (): Term => ({ nextMs: 0, queue: [], open: 0, pausedUntilMs: 0, readAtMs: 0 })

/**
 * Deletes expired messages of the sessions whose home is here. It works through the expiry
 * schedule, one round of bounded work at a time, and does nothing while no session is due.
 */
export class Expiry {
  readonly workKind = 'sweep'
  readonly #ports: SharedPorts
  readonly #groups: GroupRequests
  readonly #proofs: ArchiveProofs
  #term = newTerm()

  constructor(ports: SharedPorts, groups: GroupRequests) {
    this.#ports = ports
    this.#groups = groups
    this.#proofs = new ArchiveProofs(ports.parts)
  }

  onLeadership(): void {
    this.#term = newTerm()
  }

  /** Records that an entry has added a session to the schedule. */
  scheduled(dueMs: number): void {
    this.#term.nextMs = Math.min(this.#term.nextMs, dueMs)
  }

  tick(): number {
    this.#step()
    return this.#term.open + this.#term.queue.length > 0 ? 0 : restMs
  }

  #step(): void {
    const { env } = this.#ports.parts
    const term = this.#term
    if (term.open > 0 || env.nowMs() < term.pausedUntilMs) return
    if (term.queue.length === 0 && term.nextMs > env.wallMs()) return
    if (env.table().table === undefined || isBehind(this.#ports.parts)) return
    // Commands schedule by their entry's timestamp, so wait while our clock is far ahead.
    if (this.#ports.clock.wallMs() === 0 || this.#ports.clock.aheadMs > 0) return
    if (term.queue.length > 0) this.#round(term)
    else this.#readSchedule(term)
  }

  /**
   * Reads the sessions that are due. The read begins at `nextMs`, because LevelDB would otherwise
   * iterate over all deleted rows before it.
   */
  #readSchedule(term: Term): void {
    const { env, readRows } = this.#ports.parts
    const after = scheduleKey(term.nextMs, '')
    const before = `${schedulePrefix.slice(0, -1)}0`
    term.nextMs = Number.POSITIVE_INFINITY
    term.open++
    const wallMs = this.#ports.clock.wallMs()
    // A row that is not due yet needs no checkpoint: its key says when to read again.
    const filter = (key: string): boolean => {
      const { dueMs } = readScheduleKey(key)
      if (dueMs > wallMs) term.nextMs = Math.min(term.nextMs, dueMs)
      return dueMs <= wallMs
    }
    readRows({ after, before, maxBytes: pageBytes, filter }, ({ rows, more }) => {
      term.open--
      const found = rows.map(([key]) => readScheduleKey(key))
      term.queue = found.filter(({ dueMs }) => dueMs <= wallMs).reverse()
      const next = found[term.queue.length] ?? (more ? found.at(-1) : undefined)
      term.nextMs = Math.min(term.nextMs, next?.dueMs ?? term.nextMs)
      term.readAtMs = env.nowMs()
      if (!more) term.pausedUntilMs = env.nowMs() + readEveryMs
    })
  }

  #round(term: Term): void {
    let work = 0
    const moves: Step[] = []
    for (let count = 0; work < 1 && count < roundSessions && term.queue.length > 0; count++) {
      const step = this.#plan(term.queue.pop()!)
      work += step.plan.messages / expiryStep.messages + step.plan.sizeBytes / expiryStep.sizeBytes
      if (step.plan.first > 0 && step.plan.outcome === 'archived') moves.push(step)
      else this.#propose(term, step)
      work += this.#advanceTimer(term, step)
    }
    if (moves.length > 0) this.#move(term, moves)
  }

  /** Deletes messages from the routers, but only after the archive confirms that it has them. */
  #move(term: Term, steps: readonly Step[]): void {
    const { machine, rows } = this.#ports.parts
    const ranges = steps.map(({ slot, session, plan }) => {
      return { session, from: machine.sessions.get(rows, slot, session).first, to: plan.first - 1 }
    })
    term.open++
    this.#proofs.request(ranges, (proven, pauseMs) => {
      term.open--
      if (term !== this.#term) return
      for (const before of steps) {
        // Plan again, because the policy or the messages may have changed in the meantime.
        const step = this.#plan(before)
        const plan = { ...step.plan, first: Math.min(step.plan.first, before.plan.first) }
        const isProven = proven.has(step.session) && step.slotEpoch === before.slotEpoch
        this.#propose(term, { ...step, plan: isProven ? plan : { ...noPlan, pauseMs } })
      }
    })
  }

  /**
   * Proposes to keep the tombstones of messages that are about to expire.
   * @returns false if the command cannot be proposed now.
   */
  #keepTombstones({ slot, slotEpoch, session }: Omit<Step, 'plan'>, first: number): boolean {
    const { machine, rows } = this.#ports.parts
    const row = machine.sessions.get(rows, slot, session)
    const msgids = [...messagesOf(rows, row, row.first, first - 1)]
      .filter(message => tombstoneKey(row, message) !== undefined)
      .map(({ msgid }) => msgid)
    if (msgids.length === 0) return true
    const writer = this.#ports.proposals.open()
    if (writer === undefined) return false
    writeCommand(writer, 'keepTombstones', { slot, slotEpoch, session, msgids })
    this.#ports.proposals.own(() => {})
    return true
  }

  /**
   * Proposes the next step of a session's timer. After a failure the session is still in the
   * schedule.
   * @returns the work done, measured in full steps.
   */
  #advanceTimer(term: Term, { slot, slotEpoch, session }: Step): number {
    const { env, machine, rows } = this.#ports.parts
    if (machine.ownership.state(rows, slot) !== 'owned') return 0
    const atMs = this.#ports.clock.wallMs()
    const step = nextTimerStep(machine, rows, machine.sessions.get(rows, slot, session), atMs)
    if (step === undefined) return 0
    const routing = this.#groups.routing(this.#ports.routes, { slot, slotEpoch, session })
    const writer = this.#ports.proposals.open()
    if (writer === undefined) return 0
    writeCommand(writer, 'disappear', { slot, slotEpoch, session, atMs, ...routing })
    term.open++
    this.#ports.proposals.own(result => {
      term.open--
      if (!isCommandError(result))
        env.metrics.count('router_expired_messages_total', step.expired.length)
    })
    env.flushIn(0)
    return step.messages / expiryStep.messages + step.sizeBytes / expiryStep.sizeBytes
  }

  #plan(due: Due): Step {
    const { machine, rows } = this.#ports.parts
    const slot = this.#ports.routes.homeSlot(due.session)
    const step = { ...due, slot, slotEpoch: machine.ownership.slotEpoch(rows, slot) }
    if (machine.ownership.state(rows, slot) !== 'owned')
      return { ...step, version: 0, plan: noPlan }
    const row = machine.sessions.get(rows, slot, due.session)
    const { version } = machine.retention.ofSession(rows, row)
    return {
      ...step,
      version,
      plan: planExpiry(this.#ports.parts, row, this.#ports.clock.wallMs())
    }
  }

  #propose(term: Term, step: Step): void {
    const { env, machine, rows } = this.#ports.parts
    const isHere = machine.ownership.refusal(rows, step.slot, step.slotEpoch) === undefined
    const dueMs = isHere ? machine.retention.ofSession(rows, step).sendersDueMs : 0
    if (dueMs > 0 && dueMs <= env.wallMs()) this.#expireSenders(term, step, '')
    else this.#expireMessages(term, step)
  }

  #expireMessages(term: Term, { plan, ...step }: Step): void {
    const { env } = this.#ports.parts
    const { first, outcome, pauseMs } = plan
    const routing =
      first === 0
        ? { localMembers: 0, targetSets: [] }
        : this.#groups.routing(this.#ports.routes, step)
    const isReady =
      !isBehind(this.#ports.parts) &&
      (first === 0 || outcome !== 'archived' || this.#keepTombstones(step, first))
    const writer = isReady ? this.#ports.proposals.open() : undefined
    if (writer === undefined) {
      this.#retry(term, step)
      return
    }
    const { deduplicationMs } = this.#ports.limits.retention
    writeCommand(writer, 'expire', {
      ...step,
      ...routing,
      first,
      outcome,
      pauseMs,
      deduplicationMs
    })
    term.open++
    this.#ports.proposals.own(result => {
      term.open--
      if (isCommandError(result)) this.#retry(term, step)
      else if (first > 0) {
        env.metrics.count('router_expired_messages_total', plan.messages)
        this.#continueIfDue(term, step)
      }
    })
    env.flushIn(0)
  }

  /** Queues a session that has more to delete behind the others, instead of awaiting a read. */
  #continueIfDue(term: Term, step: Omit<Step, 'plan'>): void {
    const { env, machine, rows } = this.#ports.parts
    // Sessions that become due meanwhile are found only once the queue is empty.
    if (env.nowMs() >= term.readAtMs + continueMs) return
    const { dueMs } = machine.retention.ofSession(rows, step)
    if (dueMs > 0 && dueMs <= env.wallMs()) term.queue.unshift({ dueMs, session: step.session })
  }

  /** Scans the session's deduplication rows, one page at a time. */
  #expireSenders(term: Term, step: Step, last: string): void {
    const { env, readRows } = this.#ports.parts
    const { slot, slotEpoch, session } = step
    const prefix = slotRowKey(slot, 'dedup', session)
    const range = { after: `${prefix}/${last}`, before: `${prefix}0`, maxBytes: pageBytes }
    term.open++
    readRows(range, ({ rows, more }) => {
      const writer = term === this.#term ? this.#ports.proposals.open() : undefined
      if (writer === undefined) {
        term.open--
        this.#retry(term, step)
        return
      }
      const senders = rows.map(([key]) => key.slice(prefix.length + 1))
      const { deduplicationMs } = this.#ports.limits.retention
      const command = { slot, slotEpoch, session, senders, isLast: !more, deduplicationMs }
      writeCommand(writer, 'expireSenders', command)
      this.#ports.proposals.own(result => {
        term.open--
        if (isCommandError(result) || term !== this.#term) this.#retry(term, step)
        else if (more) this.#expireSenders(term, step, senders.at(-1)!)
        else this.#expireMessages(term, step)
      })
      env.flushIn(0)
    })
  }

  /** Retries a failed step by rereading the schedule, which still contains the session. */
  #retry(term: Term, { dueMs }: Due): void {
    term.nextMs = Math.min(term.nextMs, dueMs)
    term.pausedUntilMs = this.#ports.parts.env.nowMs() + retryMs
  }
}
