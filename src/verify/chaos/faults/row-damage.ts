/*
 * The fault `damageRow`. It changes a message in the database of a stopped router, through the
 * storage layer, so that its checksum stays valid and only a comparison of the replicas can find
 * it. No user reads that message: a replica may rightly serve its rows until it is outvoted.
 */

import { join } from 'node:path'
import { noMetrics, RingsetError, silentLog } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import { dataFolder } from '@ringset/control/config'
import { clusterStatus } from '@ringset/control/status'
import { routerGroup } from '@ringset/node'
import type { RunningCluster } from '@ringset/operations/launch'
import type { RowPage } from '@ringset/raft'
import { openDatabase } from '@ringset/raft/storage'
import { spareText } from '../../traffic/service-check/spare-messages.ts'
import { compareGroup } from '../observe/compare-replicas.ts'

/** What became of a damaged message. */
export interface RowDamage {
  readonly node: string
  readonly set: string
  /**
   * - `repaired`: the replica was outvoted, and is equal to the others again.
   * - `overlooked`: the replicas were reported as equal, but the damage was still there.
   * - `vanished`: something else replaced the rows first, such as a snapshot or a slot move.
   * - `open`: the replicas were not found equal in time.
   */
  readonly outcome: 'repaired' | 'overlooked' | 'vanished' | 'open'
  /** Why the outcome is `open`. */
  readonly reason?: string | undefined
}

/** Has the length of `spareText`, so that the rows can still be decoded. */
const damagedText = spareText.toUpperCase()
/** The timeout for a rebuild, which includes a quarantine and a snapshot. */
const rebuildMs = 120_000
const pollMs = 500
const pageBytes = 2 ** 22

/** Changes the spare messages of a stopped router. Throws NODE_FAILED if it has none. */
export async function damageRows(cluster: RunningCluster, node: string): Promise<void> {
  if ((await replaceText(cluster, node, spareText, damagedText)) > 0) return
  throw new RingsetError('NODE_FAILED', `${node} stores no message that the drill may damage`)
}

/** Compares the running node's set, and waits for the rebuild. May leave the node stopped. */
export async function awaitRepair(
  cluster: RunningCluster,
  node: string,
  signal: AbortSignal | undefined
): Promise<RowDamage> {
  const set = setOf(cluster, node)
  const seen = { node, set }
  const { differing, open } = await compareGroup(cluster.control, set, rebuildMs, signal)
  if (differing?.outvoted.includes(node)) {
    // Request no further pass: the cluster starts one itself, and rebuilds only between passes.
    const isEqual = async (): Promise<boolean> => {
      const { sets } = clusterStatus(await cluster.control.sample())
      const last = sets.find(({ id }) => id === set)?.router.comparison?.last
      return last?.differingRows === 0 && last.covered.includes(node)
    }
    const wait = { timeoutMs: rebuildMs, intervalMs: pollMs, signal }
    if (await waitUntil(isEqual, wait)) return { ...seen, outcome: 'repaired' }
    return { ...seen, outcome: 'open', reason: 'it was outvoted, but not found equal again' }
  }
  if (open !== undefined) return { ...seen, outcome: 'open', reason: open }
  await cluster.stopNode(node)
  const left = await replaceText(cluster, node, damagedText, spareText)
  return { ...seen, outcome: left > 0 ? 'overlooked' : 'vanished' }
}

function setOf({ config }: RunningCluster, node: string): string {
  const { roles } = config.nodes.find(({ id }) => id === node)!
  const router = roles.find(role => role.role === 'router')
  if (router === undefined) throw new RingsetError('NODE_FAILED', `${node} has no router`)
  return router.set
}

/** Replaces a text in all rows of a stopped router. Returns the number of changed rows. */
async function replaceText(
  cluster: RunningCluster,
  node: string,
  text: string,
  replacement: string
): Promise<number> {
  const group = routerGroup(setOf(cluster, node))
  const failure = Promise.withResolvers<never>()
  failure.promise.catch(() => {})
  const unlessFailed = <T>(work: (done: (result: T) => void) => void): Promise<T> =>
    Promise.race([new Promise<T>(work), failure.promise])
  await using database = await openDatabase({
    directory: join(dataFolder(cluster.dataDirectory).nodeFolder(node), 'db'),
    clusterNodeIdentity: `${cluster.config.cluster.name}/${node}`,
    log: silentLog,
    metrics: noMetrics,
    onFatal: failure.reject
  })
  const store = await database.group(group)
  const rows = new Map<string, Buffer>()
  for (let after: string | undefined = ''; after !== undefined;) {
    const range = { after, before: '\u{10ffff}', maxBytes: pageBytes }
    const page: RowPage = await unlessFailed(done => store.readRange(range, done))
    for (const [key, value] of page.rows.filter(([, value]) => value.includes(text))) {
      const changed = Buffer.from(value)
      changed.write(replacement, value.indexOf(text))
      rows.set(key, changed)
    }
    after = page.more ? page.rows.at(-1)![0] : undefined
  }
  const { applied } = store.recovered
  await unlessFailed<void>(done => store.write({ rows, applied, sync: true }, done))
  return rows.size
}
