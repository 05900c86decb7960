import { pause } from '@ringset/base/wait.ts'
import { compileTable } from '@ringset/routing-table/compile-table.ts'
import type { Workload } from '../../traffic/workload.ts'
import type { DrillCluster } from './arena.ts'

const lookMs = 500

/**
 * Keeps the workload on the newest table of any node until the signal aborts, so that messages are
 * attributed to the right set while slots move.
 * @param seen has the highest epoch that any node has reported.
 */
export async function followTable(
  { control }: DrillCluster,
  workload: Workload,
  seen: { readonly epoch: number },
  signal: AbortSignal
): Promise<void> {
  for (let epoch = 0; !signal.aborted; await pause(lookMs, signal)) {
    if (seen.epoch <= epoch) continue
    try {
      const view = compileTable(await control.any(node => node.table()))
      epoch = view.epoch
      workload.adopt(view)
    } catch {
      // Ignore the failure, because the next poll retries.
    }
  }
}
