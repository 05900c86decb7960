/* What `roll` and `upgrade` share: restarts under test traffic, with their plan and report. */

import { counted } from '@ringset/base'
import { dataFolder } from '@ringset/control/config'
import type { ClusterControl, ClusterSample } from '@ringset/control/interface'
import { clusterStatus } from '@ringset/control/status'
import {
  type ClusterOptions,
  seconds,
  withControl,
  withLeaseOverride,
  withRate
} from '@ringset/operations/cli'
import {
  isLaunched,
  openCluster,
  type RunningCluster,
  withFolderLock
} from '@ringset/operations/launch'
import {
  Roll,
  type RolledCluster,
  type RolledNode,
  type RollOptions,
  restartTimeoutMs,
  rolledCluster
} from '@ringset/operations/roll'
import {
  clean,
  exitCodes,
  isInteractive,
  mustConfirm,
  note,
  print,
  printJson,
  StopSignals,
  withYes
} from '@ringset/operations/terminal'
import { Probe } from '@ringset/verify/traffic'
import type { Command } from 'commander'
import { RollView, rollLines, rollReport } from '../../output/roll-view.ts'
import { upgradeLines } from '../../output/status-lines.ts'
import { interruptionLine } from '../../output/stop-text.ts'
import { hostList } from './site-options.ts'

export interface RestartOptions extends ClusterOptions {
  readonly set?: readonly string[]
  readonly hosts?: readonly string[]
  readonly exec?: string
  readonly timeout: number
  readonly rate?: number
  readonly dryRun?: true
  readonly withoutArbiters?: true
  readonly force?: true
}

export function withRestartOptions(command: Command): Command {
  return withLeaseOverride(withYes(withRate(command)))
    .option('--set <sets...>', 'only the nodes of these sets')
    .option('--hosts <hosts>', 'only the nodes on these machines, separated by commas', hostList)
    .option(
      '--exec <command>',
      'shell command that restarts the node $RINGSET_NODE on $RINGSET_HOST (default: the node exits, and its supervisor starts it)'
    )
    .option(
      '--timeout <seconds>',
      'timeout for a node to start and catch up',
      seconds,
      restartTimeoutMs / 1_000
    )
    .option('--force', 'restart even if the cluster is unhealthy or a group loses its majority')
    .option('--dry-run', 'only check the cluster, and show what would change')
}

/** The cluster on which the command works. */
export interface Target {
  readonly control: ClusterControl
  /** The processes started by `ringset up`, if any. */
  readonly local: RunningCluster | undefined
  /** Whether `--data` is a deployment's folder. */
  readonly isDeployment: boolean
  /** Runs `work` while no other command changes the cluster from this folder. */
  exclusively(work: () => Promise<void>): Promise<void>
}

export function atTarget(command: Command, work: (target: Target) => Promise<void>): Promise<void> {
  const options = command.opts<RestartOptions>()
  const { data, connect } = options
  const isDeployment = command.getOptionValueSource('connect') === 'implied'
  const exclusively: Target['exclusively'] = inner =>
    isDeployment || connect === undefined ? withFolderLock(dataFolder(data), inner) : inner()
  return withControl(options, async control => {
    using local = connect === undefined && isLaunched(data) ? openCluster(data) : undefined
    await work({ control, local, isDeployment, exclusively })
  })
}

export class RollingRestart {
  readonly roll: Roll
  readonly #cluster: RolledCluster
  readonly #options: RestartOptions
  readonly #view = new RollView()
  readonly #nodes: RolledNode[] = []
  readonly #stop = new AbortController()
  #probe: Probe | undefined

  constructor(
    { control, local }: Target,
    sample: ClusterSample,
    options: RestartOptions & Pick<RollOptions, 'version'>
  ) {
    const withoutArbiters = options.withoutArbiters && clusterStatus(sample).arbiter.leader === null
    const skipsSilent = withoutArbiters || options.force
    const nodes = sample.nodes.filter(({ status }) => status !== undefined || !skipsSilent)
    this.#cluster = rolledCluster(control, { ...sample, nodes }, local?.config)
    this.#options = options
    this.roll = new Roll(this.#cluster, {
      sets: options.set,
      hosts: options.hosts,
      local,
      command: options.exec,
      version: options.version,
      mayPause: true,
      force: options.force,
      withoutArbiters,
      timeoutMs: options.timeout * 1_000,
      signal: this.#stop.signal,
      onProgress: progress => this.#view.show(progress, this.#probe),
      onNode: node => this.#nodes.push(node)
    })
  }

  /**
   * Shows the plan. Unless this is a dry run, it then restarts the nodes, prints the report, and
   * sets the exit code. `roll.check` must have passed.
   * @param changes the lines to show at the start of the plan.
   * @param install called before the first restart. Test traffic is already running by then,
   * because the installation may affect users.
   */
  async run(changes: readonly string[], install?: () => Promise<void>): Promise<void> {
    const { json, dryRun } = this.#options
    const { left, pauseMs, interruptions } = this.roll
    const summary = pauseText(this.roll, this.#options)
    const plan = [...changes, summary, ...interruptions.map(interruptionLine)].map(clean)
    if (dryRun && json) return printJson({ changes, left, pauseMs, interruptions })
    if (dryRun) return plan.forEach(print)
    if (!json) plan.forEach(note)
    // Prompt only interactively, because scripts on a single server have no alternative.
    if (pauseMs > 0 && left.length > 0 && isInteractive(this.#options)) {
      await mustConfirm(this.#options, 'This interrupts the service.')
    }
    const startMs = performance.now()
    if (left.length === 0) await install?.()
    const proof = left.length === 0 ? undefined : await this.#restart(install)
    const seconds = Math.round(performance.now() - startMs) / 1_000
    const status = clusterStatus(await this.#cluster.control.sample())
    const report = rollReport({ nodes: this.#nodes, left: this.roll.left, seconds }, proof)
    if (json) printJson({ ...report, clusterVersion: status.clusterVersion })
    else [...(proof ? rollLines(report) : []), ...upgradeLines(status)].forEach(print)
    if (report.effect === 'failures' || report.left.length > 0) process.exitCode = exitCodes.refused
  }

  async #restart(install: (() => Promise<void>) | undefined) {
    using signals = new StopSignals()
    signals.stop.addEventListener('abort', () => {
      this.#stop.abort()
      this.#view.stopping()
    })
    try {
      this.#probe = await Probe.start(this.#cluster).catch(error => {
        if (!this.#options.force) throw error
        return void note(clean(`continuing without test traffic: ${error.message}`))
      })
      await this.#probe?.pace(this.#options.rate)
      if (install && !this.#stop.signal.aborted) await install()
      await this.roll.run()
      this.#view.judging()
      return await this.#probe?.end()
    } catch (error) {
      this.#view.end()
      const { left } = this.roll
      const done = this.#nodes.length
      if (done > 0 && left.length > 0) {
        note(`${done} of ${done + left.length} nodes were restarted, left: ${left.join(' ')}`)
      }
      throw error
    } finally {
      this.#view.end()
      await this.#probe?.close()
    }
  }
}

function pauseText({ left, pauseMs, interruptions }: Roll, { force }: RestartOptions): string {
  if (left.length === 0) return 'no node needs a restart'
  if (force) return `${counted(left.length, 'node')} will be restarted even if users have to wait`
  if (pauseMs === 0) {
    const how = interruptions.length > 0 ? 'with a brief interruption' : 'without downtime'
    return `${counted(left.length, 'node')} can be restarted ${how}`
  }
  const each = left.length > 1 ? ` for each of ${left.length} nodes` : ''
  return `no other replica can take over: users will wait about ${Math.ceil(pauseMs / 1_000)} s${each}`
}
