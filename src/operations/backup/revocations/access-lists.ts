/*
 * Lists that no index holds, read from the access rows of each set's leader. The cost follows the
 * number of accounts, groups and bans, so only an operator's command may ask for them.
 */

import type { ClusterControl } from '@ringset/control/interface'
import { mustBeCurrent } from '@ringset/routing-table'
import { bansIn } from './history.ts'
import { type HistoryWithRows, readRunning } from './sources.ts'

/** Rejects as `mustBeCurrent` does, because older nodes return fewer rows. */
export async function readAccess(control: ClusterControl): Promise<HistoryWithRows> {
  const read = await readRunning(control)
  mustBeCurrent(read[0].table)
  return read
}

/**
 * Lists the banned users by uid, including deactivated and erased ones. `isPartial` means that a
 * set has no leader, or that slots are moving.
 */
export async function readBans(control: ClusterControl) {
  const [{ table, isComplete }, replicas] = await readAccess(control)
  const byUid = new Map(bansIn(table, replicas).map(ban => [ban.uid, ban]))
  const bans = [...byUid.values()].sort((a, b) => (a.uid < b.uid ? -1 : 1))
  return { bans, isPartial: !isComplete }
}
