/*
 * Counts the packets that roles send to other nodes in simulated clusters of 1 to 64 sets, first
 * under load and then idle. Each set has the same number of users and the same load.
 *
 *   node --import tsx test/bench/set-packets.ts [SETS…]
 */

import type { Variant } from '../../src/verify/sim/tampering.ts'
import { Trace } from '../../src/verify/sim/trace.ts'
import { World } from '../../src/verify/sim/world.ts'
import { calm } from '../support/scripted-world.ts'

const usersPerSet = 16
const settleMs = 3_000
const measuredSeconds = 3

function measure(sets: number): number[] {
  let sent = { bySets: 0, byArbiters: 0 }
  const variant: Variant = {
    world: { ...calm, sets, slots: 1_024, users: usersPerSet * sets, sendEveryMs: 1_000 },
    tamper: world => ({
      packet(packet, { process, from, to }) {
        const isRemote = world.network.homeOf(to) !== process
        if (isRemote) sent[from.startsWith('arbiter') ? 'byArbiters' : 'bySets']++
        return packet
      }
    })
  }
  const world = new World(1, new Trace(undefined), variant, { tenants: false, tickMs: 50 })
  const runFor = (ms: number) => world.kernel.runUntil(world.kernel.nowMs() + ms)
  const period = () => {
    runFor(settleMs)
    sent = { bySets: 0, byArbiters: 0 }
    const before = world.acks.size
    runFor(1_000 * measuredSeconds)
    return { ...sent, messages: world.acks.size - before }
  }
  const loaded = period()
  for (const device of world.devices) device.sending = false
  const idle = period()
  const nodeSeconds = 3 * sets * measuredSeconds
  return [
    idle.bySets / nodeSeconds,
    loaded.bySets / nodeSeconds,
    (loaded.bySets - idle.bySets) / loaded.messages,
    idle.byArbiters / measuredSeconds
  ]
}

const given = process.argv.slice(2).map(Number)
console.log(
  '| sets | per node and second: idle | loaded | per message | all arbiters, per second |'
)
console.log('|---|---|---|---|---|')
for (const sets of given.length > 0 ? given : [1, 2, 4, 8, 16, 32, 64]) {
  const cells = measure(sets).map(count => count.toFixed(1))
  console.log(`| ${sets} | ${cells.join(' | ')} |`)
}
