import { cpus } from 'node:os'
import { allPids, machineTicks, statOf } from '@ringset/control/machine'

/** CPU usage, where 100 is one core. */
export interface CpuUsage {
  readonly serversPercent: number
  readonly driverPercent: number
  /** Other programs, threads of the kernel, and time that the hypervisor gave to other machines. */
  readonly otherPercent: number
}

/** Starts measuring, and returns a function that reports the usage since then. */
export function startCpuMeter(pids: readonly number[]): () => CpuUsage {
  const before = readTicks(pids)
  const startMs = performance.now()
  return () => {
    const after = readTicks(pids)
    const seconds = (performance.now() - startMs) / 1_000
    // Linux reports 100 ticks per second, so ticks per second are percent.
    const percent = (name: keyof typeof after) => (after[name] - before[name]) / seconds
    return {
      serversPercent: percent('servers'),
      driverPercent: percent('driver'),
      otherPercent: Math.max(0, percent('machine') - percent('servers') - percent('driver'))
    }
  }
}

function readTicks(pids: readonly number[]) {
  // The kernel measures idle time exactly, but only samples busy time.
  const elapsed = (cpus().length * performance.now()) / 10
  const ticks = { machine: elapsed - machineTicks().idle, servers: 0, driver: 0 }
  for (const pid of allPids()) {
    const { parent = 0, cpuTicks = 0, childTicks = 0 } = statOf(pid) ?? {}
    if (pids.includes(pid) || pids.includes(parent)) ticks.servers += cpuTicks + childTicks
    if (pid === process.pid) ticks.driver = cpuTicks + childTicks
  }
  return ticks
}
