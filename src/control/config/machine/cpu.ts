/**
 * The CPU counters that every platform has. All meters of the nodes and the tools read them here.
 * Waiting times, which only Linux reports, are in proc.ts.
 */

import { cpus } from 'node:os'

/** The user and system time of this process since it started. */
export function processCpuMicros(): number {
  const { user, system } = process.cpuUsage()
  return user + system
}

/** The time of all of the machine's CPUs since boot. */
export interface MachineCpu {
  readonly count: number
  readonly busyMs: number
  readonly idleMs: number
}

export function readMachineCpu(): MachineCpu {
  const all = cpus()
  let busyMs = 0
  let idleMs = 0
  for (const { times } of all) {
    busyMs += times.user + times.nice + times.sys + times.irq
    idleMs += times.idle
  }
  return { count: all.length, busyMs, idleMs }
}

/** The utilization between two readings, from 0 to 1; undefined if the counters have not moved. */
export function busyShareBetween(first: MachineCpu, last: MachineCpu): number | undefined {
  const idleMs = last.idleMs - first.idleMs
  const totalMs = last.busyMs - first.busyMs + idleMs
  return totalMs > 0 ? 1 - idleMs / totalMs : undefined
}
