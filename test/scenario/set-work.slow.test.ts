import { expect, it } from 'vitest'
import type { Variant } from '../../src/verify/sim/tampering.ts'
import { Trace } from '../../src/verify/sim/trace.ts'
import { World } from '../../src/verify/sim/world.ts'
import { isLongRun } from '../support/sample.ts'
import { calm } from '../support/scripted-world.ts'

type Work = Record<'packets' | 'entries' | 'rows', number>

const idleSeconds = 3

/**
 * Counts what the sets send, log and write: for each message, and for each set in an idle second.
 * Packets within a process count too, but those of the arbiter do not. Each set has one replica.
 * costs.slow.test.ts covers the keepalives of links, which need a process for each replica.
 */
function workOf(sets: number): { message: Work; idle: Work } {
  const counts: Work = { packets: 0, entries: 0, rows: 0 }
  const take = (divisor: number): Work => {
    const each = Object.entries(counts).map(([name, count]) => [name, count / divisor])
    Object.assign(counts, { packets: 0, entries: 0, rows: 0 })
    return Object.fromEntries(each)
  }
  const tamper: Variant['tamper'] = () => ({
    packet(sent, { from }) {
      if (!from.startsWith('arbiter/')) counts.packets++
      return sent
    },
    store(store, { group }) {
      const write = store.write.bind(store)
      store.write = (written, done) => {
        const { entries = [], rows = new Map(), added = new Map() } = written
        if (group !== 'arbiter') {
          counts.entries += entries.length
          counts.rows += rows.size + added.size
        }
        write(written, done)
      }
      return store
    }
  })
  const shape = {
    sets,
    shared: true,
    slots: 64 * 2 ** Math.max(0, Math.log2(sets) - 2),
    tickMs: 50
  }
  const load = { users: 6 * sets, sendEveryMs: 1_000, heartbeatMaxMs: 30_000 }
  const plain = { routers: 1, arbiters: 1, tenants: false, cpuWait: 0, tokenMs: 0 }
  const swarm = { ...calm, ...shape, ...load, ...plain }
  const { kernel, devices, acks } = new World(1, new Trace(), { tamper, world: {} }, swarm)
  for (const device of devices) device.onlyMessages = true
  const pass = (seconds: number) => kernel.runUntil(kernel.nowMs() + 1_000 * seconds)
  pass(3)
  take(1)
  const before = acks.size
  pass(3)
  for (const device of devices) device.sending = false
  // Rows are written when the messages pause.
  pass(2)
  const message = take(acks.size - before)
  pass(1)
  take(1)
  pass(idleSeconds)
  return { message, idle: take(sets * idleSeconds) }
}

/** The counts that have grown by more than a factor. */
const grown = (work: Work, before: Work, factor: number) =>
  (Object.keys(work) as (keyof Work)[])
    .filter(name => work[name] > factor * before[name])
    .map(name => `${name}: ${before[name]} → ${work[name]}`)

it('the work of a set does not grow with the cluster', { timeout: 1_800_000 }, () => {
  const [two, sixteen] = [workOf(2), workOf(16)]
  expect(two.message.entries).toBeGreaterThan(1)
  expect(grown(sixteen.idle, two.idle, 1.05)).toEqual([])
  // Half of the messages are copied with two sets, and nearly all with sixteen.
  expect(grown(sixteen.message, two.message, 1.5)).toEqual([])
  for (const sets of isLongRun ? [64, 256] : []) {
    const { idle, message } = workOf(sets)
    console.log(sets, { idle, message })
    expect(grown(idle, two.idle, 1.05)).toEqual([])
    expect(grown(message, sixteen.message, 1.2)).toEqual([])
  }
})
