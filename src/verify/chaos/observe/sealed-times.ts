import { dataFolder, type NodeConfig } from '@ringset/control/config'
import type { RunningCluster } from '@ringset/operations/launch'
import type { Arena } from '../cluster/arena.ts'
import { linesOf } from './file-lines.ts'

/** The logs to read. */
export interface LogsOfRun {
  readonly cluster: Pick<RunningCluster, 'dataDirectory'>
  /** All nodes, including removed nodes. */
  readonly nodes: readonly NodeConfig[]
  /** Log lines before this wall-clock time are ignored. */
  readonly sinceMs: number
}

/**
 * Returns the logs to read, or undefined if they are inaccessible or their level omits moves.
 * @param startMs the start of the run, on the `performance.now` clock.
 */
export function logsWithMoves(
  { cluster, processes }: Arena,
  nodes: readonly NodeConfig[],
  startMs: number
): LogsOfRun | undefined {
  if (processes === undefined || !['debug', 'info'].includes(cluster.config.log.level)) return
  return { cluster: processes, nodes, sinceMs: Date.now() - performance.now() + startMs }
}

/** How long each moved slot was unavailable, in milliseconds, as logged by its new leader. */
export function sealedTimes({ cluster, nodes, sinceMs }: LogsOfRun): number[] {
  const folder = dataFolder(cluster.dataDirectory)
  return nodes.flatMap(({ id }) => {
    const found: number[] = []
    for (const line of linesOf(folder.nodeLogFile(id))) {
      found.push(...sealedIn(line, sinceMs))
    }
    return found
  })
}

/** A set's takeover of a slot, under a new ownership epoch. */
export interface Taking {
  readonly node: string
  readonly set: string
  readonly slot: number
  readonly epoch: number
}

/** Returns all slot takeovers that leaders have logged, in time order. */
export function takings({ cluster, nodes, sinceMs }: LogsOfRun): Taking[] {
  const folder = dataFolder(cluster.dataDirectory)
  const found: (Taking & { readonly atMs: number })[] = []
  for (const { id: node, roles } of nodes) {
    const set = roles.flatMap(role => (role.role === 'router' ? [role.set] : []))[0]
    if (set === undefined) continue
    for (const line of linesOf(folder.nodeLogFile(node))) {
      const fields = fieldsOf(line, 'slot_step', sinceMs)
      if (fields?.step !== 'take') continue
      const { atMs, slots = fields.slot, epoch } = fields
      for (const slot of `${slots}`.split(',')) {
        found.push({ atMs, node, set, slot: Number(slot), epoch: Number(epoch) })
      }
    }
  }
  return found
    .sort((a, b) => a.atMs - b.atMs || a.epoch - b.epoch)
    .map(({ node, set, slot, epoch }) => ({ node, set, slot, epoch }))
}

/** Returns one duration per slot for a `slot_taken` log line, and none for other lines. */
export function sealedIn(line: string, sinceMs: number): number[] {
  const fields = fieldsOf(line, 'slot_taken', sinceMs)
  if (typeof fields?.sealedMs !== 'number') return []
  return Array<number>(Number(fields.count ?? 1)).fill(fields.sealedMs)
}

/** The fields of a log line with this event; undefined for all other lines. */
function fieldsOf(
  line: string,
  event: string,
  sinceMs: number
): { readonly [field: string]: unknown; readonly atMs: number } | undefined {
  if (!line.includes(`"${event}"`)) return undefined
  try {
    const fields = JSON.parse(line) as Record<string, unknown>
    const { time } = fields
    const atMs = typeof time === 'string' ? Date.parse(time) : Number(time)
    return fields.event === event && atMs >= sinceMs ? { ...fields, atMs } : undefined
  } catch {
    // A killed process may leave an incomplete last line.
    return undefined
  }
}
