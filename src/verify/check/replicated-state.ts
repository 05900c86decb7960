import { getOrInsert } from '@ringset/base/collections'
import { type Check, Findings, quote } from './findings.ts'
import { linearize, type Model, type Operation, type Stuck } from './linearizability.ts'
import type { SessionMessages } from './messages.ts'
import { type PresenceInput, preparePresence } from './presence.ts'
import { prepareSequence } from './sequence.ts'
import { type LatestRecord, prepareSessionLog, type SendRecord } from './session-log.ts'
import type { SequenceResult } from './values.ts'

/** Limits of the linearizability search. A step takes about a microsecond. */
export interface Budget {
  readonly stepsPerKey: number
  readonly stepsTotal: number
}

interface SessionRecords {
  readonly sends: SendRecord[]
  readonly reads: LatestRecord[]
}

/**
 * Checks the linearizability of the router's operations for each key: a history is linearizable if
 * each key's subhistory is (Herlihy and Wing).
 */
export class ReplicatedState {
  readonly #sessions = new Map<string, SessionRecords>()
  readonly #users = new Map<string, Operation<PresenceInput>[]>()
  readonly #sequences = new Map<string, Operation<SequenceResult>[]>()
  readonly #stepsPerKey: number
  #stepsLeft: number

  constructor(budget: Budget) {
    this.#stepsPerKey = budget.stepsPerKey
    this.#stepsLeft = budget.stepsTotal
  }

  /** Raises the limit for all keys together to at least `stepsTotal`. */
  allow(stepsTotal: number): void {
    this.#stepsLeft = Math.max(this.#stepsLeft, stepsTotal)
  }

  send(session: string, record: SendRecord): void {
    this.#session(session).sends.push(record)
  }

  latest(session: string, record: LatestRecord): void {
    this.#session(session).reads.push(record)
  }

  presence(uid: string, operation: Operation<PresenceInput>): void {
    getOrInsert(this.#users, uid, () => []).push(operation)
  }

  sequence(name: string, operation: Operation<SequenceResult>): void {
    getOrInsert(this.#sequences, name, () => []).push(operation)
  }

  sessionsCheck(messagesOf: (session: string) => SessionMessages): Check<'session-log'> {
    const findings = new Findings()
    for (const [session, { sends, reads }] of this.#sessions) {
      findings.judged += sends.length + reads.length
      const messages = messagesOf(session)
      const prepared = prepareSessionLog(sends, reads, messages.receivedAs(), messages)
      if ('refused' in prepared) findings.bad(() => `${quote(session)}: ${prepared.refused}`)
      else this.#search(findings, session, prepared.operations, prepared.model)
    }
    return findings.check('session-log', 'sends and reads of latest')
  }

  presenceCheck(): Check<'presence'> {
    const findings = new Findings()
    for (const [uid, operations] of this.#users) {
      findings.judged += operations.length
      const prepared = preparePresence(operations)
      this.#search(findings, uid, prepared.operations, prepared.model)
    }
    return findings.check('presence', 'presence operations')
  }

  sequencesCheck(): Check<'sequences'> {
    const findings = new Findings()
    for (const [name, operations] of this.#sequences) {
      findings.judged += operations.length
      const prepared = prepareSequence(operations)
      this.#search(findings, name, prepared.operations, prepared.model)
    }
    return findings.check('sequences', 'requests for sequence numbers')
  }

  #search<State, Input>(
    findings: Findings,
    key: string,
    operations: readonly Operation<Input>[],
    model: Model<State, Input>
  ): void {
    const search = linearize(operations, model, Math.min(this.#stepsPerKey, this.#stepsLeft))
    this.#stepsLeft -= search.steps
    if (search.result === 'violation') {
      findings.bad(() => `${quote(key)}: ${describe(search.stuck, operations, model)}`)
    } else if (search.result === 'unknown') {
      const size = `${operations.length} operations`
      findings.undecided(() => `${quote(key)}: stopped after ${search.steps} steps, ${size}`)
    }
  }

  #session(session: string): SessionRecords {
    return getOrInsert(this.#sessions, session, () => ({ sends: [], reads: [] }))
  }
}

function describe<State, Input>(
  stuck: Stuck,
  operations: readonly Operation<Input>[],
  model: Model<State, Input>
): string {
  const explanation = model.explain?.(operations)
  if (explanation !== undefined) return explanation
  const candidates = stuck.candidates.map(position => {
    const { call, return: end, input } = operations[position]!
    return `lines ${call}–${end} ${model.show(input)}`
  })
  const state = stuck.state === '' ? 'nothing' : stuck.state.replaceAll('\n', ' ')
  const progress = `at ${quote(state)} after ${stuck.linearized} of ${stuck.known}`
  return `${progress} none of these can be next: ${candidates.join(' · ')}`
}
