import { readdirSync, readFileSync } from 'node:fs'
import { textOf } from '@ringset/control/config/text-of.ts'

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

/** The manual page proc(5) describes the fields. */
function readTicks(pids: readonly number[]) {
  // The kernel measures idle time exactly, but only samples busy time.
  const stat = readFileSync('/proc/stat', 'utf8')
  const elapsed = (stat.match(/^cpu\d/gm)!.length * performance.now()) / 10
  const idle = sum(stat.split(/ +/).slice(4, 6))
  const ticks = { machine: elapsed - idle, servers: 0, driver: 0 }
  for (const pid of readdirSync('/proc').map(Number).filter(Number.isInteger)) {
    const fields = textOf(`/proc/${pid}/stat`)?.split(') ').at(-1)?.split(' ') ?? []
    const parent = Number(fields[1])
    // User and system time of the process, and of its children that have exited.
    const used = sum(fields.slice(11, 15))
    if (pids.includes(pid) || pids.includes(parent)) ticks.servers += used
    if (pid === process.pid) ticks.driver = used
  }
  return ticks
}

const sum = (fields: readonly string[]): number =>
  fields.reduce((total, field) => total + Number(field), 0)
