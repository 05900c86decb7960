import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { generateIdentity, identityToRecipient } from 'age-encryption'
import type { Command } from 'commander'
import { counted } from '../../../src/base/counted.ts'
import { RingsetError } from '../../../src/base/errors.ts'
import { loadConfig } from '../../../src/config/config.ts'
import { dataFolder } from '../../../src/config/data-folder.ts'
import { backup as backupSchema } from '../../../src/config/schema/backup-schema.ts'
import { readKeyFile } from '../../../src/config/secrets.ts'
import type { Manifest } from '../../../src/operations/backup/backup-folder.ts'
import type { BackupOptions } from '../../../src/operations/backup/create-backup.ts'
import { createBackup } from '../../../src/operations/backup/create-backup.ts'
import { fetchBackup } from '../../../src/operations/backup/repository/fetch-backup.ts'
import { openObjectStore } from '../../../src/operations/backup/repository/object-store.ts'
import { Repository } from '../../../src/operations/backup/repository/repository.ts'
import { runBackup } from '../../../src/operations/backup/repository/run-backup.ts'
import { restoreBackup } from '../../../src/operations/backup/restore-backup.ts'
import { planTakeover } from '../../../src/operations/backup/takeover.ts'
import { exclusionsOf, verifyBackup } from '../../../src/operations/backup/verify-backup.ts'
import { supervisedNodes } from '../../../src/operations/launch/supervised.ts'
import type { ClusterControl } from '../../../src/services/control/cluster-control.ts'
import { withProgram } from '../../invocation.ts'
import {
  type ClusterOptions,
  type DataOptions,
  durationMs,
  type JsonOptions,
  matching,
  wholeNumber,
  withCluster,
  withData,
  withExample,
  withFoundData,
  withJson
} from '../../options.ts'
import {
  bytesText,
  clean,
  note,
  print,
  printJson,
  printText,
  tableLines
} from '../../output/terminal.ts'
import { StopSignals } from '../../stop-signals.ts'
import { withControl } from '../../target.ts'

interface CreateOptions extends ClusterOptions {
  readonly maxRate?: number
  readonly files: boolean
  readonly archive: boolean
  readonly acceptLoss?: boolean
}

interface RepositoryOptions extends DataOptions, JsonOptions {
  readonly config?: string
  readonly to?: string
  readonly s3Credentials?: string
  readonly s3Region?: string
}

interface RunOptions extends CreateOptions, RepositoryOptions {
  readonly check: number
  readonly unlessWithin?: number
}

interface FetchOptions extends RepositoryOptions {
  readonly identity?: string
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
  withCluster(withContent(create), 'ringset backup create backups/monday')
  create.action((directory: string, options: CreateOptions) => runCreate(directory, options))
  const verify = command
    .command('verify')
    .argument('<dir>', 'folder of a backup')
    .description('read a whole backup and compare its checksums')
  withExample(withJson(verify), 'ringset backup verify backups/monday')
  verify.action((directory: string, options: JsonOptions) => runVerify(directory, options))
  addRepositoryCommands(command)
}

function withContent(command: Command): Command {
  return command
    .option('--max-rate <MiB/s>', 'limit for reading from each set', wholeNumber(1, 100_000))
    .option('--no-archive', 'omit the messages that only the archive has')
    .option('--no-files', 'omit the files of messages')
    .option('--accept-loss', 'record missing files and messages as lost')
}

function addRepositoryCommands(command: Command): void {
  const add = (name: string, about: string): Command =>
    command
      .command(name)
      .description(about)
      .option('-c, --config <file>', 'configuration (default: that of the data folder)')
      .option('--to <place>', 'the repository, instead of `backup.to`')
      .option('--s3-credentials <file>', 'instead of `backup.credentialsFile`')
      .option('--s3-region <name>', 'instead of `backup.region`')
  const run = add('run', 'add a backup to the repository, verify it, and delete old ones')
    .option('--check <percent>', 'of the files of earlier runs to read', wholeNumber(0, 100), 5)
    .option('--unless-within <time>', 'do nothing if a backup is more recent', durationMs)
  withCluster(withContent(run), 'ringset backup run --to /mnt/backups').action(
    (options: RunOptions) => runScheduled(options).catch(error => reportFailed(options, error))
  )
  const list = add('list', 'list the backups of the repository')
  withExample(withJson(withFoundData(list)), 'ringset backup list --to /mnt/backups').action(
    runList
  )
  const fetch = add('fetch', 'copy a backup from the repository into a folder, for a restore')
    .argument('<name>', 'from `backup list`, or `latest`')
    .argument('<dir>', 'a new or empty folder')
    .option('--identity <file>', 'private key, for an encrypted backup')
    .option('--accept-loss', 'omit damaged files of messages')
  withExample(withJson(withFoundData(fetch)), 'ringset backup fetch latest fetched').action(
    runFetch
  )
  const keygen = command
    .command('keygen')
    .argument('<file>', 'a new file for the private key')
    .description('make a pair of keys for encrypted backups, and print the public one')
  withExample(withJson(keygen), 'ringset backup keygen backup-key.txt').action(makeKey)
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

/** Runs `work` until Ctrl-C. */
function withBackup<T>(
  options: CreateOptions,
  work: (control: ClusterControl, content: BackupOptions) => Promise<T>
): Promise<T> {
  const signals = new StopSignals()
  const cancelled = new AbortController()
  signals.stop.addEventListener('abort', () => {
    cancelled.abort(new RingsetError('CANCELLED', 'the backup was cancelled'))
  })
  const bytesPerSecond = options.maxRate && options.maxRate * mebibyte
  return withControl(options, control =>
    work(control, {
      bytesPerSecond,
      withoutArchive: !options.archive,
      withoutFiles: !options.files,
      acceptsLoss: options.acceptLoss,
      signal: cancelled.signal
    })
  ).finally(() => signals.release())
}

function openRepository(options: RepositoryOptions) {
  const { data, to, s3Credentials, s3Region } = options
  const folder = dataFolder(data)
  const supervised = supervisedNodes(folder).map(({ configFile }) => configFile)
  const usual = [...supervised, join(data, 'cluster.yaml'), folder.configFile]
  const path = options.config ?? usual.find(file => existsSync(file))
  const config = path === undefined ? undefined : loadConfig(path)
  const settings = { ...(config?.backup ?? backupSchema.parse({})) }
  settings.to = to ?? settings.to
  settings.credentialsFile = s3Credentials ?? settings.credentialsFile
  settings.region = s3Region ?? settings.region
  if (settings.to === undefined) {
    throw new RingsetError('USAGE', 'name a repository with --to, or with `backup.to` in --config')
  }
  const freeBytes = 2 * (config?.storage.reserveBytes ?? 0)
  const repository = new Repository(openObjectStore(settings, freeBytes))
  return { repository, settings, freeBytes, isConfigured: config !== undefined }
}

async function runScheduled(options: RunOptions): Promise<void> {
  const { repository, isConfigured, ...limits } = openRepository(options)
  if (!isConfigured) {
    throw new RingsetError('USAGE', '--config is needed: it says what to encrypt and to keep')
  }
  const own = { checkShare: options.check / 100, unlessWithinMs: options.unlessWithin }
  const run = await withBackup(options, (control, content) =>
    runBackup(control, repository, { ...content, ...limits, ...own })
  )
  if (typeof run === 'string') {
    return options.json ? printJson({ name: run, skipped: true }) : print(`${run} is recent enough`)
  }
  const { manifest, name, copied, repaired, pruned } = run
  const { writtenBytes } = repository
  const lacks = exclusionsOf(manifest)
  if (options.json) return printJson({ name, copied, repaired, writtenBytes, pruned, lacks })
  const title = `wrote and verified ${name}: ${bytesText(writtenBytes)}, ${counted(copied, 'new file')}`
  printBackup(title, manifest, limits.settings.recipients.length > 0)
  for (const old of pruned) print(`deleted ${old}`)
  if (repaired > 0) note(`warning: the repository had ${counted(repaired, 'damaged file')}`)
}

/** Lets `status` report the failure, unless the run was meant for another repository. */
async function reportFailed(options: RunOptions, error: unknown): Promise<never> {
  const { to, connect, config } = options
  const isOfCluster = to === undefined && (connect === undefined || config !== undefined)
  const { code } = error as RingsetError
  if (isOfCluster && !['CANCELLED', 'NOT_IN_PRODUCTION', 'USAGE'].includes(code)) {
    await withControl(options, async control => {
      const { nodes } = await control.sample()
      await Promise.allSettled(
        nodes.map(({ id }) => control.node(id).calls.recordBackupFailure({}))
      )
    }).catch(() => {})
  }
  throw error
}

async function runList(options: RepositoryOptions): Promise<void> {
  const found = await openRepository(options).repository.backups()
  const backups = found.map(({ objects, isComplete, ...one }) => ({ ...one, complete: isComplete }))
  if (options.json) return printJson({ backups })
  if (backups.length === 0) return print('The repository has no backup.')
  const rows = backups.map(backup => [
    backup.name,
    backup.clusterId,
    backup.complete ? 'yes' : 'no'
  ])
  for (const line of tableLines(['name', 'cluster', 'complete'], rows)) print(line)
  for (const { name, atMs } of backups) {
    if (atMs > Date.now() + 60_000) note(`warning: a wrong clock has named ${name}`)
  }
}

async function runFetch(name: string, directory: string, options: FetchOptions): Promise<void> {
  const manifest = await fetchBackup(openRepository(options).repository, name, directory, {
    identities: options.identity && readKeyFile(options.identity),
    acceptsLoss: options.acceptLoss
  })
  if (options.json) printJson(reportOf(directory, manifest))
  else printBackup(`wrote and verified ${directory}`, manifest)
}

async function makeKey(file: string, { json }: JsonOptions): Promise<void> {
  if (existsSync(file)) throw new RingsetError('USAGE', `${file} exists, and is not replaced`)
  const identity = await generateIdentity()
  const recipient = await identityToRecipient(identity)
  const text = `# public key: ${recipient}\n${identity}\n`
  writeFileSync(file, text, { flag: 'wx', mode: 0o600, flush: true })
  if (json) return printJson({ file, recipient })
  note(`Keep ${file} away from the cluster. Add this key to \`backup.recipients\`:`)
  print(recipient)
}

async function runCreate(directory: string, options: CreateOptions): Promise<void> {
  const { manifest, heldMs, uninformed } = await withBackup(options, (control, content) =>
    createBackup(control, directory, content)
  )
  if (options.json) {
    return printJson({ ...reportOf(directory, manifest), heldMs, uninformed })
  }
  printBackup(`wrote ${directory}`, manifest)
  if (uninformed.length > 0) note(`the metrics of ${uninformed.join(', ')} lack this backup`)
}

async function runVerify(directory: string, { json }: JsonOptions): Promise<void> {
  if (existsSync(join(directory, 'backups'))) {
    throw new RingsetError('USAGE', 'for a repository, `ringset backup fetch` verifies a backup')
  }
  const { manifest } = (await verifyBackup(directory)).reader
  const verdict = exclusionsOf(manifest).length === 0 ? 'complete and undamaged' : 'undamaged'
  if (json) printJson(reportOf(directory, manifest))
  else printBackup(`${directory} is ${verdict}`, manifest)
}

async function runRestore(directory: string, options: RestoreOptions): Promise<void> {
  const { config, data, node, json } = options
  if (existsSync(dataFolder(data).connectFile)) {
    throw new RingsetError('USAGE', `${data} has a deployment: use \`ringset deploy restore\``)
  }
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

function printBackup(title: string, manifest: Manifest, isEncrypted = false): void {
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
  const state = isEncrypted ? 'encrypted' : 'not encrypted'
  print(`\nThe backup is ${state}, and contains no secret. Keep with it:`)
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

const clusterId = matching(/^[0-9a-f]{12}$/, '12 lowercase hex digits')
