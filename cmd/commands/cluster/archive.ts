import { counted, RingsetError } from '@ringset/base'
import type { ClusterControl } from '@ringset/control/interface'
import { clusterStatus } from '@ringset/control/status'
import {
  ArchiveOperator,
  type ArchiveState,
  isInPast,
  sizeOf,
  verifyBackup
} from '@ringset/operations/backup'
import {
  type ClusterOptions,
  sampleOf,
  withCluster,
  withControl,
  withExample
} from '@ringset/operations/cli'
import {
  clean,
  isConfirmed,
  note,
  print,
  printJson,
  printText,
  tableLines,
  withPlanOptions
} from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { backupArgument, withBackupFolder, withBackupSource } from '../backups/backup-source.ts'

const noteEveryMs = 5_000

/**
 * @command backup archive: check and repair the archive in PostgreSQL
 * @order 10
 * @json backup archive status: `{owner, isOwn, gaps: [{session, from, to, state}], hasAbandoned}`
 * @json backup archive refill: as `backup archive status`, with `stored`
 * @json backup archive accept-loss: `{gaps, done}`
 */
export function configureArchive(command: Command): void {
  withExample(
    command,
    'ringset backup archive status',
    'ringset backup archive refill backups/monday'
  )
  const status = command.command('status').description('check the archive, and list lost messages')
  status.option('--full', 'check every message, not just the delivery positions')
  withCluster(status, 'ringset backup archive status').action(showStatus)
  const refill = command
    .command('refill')
    .argument('<backup>', backupArgument)
    .description('restore lost messages from a backup')
  withCluster(withBackupSource(refill), 'ringset backup archive refill backups/monday').action(
    (backup: string, options: ClusterOptions) =>
      withBackupFolder(backup, options, folder => refillFrom(folder, options))
  )
  const accept = command
    .command('accept-loss')
    .description('clear the alert for messages that no backup contains')
  withPlanOptions(accept)
  withCluster(accept, 'ringset backup archive accept-loss --yes').action(acceptLoss)
}

/** The state of the archive after the routers have refilled it. */
async function inspect(control: ClusterControl, isFull = false) {
  const sample = await sampleOf(control)
  const status = clusterStatus(sample)
  const operator = new ArchiveOperator(control, status)
  const before = await operator.state()
  if (status.mode !== 'production' || (before.owner !== '' && !before.isOwn)) {
    const owner = before.owner === '' ? 'is empty' : `belongs to cluster ${before.owner}`
    throw new RingsetError(
      'ARCHIVE_NOT_OWNED',
      `the archive ${owner}; this cluster (${status.mode}) only reads it`
    )
  }
  if (isFull)
    await operator.call(calls =>
      calls.replayEvents({ sink: status.archive!.sink, fromMs: 0, eventId: '' })
    )
  let noteAtMs = 0
  await operator.awaitRefill(slots => {
    if (performance.now() < noteAtMs) return
    noteAtMs = performance.now() + noteEveryMs
    note(`the routers are refilling the archive: ${counted(slots, 'slot')} left`)
  })
  return { operator, table: sample.table!, state: await operator.state() }
}

const missingIn = ({ gaps }: ArchiveState) => gaps.filter(({ state }) => state === 'missing')

function printGaps(gaps: ArchiveState['gaps']): void {
  const rows = gaps.map(({ session, from, to, state }) => [
    clean(session),
    `${from}`,
    `${to}`,
    state
  ])
  if (rows.length === 0) print('no messages are missing')
  else for (const line of tableLines(['conversation', 'first', 'last', 'state'], rows)) print(line)
}

function mustBeComplete(state: ArchiveState): void {
  const missing = sizeOf(missingIn(state))
  if (missing === 0) return
  throw new RingsetError(
    'ARCHIVE_INCOMPLETE',
    `the archive is missing ${counted(missing, 'message')}`
  )
}

async function showStatus(options: ClusterOptions & { readonly full?: boolean }): Promise<void> {
  const { state } = await withControl(options, control => inspect(control, options.full))
  if (options.json) printJson(state)
  else {
    print(`the archive belongs to this cluster (${clean(state.owner)})`)
    if (state.hasAbandoned)
      printText('the table abandoned_messages has messages that a restore has left behind')
    printGaps(state.gaps)
  }
  mustBeComplete(state)
}

async function refillFrom(directory: string, options: ClusterOptions): Promise<void> {
  const backup = await verifyBackup(directory)
  await withControl(options, async control => {
    const { operator, table, state } = await inspect(control)
    if (!isInPast(backup, table)) {
      const text = `${directory} is a backup of cluster ${backup.table.clusterId}, which is not an ancestor of this one`
      throw new RingsetError('USAGE', text)
    }
    const stored = await operator.refill(backup, state.gaps)
    const after = await operator.state()
    if (options.json) printJson({ stored, ...after })
    else {
      print(`restore ${counted(stored, 'message')}`)
      printGaps(after.gaps)
    }
    mustBeComplete(after)
  })
}

function acceptLoss(options: ClusterOptions & { readonly yes?: boolean }): Promise<void> {
  const { json } = options
  return withControl(options, async control => {
    const { operator, state } = await inspect(control)
    const gaps = missingIn(state)
    if (!json) printGaps(gaps)
    const yes = gaps.length === 0 || (await isConfirmed(options))
    if (yes) await operator.acceptLoss(gaps)
    if (json) return printJson({ gaps, done: yes })
    if (gaps.length === 0) return
    printText(
      yes
        ? 'The loss is accepted. Readers see gaps, which a backup can still fill.'
        : 'Nothing was changed. Add --yes to accept the loss.'
    )
  })
}
