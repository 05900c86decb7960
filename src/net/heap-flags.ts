import { setFlagsFromString } from 'node:v8'

/**
 * Call this before starting a thread with `resourceLimits`, which the process's heap flags would
 * override. With a large young generation, a thread's full heap can even abort the whole process.
 * The main thread keeps its own limits.
 */
export function resetHeapFlags(): void {
  const options = `${process.execArgv} ${process.env.NODE_OPTIONS}`.replaceAll('_', '-')
  for (const flag of ['--max-old-space-size', '--max-semi-space-size']) {
    if (options.includes(flag)) setFlagsFromString(`${flag}=0`)
  }
}
