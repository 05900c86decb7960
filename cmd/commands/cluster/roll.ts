import { counted, grouped, RingsetError, version } from '@ringset/core/base'
import { highestLevel } from '@ringset/core/protocol/table'
import {
  isLaunched,
  openCluster,
  type RunningCluster,
  withRollLock
} from '@ringset/operations/launch'
import {
  backUpForUpgrade,
  hasBackups,
  planInstallation,
  type Site
} from '@ringset/operations/machines'
import {
  commonLevel,
  finalizeUpgrade,
  planUpgrade,
  Roll,
  type RolledNode,
  restartTimeoutMs,
  rolledCluster,
  type UpgradePlan,
  versionsOf
} from '@ringset/operations/roll'
import { dataFolder, installed } from '@ringset/server/config'
import { type ClusterControl, clusterStatus, pendingLevel } from '@ringset/server/services/control'
import { Probe, type Proof } from '@ringset/verify/traffic'
import { type Command, Option } from 'commander'
import { exitCodes } from '../../failure.ts'
import { type ClusterOptions, seconds, withCluster, withRate } from '../../options.ts'
import { RollView } from '../../output/roll-view.ts'
import { upgradeLines } from '../../output/status-lines.ts'
import { clean, note, paint, print, printJson } from '../../output/terminal.ts'
import { StopSignals } from '../../stop-signals.ts'
import { sampleOf, withControl } from '../../target.ts'
import { atSite, hostList, type SiteOptions, withProgramChoice } from '../machines/site-options.ts'

interface RollCommandOptions extends ClusterOptions, SiteOptions {
  readonly exec?: string
  readonly rate?: number
  readonly dryRun?: true
  readonly sets?: readonly string[]
  readonly machines?: readonly string[]
  readonly hold?: true
  readonly finalize?: true
}

/** The cluster on which the command works. */
interface Target {
  readonly control: ClusterControl
  /** The processes of `up`, or the machines of a deployment. */
  readonly local?: RunningCluster | undefined
  readonly site?: Site | undefined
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
  command.option('--machines <hosts>', 'upgrade and restart only these, with commas', hostList)
  command.option('--hold', 'keep the feature level, so that the upgrade can be rolled back')
  command.addOption(
    new Option('--finalize', 'restart nothing, and raise the feature level').conflicts([
      'sets',
      'machines',
      'hold',
      'exec',
      'archive'
    ])
  )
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
  command.option('--dry-run', 'only check the cluster, and show what would change')
  withCluster(
    withProgramChoice(withRate(command)),
    'ringset roll',
    'ringset roll --machines a.example.com',
    'ringset roll --hold',
    'ringset roll --finalize',
    'ringset roll --connect m1:7011,m2:7011 --credential ./credential',
    `ringset roll --exec 'kubectl delete pod \${RINGSET_HOST%%.*}'`
  )
  command.action(async (options: RollCommandOptions) => {
    const isDeployment = command.getOptionValueSource('connect') === 'implied'
    if (options.archive !== undefined && (!isDeployment || options.exec)) {
      throw new RingsetError('USAGE', '--archive needs the folder of a deployment, and no --exec')
    }
    if (options.data === installed.data && process.env.RINGSET_PROGRAM !== undefined) {
      note(
        'the machines keep their program: an upgrade needs the folder of the deployment (--data)'
      )
    }
    const act = options.finalize ? finalize : roll
    await withControl(options, async control => {
      if (isDeployment)
        return atSite(options.data, options, site => act({ control, site }, options))
      if (options.connect !== undefined) return act({ control }, options)
      const local = isLaunched(options.data) ? openCluster(options.data) : undefined
      try {
        await withRollLock(dataFolder(options.data), () => act({ control, local }, options))
      } finally {
        local?.close()
      }
    })
  })
}

async function finalize(target: Target, { json, dryRun }: RollCommandOptions): Promise<void> {
  const status = clusterStatus(await sampleOf(target.control))
  const levelBefore = status.level
  if (dryRun) {
    const { level = levelBefore, waitsFor = [] } = pendingLevel(status) ?? {}
    if (json) return printJson({ levelBefore, level, waitsFor })
    if (waitsFor.length > 0) return upgradeLines(status).forEach(print)
    return print(level > levelBefore ? riseText(target, levelBefore, level) : finalText(level))
  }
  const level = await raiseLevel(target)
  if (json) printJson({ levelBefore, level })
  else print(levelLines({ levelBefore, level })[0] ?? finalText(level))
}

function raiseLevel({ control, site }: Target): Promise<number> {
  return finalizeUpgrade(control, async () => site && backUpForUpgrade(site))
}

/** Checks the cluster and reads the machines, before anything changes. */
async function prepare(target: Target, work: Roll, options: RollCommandOptions) {
  const { control, local, site } = target
  const { exec, archive, sets, machines, hold } = options
  await work.check()
  const isPartial = (sets ?? machines) !== undefined
  const hosts = isPartial ? work.hosts : undefined
  const installation = site && !exec ? await planInstallation(site, hosts, !!archive) : undefined
  const startsThisProgram = installation !== undefined || (local !== undefined && !exec)
  const program = startsThisProgram ? { version, knownLevel: highestLevel } : undefined
  const upgrade = planUpgrade(versionsOf(await control.sample()), work.left, program)
  const finalizes = !hold && !isPartial
  const changes = installation?.changes ?? []
  return {
    installation,
    upgrade,
    finalizes,
    json: { left: work.left, pauseMs: work.pauseMs, changes, ...upgrade, finalizes },
    lines: [...changes, ...planLines(target, upgrade, finalizes), pauseText(work)].map(clean)
  }
}

async function roll(target: Target, options: RollCommandOptions): Promise<void> {
  const { control, local } = target
  const { sets, machines, json, exec, timeout, rate, dryRun } = options
  const cluster = rolledCluster(control, await sampleOf(control), local?.config)
  const view = new RollView()
  const nodes: RolledNode[] = []
  const stop = new AbortController()
  const work = new Roll(cluster, {
    sets,
    hosts: machines,
    local,
    command: exec,
    mayPause: true,
    timeoutMs: timeout * 1_000,
    signal: stop.signal,
    onProgress: progress => view.show(progress, probe),
    onNode: node => nodes.push(node)
  })
  let probe: Probe | undefined
  const plan = await prepare(target, work, options)
  if (dryRun) return json ? printJson(plan.json) : plan.lines.forEach(print)
  if (!json) for (const line of plan.lines) note(line)
  await plan.installation?.run()
  const signals = new StopSignals()
  signals.stop.addEventListener('abort', () => {
    stop.abort()
    view.stopping()
  })
  // The second Ctrl-C exits immediately. The node that is being restarted may stay down.
  signals.hurry.addEventListener('abort', () => process.exit(exitCodes.refused))
  const startMs = performance.now()
  try {
    // The installation may have brought a configuration that a node refuses.
    if (plan.installation) await work.check()
    probe = await Probe.start(cluster)
    await probe.pace(rate)
    await work.run()
    view.judging()
    const { ok, findings, ...proof } = await probe.end()
    view.end()
    const seconds = Math.round(performance.now() - startMs) / 1_000
    // A plain restart must not end a trial, and neither must an upgrade that users have noticed.
    const restarted = versionsOf(await control.sample()).nodes
    const isUpgrade = commonLevel(restarted) > plan.upgrade.knownLevelBefore
    const mayFinalize = plan.finalizes && isUpgrade && ok && !stop.signal.aborted
    const failure = mayFinalize && (await raiseLevel(target).then(() => undefined, asRingsetError))
    const status = clusterStatus(await control.sample())
    const levels = { levelBefore: plan.upgrade.level, level: status.level }
    const report: RollReport = { nodes, left: work.left, ...proof, seconds, ...levels }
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
    if (failure) throw failure
  } catch (error) {
    view.end()
    const far = `${nodes.length} of ${nodes.length + work.left.length} nodes were restarted`
    if (nodes.length > 0 && work.left.length > 0) note(`${far}, left: ${work.left.join(' ')}`)
    throw error
  } finally {
    await probe?.close()
    signals.release()
  }
}

/** The report of the restarts is printed before such an error. */
function asRingsetError(error: unknown): RingsetError {
  if (error instanceof RingsetError) return error
  throw error
}

function planLines(target: Target, plan: UpgradePlan, finalizes: boolean): string[] {
  const { versions, level, knownLevelBefore, knownLevel = level } = plan
  const held = `the feature level stays ${level}, so the previous version can still start`
  if (versions === undefined) {
    const rise = `if the nodes start with a newer version, the feature level rises afterwards, and older versions no longer start; --hold prevents that`
    return [finalizes ? rise : held]
  }
  const changes = versions.map(({ id, from, to }) => `node ${id}: version ${from} → ${to}`)
  if (finalizes && knownLevel > knownLevelBefore) {
    return [...changes, `${riseText(target, level, knownLevel)}; --hold prevents that`]
  }
  return changes.length > 0 || knownLevel > level ? [...changes, held] : []
}

function riseText({ site }: Target, from: number, to: number): string {
  const backup =
    site &&
    (hasBackups(site) ? ' after a backup' : ' only with --accept-risk, because there is no backup')
  return `the feature level rises from ${from} to ${to}${backup ?? ''}; older versions then no longer start`
}

const finalText = (level: number): string =>
  `the cluster has feature level ${level}, and no node knows a higher one`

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

function levelLines({ levelBefore, level }: Pick<RollReport, 'levelBefore' | 'level'>): string[] {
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
