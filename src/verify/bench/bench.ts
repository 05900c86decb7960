import { arch, cpus, platform, release, totalmem } from 'node:os'
import { version } from '@ringset/base'
import type { ClusterControl } from '@ringset/control/interface'
import type { LatencySummary } from './latency.ts'
import type { LoadPlan, LoadResult } from './load.ts'
import { type Usage, UsageMeter } from './usage.ts'

export interface BenchRow extends LatencySummary {
  readonly name: string
  readonly perSecond: number
  readonly failed: number
}

/** The results of one measured period. */
export interface BenchRun {
  readonly name: string
  /** One row for the whole operation, followed by one for each stage. */
  readonly rows: readonly BenchRow[]
  readonly usage?: Usage
  /** The work of the cluster, divided by the number of messages. */
  readonly perMessage?: Readonly<Record<string, number>>
  readonly facts: Readonly<Record<string, string | number>>
}

export interface BenchReport {
  readonly suite: string
  /** The point at which an operation counts as complete. */
  readonly acked: string
  readonly runs: readonly BenchRun[]
  readonly environment: BenchEnvironment
}

export interface BenchOptions {
  readonly seconds: number
  readonly onProgress: (text: string) => void
}

/**
 * The machine and versions of a measurement. Printed with every result, because results are only
 * comparable on the same environment.
 */
interface BenchEnvironment {
  readonly node: string
  readonly ringset: string
  readonly cpu: string
  readonly cores: number
  readonly memoryGiB: number
  readonly system: string
  readonly at: string
}

export function describeEnvironment(): BenchEnvironment {
  const processors = cpus()
  return {
    node: process.version,
    ringset: version,
    cpu: processors[0]?.model.trim() ?? 'unknown',
    cores: processors.length,
    memoryGiB: Math.round(totalmem() / 2 ** 30),
    system: `${platform()} ${release()} ${arch()}`,
    at: new Date().toISOString()
  }
}

/** A load that calls `onWindow` at the start and end of its measured period. */
export type Load = (plan: Required<Pick<LoadPlan, 'onWindow'>>) => Promise<LoadResult>

/** Runs a load, and measures the resources that it uses. */
export async function measured(
  name: string,
  control: ClusterControl,
  load: Load,
  sampleMs?: number
): Promise<BenchRun & { readonly usage: Usage }> {
  let meter!: UsageMeter
  let usage!: Usage
  const { errors, startedPerSecond, ...stats } = await load({
    onWindow: async edge => {
      if (edge === 'start') meter = await UsageMeter.start(control, sampleMs)
      else usage = await meter.stop()
    }
  })
  const facts = {
    startedPerSecond: Math.round(startedPerSecond),
    cpuMicrosPerOperation: cpuMicrosEach(usage, stats.count),
    syncsPerOperation: rounded(usage.syncs / Math.max(1, stats.count)),
    newTerms: usage.terms,
    ...errors
  }
  return { name, rows: [{ name, ...stats }], usage, facts }
}

/** Returns the cluster's CPU time per operation. */
export function cpuMicrosEach({ cpuPercent, seconds }: Usage, count: number): number {
  return count === 0 ? 0 : Math.round((cpuPercent * 10_000 * seconds) / count)
}

export function rounded(value: number): number {
  return Math.round(value * 1_000) / 1_000
}
