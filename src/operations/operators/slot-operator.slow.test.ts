import { RingsetError } from '@ringset/base'
import type { ClusterSample } from '@ringset/control/interface'
import {
  ownersOf,
  type Pin,
  type RoutingTable,
  runsOf,
  type SlotMove,
  slotOfKey
} from '@ringset/routing-table'
import { targetOwners } from '@ringset/routing-table/ring'
import { statusWith } from '@ringset/test/support/control-messages.ts'
import { describe, expect, it } from 'vitest'
import { type MoveProgress, type SlotCluster, SlotOperator } from './slot-operator.ts'

const slotCount = 128

/**
 * Sets s1, which has all slots at first, and s2. Each read of the table completes one move; those
 * of `stuck` slots are aborted.
 */
class FakeCluster implements SlotCluster {
  epoch = 1
  readonly owners = Array<string>(slotCount).fill('s1')
  moves: SlotMove[] = []
  pins: Pin[] = []
  leader = 'n1'
  silent = false
  frozen = false
  /** If true, the node that had the newest table in the last sample returns an outdated table. */
  behind = false
  /** The epoch and wait time of each single-node table request. */
  readonly looks: [number, number][] = []
  onLook = (): void => {}
  /** How many times the whole cluster was sampled. */
  samples = 0
  readonly stuck = new Set<number>()
  readonly calls: string[] = []
  readonly refusals: RingsetError[] = []
  /** Highest number of moves in progress. */
  most = 0

  async tableOfNewest(epoch: number, waitMs: number) {
    this.looks.push([epoch, waitMs])
    this.onLook()
    if (this.silent) return undefined
    if (this.behind) return { ...this.#table(), epoch: 1 }
    this.#goOn()
    return this.#table()
  }

  async sample(): Promise<ClusterSample> {
    this.samples++
    this.#goOn()
    const nodes = ['n1', 'n2'].map((id, i) => {
      const raft = { replica: i + 1, role: id === this.leader ? 'leader' : 'follower', term: 1 }
      const status = statusWith({ nodeId: id, arbiters: [{ raft }] })
      return this.silent
        ? { id, controlAddress: '', status: undefined, error: 'UNREACHABLE' as const }
        : { id, controlAddress: '', status, error: undefined }
    })
    return { atMs: 0, nodes, table: this.#table() }
  }

  node(id: string): ReturnType<SlotCluster['node']> {
    const calls: ReturnType<SlotCluster['node']>['calls'] = {
      measureSlots: async () => ({ slots: [], sizesBytes: [], conversations: [], arrivals: [] }),
      moveSlots: async ({ slots, to }) => {
        this.#called(id, `move ${slots.length} ${to}`)
        this.epoch++
        for (const slot of slots) {
          if (this.owners[slot] !== to) this.moves.push({ slot, to, epoch: this.epoch })
        }
        this.most = Math.max(this.most, this.moves.length)
        return { epoch: this.epoch }
      },
      abortMoves: async ({ slots }) => {
        this.#called(id, `abort ${slots}`)
        this.moves = this.moves.filter(({ slot }) => slots.length > 0 && !slots.includes(slot))
        return { epoch: ++this.epoch }
      }
    }
    return { calls }
  }

  #goOn(): void {
    const move = this.frozen ? undefined : this.moves.shift()
    if (move === undefined) return
    this.epoch++
    if (!this.stuck.has(move.slot)) this.owners[move.slot] = move.to
  }

  #called(node: string, call: string): void {
    this.calls.push(`${node} ${call}`)
    const refusal = this.refusals.shift()
    if (refusal !== undefined) throw refusal
  }

  #table(): RoutingTable {
    const runs = runsOf(this.owners, Array<number>(slotCount).fill(1))
    const sets = ['s1', 's2'].map(id => {
      return { id, state: 'active', weight: 1, transfers: [], logics: [], routers: [] }
    })
    const moves = [...this.moves]
    const { epoch, pins } = this
    const rest = { level: 3, tenants: [], arbiters: [] }
    const table = { epoch, clusterId: 'c', slotCount, runs, moves, pins, sets, ...rest }
    return table as unknown as RoutingTable
  }
}

const codeOf = (work: Promise<unknown>) =>
  work.then(
    () => 'no error',
    (error: RingsetError) => error.code
  )

describe('moving slots from outside', () => {
  it('waits until the table lists no moves, and reports progress', async () => {
    const cluster = new FakeCluster()
    const operator = new SlotOperator(cluster)
    cluster.owners[4] = 's2'
    const plan = await operator.plan([3, 4, 5], 's2')
    expect(plan).toEqual([3, 5].map(slot => ({ slot, from: 's1', to: 's2' })))
    expect(cluster.calls).toEqual([])
    const seen: MoveProgress[] = []
    const report = await operator.carry(plan, { onProgress: progress => seen.push(progress) })
    expect(report).toMatchObject({ moved: 2, total: 2, aborted: [] })
    expect(cluster.calls).toEqual(['n1 move 2 s2'])
    expect(seen.map(({ moved, total }) => `${moved}/${total}`)).toEqual(['0/2', '1/2', '2/2'])
    expect(await operator.plan([3, 4, 5], 's2')).toEqual([])
    expect(await operator.carry([])).toMatchObject({ moved: 0, total: 0 })
  })

  it('starts at most `perSecond` moves per second', async () => {
    const cluster = new FakeCluster()
    const operator = new SlotOperator(cluster)
    const plan = await operator.plan([0, 1, 2, 3], 's2')
    const startMs = performance.now()
    const report = await operator.carry(plan, { perSecond: 5 })
    // The first move starts immediately, then one every 200 ms.
    expect(performance.now() - startMs).toBeGreaterThanOrEqual(600)
    expect(report).toMatchObject({ moved: 4, total: 4 })
    expect(cluster.calls).toEqual(plan.map(() => 'n1 move 1 s2'))
    expect(cluster.most).toBe(1)
    // No request is sent while no move is in progress.
    expect(cluster.looks).toHaveLength(4)
  })

  it('reads the status of all nodes only without progress', async () => {
    const cluster = new FakeCluster()
    const operator = new SlotOperator(cluster)
    const plan = await operator.plan([0, 1, 2, 3, 4, 5, 6, 7, 8], 's2')
    const report = await operator.carry(plan, { atOnce: 1, perSecond: 7 })
    expect(report).toMatchObject({ moved: 9 })
    expect(report.seconds).toBeGreaterThan(1)
    // One sample for the plan, and one to find the leader.
    expect(cluster.samples).toBe(2)
    cluster.frozen = true
    const enough = new AbortController()
    const carried = operator.carry([{ slot: 9, from: 's1', to: 's2' }], { signal: enough.signal })
    await expect.poll(() => cluster.samples).toBe(3)
    enough.abort()
    expect(await carried).toMatchObject({ moved: 0 })
  })

  it('removes the reason for waiting after progress', async () => {
    const cluster = new FakeCluster()
    const operator = new SlotOperator(cluster)
    const plan = await operator.plan([0, 1], 's2')
    cluster.frozen = true
    const seen: string[] = []
    const onProgress = ({ moved, waits }: MoveProgress) => {
      seen.push(`${moved} ${waits.length > 0 ? 'waits' : 'goes on'}`)
      if (waits.length > 0) cluster.frozen = false
    }
    expect(await operator.carry(plan, { atOnce: 1, onProgress })).toMatchObject({ moved: 2 })
    expect([...new Set(seen)]).toEqual(['0 goes on', '0 waits', '1 goes on', '2 goes on'])
  })

  it('waits for a new table when few moves are in progress', async () => {
    const cluster = new FakeCluster()
    const operator = new SlotOperator(cluster)
    const plan = await operator.plan([0, 1, 2], 's2')
    expect(await operator.carry(plan, { atOnce: 1 })).toMatchObject({ moved: 3 })
    // Each move starts with a new table and ends with the next one.
    expect(cluster.looks).toEqual([2, 4, 6].map(epoch => [epoch, 200]))
  })

  it('polls with growing intervals if nodes respond immediately', async () => {
    const cluster = new FakeCluster()
    const operator = new SlotOperator(cluster)
    cluster.frozen = true
    const enough = new AbortController()
    const startMs = performance.now()
    let tookMs = 0
    cluster.onLook = () => {
      if (cluster.looks.length < 12) return
      tookMs = performance.now() - startMs
      enough.abort()
    }
    await operator.carry([{ slot: 9, from: 's1', to: 's2' }], { signal: enough.signal })
    // The first six polls come at 0, 20, 40, 60, 80 and 100 ms. Each later poll adds a quarter of
    // the elapsed time, for a total of 381 ms. A fixed 20 ms interval would take 220 ms.
    expect(tookMs).toBeGreaterThan(350)
  })

  it('reports aborted moves', async () => {
    const cluster = new FakeCluster()
    cluster.stuck.add(7)
    const operator = new SlotOperator(cluster)
    const report = await operator.carry(await operator.plan([6, 7], 's2'))
    expect(report).toMatchObject({ moved: 1, total: 2, aborted: [7] })
  })

  it('with `finishMs`, counts the moves that were in progress at the abort', async () => {
    const cluster = new FakeCluster()
    const operator = new SlotOperator(cluster)
    const stop = new AbortController()
    const seen: MoveProgress[] = []
    const onProgress = (progress: MoveProgress) => {
      seen.push(progress)
      stop.abort()
    }
    const options = { atOnce: 3, signal: stop.signal, finishMs: 3_600_000, onProgress }
    const report = await operator.carry(await operator.plan([1, 2, 3, 4, 5], 's2'), options)
    expect(report).toMatchObject({ moved: 3, total: 5 })
    expect(seen.at(-1)).toMatchObject({ moved: 3, waits: [] })
    expect(cluster.moves).toEqual([])
  })

  it('returns immediately without `wait`, and after an abort', async () => {
    const cluster = new FakeCluster()
    cluster.frozen = true
    const operator = new SlotOperator(cluster)
    const plan = await operator.plan([1, 2], 's2')
    expect(await operator.carry(plan, { wait: false })).toMatchObject({ moved: 0, total: 2 })
    expect(cluster.moves.length).toBe(2)
    const stop = new AbortController()
    const carried = operator.carry(await operator.plan([1, 2, 3], 's2'), {
      atOnce: 2,
      signal: stop.signal,
      onProgress: () => stop.abort()
    })
    expect(await carried).toMatchObject({ moved: 0, total: 3 })
    expect(cluster.calls.at(-1)).toBe('n1 move 2 s2')
  })

  it('retries temporary errors, and throws all others', async () => {
    const cluster = new FakeCluster()
    const operator = new SlotOperator(cluster)
    const plan = await operator.plan([1], 's2')
    cluster.refusals.push(new RingsetError('NOT_LEADER'), new RingsetError('TIMEOUT'))
    expect(await operator.carry(plan)).toMatchObject({ moved: 1 })
    cluster.refusals.push(new RingsetError('EPOCH_CONFLICT'))
    expect(await codeOf(operator.carry([{ slot: 1, from: 's2', to: 's1' }]))).toBe('EPOCH_CONFLICT')
    cluster.leader = ''
    const impatient = new SlotOperator(cluster, 1)
    expect(await codeOf(impatient.carry([{ slot: 1, from: 's2', to: 's1' }]))).toBe('NO_LEADER')
    cluster.silent = true
    expect(await codeOf(impatient.plan([1], 's2'))).toBe('UNREACHABLE')
  })

  it('stops waiting for a leader after an abort', async () => {
    const cluster = new FakeCluster()
    const over = new AbortController()
    const patient = new SlotOperator(cluster, 3_600_000, over.signal)
    const plan = await patient.plan([1], 's2')
    cluster.leader = ''
    const refused = codeOf(patient.carry(plan))
    cluster.silent = true
    const unheard = codeOf(patient.plan([1], 's2'))
    over.abort()
    expect(await refused).toBe('NO_LEADER')
    expect(await unheard).toBe('UNREACHABLE')
  })

  it('tries the last known leader first', async () => {
    const cluster = new FakeCluster()
    const operator = new SlotOperator(cluster)
    const plan = await operator.plan([1, 2, 3], 's2')
    expect(await operator.carry(plan, { atOnce: 1 })).toMatchObject({ moved: 3 })
    expect(cluster.calls).toEqual(plan.map(() => 'n1 move 1 s2'))
    // One sample for the plan, and one for the first call.
    expect(cluster.samples).toBe(2)
    cluster.leader = 'n2'
    cluster.refusals.push(new RingsetError('NOT_LEADER'))
    cluster.calls.length = 0
    await operator.abort([4])
    expect(cluster.calls).toEqual(['n1 abort 4', 'n2 abort 4'])
  })

  it('detects ended moves although the polled node is behind', async () => {
    const cluster = new FakeCluster()
    cluster.behind = true
    const operator = new SlotOperator(cluster)
    const plan = await operator.plan([1, 2], 's2')
    expect(await operator.carry(plan)).toMatchObject({ moved: 2, aborted: [] })
  })

  it('rejects unknown sets and slots, and slots that are moving elsewhere', async () => {
    const cluster = new FakeCluster()
    cluster.frozen = true
    const operator = new SlotOperator(cluster)
    expect(await codeOf(operator.plan([1], 's3'))).toBe('SET_UNKNOWN')
    expect(await codeOf(operator.plan([slotCount], 's2'))).toBe('SLOT_UNKNOWN')
    expect(await codeOf(operator.abort([slotCount]))).toBe('SLOT_UNKNOWN')
    await cluster.node('n1').calls.moveSlots({ slots: [9], to: 's2' })
    expect(await codeOf(operator.plan([9], 's1'))).toBe('SLOT_MOVING')
    expect(await operator.plan([9, 10], 's2')).toHaveLength(2)
  })

  it('keeps pinned slots in their sets, and moves the others there', async () => {
    const cluster = new FakeCluster()
    const operator = new SlotOperator(cluster)
    const slotOf = (uid: string) => slotOfKey(uid, { slotCount, tenants: [] })
    const ring = targetOwners(
      slotCount,
      ['s1', 's2'].map(id => ({ id, weight: 1 }))
    )
    const names = Array.from({ length: 50 }, (_, i) => `user-${i}`)
    const ann = names.find(uid => ring[slotOf(uid)] === 's1')!
    const bob = names.find(uid => ring[slotOf(uid)] === 's2')!
    cluster.pins = [
      { match: 'uid', value: ann, setId: 's2' },
      { match: 'uid', value: bob, setId: 's1' }
    ]
    cluster.owners[slotOf(ann)] = 's2'
    expect(await codeOf(operator.plan([slotOf(ann)], 's1'))).toBe('SLOT_PINNED')
    expect(await operator.plan([slotOf(ann)], 's2')).toEqual([])
    const slotsOf = async () =>
      (await operator.planRebalance()).map(({ slot, to }) => `${slot} ${to}`)
    expect(await slotsOf()).not.toContain(`${slotOf(ann)} s1`)
    expect(await slotsOf()).not.toContain(`${slotOf(bob)} s2`)
    cluster.owners[slotOf(ann)] = 's1'
    cluster.owners[slotOf(bob)] = 's2'
    const astray = [`${slotOf(ann)} s2`, `${slotOf(bob)} s1`]
    expect(await slotsOf()).toEqual(expect.arrayContaining(astray))
  })

  it('aborts moves, and reports those that had already ended', async () => {
    const cluster = new FakeCluster()
    const operator = new SlotOperator(cluster)
    await cluster.node('n1').calls.moveSlots({ slots: [1, 2, 3, 4], to: 's2' })
    // The read before the call completes slot 1's move, and the leader search completes slot 2's.
    cluster.refusals.push(new RingsetError('NOT_LEADER'))
    expect(await operator.abort()).toEqual({ aborted: [3, 4], moved: [2] })
    expect(await operator.abort([3])).toEqual({ aborted: [], moved: [] })
  })

  it('gives every set its share, with a limit of moves in progress', async () => {
    const cluster = new FakeCluster()
    const operator = new SlotOperator(cluster)
    const targets = targetOwners(slotCount, [
      { id: 's1', weight: 1 },
      { id: 's2', weight: 1 }
    ])
    const plan = await operator.planRebalance()
    expect(plan.length).toBe(targets.filter(id => id === 's2').length)
    expect(plan.length).toBeGreaterThan(30)
    const few = plan.slice(0, 10)
    expect(await operator.carry(few, { atOnce: 4 })).toMatchObject({ moved: 10 })
    expect(cluster.most).toBe(4)
    for (const { slot } of few) expect(cluster.owners[slot]).toBe('s2')
    expect(await operator.planRebalance()).toEqual(plan.slice(10))
    expect(
      ownersOf(
        runsOf(
          cluster.owners,
          cluster.owners.map(() => 1)
        )
      )
    ).toEqual(cluster.owners)
  })
})
