import { processCpuMicros } from '../config/machine/cpu.ts'

/** The maximum timeout multiplier. */
export const slowdownMax = 15
/** A measurement covers at least this much CPU time. */
const measuredMs = 200
/** Timeouts already allow for a machine that is this much slower than when idle. */
const toleratedSlowdown = 2

let last = { busyMs: 0, cpuMs: 0, slowdown: 1 }

/**
 * The multiplier for this process's timeouts, based on how much longer its work takes than the CPU
 * time it receives. A command often shares its machine with the nodes.
 */
export function ownSlowdown(): number {
  const cpuMs = processCpuMicros() / 1_000
  if (cpuMs - last.cpuMs < measuredMs) return last.slowdown
  const busyMs = performance.now() - performance.nodeTiming.idleTime
  const ratio = (busyMs - last.busyMs) / (cpuMs - last.cpuMs)
  last = { busyMs, cpuMs, slowdown: boundedSlowdown(ratio / toleratedSlowdown) }
  return last.slowdown
}

export function boundedSlowdown(factor: number): number {
  return Math.min(Math.max(factor, 1), slowdownMax)
}
