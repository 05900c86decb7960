import type { Term } from '#conversation/term.ts'
import { isBehind } from '#kernel/leader/host.ts'
import { propose } from '#kernel/leader/steps.ts'
import type { Steps } from '#kernel/leader/tasks.ts'
import { groupCommands } from '../state/group-commands.ts'
import type { GroupRequests } from './group-requests.ts'

/**
 * The approximate number of members whose rows one command corrects. For comparison, a bucket of
 * the largest group holds about 100 members.
 */
const membersPerTick = 512

/**
 * Proposes the roster updates that do not fit in one entry, one step per tick: first the
 * restatements, then the queue of replaced buckets.
 */
export function* maintainRosters(term: Term, requests: GroupRequests): Steps {
  const { machine, rows } = term
  const { ownership, groups } = machine
  for (; ; yield 0) {
    const group = groups.restatements
      .all(rows)
      .find(({ slot }) => ownership.state(rows, slot) === 'owned')
    if (group === undefined) {
      if (groups.replaced.size(rows) === 0) return
      yield* propose(term, groupCommands.settleBuckets, { members: membersPerTick })
    } else if (!isBehind(term)) {
      const { slot, session } = group
      const slotEpoch = ownership.slotEpoch(rows, slot)
      const targetSets = requests.targetSets(group, slotEpoch)
      yield* propose(term, groupCommands.restateSome, { slot, slotEpoch, session, targetSets })
    }
  }
}
