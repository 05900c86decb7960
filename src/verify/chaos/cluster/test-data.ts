import type { OpenChange, OpenChanges } from '../../../operations/launch/open-changes.ts'
import { probePrefix } from '../../../protocol/records/directory-records.ts'
import { LogicClient } from '../../../sdk/backend/logic-client.ts'
import { routerAddresses } from '../../traffic/addresses.ts'
import type { OnName } from '../../traffic/workload-options.ts'
import { failureText } from '../failure-text.ts'
import { remaining } from '../observe/remaining.ts'
import type { Arena } from './arena.ts'

const atOnce = 8
const erasureMs = 60_000
const deadlineMs = 10_000

/** Records the users and groups of a drill. Those of one turn of the event loop share a write. */
export function recordNames(changes: OpenChanges): OnName {
  const waiting: OpenChange[] = []
  return (kind, id) => {
    if (waiting.push({ kind, id }) === 1) queueMicrotask(() => changes.begin(waiting.splice(0)))
  }
}

/**
 * Dissolves the groups and erases the users in `changes`, with their messages, files and accounts.
 * Returns what has failed, as text. All of them stay in `changes` then.
 */
export async function removeTestData({
  cluster,
  credential,
  changes
}: Pick<Arena, 'cluster' | 'credential' | 'changes'>): Promise<string[]> {
  const all = [...changes.of('group'), ...changes.of('user')]
  if (all.length === 0) return []
  // The names may come from a file, which must not be able to erase a real user.
  const named = (kind: string): string[] =>
    all.flatMap(one => (one.kind === kind && one.id.startsWith(probePrefix) ? [one.id] : []))
  const addresses = routerAddresses(cluster.config)
  const backend = new LogicClient({
    addresses,
    credential,
    name: `${probePrefix}cleanup`,
    deadlineMs
  })
  try {
    await backend.ready()
    await inBatches(named('group'), name => backend.group(name).dissolve().catch(unlessGone))
    await inBatches(named('user'), uid => backend.eraseUser(uid))
    const running = new Set(named('user'))
    const left = await remaining(erasureMs, new AbortController().signal, async () => {
      await inBatches([...running], async uid => {
        if ((await backend.erasure(uid)).state === 'finished') running.delete(uid)
      })
      return [...running].map(uid => `the erasure of ${uid} has not finished`)
    })
    if (left.length === 0) changes.end(all)
    return left
  } catch (error) {
    return [failureText(error)]
  } finally {
    await backend.close()
  }
}

function unlessGone(error: { readonly code?: string }): void {
  if (error.code !== 'GROUP_NOT_FOUND' && error.code !== 'GROUP_DISSOLVED') throw error
}

async function inBatches(
  names: readonly string[],
  work: (name: string) => Promise<unknown>
): Promise<void> {
  for (let i = 0; i < names.length; i += atOnce) {
    await Promise.all(names.slice(i, i + atOnce).map(work))
  }
}
