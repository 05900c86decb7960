import { RingsetError } from '@ringset/core/base/errors.ts'
import { version } from '@ringset/core/base/version.ts'
import { clusterVersionOf } from '@ringset/core/protocol/table/feature-level.ts'
import { withCluster } from '@ringset/operations/cli/options.ts'
import { sampleOf } from '@ringset/operations/cli/target.ts'
import { note, print, printJson } from '@ringset/operations/cli/terminal.ts'
import { PreviousProgram } from '@ringset/operations/machines/previous-program.ts'
import type { Site } from '@ringset/operations/machines/site.ts'
import {
  backUpForUpgrade,
  hasBackups,
  mustHaveInstalled,
  planInstallation
} from '@ringset/operations/machines/upgrade-machines.ts'
import {
  finalizeUpgrade,
  finalLevel,
  mustAllowRollback,
  mustAllowUpgrade,
  mustHaveUpgraded
} from '@ringset/operations/roll/upgrade.ts'
import { installed } from '@ringset/server/config/data-folder.ts'
import {
  type ClusterStatus,
  clusterStatus
} from '@ringset/server/services/control/cluster-status.ts'
import { type Command, Option } from 'commander'
import {
  atTarget,
  type RestartOptions,
  RollingRestart,
  type Target,
  withRestartOptions
} from './rolling-restart.ts'
import { atSite, type SiteOptions, withProgramChoice } from './site-options.ts'

interface UpgradeOptions extends RestartOptions, SiteOptions {
  readonly rollback?: string
  readonly finalize?: true
}

/** After an installation, nodes may still be reconnecting or catching up. */
const settleMs = 30_000

export function configureUpgrade(command: Command): void {
  command.addOption(
    new Option(
      '--rollback <program>',
      'return to the previous version: its unpacked archive, or its command'
    ).conflicts(['sets', 'machines'])
  )
  command.addOption(
    new Option(
      '--finalize',
      'enable the new features; no rollback is possible afterwards'
    ).conflicts(['sets', 'machines', 'rollback', 'exec', 'archive'])
  )
  withCluster(
    withProgramChoice(withRestartOptions(command)),
    'ringset upgrade --dry-run',
    'ringset upgrade --machines a.example.com',
    'ringset upgrade',
    'ringset upgrade --rollback ringset-2.2.0-linux-x64',
    'ringset upgrade --finalize'
  )
  command.action((options: UpgradeOptions) =>
    atTarget(command, target => {
      const { archive, exec, rollback, data, json } = options
      if (archive !== undefined && (!target.isDeployment || exec)) {
        throw new RingsetError('USAGE', '--archive needs the folder of a deployment, and no --exec')
      }
      if (data === installed.data && !json) {
        note('without the folder of a deployment (--data), nothing is installed or backed up')
      }
      if (rollback !== undefined) return rollBack(target, options, new PreviousProgram(rollback))
      const act = options.finalize ? finalize : upgrade
      return target.isDeployment
        ? atSite(data, options, site => act(target, options, site))
        : target.exclusively(() => act(target, options))
    })
  )
}

/** Brings the nodes to the version of this program. */
async function upgrade(target: Target, options: UpgradeOptions, site?: Site): Promise<void> {
  const { exec, archive, sets, machines } = options
  const sample = await sampleOf(target.control)
  const status = clusterStatus(sample)
  mustAllowUpgrade(status)
  const restart = new RollingRestart(target, sample, { ...options, version })
  const { roll } = restart
  await roll.check()
  const hosts = (sets ?? machines) && roll.hosts
  const installation = site && !exec ? await planInstallation(site, hosts, !!archive) : undefined
  roll.keepOnly(({ id, host }) => {
    const node = nodeOf(status, id)
    return node.version !== version || installation?.needsRestart(host, node.pid) === true
  })
  const changes = [...(installation?.changes ?? []), ...versionLines(status, roll.left, version)]
  await restart.run(changes, async () => {
    await installation?.run(roll.hosts)
    // The installation may have brought a configuration that a node refuses.
    await roll.check(settleMs)
  })
}

async function rollBack(
  target: Target,
  options: UpgradeOptions,
  previous: PreviousProgram
): Promise<void> {
  const { control, local, isDeployment } = target
  const { data, json, exec = local && previous.restartCommand(data) } = options
  const { version } = previous
  if (isDeployment && !exec) {
    mustAllowRollback(clusterStatus(await sampleOf(control)), version)
    // This precedes the health check, because it repairs a node that the new version cannot start.
    await previous.install(data, installOptions(options), json === true)
  }
  await target.exclusively(async () => {
    const sample = await sampleOf(control)
    const status = clusterStatus(sample)
    mustAllowRollback(status, version)
    const restart = new RollingRestart(target, sample, {
      ...options,
      ...(exec && { exec }),
      version
    })
    restart.roll.keepOnly(({ id }) => nodeOf(status, id).version !== version)
    await restart.roll.check(isDeployment ? settleMs : undefined)
    await restart.run(versionLines(status, restart.roll.left, version))
  })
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
  if (!isOpen) return print(`the cluster version is ${to}, and no upgrade waits to be finalized`)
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
