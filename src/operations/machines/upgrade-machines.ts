import { RingsetError } from '@ringset/core/base'
import { readDeployment } from '../deploy/deploy.ts'
import { hostsOf } from '../deploy/deploy-folder.ts'
import { installAll, mustBeSafe, prepareInstall } from './install.ts'
import { runOnMachine } from './repositories.ts'
import type { Site } from './site.ts'
import { archiveFor, changeLines, survey } from './survey.ts'

/** The part of an upgrade that changes the machines of a deployment. */
export interface Installation {
  /** The changes that the installation makes. Empty if the machines have the archive already. */
  readonly changes: readonly string[]
  run(): Promise<void>
}

/**
 * Reads the machines, and changes none. Undefined if they keep a program that another tool has
 * installed. Throws like `prepareInstall`.
 * @param hosts default: all machines.
 * @param needsArchive a machine that ssh cannot reach is an error.
 */
export async function planInstallation(
  site: Site,
  hosts: readonly string[] | undefined,
  needsArchive: boolean
): Promise<Installation | undefined> {
  if (site.archive === undefined) return undefined
  const { config, setup } = readDeployment(site.directory)
  // Containers and other tools use the folder without ssh.
  const first = await survey(site.shell, (hosts ?? hostsOf(config))[0]!).catch(error => {
    if (needsArchive) throw error
    site.onWarning(`the machines keep their program: ${error.message}`)
  })
  if (!first?.config) return undefined
  const without = hostsOf(config, setup).filter(host => hosts?.includes(host) === false)
  const prepared = await prepareInstall({ ...site, onProgress: () => {} }, without, mustBeSafe)
  const isNeeded = prepared.surveys.some(found => archiveFor(site, found))
  return {
    changes: isNeeded ? changeLines(site, prepared.surveys) : [],
    async run() {
      if (isNeeded) await installAll(site, prepared, false)
    }
  }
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
    site.onProgress((await runOnMachine(site, [])).trim())
  } catch (error) {
    if (!(error instanceof RingsetError)) throw error
    const text = `there is no backup from before the new feature level: ${error.message}`
    if (!site.acceptsRisk) throw new RingsetError('BACKUP_NEEDED', text, {}, error)
    site.onWarning(text)
  }
}
