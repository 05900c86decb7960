import { type SimVerdict, type Swarm, simulate } from '@ringset/verify/sim'
import { describe, expect, it } from 'vitest'
import type { FaultKind } from '../../src/verify/sim/swarm.ts'
import { sample } from '../support/sample.ts'
import { isExploring } from '../support/seed.ts'

/**
 * A known bug from other Raft implementations that takes a whole cluster to reproduce. The numbers
 * continue those of the scripts in `src/raft/testing/scripts/`. In these worlds the situation
 * occurs, and all checks pass.
 */
interface Scenario {
  readonly name: string
  readonly faults: Partial<Record<FaultKind, number>>
  readonly world?: Partial<Swarm>
  readonly seeds: readonly number[]
  readonly faultMs?: number
  /** How often the scenario's situation occurred. It must occur at least once across all seeds. */
  readonly met: (verdict: SimVerdict) => Readonly<Record<string, number | undefined>>
}

const faultMs = 6_000
const quick: Partial<Swarm> = {
  diskMinMs: 0.1,
  diskMeanMs: 0.5,
  latencyMinMs: 0.1,
  latencyMeanMs: 0.5,
  tiny: false
}

const scenarios: readonly Scenario[] = [
  {
    name: '049 a group loses power at one instant, and all unsynced data with it',
    faults: { setLoss: 700, arbiterLoss: 1_500 },
    world: { diskMeanMs: 8, tiny: false },
    seeds: [1, 2, 3],
    met: ({ counts, marks }) => ({
      losses: counts.fault_setLoss,
      arbiters: counts.fault_arbiterLoss,
      unsynced: marks['writes lost with a process']
    })
  },
  {
    name: '051 disks of leaders and followers are slow, or stuck',
    faults: { slowDisk: 1_000, stuckDisk: 1_000 },
    world: { ...quick, sendEveryMs: 100 },
    seeds: [1, 2, 3],
    met: ({ counts, marks }) => ({
      stuck: counts.fault_stuckDisk,
      slow: counts.fault_slowDisk,
      handedOver: marks['leadership handed over']
    })
  },
  {
    name: '071 replicas that missed that they were removed come back',
    faults: { changeMembers: 100, isolate: 300, pause: 500 },
    world: { ...quick, sets: 2, routers: 5 },
    seeds: [1, 2, 3],
    met: ({ marks, counts }) => ({
      removed: marks['removed replica still campaigns'],
      isolated: counts.fault_isolate
    })
  },
  {
    name: '072 replicas that were never there take the places of others',
    faults: { addReplica: 60, crash: 900, isolate: 1_500 },
    world: { ...quick, sets: 1, routers: 3, newcomers: 2, lasting: true },
    seeds: [1, 2, 3],
    met: ({ marks }) => ({
      promoted: marks['new replica promoted'],
      left: marks['replica left the table'],
      died: marks['group went on with a majority']
    })
  },
  {
    name: '073 members change while replicas die, pause, lose their disks and are cut off',
    faults: {
      changeMembers: 100,
      handOver: 800,
      crash: 500,
      isolate: 600,
      pause: 1_000,
      crashInstall: 2_000
    },
    world: { ...quick, sets: 1, routers: 5, latencyMeanMs: 8, diskMeanMs: 8, trailingEntries: 8 },
    seeds: [7, 8, 9, 10, 11, 12],
    met: ({ marks }) => ({
      joint: marks['joint change completed'],
      inherited: marks['leader changed in joint state'],
      promoted: marks['learner promoted'],
      lagging: marks['learner promoted while it lags'],
      resigned: marks['leader voted out'],
      refused: marks['change refused as unsafe'],
      handedOver: marks['leadership handed over']
    })
  },
  {
    name: '085 reads and writes of a few keys while replicas pause',
    faults: { pause: 400, isolate: 1_500 },
    world: { ...quick, backends: 6, users: 4, sendEveryMs: 100 },
    seeds: [1, 2, 3],
    met: ({ counts, marks, acked }) => ({
      pauses: counts.fault_pause,
      rivals: marks['two replicas believe that they lead'],
      acked
    })
  },
  {
    name: '089 processes stand still, and first hear what was sent to them meanwhile',
    faults: { pause: 500, slowNode: 800 },
    world: quick,
    seeds: [4, 5],
    met: ({ counts }) => ({ pauses: counts.fault_pause, slow: counts.fault_slowNode })
  },
  {
    name: '090 connections break and come back, over and over, whole and half',
    faults: { reset: 50, clientReset: 100, clientMute: 1_000, cutOneWay: 700 },
    world: { wire: true },
    seeds: [1, 2],
    met: ({ counts }) => ({
      resets: counts.fault_reset,
      clients: counts.fault_clientReset,
      half: counts.fault_cutOneWay
    })
  },
  {
    name: '092 peers hang while the others work',
    faults: { slowNode: 400 },
    world: { ...quick, sendEveryMs: 100 },
    seeds: [1, 2],
    met: ({ counts, acked }) => ({ hung: counts.fault_slowNode, acked })
  },
  {
    name: '093 a repeated send is answered by the next leader as by the one before',
    faults: { crash: 500, storm: 2_000 },
    world: { sendEveryMs: 100, diskMeanMs: 8, clientLatencyMs: 1, tiny: false },
    seeds: [1, 2, 3],
    met: ({ marks }) => ({ repeated: marks['duplicate answered after a leader change'] })
  },
  {
    name: '094 what was acknowledged long ago is repeated, and is not taken for new',
    faults: { lateRepeat: 100, burst: 200, crash: 1_500 },
    world: { ...quick, sendEveryMs: 100, users: 4 },
    seeds: [1, 2],
    met: ({ marks }) => ({
      asBefore: marks['late repeat answered as before'],
      tooOld: marks['late repeat refused as too old']
    })
  },
  {
    name: '095 proposals lost with their leader have an end',
    faults: { isolate: 600, restart: 800 },
    world: { ...quick, sendEveryMs: 100 },
    seeds: [1, 2, 3],
    met: ({ marks, counts }) => ({
      dropped: marks['proposal dropped by a leader change'],
      restarts: counts.fault_restart
    })
  },
  {
    name: '097 one leader after the other is left with a minority, and requests for nothing',
    faults: { takeTurns: 2_000, burst: 150 },
    world: { ...quick, sets: 1, routers: 5, sendEveryMs: 100 },
    seeds: [1, 2, 3, 4, 5, 6, 7, 8, 9],
    met: ({ counts, marks }) => ({
      turns: counts.fault_takeTurns,
      deposed: marks['leader deposed with an uncommitted tail'],
      overwritten: marks['uncommitted tail overwritten']
    })
  },
  {
    name: '098 links are clogged one by one and cleared in any order',
    faults: { cut: 60, cutOneWay: 90 },
    world: quick,
    seeds: [1, 2, 3],
    met: ({ counts, elections }) => ({
      cuts: counts.fault_cut,
      half: counts.fault_cutOneWay,
      elections
    })
  },
  {
    name: '099 a minority of every group dies for ever, and the others finish',
    faults: { crash: 600, isolate: 800, changeMembers: 500 },
    world: { lasting: true, arbiters: 3 },
    seeds: [1, 2, 3, 4],
    met: ({ marks, acked }) => ({ died: marks['group went on with a majority'], acked })
  },
  {
    name: '100 clocks run fast and slow and are set',
    faults: { wallJump: 150, crash: 2_000 },
    world: { ...quick, drift: 0.05 },
    seeds: [1, 2],
    met: ({ counts }) => ({ jumps: counts.fault_wallJump, crashes: counts.fault_crash })
  },
  {
    name: '101 processes of two versions are one cluster',
    faults: { crash: 600, restart: 800, isolate: 1_500, moveSlots: 600 },
    world: { ...quick, mixed: true, wire: true, sets: 2 },
    seeds: [1, 2],
    met: ({ counts, marks, elections }) => ({
      unknown: marks['packet of an unknown kind refused'],
      restarts: counts.fault_restart,
      moved: marks['slot moved'],
      elections
    })
  },
  {
    name: '102 arbiters and routers fail over while slots move and gateways are flooded with logins',
    faults: { arbiterLoss: 1_500, storm: 2_000, clientRestart: 60, crash: 1_500, moveSlots: 400 },
    world: { users: 13, secondDevices: 1, sets: 2 },
    seeds: [1],
    met: ({ counts, marks, elections }) => ({
      arbiters: counts.fault_arbiterLoss,
      moved: marks['slot moved'],
      logins: counts.fault_clientRestart,
      elections
    })
  },
  {
    name: 'gateways without a way to their set send their users to others',
    faults: { isolate: 3_000 },
    world: { ...quick, sets: 1 },
    seeds: [2, 5],
    faultMs: 8_000,
    met: ({ marks, counts }) => ({
      left: marks['gateway left as it was cut off'],
      back: counts.transfer_heard_again
    })
  },
  {
    name: 'moves slots, and calls moves off, while all that carries them dies',
    faults: { moveSlots: 250, abortMove: 700, crash: 500, handOver: 600, isolate: 1_500 },
    world: { sets: 3, routers: 3, lasting: false },
    seeds: [2030, 2032],
    met: ({ marks }) => ({
      moved: marks['slot moved'],
      calledOff: marks['arrival of a slot called off']
    })
  },
  {
    name: '103 logins and logouts reach a router late',
    faults: { clientReset: 50, slowNode: 500, crash: 1_500 },
    world: { users: 8, backends: 0, clientLatencyMs: 20, latencyMeanMs: 8, tiny: false },
    seeds: [1, 2, 3],
    met: ({ marks }) => ({ logouts: marks['late unregister fenced'] })
  },
  {
    name: '104 counters grow over any sequence of crashes',
    faults: { storm: 1_000, setLoss: 1_000, crash: 800 },
    world: { backends: 6, diskMeanMs: 1, tiny: false },
    seeds: [1, 2, 3],
    met: ({ marks, counts }) => ({
      ranges: marks['sequence range given up'],
      losses: counts.fault_setLoss
    })
  }
]

/** Keeps these worlds unchanged when later versions add random properties. */
const plain = {
  spare: false,
  shared: false,
  lanes: false,
  newcomers: 0,
  mixed: false,
  tenants: false,
  handlers: false,
  permits: false,
  frozen: false,
  lookups: false
}

function run(scenario: Scenario, seed: number): SimVerdict {
  const faults = Object.entries(scenario.faults).map(([kind, everyMs]) => {
    return { kind: kind as FaultKind, everyMs }
  })
  const verdict = simulate({
    seed,
    faultMs: scenario.faultMs ?? faultMs,
    swarm: { ...plain, ...scenario.world, faults }
  })
  expect(verdict.ok, `seed ${seed}: ${verdict.check}: ${verdict.text}`).toBe(true)
  return verdict
}

describe('the catalogue in whole clusters', () => {
  it.each(sample(scenarios, 1))('$name', scenario => {
    const met: Record<string, number> = {}
    for (const seed of scenario.seeds) {
      const counts = Object.values(met)
      // The exploration continues after the situation has occurred.
      if (!isExploring && counts.length > 0 && !counts.includes(0)) break
      for (const [what, times] of Object.entries(scenario.met(run(scenario, seed)))) {
        met[what] = (met[what] ?? 0) + (times ?? 0)
      }
    }
    for (const [what, times] of Object.entries(met)) expect(times, what).toBeGreaterThan(0)
  })

  it('096 comes to rest within a minute of hundreds of crashes and lost connections', () => {
    const faults = { crash: 150, reset: 20, storm: 2_000 }
    const world = { ...quick, snapshotChunkBytes: 128 * 1024 }
    const scenario: Scenario = { name: '', faults, world, seeds: [], met: () => ({}) }
    for (const seed of isExploring ? [1, 2, 3] : [1]) {
      const { virtualMs, counts } = run(scenario, seed)
      expect(counts.fault_crash! + counts.fault_reset!).toBeGreaterThan(200)
      // Lost receipts are retransmitted with the next heartbeat, after 30 s. The rest takes much
      // less.
      expect(virtualMs - faultMs).toBeLessThan(60_000)
    }
  })
})
