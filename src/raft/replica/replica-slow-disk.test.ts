import { Prng } from '@ringset/base'
import { describe, expect, it } from 'vitest'
import { decodeRaftMessage } from '../codec.ts'
import { ReplicaGroup } from '../testing/replica-group.ts'

const seeds = Array.from({ length: 20 }, (_, at) => at + 1)

/** Makes each disk write take `writeMs`, and include everything that is pending when it begins. */
function slowDown(group: ReplicaGroup, writeMs: number): void {
  for (const { disk } of group.nodes) {
    const complete = disk.complete.bind(disk)
    let batch = 0
    let endMs = 0
    disk.complete = () => {
      if (batch === 0) {
        batch = disk.pending
        endMs = group.nowMs + writeMs
      }
      if (batch === 0 || group.nowMs < endMs) return false
      batch--
      return complete()
    }
  }
}

/** Delays each message by up to `maxMs`, preserving order, to simulate event loop lag. */
function delayReads(group: ReplicaGroup, maxMs: number, seed: number): void {
  const random = new Prng(seed, 'reads')
  const readAtMs = [0, 0, 0, 0]
  const settle = group.settle.bind(group)
  let unread: ReplicaGroup['wires'] = []
  group.deliver = () => void unread.push(group.wires.shift()!)
  group.settle = () => {
    for (const { id, replica } of group.nodes) {
      if (group.nowMs < readAtMs[id]!) continue
      readAtMs[id] = group.nowMs + random.below(maxMs + 1)
      for (const { to, data } of unread) if (to === id) replica?.step(decodeRaftMessage(data))
      unread = unread.filter(({ to }) => to !== id)
    }
    settle()
  }
}

describe('an election', () => {
  const starts = {
    crash: (group: ReplicaGroup, id: number) => group.crash(id),
    'refused connection': (group: ReplicaGroup, id: number) => {
      group.crash(id)
      for (const { replica } of group.nodes) replica?.peer(id, false, true)
    },
    'hand-over': (group: ReplicaGroup, id: number) => group.replica(id).handOverLeadership()
  }
  const speeds = [
    { writeMs: 0, readMs: 80 },
    { writeMs: 120, readMs: 0 },
    { writeMs: 120, readMs: 80 },
    { writeMs: 300, readMs: 40 }
  ]
  describe.each(Object.entries(starts))('after a %s', (_name, start) => {
    it.each(speeds)('needs one term: writes $writeMs ms, reads $readMs ms', speed => {
      const terms = seeds.map(seed => {
        const group = new ReplicaGroup({ seed })
        const { id, replica } = group.leader()
        group.pass(500)
        const term = replica!.term()
        slowDown(group, speed.writeMs)
        delayReads(group, speed.readMs, seed)
        start(group, id)
        group.leader(id)
        group.pass(1_000)
        return group.leader().replica!.term() - term
      })
      expect(terms.join('')).toBe('1'.repeat(seeds.length))
    })
  })

  it('is not given up while its own vote is being written to the disk', () => {
    const group = new ReplicaGroup()
    const { id, disk, replica } = group.follower()
    group.pass(1_000)
    const complete = disk.complete.bind(disk)
    disk.complete = () => false
    group.lose = ({ type, from }) => type === 'preVote' && from !== id
    group.crash(group.leader().id)
    group.passUntil(() => replica!.status().role === 'candidate')
    const term = replica!.term()
    group.pass(3_000)
    expect(replica!.status()).toMatchObject({ role: 'candidate', term })
    disk.complete = complete
    // Only now is the other replica asked, and it gets the usual time to respond.
    group.passUntil(() => replica!.leading(), 20)
    expect(replica!.term()).toBe(term)
  })

  it('is repeated soon at first, then after twice as long each time, until there is a leader', () => {
    for (const seed of seeds) {
      const group = new ReplicaGroup({ seed })
      for (let times = 0; times < 2; times++) {
        const gapsMs = gapsOfFruitless(group, 4)
        for (const [at, gapMs] of gapsMs.entries()) {
          const waitMs = Math.min(50 * 2 ** at, 250)
          expect(gapMs).toBeGreaterThanOrEqual(waitMs)
          expect(gapMs).toBeLessThanOrEqual(3 * waitMs)
        }
      }
    }
  })
})

describe('a follower whose disk is writing an append', () => {
  it('does not write again for the same acknowledgement, and sends it once', () => {
    const group = new ReplicaGroup()
    const leader = group.leader()
    const { id, disk } = group.follower()
    group.pass(1_000)
    const complete = disk.complete.bind(disk)
    disk.complete = () => false
    group.write(['x'])
    const begunWrites = disk.pending
    let appends = 0
    let answers = 0
    group.lose = ({ type, from, to }) => {
      if (type === 'append' && to === id) appends++
      if (type === 'appendAnswer' && from === id) answers++
      return false
    }
    group.pass(300)
    expect(appends).toBeGreaterThan(4)
    expect(answers).toBe(0)
    expect(disk.pending).toBe(begunWrites)
    // A new entry causes a new acknowledgement.
    group.write(['y'])
    expect(disk.pending).toBe(begunWrites + 1)
    disk.complete = complete
    group.settle()
    expect(answers).toBe(2)
    const { lastIndex, progress } = leader.replica!.status()
    expect(progress.find(member => member.id === id)!.match).toBe(lastIndex)
  })

  it('sends it again to the next leader', () => {
    const group = new ReplicaGroup()
    const old = group.leader()
    const { id, disk } = group.follower()
    group.pass(1_000)
    const complete = disk.complete.bind(disk)
    disk.complete = () => false
    group.write(['x'])
    group.crash(old.id)
    group.pass(1_000)
    disk.complete = complete
    const next = group.leader()
    group.write(['y'])
    const { lastIndex } = next.replica!.status()
    expect(group.replica(id).status().stableIndex).toBe(lastIndex)
  })
})

/**
 * Crashes the leader, and drops all votes until one replica has campaigned `elections` times.
 * @returns the intervals between those elections.
 */
function gapsOfFruitless(group: ReplicaGroup, elections: number): number[] {
  const { id } = group.leader()
  const startsMs: number[] = []
  let candidate = 0
  group.lose = ({ type, from }) => {
    if (type === 'vote' && (candidate === 0 || from === candidate)) {
      candidate = from
      if (startsMs.at(-1) !== group.nowMs) startsMs.push(group.nowMs)
    }
    // Keep this replica a follower, so that it does not interfere.
    return type === 'voteAnswer' || (type === 'preVote' && candidate !== 0 && from !== candidate)
  }
  group.crash(id)
  group.passUntil(() => startsMs.length > elections)
  group.heal()
  group.leader()
  group.start(id)
  group.pass(1_000)
  return startsMs.slice(1).map((startMs, at) => startMs - startsMs[at]!)
}
