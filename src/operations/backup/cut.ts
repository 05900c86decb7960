import { type ErrorCode, RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import { fencedRaftGroups } from '@ringset/control/health'
import type { ClusterControl, ControlCalls, ResponseOf } from '@ringset/control/interface'
import { type ClusterStatus, clusterStatus, listedSets } from '@ringset/control/status'
import pRetry from 'p-retry'
import { groupName } from './backup-doubts.ts'

export interface Snapshot extends ResponseOf<'openSnapshot'> {
  /** The set id, or an empty string for the arbiter group. */
  readonly set: string
  readonly calls: ControlCalls
}

/** The snapshots of all groups at one logical time. The arbiters' snapshot is listed first. */
export interface Cut {
  readonly status: ClusterStatus
  readonly snapshots: readonly Snapshot[]
  readonly heldMs: number
}

/** Attempts to open the snapshots, or to read a chunk. At the limit: the command fails. */
const attemptsMax = 8
const pauseMs = 1_000
export const unanswered: readonly ErrorCode[] = ['TIMEOUT', 'UNREACHABLE', 'CANCELLED']
export const temporary: readonly ErrorCode[] = [
  ...unanswered,
  'BACKUP_INTERRUPTED',
  'NOT_LEADER',
  'NO_LEADER'
]

/**
 * Takes a snapshot of every Raft group. The caller must close them. Throws NO_LEADER,
 * SET_UNAVAILABLE, BACKUP_INTERRUPTED.
 */
export function openCut(control: ClusterControl, signal?: AbortSignal): Promise<Cut> {
  return repeated(() => attemptCut(control), temporary, signal)
}

/**
 * The arbiters' snapshot is taken last, so that its routing table is at least as new as any set's.
 * Until then, no set can tell the arbiters or another set about changes made after its own
 * snapshot.
 */
async function attemptCut(control: ClusterControl): Promise<Cut> {
  const status = clusterStatus(await control.sample())
  const lost = status.sets.find(({ state }) => state === 'lost')
  if (lost !== undefined) {
    const text = `set ${lost.id} is lost: complete \`ringset recover\` first`
    throw new RingsetError('SET_UNAVAILABLE', text, { set: lost.id })
  }
  const [fenced] = fencedRaftGroups(status)
  if (fenced !== undefined) {
    throw new RingsetError('SET_UNAVAILABLE', `${fenced.text}; ${fenced.remedy}`, {
      set: fenced.id
    })
  }
  const leaderOf = (set: string, leader: string | null) => {
    if (leader !== null) return { set, calls: control.node(leader).calls }
    throw new RingsetError('NO_LEADER', `${groupName(set)} has no leader`)
  }
  const arbiters = leaderOf('', status.arbiter.leader)
  const sets = listedSets(status).map(({ id, router }) => leaderOf(id, router.leader))
  const snapshots: Snapshot[] = []
  const open = async ({ set, calls }: typeof arbiters): Promise<void> => {
    snapshots.push({ set, calls, ...(await calls.openSnapshot({ set })) })
  }
  const startMs = performance.now()
  try {
    await allEnded(sets.map(open))
    const held = [...snapshots]
    await open(arbiters)
    await allEnded(held.map(({ calls, snapshot }) => calls.confirmSnapshot({ snapshot })))
  } catch (error) {
    await close(snapshots)
    throw error
  }
  snapshots.sort((a, b) => (a.set < b.set ? -1 : 1))
  return { status, snapshots, heldMs: Math.ceil(performance.now() - startMs) }
}

export async function* download(
  { set, calls, snapshot }: Snapshot,
  bytesPerSecond: number | undefined,
  signal: AbortSignal,
  onChunk: (data: Buffer) => void
): AsyncGenerator<Buffer> {
  for (let chunk = 0; ; chunk++) {
    signal.throwIfAborted()
    const startMs = performance.now()
    const read = () => calls.readSnapshot({ snapshot, chunk })
    const { data, last } = await repeated(read, unanswered, signal).catch(error => {
      if (signal.aborted || !unanswered.includes(error.code)) throw error
      const text = `the leader of ${groupName(set)} has stopped responding`
      throw new RingsetError('BACKUP_INTERRUPTED', text, { set }, error)
    })
    onChunk(data)
    yield data
    if (last) return
    if (bytesPerSecond === undefined) continue
    const dueMs = startMs + (1_000 * data.length) / bytesPerSecond
    await pauseOrStop(dueMs - performance.now(), signal)
  }
}

/**
 * Closes the snapshots. Failures are ignored, because a node also closes its snapshots on its own.
 */
export async function close(snapshots: readonly Snapshot[]): Promise<void> {
  await Promise.allSettled(
    snapshots.map(({ calls, snapshot }) => calls.closeSnapshot({ snapshot }))
  )
}

export async function repeated<T>(
  attempt: () => Promise<T>,
  codes: readonly ErrorCode[],
  signal: AbortSignal | undefined
): Promise<T> {
  return await pRetry(() => (signal?.aborted ? Promise.reject(signal.reason) : attempt()), {
    retries: attemptsMax - 1,
    minTimeout: pauseMs / 2,
    factor: 1,
    // Jitter keeps two backups that interrupted each other from colliding again.
    randomize: true,
    shouldRetry: ({ error }) => error instanceof RingsetError && codes.includes(error.code)
  })
}

export async function pauseOrStop(delayMs: number, signal: AbortSignal | undefined): Promise<void> {
  await pause(delayMs, signal)
  signal?.throwIfAborted()
}

/** Like `Promise.all`, but rejects only after all have settled. */
export async function allEnded<T>(promises: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(promises)
  return Promise.all(promises)
}
