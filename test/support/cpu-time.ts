import { statOf } from '@ringset/control/machine'

/** The CPU time that all threads of a process have used. It needs Linux. */
export function cpuMsOf(pid: number): number {
  return 10 * statOf(pid)!.cpuTicks
}
