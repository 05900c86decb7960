import { existsSync, mkdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { counted, RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import {
  ageMaxMs,
  backup as backupSchema,
  dataFolder,
  loadConfig,
  readKeyFile
} from '@ringset/control/config'
import { editedTextOf } from '@ringset/control/machine'
import {
  type CheckOptions,
  checkBackup,
  downgradeBackupOf,
  exclusionsOf,
  isSigned,
  levelOf,
  openObjectStore,
  Repository,
  replacementWarning,
  runBackup
} from '@ringset/operations/backup'
import {
  credentialFileOf,
  type DataOptions,
  durationMs,
  type JsonOptions,
  wholeNumber,
  withCluster,
  withControl,
  withExample,
  withFoundData,
  withJson
} from '@ringset/operations/cli'
import {
  deriveSigningKeys,
  encryptBundle,
  identitiesIn,
  installedSigningKeys,
  missingKeyAdvice,
  pathsOf,
  type SigningKey,
  signingKeysFile,
  unsignedAdvice
} from '@ringset/operations/deploy'
import { secretsFolder, supervisedNodes } from '@ringset/operations/launch'
import {
  checkOnMachines,
  deployedSettings,
  listOnMachines,
  runOnMachine
} from '@ringset/operations/machines'
import {
  bytesText,
  clean,
  exitCodeOf,
  exitCodes,
  inputText,
  note,
  print,
  printJson,
  printText,
  reportFailure,
  StopSignals,
  tableLines
} from '@ringset/operations/terminal'
import { clusterVersionOf } from '@ringset/routing-table'
import type { Command } from 'commander'
import { accessTo, withSsh } from '../machines/site-options.ts'
import { type CreateOptions, withBackup, withContent } from './backup-content.ts'
import { clusterFolderOf, printBackup, printContent } from './backup-lines.ts'

export interface RepositoryOptions extends DataOptions, JsonOptions {
  readonly config?: string
  readonly repository?: string
  readonly recoveryKey?: string
  readonly s3Credentials?: string
  readonly s3Region?: string
  readonly ssh?: string
}

interface RunOptions extends CreateOptions, RepositoryOptions {
  readonly check: number
  readonly unlessWithin?: number
  readonly every?: number
}

/**
 * The intervals for `--every`. They are short enough that a delayed backup stays within `doctor`'s
 * age threshold.
 */
const pauseMs = { usual: 1_800_000, clusterDown: 10_000 }

/** Standard input can be read only once, and a restore may need its key for several backups. */
let pipedKey: string | undefined

/** Throws BACKUP_KEY_MISSING if the file has no private key. */
export function readRecoveryKey(file: string): string {
  if (file === '-') pipedKey ??= inputText(file)
  const text = file === '-' ? pipedKey! : readKeyFile(file)
  if (identitiesIn(text).length > 0) return text
  const remedy =
    'A recovery key begins with AGE-SECRET-KEY-1, and has 58 more letters and digits. The public key, age1…, cannot open a backup.'
  const name = file === '-' ? 'standard input' : file
  throw new RingsetError('BACKUP_KEY_MISSING', `${name} contains no key`, { remedy })
}

/** Adds the options for a repository in S3. */
export function withBucket(command: Command): Command {
  return command
    .option('--s3-credentials <file>', 'overrides `backup.credentialsFile`')
    .option('--s3-region <name>', 'overrides `backup.region`')
}

/**
 * Adds the `ringset backup` subcommands for a repository.
 * @json backup run: `{name, copied, repaired, writtenBytes, pruned, lacks, signed}`, or `{name,
 * skipped}`
 * @json backup list: `{backups: [{name, clusterId, atMs, complete, version, clusterVersion,
 * keptForDowngrade, signature, machines}]}`
 * @json backup check: `{name, clusterId, atMs}`
 */
export function addRepositoryCommands(command: Command): void {
  const add = (name: string, about: string): Command =>
    withBucket(command.command(name).description(about))
      .option('-c, --config <file>', 'configuration (default: that of the data directory)')
      .option('--repository <place>', 'the repository, instead of `backup.to`')
  const finish = (added: Command, example: string) =>
    withExample(withJson(withFoundData(added)), example)
  const run = add('run', 'add a backup to the repository, verify it, and delete old ones')
    .option(
      '--check <percent>',
      'fraction of previously backed-up files to verify',
      wholeNumber(0, 100),
      5
    )
    .option('--unless-within <duration>', 'do nothing if a backup is more recent', durationMs)
    .option(
      '--every <duration>',
      'keep running, and take a backup whenever the latest is this old',
      durationMs
    )
  withCluster(withSsh(withContent(run)), 'ringset backup run --repository /mnt/backups').action(
    (options: RunOptions) => (options.every ? repeat(options, options.every) : runOnce(options))
  )
  const list = add('list', 'list the backups in the repository')
  list.option('--recovery-key <file>', 'verify the signatures with this key; - for stdin')
  finish(withSsh(list), 'ringset backup list --repository /mnt/backups').action(runList)
  const check = add('check', 'check that the newest backup in the repository can be restored')
  check
    .option('--cluster-id <hex>', 'consider only backups of this cluster')
    .option('--quick', 'read only about 64 MiB of the messages, and three files')
    .option('--suspect <part>', 'with --quick: read this part first')
  finish(withSsh(check), 'ringset backup check').action(runCheck)
}

const isDeployment = ({ data, config }: RepositoryOptions): boolean =>
  config === undefined && existsSync(dataFolder(data).connectFile)

/** Access to a deployment's machines, if the repository is a folder on them. */
export function machinesOf(options: RepositoryOptions) {
  const isThere =
    options.repository === undefined &&
    isDeployment(options) &&
    deployedSettings(options.data).to?.startsWith('/')
  return isThere ? accessTo(options.data, options) : undefined
}

/** Returns the configuration file given in the options, or else the data directory's. */
export function configFileOf({ data, config }: RepositoryOptions): string | undefined {
  const folder = dataFolder(data)
  const supervised = supervisedNodes(folder).map(({ configFile }) => configFile)
  const usual = [...supervised, join(data, 'cluster.yaml'), folder.configFile]
  return config ?? usual.find(file => existsSync(file))
}

/** Returns the configuration's `backup` section, with command-line overrides applied. */
export function settingsOf(options: RepositoryOptions) {
  const { data, repository, s3Credentials, s3Region } = options
  const path = configFileOf(options)
  const config = path === undefined ? undefined : loadConfig(path)
  const own = isDeployment(options) ? deployedSettings(data) : config?.backup
  const settings = { ...(own ?? backupSchema.parse({})) }
  settings.to = repository ?? settings.to
  settings.credentialsFile = s3Credentials ?? settings.credentialsFile
  settings.region = s3Region ?? settings.region
  return { settings, config }
}

function openRepository(
  options: RepositoryOptions,
  keys: readonly SigningKey[],
  mayCreate = false
) {
  const { data } = options
  const { settings, config } = settingsOf(options)
  if (settings.to === undefined) {
    throw new RingsetError(
      'USAGE',
      'specify a repository with --repository, or with `backup.to` in --config'
    )
  }
  // Create only the default folder. Any other may be missing because its disk is not mounted.
  if (
    mayCreate &&
    settings.to === join(dataFolder(data).root, 'repository') &&
    process.getuid?.() !== 0
  )
    mkdirSync(settings.to, { recursive: true, mode: 0o700 })
  const freeBytes = 2 * (config?.storage.reserveBytes ?? 0)
  const repository = new Repository(openObjectStore(settings, freeBytes), keys)
  return { repository, settings, freeBytes, config }
}

/** The installed keys with which this cluster signs its backups. */
function ownSigningKeys(options: RepositoryOptions): SigningKey[] {
  const { recipients } = settingsOf(options).settings
  const keys = installedSigningKeys(secretsFolder(options.data).root)
  return keys.filter(({ recipient }) => recipients.includes(recipient))
}

/** Replaces the timer when running in a container. Runs until it receives a signal. */
async function repeat(options: RunOptions, everyMs: number): Promise<void> {
  const { stop } = new StopSignals()
  while (!stop.aborted) {
    // Jitter keeps machines that share a repository from starting at the same time.
    let waitMs = Math.min(pauseMs.usual, everyMs / 2) * (0.5 + Math.random() / 2)
    try {
      await runHere({ ...options, unlessWithin: everyMs })
    } catch (error) {
      if (stop.aborted) return
      // The nodes may be starting. If they stay down, the backup is reported as overdue.
      if (error instanceof RingsetError && exitCodeOf(error.code) === exitCodes.unreachable) {
        note(`waiting for the cluster: ${clean(error.message)}`)
        waitMs = pauseMs.clusterDown
      } else {
        reportFailure(error, options.json ?? false)
        await recordFailure(options, error)
      }
    }
    await pause(waitMs, stop)
  }
}

async function runOnce(options: RunOptions): Promise<void> {
  const machines = machinesOf(options)
  if (machines === undefined) {
    return await runHere(options).catch(async error => {
      await recordFailure(options, error)
      throw error
    })
  }
  const { check, unlessWithin, maxRate, archive, files, acceptLoss, json } = options
  const words = [
    `--check=${check}`,
    unlessWithin && `--unless-within=${unlessWithin}ms`,
    maxRate && `--max-rate=${maxRate}`,
    !archive && '--no-archive',
    !files && '--no-files',
    acceptLoss && '--accept-loss',
    json && '--json'
  ].filter(word => typeof word === 'string')
  const output = await runOnMachine(machines, words)
  for (const line of output.trimEnd().split('\n')) print(clean(line))
}

async function runHere(options: RunOptions): Promise<void> {
  const { repository, config, ...limits } = openRepository(options, ownSigningKeys(options), true)
  if (config === undefined) {
    throw new RingsetError(
      'USAGE',
      '--config is required: it contains the encryption and retention settings'
    )
  }
  // With another --credential, the data directory may hold the secrets of another cluster, or none.
  const secrets = secretsFolder(options.data)
  const bundle =
    credentialFileOf(options) === secrets.credentialFile
      ? await encryptBundle(limits.settings.recipients, secrets.root, configFileOf(options))
      : undefined
  const own = {
    bundle,
    checkShare: options.check / 100,
    unlessWithinMs: options.unlessWithin,
    spareDirectory: options.data
  }
  const run = await withBackup(options, (control, content) =>
    runBackup(control, repository, { ...content, ...limits, ...own })
  )
  if (typeof run === 'string') {
    return options.json ? printJson({ name: run, skipped: true }) : print(`${run} is recent enough`)
  }
  const { manifest, name, copied, repaired, pruned, warning } = run
  const { writtenBytes } = repository
  const lacks = exclusionsOf(manifest)
  const { disputes } = manifest
  const unsigned = unsignedAdvice(limits.settings.recipients, repository.keys)
  const signed = repository.keys.length > 0
  if (options.json)
    return printJson({
      name,
      copied,
      repaired,
      writtenBytes,
      pruned,
      lacks,
      disputes,
      warning,
      signed
    })
  const title = `wrote and verified ${name}: ${bytesText(writtenBytes)}, ${counted(copied, 'new file')}`
  if (limits.settings.recipients.length === 0) {
    printBackup(title, manifest, clusterFolderOf(options))
    printText(`To include the secrets and the configuration, ${missingKeyAdvice.remedy}.`)
  } else {
    printContent(title, manifest)
    print(
      `\nThe backup is encrypted${signed ? ' and signed' : ''}, and ${bundle ? 'has' : 'lacks'} the secrets and the configuration.`
    )
  }
  for (const old of pruned) print(`deleted ${old}`)
  if (warning) printText(`warning: ${warning}`)
  if (unsigned) printText(`warning: ${unsigned.text}: ${unsigned.remedy}`)
  if (repaired > 0) note(`warning: the repository had ${counted(repaired, 'damaged file')}`)
}

/** Lets `status` report the failure, unless the run was meant for another repository. */
async function recordFailure(options: RunOptions, error: unknown): Promise<void> {
  const { repository, connect, config } = options
  const isOfCluster = repository === undefined && (connect === undefined || config !== undefined)
  const { code } = error as RingsetError
  if (!isOfCluster || ['CANCELLED', 'NOT_IN_PRODUCTION', 'USAGE'].includes(code)) return
  await withControl(options, async control => {
    const { nodes } = await control.sample()
    await Promise.allSettled(nodes.map(({ id }) => control.node(id).calls.recordBackupFailure({})))
  }).catch(() => {})
}

async function listHere(options: RepositoryOptions) {
  const { data, recoveryKey } = options
  const text = recoveryKey ? readRecoveryKey(recoveryKey) : editedTextOf(pathsOf(data).recoveryKey)
  const keys = [...(await deriveSigningKeys(text)), ...ownSigningKeys(options)]
  const found = await openRepository(options, keys).repository.backups()
  return found.map(({ objects, isComplete, ...one }) => ({ ...one, complete: isComplete }))
}

async function runList(options: RepositoryOptions): Promise<void> {
  const machines = machinesOf(options)
  if (machines && options.recoveryKey !== undefined) {
    const text = 'the machines verify signatures with their own key: omit --recovery-key'
    throw new RingsetError('USAGE', text)
  }
  const found = await (machines ? listOnMachines(machines) : listHere(options))
  const complete = found.filter(one => one.complete)
  const forDowngrade = [...new Set(complete.map(one => one.clusterId))].map(id =>
    downgradeBackupOf(complete.filter(one => one.clusterId === id))
  )
  const backups = found.map(one => {
    const level = one.complete ? levelOf(one) : undefined
    return {
      ...one,
      version: one.position?.version ?? null,
      clusterVersion: level === undefined ? null : clusterVersionOf(level),
      keptForDowngrade: forDowngrade.includes(one)
    }
  })
  if (options.json) return printJson({ backups })
  if (backups.length === 0) return print('The repository has no backup.')
  const rows = backups.map(backup =>
    [
      backup.name,
      backup.clusterId,
      backup.version ?? '-',
      backup.clusterVersion ?? '-',
      backup.signature,
      backup.complete ? 'yes' : 'no',
      ...('machines' in backup ? [backup.machines.join(', ')] : [])
    ].map(clean)
  )
  const head = [
    'name',
    'cluster',
    'made by',
    'needs',
    'signature',
    'complete',
    ...(machines ? ['found on'] : [])
  ]
  for (const line of tableLines(head, rows)) print(line)
  for (const { name, clusterVersion } of backups.filter(one => one.keptForDowngrade))
    printText(`${clean(name)} is kept for a downgrade to version ${clusterVersion}.`)
  const warning = backups.map(one => replacementWarning(backups, one)).find(Boolean)
  if (warning) note(`warning: ${clean(warning)}`)
  for (const backup of backups) {
    const name = clean(backup.name)
    if (backup.complete && backup.position === undefined)
      note(`warning: backups/${name}/position is missing or damaged`)
    if (backup.atMs <= Date.now() + 60_000) continue
    const doubt = isSigned(backup) ? '' : ', unless somebody else has planted them'
    note(`warning: the clock was wrong when these backups were named${doubt}: ${name}`)
  }
}

async function runCheck(options: RepositoryOptions & CheckOptions): Promise<void> {
  const machines = machinesOf(options)
  const checkHere = () => {
    const { repository, config } = openRepository(options, ownSigningKeys(options))
    const keyFile = statSync(signingKeysFile(secretsFolder(options.data).root), {
      throwIfNoEntry: false
    })
    const hasNewKeys = keyFile && Date.now() - keyFile.mtimeMs < ageMaxMs
    return checkBackup(repository, {
      ...options,
      hasNewKeys,
      setIds: config?.sets.map(({ id }) => id)
    })
  }
  const words = options.clusterId === undefined ? [] : [`--cluster-id=${options.clusterId}`]
  if (options.quick) words.push('--quick')
  if (options.suspect) words.push(`--suspect=${options.suspect}`)
  const { name, clusterId, atMs } = await (machines
    ? checkOnMachines(machines, words)
    : checkHere())
  if (options.json) printJson({ name, clusterId, atMs })
  else {
    const state = options.quick ? 'is complete, the parts that were read are intact' : 'is intact'
    print(`${clean(name)} ${state}, and it matches the configuration`)
  }
}
