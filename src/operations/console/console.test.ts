import { checksOf, healthOf } from '@ringset/control/health'
import type { ClusterControl, ClusterSample } from '@ringset/control/interface'
import { ackQuantileMs, ClusterHistory, clusterStatus } from '@ringset/control/status'
import type { RoutingTable } from '@ringset/routing-table'
import { Records } from '@ringset/services/records'
import { statusWith } from '@ringset/test/support/control-messages.ts'
import { MemoryRecords } from '@ringset/test/support/memory-records.ts'
import { describe, expect, it } from 'vitest'
import { Alerts } from './alerts.ts'
import { historyColumns, verdictOf } from './overview.ts'
import { withoutSecrets } from './without-secrets.ts'

/** One set and the arbiters on n1, n2 and so on. Replica 1 leads while a majority runs. */
function sampleOf(count: number, down: readonly number[] = []): ClusterSample {
  const voters = Array.from({ length: count }, (_, i) => i + 1)
  const entries = voters.map(id => ({ replicaId: id, nodeId: `n${id}`, role: 'voter' }))
  const table = {
    epoch: 1,
    moves: [],
    arbiters: entries,
    runs: [{ first: 0, count: 16, setId: 's1' }],
    sets: [{ id: 's1', state: 'active', routers: entries, transfers: [], logics: [] }]
  } as unknown as RoutingTable
  const nodes = voters.map(replica => {
    const role = replica === 1 && 2 * down.length < count ? 'leader' : 'follower'
    const raft = { replica, role, term: 1, voters, membership: 'voter' }
    const status = statusWith({
      nodeId: `n${replica}`,
      state: 'running',
      epoch: 1,
      wallMs: Date.now(),
      routers: [{ set: 's1', raft }],
      arbiters: [{ raft }],
      transfers: [{ set: 's1', state: 'up' }],
      logics: [{ set: 's1' }],
      metrics: { backup_last_success_timestamp_seconds: Date.now() / 1_000 }
    })
    const place = { id: status.nodeId, controlAddress: `host${replica}:1`, error: undefined }
    return { ...place, status: down.includes(replica) ? undefined : status }
  })
  return { atMs: 0, nodes, table }
}

const verdictFor = (sample: ClusterSample) => verdictOf(clusterStatus(sample), healthOf(sample))

describe('the verdict', () => {
  it.each([
    [3, [], 'safe'],
    [5, [2], 'degraded'],
    [3, [2], 'exposed'],
    [1, [], 'exposed'],
    [3, [2, 3], 'critical']
  ])('of %i replicas without %j is %s', (count, down, level) => {
    expect(verdictFor(sampleOf(count, down)).level).toBe(level)
  })

  it('names a gateway that has no path to a set, unless that set has a finding', () => {
    const sample = sampleOf(3)
    const table = sample.table as unknown as { sets: object[] }
    table.sets.push({ ...table.sets[0], id: 's2' })
    for (const { status } of sample.nodes) {
      status!.routers.push({ ...status!.routers[0]!, set: 's2' })
      status!.transfers.push({ ...status!.transfers[0]!, set: 's2' })
      status!.logics.push({ ...status!.logics[0]!, set: 's2' })
    }
    const [own, other] = sample.nodes[0]!.status!.transfers
    Object.assign(own!, { id: 't1', stalledSets: ['s2'] })
    expect(verdictFor(sample)).toMatchObject({
      service: 'Users have delays or errors',
      problems: ['gateway t1 of set s1: all requests to set s2 have failed for over 10 s']
    })
    Object.assign(other!, { recentRequests: 10, recentUnserved: 10 })
    expect(verdictFor(sample).problems).toEqual([expect.stringContaining('set s2: 10 of 10')])
  })

  it('says whether users are served', () => {
    const sample = sampleOf(3)
    const { transfers, routers } = sample.nodes[0]!.status!
    Object.assign(transfers[0]!, { recentRequests: 1_000, recentUnserved: 10 })
    expect(verdictFor(sample)).toMatchObject({ level: 'safe', service: 'Users are served' })
    Object.assign(transfers[0]!, { recentUnserved: 100 })
    Object.assign(routers[0]!.raft!, { recentElections: 35 })
    expect(verdictFor(sample)).toMatchObject({
      level: 'critical',
      service: 'Users have delays or errors',
      problems: [expect.stringContaining('100 of 1000 requests')],
      warnings: ['set s1: 35 elections in five minutes']
    })
    expect(verdictFor(sampleOf(3, [2, 3])).service).toBe('Users are not served')
  })

  it.each([
    [{}, 'Users are not served'],
    [{ slots: [1] }, 'Some users cannot connect']
  ])('does not call users served during the closure %j', (closure, service) => {
    const sample = sampleOf(3)
    Object.assign(sample.table!, { closure })
    expect(verdictFor(sample)).toMatchObject({ level: 'critical', service })
  })

  it('warns if scheduled backups have stopped', () => {
    const sample = sampleOf(1)
    const { metrics } = sample.nodes[0]!.status!
    Object.assign(metrics, { backup_scheduled: 1, backup_last_success_timestamp_seconds: 0 })
    expect(verdictFor(sample).warnings).toEqual(['there is no backup yet'])
    Object.assign(metrics, { backup_last_success_timestamp_seconds: Date.now() / 1_000 })
    expect(verdictFor(sample).warnings).toEqual([])
    Object.assign(metrics, { backup_last_success_timestamp_seconds: 1 })
    expect(verdictFor(sample)).toMatchObject({
      level: 'exposed',
      problems: [expect.stringContaining('no backup')]
    })
  })

  it('does not count a replica in quarantine', () => {
    const sample = sampleOf(3)
    Object.assign(sample.nodes[2]!.status!.routers[0]!.raft!, { quarantined: true })
    expect(verdictFor(sample).level).toBe('exposed')
  })
})

describe('alerts', () => {
  it.each([
    [13, 0],
    [15, 1]
  ])('of an upgrade that is not finalized after %i days: %i', (days, count) => {
    const sample = sampleOf(3)
    Object.assign(sample.nodes[1]!.status!.metrics, { upgrade_unfinalized_ms: days * 86_400_000 })
    expect(healthOf(sample).warnings).toHaveLength(count)
  })

  it('fire after their delay, are shared by entry points, and end once', async () => {
    const records = new Records(new MemoryRecords(Date.now))
    const first = new Alerts(records, checksOf([]))
    const second = new Alerts(records, checksOf([]))
    const startMs = Date.now()
    const evaluate = async (alerts: Alerts, down: number[], afterMs: number) => {
      const seen = healthOf(sampleOf(3, down))
      await alerts.evaluate(seen, startMs + afterMs).stored
      const { alerts: current, stored } = alerts.evaluate(seen, startMs + afterMs)
      await stored
      return current.filter(({ firing }) => firing).map(({ name, subject }) => `${name} ${subject}`)
    }
    expect(await evaluate(first, [3], 0)).toEqual([])
    expect(await evaluate(first, [3], 60_000)).toEqual(['NodeDown n3'])
    expect(await evaluate(second, [3], 70_000)).toEqual(['NodeDown n3'])
    await Promise.all([evaluate(first, [], 80_000), evaluate(second, [], 80_001)])
    expect(await first.past()).toMatchObject([{ name: 'NodeDown', beganAtMs: startMs }])
  })

  it('that fire and end while the records are unreachable join the history, once', async () => {
    const memory = new MemoryRecords(Date.now)
    const entries = [0, 1].map(() => new Alerts(memory.records, checksOf([])))
    const startMs = Date.now()
    const evaluate = (down: number[], afterMs: number) => {
      const health = healthOf(sampleOf(3, down))
      return Promise.all(
        entries.map((one, i) => one.evaluate(health, startMs + afterMs + i).stored)
      )
    }
    await evaluate([], 0)
    memory.isDown = () => true
    await evaluate([2, 3], 10_000)
    await evaluate([2, 3], 80_000)
    await evaluate([], 90_000)
    memory.isDown = undefined
    await evaluate([], 120_000)
    const past = await entries[0]!.past()
    expect(past.map(({ name, subject }) => `${name} ${subject}`).sort()).toEqual([
      'NoLeader set s1',
      'NoLeader the arbiters',
      'NodeDown n2',
      'NodeDown n3'
    ])
    expect(past.map(({ beganAtMs, endedAtMs }) => endedAtMs! - beganAtMs)).toEqual(
      Array(4).fill(80_000)
    )
  })
})

describe('the history', () => {
  it('adds up the nodes, counts each point once, and keeps those of a stopped node', async () => {
    const atMs = Math.floor(Date.now() / 5_000) * 5_000 - 10_000
    const readHistory = async ({ afterMs }: { afterMs: number }) => ({
      points: [atMs - 15_000, atMs]
        .filter(one => one > afterMs)
        .map(one => ({ atMs: one, values: { users: 2, cpuShare: 0.5, 'ack/4': 10 } }))
    })
    const control = { node: () => ({ calls: { readHistory } }) } as unknown as ClusterControl
    const history = new ClusterHistory()
    await history.fetch(control, sampleOf(3))
    await history.fetch(control, sampleOf(3, [3]))
    expect(historyColumns(history.points(), 0).columns).toMatchObject({
      users: [6, null, 6],
      cpuShare: [0.5, null, 0.5],
      p50: [3, null, 3]
    })
    expect(ackQuantileMs({ 'ack/1': 98, 'ack/512': 2 }, 0.99)).toBe(384)
  })
})

it('only the host of a URL is shown', () => {
  const text = 'postgres://me:p@ss@db:5432/x and "https://hooks.example/T0/key?x=1" or http://a/'
  expect(withoutSecrets(text)).toBe(
    'postgres://db:5432/… and "https://hooks.example/…" or http://a/'
  )
  const unclear = 'https://host?mail=a@b&key=secret nats://me:sec/ret@host'
  expect(withoutSecrets(unclear)).toBe('https://… nats://…')
})
