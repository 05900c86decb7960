import { Patience, untilAborted, waitUntil } from '@ringset/base/async'
import type { ClusterControl } from '@ringset/control/interface'
import { clusterStatus } from '@ringset/control/status'
import { arbiterGroup, type ComparisonReport, ReplicaOperator } from '@ringset/operations/operators'
import { failureText } from '../failure-text.ts'

export type Pass = Omit<ComparisonReport, 'set'>

/** The result of the passes that a drill has requested for one group. */
export interface GroupComparison {
  /** A set id, or `arbiter`. */
  readonly group: string
  /** The last pass, if it found a difference. */
  readonly differing?: Pass | undefined
  /** The last pass before these that found a difference, which may have been repaired since. */
  readonly earlier?: Pass | undefined
  /** The rows of the last pass. */
  readonly rows: number
  /** Why the last pass does not show that all replicas are equal; undefined if it does. */
  readonly open?: string | undefined
}

const retryMs = 500

/** Compares the rows of every group that has several replicas, as `set replica compare` does. */
export async function compareGroups(
  control: ClusterControl,
  patienceMs: number,
  signal: AbortSignal
): Promise<GroupComparison[]> {
  const { arbiter, sets } = clusterStatus(await control.sample())
  const groups = [...sets, { id: arbiterGroup, state: '', router: arbiter }].filter(
    ({ state, router }) => state !== 'lost' && router.replicas.length > 1
  )
  return await Promise.all(
    groups.map(async ({ id, router }) => {
      const found = await compareGroup(control, id, patienceMs, signal)
      return { ...found, earlier: router.comparison?.lastDiffering ?? undefined }
    })
  )
}

/**
 * Requests passes until one has included all replicas, or has found a difference. Gives up after
 * `patienceMs` without progress.
 */
export async function compareGroup(
  control: ClusterControl,
  id: string,
  patienceMs: number,
  signal: AbortSignal | undefined
): Promise<GroupComparison> {
  let differing: Pass | undefined
  const patience = new Patience(patienceMs)
  const stuck = new AbortController()
  const over = AbortSignal.any([stuck.signal, ...(signal ? [signal] : [])])
  const operator = new ReplicaOperator(control, undefined, over)
  let rows = 0
  let mostRows = 0
  let open: string | undefined = 'no pass has ended'
  const onProgress = (compared: number): void => {
    if (compared > mostRows) patience.renew()
    mostRows = Math.max(mostRows, compared)
    if (patience.isOver) stuck.abort()
  }
  const isDone = async (): Promise<boolean> => {
    const pass = await operator.compare(id, onProgress)
    rows = pass.rows
    open = pass.missed.length > 0 ? `${pass.missed.join(', ')} did not take part` : undefined
    if (pass.differingRows === 0) return open === undefined
    differing = pass
    open = 'the replicas differ'
    return true
  }
  const failed = (error: unknown): false => {
    if (!over.aborted) open = failureText(error)
    return false
  }
  const look = async () => (await isDone().catch(failed)) || patience.isOver
  // A pass that never begins reports no progress.
  const timer = setInterval(() => onProgress(0), retryMs)
  await untilAborted(over, waitUntil(look, { intervalMs: retryMs, signal: over }))
  clearInterval(timer)
  return { group: id === arbiterGroup ? 'arbiter' : id, differing, rows, open }
}
