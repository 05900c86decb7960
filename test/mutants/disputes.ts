import { decodeCheck, entryFormat } from '../../src/raft/comparison/comparison-codec.ts'
import { decodeRow, encodeRow } from '../../src/raft/replica/row-format.ts'
import { entryKinds } from '../../src/raft/types.ts'
import type { World } from '../../src/verify/sim/world.ts'
import { compareWithoutOutvoted, disputeWorld, moveWrongMessage } from '../support/disputes.ts'
import type { Mutant } from './mutant.ts'

/**
 * Each mutant brings its own wrong row. disputes.slow.test.ts runs the scripts without a defect.
 */
export const disputeMutants: readonly Mutant[] = [
  {
    name: 'verdict-forgotten',
    breaks: 'A pass ends the verdict on a replica that it has not compared.',
    noticedBy: ['verdict'],
    world: disputeWorld,
    tamper: world => {
      compareWithoutOutvoted(world as World)
      return {
        core: ({ log }) => {
          const push = log.push.bind(log)
          log.push = entry =>
            push(entry.kind === entryKinds.compare ? { ...entry, data: forget(entry.data) } : entry)
        }
      }
    }
  },
  {
    name: 'move-uncompared',
    breaks: "A move copies its leader's rows without comparing them with the other replicas.",
    noticedBy: ['spread'],
    world: disputeWorld,
    tamper: world => {
      moveWrongMessage(world as World)
      return {
        replica: replica => {
          replica.checkRanges = (_, done) => done({ outcome: 'equal', rest: [], missed: [] })
          return replica
        }
      }
    }
  }
]

function forget(data: Buffer): Buffer {
  if (decodeCheck(data) !== undefined) return data
  const { passes, question } = decodeRow(entryFormat, data)
  const last = passes.last && {
    ...passes.last,
    outvoted: passes.last.outvoted.filter(({ id }) => !passes.last!.missed.includes(id))
  }
  return encodeRow(entryFormat, { passes: { ...passes, last }, question })
}
