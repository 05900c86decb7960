/*
 * The soak answers one question: does a node stay the same size under a steady load? It runs in
 * equal rounds of a fault, a recovery, undisturbed load and a measurement, so that all measurements
 * see the same phase. docs/operate/chaos.md describes it for users.
 */

import { copyFileSync, mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Prng, RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import { removeAtExit } from '@ringset/operations/launch'
import { compileTable } from '@ringset/routing-table/codec'
import type { Arena } from '#chaos/cluster/arena.ts'
import { withDedicatedCluster } from '#chaos/cluster/dedicated-cluster.ts'
import { LogKeeper } from '#chaos/cluster/log-keeper.ts'
import { entryUrls } from '#chaos/cluster/reach.ts'
import { linkDisturbances } from '#chaos/faults/disturbances.ts'
import { FaultInjector } from '#chaos/faults/fault-injector.ts'
import { LeasedFaults } from '#chaos/faults/leased-faults.ts'
import { CpuMeter, isSaturated } from '#chaos/observe/cpu-usage.ts'
import type { Verdict } from '#chaos/report/checks/verdicts.ts'
import type { ProcessAction, ScenarioFault } from '#chaos/scenario.ts'
import { Driver } from '#traffic/driver.ts'
import { Features } from '#traffic/features/features.ts'
import { HistoryRecorder } from '#traffic/history-recorder.ts'
import type { Ledger } from '#traffic/ledger.ts'
import { Workload } from '#traffic/workload.ts'
import { type NodeSize, problemOf, type Series, seriesOf } from './growth.ts'
import { installProbe, logBytes, measureNodes, snapshotFile } from './node-meter.ts'
import { measuredNodes, nodeIds, soakLayout, soakScenario, soakSettings } from './soak-scenario.ts'
import { Visits } from './visits.ts'

/** How often an operation has succeeded, and how often it has failed with each error. */
interface OperationCounts {
  readonly succeeded: number
  readonly failed: Readonly<Record<string, number>>
}

export interface SoakOptions {
  /** The duration of the load. Measurements take additional time. */
  readonly durationMs: number
  /** An existing folder for `soak.json`, the logs, and the first and last heap snapshots. */
  readonly reportDirectory?: string | undefined
  readonly signal: AbortSignal
  onProgress(text: string): void
}

export interface SoakReport {
  /** Whether the verdict is `pass`. */
  readonly ok: boolean
  readonly verdict: Verdict
  /** One sentence for each reason why the soak has failed. */
  readonly problems: readonly string[]
  /** Findings that a short soak or a saturated machine may explain. */
  readonly undecided: readonly string[]
  readonly operations: Readonly<Record<string, OperationCounts>>
  /** Each node's size measurements after the warm-up. */
  readonly nodes: Readonly<Record<string, readonly Series[]>>
  /** The bytes that all nodes logged in the undisturbed half of each round after the warm-up. */
  readonly quietLogBytes: readonly number[]
}

const warmUpRounds = 6
/** The number of measured rounds, chosen so that each fault occurs once in each third. */
const measuredRounds = 9
const rounds = warmUpRounds + measuredRounds
/** The minimum success rate. Faults cause failures, but a mostly failing load proves nothing. */
const leastSuccessShare = 0.8
/** After this long, each buffer has either filled or is listed with its ceiling. */
const conclusiveMs = 60 * 60_000

/**
 * Runs the soak on a temporary cluster, which is always deleted afterwards. Rejects with CANCELLED,
 * and with NODE_FAILED or TIMEOUT if a node stops or the cluster does not recover.
 */
export async function runSoak(options: SoakOptions): Promise<SoakReport> {
  const { reportDirectory, signal } = options
  const probeFolder = mkdtempSync(join(tmpdir(), 'ringset-soak-'))
  using _removal = removeAtExit(probeFolder)
  const cluster = {
    scenario: soakScenario,
    config: soakLayout(),
    settings: soakSettings,
    variables: installProbe(probeFolder),
    signal
  }
  try {
    options.onProgress('starting three nodes')
    const report = await withDedicatedCluster(cluster, async arena => {
      try {
        return await withLoad(arena, load => runRounds(arena, load, probeFolder, options))
      } finally {
        if (reportDirectory) new LogKeeper(arena.processes!.dataDirectory).keep(reportDirectory)
      }
    })
    if (reportDirectory) writeFileSync(join(reportDirectory, 'soak.json'), JSON.stringify(report))
    return report
  } catch (error) {
    throw signal.aborted ? new RingsetError('CANCELLED', 'the soak test was stopped') : error
  }
}

interface Load {
  readonly driver: Driver
  readonly ledger: Ledger
}

/** Runs the users of a drill and the visits during `work`. */
async function withLoad<T>(arena: Arena, work: (load: Load) => Promise<T>): Promise<T> {
  const { cluster, secret, token } = arena
  const history = new HistoryRecorder()
  const load = { driver: new Driver(), ledger: history.ledger }
  const table = compileTable(await cluster.control.any(node => node.table()))
  const shared = { ...load, config: cluster.config, plan: soakScenario.workload, table, token }
  const workload = new Workload({ ...shared, secret, history, seed: 1 })
  const features = new Features({
    ...shared,
    entries: await entryUrls(cluster),
    prefix: '',
    onName: () => {},
    invite: async uid => (await cluster.control.api.inviteAccount({ uid })).code,
    setOf: key => workload.setOf(key)
  })
  const visits = new Visits(arena)
  try {
    await Promise.all([workload.connect(), features.prepare(), visits.prepare()])
    workload.start()
    features.start()
    visits.start(load.driver, load.ledger)
    return await work(load)
  } finally {
    await Promise.all([workload.close(), features.close(), visits.close()])
  }
}

/** Injects a fault, and resolves when it has ended. */
async function inject(arena: Arena, fault: ScenarioFault, signal: AbortSignal): Promise<void> {
  const target = nodeIds.filter(id => fault.target === `node ${id}`)
  await using leased = new LeasedFaults(arena.cluster)
  const injector = new FaultInjector(arena.processes!, new Prng(1), leased, arena, signal)
  await (fault.do === 'cut'
    ? leased.do(linkDisturbances(fault, arena.cluster.config, target, nodeIds))
    : injector.do(fault, fault.do as ProcessAction, target))
  await pause(fault.seconds * 1_000, signal)
  if (!signal.aborted) await injector.undoAll()
}

async function runRounds(
  arena: Arena,
  { driver, ledger }: Load,
  probeFolder: string,
  { durationMs, reportDirectory, signal, onProgress }: SoakOptions
): Promise<SoakReport> {
  const cluster = arena.processes!
  const halfRoundMs = durationMs / rounds / 2
  const sizes: NodeSize[][] = []
  const quietLogBytes: number[] = []
  let wasSaturated = false
  const measure = async (beforeBytes: number): Promise<void> => {
    quietLogBytes.push(logBytes(cluster) - beforeBytes)
    sizes.push(await measureNodes(cluster, probeFolder, signal))
    for (const id of reportDirectory === undefined ? [] : measuredNodes) {
      const file = `${id}-${sizes.length === 1 ? 'first' : 'last'}.heapsnapshot`
      copyFileSync(snapshotFile(probeFolder, id), join(reportDirectory!, file))
    }
  }
  for (let round = 0; round < rounds; round++) {
    const fault = soakScenario.faults[round % soakScenario.faults.length]!
    const warmUp = round < warmUpRounds ? ' (warm-up)' : ''
    onProgress(`round ${round + 1} of ${rounds}${warmUp}: ${fault.do} ${fault.target}`)
    const cpu = new CpuMeter({ nodes: () => cluster.processes().map(({ pid }) => pid) })
    await Promise.all([inject(arena, fault, signal), pause(halfRoundMs, signal)])
    const beforeBytes = logBytes(cluster)
    await pause(halfRoundMs, signal)
    signal.throwIfAborted()
    await driver.pauseFor(async () => {
      wasSaturated ||= isSaturated(cpu.use())
      if (round >= warmUpRounds) await measure(beforeBytes)
      await cluster.waitReady({ signal })
    })
  }
  const nodes = Object.fromEntries(
    measuredNodes.map((id, i) => [id, seriesOf(sizes.map(all => all[i]!))])
  )
  const facts = { operations: countsOf(ledger), nodes, quietLogBytes }
  return judgeSoak(facts, { durationMs, wasSaturated })
}

function countsOf(ledger: Ledger): Record<string, OperationCounts> {
  // A former member's message must fail.
  const rows = ledger.rows().filter(({ kind }) => kind !== 'send as a former member')
  return Object.fromEntries(
    rows.map(({ kind, ok }) => [
      kind,
      { succeeded: ok, failed: Object.fromEntries(ledger.errorsOf([kind])) }
    ])
  )
}

type SoakFacts = Pick<SoakReport, 'operations' | 'nodes' | 'quietLogBytes'>

interface Conditions {
  readonly durationMs: number
  /** In any round. An average would hide a busy period, which looks like growth if it is late. */
  readonly wasSaturated: boolean
}

/** Gives the verdict. Only a finding that the conditions cannot explain fails the soak. */
export function judgeSoak(facts: SoakFacts, { durationMs, wasSaturated }: Conditions): SoakReport {
  const problems: string[] = []
  const undecided: string[] = []
  const addUnlessSaturated = (problem: string): void => {
    if (wasSaturated) undecided.push(`${problem}; the machine was saturated`)
    else problems.push(problem)
  }
  for (const [node, series] of Object.entries(facts.nodes)) {
    for (const one of series) {
      const problem = problemOf(one)
      if (problem === undefined) continue
      const mayBeBuffer = one.unit === 'bytes' && one.ceilingBytes === undefined
      // Slow requests overlap, and each has its connection, timers and listeners.
      if (one.unit === 'count') addUnlessSaturated(`${node}: ${problem}`)
      else if (!mayBeBuffer || durationMs >= conclusiveMs) problems.push(`${node}: ${problem}`)
      else undecided.push(`${node}: ${problem}; a soak of an hour shows whether it is a leak`)
    }
  }
  for (const problem of problemsOfLoad(facts)) addUnlessSaturated(problem)
  const verdict = problems.length > 0 ? 'fail' : undecided.length > 0 ? 'inconclusive' : 'pass'
  return { ok: verdict === 'pass', verdict, problems, undecided, ...facts }
}

function* problemsOfLoad({ operations, quietLogBytes }: SoakFacts): Generator<string> {
  // Fail only if the logs grew in every round, as they would with a line per request. A busy
  // machine can cause an election in some rounds.
  if (Math.min(...quietLogBytes) > 0) yield 'the logs grew in every round while there was no fault'
  for (const [name, { succeeded, failed }] of Object.entries(operations)) {
    const total = Object.values(failed).reduce((sum, count) => sum + count, succeeded)
    if (succeeded < leastSuccessShare * total)
      yield `${name}: only ${succeeded} of ${total} succeeded (${Object.keys(failed).join(', ')})`
  }
}
