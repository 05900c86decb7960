import { pause } from '@ringset/base/async'
import { counterOf, runTimesOf, threadsOf } from '@ringset/control/machine'
import type { Job } from './operation.ts'
import type { World } from './world.ts'

export interface Cost {
  readonly units: number
  /** Of all threads of all nodes. It includes what they do when they are idle. */
  readonly cpuMs: number
  readonly wallMs: number
  /** The anonymous resident memory of the largest node, and how much it has grown. */
  readonly peakMiB: number
  readonly addedMiB: number
  /** The longest wait of another user, who sends ten messages per second. */
  readonly waitMs: number
}

const probeEveryMs = 100
/** A node that uses less of a core than this has finished its background work. */
const calmShare = 0.15
const calmAfterMs = 5_000

const pidsOf = (world: World): number[] => world.cluster.processes().map(({ pid }) => pid)

function cpuMsOf(pids: readonly number[]): number {
  const threads = pids.flatMap(threadsOf)
  return threads.reduce((sum, thread) => sum + (runTimesOf(thread)?.ranNs ?? 0), 0) / 1e6
}

function memoryMiBOf(pids: readonly number[]): number {
  return Math.max(...pids.map(pid => counterOf(pid, 'status', 'RssAnon') ?? 0)) / 1_024
}

/** Waits for the work that a preparation has left behind, such as compactions. */
export async function calmDown(world: World): Promise<void> {
  const pids = pidsOf(world)
  for (let waitedMs = 0; waitedMs < calmAfterMs; waitedMs += probeEveryMs) {
    const beforeMs = cpuMsOf(pids)
    await pause(probeEveryMs)
    if (cpuMsOf(pids) - beforeMs < calmShare * probeEveryMs * pids.length) return
  }
}

export async function measure(
  world: World,
  job: Job,
  bystander: string | false = 'bystander'
): Promise<Cost> {
  const pids = pidsOf(world)
  const startMiB = memoryMiBOf(pids)
  let peakMiB = startMiB
  const waits: Promise<number>[] = []
  const timer = setInterval(() => {
    peakMiB = Math.max(peakMiB, memoryMiBOf(pids))
    if (bystander === false) return
    const sentMs = performance.now()
    const sent = world.logic.append({ uid: bystander, to: 'friend', body: 'still there?' })
    waits.push(sent.then(() => performance.now() - sentMs).catch(() => Number.POSITIVE_INFINITY))
  }, probeEveryMs)
  const startCpuMs = cpuMsOf(pids)
  const startMs = performance.now()
  const units = await job().finally(() => clearInterval(timer))
  const wallMs = performance.now() - startMs
  const cpuMs = cpuMsOf(pids) - startCpuMs
  peakMiB = Math.max(peakMiB, memoryMiBOf(pids))
  const waitMs = Math.max(0, ...(await Promise.all(waits)))
  return { units, cpuMs, wallMs, peakMiB, addedMiB: peakMiB - startMiB, waitMs }
}
