/*
 * Checks a recorded *history* against ringset's guarantees, in the manner of Jepsen. A history
 * lists in time order what clients invoked, how each operation ended, and what devices received
 * (docs/reference/history-format.md). This file pairs invocations with their completions, and feeds
 * the models that look for loss, duplicates, wrong order and results that are not linearizable.
 * Lines of the *nemesis*, which injects the faults, are skipped.
 *
 * An operation with an unknown outcome may take effect at any later time, or never. A search that
 * runs out of steps, or a history with nothing to check, gives `unknown` and never `pass`.
 */

import { Authority } from './authority.ts'
import type { Check } from './findings.ts'
import { Groups } from './groups/groups.ts'
import { HandlerRunsModel } from './handlers.ts'
import { type HistoryLine, invalidLine, nemesis } from './history.ts'
import { type HistoryRead, HistoryReads } from './history-reads.ts'
import { Inboxes } from './inboxes.ts'
import { Messages } from './messages.ts'
import {
  keyOf,
  type OperationName,
  Operations,
  operationNames,
  type Pending
} from './operations.ts'
import type { PresenceInput } from './presence.ts'
import { ReadStates, type StateRead } from './read-states.ts'
import { Recipients } from './recipients.ts'
import { ReplicatedState } from './replicated-state.ts'
import {
  type RegisterRequest,
  readEpoch,
  readExpiry,
  readHandlerRun,
  readHistoryPage,
  readHistoryRequest,
  readLatest,
  readLeader,
  readList,
  readListRequest,
  readLookup,
  readMember,
  readOwner,
  readReadRequest,
  readReadState,
  readReceive,
  readRegister,
  readSendRequest,
  readSendResult,
  readSequence,
  readUnfinished,
  readUnregister,
  readUnregisterResult,
  type UnregisterRequest
} from './values.ts'

/** The checks in the order of the report; docs/reference/history-format.md explains each one. */
export const judgeNames = [
  'loss',
  'duplicates',
  'order',
  'contiguity',
  'reassigned',
  'phantoms',
  'content',
  'recipients',
  'session-log',
  'reads',
  'read-state',
  'groups',
  'presence',
  'sequences',
  'handlers',
  'ownership',
  'epochs',
  'terms',
  'leaders'
] as const
export type JudgeName = (typeof judgeNames)[number]

export type Verdict = 'pass' | 'fail' | 'unknown'

export interface JudgeOptions {
  /** Checks to omit, if a workload does not record what they need. */
  readonly without?: readonly JudgeName[]
  /**
   * Maximum steps of the linearizability search for one key; above it, the result is `unknown`.
   * Default 2,000,000: a few seconds.
   */
  readonly stepsPerKey?: number
  /** Maximum steps for all keys. Default 20,000,000, or 8 per history line if that is more. */
  readonly stepsTotal?: number
}

export interface Judgement {
  /**
   * `fail` if any check failed; otherwise `unknown` if any check is undecided or nothing was
   * checked.
   */
  readonly verdict: Verdict
  readonly checks: readonly Check<JudgeName>[]
  readonly lines: number
  /** The number of lines that no check uses, by `f`. Nemesis lines are not counted. */
  readonly ignored: Readonly<Record<string, number>>
}

/** The number of violations that a check has found. */
export function violationsOf({ checks }: Judgement, name: string): number {
  return checks.find(check => check.name === name)?.violations ?? 0
}

/**
 * Checks a history in one pass.
 * @throws HISTORY_INVALID with the fact `line` (counted from 1) for a line with a wrong format.
 */
export function judge(lines: Iterable<HistoryLine>, options: JudgeOptions = {}): Judgement {
  const checker = new HistoryChecker(options)
  for (const line of lines) checker.take(line)
  return checker.judgement(options.without ?? [])
}

/** For a send: the number of its message within the session. */
type Request = number | HistoryRead | StateRead | RegisterRequest | UnregisterRequest | undefined

const ignoredNamesMax = 100
/** The default search budget per line. An operation needs two steps without backtracking. */
const stepsPerLine = 8
const operations: ReadonlySet<string> = new Set(operationNames)

/** Passes each line to the checks that use it. */
class HistoryChecker {
  readonly #messages = new Messages()
  readonly #recipients = new Recipients()
  readonly #inboxes = new Inboxes(this.#messages, this.#recipients)
  readonly #reads = new HistoryReads(this.#messages, this.#recipients)
  readonly #readStates = new ReadStates(this.#messages)
  readonly #groups = new Groups()
  readonly #handlers = new HandlerRunsModel()
  readonly #authority = new Authority()
  readonly #state: ReplicatedState
  /** Whether the step limit grows with the length of the history. */
  readonly #grows: boolean
  readonly #operations = new Operations<Request>()
  readonly #ignored = new Map<string, number>()
  #number = 0
  #time = 0

  constructor(options: JudgeOptions) {
    const { stepsPerKey = 2_000_000, stepsTotal } = options
    this.#grows = stepsTotal === undefined
    this.#state = new ReplicatedState({ stepsPerKey, stepsTotal: stepsTotal ?? 20_000_000 })
  }

  take(line: HistoryLine): void {
    this.#number++
    if (line.time < this.#time) throw invalidLine(this.#number, '`time` decreases')
    this.#time = line.time
    if (line.process === nemesis) return
    if (!operations.has(line.f)) this.#observe(line)
    else if (line.type === 'invoke') this.#invoke(line)
    else this.#end(line)
  }

  judgement(without: readonly JudgeName[]): Judgement {
    if (this.#grows) this.#state.allow(stepsPerLine * this.#number)
    for (const pending of this.#operations.unfinished()) this.#unknown(pending)
    const judges: Record<JudgeName, () => Check<JudgeName>> = {
      loss: () => this.#inboxes.loss(),
      duplicates: () => this.#inboxes.duplicates(),
      order: () => this.#inboxes.order(),
      contiguity: () => this.#inboxes.contiguity(),
      reassigned: () => this.#messages.reassigned(),
      phantoms: () => this.#messages.phantoms(),
      content: () => this.#messages.content(),
      recipients: () => this.#recipients.check(session => this.#inboxes.membersOf(session)),
      'session-log': () => this.#state.sessionsCheck(key => this.#messages.session(key)),
      reads: () => this.#reads.check(),
      'read-state': () => this.#readStates.check(),
      groups: () => this.#groups.check(),
      presence: () => this.#state.presenceCheck(),
      sequences: () => this.#state.sequencesCheck(),
      handlers: () => this.#handlers.check(),
      ownership: () => this.#authority.ownership(),
      epochs: () => this.#authority.epochs(),
      terms: () => this.#authority.terms(),
      leaders: () => this.#authority.leaders()
    }
    const checks = judgeNames.filter(name => !without.includes(name)).map(name => judges[name]())
    return {
      verdict: verdictOf(checks),
      checks,
      lines: this.#number,
      ignored: Object.fromEntries(this.#ignored)
    }
  }

  #observe(line: HistoryLine): void {
    const number = this.#number
    switch (line.f) {
      case 'receive': {
        const receive = readReceive(this.#ok(line), number)
        this.#inboxes.receive(receive, number)
        this.#reads.received(receive)
        break
      }
      case 'expiry': {
        const { session, msgid, first } = readExpiry(this.#ok(line), number)
        this.#messages.session(session).expired(msgid, first)
        this.#readStates.expired(session)
        break
      }
      case 'member':
        this.#inboxes.member(readMember(this.#ok(line), number))
        break
      case 'unfinished': {
        const { uid, device } = readUnfinished(this.#ok(line), number)
        this.#inboxes.unfinished(uid, device)
        this.#groups.unfinished(uid, device)
        break
      }
      case 'handler.run': {
        const { hasKey } = readHandlerRun(this.#ok(line), number)
        this.#handlers.ran(keyOf(line, number), line.process, hasKey, number)
        break
      }
      case 'owner':
        this.#authority.owner(readOwner(this.#ok(line), number), number)
        break
      case 'leader':
        this.#authority.leader(readLeader(this.#ok(line), number), line.process, number)
        break
      case 'epoch':
        this.#authority.epoch(readEpoch(this.#ok(line), number), line.process, number)
        break
      default:
        if (!this.#groups.take(line, number)) this.#ignore(line.f)
    }
  }

  #ignore(f: string): void {
    const name = this.#ignored.has(f) || this.#ignored.size < ignoredNamesMax ? f : 'other'
    this.#ignored.set(name, (this.#ignored.get(name) ?? 0) + 1)
  }

  #ok(line: HistoryLine): HistoryLine {
    if (line.type !== 'ok') throw invalidLine(this.#number, `${line.f} can only be \`ok\``)
    return line
  }

  #invoke(line: HistoryLine): void {
    this.#operations.invoke(line, this.#number, this.#request(line))
  }

  /** Registers an invocation with its model, and returns what is needed to check its result. */
  #request(line: HistoryLine): Request {
    const number = this.#number
    const key = keyOf(line, number)
    switch (line.f as OperationName) {
      case 'send': {
        const request = readSendRequest(line, number)
        this.#inboxes.device(request.uid, request.deviceId)
        return this.#messages.sent(key, request)
      }
      case 'history':
        return this.#reads.invoked(key, readHistoryRequest(line, number))
      case 'read':
        return this.#readStates.invokedRead(key, readReadRequest(line, number))
      case 'conversations':
        return this.#readStates.invokedList(key, readListRequest(line, number))
      case 'register':
        return readRegister(line, number)
      case 'unregister':
        return readUnregister(line, number)
      default:
        return undefined
    }
  }

  #end(line: HistoryLine): void {
    const pending = this.#operations.end(line, this.#number)
    if (line.type === 'info') this.#unknown(pending)
    else if (line.type === 'ok') this.#succeed(pending, line)
    else if (pending.f === 'send') {
      this.#messages.failed(pending.key, pending.request as number)
    }
  }

  #succeed(pending: Pending<Request>, line: HistoryLine): void {
    const number = this.#number
    const { call, key } = pending
    const times = { call, return: number }
    switch (pending.f) {
      case 'send': {
        const { msgid, duplicate } = readSendResult(line, number)
        const message = pending.request as number
        this.#messages.acked(key, message, msgid, number)
        this.#state.send(key, { ...times, message, msgid, duplicate })
        break
      }
      case 'latest':
        this.#state.latest(key, { ...times, msgid: readLatest(line, number).msgid })
        break
      case 'history':
        this.#reads.ended(
          key,
          pending.request as HistoryRead,
          readHistoryPage(line, number),
          number
        )
        break
      case 'read': {
        const state = readReadState(line, number)
        this.#readStates.endedRead(pending.request as StateRead, state, number)
        break
      }
      case 'conversations': {
        const { conversations } = readList(line, number)
        this.#readStates.endedList(pending.request as StateRead, conversations, number)
        break
      }
      case 'lookup': {
        const input: PresenceInput = { kind: 'lookup', ...readLookup(line, number) }
        this.#state.presence(key, { ...times, input })
        break
      }
      case 'register':
        this.#state.presence(key, { ...times, input: registerOf(pending) })
        break
      case 'unregister': {
        const { removed } = readUnregisterResult(line, number)
        this.#state.presence(key, { ...times, input: unregisterOf(pending, removed) })
        break
      }
      case 'sequence.next':
        this.#state.sequence(key, { ...times, input: readSequence(line, number) })
        break
    }
  }

  #unknown(pending: Pending<Request>): void {
    const { call, key } = pending
    const times = { call, return: Number.POSITIVE_INFINITY }
    if (pending.f === 'send') {
      const message = pending.request as number
      this.#state.send(key, { ...times, message, msgid: 0, duplicate: false })
    } else if (pending.f === 'register') {
      this.#state.presence(key, { ...times, input: registerOf(pending) })
    } else if (pending.f === 'unregister') {
      this.#state.presence(key, { ...times, input: unregisterOf(pending, false) })
    }
  }
}

function registerOf(pending: Pending<Request>): PresenceInput {
  return { kind: 'register', ...(pending.request as RegisterRequest) }
}

function unregisterOf(pending: Pending<Request>, removed: boolean): PresenceInput {
  return { kind: 'unregister', removed, ...(pending.request as UnregisterRequest) }
}

function verdictOf(checks: readonly Check[]): Verdict {
  if (checks.some(check => check.ok === false)) return 'fail'
  if (checks.some(check => check.ok === 'unknown')) return 'unknown'
  return checks.some(check => check.judged > 0) ? 'pass' : 'unknown'
}
