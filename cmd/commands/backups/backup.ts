import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { counted } from '@ringset/core/base/counted.ts'
import { RingsetError } from '@ringset/core/base/errors.ts'
import { createBackup } from '@ringset/operations/backup/create-backup.ts'
import { restoreBackup } from '@ringset/operations/backup/restore-backup.ts'
import { planTakeover } from '@ringset/operations/backup/takeover.ts'
import { exclusionsOf, verifyBackup } from '@ringset/operations/backup/verify-backup.ts'
import { withProgram } from '@ringset/operations/cli/invocation.ts'
import {
  type ClusterOptions,
  type DataOptions,
  type JsonOptions,
  matching,
  withCluster,
  withData,
  withExample,
  withJson
} from '@ringset/operations/cli/options.ts'
import { withControl } from '@ringset/operations/cli/target.ts'
import { clean, note, print, printJson, printText } from '@ringset/operations/cli/terminal.ts'
import { dataFolder } from '@ringset/server/config/data-folder.ts'
import type { Command } from 'commander'
import { type CreateOptions, withBackup, withContent } from './backup-content.ts'
import { clusterFolderOf, describeBackup, printBackup, reportOf } from './backup-lines.ts'
import { addRepositoryCommands } from './repository.ts'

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
  const { manifest, heldMs, uninformed } = await withBackup(options, (control, content) =>
    createBackup(control, directory, content)
  )
  const folder = clusterFolderOf(options)
  if (options.json) {
    return printJson({ ...reportOf(directory, manifest, folder), heldMs, uninformed })
  }
  printBackup(`wrote ${directory}`, manifest, { folder })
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
  print(`from ${describeBackup(manifest)}`)
  print(`The new cluster has the id ${clusterId}, and never joins the original.`)
  print('It is a trial, which changes no other system. When it runs, put it into')
  print(`production with: ${withProgram(`ringset takeover --from ${directory} --data ${data}`)}`)
  print(`It admits no users until you run: ${withProgram(`ringset open --data ${data}`)}`)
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
    else if (yes && (await control.sample()).table?.closure) {
      print('The cluster is in production, but admits no users until `ringset open`.')
    } else if (yes) print('The cluster is in production. Create a backup of it now.')
    else print('Nothing was changed. Add --yes to take over.')
  })
}

const clusterId = matching(/^[0-9a-f]{12}$/, '12 lowercase hex digits')
