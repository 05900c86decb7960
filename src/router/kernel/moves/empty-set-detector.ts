import type { TableView } from '@ringset/routing-table'
import { isBehind, type KernelHost } from '../leader/host.ts'
import { resultOf } from '../leader/steps.ts'
import { idle, type Steps, untilNewTable } from '../leader/tasks.ts'

const everyMs = 200

/**
 * Detects, on the leader of a draining set, that the set is empty: it has no slot, no move in
 * progress, no rows of a slot that left, and no message for another set. A draining set receives no
 * slots, so it stays empty after a leader has confirmed it. The arbiters may then remove it from
 * the table.
 * @param report tells the arbiters that the set is empty as of the given table epoch.
 */
export function* detectEmptySet(host: KernelHost, report: (epoch: number) => void): Steps {
  const { env, replica, setId } = host
  for (let view = env.table(); view.set(setId)?.state === 'draining'; view = env.table()) {
    if (isBehind(host) || !isEmpty(host, view)) {
      yield idle()
      continue
    }
    // Confirm leadership, because a deposed leader may have missed slots that came and went.
    const isConfirmed = yield* resultOf<boolean>(done => {
      if (replica.read(done) !== undefined) done(false)
    })
    if (isConfirmed && isEmpty(host, view)) report(view.epoch)
    yield everyMs
  }
  yield untilNewTable
}

function isEmpty({ machine, rows, setId }: KernelHost, { table }: TableView): boolean {
  if (table === undefined || table.runs.some(run => run.setId === setId)) return false
  if (table.moves.some(({ to }) => to === setId)) return false
  const { ownership, channels } = machine
  return (
    ownership.count(rows, 'owned') === 0 &&
    ownership.unsettled(rows).length === 0 &&
    channels.targetSets(rows).every(target => {
      const { acked, last } = channels.outbox(rows, target)
      return acked === last
    })
  )
}
