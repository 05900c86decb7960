/**
 * The reader of Linux's `/proc`; see proc(5). On other systems, and for a process that has exited,
 * each function returns undefined or nothing.
 */

import { readdirSync, readlinkSync } from 'node:fs'
import { textOf } from '../text-of.ts'

type Pid = number | 'self'
/** Reads a file of the kernel. Tests replace it. */
export type ReadKernel = (path: string) => string | undefined

export interface ProcessStat {
  /** `Z` for a zombie. The main thread may be one while other threads still run. */
  readonly state: string
  readonly parent: number
  readonly flags: number
  /** User and system time, in hundredths of a second. */
  readonly cpuTicks: number
  /** The same for the children that have exited. */
  readonly childTicks: number
  readonly threads: number
  /** The start time since boot, which tells processes with the same pid apart. */
  readonly startTicks: number
}

export function statOf(pid: Pid): ProcessStat | undefined {
  // The fields follow the program's name, which may contain any character.
  const fields = textOf(`/proc/${pid}/stat`)?.split(') ').at(-1)?.split(' ')
  if (!fields?.[0]) return undefined
  const at = (index: number): number => Number(fields[index])
  return {
    state: fields[0],
    parent: at(1),
    flags: at(6),
    cpuTicks: at(11) + at(12),
    childTicks: at(13) + at(14),
    threads: at(17),
    startTicks: at(19)
  }
}

/** Whether any thread of the process has yet to exit. */
export function isRunning(stat: ProcessStat | undefined): boolean {
  return stat !== undefined && (stat.state !== 'Z' || stat.threads > 1)
}

/** The time that a main thread has run, and has been runnable but waited for a CPU. */
export interface RunTimes {
  readonly ranNs: number
  readonly waitedNs: number
}

export function runTimesOf(pid: Pid, read: ReadKernel = textOf): RunTimes | undefined {
  const [ranNs, waitedNs] = read(`/proc/${pid}/schedstat`)?.split(' ').map(Number) ?? []
  return waitedNs === undefined ? undefined : { ranNs: ranNs!, waitedNs }
}

/** The time of all CPUs since boot, in hundredths of a second. */
export function machineTicks(read: ReadKernel = textOf): Record<'all' | 'idle' | 'stolen', number> {
  const ticks = (read('/proc/stat')?.split('\n', 1)[0]?.match(/\d+/g) ?? []).slice(0, 8).map(Number)
  const [, , , idle = 0, waitingForDisk = 0, , , stolen = 0] = ticks
  return { all: ticks.reduce((sum, count) => sum + count, 0), idle: idle + waitingForDisk, stolen }
}

/** A number from a file with `name: value` lines, such as `status` or `io`. */
export function counterOf(pid: Pid, file: string, name: string): number | undefined {
  const text = textOf(`/proc/${pid}/${file}`) ?? ''
  const value = new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(text)?.[1]
  return value === undefined ? undefined : Number(value)
}

/** The path of this process's control group, for a controller of cgroup v1 or else for v2. */
export function controlGroupOf(read: ReadKernel, controller = ''): string | undefined {
  const rows = read('/proc/self/cgroup')?.matchAll(/^\d+:([^:]*):(.*)$/gm) ?? []
  return [...rows].find(row => row[1]!.split(',').includes(controller))?.[2]
}

export const commandLineOf = (pid: Pid): string[] | undefined =>
  textOf(`/proc/${pid}/cmdline`)?.split('\0')

export const allPids = (): number[] => numbersIn('/proc')

export const threadsOf = (pid: Pid): number[] => numbersIn(`/proc/${pid}/task`)

/** Changes at each boot. Containers on one machine share it. */
export const bootId = (): string | undefined => textOf('/proc/sys/kernel/random/boot_id')?.trim()

/** Such as `pid:[4026531836]`. It is equal for processes that see the same pids. */
export function pidNamespace(): string | undefined {
  try {
    return readlinkSync('/proc/self/ns/pid')
  } catch {
    return undefined
  }
}

function numbersIn(folder: string): number[] {
  try {
    return readdirSync(folder).map(Number).filter(Number.isInteger)
  } catch {
    return []
  }
}
