/*
 * The soak answers one question: does a node stay the same size under a steady load? It runs in
 * equal rounds of a fault, a recovery, undisturbed load and a measurement, so that all measurements
 * see the same phase. docs/operate/chaos.md describes it for users.
 */

import { copyFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base/errors.ts'
import { pause } from '@ringset/base/wait.ts'
import { removeAtExit } from '@ringset/operations/launch/at-exit.ts'
import type { RunningCluster } from '@ringset/operations/launch/running-cluster.ts'
import { drillFolder, sweepFolders } from '#chaos/cluster/dead-drills.ts'
import { LogKeeper } from '#chaos/cluster/log-keeper.ts'
import { CpuMeter, isSaturated } from '#chaos/observe/cpu-usage.ts'
import type { Verdict } from '#chaos/report/checks/verdicts.ts'
import { EventReceiver } from '#traffic/features/event-receiver.ts'
import { type NodeSize, problemOf, type Series, seriesOf } from './growth.ts'
import {
  logBytes,
  measuredNodes,
  measureNodes,
  snapshotFile,
  soakFaults,
  startSoakCluster
} from './soak-cluster.ts'
import { type OperationCounts, SoakLoad } from './soak-load.ts'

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
  await sweepFolders()
  const directory = drillFolder()
  const cleanUp = removeAtExit(directory)
  const receiver = new EventReceiver()
  let cluster: RunningCluster | undefined
  let load: SoakLoad | undefined
  try {
    options.onProgress('starting three nodes')
    const onStarted = (started: RunningCluster): void => {
      cluster = started
    }
    cluster = await startSoakCluster(directory, await receiver.listen(directory), {
      signal,
      onStarted
    })
    load = new SoakLoad(cluster)
    await load.prepare()
    const report = await runRounds(cluster, load, options)
    if (reportDirectory) writeFileSync(join(reportDirectory, 'soak.json'), JSON.stringify(report))
    return report
  } catch (error) {
    throw signal.aborted ? new RingsetError('CANCELLED', 'the soak test was stopped') : error
  } finally {
    await load?.close()
    // Kill immediately, because paused processes cannot react to SIGTERM.
    await cluster?.stopAll({ timeoutMs: 0 })
    cluster?.close()
    receiver.close()
    if (cluster && reportDirectory) new LogKeeper(directory).keep(reportDirectory)
    cleanUp()
  }
}

async function runRounds(
  cluster: RunningCluster,
  load: SoakLoad,
  options: SoakOptions
): Promise<SoakReport> {
  const { durationMs, reportDirectory, signal, onProgress } = options
  const halfRoundMs = durationMs / rounds / 2
  const faults = Object.entries(soakFaults)
  const sizes: NodeSize[][] = []
  const quietLogBytes: number[] = []
  const cpu = new CpuMeter({ nodes: () => cluster.processes().map(({ pid }) => pid) })
  for (let round = 0; round < rounds; round++) {
    const [name, inject] = faults[round % faults.length]!
    onProgress(
      `round ${round + 1} of ${rounds}${round < warmUpRounds ? ' (warm-up)' : ''}: ${name}`
    )
    await cluster.waitReady({ signal })
    load.start()
    await Promise.all([inject(cluster), pause(halfRoundMs, signal)])
    const beforeBytes = logBytes(cluster)
    await pause(halfRoundMs, signal)
    signal.throwIfAborted()
    await load.pause()
    cpu.look()
    if (round < warmUpRounds) continue
    quietLogBytes.push(logBytes(cluster) - beforeBytes)
    sizes.push(await measureNodes(cluster, signal))
    for (const id of reportDirectory === undefined ? [] : measuredNodes) {
      const file = `${id}-${sizes.length === 1 ? 'first' : 'last'}.heapsnapshot`
      copyFileSync(snapshotFile(cluster, id), join(reportDirectory!, file))
    }
  }
  const nodes = Object.fromEntries(
    measuredNodes.map((id, i) => [id, seriesOf(sizes.map(all => all[i]!))])
  )
  const facts = { operations: load.counts, nodes, quietLogBytes }
  return judgeSoak(facts, { durationMs, wasSaturated: isSaturated(cpu.use()) })
}

type SoakFacts = Pick<SoakReport, 'operations' | 'nodes' | 'quietLogBytes'>

interface Conditions {
  readonly durationMs: number
  readonly wasSaturated: boolean
}

/** Gives the verdict. Only a finding that the conditions cannot explain fails the soak. */
export function judgeSoak(facts: SoakFacts, { durationMs, wasSaturated }: Conditions): SoakReport {
  const problems: string[] = []
  const undecided: string[] = []
  for (const [node, series] of Object.entries(facts.nodes)) {
    for (const one of series) {
      const problem = problemOf(one)
      if (problem === undefined) continue
      const mayBeBuffer = one.unit === 'bytes' && one.ceilingBytes === undefined
      if (!mayBeBuffer || durationMs >= conclusiveMs) problems.push(`${node}: ${problem}`)
      else undecided.push(`${node}: ${problem}; a soak of an hour shows whether it is a leak`)
    }
  }
  for (const problem of problemsOfLoad(facts)) {
    if (wasSaturated) undecided.push(`${problem}; the machine was saturated`)
    else problems.push(problem)
  }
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
