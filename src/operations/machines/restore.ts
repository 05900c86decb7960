import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join, relative } from 'node:path'
import { RingsetError } from '../../base/errors.ts'
import { dataFolder, installed } from '../../config/data-folder.ts'
import { readCredential } from '../../config/secrets.ts'
import type { Manifest } from '../backup/backup-folder.ts'
import { fetchBackup, findBackup } from '../backup/repository/fetch-backup.ts'
import { openObjectStore } from '../backup/repository/object-store.ts'
import { Repository } from '../backup/repository/repository.ts'
import { restoreBackup } from '../backup/restore-backup.ts'
import { planTakeover } from '../backup/takeover.ts'
import { readDeployment } from '../deploy/deploy.ts'
import { hostsOf, pathsOf, write } from '../deploy/deploy-folder.ts'
import { quoted } from '../deploy/templates.ts'
import { awaitNodes, installAll, prepareInstall } from './install.ts'
import { send, withTar } from './shell.ts'
import { persist, type Site, withNodes } from './site.ts'

export interface RestoreRequest {
  /** The folder of a backup, the name of one in the repository, or `latest`. */
  readonly backup: string
  /** A repository in a folder of this computer, instead of `backup.to`. */
  readonly repository?: string | undefined
  /** The content of a file with private keys. */
  readonly identities?: string | undefined
  /** The folder of the original deployment, if this is another one. */
  readonly secretsDirectory?: string | undefined
  readonly acceptsLoss?: boolean | undefined
  /** Omits the takeover. */
  readonly isTrial?: boolean | undefined
}

export interface RestorePlan {
  readonly manifest: Manifest
  readonly hosts: readonly string[]
  /** On each machine, the folder that gets its present data. */
  readonly aside: string
  readonly warnings: readonly string[]
}

/**
 * Replaces the data of all machines by a backup. The nodes stop only when each machine has its new
 * data, and the former data stays on the machines. May be repeated.
 * @param confirm gets the plan before any machine is changed. False: do nothing.
 */
export async function restoreDeployment(
  site: Site,
  request: RestoreRequest,
  confirm: (plan: RestorePlan) => boolean
): Promise<void> {
  const { directory, shell } = site
  const { config, text } = readDeployment(directory)
  const hosts = hostsOf(config)
  if (existsSync(pathsOf(directory).change)) {
    throw new RingsetError(
      'USAGE',
      `a change of the machines is unfinished: complete it, or delete ${pathsOf(directory).change}`
    )
  }
  let prepared = await prepareInstall(site, [])
  // /tmp is often in memory.
  const work = mkdtempSync(join(process.env.TMPDIR ?? '/var/tmp', 'ringset-restore-'))
  try {
    const backupDirectory = existsSync(request.backup)
      ? request.backup
      : await fetch(site, request, work)
    const data = dataFolder(join(work, 'data'))
    const configFile = join(work, 'cluster.yaml')
    write(configFile, text)
    const { secretsDirectory = directory } = request
    const restored = await restoreBackup({
      backupDirectory,
      configFile,
      dataDirectory: data.root,
      secretsDirectory
    })
    const warnings = restored.warnings.filter(
      text => request.isTrial || !text.includes('the takeover')
    )
    if (restored.secrets === 'other') {
      warnings.push(
        'the backup was made with another secret, so users must sign in again; --secrets names the original folder'
      )
    }
    const aside = `${installed.data}/replaced-${new Date().toISOString().replaceAll(':', '-')}`
    if (!confirm({ manifest: restored.manifest, hosts, aside, warnings })) return

    if (secretsDirectory !== directory) {
      write(dataFolder(directory).secretFile, readCredential(data.secretFile))
      prepared = await prepareInstall(site, [])
    }
    const staged = `${installed.data}/restored`
    for (const host of hosts) {
      site.onProgress(`copying the data to ${host}`)
      const nodes = config.nodes.filter(node => node.host === host)
      const paths = nodes.map(({ id }) => `nodes/${id}`)
      const hasEntry = nodes.some(({ roles }) => roles.some(({ role }) => role === 'entry'))
      if (hasEntry && existsSync(data.filesFolder)) paths.push('files')
      const script = `rm -rf ${staged}; sync -f "$d"; mv "$d" ${staged}`
      await send(shell, host, { folder: data.root, paths, below: installed.data }, script)
    }
    const stop = `for unit in $(grep -Eos 'ringset(-node-[^ ]+)?\\.service' /etc/ringset/units); do
      [ ! -e /etc/systemd/system/$unit ] || systemctl stop $unit
    done`
    for (const host of hosts) await shell(host, stop)
    const swap = `cd ${installed.data}
      for name in nodes files; do
        [ ! -e $name ] || { mkdir -p ${aside}; mv $name ${aside}; }
        [ ! -e ${staged}/$name ] || mv ${staged}/$name .
      done
      rmdir ${staged}`
    for (const host of hosts) await shell(host, swap)
    await installAll(site, prepared, false)
    await awaitNodes(site, [])
    if (request.isTrial) return
    site.onProgress('taking over')
    await withNodes(site, [], async control => {
      const { acceptsLoss } = request
      const takeOver = async () =>
        (await planTakeover(control, { backupDirectory, acceptsLoss })).run()
      // A refusal is final, but a store may still be starting.
      const refusal = await persist(site, () =>
        takeOver().catch(error => {
          if (error.code !== 'TAKEOVER_REFUSED') throw error
          return error
        })
      )
      if (refusal) throw refusal
    })
  } finally {
    rmSync(work, { recursive: true, force: true })
  }
}

/** Returns the folder of the backup. */
async function fetch(site: Site, request: RestoreRequest, work: string): Promise<string> {
  const { config } = readDeployment(site.directory)
  const { to, credentialsFile } = config.backup
  const settings = { ...config.backup, to: request.repository ?? to }
  if (credentialsFile?.startsWith(`${installed.secrets}/`)) {
    settings.credentialsFile = join(
      pathsOf(site.directory).otherSecrets,
      relative(installed.secrets, credentialsFile)
    )
  }
  if (request.repository === undefined && to?.startsWith('/')) {
    settings.to = join(work, 'repository')
    await copyRepository(site, to, settings.to, request.backup)
  }
  const folder = join(work, 'backup')
  await fetchBackup(new Repository(openObjectStore(settings)), request.backup, folder, request)
  return folder
}

/** Each machine may have its own repository. Copies all indexes, and the wanted backup. */
async function copyRepository(
  site: Site,
  remote: string,
  local: string,
  wanted: string
): Promise<void> {
  const { config } = readDeployment(site.directory)
  const copy = (host: string, patterns: string) =>
    withTar(['-x', '-f', '-', '-C', local], ({ stdin }) => {
      const script = `{ ! cd ${quoted(remote)} || ls -d ${patterns} || true; } 2>/dev/null |
        { cd ${quoted(remote)} 2>/dev/null || true; tar -c -T -; }`
      return site.shell(host, script, '', stdin)
    })
  mkdirSync(local)
  const repository = new Repository(openObjectStore({ ...config.backup, to: local }))
  const holders = new Map<string, string>()
  for (const host of hostsOf(config)) {
    await copy(host, 'backups/*/index backups/*/position')
    for (const { name } of await repository.backups()) holders.set(name, holders.get(name) ?? host)
  }
  const { name, clusterId } = await findBackup(repository, wanted)
  site.onProgress(`fetching ${name} from ${holders.get(name)}`)
  await copy(holders.get(name)!, `backups/${name} files/${clusterId}`)
}
