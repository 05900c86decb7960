import { parseConfig } from '@ringset/control/config'
import { interruptionsOf, stopFault } from '@ringset/control/health'
import type { ClusterSample } from '@ringset/control/interface'
import type { RoutingTable } from '@ringset/routing-table'
import { statusWith } from '@ringset/test/support/control-messages.ts'
import { describe, expect, it } from 'vitest'
import { nextNode, wholenessFault } from './fitness.ts'

const gateway = (n: number) => [
  { role: 'transfer' as const, id: `t${n}`, set: 's1', tcpPort: 100 + n },
  { role: 'logic' as const, id: `l${n}`, set: 's1' }
]

/**
 * Routers on n1 to n3; gateways and logic services on n1 and n2; arbiters on a1 to a3; one more
 * gateway and logic service on g.
 */
const config = parseConfig({
  cluster: { name: 'c' },
  sets: [{ id: 's1' }],
  nodes: [
    ...[1, 2, 3].map(n => ({
      id: `n${n}`,
      peerPort: n,
      controlPort: 10 + n,
      roles: [{ role: 'router' as const, set: 's1', replica: n }, ...(n < 3 ? gateway(n) : [])]
    })),
    { id: 'g', peerPort: 30, controlPort: 31, roles: gateway(3) },
    ...[1, 2, 3].map(n => ({
      id: `a${n}`,
      peerPort: 20 + n,
      controlPort: 40 + n,
      roles: [{ role: 'arbiter' as const, replica: n }]
    }))
  ]
})

interface Scene {
  readonly leader?: string
  readonly silent?: readonly string[]
  readonly quarantined?: string
  readonly isolated?: string
  /** A node, and the number of entries by which its replica lags. */
  readonly behind?: readonly [string, number]
  readonly outgoing?: readonly number[]
  readonly state?: readonly [string, string]
  readonly epochs?: Readonly<Record<string, number>>
  readonly transfers?: readonly ('up' | 'down' | 'draining')[]
  readonly voters?: readonly number[]
  readonly lost?: true
}

const lastIndex = 5_000

function sampleOf(scene: Scene): ClusterSample {
  const { leader = 'n1', silent = [], epochs = {}, transfers = ['up', 'up', 'up'] } = scene
  const voters = [...(scene.voters ?? [1, 2, 3])]
  const raft = (group: string, replica: number, leading: boolean) => {
    const node = `${group}${replica}`
    const lacks = (id: string) => (scene.behind?.[0] === id ? scene.behind[1] : 0)
    const peers = [1, 2, 3].map(id => {
      const active = scene.isolated !== `${group}${id}`
      return { replica: id, match: lastIndex - lacks(`${group}${id}`), active }
    })
    const own = { replica, term: 1, commit: lastIndex, lastIndex, voters, membership: 'voter' }
    const quarantined = scene.quarantined === node
    const outgoing = [...(scene.outgoing ?? [])]
    return leading
      ? { ...own, role: 'leader', peers, outgoing, quarantined }
      : { ...own, role: 'follower', quarantined }
  }
  const nodes = config.nodes.map(({ id, roles }) => {
    const replica = Number(id.slice(1))
    const kinds = roles.map(({ role }) => role)
    const routers = [{ set: 's1', raft: raft('n', replica, id === leader) }]
    const arbiters = [{ raft: raft('a', replica, id === 'a1') }]
    const status = statusWith({
      nodeId: id,
      state: scene.state?.[0] === id ? scene.state[1] : 'running',
      bootId: 7,
      epoch: epochs[id] ?? 5,
      routers: kinds.includes('router') ? routers : [],
      arbiters: kinds.includes('arbiter') ? arbiters : [],
      transfers: roles.flatMap(it => (it.role === 'transfer' ? { ...it, state: 'up' } : [])),
      logics: roles.filter(it => it.role === 'logic')
    })
    const answered = silent.includes(id) ? undefined : status
    return { id, controlAddress: '', status: answered, error: undefined }
  })
  const place = (n: number, state: string) => {
    return { id: `t${n}`, nodeId: n === 3 ? 'g' : `n${n}`, bootId: 7, state, clientAddresses: [] }
  }
  const set = {
    id: 's1',
    state: scene.lost ? 'lost' : 'active',
    transfers: transfers.map((state, i) => place(i + 1, state)),
    logics: [1, 2, 3].map(n => ({ ...place(n, 'up'), id: `l${n}` })),
    routers: [1, 2, 3].map(n => {
      return { replicaId: n, nodeId: `n${n}`, bootId: 7, state: 'up', role: 'voter' }
    })
  }
  const arbiters = [1, 2, 3].map(n => ({ replicaId: n, nodeId: `a${n}`, address: '' }))
  const table = { clusterId: 'c', epoch: 5, runs: [], moves: [], arbiters, sets: [set] }
  return { atMs: 0, nodes, table: table as unknown as RoutingTable }
}

describe('a rolling restart', () => {
  it('is allowed when all groups are up to date and all nodes have the same table', () => {
    expect(wholenessFault(config, sampleOf({}))).toBeUndefined()
    for (const { id } of config.nodes) expect(stopFault(sampleOf({}), [id])).toBeUndefined()
    expect(wholenessFault(config, sampleOf({ behind: ['n2', 1_000] }))).toBeUndefined()
  })

  it.each<[Scene, string, RegExp]>([
    [{ lost: true, silent: ['n2'] }, 'SET_LOST', /^set s1 is lost: .*ringset recover/],
    [{ silent: ['n2'] }, 'REPLICA_DOWN', /^set s1: replica 2 \(n2\)/],
    [{ silent: ['a3'] }, 'REPLICA_DOWN', /^the arbiters: replica 3 \(a3\)/],
    [{ isolated: 'a3' }, 'REPLICA_DOWN', /^the arbiters: replica 3 .* no contact/],
    [{ quarantined: 'n3' }, 'REPLICA_QUARANTINED', /^set s1: replica 3 \(n3\)/],
    [{ quarantined: 'a2' }, 'REPLICA_QUARANTINED', /^the arbiters: replica 2/],
    [
      { behind: ['n2', 1_001] },
      'REPLICA_BEHIND',
      /^set s1: replica 2 \(n2\) is 1001 entries behind/
    ],
    [{ leader: 'nobody' }, 'NO_LEADER', /^set s1/],
    [{ outgoing: [1, 2] }, 'CHANGE_PENDING', /^the arbiters: a membership change/],
    [{ silent: ['g'] }, 'NODE_FAILED', /^node g: does not respond/],
    [{ state: ['g', 'stopping'] }, 'NODE_FAILED', /^node g: stopping/],
    [{ transfers: ['up', 'up', 'down'] }, 'CHANGE_PENDING', /transfer t3 is in the table/],
    [{ epochs: { a2: 4 } }, 'CHANGE_PENDING', /a2 does not have table epoch 5 yet/]
  ])('is not allowed with %j: %s', (scene, code, text) => {
    const fault = wholenessFault(config, sampleOf(scene))
    expect(fault?.code).toBe(code)
    expect(fault?.message).toMatch(text)
  })

  it.each<[Scene, string, string | undefined]>([
    [{ voters: [1, 2] }, 'n1', 'QUORUM_AT_RISK'],
    [{ voters: [1, 2] }, 'n3', undefined],
    [{ voters: [1] }, 'n1', 'QUORUM_AT_RISK'],
    [{ quarantined: 'n3' }, 'n2', 'QUORUM_AT_RISK'],
    [{ quarantined: 'n3' }, 'n3', undefined],
    [{ silent: ['n3'] }, 'n2', 'QUORUM_AT_RISK'],
    [{ silent: ['n3'] }, 'a2', undefined],
    [{ state: ['n3', 'stopping'] }, 'n2', 'QUORUM_AT_RISK'],
    [{ isolated: 'n3' }, 'n2', 'QUORUM_AT_RISK'],
    [{ behind: ['n3', 1_001] }, 'n2', 'QUORUM_AT_RISK'],
    [{ leader: 'nobody' }, 'n2', 'NO_LEADER'],
    [{ outgoing: [1, 2] }, 'n2', 'CHANGE_PENDING'],
    [{}, 'n2 a2', undefined],
    [{}, 'n2 n3', 'QUORUM_AT_RISK'],
    [{ transfers: ['up', 'down', 'up'], silent: ['n1'] }, 'g', 'LAST_TRANSFER'],
    [{ transfers: ['up', 'draining', 'down'] }, 'n1', 'LAST_TRANSFER'],
    [{ transfers: ['up', 'draining', 'down'] }, 'n2', undefined],
    [{ transfers: ['up', 'draining', 'down'] }, 'n3', undefined],
    [{ transfers: ['draining', 'draining', 'up'] }, 'g', 'LAST_TRANSFER']
  ])('with %j returns for node %s: %s', (scene, node, code) => {
    expect(stopFault(sampleOf(scene), node.split(' '))?.code).toBe(code)
  })
})

it.each([
  ['a', 'QUORUM_AT_RISK'],
  ['c', undefined]
])('stopping the forwarder of a detour, with the other nodes on machine %s: %s', (rest, code) => {
  const sample = sampleOf({})
  const hosts: Record<string, string> = { n1: 'a', n2: 'b', n3: 'c' }
  for (const { id, status } of sample.nodes) {
    const shortages = id === 'n1' ? [{ resource: 'detour', peer: 'n2', via: 'n3' }] : []
    Object.assign(status!, { peerAddress: `${hosts[id] ?? rest}:1`, shortages })
  }
  expect(stopFault(sample, ['n3'])?.code).toBe(code)
  expect(stopFault(sample, ['n2'])).toBeUndefined()
})

it('a gateway whose drain has just ended allows another drain, but no stop yet', () => {
  const sample = sampleOf({ transfers: ['up', 'draining', 'down'] })
  expect(interruptionsOf(sample, ['n1'], { isDrain: true })).toEqual([])
  expect(interruptionsOf(sample, ['n1'])).toMatchObject([{ unavailable: ['n2', 'g'] }])
})

describe('the order of a rolling restart', () => {
  it('is arbiters, routers, other nodes, with leaders last in each kind', () => {
    const left = [...config.nodes]
    const order: string[] = []
    while (left.length > 0) {
      const next = nextNode(left, sampleOf({}))
      order.push(next.id)
      left.splice(left.indexOf(next), 1)
    }
    expect(order).toEqual(['a2', 'a3', 'a1', 'n2', 'n3', 'n1', 'g'])
  })

  it('depends on the present leader', () => {
    const routers = config.nodes.filter(({ id }) => id.startsWith('n'))
    expect(nextNode(routers, sampleOf({ leader: 'n2' })).id).toBe('n1')
  })
})
