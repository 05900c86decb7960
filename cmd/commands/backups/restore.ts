import { existsSync, mkdirSync, readdirSync, rmdirSync } from 'node:fs'
import { RingsetError, shellWord } from '@ringset/base'
import {
  dataFolder,
  defaultDeployDirectory,
  foundDataDirectories,
  installed
} from '@ringset/control/config'
import { planTakeover } from '@ringset/operations/backup'
import {
  matching,
  sampleOf,
  seconds,
  withCluster,
  withControl,
  withSecrets
} from '@ringset/operations/cli'
import { keepKeyText } from '@ringset/operations/deploy'
import { atExit, secretsFolder } from '@ringset/operations/launch'
import {
  finishRestore,
  installedRestore,
  installRestore,
  isDeployment,
  type Journal,
  planMachineRestore,
  planRestore,
  type Restore,
  type RestoreRun,
  readJournal,
  removeUnusedWork,
  type SupervisedMachine,
  trialRefusal,
  withSurvivors
} from '@ringset/operations/machines'
import {
  clean,
  isConfirmed,
  note,
  paint,
  print,
  printJson,
  printText,
  withPlanOptions
} from '@ringset/operations/terminal'
import { modeOf } from '@ringset/routing-table'
import { isClosed } from '@ringset/routing-table/access'
import { type Command, Option } from 'commander'
import { hostList, type SiteOptions, withLockedSite } from '../machines/site-options.ts'
import {
  backupArgument,
  backupSourceOf,
  type SourceOptions,
  withBackupFolder,
  withBackupSource
} from './backup-source.ts'
import { planReplay, type Replay, type ReplayOptions, withReplayOptions } from './replay.ts'
import { configFileOf, settingsOf } from './repository.ts'

interface RestoreOptions extends SourceOptions, ReplayOptions, SiteOptions {
  readonly secrets?: string
  readonly adoptSecret?: true
  readonly trial?: true
  readonly breakIn?: true
  readonly again?: true
  readonly storesOnly?: true
  readonly node?: string
  readonly label?: string
}

interface Plan {
  readonly steps: readonly string[]
  readonly warnings: readonly string[]
}

const replayChoices = ['newer', 'until', 'resetPasswords', 'deletions', 'links'] as const

/**
 * @command restore: restore a cluster from a backup
 * @order 130
 * @json restore: `{clusterId, origin: {clusterId, backupAtMs}, mode, steps, warnings, replay,
 * recoveryKey, done, changed}`
 */
export function configureRestore(command: Command): void {
  withPlanOptions(command)
    .argument('[backup]', backupArgument)
    .option('--trial', 'test the backup without modifying external systems')
    .option(
      '--break-in',
      "replace the secret, the CA and the recovery key, and reset administrators' passwords"
    )
    .option('--hosts <hosts>', 'the new machines of a deployment, separated by commas', hostList)
    .option('-c, --config <file>', 'restore on this machine, with this configuration')
    .option('--accept-loss', 'continue even if files or archived messages are missing')
    .option('--again', 'abandon an unfinished restore, or repeat a completed one')
  withReplayOptions(withSecrets(withBackupSource(command)))
    .addOption(
      new Option(
        '--adopt-secret',
        "replace the folder's cluster secret with the backup's"
      ).conflicts(['secrets', 'breakIn', 'label', 'storesOnly'])
    )
    .addOption(
      new Option(
        '--stores-only',
        'keep the data; only reclaim and refill the external stores'
      ).conflicts(['trial', 'breakIn', 'hosts', 'again', 'label', 'node'])
    )
    .addOption(
      new Option('--label <text>', 'under a supervisor: the same new name on each machine')
        .argParser(matching(/^[\w-]{1,64}$/, '1 to 64 letters, digits, - or _'))
        .conflicts(['breakIn', 'hosts', 'again'])
    )
    .addOption(
      new Option(
        '--node <id>',
        "with --label: only install the data of this node's machine"
      ).conflicts(['trial', ...replayChoices])
    )
    .option(
      '--archive <file>',
      'release archive to install on the machines (default: the running one)'
    )
    .option('--downgrade', 'also replace a newer version')
    .option('--timeout <seconds>', 'timeout for each step', seconds, 600)
  withCluster(
    command,
    'ringset restore latest',
    'ringset restore latest --repository /mnt/backups --recovery-key recovery-key.txt --hosts 192.0.2.7',
    'ringset restore backups/monday --trial -c test.yaml --data test'
  ).action((backup: string | undefined, options: RestoreOptions) => {
    if (options.storesOnly) {
      if (backup === undefined) return restoreStores(undefined, options)
      return withBackupFolder(backup, options, folder => restoreStores(folder, options))
    }
    if (backup === undefined) throw new RingsetError('USAGE', `specify a backup: ${backupArgument}`)
    return restore(backup, { ...options, data: folderOf(command, options) })
  })
}

/** The folder to restore into. On a new server, it is a deployment folder. Throws USAGE. */
function folderOf(command: Command, { data, config, label, node }: RestoreOptions): string {
  if (command.getOptionValueSource('connect') === 'cli')
    throw new RingsetError('USAGE', "a restore needs the cluster's directory: use --data")
  if (node !== undefined && label === undefined)
    throw new RingsetError('USAGE', '--node needs --label')
  if (label !== undefined) return data
  const isNamed = ['cli', 'env'].includes(command.getOptionValueSource('data')!)
  if (dataFolder(data).root === dataFolder(installed.data).root && existsSync(installed.sources)) {
    if (!isNamed && readJournal(defaultDeployDirectory)) return defaultDeployDirectory
    const text =
      'this machine has a deployment: specify its folder with --data, or rebuild it with `ringset deploy pull`'
    throw new RingsetError('USAGE', text)
  }
  const isKnown = isNamed || config !== undefined || existsSync(dataFolder(data).configFile)
  return isKnown ? data : defaultDeployDirectory
}

async function restore(backup: string, options: RestoreOptions): Promise<void> {
  const { data, label, node } = options
  const request = {
    backup,
    configFile: options.config,
    secretsDirectory: options.secrets,
    adoptsSecret: options.adoptSecret,
    hosts: options.hosts,
    isTrial: options.trial,
    isBreakIn: options.breakIn,
    acceptsLoss: options.acceptLoss
  }
  const source = backupSourceOf(options)
  const choices = JSON.stringify(options, ['trial', ...replayChoices])
  const isCreated = mkdirSync(data, { recursive: true, mode: 0o700 }) !== undefined
  await withLockedSite(data, options, async site => {
    const run = { site, source, request, choices, startsOver: options.again ?? false }
    removeUnusedWork(data)
    const cancelCleanup = atExit(() => removeUnusedWork(data))
    try {
      if (label === undefined) await complete(run, await planRestore(run), options)
      else if (node !== undefined) await restoreMachine(run, node, options)
      else await complete(run, installedRestore(run, machineOf(options)), options)
    } finally {
      cancelCleanup()
      removeUnusedWork(data)
    }
  }).finally(() => isCreated && readdirSync(data).length === 0 && rmdirSync(data))
}

const backupText = ({ origin }: Journal): string =>
  `the backup of cluster ${origin.clusterId} from ${new Date(origin.backupAtMs).toISOString()}`

/** Shows the plan and, once it is confirmed, runs the remaining steps. */
async function complete(
  run: RestoreRun,
  { journal, target }: Restore,
  options: RestoreOptions
): Promise<void> {
  const { clusterId, origin } = journal
  const { data, json, trial, until = Infinity } = options
  const result = { clusterId, origin, mode: trial ? 'trial' : 'production' }
  if (target === undefined) {
    if (json) return printJson({ ...result, done: true, changed: false })
    return printText(`Nothing was changed: ${clean(backupText(journal))} is already restored.`)
  }
  if (until < origin.backupAtMs)
    throw new RingsetError(
      'USAGE',
      `--until is earlier than ${backupText(journal)}: choose an earlier backup`
    )
  const isBegun = () => readJournal(data)?.clusterId === clusterId
  const title = `${isBegun() ? 'Resume restoring' : 'Restore'} ${backupText(journal)} to ${target.place}`
  const plan = { ...result, ...planOf(journal, options) }
  const replay = await withSurvivors(run.site, { journal, target }, async found => {
    const replay = await planReplay({ backup: journal.backupDirectory, clusterId }, found, options)
    return (await confirm(title, plan, replay, options)) ? replay : undefined
  })
  if (replay === undefined) return
  let recoveryKey: string | undefined
  try {
    recoveryKey = await installRestore(run.site, { journal, target })
    await finishRestore(run, { journal, target }, (control, stopped) =>
      replay.run(control, stopped)
    )
  } catch (error) {
    if (!json && isBegun())
      note(
        `The restore is unfinished. To continue, rerun it${options.again ? ' without --again' : ''}.`
      )
    throw error
  }
  if (json) {
    return printJson({ ...plan, replay: replay.report, recoveryKey, done: true, changed: true })
  }
  print(`Cluster ${clusterId} is serving${trial ? ' as a trial' : ''}. Its folder is ${data}.`)
  if (recoveryKey !== undefined) printText(keepKeyText(recoveryKey))
  if (trial) return
  const { to } = settingsOf({ data }).settings
  const where = data === foundDataDirectories().join() ? '' : ` --data ${shellWord(data)}`
  print(`Back it up now: ringset backup ${to ? 'run' : `create backup-${clusterId}`}${where}`)
}

function planOf(journal: Journal, { trial, breakIn, until }: RestoreOptions): Plan {
  const steps = [...journal.steps, `start the restored data as cluster ${journal.clusterId}`]
  const warnings = [...journal.warnings]
  if (trial)
    steps.push('keep it a trial, which modifies no external system and never enters production')
  else {
    steps.push('take over the file store, the archive and the sinks, and refill the stores')
    warnings.unshift(
      'Messages and changes after the backup are lost.',
      'If the former cluster is still running elsewhere, stop it first.'
    )
  }
  if (breakIn && until === undefined)
    warnings.push("Without --until, the intruder's bans and removals are replayed too.")
  return { steps: [...steps, 'replay the revocations, and admit users'], warnings }
}

/** Prints the plan, and returns whether the operator has confirmed it. */
async function confirm(
  title: string,
  plan: Plan,
  replay: Replay | undefined,
  options: RestoreOptions
): Promise<boolean> {
  if (!options.json) {
    printText(`${clean(title)}:`)
    for (const [i, step] of plan.steps.entries()) printText(`  ${i + 1}. ${clean(step)}`)
    for (const line of [...(replay?.lines ?? []), '']) printText(line)
    for (const text of plan.warnings) printText(`${paint('warning', 'yellow')}: ${clean(text)}`)
  }
  const proceeds = await isConfirmed(options)
  if (proceeds) await replay?.confirm()
  else if (options.json) printJson({ ...plan, replay: replay?.report, done: false, changed: false })
  else print('Nothing was changed. Add --yes to proceed.')
  return proceeds
}

function machineOf(options: RestoreOptions): SupervisedMachine {
  const { data, secrets: secretsDirectory = secretsFolder(data).root } = options
  if (isDeployment(data))
    throw new RingsetError('USAGE', `${data} contains a deployment: omit --label`)
  const configFile = configFileOf(options)
  if (configFile === undefined)
    throw new RingsetError('USAGE', 'specify the configuration with --config')
  const { credential: credentialFile = dataFolder(secretsDirectory).credentialFile } = options
  return { label: options.label!, configFile, secretsDirectory, credentialFile }
}

async function restoreMachine(run: RestoreRun, node: string, options: RestoreOptions) {
  const planned = await planMachineRestore(run, machineOf(options), node)
  if (planned === undefined) {
    if (options.json) return printJson({ done: true, changed: false })
    return print('Nothing was changed: this machine already has that restore.')
  }
  const { clusterId, origin, warnings, replacedName, command } = planned.journal
  const steps = [`move the current data to ${options.data}/${replacedName}`, 'install the backup']
  const plan = { clusterId, origin, steps, warnings }
  const title = `Restore ${backupText(planned.journal)} to this machine`
  if (!(await confirm(title, plan, undefined, options))) return
  await planned.install()
  if (options.json) return printJson({ ...plan, done: true, changed: true })
  print('Do the same on the other machines, and start all nodes. Then run this on one machine:')
  print(`ringset restore ${command}`)
}

/** Makes a running cluster the owner of its stores again, and restores their missing data. */
function restoreStores(
  backupDirectory: string | undefined,
  options: RestoreOptions
): Promise<void> {
  return withControl(options, async control => {
    const { table } = await sampleOf(control)
    if (table === undefined) throw new RingsetError('NO_TABLE')
    const journal = readJournal(options.data)
    if (isClosed(table) && journal?.clusterId === table.clusterId && journal.step !== 'done')
      throw new RingsetError('USAGE', `first finish \`ringset restore ${journal.command}\``)
    if (modeOf(table) === 'trial') throw trialRefusal()
    const { acceptLoss: acceptsLoss } = options
    const { run, ...plan } = await planTakeover(control, { backupDirectory, acceptsLoss })
    // A replaced cluster lacks its successor's revocations, so the takeover closes it.
    const replay =
      plan.mode === 'replaced' || isClosed(table)
        ? await planReplay({ control, survivors: new Map() }, [], options)
        : undefined
    const title = `Restore the stores of cluster ${plan.clusterId}`
    if (!(await confirm(title, plan, replay, options))) return
    await run()
    if (replay === undefined && isClosed((await control.sample()).table!)) {
      // Start over, because the nodes noticed the other owner only after the plan was made.
      return await restoreStores(backupDirectory, options)
    }
    await replay?.run(control)
    if (options.json) printJson({ ...plan, replay: replay?.report, done: true, changed: true })
    else print('The cluster is in production, and owns its stores.')
  })
}
