import type { Command } from 'commander'
import { counted, grouped } from '../../../src/base/counted.ts'
import { dataFolder } from '../../../src/config/data-folder.ts'
import { clusterStatus } from '../../../src/operations/control/cluster-status.ts'
import { openCluster } from '../../../src/operations/launch/launch.ts'
import { withRollLock } from '../../../src/operations/launch/launch-lock.ts'
import type { RunningCluster } from '../../../src/operations/launch/running-cluster.ts'
import { Probe, type Proof } from '../../../src/operations/roll/probe.ts'
import { Roll, type RolledNode } from '../../../src/operations/roll/roll.ts'
import { exitCodes } from '../../failure.ts'
import {
  type DataOptions,
  type JsonOptions,
  withData,
  withExample,
  withJson
} from '../../options.ts'
import { RollView } from '../../output/roll-view.ts'
import { upgradeLines } from '../../output/status-lines.ts'
import { clean, note, paint, print, printJson } from '../../output/terminal.ts'
import { StopSignals } from '../../stop-signals.ts'

interface RollCommandOptions extends DataOptions, JsonOptions {
  readonly sets?: readonly string[]
}

interface RollReport extends Omit<Proof, 'ok' | 'findings'> {
  readonly nodes: readonly RolledNode[]
  /** Not restarted because of Ctrl-C. */
  readonly left: readonly string[]
  readonly seconds: number
  /** Feature level of the cluster before the first restart, and after the last one. */
  readonly levelBefore: number
  readonly level: number
}

export function configureRoll(command: Command): void {
  command.option('--sets <ids...>', 'restart only the nodes of these sets (default: all nodes)')
  withExample(withJson(withData(command)), 'ringset roll', 'ringset roll --sets s1')
  command.action((options: RollCommandOptions) => run(options))
}

async function run(options: RollCommandOptions): Promise<void> {
  const cluster = openCluster(options.data)
  try {
    await withRollLock(dataFolder(options.data), () => roll(cluster, options))
  } finally {
    cluster.close()
  }
}

async function roll(cluster: RunningCluster, { sets, json }: RollCommandOptions): Promise<void> {
  const signals = new StopSignals()
  signals.stop.addEventListener('abort', () => view.stopping())
  // The second Ctrl-C exits immediately. The node that is being restarted may stay down.
  signals.hurry.addEventListener('abort', () => process.exit(exitCodes.refused))
  const view = new RollView()
  const nodes: RolledNode[] = []
  const work = new Roll(cluster, {
    sets,
    signal: signals.stop,
    onProgress: progress => view.show(progress, probe),
    onNode: node => nodes.push(node)
  })
  let probe: Probe | undefined
  const startMs = performance.now()
  try {
    await work.check()
    const levelBefore = (await cluster.control.sample()).table?.level ?? 0
    probe = await Probe.start(cluster)
    await work.run()
    view.judging()
    const { ok, findings, ...proof } = await probe.end()
    view.end()
    const seconds = Math.round(performance.now() - startMs) / 1_000
    const status = clusterStatus(await cluster.control.sample())
    const { level } = status
    const report: RollReport = { nodes, left: work.left, ...proof, seconds, levelBefore, level }
    if (json) printJson(report)
    else [...levelLines(report), ...upgradeLines(status), ...reportLines(report, ok)].forEach(print)
    for (const finding of findings) note(finding)
    if (!ok || work.left.length > 0) process.exitCode = exitCodes.refused
  } catch (error) {
    view.end()
    const far = `${nodes.length} of ${nodes.length + work.left.length} nodes were restarted`
    if (nodes.length > 0) note(`${far}, left: ${work.left.join(' ')}`)
    throw error
  } finally {
    await probe?.close()
    signals.release()
  }
}

function levelLines({ levelBefore, level }: RollReport): string[] {
  if (level <= levelBefore) return []
  return [`feature level raised from ${levelBefore} to ${level}: older versions no longer start`]
}

function reportLines(report: RollReport, ok: boolean): string[] {
  const { nodes, left, acked, lost, duplicated, errors, longestGapMs, seconds } = report
  const stopped = left.length === 0 ? '' : `, not restarted: ${clean(left.join(' '))}`
  const verdict = ok ? paint('no effect on users', 'green') : paint('users were affected', 'red')
  return [
    `${counted(nodes.length, 'node')} restarted in ${seconds.toFixed(1)} s${stopped}`,
    `${counted(acked, 'message')} acknowledged during the restarts: ${lost} lost, ${duplicated} duplicated, ${counted(errors, 'error')} reported to users, longest gap ${grouped(longestGapMs)} ms`,
    verdict
  ]
}
