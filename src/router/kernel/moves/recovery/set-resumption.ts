/*
 * A set that was rolled back resumes in place, with the history that an operator has chosen
 * (docs/internals/lineage.md). The routing table carries that choice to the set:
 *
 * 1. The chosen replica refounds the group. Its first command closes the set, and begins a new era.
 * 2. The other replicas get a snapshot, and are then promoted to voters.
 * 3. The leader makes the sessions agree with those of the other sets: see `SessionRepair`.
 * 4. It opens the set. As after any recovery, the slots are then settled and relisted.
 *
 * Each step is derived from the log and is safe to repeat, so any later leader can continue.
 */

import { ByteWriter } from '@ringset/base/encoding'
import { declaredTenants, ownersOf, resumptionOf } from '@ringset/routing-table'
import { isBehind, type KernelHost } from '#kernel/leader/host.ts'
import type { Steps } from '#kernel/leader/tasks.ts'
import { beginEntry, finishEntry } from '#kernel/state/entries.ts'
import { resumeCommands } from '#kernel/state/fence/resume-commands.ts'
import { type RepairTerm, SessionRepair } from './session-repair.ts'

/**
 * Refounds the group if the table has chosen this replica, which need not be the leader.
 * @returns false if that must be retried.
 */
export function refoundIfChosen(host: KernelHost): boolean {
  const { env, setId, replicaId, replica } = host
  const { table } = env.table()
  const request = resumptionOf(table, setId)
  if (table === undefined || request?.replicaId !== replicaId || request.bootId !== env.bootId)
    return true
  const { index, epoch } = request
  if (replica.status().lastIndex >= index) return true
  const slots = ownersOf(table.runs).flatMap((owner, slot) => (owner === setId ? slot : []))
  const writer = new ByteWriter(4_096)
  beginEntry(writer, table.slotCount, declaredTenants(table), table.splits)
  resumeCommands.resume.write(writer, { index, epoch, era: table.recovery!.era, slots })
  const data = () => finishEntry(writer, 1, env.wallMs())
  const learners = membersOf(host).all.filter(id => id !== replicaId)
  const done = (): void => env.log.warn('set_resuming', { setId, replicaId, index })
  return replica.refound({ learners, term: 0, index, keepsTail: true, data }, done)
}

/** The task that takes the remaining steps, while the set is `resuming`. */
export function* resumeSet(term: RepairTerm): Steps {
  while (term.fence.state === 'resuming') {
    yield 0
    if (term.fence.state !== 'resuming' || isBehind(term) || !restoreVoters(term)) continue
    return yield* new SessionRepair(term).run()
  }
}

/**
 * Promotes the replicas that the table lists as voters, once a majority of them has the chosen
 * history.
 * @returns true when the promotion is complete. The set waits for it, so that it never serves
 *   from a single disk.
 */
function restoreVoters(host: KernelHost): boolean {
  const { replica, replicaId } = host
  const { membership, progress, changing, commit } = replica.status()
  const { all, voters } = membersOf(host)
  if (changing) return false
  if (membership.voters.length > 1 || voters.every(id => id === replicaId)) return true
  const healed = progress.filter(
    ({ id, match, quarantined, reachable }) =>
      voters.includes(id) && reachable && !quarantined && match >= commit
  )
  if (2 * healed.length > voters.length) {
    replica.changeMembers({ voters, learners: all.filter(id => !voters.includes(id)) })
  }
  return false
}

function membersOf({ env, setId }: KernelHost): { all: number[]; voters: number[] } {
  const { routers = [] } = env.table().set(setId) ?? {}
  return {
    all: routers.map(({ replicaId }) => replicaId),
    voters: routers.flatMap(({ replicaId, role }) => (role === 'voter' ? replicaId : []))
  }
}
