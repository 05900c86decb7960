import { waitUntil } from '@ringset/base/async'
import type { OpenChange, OpenChanges } from '@ringset/operations/launch'
import { probePrefix } from '@ringset/protocol/records'
import { LogicClient } from '@ringset/sdk/internal/backend'
import pMap from 'p-map'
import { routerAddresses } from '../../traffic/addresses.ts'
import type { OnName } from '../../traffic/workload-options.ts'
import { failureText } from '../failure-text.ts'
import type { Arena } from './arena.ts'

const concurrency = 8
const stalledMs = 60_000
const pollMs = 500
const deadlineMs = 10_000

/**
 * Records the users and groups of a drill. Names recorded in the same event loop iteration share
 * one write.
 */
export function recordNames(changes: OpenChanges): OnName {
  const waiting: OpenChange[] = []
  return (kind, id) => {
    if (waiting.push({ kind, id }) === 1) queueMicrotask(() => changes.begin(waiting.splice(0)))
  }
}

/**
 * Dissolves the groups and erases the users in `changes`, with their messages, files and accounts.
 * Returns descriptions of any failures, in which case all names remain in `changes`.
 */
export async function removeTestData({
  cluster,
  credential,
  changes
}: Pick<Arena, 'cluster' | 'credential' | 'changes'>): Promise<string[]> {
  const all = [...changes.of('group'), ...changes.of('user')]
  if (all.length === 0) return []
  // Accept only test names. They may come from a file, which must not be able to erase a real user.
  const named = (kind: string): string[] =>
    all.flatMap(one => (one.kind === kind && one.id.startsWith(probePrefix) ? [one.id] : []))
  const addresses = routerAddresses(cluster.config)
  await using backend = new LogicClient({
    addresses,
    credential,
    name: `${probePrefix}cleanup`,
    deadlineMs
  })
  try {
    await backend.ready()
    await pMap(named('group'), name => backend.group(name).dissolve().catch(unlessGone), {
      concurrency
    })
    await pMap(named('user'), uid => backend.eraseUser(uid), { concurrency })
    const left = await awaitErasures(backend, named('user'))
    if (left.length === 0) changes.end(all)
    return left
  } catch (error) {
    return [failureText(error)]
  }
}

/** Waits for the erasures. Longer drills take longer, so it gives up only if progress stops. */
async function awaitErasures(backend: LogicClient, uids: readonly string[]): Promise<string[]> {
  /** The number of conversations erased so far, by user. */
  const running = new Map(uids.map(uid => [uid, 0]))
  const hasProgress = async (): Promise<boolean> => {
    const moved = await pMap(
      [...running],
      async ([uid, before]) => {
        const { state, conversations } = await backend.erasure(uid)
        if (state === 'finished') return running.delete(uid)
        running.set(uid, Math.max(before, conversations))
        return conversations > before
      },
      { concurrency }
    )
    return moved.includes(true)
  }
  while (running.size > 0) {
    if (!(await waitUntil(hasProgress, { timeoutMs: stalledMs, intervalMs: pollMs }))) break
  }
  return [...running.keys()].map(uid => `the erasure of ${uid} has not finished`)
}

function unlessGone(error: { readonly code?: string }): void {
  if (error.code !== 'GROUP_NOT_FOUND' && error.code !== 'GROUP_DISSOLVED') throw error
}
