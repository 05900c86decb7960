import type { RingsetError } from '@ringset/base'
import type { ClusterStatus } from '@ringset/control/status'
import { type MoveReport, type PlannedMove, SlotOperator } from '@ringset/operations/operators'
import { ownersOf } from '@ringset/routing-table'
import { compileTable } from '@ringset/routing-table/codec'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { calibrate } from '../../src/verify/traffic/calibration.ts'
import { HistoryRecorder, judgementText } from '../../src/verify/traffic/history-recorder.ts'
import { Workload } from '../../src/verify/traffic/workload.ts'
import { benchmark } from '../support/benchmark.ts'
import { CommandLine } from '../support/command-line.ts'
import { eventually } from '../support/eventually.ts'
import { TestCluster } from '../support/test-cluster.ts'

const slots = 12
/** Users of the other set, who do not move and write to those who do. */
const neighbours = 10
const messagesPerSecond = 100

describe('slots with active users', () => {
  let cluster: TestCluster
  let ringset: CommandLine
  let history: HistoryRecorder
  let workload: Workload
  /** Slots of s1 with one user each, formatted for the command line. */
  let movers: number[]
  let list: string

  beforeAll(async () => {
    cluster = await TestCluster.start()
    ringset = new CommandLine(cluster.directory, cluster.directory)
    const table = compileTable(await cluster.newestTable())
    const bySlot = new Map<number, string>()
    const others: string[] = []
    for (let n = 1; bySlot.size < slots || others.length < neighbours; n++) {
      const uid = `mover-${n}`
      const slot = table.slotOf(uid)
      if (table.owner(slot)!.setId === 's2') others.push(uid)
      else if (bySlot.size < slots && !bySlot.has(slot)) bySlot.set(slot, uid)
    }
    movers = [...bySlot.keys()].sort((a, b) => a - b)
    list = movers.join(',')
    const uids = [...bySlot.values(), ...others.slice(0, neighbours)]
    history = new HistoryRecorder()
    workload = new Workload({
      config: cluster.cluster.config,
      secret: cluster.secret,
      credential: cluster.credential,
      table,
      history,
      seed: 1,
      plan: {
        users: uids.length,
        tenants: 0,
        secondDevices: 0.2,
        messagesPerSecond,
        reconnectsPerSecond: 0,
        newDevicesPerSecond: 0,
        newUsersPerSecond: 0,
        largeMessages: 0.01,
        backends: 1,
        backendOperationsPerSecond: 10
      },
      uids
    })
    await workload.connect()
    workload.start()
    // A fixed rate would overload a busy machine.
    await calibrate(workload, { least: messagesPerSecond / 4, most: messagesPerSecond })
  })
  afterAll(async () => {
    await workload?.close()
    ringset?.close()
    await cluster?.close()
  })

  async function ownersNow(): Promise<Set<string | undefined>> {
    const owners = ownersOf((await cluster.newestTable()).runs)
    return new Set(movers.map(slot => owners[slot]))
  }

  /** Moves all the slots, retrying aborted moves, and kills a leader after some have arrived. */
  async function moveAll(to: string, victim: string): Promise<string> {
    const startMs = performance.now()
    const before = workload.sent
    const called: number[] = []
    let killed = false
    for (;;) {
      const command = ringset.start('set', 'slot', 'move', list, to, '--json')
      if (!killed) {
        await eventually('some have arrived', 30_000, async () => {
          const { length } = (await cluster.status()).moves
          return length > 0 && length <= slots - 2
        })
        await cluster.killLeader(victim)
        killed = true
      }
      const { code, stdout, stderr } = await command.finished
      expect([0, 1], stderr).toContain(code)
      const report = JSON.parse(stdout) as MoveReport
      expect(report.moved + report.aborted.length).toBe(report.total)
      expect(code).toBe(report.aborted.length > 0 ? 1 : 0)
      called.push(report.aborted.length)
      if (report.aborted.length === 0) break
    }
    expect(await ownersNow()).toEqual(new Set([to]))
    await cluster.startAll()
    const seconds = ((performance.now() - startMs) / 1_000).toFixed(1)
    return `to ${to}, leader of ${victim} killed: ${seconds} s, called off ${called.join(' + ')}, longest ${longestMs(before)} ms`
  }

  /**
   * The longest time from the due time of a message to its acknowledgement, from message `first`.
   */
  function longestMs(first: number): number {
    const took = workload
      .samples()
      .slice(first)
      .map(({ dueMs, ackedMs }) => ackedMs - dueMs)
    return Math.round(took.reduce((most, ms) => Math.max(most, ms), 0))
  }

  it('are not affected by plans and aborts', async () => {
    const [planned, nowhere, none] = await Promise.all([
      ringset.json<{ moves: PlannedMove[] }>('set', 'slot', 'move', list, 's2', '--dry-run'),
      ringset.run('set', 'slot', 'move', list, 's9', '--json'),
      ringset.json('set', 'slot', 'abort')
    ])
    expect(planned.moves).toMatchObject(movers.map(slot => ({ slot, from: 's1', to: 's2' })))
    expect([nowhere.code, JSON.parse(nowhere.stderr).error.code]).toEqual([1, 'SET_UNKNOWN'])
    expect(none).toEqual({ aborted: [], moved: [] })
    expect((await cluster.newestTable()).moves).toEqual([])

    // Each command has an operator of its own, which begins with the newest table of all nodes.
    const operator = () => new SlotOperator(cluster.cluster.control)
    // Small slots may arrive before the abort does.
    for (let wasInTime = false; !wasInTime;) {
      const begun = await operator().carry(await operator().plan(movers, 's2'), { wait: false })
      expect(begun).toMatchObject({ moved: 0, total: slots, aborted: [] })
      const elsewhere = await operator()
        .plan(movers, 's1')
        .catch((e: RingsetError) => e.code)
      const { aborted, moved } = await operator().abort()
      const table = await cluster.newestTable()
      expect(table.moves).toEqual([])
      const owners = ownersOf(table.runs)
      expect(movers.filter(slot => owners[slot] === 's1')).toEqual(aborted)
      for (const slot of moved) expect(owners[slot]).toBe('s2')
      wasInTime = aborted.length > 0
      if (wasInTime) expect(elsewhere).toBe('SLOT_MOVING')
      await operator().carry(await operator().plan(movers, 's1'))
    }
  })

  it('continue to move after the command has ended', async () => {
    const command = ringset.start('set', 'slot', 'move', list, 's2')
    await eventually('the command waits', 30_000, () => / slots moved/.test(command.stderr))
    command.signal('SIGINT')
    const { code, stderr } = await command.finished
    expect(code, stderr).toBe(1)
    expect(stderr).toMatch(/moves in progress continue/)
    await eventually('all have arrived', 30_000, async () => {
      const owners = await ownersNow()
      return owners.size === 1 && owners.has('s2')
    })
  })

  it('move although any one of the arbiters is paused', async () => {
    const legs = [['a1', 's1'] as const, ['a2', 's2'] as const, ['a3', 's1'] as const]
    const before = workload.sent
    for (const [arbiter, to] of legs) {
      cluster.cluster.pauseNode(arbiter)
      await eventually(`they set out without ${arbiter}`, 20_000, async () => {
        return (
          (await ringset.run('set', 'slot', 'move', list, to, '--no-wait', '--json')).code === 0
        )
      })
      await eventually(`they arrive without ${arbiter}`, 20_000, async () => {
        const owners = await ownersNow()
        return owners.size === 1 && owners.has(to)
      })
      cluster.cluster.resumeNode(arbiter)
      await cluster.cluster.waitReady()
    }
    const longest = longestMs(before)
    // A slot stays sealed for five seconds when its arrival is not reported.
    benchmark('longest wait with a paused arbiter, in ms', longest, 4_000)
  })

  it('move while leaders are killed, without lost, duplicated or reordered messages', async () => {
    const legs = [await moveAll('s2', 's2'), await moveAll('s1', 's2')]
    await workload.end()
    expect([...workload.errors]).toEqual([])
    expect(await workload.settle(30_000)).toEqual([])
    const judgement = history.judge(['presence', 'ownership', 'epochs', 'terms', 'leaders'])
    expect(judgement.verdict, judgementText(judgement)).toBe('pass')
    const status = await ringset.status<ClusterStatus>()
    expect(status.moves).toEqual([])
    legs.push(`${workload.acked} acked, longest ${longestMs(0)} ms`)
    console.log(legs.map(line => `  ${line}`).join('\n'))
  })
})
