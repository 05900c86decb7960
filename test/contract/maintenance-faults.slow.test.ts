/*
 * Runs each maintenance command once for every step and every fault. A step is the sending of a
 * request, or the reading of a response.
 */

import processes from 'node:child_process'
import { EventEmitter } from 'node:events'
import { syncBuiltinESMExports } from 'node:module'
import type { RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import type { ClusterControl } from '@ringset/control/interface'
import { applyStep } from '@ringset/operations/autoscale'
import type { RunningCluster } from '@ringset/operations/launch'
import { planOfflineUpgrade, Roll, type RollOptions, Stops } from '@ringset/operations/roll'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { withMaintenanceLease } from '../../src/operations/roll/maintenance-lease.ts'
import { retireMachine } from '../../src/operations/roll/stops.ts'
import { config, MaintenanceWorld } from '../support/maintenance-world.ts'

let world: MaintenanceWorld

/** An operator's script restarts or removes `$RINGSET_NODE` without asking anybody. */
function runScript(script: string, { env }: { env: { RINGSET_NODE: string } }): EventEmitter {
  const child = new EventEmitter()
  world.stop(env.RINGSET_NODE, script === 'restart')
  setTimeout(() => child.emit('exit', 0, null))
  return child
}

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'performance', 'Date'] })
  vi.spyOn(processes, 'spawn').mockImplementation(runScript as never)
  syncBuiltinESMExports()
  world = new MaintenanceWorld()
})

afterEach(() => {
  vi.useRealTimers()
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

async function restart(control: ClusterControl, ids: string[], more: Partial<RollOptions> = {}) {
  const options = { timeoutMs: 3_000, mayPause: true, onProgress() {}, onNode() {}, ...more }
  const roll = new Roll({ control, config, hasSettings: true }, options)
  roll.keepOnly(({ id }) => ids.includes(id))
  await roll.check()
  await roll.run()
}

const local = {
  isRunning: () => true,
  stopNodeWith: (_id: string, request: () => Promise<void>) => request().then(() => ({})),
  startNode: (id: string) => world.start(id)
} as unknown as RunningCluster

interface Command {
  run(control: ClusterControl): Promise<void>
  /** The nodes that it stops. */
  readonly stops: readonly string[]
  /** The faults take this node away, after which the command must not stop the others. */
  readonly victim: string
  /** Whether the stop is a separate step after the decision, which leaves a gap between them. */
  readonly hasGap?: true
}

const rolled = { stops: ['m1', 'm2'], victim: 'm3' }
const commands: Record<string, Command> = {
  'node restart': { ...rolled, run: control => restart(control, rolled.stops) },
  'node restart after up': { ...rolled, run: control => restart(control, rolled.stops, { local }) },
  'node restart --exec': {
    ...rolled,
    hasGap: true,
    run: control => restart(control, rolled.stops, { command: 'restart' })
  },
  'deploy machine remove': {
    stops: ['g'],
    victim: 'm2',
    run: control => retireMachine(control, ['g'], async () => world.stop('g', false))
  },
  'set autoscale': {
    stops: ['g'],
    victim: 'm2',
    hasGap: true,
    run: control =>
      applyStep(
        { control, config: () => config, local: undefined },
        { do: 'remove-gateway', set: 's1', id: 'g', node: 'g' },
        { command: 'remove' }
      )
  }
}

/** Resolves with the command's error. The command ignores the loss of its lease. */
function operate(
  purpose: string,
  control: ClusterControl,
  run: Command['run']
): Promise<RingsetError | undefined> {
  return withMaintenanceLease(control, { purpose, onLost() {} }, () => run(control)).then(
    () => undefined,
    error => error
  )
}

/** A second operator restarts the node, which then stays down. */
function secondOperator(id: string): Promise<unknown> {
  return operate('the second', world.connect(), async control => {
    world.nodes[id]!.isBroken = true
    await restart(control, [id])
  })
}

const suspensionMs = 43_000
const faults = {
  'a crash': { act: async (id: string) => crash(id), suspends: false },
  'a suspension': { act: async () => {}, suspends: true },
  'a second operator': { act: secondOperator, suspends: false },
  'a suspension and a crash': { act: async (id: string) => crash(id), suspends: true },
  'a suspension and a second operator': {
    act: (id: string) => pause(35_000).then(() => secondOperator(id)),
    suspends: true
  }
}

function crash(id: string): void {
  Object.assign(world.nodes[id]!, { isRunning: false, isBroken: true })
}

async function settled<T>(work: Promise<T>): Promise<T> {
  let isDone = false
  const result = work.finally(() => {
    isDone = true
  })
  while (!isDone) await vi.advanceTimersByTimeAsync(1_000)
  return await result
}

/** Runs a command in a new cluster, with a fault at one step. */
async function runWith(command: Command, fault?: (typeof faults)[keyof typeof faults], at = -1) {
  vi.clearAllTimers()
  world = new MaintenanceWorld()
  const steps: string[] = []
  const stopped: string[] = []
  const violations: string[] = []
  let suspension: Promise<void> | undefined
  let faulting: Promise<unknown> | undefined
  world.onStop = id => {
    const isOwn = id !== command.victim
    if (isOwn) stopped.push(id)
    // Nobody can react to a fault after the last response that precedes a separate stop.
    const since = steps.slice(at).filter(step => !step.includes('MaintenanceLease'))
    const isInGap = !fault?.suspends && /^(checkStop response)?$/.test(since.join())
    if (isOwn && command.hasGap && isInGap && since[0] === steps[at]) return
    if (!world.survivesWithout(id)) violations.push(`the stop of ${id} caused an outage`)
    if (!world.holder?.description.startsWith(isOwn ? 'the first' : 'the second')) {
      violations.push(`${id} was stopped without the lease`)
    }
  }
  const control = world.connect(async name => {
    if (steps.push(name) === at + 1) {
      if (fault!.suspends) suspension = pause(suspensionMs)
      faulting = fault!.act(command.victim)
    }
    await suspension
  })
  const error = await settled(operate('the first', control, command.run))
  await settled(Promise.resolve(faulting))
  for (const [id, { isRunning, isDraining }] of Object.entries(world.nodes)) {
    if (isRunning && isDraining) violations.push(`${id} was left drained`)
  }
  if (error !== undefined && error.name !== 'RingsetError') throw error
  return { steps, stopped, violations, error }
}

describe.each(Object.entries(commands))('%s', (_name, command) => {
  it.each(Object.entries(faults))('causes no outage after %s at any step', async (name, fault) => {
    const { steps, ...calm } = await runWith(command)
    expect(calm).toEqual({ stopped: command.stops, violations: [], error: undefined })
    const errors: string[] = []
    for (const [at, step] of steps.entries()) {
      const { violations, error } = await runWith(command, fault, at)
      expect(violations, `step ${at}: ${step}`).toEqual([])
      errors.push(`${error?.code}: ${error?.message}`)
    }
    const refusal = fault.suspends
      ? /^MAINTENANCE_LEASE_LOST/
      : name === 'a crash'
        ? /^(QUORUM_AT_RISK: the arbiters: .*unavailable: m3|LAST_TRANSFER: set s1: .*no gateway .*unavailable: m2)/
        : /^undefined/
    expect(errors).toContainEqual(expect.stringMatching(refusal))
  })
})

async function stop(id: string): Promise<void> {
  const control = world.connect()
  const status = await control.node(id).status()
  await new Stops(control).stop(status, { graceful: true, restart: false })
}

it('of two simultaneous stops without a lease, at most one succeeds', async () => {
  await settled(Promise.allSettled([stop('m1'), stop('m2')]))
  expect(world.nodes.m1!.isRunning || world.nodes.m2!.isRunning).toBe(true)
})

it.each(['before', 'during'])('a failed command keeps a drain from %s its own', async when => {
  const drain = () => world.connect().node('g').calls.drainTransfer({ transfer: 'g', force: false })
  if (when === 'before') await drain()
  const steps: string[] = []
  const stops = new Stops(world.connect(async step => void steps.push(step)))
  const failed = stops.afterDrain(['g'], async () => {
    if (when === 'during') await drain()
    steps.length = 0
    throw new Error('refused')
  })
  await expect(failed).rejects.toThrow('refused')
  expect(world.nodes.g!.isDraining).toBe(true)
  // A sample would delay the refusal while any node is frozen.
  expect(steps).toEqual(['undrainTransfer request', 'undrainTransfer response'])
})

it('a forced restart ignores the refusal', async () => {
  crash('m3')
  await settled(restart(world.connect(), ['m1'], { force: true }))
  expect(world.nodes.m1).toMatchObject({ isRunning: true, bootId: 2 })
})

it('a node whose link to the leader is broken can still be restarted', async () => {
  world.nodes.m2!.detour = { peer: 'm3', via: 'm1' }
  const error = operate('the first', world.connect(), control => restart(control, ['m2']))
  expect(await settled(error)).toBeUndefined()
  expect(world.nodes.m2!.bootId).toBe(2)
})

describe('a cluster below the version of the previous release', () => {
  beforeEach(() => void world.level--)

  it('refuses a rolling restart before any node stops, and names the way to upgrade', async () => {
    const onStop = vi.spyOn(world, 'onStop')
    const error = await settled(operate('a roll', world.connect(), commands['node restart']!.run))
    expect(error?.facts.remedy).toContain('ringset upgrade --offline')
    expect([onStop.mock.calls, world.holder]).toEqual([[], undefined])
  })

  it('is not stopped for an upgrade that would wait for a missing node', async () => {
    crash('m3')
    const control = world.connect()
    const sample = await control.sample()
    expect(() => planOfflineUpgrade(control, sample, { timeoutMs: 3_000 })).toThrow('from m3')
  })
})
