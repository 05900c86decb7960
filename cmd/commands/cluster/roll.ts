import { counted, grouped } from '@ringset/core/base/counted.ts'
import { RingsetError } from '@ringset/core/base/errors.ts'
import { isLaunched, openCluster } from '@ringset/operations/launch/launch.ts'
import { withRollLock } from '@ringset/operations/launch/launch-lock.ts'
import type { RunningCluster } from '@ringset/operations/launch/running-cluster.ts'
import { restartTimeoutMs } from '@ringset/operations/roll/restarts.ts'
import { Roll, type RolledNode, rolledCluster } from '@ringset/operations/roll/roll.ts'
import { dataFolder, installed } from '@ringset/server/config/data-folder.ts'
import type { ClusterControl } from '@ringset/server/services/control/cluster-control.ts'
import { clusterStatus } from '@ringset/server/services/control/cluster-status.ts'
import { Probe, type Proof } from '@ringset/verify/traffic/probe.ts'
import type { Command } from 'commander'
import { exitCodes } from '../../failure.ts'
import { type ClusterOptions, seconds, withCluster, withRate } from '../../options.ts'
import { RollView } from '../../output/roll-view.ts'
import { upgradeLines } from '../../output/status-lines.ts'
import { clean, note, paint, print, printJson } from '../../output/terminal.ts'
import { StopSignals } from '../../stop-signals.ts'
import { sampleOf, withControl } from '../../target.ts'
import { type SiteOptions, withProgramChoice } from '../machines/site-options.ts'

interface RollCommandOptions extends ClusterOptions, SiteOptions {
  readonly exec?: string
  readonly rate?: number
  readonly dryRun?: true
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
  command.option(
    '--exec <command>',
    'shell command that restarts the node $RINGSET_NODE on $RINGSET_HOST (default: the node exits, and its supervisor starts it)'
  )
  command.option(
    '--timeout <seconds>',
    'time for a node to start, and to catch up',
    seconds,
    restartTimeoutMs / 1_000
  )
  command.option('--dry-run', 'only check the cluster, and say whether users would wait')
  withCluster(
    withProgramChoice(withRate(command)),
    'ringset roll',
    'ringset roll --sets s1',
    'ringset roll --connect m1:7011,m2:7011 --credential ./credential',
    `ringset roll --exec 'kubectl delete pod \${RINGSET_HOST%%.*}'`
  )
  command.action(async (options: RollCommandOptions) => {
    const isDeployment = command.getOptionValueSource('connect') === 'implied'
    if (isDeployment && !options.exec && !options.dryRun) {
      const { bringArchive } = await import('../machines/install.ts')
      await bringArchive(options.data, options)
    } else if (options.archive !== undefined) {
      throw new RingsetError(
        'USAGE',
        '--archive needs the folder of a deployment, and neither --exec nor --dry-run'
      )
    } else if (options.data === installed.data && process.env.RINGSET_PROGRAM !== undefined) {
      note(
        'the machines keep their program: an upgrade needs the folder of the deployment (--data)'
      )
    }
    await withControl(options, control => run(control, options))
  })
}

async function run(control: ClusterControl, options: RollCommandOptions): Promise<void> {
  if (options.connect !== undefined) return roll(control, undefined, options)
  const local = isLaunched(options.data) ? openCluster(options.data) : undefined
  try {
    await withRollLock(dataFolder(options.data), () => roll(control, local, options))
  } finally {
    local?.close()
  }
}

async function roll(
  control: ClusterControl,
  local: RunningCluster | undefined,
  { sets, json, exec, timeout, rate, dryRun }: RollCommandOptions
): Promise<void> {
  const cluster = rolledCluster(control, await sampleOf(control), local?.config)
  const signals = new StopSignals()
  signals.stop.addEventListener('abort', () => view.stopping())
  // The second Ctrl-C exits immediately. The node that is being restarted may stay down.
  signals.hurry.addEventListener('abort', () => process.exit(exitCodes.refused))
  const view = new RollView()
  const nodes: RolledNode[] = []
  const work = new Roll(cluster, {
    sets,
    local,
    command: exec,
    mayPause: true,
    timeoutMs: timeout * 1_000,
    signal: signals.stop,
    onProgress: progress => view.show(progress, probe),
    onNode: node => nodes.push(node)
  })
  let probe: Probe | undefined
  const startMs = performance.now()
  try {
    await work.check()
    if (dryRun && json) return printJson({ left: work.left, pauseMs: work.pauseMs })
    if (dryRun) return print(pauseText(work))
    if (work.pauseMs > 0 && !json) note(pauseText(work))
    const levelBefore = (await cluster.control.sample()).table?.level ?? 0
    probe = await Probe.start(cluster)
    await probe.pace(rate)
    await work.run()
    view.judging()
    const { ok, findings, ...proof } = await probe.end()
    view.end()
    const seconds = Math.round(performance.now() - startMs) / 1_000
    const status = clusterStatus(await cluster.control.sample())
    const { level } = status
    const report: RollReport = { nodes, left: work.left, ...proof, seconds, levelBefore, level }
    if (json) printJson(report)
    else
      [
        ...versionLines(report),
        ...levelLines(report),
        ...upgradeLines(status),
        ...reportLines(report, ok, work.pauseMs > 0)
      ].forEach(print)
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

function pauseText({ left, pauseMs }: Roll): string {
  if (pauseMs === 0) return `${counted(left.length, 'node')} can be restarted without a pause`
  const each = left.length > 1 ? ` for each of ${left.length} nodes` : ''
  return `no other replica can take over: users will wait about ${Math.ceil(pauseMs / 1_000)} s${each}`
}

function versionLines({ nodes }: RollReport): string[] {
  if (nodes.every(({ versionBefore, version }) => version === versionBefore)) return []
  return nodes.map(({ id, versionBefore, version }) => {
    const change = version === versionBefore ? 'still' : `${versionBefore} →`
    return clean(`${id}: ${change} ${version}`)
  })
}

function levelLines({ levelBefore, level }: RollReport): string[] {
  if (level <= levelBefore) return []
  return [`feature level raised from ${levelBefore} to ${level}: older versions no longer start`]
}

function reportLines(report: RollReport, ok: boolean, hasPaused: boolean): string[] {
  const { nodes, left, acked, lost, duplicated, errors, longestGapMs, seconds } = report
  const stopped = left.length === 0 ? '' : `, not restarted: ${clean(left.join(' '))}`
  const success = hasPaused ? 'users have waited, and nothing was lost' : 'no effect on users'
  const verdict = ok ? paint(success, 'green') : paint('users were affected', 'red')
  return [
    `${counted(nodes.length, 'node')} restarted in ${seconds.toFixed(1)} s${stopped}`,
    `${counted(acked, 'message')} acknowledged during the restarts: ${lost} lost, ${duplicated} duplicated, ${counted(errors, 'error')} reported to users, longest gap ${grouped(longestGapMs)} ms`,
    verdict
  ]
}
