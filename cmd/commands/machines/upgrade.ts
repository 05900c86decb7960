import { RingsetError, version } from '@ringset/base'
import { installed } from '@ringset/control/config'
import { stopFault } from '@ringset/control/health'
import { type ClusterStatus, clusterStatus } from '@ringset/control/status'
import { inMaintenance, sampleOf, withCluster } from '@ringset/operations/cli'
import { RunningCluster } from '@ringset/operations/launch'
import {
  backUpForUpgrade,
  hasBackups,
  mustHaveInstalled,
  PreviousProgram,
  planInstallation,
  type Site,
  unreachableHosts
} from '@ringset/operations/machines'
import {
  finalizeUpgrade,
  finalLevel,
  forceRollback,
  mustAllowRollback,
  mustAllowUpgrade,
  mustBeUnfinalized,
  mustHaveUpgraded,
  permanentDamage,
  planOfflineUpgrade,
  runsRelease,
  runsThisProgram
} from '@ringset/operations/roll'
import { clean, mustConfirm, note, print, printJson } from '@ringset/operations/terminal'
import { clusterVersionOf, servingLevel } from '@ringset/routing-table'
import { type Command, Option } from 'commander'
import { upgradeLines } from '../../output/status-lines.ts'
import {
  atTarget,
  type RestartOptions,
  RollingRestart,
  type Target,
  withRestartOptions
} from './rolling-restart.ts'
import { accessTo, atSite, type SiteOptions, withProgramChoice } from './site-options.ts'
import { mustVerifyArchive } from './upgrade-archive.ts'

interface UpgradeOptions extends RestartOptions, SiteOptions {
  readonly rollback?: string
  readonly finalize?: true
  readonly offline?: true
}

/** How long to wait after an installation, while nodes reconnect or catch up. */
const settleMs = 30_000
/**
 * A cluster that stays unhealthy for this long is considered damaged. Elections and restarts take
 * less time.
 */
const damagedAfterMs = 10_000

/**
 * @command upgrade: install this version, roll it back, or finalize it
 * @order 100
 * @json upgrade: as `node restart`; with `--finalize`: `{clusterVersionBefore, clusterVersion}`
 */
export function configureUpgrade(command: Command): void {
  command.addOption(
    new Option(
      '--rollback <program>',
      'return to the previous version: its unpacked archive, or its command'
    ).conflicts(['set', 'hosts'])
  )
  command.addOption(
    new Option(
      '--finalize',
      'enable the new features; no rollback is possible afterwards'
    ).conflicts(['set', 'hosts', 'rollback', 'exec', 'archive', 'force'])
  )
  command.addOption(
    new Option(
      '--offline',
      `for a cluster version below ${clusterVersionOf(servingLevel)}: restart all nodes at once; no rollback is possible afterwards`
    ).conflicts(['set', 'hosts', 'rollback', 'finalize'])
  )
  withCluster(
    withProgramChoice(withRestartOptions(command)),
    'ringset upgrade --dry-run',
    'ringset upgrade --hosts a.example.com',
    'ringset upgrade',
    'ringset upgrade --rollback ringset-5.0.0-linux-x64',
    'ringset upgrade --finalize'
  )
  command.action((options: UpgradeOptions) =>
    atTarget(command, target => {
      const { archive, exec, rollback, data, json } = options
      if (archive !== undefined && (!target.isDeployment || exec)) {
        throw new RingsetError(
          'USAGE',
          '--archive needs a deployment folder and cannot be combined with --exec'
        )
      }
      if (data === installed.data && !json) {
        note('without a deployment folder (--data), nothing is installed or backed up')
      }
      if (rollback !== undefined) {
        const previous = new PreviousProgram(rollback)
        const local = target.local && new RunningCluster(data, { executable: previous.path })
        return rollBack({ ...target, local }, options, previous).finally(() => local?.close())
      }
      const step = options.finalize ? finalize : upgrade
      const act = async (site?: Site) => {
        if (options.offline && (await upgradeOffline(target, options, site))) return
        await inMaintenance(target.control, 'an upgrade', options, () =>
          step(target, options, site)
        )
      }
      return target.isDeployment ? atSite(data, options, act) : target.exclusively(act)
    })
  )
}

/** Upgrades the nodes to this program's version. */
async function upgrade(target: Target, options: UpgradeOptions, site?: Site): Promise<void> {
  const { exec, archive } = options
  const sample = await sampleOf(target.control)
  const status = clusterStatus(sample)
  mustAllowUpgrade(status)
  const restart = new RollingRestart(target, sample, { ...options, version })
  const { roll } = restart
  await roll.check()
  const hosts = (options.set ?? options.hosts) && roll.hosts
  const installation = site && !exec ? await planInstallation(site, hosts, !!archive) : undefined
  roll.keepOnly(({ id, host }) => {
    const node = nodeOf(status, id)
    return !runsThisProgram(node) || installation?.needsRestart(host, node.pid) === true
  })
  const changes = [...(installation?.changes ?? []), ...versionLines(status, roll.left, version)]
  const checkOnMachine = await mustVerifyArchive(options.data, target.local, site, installation)
  await restart.run(changes, async () => {
    await checkOnMachine()
    await installation?.run(roll.hosts)
    // Check again, because the installation may have introduced a configuration that a node
    // rejects.
    await roll.check(settleMs)
  })
}

/**
 * Upgrades with a stop. Resolves with false if the cluster needs none. It holds no maintenance
 * lease, because the arbiters stop too.
 */
async function upgradeOffline(
  { control, local }: Target,
  options: UpgradeOptions,
  site?: Site
): Promise<boolean> {
  const { exec, archive, force, json, dryRun } = options
  const sample = await sampleOf(control)
  const status = clusterStatus(sample)
  mustAllowUpgrade(status)
  if (status.level >= servingLevel) return false
  const timeoutMs = options.timeout * 1_000
  const restart = planOfflineUpgrade(control, sample, { local, command: exec, timeoutMs, force })
  const installation =
    site && !exec ? await planInstallation(site, undefined, !!archive) : undefined
  const checkOnMachine = await mustVerifyArchive(options.data, local, site, installation)
  const [from, to] = [status.clusterVersion, clusterVersionOf(servingLevel)]
  const changes = [
    ...(installation?.changes ?? []),
    `all nodes stop, and start with version ${version}`,
    `the cluster version rises from ${from} to ${to} ${backupText(site)}; no rollback is possible afterwards`
  ]
  if (!json) changes.map(clean).forEach(dryRun ? print : note)
  if (!dryRun) {
    await mustConfirm(options, 'This interrupts the service.')
    await checkOnMachine()
    if (site) await backUpForUpgrade(site)
    await installation?.run([])
    await restart()
  }
  if (json) printJson({ changes, clusterVersionBefore: from, clusterVersion: to })
  else if (!dryRun) upgradeLines(clusterStatus(await control.sample())).forEach(print)
  return true
}

async function rollBack(
  target: Target,
  options: UpgradeOptions,
  previous: PreviousProgram
): Promise<void> {
  const { control, isDeployment } = target
  const { version } = previous
  await sampleOf(control)
  await mustBeUnfinalized(control, version)
  // Install before the health check, because this repairs nodes that the new version cannot start.
  if (isDeployment && !options.exec) await installPrevious(target, options, previous)
  await target.exclusively(async () => {
    const damage = await permanentDamage(control, isDeployment ? settleMs : damagedAfterMs)
    if (damage !== undefined) return rollBackDamaged(target, options, version, damage)
    const sample = await sampleOf(control)
    const status = clusterStatus(sample)
    mustAllowRollback(status, version)
    const restart = new RollingRestart(target, sample, { ...options, version })
    restart.roll.keepOnly(({ id }) => !runsRelease(nodeOf(status, id), version))
    await inMaintenance(control, 'a rollback', options, async () => {
      await restart.roll.check(isDeployment ? settleMs : undefined)
      await restart.run(versionLines(status, restart.roll.left, version))
    })
  })
}

async function installPrevious(
  { control }: Target,
  options: UpgradeOptions,
  previous: PreviousProgram
): Promise<void> {
  const { data, json } = options
  const access = accessTo(data, options)
  const isDamaged = (await permanentDamage(control, 0)) !== undefined
  const lost = isDamaged ? await unreachableHosts(access) : []
  const timeout = isDamaged ? Math.min(options.timeout, settleMs / 1_000) : options.timeout
  const words = installOptions({ ...options, timeout })
  if (isDamaged)
    access.onWarning(
      'the cluster is unhealthy: the rollback continues even if the installation times out waiting for it'
    )
  if (lost.length > 0) words.push(`--without=${lost.join(',')}`)
  await previous.install(data, words, { isQuiet: json === true, isDamaged })
}

async function rollBackDamaged(
  { control, local }: Target,
  { exec, timeout, dryRun, json, force }: UpgradeOptions,
  previous: string,
  damage: string
): Promise<void> {
  const sample = await sampleOf(control)
  const nodes = sample.nodes.flatMap(({ status }) =>
    status && !runsRelease(status, previous) ? status : []
  )
  const unreachable = sample.nodes.flatMap(({ id, status }) => (status ? [] : id))
  const ids = nodes.map(({ nodeId }) => nodeId)
  const say = (text: string) => json || print(clean(text))
  say(`the cluster is damaged: ${damage}`)
  say(`nodes to restart without health checks, which interrupts users: ${ids.join(', ') || 'none'}`)
  const risk = ids.map(id => stopFault(sample, [id], { mayPause: true })).find(Boolean)
  if (risk !== undefined && !force) {
    throw new RingsetError(risk.code, risk.message, {
      ...risk.facts,
      remedy: 'Start the other nodes, or add --force to roll back despite the outage.'
    })
  }
  if (!dryRun) {
    const onRestarted = (id: string) => say(`node ${id} runs version ${previous}`)
    const how = { local, command: exec, timeoutMs: timeout * 1_000, force, mayPause: true }
    const work = () => forceRollback(control, nodes, { ...how, previous, onRestarted })
    // A forced rollback is a recovery, which the lease must not block.
    await (force ? work() : inMaintenance(control, 'a rollback', { withoutArbiters: true }, work))
    say(`now repair the cluster with version ${previous}; its \`ringset doctor\` lists the steps`)
  }
  if (unreachable.length > 0)
    say(`not rolled back: ${unreachable.join(', ')}; run this command again if any of them returns`)
  if (json)
    printJson({ damage, restarted: dryRun ? [] : ids, left: dryRun ? ids : [], unreachable })
}

function installOptions({ ssh, archive, acceptRisk, dryRun, timeout }: UpgradeOptions): string[] {
  return [
    `--timeout=${timeout}`,
    ssh && `--ssh=${ssh}`,
    archive && `--archive=${archive}`,
    acceptRisk && '--accept-risk',
    dryRun && '--dry-run'
  ].flatMap(option => option || [])
}

async function finalize(
  { control }: Target,
  { json, dryRun }: UpgradeOptions,
  site?: Site
): Promise<void> {
  const status = clusterStatus(await sampleOf(control))
  const level = finalLevel(status)
  const from = status.clusterVersion
  const to = clusterVersionOf(level)
  const isOpen = level > status.level
  if (!isOpen) mustHaveUpgraded(status)
  if (site && isOpen) await mustHaveInstalled(site, to)
  if (isOpen && !dryRun) await finalizeUpgrade(control, async () => site && backUpForUpgrade(site))
  if (json) return printJson({ clusterVersionBefore: from, clusterVersion: to })
  if (!isOpen)
    return print(`the cluster version is ${to}, and no upgrade is waiting to be finalized`)
  if (!dryRun) return print(`cluster version raised from ${from} to ${to}: the upgrade is final`)
  print(
    `the cluster version rises from ${from} to ${to} ${backupText(site)}; no rollback is possible afterwards`
  )
}

function backupText(site: Site | undefined): string {
  if (site === undefined) return 'without a backup'
  return hasBackups(site) ? 'after a backup' : 'only with --accept-risk, because there is no backup'
}

const nodeOf = ({ nodes }: ClusterStatus, id: string) => nodes.find(node => node.id === id)!

function versionLines(status: ClusterStatus, restarted: readonly string[], to: string): string[] {
  return [
    ...status.nodes
      .filter(node => restarted.includes(node.id) && node.version !== to)
      .map(node => `node ${node.id}: version ${node.version} → ${to}`),
    `the cluster version stays ${status.clusterVersion}`
  ]
}
