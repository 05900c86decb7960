/*
 * Runs a drill's real fault schedule against the real fault handlers of nodes, in virtual time.
 * Only the processes and the control connections between the two are fakes.
 */

import { AsyncLocalStorage } from 'node:async_hooks'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Prng, RingsetError, silentLog } from '@ringset/base'
import { dataFolder, parseConfig } from '@ringset/control/config'
import type { Transport, TransportOwner } from '@ringset/net/portable'
import { OpenChanges } from '@ringset/operations/launch'
import { afterAll, afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { FaultHandler } from '../../src/node/faults/fault-handler.ts'
import { NodeFaults } from '../../src/node/faults/node-faults.ts'
import type { Arena } from '../../src/verify/chaos/cluster/arena.ts'
import { clusterPlan } from '../../src/verify/chaos/cluster/cluster-plan.ts'
import { FaultSchedule } from '../../src/verify/chaos/faults/fault-schedule.ts'
import {
  type FaultAction,
  faultActions,
  isOperation,
  plainFault,
  type ScenarioFault,
  scenarioSchema
} from '../../src/verify/chaos/scenario.ts'
import { Ledger } from '../../src/verify/traffic/ledger.ts'
import { sample } from '../support/sample.ts'

const plain = scenarioSchema.parse({ name: 'pair', sets: 1, arbiters: 1 })
const config = parseConfig(await clusterPlan(plain))
const target = 's1-a'
const root = mkdtempSync(join(tmpdir(), 'ringset-fault-pairs-'))
const level = join(dataFolder(root).nodeFolder(target), 'db', 'level')
writeFileSync(dataFolder(root).configFile, '{}')

/**
 * Only the code of a run gets the fake clock. Other files in this process may leave connections
 * that are still closing or retrying, and their timers must not be counted.
 */
const inRun = new AsyncLocalStorage<true>()

beforeEach(() => {
  const realTimeout = setTimeout
  const timers = ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval'] as const
  vi.useFakeTimers({ toFake: [...timers, 'performance'] })
  vi.advanceTimersByTime(1)
  const fakeTimeout = setTimeout
  vi.stubGlobal('setTimeout', (...given: Parameters<typeof setTimeout>) =>
    (inRun.getStore() ? fakeTimeout : realTimeout)(...given)
  )
})
afterEach(() => {
  inRun.disable()
  vi.unstubAllGlobals()
  vi.useRealTimers()
})
afterAll(() => rmSync(root, { recursive: true, force: true }))

/** A process with one connection to each peer. */
class FakeNode {
  isPaused = false
  readonly faults = new NodeFaults({
    nowMs: () => performance.now(),
    float: () => 0.5,
    after: (ms, run) => {
      const timer = setTimeout(run, ms)
      return () => clearTimeout(timer)
    },
    block: () => {},
    heapLeftBytes: () => 2 ** 32
  })
  readonly handler = new FaultHandler(this.faults, silentLog)
  readonly #socket = { reading: true, bytesRead: 0 } as Transport
  readonly #streams = config.nodes.map(({ id }) => {
    const stream = { transport: { ...this.#socket }, drained() {} } as TransportOwner
    const { transport } = stream
    this.faults.links.watch(stream, '', id)
    return () => stream.transport === transport
  })
  readonly disk = vi.spyOn(this.faults.disk, 'set')

  get isSound(): boolean {
    const { links, pressure, clockOffsetMs } = this.faults
    const isIsolated = this.faults.isolates('router/s1/1', 'router/s1/2')
    const amounts = links.size + pressure.heldBytes + clockOffsetMs
    const hasDiskFault = this.disk.mock.lastCall?.[0] !== undefined
    const hasPlainLinks = this.#streams.every(isPlain => isPlain())
    return amounts === 0 && !isIsolated && !hasDiskFault && hasPlainLinks && !this.isPaused
  }
}

type Request = Parameters<FaultHandler['set']>[0]

/**
 * Runs the faults to their end.
 * @param refuses whether the target responds to a request with an error, without applying it.
 */
function run(faults: ScenarioFault[], refuses = (_: Request) => false) {
  return inRun.run(true, runSchedule, faults, refuses)
}

async function runSchedule(faults: ScenarioFault[], refuses: (request: Request) => boolean) {
  const nodes = new Map(config.nodes.map(({ id }) => [id, new FakeNode()]))
  const errors: unknown[] = []
  const events: string[] = []
  const announcedMs: number[] = []
  const reached = (id: string): FakeNode => {
    const node = nodes.get(id)
    if (node === undefined || node.isPaused) throw new RingsetError('TIMEOUT', `${id} is silent`)
    return node
  }
  const stop = async (id: string, how: string) => {
    nodes.get(id)!.faults.stop()
    nodes.delete(id)
    return { id, how, ms: 0 }
  }
  const fillDisk = (): void => {
    mkdirSync(level, { recursive: true })
    writeFileSync(join(level, '000003.log'), 'data')
  }
  const setFaults = async (id: string, request: Request) => {
    if (id === target && refuses(request)) throw new RingsetError('INTERNAL', 'refused')
    const { handler } = reached(id)
    try {
      handler.set(request)
    } catch (error) {
      errors.push(error)
    }
    if (request.disk?.failure) await stop(id, 'killed')
  }
  const cluster = {
    config,
    dataDirectory: root,
    node: (id: string) => ({
      status: async () => reached(id),
      calls: { setFaults: (request: Request) => setFaults(id, request) }
    }),
    waitReady: async () => {},
    isRunning: (id: string) => nodes.has(id),
    killNode: (id: string) => stop(id, 'killed'),
    stopNode: (id: string) => stop(id, 'stopped'),
    pauseNode: (id: string) => Object.assign(nodes.get(id)!, { isPaused: true }),
    resumeNode: (id: string) => Object.assign(nodes.get(id)!, { isPaused: false }),
    startNode: async (id: string) => {
      fillDisk()
      nodes.set(id, new FakeNode())
    }
  }
  fillDisk()
  const schedule = new FaultSchedule({
    records: { ledger: new Ledger() },
    arena: { cluster, processes: cluster, changes: new OpenChanges() } as unknown as Arena,
    scenario: { ...plain, faults },
    random: new Prng(1),
    leaders: new Map(),
    roll: async () => {},
    signal: new AbortController().signal,
    onEvent: event => events.push(event),
    beforeFault: () => void announcedMs.push(performance.now())
  })
  schedule.start(0)
  let isOver = false
  const ended = schedule
    .over()
    .then(() => schedule.end())
    .catch(error => void errors.push(error))
    .then(() => {
      isOver = true
    })
  while (!isOver) await vi.advanceTimersByTimeAsync(100)
  await ended
  const unsound = config.nodes.flatMap(({ id }) => (nodes.get(id)?.isSound ? [] : id))
  return { schedule, events, announcedMs, errors, unsound, timers: vi.getTimerCount() }
}

function fault(action: FaultAction, at: number, seconds: number): ScenarioFault {
  const who = action === 'isolate' ? 'all of s1' : `node ${target}`
  return { ...plainFault(action), target: who, at, seconds, heldBytes: 1 }
}

/** A rollback needs a real set to fence itself, and a damaged row needs one to repair it. */
const needsRealSet = ['rollBack', 'damageRow']
const actions = faultActions.filter(
  action => !isOperation(action) && !needsRealSet.includes(action)
)
/** The second fault begins with the first or within it, and ends before, with or after it. */
const overlaps = [0, 1].flatMap(at => [1.5, 2, 3].map(end => [at, end - at] as const))

describe('overlapping faults of one node', () => {
  it.each(sample(actions, 3))('leave nothing behind: %s with each other fault', async first => {
    for (const second of actions) {
      for (const [at, seconds] of overlaps) {
        const {
          schedule,
          events,
          announcedMs: _,
          ...left
        } = await run([fault(first, 0, 2), fault(second, at, seconds)])
        const done = schedule.faults.filter(it => it.inForceMs > 0 && it.repairedMs > 0).length
        expect(
          { ...left, failures: schedule.failures, done },
          `${second} from ${at} s for ${seconds} s: ${events.join('; ')}`
        ).toEqual({ errors: [], unsound: [], timers: 0, failures: [], done: 2 })
      }
    }
  })
})

it('a fault that has waited for another one is announced when it begins', async () => {
  const queued = [0, 1].map(at => ({ ...fault('pause', at, 5), alone: true }))
  const { schedule, announcedMs } = await run(queued)
  expect(schedule.faults).toHaveLength(2)
  expect(schedule.faults[1]!.atMs - announcedMs.at(-1)!).toBeLessThan(500)
})

describe('a fault that its node does not confirm', () => {
  const delay = [fault('delay', 0, 1)]
  const refused = expect.stringContaining('s1-a did not confirm (INTERNAL, refused)')

  it('does not count as injected', async () => {
    const { schedule, events, unsound } = await run(delay, ({ links }) => links.length > 0)
    expect({ events, unsound }).toEqual({ events: [], unsound: [] })
    expect(schedule).toMatchObject({ failures: [refused], faults: [{ inForceMs: 0 }] })
  })

  it('does not count as repaired', async () => {
    const { schedule, events } = await run(delay, ({ links }) => links.length === 0)
    expect(events).toEqual([expect.stringMatching(/^delayed/)])
    expect(schedule).toMatchObject({ failures: [refused], faults: [{ repairedMs: 0 }] })
  })

  it('counts once a repeated request succeeds', async () => {
    let requests = 0
    const { schedule, events, unsound } = await run(delay, () => requests++ % 3 < 2)
    expect([schedule.failures, unsound, events.length]).toEqual([[], [], 2])
    expect(schedule.faults[0]!.inForceMs - schedule.faults[0]!.atMs).toBeGreaterThan(1_000)
  })
})
