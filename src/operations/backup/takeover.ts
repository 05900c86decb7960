import { counted, RingsetError } from '@ringset/base'
import { ArbiterCalls, type ClusterControl, operatorTimeoutMs } from '@ringset/control/interface'
import type { ClusterStatus } from '@ringset/control/status'
import { type ClusterMode, familyOf } from '@ringset/routing-table'
import { planArchive } from './takeover-archive.ts'
import { planFiles } from './takeover-files.ts'
import type { PlanStore, StorePlan } from './takeover-store.ts'
import { verifyBackup } from './verify-backup.ts'

/** The stores outside Raft that have an owner. */
const stores: readonly PlanStore[] = [planArchive, planFiles]

export interface TakeoverOptions {
  /** The backup from which missing data is restored. */
  readonly backupDirectory?: string | undefined
  /** Takes over even if data is missing. */
  readonly acceptsLoss?: boolean | undefined
}

export interface Takeover {
  readonly clusterId: string
  /** The cluster mode before the takeover. */
  readonly mode: ClusterMode
  readonly steps: readonly string[]
  readonly warnings: readonly string[]
  /** Runs the takeover. After a failure, plan and run it again. */
  run(): Promise<void>
}

/**
 * Plans how to put a cluster into production, without making any changes. Throws TAKEOVER_REFUSED,
 * NO_LEADER, and the errors of `verifyBackup` and of the stores.
 */
export async function planTakeover(
  control: ClusterControl,
  { backupDirectory, acceptsLoss = false }: TakeoverOptions = {}
): Promise<Takeover> {
  const backup = backupDirectory === undefined ? undefined : await verifyBackup(backupDirectory)
  const arbiters = new ArbiterCalls(control, operatorTimeoutMs)
  // Check that the arbiters have a leader. Otherwise the former owner would be fenced without a
  // successor.
  await arbiters.ask(({ calls }) => calls.getSettingsHistory({}))
  const { table, status } = await arbiters.look()
  if (backup !== undefined && !familyOf(backup.table).some(id => familyOf(table).includes(id))) {
    const text = `${backupDirectory} is a backup of the unrelated cluster ${backup.table.clusterId}`
    throw new RingsetError('TAKEOVER_REFUSED', text)
  }
  const plans: StorePlan[] = []
  for (const planStore of stores) {
    const plan = await planStore({ control, table, status, backup, acceptsLoss })
    if (plan !== undefined) plans.push(plan)
  }
  const parts = [...plans, modePlan(status)]
  return {
    clusterId: table.clusterId,
    mode: status.mode,
    steps: parts.flatMap(({ steps }) => steps),
    warnings: parts.flatMap(({ warnings }) => warnings),
    run: async () => {
      for (const plan of plans) await plan.take()
      for (const plan of plans) await plan.refill?.()
      const { epoch } = await arbiters.ask(({ calls }) => calls.takeOver({}))
      await arbiters.spread(epoch)
    }
  }
}

function modePlan({ mode, sinks }: ClusterStatus): Pick<StorePlan, 'steps' | 'warnings'> {
  if (mode === 'production') return { steps: ['keep the cluster in production'], warnings: [] }
  return {
    steps: [
      ...sinks.map(
        ({ id, waiting }) => `start sink ${id}, with ${counted(waiting, 'waiting event')}`
      ),
      'put the cluster into production, which starts push notifications and pending deletions'
    ],
    warnings:
      mode === 'replaced'
        ? [
            'stop the other cluster: it keeps serving its users, and their messages do not arrive here'
          ]
        : []
  }
}
