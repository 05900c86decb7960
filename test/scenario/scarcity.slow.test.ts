import type { Swarm } from '@ringset/verify/sim'
import { describe, expect, it } from 'vitest'
import type { SimProcess } from '../../src/verify/sim/cluster/sim-process.ts'
import { narrow } from '../../src/verify/sim/faults/network-faults.ts'
import { slotsOnTheirWay } from '../../src/verify/sim/faults/slot-operations.ts'
import type { World } from '../../src/verify/sim/world.ts'
import { isLongRun, sample } from '../support/sample.ts'
import { leaderOf, moveSlot, play, repeatedly, slotOfSession } from '../support/scripted-world.ts'
import { repetitions, testSeed } from '../support/seed.ts'

const seeds = Array.from(
  { length: repetitions({ usual: 1, explore: 5 }) },
  (_, i) => testSeed() + i
)
const bytesPerSecond = 20_000
/** The time that a link needs to send its first window. */
const firstPieceMs = 1_600
/** The users send their history until this time, and little afterwards. */
const filledMs = 3_000
const quiet: Partial<Swarm> = { users: 4, sendEveryMs: 1_000, snapshotChunkBytes: 128 * 1024 }

function fill(world: World, messagesAtOnce = 25): void {
  repeatedly(world, { fromMs: 1_000, untilMs: filledMs, everyMs: 50 }, () => {
    for (const device of world.devices) device.sendSome(messagesAtOnce)
  })
}

const at = ({ kernel }: World, atMs: number, event: () => void): void =>
  kernel.schedule(atMs - kernel.nowMs(), event)

const followerOf = (world: World, group: string): SimProcess =>
  world.nodes.find(({ replicas }) => replicas.some(it => it.group === group && !it.api.leading()))!

/** Runs a script, and returns what `measure` finds during the shortage. */
function measured<T>(
  run: { seed: number; seconds: number; world: Partial<Swarm> },
  script: (world: World) => () => T
): T {
  let result!: T
  const verdict = play({ ...run, world: { ...quiet, ...run.world, scarce: true } }, world => {
    const measure = script(world)
    at(world, run.seconds * 1_000 - 1, () => {
      result = measure()
    })
  })
  expect(verdict.ok, `${verdict.check}: ${verdict.text}`).toBe(true)
  return result
}

/** Records the longest time that a packet on the link would wait, from `fromMs` on. */
function watchQueue(world: World, node: SimProcess, fromMs: number): { longestMs: number } {
  const queue = { longestMs: 0 }
  const sides = world.network.links
    .flatMap(({ a, b }) => [a, b])
    .filter(({ process, other }) => process === node || other.process === node)
  repeatedly(world, { fromMs, untilMs: Number.POSITIVE_INFINITY, everyMs: 50 }, () => {
    const freeAtMs = Math.max(...sides.map(side => side.freeAtMs))
    queue.longestMs = Math.max(queue.longestMs, freeAtMs - world.kernel.nowMs())
  })
  return queue
}

describe.each(seeds)('on a slow link, seed %d', seed => {
  const ways = [
    { transfer: 'logs', trailingEntries: 10_000, disk: 'a new disk' },
    { transfer: 'logs', trailingEntries: 10_000, disk: 'its disk' },
    { transfer: 'snapshots', trailingEntries: 8, disk: 'its disk' }
  ] as const

  it.each(sample(ways, 1))('a replica with $disk catches up by $transfer', way => {
    const { transfer, trailingEntries, disk } = way
    const found = measured({ seed, seconds: 35, world: { sets: 1, trailingEntries } }, world => {
      let follower!: SimProcess
      let queue = { longestMs: Number.POSITIVE_INFINITY }
      at(world, 900, () => {
        follower = followerOf(world, 's1')
        follower.crash('killed', 0)
        if (disk === 'a new disk') follower.replaceDisk()
      })
      fill(world)
      at(world, filledMs + 2_000, () => {
        narrow(world, follower, bytesPerSecond)
        follower.start()
        queue = watchQueue(world, follower, 8_000)
      })
      return () => {
        const applied = (node: SimProcess) => node.replicas[0]!.api.status().applied
        const behind = applied(leaderOf(world, 's1')) - applied(follower)
        return { behind, ...queue, ...world.transferWatch!.bytes[transfer] }
      }
    })
    expect(found.first).toBeGreaterThan(200_000)
    expect(found.behind).toBeLessThan(10)
    // The window alternates between its minimum and twice that, which needs 0.8 s.
    expect(found.longestMs).toBeLessThan(firstPieceMs)
  })

  if (isLongRun) {
    it('a channel delivers what has waited for its set', () => {
      const found = measured({ seed, seconds: 30, world: { users: 6 } }, world => {
        const ofSet = (id: string) => world.nodes.filter(({ nodeId }) => nodeId.startsWith(id))
        at(world, 900, () => {
          for (const from of ofSet('s1')) {
            for (const to of ofSet('s2')) {
              world.network.setBandwidth(from, to, bytesPerSecond)
              world.network.setBandwidth(to, from, bytesPerSecond)
            }
          }
        })
        repeatedly(world, { fromMs: 1_000, untilMs: filledMs, everyMs: 50 }, () => {
          for (const backend of world.devices) backend.sendSome(25)
        })
        return () => ({ open: slotsOnTheirWay(world), ...world.transferWatch!.bytes.channels })
      })
      expect(found.first).toBeGreaterThan(50_000)
    })
  }

  it('several slots move at once', () => {
    const found = measured({ seed, seconds: 20, world: {} }, world => {
      fill(world, 35)
      at(world, filledMs + 2_000, () => {
        // 1.5 Mbit/s between all nodes, including within the sets.
        for (const node of world.nodes) narrow(world, node, 187_500)
        const slots = new Set(world.sessions.map(session => slotOfSession(world, session)))
        for (const slot of slots) moveSlot(world, slot)
      })
      return () => ({
        moves: world.nodes[0]!.keeper.view().table!.moves,
        ...world.transferWatch!.bytes.copies
      })
    })
    expect(found.first).toBeGreaterThan(50_000)
    expect(found.moves).toEqual([])
  })
})

it.each(seeds)('with a tenth of a core for each node, 26 slots move (seed %d)', seed => {
  // A gateway asks for a new token after half of its lifetime, but may stall for 2.5 s here.
  const found = measured({ seed, seconds: 90, world: { users: 6, tokenMs: 12_000 } }, world => {
    at(world, 1_000, () => {
      for (const { cpu } of world.nodes) cpu.share = 0.1
    })
    let slots: number[] = []
    const ownerOf = (slot: number) => world.nodes[0]!.keeper.view().owner(slot)!.setId
    at(world, 900, () => {
      slots = Array.from({ length: 64 }, (_, slot) => slot).filter(it => ownerOf(it) === 's1')
      slots = slots.slice(0, 26)
      for (const slot of slots) moveSlot(world, slot)
    })
    return () => ({ moved: slots.filter(slot => ownerOf(slot) === 's2').length })
  })
  expect(found.moved).toBe(26)
})

describe.each(seeds)('with syncs of 1.2 s on all disks, seed %d', seed => {
  const world = { sets: 1, users: 2, shared: true, tickMs: 10, diskMinMs: 1, diskMeanMs: 0 }
  const slowFrom = (fromMs: number, seconds: number) =>
    measured({ seed, seconds, world }, world => {
      const term = () =>
        leaderOf(world, 's1')
          .replicas.find(it => it.group === 's1')!
          .api.status().term
      const setFactor = (factor: number): void => {
        for (const { drive } of world.nodes) drive.factor = factor
      }
      at(world, fromMs, () => setFactor(1_200))
      return () => {
        setFactor(1)
        return { term: term(), acks: world.acks.size }
      }
    })

  it('the leader stays, and messages are stored', () => {
    const { term, acks } = slowFrom(2_000, 25)
    expect(term).toBe(1)
    expect(acks).toBeGreaterThan(12)
  })

  it('an election ends after a few rounds', () => {
    expect(slowFrom(0, 25).term).toBeLessThan(5)
  })
})
