import { answer, type Packet } from '@ringset/protocol/packets'
import type { RoutingTable } from '@ringset/routing-table'
import { type ArbiterNode, downAfterMs, leading } from '@ringset/test/support/arbiter-node.ts'
import { FakeRoleEnv } from '@ringset/test/support/fake-role-env.ts'
import { describe, expect, it } from 'vitest'
import { IndirectProbes } from './indirect-probes.ts'
import { knownProcesses } from './processes.ts'

/** Creates gateways t1 to t4 on nodes x1 to x4, and arbiters on n1 (the leader), n2 and n3. */
function cluster(): ArbiterNode {
  const { node } = leading()
  announce(node, ['1', '2', '3', '4'])
  node.run(10)
  return node
}

function announce(node: ArbiterNode, numbers: readonly string[]): void {
  for (const n of numbers) node.announce({ id: `t${n}`, nodeId: `x${n}`, bootId: 500 })
  node.env.take()
}

/** Advances the clock while the leader hears only from the gateways in `heard`. */
function pass(node: ArbiterNode, forMs: number, heard: readonly string[]): void {
  for (let passedMs = 0; passedMs < forMs; passedMs += 500) {
    announce(node, heard)
    node.run(500)
  }
}

const others = ['2', '3', '4']
const reported = ({ env }: ArbiterNode): number =>
  env.events.filter(({ event }) => event === 'arbiter.node_heard_by_others').length

describe('arbiter: two observers', () => {
  it('keeps a node that others can reach while only the leader is cut off from it', () => {
    const node = cluster()
    node.observed = () => true
    pass(node, 20 * downAfterMs, others)
    expect([node.state('transfer/t1'), reported(node)]).toEqual(['up', 1])
    node.observed = () => false
    node.run(600)
    expect(node.state('transfer/t1')).toBe('down')
    expect(others.map(n => node.state(`transfer/t${n}`))).toEqual(['up', 'up', 'up'])
  })

  it('ignores a refused connection that only the leader sees', () => {
    const node = cluster()
    node.observed = () => true
    node.arbiter.onPeer('transfer/t1', false, true)
    pass(node, 2 * downAfterMs, others)
    expect(node.state('transfer/t1')).toBe('up')
    announce(node, ['1'])
    node.observed = () => false
    pass(node, downAfterMs / 2, others)
    expect(node.state('transfer/t1')).toBe('up')
    node.arbiter.onPeer('transfer/t1', false, true)
    node.run(30)
    expect(node.state('transfer/t1')).toBe('down')
  })

  it('follows the majority of the answers, including its own evidence', () => {
    const node = cluster()
    node.observed = (_, observer) => observer !== 'x2'
    pass(node, 3 * downAfterMs, others)
    expect(node.state('transfer/t1')).toBe('up')
    node.observed = (_, observer) => observer === 'x2'
    pass(node, downAfterMs / 2, others)
    expect(node.state('transfer/t1')).toBe('down')
  })

  it('waits three times as long when no node answers', () => {
    const node = cluster()
    node.observed = () => undefined
    pass(node, 2.5 * downAfterMs, others)
    expect(node.state('transfer/t1')).toBe('up')
    pass(node, downAfterMs / 2, others)
    expect(node.state('transfer/t1')).toBe('down')
  })

  it('asks again after each new silence', () => {
    const node = cluster()
    node.observed = () => true
    pass(node, 2 * downAfterMs, others)
    expect(reported(node)).toBe(1)
    pass(node, downAfterMs, ['1', ...others])
    pass(node, 2 * downAfterMs, others)
    expect([node.state('transfer/t1'), reported(node)]).toEqual(['up', 2])
  })

  it('leaves a process down until it sends a message', () => {
    const node = cluster()
    pass(node, 2 * downAfterMs, others)
    node.observed = () => true
    pass(node, downAfterMs, others)
    expect(node.state('transfer/t1')).toBe('down')
    announce(node, ['1'])
    node.run(10)
    expect(node.state('transfer/t1')).toBe('up')
  })
})

const process = (n: number, state: 'up' | 'down' = 'up') => ({
  id: `t${n}`,
  nodeId: `x${n}`,
  bootId: n,
  address: '',
  state,
  version: '',
  weight: 1,
  clientAddresses: []
})

/** Set s1 has nodes x1 to x4, and s2 has x5 to x7. x7 is down. The arbiters are on a1 and a2. */
const table = {
  arbiters: [1, 2].map(replicaId => ({ replicaId, nodeId: `a${replicaId}`, address: '' })),
  sets: [
    { id: 's2', transfers: [process(5), process(6), process(7, 'down')], logics: [], routers: [] },
    { id: 's1', transfers: [1, 2, 3, 4].map(n => process(n)), logics: [], routers: [] }
  ]
} as unknown as RoutingTable

class Harness {
  readonly env = new FakeRoleEnv('arbiter/1', 42)
  readonly opinions = new IndirectProbes(this.env, 'a1', downAfterMs)

  #suspects(nodeIds: readonly string[]) {
    return knownProcesses(table).filter(({ nodeId }) => nodeIds.includes(nodeId))
  }

  /** Runs one probe round, and returns the requests keyed by observer. */
  attend(...nodeIds: string[]): Map<string, Packet<'OBSERVE'>> {
    this.env.now += 500
    this.opinions.attend(table, this.#suspects(nodeIds), this.env.now)
    const sent = this.env.take()
    return new Map(sent.map(({ to, packet }) => [to, packet as Packet<'OBSERVE'>]))
  }

  verdict(nodeId: string, hasRefused = false): boolean {
    return this.opinions.agree(this.#suspects([nodeId])[0]!, this.env.now, hasRefused)
  }

  say(observer: string, question: Packet<'OBSERVE'>, ...heard: boolean[]): void {
    this.opinions.onAnswer(observer, answer(question, 'OBSERVE_OK', { heard }))
  }
}

describe('second opinions', () => {
  it('are requested from three others: of its own set first, none that is suspected, down, or the caller', () => {
    const harness = new Harness()
    expect([...harness.attend('x1', 'x2').keys()]).toEqual([
      'observer/x3',
      'observer/x4',
      'observer/x5'
    ])
    const all = harness.attend('x1', 'x2', 'x3', 'x5', 'x6')
    expect([...all.keys()].sort()).toEqual(['observer/a2', 'observer/x4'])
    const { suspects } = all.get('observer/x4')!.payload
    const lives = suspects.map(({ nodeId, bootId }) => `${nodeId} ${bootId}`)
    expect(lives.sort()).toEqual(['x1 1', 'x2 2', 'x3 3', 'x5 5', 'x6 6'])
  })

  it('are not awaited when there is no other node, but then only a refusal is evidence', () => {
    const harness = new Harness()
    harness.attend('x1', 'x2', 'x3', 'x4', 'x5', 'x6', 'a2')
    expect(harness.verdict('x1')).toBe(false)
    const alone = { ...table, arbiters: table.arbiters.slice(0, 1) }
    harness.opinions.reset()
    harness.opinions.attend(alone, knownProcesses(table), harness.env.now)
    expect([harness.verdict('x1'), harness.verdict('x1', true)]).toEqual([false, true])
  })

  it("of the leader's own machine do not suffice against another machine", () => {
    const harness = new Harness()
    const place = <T extends { nodeId: string }>(entry: T): T => {
      const { nodeId } = entry
      return { ...entry, address: `${nodeId < 'x4' ? 'own' : nodeId}:7000` }
    }
    const sets = table.sets.map(set => ({ ...set, transfers: set.transfers.map(place) }))
    const placed = { ...table, arbiters: table.arbiters.map(place), sets }
    const suspects = knownProcesses(placed).filter(({ nodeId }) => nodeId >= 'x3')
    harness.opinions.attend(placed, suspects, harness.env.now)
    for (const { to, packet } of harness.env.take()) {
      harness.say(to, packet as Packet<'OBSERVE'>, ...suspects.map(() => false))
    }
    expect([harness.verdict('x3'), harness.verdict('x4')]).toEqual([true, false])
    harness.opinions.heard('x5', harness.env.now)
    expect(harness.verdict('x4')).toBe(true)
  })

  it('are requested from others when an observer owes an answer', () => {
    const harness = new Harness()
    for (const [observer, question] of harness.attend('x1')) {
      if (observer !== 'observer/x2') harness.say(observer, question, true)
    }
    expect([...harness.attend('x1').keys()]).toEqual(['observer/x3', 'observer/x4', 'observer/x5'])
  })

  it('count once two agree and the others cannot change the result', () => {
    const harness = new Harness()
    const [first, second, third] = [...harness.attend('x1')]
    harness.say(...first!, false)
    expect(harness.verdict('x1')).toBe(false)
    harness.say(...second!, false)
    expect(harness.verdict('x1')).toBe(true)
    harness.say(...third!, true)
    expect(harness.verdict('x1')).toBe(true)
  })

  it('do not count from unknown nodes, for other questions, or with another length', () => {
    const harness = new Harness()
    const question = harness.attend('x1').get('observer/x2')!
    harness.say('observer/x7', question, false)
    harness.say('observer/x2', { ...question, sequence: 99 }, false)
    harness.say('observer/x2', { ...question, bootId: 41 }, false)
    harness.say('observer/x2', question, false, false)
    harness.say('observer/x2', question, false)
    harness.env.now += 500
    expect(harness.verdict('x1')).toBe(false)
    expect(harness.env.counts.get('arbiter_bad_observations_total')).toBe(1)
  })

  it('refer to one start of a node, and expire', () => {
    const harness = new Harness()
    for (const [observer, question] of harness.attend('x1')) harness.say(observer, question, false)
    expect(harness.verdict('x1')).toBe(true)
    const next = { ...knownProcesses(table).find(({ nodeId }) => nodeId === 'x1')!, bootId: 99 }
    expect(harness.opinions.agree(next, harness.env.now)).toBe(false)
    harness.env.now += 2_000
    expect(harness.verdict('x1')).toBe(false)
  })
})
