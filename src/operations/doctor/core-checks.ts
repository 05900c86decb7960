import { counted } from '@ringset/core/base/counted.ts'
import { advice } from '@ringset/server/config/guarantees/supervisors.ts'
import type {
  ClusterControl,
  ClusterSample
} from '@ringset/server/services/control/cluster-control.ts'
import type { NodeStatus } from '@ringset/server/services/control/control-source.ts'
import { type ClusterPoint, historyStepMs } from '@ringset/server/services/control/history.ts'
import type { Finding } from '@ringset/server/services/health/finding.ts'
import { orOk, warn } from './finding.ts'

const recentMinutes = 5
/**
 * The minimum duration of saturation to report. Shorter bursts, such as reconnects after a restart,
 * do not justify more processes.
 */
const saturatedMsMin = 30_000

/**
 * Finds processes that were saturated while cores of their machine were idle. JavaScript runs on
 * one core, so a larger machine would not help them, but more processes would.
 */
export async function coreChecks(
  control: ClusterControl,
  { nodes }: ClusterSample
): Promise<Finding[]> {
  const findings = await Promise.all(
    nodes.map(async ({ id, status }) => {
      if (status === undefined) return []
      const afterMs = Math.max(0, status.wallMs - recentMinutes * 60_000)
      // Ignore an unresponsive node, because other checks report it.
      const history = await control
        .node(id)
        .calls.readHistory({ afterMs })
        .catch(() => undefined)
      return saturation(status, history?.points ?? []) ?? []
    })
  )
  return orOk(findings.flat(), 'cores', 'no process was saturated while cores were idle')
}

/** Returns a warning if the node's recent history shows saturation. */
export function saturation(
  status: NodeStatus,
  points: readonly ClusterPoint[]
): Finding | undefined {
  // An event loop that is busy without using a core is waiting for the disk or for its CPU quota.
  const saturated = points.filter(
    ({ values: { loopShare = 0, cores = 0, idleCores = 0 } }) =>
      loopShare >= 0.9 && cores >= 0.8 && idleCores >= 1
  )
  const saturatedMs = saturated.length * historyStepMs
  if (saturatedMs < saturatedMsMin) return undefined
  const idleCores = Math.min(...saturated.map(({ values }) => values.idleCores!))
  const text = `node ${status.nodeId} was saturated for ${saturatedMs / 1_000} s of the last ${recentMinutes} minutes, while its machine had ${counted(Math.floor(idleCores), 'idle core')}`
  return warn('cores', text, remedyFor(status))
}

function remedyFor({
  routers,
  transfers,
  logics,
  configurationId,
  supervisor
}: NodeStatus): string {
  if (routers.length + transfers.length + logics.length === 0) {
    const how = configurationId ? ': `ringset deploy machine add HOST`' : ''
    return `it serves no set, so spread its requests over more entry points or API nodes${how}`
  }
  const how =
    configurationId || supervisor ? advice(supervisor).addProcesses : 'run `ringset set add`'
  return `move a share of the users to new processes: ${how}`
}
