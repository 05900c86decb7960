import { type Finding, healthOf, outcomeMetrics } from '@ringset/control/health'
import type { ClusterSample, NodeStatus } from '@ringset/control/interface'
import type { RoutingTable } from '@ringset/routing-table'
import { statusWith } from '@ringset/test/support/control-messages.ts'
import { describe, expect, it } from 'vitest'
import { examineCluster, type Surroundings } from './cluster-checks.ts'
import { ok, warn, withoutContradictions } from './finding.ts'

interface Shape {
  /** Modifies a node's status. Return undefined to simulate an unresponsive node. */
  readonly say?: (status: NodeStatus, id: number) => NodeStatus | undefined
  readonly downInTable?: readonly number[]
  /** Makes s1 a lost set with this many slots, whose data is read from the first node. */
  readonly lostWith?: number
}

/** Three nodes, each with a router of s1 and an arbiter. The first one leads. */
function sampleOf({
  say = status => status,
  downInTable = [],
  lostWith
}: Shape = {}): ClusterSample {
  const raft = (replica: number) => ({
    replica,
    term: 1,
    leader: 1,
    commit: 5_000,
    membership: 'voter',
    voters: [1, 2, 3],
    role: replica === 1 ? 'leader' : 'follower',
    lastIndex: 5_000,
    peers: replica === 1 ? [2, 3].map(peer => ({ replica: peer, match: 5_000, active: true })) : []
  })
  const nodes = [1, 2, 3].map(id => {
    const status = statusWith({
      nodeId: `n${id}`,
      state: 'running',
      epoch: 7,
      clusterId: 'c',
      version: '0.1.0',
      tableHash: 70,
      routers: [{ set: 's1', raft: raft(id) }],
      arbiters: [{ raft: raft(id) }],
      transfers: [{ id: `g${id}`, set: 's1', state: 'up' }],
      logics: [{ id: `l${id}`, set: 's1' }],
      metrics: { disk_free_bytes: 1e12 }
    })
    const error = 'UNREACHABLE' as const
    return { id: `n${id}`, controlAddress: `h:${id}`, status: say(status, id), error }
  })
  const routers = [1, 2, 3].map(replicaId => {
    const state = downInTable.includes(replicaId) ? 'down' : 'up'
    return { replicaId, nodeId: `n${replicaId}`, address: '', role: 'voter', state }
  })
  const state = lostWith === undefined ? 'active' : 'lost'
  const listed = lostWith === undefined ? routers : routers.slice(0, 1)
  const logics = downInTable.map(id => ({ id: `l${id}`, nodeId: `n${id}`, state: 'down' }))
  const sets = [{ id: 's1', state, transfers: [], logics, routers: listed }]
  const runs = lostWith ? [{ first: 0, count: lostWith, setId: 's1', slotEpoch: 1 }] : []
  const table = { epoch: 7, clusterId: 'c', runs, moves: [], arbiters: [], sets }
  return { atMs: 0, nodes, table: table as unknown as RoutingTable }
}

const plain: Surroundings = {
  config: undefined,
  issued: { epoch: 7, tableHash: 70 }
}

/** All findings except `ok`. */
function wrong(shape: Shape, around = plain): Finding[] {
  return examineCluster(sampleOf(shape), around).filter(({ level }) => level !== 'ok')
}

const onNode =
  (which: number, change: Partial<NodeStatus>) =>
  (status: NodeStatus, id: number): NodeStatus =>
    id === which ? { ...status, ...change } : status

describe('the checks of a cluster', () => {
  it.each([
    [2, /^too many replicas have damaged files.*ringset recover$/],
    [0, /^restore the latest data directories/]
  ])('advise on a majority that has lost data, with %d damaged files each', (count, remedy) => {
    const say = (status: NodeStatus, id: number): NodeStatus => {
      const [router] = status.routers
      const lineage = { branches: [], rivals: [], refoundedAt: 0, commit: 0, needsHealing: id > 1 }
      const raft = { ...router!.raft, role: 'follower', leader: 0, peers: [], lineage }
      const metrics = { ...status.metrics, storage_damaged_files: id > 1 ? count : 0 }
      return { ...status, metrics, routers: [{ ...router, raft } as never] }
    }
    const { findings } = healthOf(sampleOf({ say }))
    expect(findings.find(({ code }) => code === 'SetFenced')?.remedy).toMatch(remedy)
    expect(findings.filter(({ text }) => text.includes('repaired'))).toEqual([])
  })

  it('say what share of the requests the hook fails, and what allowing them means', () => {
    const metrics = outcomeMetrics(new Map([['hook', { failed: 3, requests: 40 }]]))
    expect(healthOf(sampleOf({ say: onNode(1, { metrics }) })).findings).toContainEqual(
      expect.objectContaining({
        text: '3 of 40 requests on n1 have recently failed because of the hook',
        remedy: expect.stringMatching(/unchecked.*Only if the hook fails for everybody: ringset/)
      })
    )
  })

  it('report `ok` for each check of a healthy cluster', () => {
    expect(wrong({})).toEqual([])
    const checks = examineCluster(sampleOf(), plain).map(({ check }) => check)
    expect(checks.join(' ')).toBe(
      'nodes resources leaders replicas tables processes disks storage damage client-ports rate-limits keys clocks invariants versions'
    )
  })

  it('ignore verdicts about copies that come from the table of halted arbiters', () => {
    const verdict = { promise: 'message-copies', level: 'fail', text: 'h is down', remedy: '' }
    const textsWith = (rivals: number[]) => {
      const { arbiters } = statusWith({ arbiters: [{ raft: { replica: 3, lineage: { rivals } } }] })
      return wrong({ say: onNode(3, { arbiters, promises: [verdict] }) }).map(({ text }) => text)
    }
    expect(textsWith([])).toContain(verdict.text)
    expect(textsWith([1])).not.toContain(verdict.text)
  })

  it('do not ask to update the configuration of a replaced machine that has returned', () => {
    const textsWith = (membership: string) => {
      const raft = { replica: 3, membership }
      const { routers, arbiters } = statusWith({
        routers: [{ set: 's1', raft }],
        arbiters: [{ raft }]
      })
      const say = (status: NodeStatus, id: number): NodeStatus =>
        id === 3
          ? { ...status, routers, arbiters, configurationId: 'old' }
          : { ...status, configurationId: 'new' }
      return wrong({ say })
        .map(({ text, remedy }) => `${text}: ${remedy}`)
        .join('\n')
    }
    expect(textsWith('voter')).toContain('the configuration file of n3 differs')
    expect(textsWith('removed')).not.toContain('differs')
    expect(textsWith('removed')).toContain('if n3 was replaced, switch it off')
  })

  it('report a problem once, even if two checks find it', () => {
    const findings = ['file-copies', 'files'].map(check => warn(check, 'no store', 'add one'))
    expect(withoutContradictions(findings)).toEqual([findings[0]])
  })

  it('name the replicas of a lost machine, and its replacement', () => {
    const say: Shape['say'] = (status, id) =>
      id === 3 ? undefined : { ...status, supervised: true }
    const all = examineCluster(sampleOf({ say }), plain)
    const [nodes, replicas] = ['nodes', 'replicas'].map(name => all.find(it => it.check === name))
    expect(nodes!.remedy).toContain('if its machine is lost, replace it')
    expect(replicas!.text).toBe('1 of 5 are down; the others are healthy and up to date')
  })

  it.for([
    ['entry', 'NoEntryPoint'],
    ['api', 'NoApiServer']
  ] as const)('report an impact on users when the last %s node is down', ([role, code]) => {
    const findingWith = (...hosts: string[]) => {
      const { nodes } = statusWith({ nodes: hosts.map(id => ({ id, roles: [role] })) })
      const say: Shape['say'] = (status, id) => (id === 3 ? undefined : { ...status, nodes })
      return wrong({ say }).find(finding => finding.code === code)
    }
    expect(findingWith('n3')).toMatchObject({ impact: 'refusals' })
    expect(findingWith('n2', 'n3')).toBeUndefined()
    expect(findingWith()).toBeUndefined()
  })

  it('count a cluster without a routing table as degraded', () => {
    const { problems } = healthOf({
      ...sampleOf({ say: one => ({ ...one, epoch: 0 }) }),
      table: undefined
    })
    expect(problems).toContain('no node has a routing table yet')
  })

  it('report an arbiter that stays behind, although it lacks few entries', () => {
    const withPeer = (peer: object) => (status: NodeStatus, id: number) => {
      if (id === 1) Object.assign(status.arbiters[0]!.raft!.peers[1]!, peer)
      return status
    }
    expect(wrong({ say: withPeer({ active: false, match: 4_999 }) })).toMatchObject([
      {
        level: 'fail',
        text: 'the arbiters: replica 3 on n3 has no contact with its leader'
      }
    ])
    expect(wrong({ say: withPeer({ match: 4_970 }) })).toMatchObject([
      { level: 'fail', text: 'the arbiters: replica 3 on n3 is 30 entries behind' }
    ])
    const sample = sampleOf({ say: onNode(2, { peerAddress: 'new:1' }) })
    const table = { ...sample.table!, arbiters: [{ replicaId: 2, nodeId: 'n2', address: 'old:1' }] }
    expect(examineCluster({ ...sample, table }, plain)).toContainEqual(
      expect.objectContaining({ text: 'arbiter 2 is at new:1, but the routing table has old:1' })
    )
  })

  it('report a configuration with the former address of a node', () => {
    const config = { storage: {}, nodes: [{ id: 'n2', host: 'old', peerPort: 1 }] }
    const around = { ...plain, config } as unknown as Surroundings
    expect(wrong({ say: onNode(2, { peerAddress: 'new:1' }) }, around)).toMatchObject([
      { level: 'warn', text: 'node n2 is at new:1, but this configuration has old:1' }
    ])
  })

  it('report draining gateways', () => {
    const transfers = [
      {
        id: 't1',
        set: 's1',
        clientAddresses: [],
        state: 'draining',
        connections: 0,
        relays: [],
        handlers: [],
        handlerFigures: [],
        handlerServices: [],
        handlerPauses: [],
        stalledSets: []
      },
      {
        id: 't2',
        set: 's1',
        clientAddresses: [],
        state: 'up',
        connections: 0,
        relays: [],
        handlers: [],
        handlerFigures: [],
        handlerServices: [],
        handlerPauses: [],
        stalledSets: []
      }
    ] as unknown as NodeStatus['transfers']
    expect(wrong({ say: onNode(2, { transfers }) })).toMatchObject([
      { check: 'gateways', level: 'warn', remedy: expect.stringMatching(/gateway undrain t1$/) }
    ])
  })

  it.each([
    ['newer than that of the arbiters', { epoch: 9, tableHash: 90 }, 'n2 (epoch 9)'],
    ['another one of the same epoch', { tableHash: 71 }, 'n2 (epoch 7)']
  ])('report tables that the arbiters did not issue: %s', (_, own, shown) => {
    expect(wrong({ say: onNode(2, own) })).toMatchObject([
      {
        check: 'tables',
        level: 'fail',
        text: expect.stringContaining(shown),
        remedy: expect.stringContaining('delete `table.bin`')
      }
    ])
  })

  it('report nodes that do not respond, and groups without a leader', () => {
    const gone = { say: (status: NodeStatus, id: number) => (id < 3 ? undefined : status) }
    expect(wrong(gone)).toMatchObject([
      { check: 'leaders', text: 'the arbiters: no leader', level: 'fail' },
      {
        check: 'leaders',
        text: 'set s1: no leader',
        remedy: 'start or resume n1, n2; if their data is lost: ringset recover'
      },
      { check: 'nodes', level: 'fail', remedy: expect.stringContaining('node resume n1') },
      { check: 'nodes', level: 'fail', remedy: expect.stringContaining('node start n2') }
    ])
    const stopping = wrong({ say: onNode(2, { state: 'stopping' }) })
    expect(stopping).toMatchObject([{ check: 'nodes', level: 'fail' }])
  })

  it('report lost sets, which need no leader', () => {
    const headless = (status: NodeStatus): NodeStatus => {
      const [own] = status.routers
      const raft = { ...own!.raft!, role: 'follower', quarantined: true }
      return { ...status, routers: [{ ...own!, raft }] }
    }
    const text = 'set s1 is lost and still owns 9 slots'
    expect(wrong({ say: headless, lostWith: 9 })).toMatchObject([
      { check: 'lost-sets', level: 'fail', text }
    ])
    const remedy = 'start n1, then run: ringset recover'
    const dead = (status: NodeStatus, id: number) => (id === 1 ? undefined : headless(status))
    expect(wrong({ say: dead, lostWith: 9 })).toContainEqual(
      expect.objectContaining({ check: 'lost-sets', level: 'fail', remedy })
    )
    expect(wrong({ say: dead, lostWith: 0 })).toContainEqual(
      expect.objectContaining({ check: 'lost-sets', level: 'fail' })
    )
  })

  it('report a fenced set and its remedy', () => {
    const fence = { witness: 's2', index: 9, messages: 3, uncopied: 1, accepted: 0 }
    const say = (status: NodeStatus): NodeStatus => {
      return { ...status, routers: status.routers.map(own => ({ ...own, fence })) }
    }
    const text = expect.stringMatching(/^set s1 is fenced: .* set s2 knows/)
    const remedy = expect.stringContaining('ringset recover')
    expect(wrong({ say })).toMatchObject([{ check: 'fenced', level: 'fail', text, remedy }])
  })

  it('report replicas in quarantine, behind, waiting or removed', () => {
    const router = (change: object) => (status: NodeStatus, id: number) => {
      if (id !== 2) return status
      const [own] = status.routers
      return { ...status, routers: [{ ...own!, raft: { ...own!.raft!, ...change } }] }
    }
    expect(wrong({ say: router({ quarantined: true }) })).toMatchObject([
      { check: 'replicas', level: 'fail', text: 'set s1: replica 2 on n2 is in quarantine' }
    ])
    for (const membership of ['waiting', 'removed']) {
      expect(wrong({ say: router({ membership }) })).toMatchObject([{ level: 'warn' }])
    }
    expect(wrong({ say: router({ membership: 'waiting' }) })[0]!.remedy).toContain('s1 --node n2')
    const behind = (status: NodeStatus, id: number): NodeStatus => {
      const [own] = status.routers
      const peers = [{ ...own!.raft!.peers[0]!, match: 3_999 }]
      const routers = [{ ...own!, raft: { ...own!.raft!, peers } }]
      return id === 1 ? { ...status, routers } : status
    }
    const texts = wrong({ say: behind }).map(({ text }) => text)
    expect(texts[0]).toBe('set s1: replica 2 on n2 is 1001 entries behind')
  })

  it('report different tables, and running processes that are down in the table', () => {
    expect(wrong({ say: onNode(2, { epoch: 6 }) })).toMatchObject([
      {
        check: 'tables',
        level: 'warn',
        text: expect.stringContaining('epoch 6, but the newest is 7')
      }
    ])
    expect(wrong({ say: onNode(2, { clusterId: 'other' }) })).toMatchObject([
      { check: 'tables', level: 'fail', text: expect.stringContaining('c, other') }
    ])
    expect(wrong({ downInTable: [3] })).toMatchObject([{ check: 'processes', level: 'fail' }])
  })

  it('report full disks, broken invariants and mixed versions', () => {
    const low = { disk_free_bytes: 15, disk_reserve_bytes: 10 }
    expect(wrong({ say: onNode(1, { metrics: low }) })).toMatchObject([
      { check: 'disks', level: 'warn' }
    ])
    expect(wrong({ say: onNode(1, { metrics: { ...low, disk_nearly_full: 1 } }) })).toMatchObject([
      { check: 'disks', level: 'fail', impact: 'delays', sets: ['s1'] }
    ])
    const damaged = { storage_damaged_files: 1, storage_repair_pending: 1 }
    expect(wrong({ say: onNode(2, { metrics: damaged }) })).toMatchObject([
      {
        check: 'damage',
        level: 'fail',
        text: expect.stringMatching(/^node n2 has a damaged database file/)
      }
    ])
    const repaired = { ...damaged, storage_repair_pending: 0 }
    expect(wrong({ say: onNode(2, { metrics: repaired }) })).toMatchObject([
      { check: 'damage', level: 'warn', text: expect.stringMatching(/all repaired$/) }
    ])
    expect(wrong({ say: onNode(2, { metrics: { backup_failed: 1 } }) })).toMatchObject([
      { check: 'backups', level: 'fail' }
    ])
    const metrics = { router_misrouted_total: 2, table_conflicts_total: 0 }
    expect(wrong({ say: onNode(2, { metrics }) })).toMatchObject([
      {
        check: 'invariants',
        level: 'fail',
        text: 'node n2 has seen inconsistent routing: router_misrouted_total is 2'
      }
    ])
    expect(wrong({ say: onNode(2, { version: '0.2.0' }) })).toMatchObject([
      { check: 'versions', level: 'warn', text: 'nodes run 0.1.0 and 0.2.0' }
    ])
  })

  it('report clocks with a certain difference', () => {
    const clocks = (aheadMs: number[], roundTripMs = 0) => {
      const sample = sampleOf({
        say: (one, id) => ({ ...one, wallMs: 1e9 + (aheadMs[id - 1] ?? aheadMs[0] ?? 0) })
      })
      const nodes = sample.nodes.map(node => ({
        ...node,
        sentAtMs: 1e9 - roundTripMs,
        receivedAtMs: 1e9
      }))
      return examineCluster({ ...sample, nodes }, plain).find(({ check }) => check === 'clocks')!
    }
    const judge = (...aheadMs: number[]) => clocks(aheadMs).level
    expect(judge()).toBe('ok')
    expect(judge(-500, 400, 0)).toBe('ok')
    expect(judge(5_000, 5_100)).toBe('ok')
    expect(judge(-60_000, -60_000)).toBe('warn')
    expect(judge(-600, 0, 600)).toBe('warn')
    expect(judge(0, 61_000)).toBe('fail')
    expect(clocks([0, 1_500], 600).level).toBe('ok')
    expect(clocks([0, 2_000]).text).toBe('the clock of node n2 is 2s ahead of node n1')
  })

  it.each([
    ['NodeIsolated', { metrics: { node_isolated: 1 } }],
    ['BackendDetour', { backendDetours: [{ name: 'shop', host: 'h', target: 'n1' }] }],
    ['DataGone', { metrics: { storage_rescue_pending: 1 } }],
    ['SettingsRefused', { metrics: { settings_refused_version: 3 } }],
    ['SlowAcknowledgements', { metrics: { recent_ack_p99_ms: 501 } }],
    ['GatewayOverloaded', { metrics: { recent_shed_rate: 0.1 } }],
    ['CpuAboveWatermark', { metrics: { recent_cpu_ratio: 0.9, cpu_watermark_ratio: 0.8 } }],
    ['NodeCloned', { metrics: { link_duplicate_nodes_total: 1 } }],
    ['ProxyNotTrusted', { metrics: { entry_untrusted_proxies_total: 1 } }],
    ['ProxyHeaderMissing', { metrics: { client_proxy_headers_refused_total: 1 } }],
    ['OriginRefused', { metrics: { client_origins_refused_total: 3 } }],
    ['MostClientsPoll', { metrics: { client_polling_connections: 6, client_connections: 11 } }],
    ['BackupTooOld', { uptimeMs: 7_200_000 }],
    [
      'LeftoverExpires',
      {
        leftovers: [0, 1, 30].map(days => ({
          path: `/data/replaced-${days}`,
          madeAtMs: 1,
          expiresAtMs: days && Date.now() + days * 86_400_000
        }))
      }
    ]
  ])('report %s', (code, change) => {
    const say = onNode(2, change)
    expect(wrong({ say })).toMatchObject([{ code }])
    // `status` and the console get the same finding.
    expect(healthOf(sampleOf({ say })).findings).toEqual(wrong({ say }))
  })

  it('report a saturated process, with the command for its kind of cluster', () => {
    const finding = (status: Partial<NodeStatus>, ms = 30_000) => {
      const metrics = { recent_saturated_ms: ms, recent_idle_cores: 6 }
      const all = wrong({ say: onNode(2, { metrics, ...status }) })
      return all.find(({ code }) => code === 'ProcessSaturated')
    }
    expect(finding({}, 25_000)).toBeUndefined()
    expect(finding({})?.text).toMatch(/^node n2 was saturated for 30 s .* 6 idle cores$/)
    expect(finding({})?.remedy).toContain('`ringset set add`')
    expect(finding({ configurationId: 'c' })?.remedy).toContain('set add --processes set')
    expect(finding({ supervisor: 'kubernetes' })?.remedy).toContain('`cores`')
    const withoutSet = { configurationId: 'c', routers: [], transfers: [], logics: [] }
    expect(finding(withoutSet)?.remedy).toContain('deploy machine add')
  })

  it('warn of refused callers, and only list delayed ones', () => {
    const findings = (refused: number) => {
      const use = { limit: 'sends', setting: 'limits.x', delayed: 2, refused, callers: ['ann'] }
      const { limits } = statusWith({ limits: [use] })
      const all = examineCluster(sampleOf({ say: onNode(2, { limits }) }), plain)
      return all.filter(({ check }) => check === 'rate-limits')
    }
    const text = expect.stringMatching(/2 delays recently, mostly of "ann"/)
    expect(findings(0)).toMatchObject([{ level: 'ok', text }])
    // The subject becomes a metric label, so it must not name the user.
    expect(findings(1)).toMatchObject([{ level: 'warn', text, subject: 'sends on n2' }])
  })

  it('list the cost of compactions', () => {
    const metrics = {
      storage_written_bytes_total: 100 * 2 ** 20,
      storage_compacted_bytes_total: 250 * 2 ** 20,
      storage_found_reads_total: 90_000,
      storage_empty_reads_total: 1_000
    }
    const findings = examineCluster(sampleOf({ say: onNode(2, { metrics }) }), plain)
    expect(findings.find(({ check }) => check === 'storage')!.text).toMatch(
      /250 MiB for 100 MiB of writes, and 90000 of 91000 reads/
    )
  })
})

describe('findings do not contradict each other', () => {
  const gapMs = 16 * 60_000

  /** The leader n1 has a gap in its log. @param aheadMs how far ahead each node's clock is. */
  function afterGap(...aheadMs: number[]) {
    const nowMs = 1_800_000_000_000
    const { nodes, ...rest } = sampleOf({
      say: (status, id) => ({
        ...status,
        wallMs: nowMs + aheadMs[id - 1]!,
        routers: [{ ...status.routers[0]!, clockAheadMs: id === 1 ? gapMs : 0 }]
      })
    })
    const sample = {
      ...rest,
      nodes: nodes.map(node => ({ ...node, sentAtMs: nowMs, receivedAtMs: nowMs }))
    }
    const findings = examineCluster(sample, plain)
    const of = (name: string) => findings.find(({ check }) => check === name)!
    return { deletion: of('deletion').text, clocks: of('clocks').level }
  }

  it('an outage is not reported as a wrong clock', () => {
    expect(afterGap(0, 0, 0)).toEqual({
      deletion: expect.stringMatching(
        /^set s1 deletes expired data 16m late, because it was stopped/
      ),
      clocks: 'ok'
    })
  })

  it('a clock is blamed only together with the check of clocks', () => {
    expect(afterGap(gapMs, 0, 0)).toEqual({
      deletion: expect.stringContaining('the clock of node n1 is 16m ahead of node n2'),
      clocks: 'fail'
    })
    expect(afterGap(gapMs, gapMs, gapMs)).toEqual({
      deletion: expect.stringContaining('16m ahead of this computer'),
      clocks: 'warn'
    })
  })

  it('a topic with a problem is not also `ok`', () => {
    const [full, other] = [warn('disks', 'm1 is full', 'free space'), ok('clocks', 'equal')]
    expect(withoutContradictions([ok('disks', '9 GiB free'), full, other])).toEqual([full, other])
  })
})
