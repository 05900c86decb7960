import { type Command, InvalidArgumentError } from 'commander'
import { counted } from '../../../src/base/counted.ts'
import { RingsetError } from '../../../src/base/errors.ts'
import type { Manifest } from '../../../src/operations/backup/backup-folder.ts'
import { createBackup } from '../../../src/operations/backup/create-backup.ts'
import { restoreBackup } from '../../../src/operations/backup/restore-backup.ts'
import { planTakeover } from '../../../src/operations/backup/takeover.ts'
import {
  exclusionsOf,
  mustHaveFiles,
  verifyBackup
} from '../../../src/operations/backup/verify-backup.ts'
import { withProgram } from '../../invocation.ts'
import {
  type ClusterOptions,
  type DataOptions,
  type JsonOptions,
  wholeNumber,
  withCluster,
  withData,
  withExample,
  withJson
} from '../../options.ts'
import { clean, note, print, printJson, printText, tableLines } from '../../output/terminal.ts'
import { StopSignals } from '../../stop-signals.ts'
import { withControl } from '../../target.ts'

interface CreateOptions extends ClusterOptions {
  readonly maxRate?: number
  readonly files: boolean
  readonly archive: boolean
  readonly acceptLoss?: boolean
}

interface RestoreOptions extends DataOptions, JsonOptions {
  readonly config: string
  readonly secrets?: string
  readonly node?: string[]
  readonly clusterId?: string
}

interface TakeoverOptions extends ClusterOptions {
  readonly from?: string
  readonly acceptLoss?: boolean
  readonly yes?: boolean
}

const mebibyte = 1024 * 1024

export function configureBackup(command: Command): void {
  withExample(
    command,
    'ringset backup create backups/monday',
    'ringset backup verify backups/monday'
  )
  const create = command
    .command('create')
    .argument('<dir>', 'a new or empty folder')
    .description('copy the running cluster into a folder, without a pause')
    .option('--max-rate <MiB/s>', 'limit for reading from each set', wholeNumber(1, 100_000))
    .option('--no-archive', 'omit the messages that only the archive has')
    .option('--no-files', 'omit the files of messages')
    .option('--accept-loss', 'record missing files and messages as lost')
  withCluster(create, 'ringset backup create backups/monday')
  create.action((directory: string, options: CreateOptions) => runCreate(directory, options))
  const verify = command
    .command('verify')
    .argument('<dir>', 'folder of a backup')
    .description('read a whole backup and compare its checksums')
  withExample(withJson(verify), 'ringset backup verify backups/monday')
  verify.action((directory: string, options: JsonOptions) => runVerify(directory, options))
}

export function configureRestore(command: Command): void {
  command
    .argument('<dir>', 'folder of a backup')
    .requiredOption('-c, --config <file>', 'configuration of the new cluster, with the same sets')
    .option('--secrets <dir>', 'folder with the secrets of the original cluster')
    .option('--node <ids>', 'restore only these nodes, separated by commas', ids => ids.split(','))
    .option('--cluster-id <hex>', 'with --node: the same new id on each machine', clusterId)
  withExample(
    withJson(withData(command)),
    'ringset restore backups/monday -c new.yaml --data new --secrets old'
  )
  command.action((directory: string, options: RestoreOptions) => runRestore(directory, options))
}

export function configureTakeover(command: Command): void {
  command
    .option('--from <dir>', 'backup with the data that the stores may lack')
    .option('--accept-loss', 'continue although data is missing')
    .option('--yes', 'do it; without this, only show the plan')
  withCluster(command, 'ringset takeover --from backups/monday --data new --yes')
  command.action((options: TakeoverOptions) => runTakeover(options))
}

async function runCreate(directory: string, options: CreateOptions): Promise<void> {
  const signals = new StopSignals()
  const cancelled = new AbortController()
  signals.stop.addEventListener('abort', () => {
    cancelled.abort(new RingsetError('CANCELLED', 'the backup was cancelled'))
  })
  const bytesPerSecond = options.maxRate && options.maxRate * mebibyte
  const { manifest, heldMs, uninformed } = await withControl(options, control =>
    createBackup(control, directory, {
      bytesPerSecond,
      withoutArchive: !options.archive,
      withoutFiles: !options.files,
      acceptsLoss: options.acceptLoss,
      signal: cancelled.signal
    })
  ).finally(() => signals.release())
  if (options.json) {
    return printJson({ ...reportOf(directory, manifest), heldMs, uninformed })
  }
  printBackup(`wrote ${directory}`, manifest)
  if (uninformed.length > 0) note(`the metrics of ${uninformed.join(', ')} lack this backup`)
}

async function runVerify(directory: string, { json }: JsonOptions): Promise<void> {
  const { manifest } = (await verifyBackup(directory)).reader
  mustHaveFiles(manifest)
  const verdict = exclusionsOf(manifest).length === 0 ? 'complete and undamaged' : 'undamaged'
  if (json) printJson(reportOf(directory, manifest))
  else printBackup(`${directory} is ${verdict}`, manifest)
}

async function runRestore(directory: string, options: RestoreOptions): Promise<void> {
  const { config, data, node, json } = options
  if (node !== undefined && options.clusterId === undefined) {
    const text = '--node needs --cluster-id: 12 random hex digits, the same on each machine'
    throw new RingsetError('USAGE', text)
  }
  const { manifest, clusterId, nodeIds, secrets, warnings } = await restoreBackup({
    backupDirectory: directory,
    configFile: config,
    dataDirectory: data,
    secretsDirectory: options.secrets,
    nodeIds: node,
    clusterId: options.clusterId
  })
  if (secrets === 'other') {
    note('warning: the secret differs from the one at the time of the backup, so users')
    note(`may have to sign in again. Copy the kept \`secret\` into ${data} to avoid that.`)
  }
  for (const warning of warnings) note(`warning: ${warning}`)
  const origin = { clusterId: manifest.clusterId, backupAtMs: manifest.atMs }
  if (json) return printJson({ clusterId, origin, nodes: nodeIds, secrets, warnings })
  print(`restored ${counted(nodeIds.length, 'node')} into ${data}`)
  print(`from ${describe(manifest)}`)
  print(`The new cluster has the id ${clusterId}, and never joins the original.`)
  print('It is a trial, which changes no other system. When it runs, put it into')
  print(`production with: ${withProgram(`ringset takeover --from ${directory} --data ${data}`)}`)
  if (node !== undefined) return print('Restore the other nodes with the same id, then start all.')
  print(`Start it on this machine with: ${withProgram(`ringset up --data ${data}`)}`)
  print('For several machines, see docs/operate/backup.md.')
}

function runTakeover(options: TakeoverOptions): Promise<void> {
  const { from: backupDirectory, acceptLoss: acceptsLoss, yes = false, json } = options
  return withControl(options, async control => {
    const { run, ...plan } = await planTakeover(control, { backupDirectory, acceptsLoss })
    if (!json) {
      print(`Cluster ${plan.clusterId} (${plan.mode}). The takeover will:`)
      for (const step of plan.steps) printText(`  - ${clean(step)}`)
      for (const warning of plan.warnings) note(`warning: ${clean(warning)}`)
    }
    if (yes) await run()
    if (json) printJson({ ...plan, done: yes })
    else if (yes) print('The cluster is in production. Create a backup of it now.')
    else print('Nothing was changed. Add --yes to take over.')
  })
}

function reportOf(directory: string, manifest: Manifest): object {
  return { directory, ...manifest, lacks: exclusionsOf(manifest), keep: filesToKeep(manifest) }
}

function printBackup(title: string, manifest: Manifest): void {
  print(title)
  print(describe(manifest))
  const parts = [
    ...manifest.groups.map(group => ({
      ...group,
      name: group.set === '' ? 'arbiters' : `set ${group.set}`
    })),
    ...(manifest.archive ? [{ ...manifest.archive, name: 'archive' }] : [])
  ]
  const rows = parts.map(({ name, rows, sizeBytes }) => [
    name,
    rows.toLocaleString('en'),
    `${(sizeBytes / mebibyte).toFixed(2)} MiB`
  ])
  for (const line of tableLines(['group', 'rows', 'size'], rows)) print(line)
  const { files } = manifest
  if (files)
    print(`\n${counted(files.count, 'file')}, ${(files.sizeBytes / mebibyte).toFixed(2)} MiB`)
  for (const text of exclusionsOf(manifest)) printText(`It lacks ${text}.`)
  print('\nThe backup is not encrypted, and contains no secret. Keep with it:')
  const keep = filesToKeep(manifest).map(({ file, why }) => [file, why])
  for (const line of tableLines(['file', 'why'], keep)) print(line)
}

function describe({ cluster, clusterId, atMs }: Manifest): string {
  return `cluster ${cluster} (${clusterId}) at ${new Date(atMs).toISOString()}`
}

function filesToKeep({ namedFiles }: Manifest): { file: string; why: string }[] {
  return [
    { file: 'DATA/secret', why: 'without it, all users must sign in again' },
    { file: 'DATA/pki/authority.pem', why: 'without it, back ends need new credentials' },
    { file: 'the configuration', why: 'a restore needs the same sets and tenants' },
    ...namedFiles.map(file => ({ file, why: 'named in the configuration' }))
  ]
}

function clusterId(text: string): string {
  if (/^[0-9a-f]{12}$/.test(text)) return text
  throw new InvalidArgumentError('It must be 12 lowercase hex digits.')
}
