import { describe, expect, it } from 'vitest'
import { BareRaft } from './testing/bare-raft.ts'
import type { RaftMessage } from './types.ts'

const leader = { from: 2, to: 1, term: 3 } as const
const heartbeat: RaftMessage = { type: 'heartbeat', ...leader, commit: 7, round: 0 }
const empty = { type: 'append', ...leader, commit: 7, entries: [] } as const

/** Replica 1 acknowledged entries 5 to 7 of term 3 to its leader; then its disk was rolled back. */
describe.each([true, false])(
  'a follower whose disk has lost synced writes (noticed: %s)',
  quarantined => {
    it('commits no entries of an earlier leader in place of the acknowledged ones', () => {
      const follower = new BareRaft({ terms: [1, 1, 1, 1, 2, 2, 2, 2, 2], quarantined })
      follower.raft.step(heartbeat)
      follower.flush()
      expect(follower.raft.status().commit).toBe(0)
      follower.raft.step({ ...empty, prevIndex: 7, prevTerm: 3 })
      follower.raft.step({ ...empty, prevIndex: 4, prevTerm: 1 })
      follower.raft.step(heartbeat)
      follower.flush()
      expect(follower.raft.status().commit).toBe(4)
    })

    it('does not treat the end of its log as damaged when the commit index is higher', () => {
      const follower = new BareRaft({ terms: [1, 1, 1], quarantined })
      follower.raft.step(heartbeat)
      follower.flush()
      expect(follower.raft.status()).toMatchObject({ commit: 0, leader: 2 })
    })
  }
)
