import { modeOf, type RoutingTable } from '@ringset/routing-table'
import type { BackupFacts, BackupPlace } from '#config/guarantees/backups.ts'
import type { NodeStatus } from './control-source.ts'

type Reporter = Pick<NodeStatus, 'backups' | 'metrics' | 'uptimeMs' | 'supervisor'>

/**
 * Repository locations, best first. Each machine may have its own repository, and one good backup
 * is enough.
 */
const places: readonly BackupPlace[] = ['remote', 'folder', 'machine', 'none']

/**
 * Combines the backup facts of these nodes. Undefined if they expect no backups, and none has
 * failed.
 */
export function backupFactsOf(
  nodes: readonly Reporter[],
  table: RoutingTable | undefined,
  nowMs: number
): BackupFacts | undefined {
  const lastOf = ({ metrics }: Reporter) =>
    1_000 * (metrics.backup_last_success_timestamp_seconds ?? 0)
  const lastMs = Math.max(0, ...nodes.map(lastOf))
  // Ignore failures on nodes that were down and so missed a later successful backup.
  const hasFailed = nodes.some(node => node.metrics.backup_failed && lastOf(node) === lastMs)
  const states = nodes.flatMap(({ backups }) => backups ?? [])
  const isScheduled = nodes.some(({ metrics }) => metrics.backup_scheduled)
  const place =
    places.find(name => states.some(state => state.place === name)) ??
    (isScheduled || hasFailed ? 'folder' : undefined)
  if (place === undefined) return undefined
  const [best] = states
    .filter(({ check }) => check === 'done')
    .sort((a, b) => b.storedAtMs - a.storedAtMs)
  const isChecking = states.some(({ check }) => check === 'running')
  const history = {
    nowMs,
    sinceMs: nowMs - Math.max(...nodes.map(({ uptimeMs }) => uptimeMs)),
    lastMs,
    hasFailed,
    stored: best && !isChecking ? { atMs: best.storedAtMs, fault: best.fault } : undefined,
    isProduction: modeOf(table ?? {}) === 'production',
    supervisor: nodes[0]?.supervisor ?? ''
  }
  return { place, history }
}
