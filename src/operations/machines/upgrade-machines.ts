import { dirname } from 'node:path'
import { compareVersions, RingsetError, version } from '@ringset/base'
import { installed } from '@ringset/control/config'
import { readDeployment } from '../deploy/deploy.ts'
import { hostsOf } from '../deploy/deploy-folder.ts'
import { commandOf, installArchive } from './archive.ts'
import { installAll, mustBeSafe, prepareInstall } from './install.ts'
import { runOnMachine } from './repositories.ts'
import type { Access, Site } from './site.ts'
import { archiveFor, changeLines, changesOn, type Survey, survey } from './survey.ts'

/** The part of an upgrade that changes a deployment's machines. */
export interface Installation {
  /** The changes that the installation makes. */
  readonly changes: readonly string[]
  /** Whether the installation changes the machine, or the process runs from a different archive. */
  needsRestart(host: string, pid: number): boolean
  /**
   * Lets the new program on one machine try the archive's server, which this computer may not
   * reach. The nodes keep their program. Resolves with the problem, if it finds one.
   */
  checkArchiveServer(): Promise<string | undefined>
  /** Installs on the machines that change, and on those whose nodes will be restarted. */
  run(restarted: readonly string[]): Promise<void>
}

/**
 * Inspects the machines without modifying them. Returns undefined if their program is managed by
 * another tool. Throws the same errors as `prepareInstall`.
 * @param hosts the machines to inspect. Defaults to all machines.
 * @param needsArchive if true, throws when a machine is unreachable over ssh.
 */
export async function planInstallation(
  site: Site,
  hosts: readonly string[] | undefined,
  needsArchive: boolean
): Promise<Installation | undefined> {
  if (site.archive === undefined) return undefined
  const { config, setup } = readDeployment(site.directory)
  // Allow for an ssh failure, because containers and other tools use the folder without ssh.
  const first = await survey(site.shell, (hosts ?? hostsOf(config))[0]!).catch(error => {
    if (needsArchive) throw error
    site.onWarning(`the machines keep their installed version: ${error.message}`)
  })
  if (!first?.config) return undefined
  const without = hostsOf(config, setup).filter(host => hosts?.includes(host) === false)
  const prepared = await prepareInstall({ ...site, onProgress: () => {} }, without, mustBeSafe)
  prepared.deployment.warnings.forEach(site.onWarning)
  const isOutdated = (found: Survey, pid: number): boolean => {
    const program = found.processes.split('\n').find(line => line.startsWith(`/proc/${pid}/`))
    // An interrupted upgrade may have installed the archive without restarting the node.
    const isReplaced = program?.includes(`${dirname(found.command.trim())}/`) === false
    return isReplaced || changesOn(site, found).length > 0
  }
  return {
    changes: changeLines(site, prepared.surveys),
    needsRestart: (host, pid) =>
      prepared.surveys.some(found => found.host === host && isOutdated(found, pid)),
    async checkArchiveServer() {
      const needsArchive = (host: string): boolean =>
        config.nodes.some(
          node => node.host === host && node.roles.some(({ role }) => role === 'router')
        )
      const found = prepared.surveys.find(({ host }) => needsArchive(host))
      if (found === undefined) return undefined
      if (archiveFor(site, found)) await installArchive(site.shell, found.host, site.archive!)
      const check = `${commandOf(site.archive!)} config check --json ${installed.config} 2>/dev/null || true`
      const { problems = [] }: { problems?: { rule: string; text: string }[] } = JSON.parse(
        (await site.shell(found.host, check)) || '{}'
      )
      return problems.find(({ rule }) => rule === 'archive-is-verified')?.text
    },
    async run(restarted) {
      const surveys = prepared.surveys.filter(
        found => restarted.includes(found.host) || changesOn(site, found).length > 0
      )
      if (surveys.length > 0) await installAll(site, { ...prepared, surveys }, false)
    }
  }
}

/**
 * Throws MACHINE_UNFIT if a machine's nodes would not start again with this cluster version, as
 * after an interrupted rollback. Machines without ssh, such as those using Compose, are not
 * checked.
 */
export async function mustHaveInstalled(site: Site, clusterVersion: string): Promise<void> {
  for (const host of hostsOf(readDeployment(site.directory).config)) {
    const found = await survey(site.shell, host).catch(() => undefined)
    if (!found?.config || !found.version || compareVersions(found.version, clusterVersion) >= 0)
      continue
    // A build between two releases supports a cluster version above its own number.
    if (found.version.trim() === version && archiveFor(site, found) === undefined) continue
    const text = `${host} would restart with version ${found.version.trim()}: run \`ringset upgrade\` first`
    throw new RingsetError('MACHINE_UNFIT', text)
  }
}

/** The machines of a deployment that ssh cannot reach. */
export async function unreachableHosts({ directory, shell }: Access): Promise<string[]> {
  const { config, setup } = readDeployment(directory)
  const hosts: string[] = []
  // Visit one machine at a time, because ssh and sudo may prompt for input.
  for (const host of hostsOf(config, setup)) await shell(host, 'true').catch(() => hosts.push(host))
  return hosts
}

export const hasBackups = ({ directory }: Site): boolean =>
  readDeployment(directory).config.backup.to !== undefined

/**
 * Makes the backup from which the previous version can be restored after an upgrade is final.
 * Throws BACKUP_NEEDED if that fails, unless the operator accepts the risk.
 */
export async function backUpForUpgrade(site: Site): Promise<void> {
  try {
    if (!hasBackups(site)) throw new RingsetError('USAGE', '`backup.to` is not configured')
    site.onProgress('making a backup')
    site.onProgress((await runOnMachine(site, [])).split('\n')[0]!)
  } catch (error) {
    if (!(error instanceof RingsetError)) throw error
    const text = `there is no backup from before the finalization: ${error.message}`
    if (!site.acceptsRisk) throw new RingsetError('BACKUP_NEEDED', text, {}, error)
    site.onWarning(text)
  }
}
