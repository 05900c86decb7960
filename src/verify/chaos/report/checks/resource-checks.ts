import { grouped } from '@ringset/base'
import type { LogGrowth } from '../../observe/log-growth.ts'
import { type MemoryGrowth, memoryGrowth } from '../../observe/memory-growth.ts'
import { examplesMax, type ReportCheck, type RunFacts } from '../report-checks.ts'

/**
 * The log growth limits. Nodes log faults, elections and slot moves, but not messages. Healthy
 * nodes stay below a fifth of these limits.
 */
const logBytesPerMinute = 64 * 1_024
const logBytesPerSlot = 4 * 1_024
/**
 * Limits for the growth of a process from the second quarter of the drill to the last. Its size
 * varies with the garbage collections, by up to a third of the first limit. Healthy processes keep
 * nothing for a message that every device has received, except in caches of limited size. With
 * large messages, these caches keep growing for longer.
 */
const growthBytes = 48 * 2 ** 20
const growthBytesPerMessage = 4 * 1_024
const growthBytesPerLargeMessage = 128 * 1_024

export function resourceChecks(facts: RunFacts): ReportCheck[] {
  const { logs, scenario } = facts
  const memory = grown(facts)
  const wanted = scenario.expect.memoryTimes !== undefined
  const checks = [
    ...(logs === undefined ? [] : [logged(facts, logs)]),
    ...(wanted || memory.ok !== 'unknown' ? [memory] : [])
  ]
  // Count these as timing checks: on a busy machine, elections fill logs and queues fill memory.
  return checks.map(check => ({ ...check, timeLimit: true }))
}

function logged({ samples, sealedMs = [] }: RunFacts, { ms, nodes }: LogGrowth): ReportCheck {
  const minutes = Math.max(1, ms / 60_000)
  const limitBytes = logBytesPerMinute * minutes + logBytesPerSlot * sealedMs.length
  const over = nodes.filter(({ bytes }) => bytes > limitBytes)
  const perMessage = (bytes: number): string => grouped(bytes / Math.max(1, samples.length))
  return {
    name: 'logs',
    ok: over.length === 0,
    detail: `each node logged at most ${kib(nodes[0]?.bytes ?? 0)} in ${Math.round(ms / 1_000)} s; limit: ${kib(limitBytes)}`,
    examples: over.slice(0, examplesMax).map(({ node, bytes }) => {
      return `${node} logged ${kib(bytes)}, or ${perMessage(bytes)} bytes for each message of the drill`
    })
  }
}

function grown({ faults, samples, scenario, sights, startMs, endMs }: RunFacts): ReportCheck {
  const name = 'memory'
  const { memoryTimes } = scenario.expect
  const fromMs = faults.length === 0 ? startMs : Math.min(...faults.map(({ atMs }) => atMs))
  const nodes = memoryGrowth(sights, fromMs, endMs)
  if (nodes.length === 0) {
    return { name, ok: 'unknown', detail: 'no node ran long enough', examples: [] }
  }
  const sum = (bytesOf: (one: MemoryGrowth) => number): number =>
    nodes.reduce((total, node) => total + bytesOf(node), 0)
  const beforeBytes = sum(growth => growth.beforeBytes)
  const endBytes = sum(growth => growth.endBytes)
  const times = endBytes / beforeBytes
  // Half of the messages were sent between the midpoints of the two quarters.
  const { largeMessages } = scenario.workload
  const perMessage = growthBytesPerMessage + largeMessages * growthBytesPerLargeMessage
  const limitBytes = growthBytes + (perMessage * samples.length) / 2
  // Allow for `memoryPressure`, which fills the memory on purpose.
  const isHeld = faults.some(({ action }) => action === 'memoryPressure')
  const over = isHeld ? [] : nodes.filter(node => node.endBytes - node.beforeBytes > limitBytes)
  return {
    name,
    ok: over.length === 0 && times <= (memoryTimes ?? Number.POSITIVE_INFINITY),
    detail: `${nodes.length} nodes used ${mib(beforeBytes)} in the second quarter and ${mib(endBytes)} in the last: factor ${times.toFixed(2)}${memoryTimes === undefined ? '' : `, limit ${memoryTimes}`}; limit for the growth of each: ${mib(limitBytes)}`,
    examples: over.slice(0, examplesMax).map(growth => {
      return `${growth.node} grew from ${mib(growth.beforeBytes)} to ${mib(growth.endBytes)}`
    })
  }
}

const kib = (bytes: number): string => `${grouped(bytes / 1_024)} KiB`
const mib = (bytes: number): string => `${grouped(bytes / 2 ** 20)} MiB`
