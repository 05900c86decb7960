import { Prng } from '@ringset/base'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { RaftConfig, RaftStatus } from './raft-api.ts'
import { BareRaft } from './testing/bare-raft.ts'
import { entryKinds, type RaftMessage, type ReplicaId } from './types.ts'

const unknownCommit = { commit: 0, commitTerm: 0 }

describe('election timer', () => {
  const ticksToCampaign = (seed: number): number => {
    const { raft } = new BareRaft({ seed })
    let ticks = 0
    while (raft.status().role === 'follower') {
      raft.tick()
      ticks++
    }
    return ticks
  }

  it('is uniform over one to two timeouts (6)', () => {
    const counts = new Map<number, number>()
    for (let seed = 1; seed <= 2_000; seed++) {
      const ticks = ticksToCampaign(seed)
      counts.set(ticks, (counts.get(ticks) ?? 0) + 1)
    }
    expect([...counts.keys()].sort((a, b) => a - b)).toEqual([
      10, 11, 12, 13, 14, 15, 16, 17, 18, 19
    ])
    for (const count of counts.values()) {
      expect(count).toBeGreaterThan(120)
      expect(count).toBeLessThan(280)
    }
  })

  it('seldom fires on two replicas at once (6)', () => {
    let clashes = 0
    for (let run = 1; run <= 500; run++) {
      const ticks = [1, 2, 3, 4, 5].map(replica => ticksToCampaign(run * 10 + replica))
      const first = Math.min(...ticks)
      if (ticks.filter(each => each === first).length > 1) clashes++
    }
    expect(clashes / 500).toBeLessThan(0.3)
  })

  it('restarts for a granted vote and for the leader, for nothing else (16)', () => {
    const campaignsAfter = (message: Partial<RaftMessage>): boolean => {
      const replica = new BareRaft({ terms: [1, 1] })
      for (let i = 0; i < 9; i++) replica.raft.tick()
      replica.raft.step({ from: 2, to: 1, ...message } as RaftMessage)
      for (let i = 0; i < 11; i++) replica.raft.tick()
      return replica.role() !== 'follower'
    }
    const vote = { type: 'vote', term: 2, force: false, lastTerm: 1, ...unknownCommit } as const
    expect(campaignsAfter({ ...vote, lastIndex: 1 }), 'a refused vote').toBe(true)
    expect(
      campaignsAfter({ type: 'heartbeat', term: 0, commit: 0, round: 0 }),
      'an old leader'
    ).toBe(true)
    const preVote = {
      type: 'preVote',
      lastIndex: 9,
      lastTerm: 9,
      force: false,
      ...unknownCommit
    } as const
    expect(campaignsAfter({ ...preVote, term: 2 }), 'a pre-vote').toBe(true)
    let quiet = 0
    for (let seed = 1; seed <= 40; seed++) {
      const replica = new BareRaft({ terms: [1, 1], seed })
      for (let i = 0; i < 9; i++) replica.raft.tick()
      replica.raft.step({ ...vote, from: 2, to: 1, lastIndex: 2 })
      for (let i = 0; i < 9; i++) replica.raft.tick()
      if (replica.role() === 'follower') quiet++
    }
    expect(quiet, 'a granted vote').toBe(40)
  })

  it('is short after a lost round', () => {
    for (let seed = 1; seed <= 40; seed++) {
      const replica = new BareRaft({ seed })
      replica.raft.campaign()
      replica.flush()
      const { term } = replica.raft.status()
      for (const from of [2, 3]) {
        replica.raft.step({
          type: 'voteAnswer',
          from,
          to: 1,
          term,
          granted: false,
          ...unknownCommit
        })
      }
      expect(replica.role()).toBe('follower')
      let ticks = 0
      while (replica.role() === 'follower') {
        replica.raft.tick()
        ticks++
      }
      expect(ticks).toBeGreaterThanOrEqual(3)
      expect(ticks).toBeLessThanOrEqual(9)
    }
  })
})

describe('votes', () => {
  it('go to a log that is as new, by term first (3)', () => {
    // Columns: the voter's log, the candidate's last term and index, and whether it gets the vote.
    const table: [number[], number, number, boolean][] = [
      [[], 0, 0, true],
      [[1], 1, 1, true],
      [[1, 1], 1, 1, false],
      [[1], 1, 2, true],
      [[1, 1, 1], 2, 1, true],
      [[2], 1, 9, false],
      [[1, 2], 2, 2, true],
      [[1, 2], 2, 1, false],
      [[2, 2], 1, 3, false]
    ]
    for (const [terms, lastTerm, lastIndex, granted] of table) {
      for (const type of ['vote', 'preVote'] as const) {
        const replica = new BareRaft({ terms })
        replica.raft.step({
          type,
          from: 2,
          to: 1,
          term: 5,
          lastIndex,
          lastTerm,
          force: false,
          ...unknownCommit
        })
        const [answer] = replica.flush()
        expect(answer).toMatchObject({ type: `${type}Answer`, granted, ...unknownCommit })
      }
    }
  })

  it('decide a round of one to nine replicas (4)', async () => {
    const ballots = fc.array(fc.constantFrom(true, false, undefined), {
      minLength: 0,
      maxLength: 8
    })
    await fc.assert(
      fc.property(ballots, fc.boolean(), (votes, preVote) => {
        const voters = [1, ...votes.map((_, at) => at + 2)]
        const replica = new BareRaft({ voters, changes: { preVote } })
        replica.raft.campaign()
        replica.flush()
        if (preVote && voters.length > 1) {
          for (const from of voters.slice(1)) {
            replica.raft.step({
              type: 'preVoteAnswer',
              from,
              to: 1,
              term: 1,
              granted: true,
              ...unknownCommit
            })
          }
          replica.flush()
        }
        votes.forEach((granted, at) => {
          if (granted === undefined) return
          replica.raft.step({
            type: 'voteAnswer',
            from: at + 2,
            to: 1,
            term: 1,
            granted,
            ...unknownCommit
          })
        })
        const majority = Math.floor(voters.length / 2) + 1
        const yes = 1 + votes.filter(vote => vote === true).length
        const no = votes.filter(vote => vote === false).length
        const lost = voters.length - no < majority
        expect(replica.role()).toBe(yes >= majority ? 'leader' : lost ? 'follower' : 'candidate')
      })
    )
  })

  it('are counted once for each replica, and not for unknown ones', () => {
    const replica = new BareRaft({ voters: [1, 2, 3, 4, 5] })
    replica.raft.campaign()
    replica.flush()
    for (const from of [2, 2, 2, 9, 8]) {
      replica.raft.step({
        type: 'voteAnswer',
        from,
        to: 1,
        term: 1,
        granted: true,
        ...unknownCommit
      })
    }
    expect(replica.role()).toBe('candidate')
  })
})

describe('replication', () => {
  const leader = (changes: Partial<RaftConfig> = {}): BareRaft => {
    const replica = new BareRaft({ changes })
    replica.raft.campaign()
    replica.flush()
    replica.raft.step({
      type: 'voteAnswer',
      from: 2,
      to: 1,
      term: 1,
      granted: true,
      ...unknownCommit
    })
    replica.flush()
    return replica
  }

  const answer = (from: ReplicaId, index: number): RaftMessage => ({
    type: 'appendAnswer',
    from,
    to: 1,
    term: 1,
    rejected: false,
    index,
    hintIndex: 0,
    hintTerm: 0,
    quarantined: false
  })

  it('sends one append a follower for all proposals of a turn', () => {
    const replica = leader()
    replica.raft.step(answer(2, 1))
    replica.flush()
    for (let i = 0; i < 50; i++) replica.raft.propose([Buffer.from(`${i}`)])
    const appends = replica.flush().filter(message => message.type === 'append')
    expect(appends.map(({ to, entries }) => [to, entries.length])).toEqual([[2, 50]])
  })

  it('answers all appends of a turn once, with the last index', () => {
    const replica = new BareRaft()
    for (let i = 0; i < 20; i++) {
      replica.raft.step({
        type: 'append',
        from: 2,
        to: 1,
        term: 1,
        prevIndex: i,
        prevTerm: i === 0 ? 0 : 1,
        commit: 0,
        entries: [{ index: i + 1, term: 1, kind: 0, data: Buffer.alloc(1) }]
      })
    }
    expect(replica.flush()).toMatchObject([{ type: 'appendAnswer', index: 20 }])
  })

  it('is empty when there was no input', () => {
    const replica = leader()
    expect(replica.raft.hasReady()).toBe(false)
    expect(replica.raft.ready()).toBe(replica.raft.ready())
  })

  it('repairs a tail of 100 000 entries of two terms in three round trips (29)', () => {
    const shared = Array.from({ length: 1_000 }, () => 1)
    const mine = [...shared, ...Array.from({ length: 50_000 }, () => 4)]
    const theirs = [
      ...shared,
      ...Array.from({ length: 60_000 }, () => 2),
      ...Array.from({ length: 40_000 }, () => 3)
    ]
    const front = new BareRaft({ terms: mine, voters: [1, 2] })
    const back = new BareRaft({ terms: theirs, voters: [1, 2], changes: { id: 2 } })
    front.raft.campaign()
    let probes = 0
    for (let i = 0; i < 20; i++) {
      for (const message of front.flush()) {
        if (message.type === 'append' && front.role() === 'leader') probes++
        back.raft.step(message)
      }
      for (const message of back.flush()) front.raft.step(message)
      if (back.store.lastIndex() === front.store.lastIndex()) break
    }
    expect(back.store.list.map(entry => entry.term)).toEqual(
      front.store.list.map(entry => entry.term)
    )
    expect(probes).toBeLessThanOrEqual(4)
  })

  it('ignores messages for other replicas', () => {
    const replica = leader()
    const before = replica.raft.status()
    replica.raft.step({ ...answer(2, 1), to: 3 })
    replica.raft.step({ ...answer(1, 1) })
    replica.raft.step({ ...answer(77, 1) })
    expect(replica.raft.status()).toEqual(before)
  })

  it.each([
    ['only entries that were sent', answer(2, 99)],
    ['at most one leader', { type: 'heartbeat', from: 3, to: 1, term: 1, commit: 0, round: 0 }]
  ] as const)('steps down when a peer violates the rule: %s', (rule, message) => {
    const { raft } = leader()
    expect(raft.step(message)).toContain(rule)
    expect(raft.status().role).toBe('follower')
  })

  it('reaches no assertion, whatever its peers send', () => {
    const random = new Prng(1, 'hostile peers')
    for (let run = 0; run < 2_000; run++) {
      const replica = run % 2 === 0 ? leader() : new BareRaft({ terms: [1, 1] })
      for (let i = 0; i < 40; i++) {
        replica.raft.step(arbitraryMessage(random, replica.raft.status()))
        replica.raft.tick()
        if (random.below(2) === 0) replica.flush()
      }
      const { commit, lastIndex } = replica.raft.status()
      expect(commit).toBeLessThanOrEqual(lastIndex)
    }
  })
})

const messageTypes = [
  'append',
  'appendAnswer',
  'heartbeat',
  'heartbeatAnswer',
  'preVote',
  'preVoteAnswer',
  'vote',
  'voteAnswer',
  'timeoutNow',
  'readIndex'
] as const

/** A message with the fields of all types, and values close to the receiver's state. */
function arbitraryMessage(random: Prng, own: RaftStatus): RaftMessage {
  const near = (value: number) => Math.max(0, value + [-2, -1, 0, 0, 0, 0, 0, 1][random.below(8)]!)
  const flag = () => random.below(2) === 0
  const prevIndex = near(own.lastIndex)
  const entries = Array.from({ length: random.below(3) }, (_, i) => {
    return {
      index: near(prevIndex + 1 + i),
      term: near(own.term),
      kind: entryKinds.normal,
      data: Buffer.alloc(1)
    }
  })
  return {
    index: near(own.lastIndex),
    hintIndex: near(own.lastIndex),
    lastIndex: near(own.lastIndex),
    commit: near(own.lastIndex),
    round: near(own.lastIndex),
    token: near(own.lastIndex),
    prevTerm: near(own.lastTerm),
    hintTerm: near(own.lastTerm),
    lastTerm: near(own.lastTerm),
    commitTerm: near(own.lastTerm),
    rejected: flag(),
    granted: flag(),
    force: flag(),
    quarantined: flag(),
    amnesiac: flag(),
    type: messageTypes[random.below(messageTypes.length)],
    from: 2 + random.below(3),
    to: own.id,
    term: near(own.term),
    prevIndex,
    entries
  } as RaftMessage
}
