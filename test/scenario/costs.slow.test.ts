import type { ReplicaWrite } from '@ringset/raft'
import { expect, it } from 'vitest'
import type { Variant } from '../../src/verify/sim/tampering.ts'
import { Trace } from '../../src/verify/sim/trace.ts'
import { World } from '../../src/verify/sim/world.ts'
import { isLongRun } from '../support/sample.ts'
import { calm, watchPackets } from '../support/scripted-world.ts'

/**
 * Per message, on three machines with three sets and 50 messages per second. A feature that needs
 * more must raise the budget here. Kinds of packets that are not listed use `otherKind`.
 */
const budget: Readonly<Record<string, number>> = {
  entries: 1.8,
  syncs: 4.5,
  unsyncedWrites: 0.6,
  storedBytes: 2_500,
  APPEND: 0.8,
  APPEND_OK: 0.8,
  CHANNEL: 0.7,
  CHANNEL_OK: 0.7,
  DELIVER: 1.6,
  NOTIFY: 0.75,
  RECEIPTS: 1.1,
  // Four of them are heartbeats, and a third of one stores the marks of sets at the arbiters. Those
  // and the following kinds do not depend on the messages.
  RAFT: 10.3,
  ANNOUNCE: 0.8,
  ANNOUNCE_OK: 0.8,
  LINK_PONG: 0.3,
  // For two minutes after a gateway has started, the others compare their loads.
  LOAD: 0.07,
  LOAD_OK: 0.07,
  RENEW: 0.15,
  RENEW_OK: 0.15,
  WITNESS: 0.07,
  WITNESS_OK: 0.07
}
const otherKind = 0.05

function bytesOf({ entries = [], rows = new Map(), added = new Map() }: ReplicaWrite): number {
  const ofRows = [...rows, ...added].map(([key, value]) => key.length + (value?.length ?? 0))
  return [...entries.map(({ data }) => data.length), ...ofRows].reduce((a, b) => a + b, 0)
}

it('a message stays within its budget of packets, entries, syncs and bytes', () => {
  const counts = new Map<string, number>()
  const count = (name: string, amount = 1) => counts.set(name, (counts.get(name) ?? 0) + amount)
  const tamper: Variant['tamper'] = () => ({
    store(store) {
      const write = store.write.bind(store)
      store.write = (written, done) => {
        count(written.sync ? 'syncs' : 'unsyncedWrites')
        count('entries', (written.entries?.length ?? 0) / 3)
        count('storedBytes', bytesOf(written))
        write(written, done)
      }
      return store
    }
  })
  const shape = {
    sets: 3,
    shared: true,
    journal: true,
    tenants: false,
    cpuWait: 0,
    tokenMs: 0
  }
  const load = { users: 25, sendEveryMs: 500, heartbeatMaxMs: 30_000 }
  const world = new World(
    1,
    new Trace(undefined),
    { tamper, world: {} },
    {
      ...calm,
      ...shape,
      ...load
    }
  )
  for (const device of world.devices) device.onlyMessages = true
  world.exporter!.tick = () => {}
  watchPackets(world, ({ kind }) => count(kind))
  world.kernel.runUntil(6_000)
  counts.clear()
  const before = world.acks.size
  world.kernel.runUntil(16_000)
  const messages = world.acks.size - before
  expect(messages).toBeGreaterThan(400)
  const each = [...counts].map(([name, total]) => [name, total / messages] as const)
  expect(
    Object.fromEntries(each.filter(([name, cost]) => cost > (budget[name] ?? otherKind)))
  ).toEqual({})
})

/** All nodes of a simulation have links to each other. */
function idleCluster(sets: number, seconds: number) {
  const shape = { sets, users: 0, tickMs: 50, tenants: false }
  const world = new World(1, new Trace(undefined), undefined, { ...calm, ...shape })
  world.kernel.runUntil(15_000)
  let packets = 0
  watchPackets(world, (_packet, _to, from) => {
    if (from.nodeId.startsWith('s')) packets++
  })
  world.kernel.runUntil(15_000 + 1_000 * seconds)
  return { world, packetsPerSet: packets / sets / seconds }
}

it('an idle set of many sends no more than one of 2, and a change decodes only its own set', () => {
  const { world, packetsPerSet } = isLongRun ? idleCluster(64, 2) : idleCluster(16, 6)
  // The periodic packets of a set repeat every 6 s. Only many sets average this out over a shorter
  // time.
  expect(packetsPerSet).toBeLessThan(1.05 * idleCluster(2, 6).packetsPerSet)

  const { keeper } = world.node('s10-a')
  const before = keeper.view().table!
  world.node('s7-b').crash('killed', 0)
  world.kernel.runUntil(world.kernel.nowMs() + 2_000)
  const after = keeper.view().table!
  expect(after.sets.filter(set => !before.sets.includes(set)).map(({ id }) => id)).toEqual(['s7'])
  expect(after.runs).toBe(before.runs)
})
