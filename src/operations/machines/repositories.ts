import { mkdtempSync } from 'node:fs'
import { join, relative } from 'node:path'
import { RingsetError } from '@ringset/base'
import { parseJson } from '@ringset/base/input'
import { type BackupSettings, installed } from '@ringset/control/config'
import { z } from 'zod'
import { positionSchema } from '#backup/repository/repository.ts'
import { openObjectStore } from '../backup/repository/object-store.ts'
import { Repository, type StoredBackup } from '../backup/repository/repository.ts'
import { signatureStates } from '../backup/repository/signatures.ts'
import { readDeployment } from '../deploy/deploy.ts'
import { hostsOf, pathsOf } from '../deploy/deploy-folder.ts'
import type { SigningKey } from '../deploy/signing-keys.ts'
import { quoted } from '../deploy/templates.ts'
import { asNodeUser, withTar } from './shell.ts'
import type { Access } from './site.ts'

/* Accesses a deployment's backup repository from the operator's computer. */

/** A repository whose backups may have to be copied to this computer before they are read. */
export interface ReadableRepository {
  readonly repository: Repository
  load?(backup: StoredBackup, withoutFiles: boolean): Promise<void>
}

const backupSchema = z.object({ name: z.string(), clusterId: z.string(), atMs: z.number() })
const errorSchema = z.object({ error: z.object({ text: z.string() }) })
const listSchema = z.object({
  backups: z.array(
    backupSchema.extend({
      complete: z.boolean(),
      position: positionSchema.optional(),
      // A machine with version 4.0.0 does not report it.
      signature: z.enum(signatureStates).default('unknown')
    })
  )
})

/** Returns the `backup` section, with the credentials path adjusted for this computer. */
export function deployedSettings(directory: string): BackupSettings {
  const { backup } = readDeployment(directory).config
  if (!backup.credentialsFile?.startsWith(`${installed.secrets}/`)) return backup
  const name = relative(installed.secrets, backup.credentialsFile)
  return { ...backup, credentialsFile: join(pathsOf(directory).otherSecrets, name) }
}

/**
 * Returns the output of `ringset backup` on `host`. Throws MACHINE_FAILED and REPOSITORY_FAILED.
 */
function backupOn({ shell }: Access, host: string, words: readonly string[]): Promise<string> {
  const hint =
    'ringset is not installed: with Compose, use `docker compose exec backup ringset` there'
  const script = `command -v ringset >/dev/null || { echo ${quoted(hint)} >&2; exit 1; }
    ${asNodeUser} backup ${words.map(quoted).join(' ')} --config ${installed.config} --data ${installed.data}`
  return shell(host, script).catch((failure: RingsetError) => {
    // With `--json`, the error of the command is an object.
    const { data } = errorSchema.safeParse(parseJson(failure.message.slice(`${host}: `.length)))
    if (data === undefined) throw failure
    throw new RingsetError('REPOSITORY_FAILED', `${host}: ${data.error.text}`, { host })
  })
}

/**
 * The results of the machines on which `work` succeeds. Throws the last error if it fails on all of
 * them.
 */
async function onMachines<T>(
  access: Access,
  work: (host: string) => Promise<T>,
  most = Infinity,
  hosts: readonly string[] = hostsOf(readDeployment(access.directory).config)
) {
  const results: { host: string; result: T }[] = []
  for (const host of hosts) {
    if (results.length >= most) break
    try {
      results.push({ host, result: await work(host) })
    } catch (error) {
      const isLastChance = results.length === 0 && host === hosts.at(-1)
      if (isLastChance || !(error instanceof RingsetError)) throw error
      access.onWarning(error.message)
    }
  }
  return results
}

function parsed<T>(schema: z.ZodType<T>, host: string, output: string): T {
  const { data } = schema.safeParse(parseJson(output))
  if (data === undefined)
    throw new RingsetError('MACHINE_FAILED', `${host}: its response is malformed`)
  return data
}

/** The backups in the folders of all machines, newest first. */
export async function listOnMachines(access: Access) {
  const lists = await onMachines(access, async host =>
    parsed(listSchema, host, await backupOn(access, host, ['list', '--json']))
  )
  const all = lists.flatMap(({ host, result }) => result.backups.map(one => ({ ...one, host })))
  return [...new Map(all.map(one => [one.name, one])).values()]
    .sort((a, b) => b.atMs - a.atMs)
    .map(({ host, ...backup }) => ({
      ...backup,
      machines: all.flatMap(other => (other.name === backup.name ? other.host : []))
    }))
}

/** The newest backup that passes the check on its machine. */
export async function checkOnMachines(access: Access, words: readonly string[]) {
  const results = await onMachines(access, async host =>
    parsed(backupSchema, host, await backupOn(access, host, ['check', '--json', ...words]))
  )
  return results.map(({ result }) => result).sort((a, b) => b.atMs - a.atMs)[0]!
}

/** Makes a backup on the first machine that responds, and returns the command's output. */
export async function runOnMachine(access: Access, words: readonly string[]): Promise<string> {
  const [first] = await onMachines(access, host => access.shell(host, 'true'), 1)
  return await backupOn(access, first!.host, ['run', ...words])
}

/**
 * Merges the repositories of all machines into one, by copying their indexes into `work`.
 * @param hosts the machines to read. Defaults to all of the deployment's hosts.
 */
export async function repositoryOnMachines(
  access: Access,
  work: string,
  keys: readonly SigningKey[],
  hosts?: readonly string[]
): Promise<ReadableRepository> {
  const settings = deployedSettings(access.directory)
  const local = mkdtempSync(join(work, 'repository-'))
  const remote = quoted(settings.to!)
  const copy = (host: string, patterns: string) =>
    withTar(['-x', '-f', '-', '-C', local], ({ stdin }) => {
      // Copy only regular files, and allow for any names: others can write to the repository.
      const script = `{ ! cd ${remote} || find ${patterns} -type f -print0 || true; } 2>/dev/null |
        { cd ${remote} 2>/dev/null || true; tar -c --null -T -; }`
      return access.shell(host, script, '', stdin)
    })
  const repository = new Repository(openObjectStore({ ...settings, to: local }), keys)
  const holders = new Map<string, string>()
  const copyIndexes = async (host: string): Promise<void> => {
    await copy(host, 'backups/*/index backups/*/position')
    for (const { name } of await repository.backups()) holders.set(name, holders.get(name) ?? host)
  }
  await onMachines(access, copyIndexes, Infinity, hosts).catch(({ message }: Error) => {
    const text = `${message}\nIf the machines are lost, specify a copy of the repository with --repository.`
    throw new RingsetError('MACHINE_FAILED', text)
  })
  return {
    repository,
    load: ({ name, clusterId }, withoutFiles) =>
      copy(holders.get(name)!, `backups/${name} ${withoutFiles ? '' : `files/${clusterId}`}`)
  }
}
