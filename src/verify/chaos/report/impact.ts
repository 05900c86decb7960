import { counted, grouped } from '@ringset/base'
import {
  type MessageSample,
  type OperationSample,
  operationNames
} from '../../traffic/message-sample.ts'
import { isDisturbed } from './checks/user-checks.ts'
import { duration } from './page/report-html.ts'
import { type FaultRecord, type Percentiles, percentiles } from './recovery.ts'
import { examplesMax, isTemporary, type ReportCheck, type RunFacts } from './report-checks.ts'

/** Latencies and errors of a group of operations. The percentiles cover only the successes. */
interface Outcomes extends Percentiles {
  /** Error code → number of operations. */
  readonly errors: Readonly<Record<string, number>>
}

/** The operations of one kind that began during a fault. */
export interface ImpactRow {
  readonly operation: OperationSample['name']
  /** Operations that depended on a faulted set or entry point. */
  readonly affected: Outcomes
  readonly unaffected: Outcomes
}

const throughEntry: readonly OperationSample['name'][] = ['sign in', 'share a file']

export function impactRows(facts: RunFacts): ImpactRow[] {
  const { faults, endMs } = facts
  const during = operationsOf(facts).filter(({ atMs }) =>
    faults.some(fault => fault.atMs <= atMs && atMs < (fault.repairedMs || endMs))
  )
  const isAffected = (operation: OperationSample): boolean =>
    faultsFor(operation, facts).some(
      fault =>
        fault.atMs <= operation.atMs + operation.ms && operation.atMs < (fault.repairedMs || endMs)
    )
  return operationNames.flatMap(operation => {
    const own = during.filter(({ name }) => name === operation)
    if (own.length === 0) return []
    const unaffected = outcomesOf(own.filter(operation => !isAffected(operation)))
    return { operation, affected: outcomesOf(own.filter(isAffected)), unaffected }
  })
}

export const impactColumns = ['during faults', 'unaffected users', 'affected users']

/** Returns a row's cells, in the order of `impactColumns`. */
export function impactCells({ operation, affected, unaffected }: ImpactRow): string[] {
  const texts = [unaffected, affected].map(({ count, p99Ms, errors }) => {
    const failed = Object.entries(errors).map(([code, times]) => `${grouped(times)} ${code}`)
    const done = count === 0 ? [] : [`${grouped(count)} ok, p99 ${duration(p99Ms)}`]
    return [...done, ...failed].join('; ') || '–'
  })
  return [operation, ...texts]
}

/** The checks `features`, `sink` and `cleanup`, where the drill has data for them. */
export function featureChecks(facts: RunFacts): ReportCheck[] {
  const { features, attempts = [], sinkBacklog, notRemoved } = facts
  const isUsed = features !== undefined && attempts.length + features.failed.length > 0
  return [
    ...(isUsed ? [worked(facts, features)] : []),
    ...listed('sink', sinkBacklog, ['the sinks have the events of the load', 'events are missing']),
    ...listed('cleanup', notRemoved, [
      'the test users were erased, and their groups dissolved',
      'test users remain: run ringset chaos undo'
    ])
  ]
}

function listed(
  name: string,
  problems: readonly string[] | undefined,
  [passed, failed]: readonly [string, string]
): ReportCheck[] {
  if (problems === undefined) return []
  const ok = problems.length === 0
  const examples = problems.slice(0, examplesMax)
  return [{ name, ok, detail: ok ? passed : failed, examples, timeLimit: true }]
}

/** Checks that operations failed only around a fault in one of their dependencies. */
function worked(
  facts: RunFacts,
  { wrong, failed, omitted }: NonNullable<RunFacts['features']>
): ReportCheck {
  const { attempts = [], electionMinMs, startMs } = facts
  const unexplained = attempts.flatMap(attempt => {
    const { name, sets, atMs, ms, error } = attempt
    if (error === undefined) return []
    const near = faultsFor(attempt, facts)
    if ([atMs, atMs + ms].some(oneMs => isDisturbed(near, oneMs, electionMinMs))) return []
    const when = `at ${((atMs - startMs) / 1_000).toFixed(1)} s`
    return {
      what: `${name} in ${[...new Set(sets)].join(', ')} ${when}, without a fault there`,
      error
    }
  })
  const errors = [...failed, ...unexplained]
  const problems = [...wrong, ...errors.map(({ what, error }) => `could not ${what}: ${error}`)]
  const tried = operationNames.filter(name => attempts.some(attempt => attempt.name === name))
  const texts = [
    `${counted(attempts.length, 'operation')} (${tried.join(', ')})`,
    counted(problems.length, 'problem'),
    ...omitted.map(text => `not tested: ${text}`)
  ]
  return {
    name: 'features',
    ok: problems.length === 0,
    detail: texts.join('; '),
    examples: problems.slice(0, examplesMax),
    timeLimit: wrong.length === 0 && errors.every(({ error }) => isTemporary(error))
  }
}

/**
 * The faults in the operation's dependencies. A slot move lists no nodes and may affect any set.
 */
function faultsFor(
  { name, sets }: OperationSample,
  { faults, entryNodes = [] }: RunFacts
): FaultRecord[] {
  return faults.filter(({ action, nodes, sets: hit }) => {
    if (nodes.length === 0 || hit.some(set => sets.includes(set))) return true
    if (action === 'isolate' || !throughEntry.includes(name)) return false
    return nodes.some(node => entryNodes.includes(node))
  })
}

function operationsOf(facts: RunFacts): OperationSample[] {
  const { samples, reads = [], attempts = [], receiver, endMs } = facts
  const stages = (message: MessageSample): OperationSample[] => {
    const { dueMs: atMs, ackedMs, deliveredMs, senderSet, homeSet, receiverSet } = message
    const sets = [senderSet, homeSet, receiverSet]
    const stage = (name: OperationSample['name'], doneMs: number): OperationSample => {
      return {
        name,
        sets,
        atMs,
        ms: (doneMs || endMs) - atMs,
        error: doneMs ? undefined : 'failed'
      }
    }
    const sent = stage('send to a user', ackedMs)
    if (ackedMs === 0) return [sent]
    const event = receiver ? [stage('event at the sink', receiver.arrivalMs(message))] : []
    return [sent, stage('receive from a user', deliveredMs), ...event]
  }
  const pages = reads.map(
    ({ set, ...rest }): OperationSample => ({ name: 'read history', sets: [set], ...rest })
  )
  return [...samples.flatMap(stages), ...pages, ...attempts]
}

function outcomesOf(samples: readonly OperationSample[]): Outcomes {
  const errors: Record<string, number> = {}
  for (const { error } of samples) if (error !== undefined) errors[error] = (errors[error] ?? 0) + 1
  const done = samples.filter(({ error }) => error === undefined)
  return { ...percentiles(done.map(({ ms }) => ms)), errors }
}
