import { RingsetError } from '@ringset/core/base/errors.ts'
import type { RoutingTable } from '@ringset/core/protocol/table/table.ts'
import type { ClusterControl } from '@ringset/server/services/control/cluster-control.ts'
import { clusterStatus, listedSets } from '@ringset/server/services/control/cluster-status.ts'
import { readChunk } from '@ringset/server/storage'
import { groupFileName } from '../backup-folder.ts'
import { close, download, repeated, type Snapshot, temporary } from '../cut.ts'
import { verifyBackup } from '../verify-backup.ts'
import { SetState } from './set-state.ts'

/** What a running cluster, its folders or a backup say about access. */
export interface ClusterState {
  /** Where it was read, for operators. */
  readonly source: string
  readonly table: RoutingTable
  /** Wall clock: it has the changes up to this time. */
  readonly atMs: number
  /** The sets that could be read, by their ids. */
  readonly sets: ReadonlyMap<string, SetState>
  /** Whether it has all that its groups had committed at `atMs`. */
  readonly isComplete: boolean
  /** Whether its cluster has made no later change. A backup cannot show that. */
  readonly isLatest: boolean
  /** Identifies the cluster secret. The folders of nodes do not have it. */
  readonly secretFingerprint?: string | undefined
}

/** The set that has the data of a user, a group or another owner of records. */
export function setOf({ sets }: ClusterState, name: string): SetState | undefined {
  const holders = [...sets.values()].filter(set => set.epochOf(name) !== undefined)
  return holders.sort((a, b) => b.epochOf(name)! - a.epochOf(name)!)[0]
}

/** Rejects like `verifyBackup`. */
export async function readBackup(directory: string): Promise<ClusterState> {
  const { reader, table } = await verifyBackup(directory)
  const sets = new Map(table.sets.map(({ id }) => [id, new SetState(table.slotCount)]))
  for (const [id, state] of sets) {
    for await (const chunk of reader.chunks(id)) {
      for (const [key, value] of reader.rows(groupFileName(id), chunk)) state.add(key, value)
    }
  }
  const { atMs, secretFingerprint } = reader.manifest
  return {
    source: `the backup ${directory}`,
    table,
    atMs,
    sets,
    isComplete: true,
    isLatest: false,
    secretFingerprint
  }
}

/**
 * Reads a snapshot of each set that serves. Rejects with NO_TABLE and BACKUP_INTERRUPTED.
 * @param wanted see `SetState`.
 */
export function readRunning(
  control: ClusterControl,
  wanted?: ReadonlySet<string>
): Promise<ClusterState> {
  return repeated(() => attemptRead(control, wanted), temporary, undefined)
}

async function attemptRead(
  control: ClusterControl,
  wanted?: ReadonlySet<string>
): Promise<ClusterState> {
  const sample = await control.sample({ isFresh: true })
  const { table } = sample
  if (table === undefined)
    throw new RingsetError('NO_TABLE', 'no node responds with a routing table')
  const status = clusterStatus(sample)
  const sets = new Map<string, SetState>()
  let first: Snapshot | undefined
  for (const { id: set, router, state } of listedSets(status)) {
    if (router.leader === null || ['lost', 'fenced', 'resuming'].includes(state)) continue
    const { calls } = control.node(router.leader)
    const opened = { set, calls, ...(await calls.openSnapshot({ set })) }
    const read = new SetState(table.slotCount, wanted)
    try {
      await calls.confirmSnapshot({ snapshot: opened.snapshot })
      for await (const chunk of download(
        opened,
        undefined,
        new AbortController().signal,
        () => {}
      )) {
        for (const [key, value] of readChunk(chunk)) read.add(key, value)
      }
    } finally {
      await close([opened])
    }
    sets.set(set, read)
    first ??= opened
  }
  const source = `the running cluster ${table.clusterId}`
  // A slot that moves between two snapshots may be in neither.
  const isComplete =
    sets.size === table.sets.length && status.arbiter.leader !== null && table.moves.length === 0
  return {
    source,
    table,
    atMs: first?.wallMs ?? Date.now(),
    secretFingerprint: first?.secretFingerprint,
    sets,
    isComplete,
    isLatest: true
  }
}
