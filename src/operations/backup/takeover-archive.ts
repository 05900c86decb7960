import { counted, RingsetError } from '@ringset/base'
import { pagesAfter } from '@ringset/base/async'
import { ArchiveOperator, type ArchiveState, isInPast } from './archive-operator.ts'
import { archivedMessages } from './backup-archive.ts'
import type { PlanStore, TakeoverContext } from './takeover-store.ts'

/** Fences the former owner of the archive, and undoes its writes since the backup. */
export const planArchive: PlanStore = async context => {
  const { control, status, backup, table } = context
  if (status.archive === undefined) return undefined
  if (status.archive.isRemoved) {
    const text = 'the original cluster had an archive, but this configuration has no archive sink'
    return { steps: [], warnings: [accepted(context, text)], take: async () => {} }
  }
  const operator = new ArchiveOperator(control, status)
  const state = await operator.state(true)
  if (state.isOwn || (state.owner === '' && status.mode !== 'trial')) return undefined
  const problem = problemOf(context, state)
  // In production, rows that the cluster has since erased must not be replaced.
  const isUsable = backup !== undefined && status.mode !== 'production' && isInPast(backup, table)
  const rows = (isUsable && backup.reader.manifest.archive?.rows) || 0
  const take = (step: string, after = '') =>
    operator.call(calls => calls.takeArchive({ step, after }))
  const fencing = [
    state.owner === table.clusterId
      ? 'resume taking over the archive from the former cluster'
      : `take over the archive from cluster ${state.owner}, which can then no longer write to it`,
    'move the messages that only that cluster has to the table abandoned_messages'
  ]
  return {
    steps: [
      ...(state.owner === '' ? ['take over the empty archive'] : fencing),
      ...(rows > 0 ? [`restore ${counted(rows, 'archived message')} from the backup`] : [])
    ],
    warnings: problem === undefined ? [] : [accepted(context, problem)],
    take: async () => void (await take('fence')),
    refill: async () => {
      await Array.fromAsync(pagesAfter(after => take('sweep', after)))
      for await (const messages of isUsable ? archivedMessages(backup.reader) : []) {
        await operator.fill(messages, true)
      }
      await take('finish')
    }
  }
}

/**
 * Describes the data that the cluster would lose, compared with the backup from which it was
 * restored.
 */
function problemOf(
  { status, table, backup }: TakeoverContext,
  { owner }: ArchiveState
): string | undefined {
  if (status.mode !== 'trial') return undefined
  const { clusterId, backupAtMs } = table.origin!
  const result =
    owner === ''
      ? 'the archive is empty, so its messages would be missing'
      : 'archived messages that were erased after the backup would stay erased'
  if (backup?.table.clusterId !== clusterId || backup.reader.manifest.atMs !== backupAtMs) {
    return `this is not the backup of ${new Date(backupAtMs).toISOString()}: ${result}`
  }
  return backup.reader.manifest.omittedArchive
    ? `the backup does not include the archive: ${result}`
    : undefined
}

/** Throws TAKEOVER_REFUSED unless the operator accepts the problem. */
function accepted({ acceptsLoss }: TakeoverContext, problem: string): string {
  if (acceptsLoss) return problem
  throw new RingsetError('TAKEOVER_REFUSED', `${problem}. Add --accept-loss to take over anyway`)
}
