import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { RingsetError } from '@ringset/core/base/errors.ts'
import { dataFolder, installed } from '@ringset/server/config/data-folder.ts'
import { readCredential } from '@ringset/server/config/secrets.ts'
import type { RestoredCluster } from '#backup/restore-backup.ts'
import {
  isReplacedAfter,
  replacedFoldersIn,
  replacedName
} from '../backup/access/replaced-folders.ts'
import type { Manifest } from '../backup/backup-folder.ts'
import { restoreBackup } from '../backup/restore-backup.ts'
import { planTakeover } from '../backup/takeover.ts'
import { readDeployment } from '../deploy/deploy.ts'
import { hostsOf, pathsOf, write } from '../deploy/deploy-folder.ts'
import { awaitNodes, installAll, prepareInstall } from './install.ts'
import { type FetchRequest, fetchDeployedBackup } from './repositories.ts'
import { send, withTar } from './shell.ts'
import { persist, type Site, withNodes } from './site.ts'

/** A request to restore a deployment. Here `backup` may also be the folder of a backup. */
export interface RestoreRequest extends FetchRequest {
  /** The folder of the original deployment, if this is another one. */
  readonly secretsDirectory?: string | undefined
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
 * @returns the local folders with copies of former nodes, for `ringset open --newer`.
 */
export async function restoreDeployment(
  site: Site,
  request: RestoreRequest,
  confirm: (plan: RestorePlan) => boolean
): Promise<string[]> {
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
    const isFolder = existsSync(request.backup)
    const backupDirectory = isFolder ? request.backup : join(work, 'backup')
    if (!isFolder) await fetchDeployedBackup(site, request, backupDirectory)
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
    const aside = `${installed.data}/${replacedName(Date.now())}`
    if (!confirm({ manifest: restored.manifest, hosts, aside, warnings })) return []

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
    const copies = await copyFormerNodes(site, hosts, restored)
    if (!request.isTrial)
      await takeOver(site, { backupDirectory, acceptsLoss: request.acceptsLoss })
    return copies
  } finally {
    rmSync(work, { recursive: true, force: true })
  }
}

/**
 * Copies the nodes that this restore and earlier ones have replaced since the backup, because each
 * of them may know a revocation that the others lack. Returns the folders of the copies.
 */
async function copyFormerNodes(
  site: Site,
  hosts: readonly string[],
  { closedSinceMs, ancestors }: RestoredCluster
): Promise<string[]> {
  for (const host of hosts) {
    site.onProgress(`copying the former data from ${host}`)
    const names = (await site.shell(host, `ls ${installed.data}`)).split('\n')
    for (const name of names.filter(name => isReplacedAfter(name, closedSinceMs))) {
      const copy = join(site.directory, name)
      mkdirSync(copy, { mode: 0o700, recursive: true })
      const script = `cd ${installed.data}/${name}; { ls -d nodes/*/db nodes/*/table.bin 2>/dev/null || true; } | tar -c -T -`
      await withTar(['-x', '-f', '-', '-C', copy], ({ stdin }) =>
        site.shell(host, script, '', stdin)
      ).catch(error => site.onWarning(`${name} was not copied from ${host}: ${error.message}`))
    }
  }
  return replacedFoldersIn(site.directory, closedSinceMs, ancestors)
}

async function takeOver(site: Site, options: Parameters<typeof planTakeover>[1]): Promise<void> {
  site.onProgress('taking over')
  await withNodes(site, [], async control => {
    const attempt = async () => (await planTakeover(control, options)).run()
    // A refusal is final, but a store may still be starting.
    const refusal = await persist(site, () =>
      attempt().catch(error => {
        if (error.code !== 'TAKEOVER_REFUSED') throw error
        return error
      })
    )
    if (refusal) throw refusal
  })
}
