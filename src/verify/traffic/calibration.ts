import { pause, waitUntil } from '@ringset/base/async'
import { busyShareBetween, readMachineCpu } from '@ringset/control/machine'
import type { Workload } from './workload.ts'

/** The load measured at one rate. */
export interface Strain {
  /** Share of the time in which the CPUs of this machine were in use, 0 to 1. */
  readonly busyShare: number
  /** Median wait for an acknowledgement. It also shows the load of other machines. */
  readonly ackMs: number
}

/** A range of rates, in messages per second. */
export interface RateRange {
  readonly least: number
  readonly most: number
}

/** The maximum CPU usage. A restarting process needs a whole core: half of a small machine. */
const busyShareMax = 0.5
/**
 * Waits below this count as prompt, since they vary by over `slowerTimes` even without queueing.
 */
const promptMs = 50
const slowerTimes = 3
const stepMs = 1_000
const leastShare = 1 / 8

/**
 * Finds the highest rate that leaves headroom for a recovery. It begins with the lowest rate and
 * doubles it, so that it does not overload a cluster with real users.
 */
export async function chooseRate(
  { least, most }: RateRange,
  measure: (rate: number) => Promise<Strain>
): Promise<number> {
  if (most <= least) return most
  // New processes are still warming up, so ignore CPU usage for now.
  const usualMs = (await measure(least)).ackMs
  let rate = least
  while (rate < most) {
    const next = Math.min(2 * rate, most)
    const { busyShare, ackMs } = await measure(next)
    if (busyShare > busyShareMax || ackMs > Math.max(promptMs, slowerTimes * usualMs)) break
    rate = next
  }
  return rate
}

/**
 * Halves the load, down to an eighth, until there is enough CPU headroom for a recovery. Returns
 * the resulting fraction.
 */
export async function chooseShare(measure: (share: number) => Promise<Strain>): Promise<number> {
  // New processes are still warming up, so try the full load twice.
  for (const share of [1, 1, 1 / 2, 1 / 4]) {
    if ((await measure(share)).busyShare <= busyShareMax) return share
  }
  return leastShare
}

/** Chooses the rate of a workload that has started. */
export async function calibrate(workload: Workload, range: RateRange): Promise<void> {
  workload.rate = await chooseRate(range, rate => strainAt(workload, rate))
}

/** Runs an already started workload at this rate for one second. */
export async function strainAt(workload: Workload, rate: number): Promise<Strain> {
  workload.rate = rate
  const first = workload.sent
  const busyShare = await busyShareOver(stepMs)
  const nowMs = performance.now()
  const samples = workload.samples().slice(first)
  const waitsMs = Float64Array.from(samples, ({ ackedMs, dueMs }) => (ackedMs || nowMs) - dueMs)
  return { busyShare, ackMs: waitsMs.sort()[waitsMs.length >> 1] ?? stepMs }
}

/** Waits until the CPUs have room for a recovery, for two seconds at most. */
export async function waitForSpareCpu(signal: AbortSignal): Promise<void> {
  const hasRoom = async () => (await busyShareOver(stepMs / 2)) <= busyShareMax
  await waitUntil(hasRoom, { timeoutMs: 1.5 * stepMs, intervalMs: 0, signal })
}

/** Measures this machine's CPU utilization over the next `ms`. */
export async function busyShareOver(ms: number): Promise<number> {
  const before = readMachineCpu()
  await pause(ms)
  return busyShareBetween(before, readMachineCpu()) ?? 0
}
