import { existsSync, mkdtempSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { RingsetError } from '@ringset/base'
import { dataFolder, installed } from '@ringset/control/config'
import { expiryFileName, expiryText } from '@ringset/control/machine'
import { readDeployment } from '#deploy/deploy.ts'
import { hostsOf, pathsOf, readSetup } from '#deploy/deploy-folder.ts'
import { quoted } from '#deploy/templates.ts'
import { awaitNodes, installAll, prepareInstall } from '#machines/install.ts'
import { send, withTar } from '#machines/shell.ts'
import { type Site, withNodes } from '#machines/site.ts'
import { originalOf, type RestoreRequest } from './draft.ts'
import { controlFor } from './local-target.ts'
import type { RestoreTarget } from './target.ts'

const uploaded = `${installed.data}/restored`

const stopScript = (units: string): string =>
  `for unit in $(grep -Eos '${units}\\.service' /etc/ringset/units); do
    [ ! -e /etc/systemd/system/$unit ] || systemctl stop $unit
  done`

/**
 * The last step for each part moves it out of the upload, so a retry skips parts that are already
 * in place.
 */
const swapScript = (replacedName: string): string => `cd ${installed.data}
  for part in files nodes; do
    [ -e ${uploaded}/$part ] || continue
    [ ! -e $part ] || { mkdir -p ${replacedName}; mv --backup=numbered $part ${replacedName}; }
    mv ${uploaded}/$part .
  done
  rm -rf ${uploaded}; sync -f .`

/**
 * Empties the store, because a surviving SeaweedFS would still list the files whose only copies
 * were on lost machines.
 */
const emptyStoreScript = (replacedName: string): string => `cd /var/lib/ringset-store || exit 0
  kept=${installed.data}/${replacedName}/store; mkdir -p $kept
  find . -mindepth 1 -maxdepth 1 -exec mv --backup=numbered -t $kept {} +`

/** Makes the former data expire. The nodes delete it, so their user must own all of it. */
const expiryScript = (replacedName: string): string => `cd ${installed.data}
  [ -d ${replacedName} ] && [ ! -L ${replacedName} ] || exit 0
  file=${replacedName}/${expiryFileName}; rm -f $file; set -C
  printf %s ${quoted(expiryText({ madeAtMs: Date.now() }))} >$file
  chown -hR --reference=. ${replacedName}`

/**
 * The script that fixes the repository's ownership, because on a new machine the nodes' user may
 * have a different uid.
 */
const repositoryScript = (path: string): string => `cd ${quoted(path)} 2>/dev/null || exit 0
  ls backups/*/index >/dev/null 2>&1 || exit 0
  id ringset >/dev/null 2>&1 ||
    useradd --system --user-group --home-dir /nonexistent --shell /usr/sbin/nologin ringset
  setpriv --reuid ringset --regid ringset --init-groups test -w backups ||
    { chown ringset: . && chown -hR ringset: $(ls -d backups files 2>/dev/null); } ||
    echo 'warning: the user ringset cannot write to the backup repository' >&2`

/** A deployment's machines. `draft` holds the deployment as it will be after the restore. */
export function deployedTarget(site: Site, draft: string, request: RestoreRequest): RestoreTarget {
  const { config, setup } = readDeployment(draft)
  const isStoreMoved = !isDeepStrictEqual(setup.seaweedfs, readSetup(originalOf(draft)).seaweedfs)
  const hosts = hostsOf(config)
  const onAll = async (script: string): Promise<string[]> => {
    const outputs: string[] = []
    for (const host of hosts) outputs.push(await site.shell(host, script))
    return outputs
  }
  return {
    place: hosts.join(', '),
    root: installed.data,
    check: () => check(site, draft, request),
    list: async () => (await onAll(`ls ${installed.data} || true`)).join('').split('\n'),
    async read(name) {
      const copy = mkdtempSync(join(dirname(draft), `${name || 'present'}-`))
      // Tolerate exit code 1, which means that a running node changed a file. The data is reread
      // after the nodes stop.
      const script = `{ cd ${installed.data}/${name} && ls -d nodes/*/db nodes/*/table.bin; } 2>/dev/null |
        { cd ${installed.data}/${name} 2>/dev/null || true; tar -c -T - || [ $? = 1 ]; }`
      for (const host of hosts) {
        site.onProgress(`reading ${name || 'the current data'} on ${host}`)
        await withTar(['-x', '-o', '-f', '-', '-C', copy], ({ stdin }) =>
          site.shell(host, script, '', stdin)
        )
      }
      return copy
    },
    async upload() {
      for (const host of hosts) {
        site.onProgress(`copying the data to ${host}`)
        const nodes = config.nodes.filter(node => node.host === host)
        const paths = nodes.map(({ id }) => `nodes/${id}`)
        const hasEntry = nodes.some(({ roles }) => roles.some(({ role }) => role === 'entry'))
        if (hasEntry && existsSync(dataFolder(draft).filesFolder)) paths.push('files')
        const script = `rm -rf ${uploaded}; sync -f "$d"; mv "$d" ${uploaded}`
        await send(site.shell, host, { folder: draft, paths, below: installed.data }, script)
      }
    },
    async stop() {
      await onAll(stopScript('ringset(-node-[^ ]+)?'))
      // SeaweedFS cannot change its CA in a rolling restart, so it is installed as if it were new.
      if (request.isBreakIn || isStoreMoved)
        await onAll(`${stopScript('ringset-store-[a-z]+')}; rm -rf ${installed.store}`)
    },
    async swap(replacedName) {
      await onAll(swapScript(replacedName))
      if (isStoreMoved) await onAll(emptyStoreScript(replacedName))
      await onAll(expiryScript(replacedName))
    },
    async start() {
      const { to } = config.backup
      if (!request.isTrial && to?.startsWith('/')) await onAll(repositoryScript(to))
      await installAll(site, await prepareInstall({ ...site, onProgress() {} }, []), false)
      await awaitNodes(site, [])
    },
    connect() {
      const isKnown = existsSync(pathsOf(site.directory).revisions)
      const directory = isKnown ? site.directory : originalOf(draft)
      const former = readDeployment(directory).config
      const nodes = former.nodes.filter(({ host }) => hosts.includes(host))
      return controlFor({ ...former, nodes }, dataFolder(directory).credentialFile)
    }
  }
}

async function check(site: Site, draft: string, request: RestoreRequest): Promise<void> {
  const { change } = pathsOf(site.directory)
  if (existsSync(change)) {
    const text = `a machine change is unfinished: complete it, or delete ${change}`
    throw new RingsetError('USAGE', text)
  }
  await prepareInstall({ ...site, directory: draft }, []).catch((error: RingsetError) => {
    const text = error.message.replaceAll(draft, site.directory)
    if (error.code === 'DEPLOYMENT_DIFFERS') throw new RingsetError(error.code, text)
    if (error.code !== 'MACHINE_FAILED' || request.hosts) throw error
    throw new RingsetError(error.code, `${text}\nTo restore onto other machines, add --hosts.`)
  })
  if (request.isTrial) return
  // Check for machines that would be left running: they would keep serving users, and their
  // revocations would be lost.
  const hosts = hostsOf(readDeployment(draft).config)
  const running = await withNodes({ directory: originalOf(draft) }, hosts, (control, { nodes }) => {
    const left = nodes.filter(({ host }) => !hosts.includes(host))
    const asked = left.map(({ id, host }) =>
      control
        .node(id)
        .status(true)
        .then(() => host)
    )
    return Promise.any(asked).catch(() => undefined)
  })
  if (running === undefined) return
  const text = `the former cluster is still running on ${running}: stop it, and pass a copy of its ${installed.data} with --newer. To test the backup, add --trial`
  throw new RingsetError('USAGE', text)
}
