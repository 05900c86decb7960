import type { ClusterStatus, SetView } from '@ringset/control/status'
import { clusterVersionOf } from '@ringset/routing-table'
import { statusWith } from '@ringset/test/support/control-messages.ts'
import { describe, expect, it } from 'vitest'
import { pictureOf } from './rates.ts'
import { statusLines } from './status-lines.ts'
import { topLine } from './top-lines.ts'

const replica = (id: number, role: string) => {
  return { id, node: `n${id}`, role, voter: true, match: 0, applied: 0 }
}
const group = { leader: null, term: 3, commit: 0, joint: false }
const noUsers = { slots: 7, users: 0, sessions: 0, appends: 0, leaving: 0, outboxes: [] }
const lost = (...roles: string[]): SetView => ({
  ...noUsers,
  id: 's2',
  state: 'lost',
  transfers: [],
  logics: [],
  router: { ...group, replicas: roles.map((role, i) => replica(i + 1, role)) }
})
const pictureWith = (set: SetView) => {
  const arbiter = { ...group, leader: 'n9', replicas: [] }
  const empty = {
    cluster: 'c',
    mode: 'production' as const,
    clusterId: '',
    epoch: 1,
    level: 8,
    clusterVersion: '3.0',
    moves: [],
    sinks: [],
    entries: [],
    nodes: []
  }
  const status: ClusterStatus = { ...empty, arbiter, sets: [set] }
  return { atMs: 0, status, perSecond: new Map(), cores: new Map() }
}

describe('status of three machines', () => {
  const sets = ['s1', 's2', 's3']
  const sampleOf = (...down: string[]) => ({
    atMs: 0,
    table: undefined,
    nodes: [1, 2, 3].map(replica => {
      const id = `machine-${replica}`
      const peers = [2, 3].map(peer => ({ replica: peer, match: 500, active: true }))
      const raft = {
        replica,
        role: replica === 1 ? 'leader' : 'follower',
        term: 12,
        commit: 500,
        peers
      }
      const status = statusWith({
        nodeId: id,
        state: 'running',
        epoch: 1,
        pid: 1_234_567,
        uptimeMs: 1e9,
        publicUrl: 'https://chat.example.com',
        nodes: [{ id, zone: `eu-central-1${replica}` }],
        arbiters: [{ raft }],
        routers: sets.map(set => ({ set, raft, users: 100_000 })),
        transfers: sets.map(set => ({ set, id: `${set}-t${replica}`, connections: 20_000 })),
        logics: sets.map(set => ({ set, id: `${set}-l${replica}` })),
        entries: [{ id: `e${replica}`, url: `http://10.0.0.${replica}:7080` }],
        process: { rssBytes: 2 ** 29, eventLoopDelayMs: { p99: 12.5 } },
        metrics: { disk_size_bytes: 100, disk_free_bytes: 8 * replica, disk_watermark_ratio: 0.85 }
      })
      const isUp = !down.includes(id)
      return { id, controlAddress: 'a:1', error: undefined, status: isUp ? status : undefined }
    })
  })

  it('begins with what needs attention, the worst first, and has the public address', () => {
    const lines = statusLines(pictureOf(sampleOf('machine-3')), false)
    expect(lines.slice(0, 4)).toEqual([
      expect.stringContaining('Degraded'),
      '  no node has a routing table yet',
      '  node machine-3 is unreachable',
      '  the disk of node machine-1 is 92 % full'
    ])
    expect(lines).toContain('web https://chat.example.com')
  })

  it('shows the cluster version and that of each node only while they differ', () => {
    const textOf = (level: number, ...versions: string[]) => {
      const picture = pictureOf(sampleOf())
      const nodes = picture.status.nodes.map((node, i) => {
        const version = versions[i] ?? versions[0]!
        return { ...node, version, knownLevel: version === '3.0.0' ? 8 : 9 }
      })
      const status = { ...picture.status, level, clusterVersion: clusterVersionOf(level), nodes }
      const lines = statusLines({ ...picture, status }, false)
      expect(lines.filter(line => line.length > 80 || line.includes('level'))).toEqual([])
      return lines.join('\n')
    }
    expect(textOf(8, '4.0.0', '3.0.0')).toMatch(/cluster version 3\.0.*or start machine-2,/s)
    expect(textOf(8, '4.0.0')).toMatch(/cluster version 3\.0.*upgrade --finalize/s)
    expect(textOf(9, '4.0.0', '4.0.1')).toMatch(/^machine-2 .* 4\.0\.1 /m)
    expect(textOf(9, '4.0.1').match(/(cluster )?version.*/g)).toEqual(['version 4.0.1'])
  })

  it.each([false, true])('fits 80 columns (with rates: %s)', withRates => {
    const lines = statusLines(pictureOf(sampleOf('machine-3')), withRates)
    expect(lines.filter(line => line.length > 80)).toEqual([])
    if (!withRates) expect(lines.join()).toContain('transfer/s3-t2')
  })
})

describe('a lost set', () => {
  it('shows the replica that is read, and no missing leader', () => {
    const text = statusLines(pictureWith(lost('follower', 'removed')), false).join('\n')
    expect(text).toMatch(/s2 +lost +7 .*1:read 2:removed/)
    expect(text).not.toContain('none')
    expect(topLine(pictureWith(lost('follower')))).toContain('s2 lost 0/s')
  })

  it('shows that the replica to read is down', () => {
    const text = statusLines(pictureWith(lost('unreachable')), false).join('\n')
    expect(text).toMatch(/s2 +lost +7 .*1:down/)
  })
})
