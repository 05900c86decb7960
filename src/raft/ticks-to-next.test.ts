import { describe, expect, it } from 'vitest'
import { BareRaft } from './testing/bare-raft.ts'

/** A follower right after a message from its leader, when the host had skipped `lateTicks`. */
function followerOf(lateTicks: number): BareRaft {
  const bare = new BareRaft()
  bare.raft.lateTicks = lateTicks
  bare.raft.step({ type: 'heartbeat', from: 2, to: 1, term: 1, commit: 0, round: 0 })
  bare.flush()
  bare.raft.lateTicks = 0
  return bare
}

function ticksUntilCandidate(bare: BareRaft): number {
  let ticks = 0
  for (; bare.role() === 'follower'; ticks++) bare.raft.tick()
  return ticks
}

describe('a host that skips ticks', () => {
  it('makes no follower campaign earlier', () => {
    const inTime = ticksUntilCandidate(followerOf(0))
    expect(ticksUntilCandidate(followerOf(3))).toBe(inTime + 3)
  })

  it('gives a follower every tick once two heartbeats are missing', () => {
    const { raft } = followerOf(0)
    expect(raft.ticksToNext()).toBe(4)
    for (let tick = 0; tick < 3; tick++) raft.tick()
    expect(raft.ticksToNext()).toBe(1)
  })

  it('needs every tick without a leader, and as a leader those of its heartbeats', () => {
    expect(new BareRaft().raft.ticksToNext()).toBe(1)
    const leader = new BareRaft({ voters: [1] })
    leader.raft.campaign()
    leader.flush()
    expect(leader.raft.ticksToNext()).toBe(2)
  })
})
