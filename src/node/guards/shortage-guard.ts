import type { Log } from '@ringset/base'
import type { Shortage } from '@ringset/control/interface'
import type { Congestion } from '@ringset/limits'
import type { WriteTimes } from '@ringset/raft/storage'
import type { CpuShares } from '../observe/cpu-meter.ts'

/** The measurements used to detect resource shortages on a node. */
export interface ResourceReading {
  readonly writes: WriteTimes
  /** See `RecurringLag`. */
  readonly lagMs: number
  readonly processor: CpuShares
  /** The congestion of the links to other nodes, by node id. */
  readonly congestions: ReadonlyMap<string, Congestion>
  /** Maps each node that is reached by a detour to the id of the forwarding node. */
  readonly detours: ReadonlyMap<string, string>
  readonly uptimeMs: number
}

/**
 * The threshold for a slow write. Healthy disks, including those of cloud providers, sync within a
 * few tens of milliseconds.
 */
export const slowWriteMs = 250
export const hungWriteMs = 5_000
export const starvedLagMs = 250
/** The fraction of time, or of scheduler periods, at which a process is considered CPU-starved. */
const starvedShare = 0.5
/** In a process younger than this, the metrics include the time spent loading code. */
const startMs = 45_000
/** A link faster than this delays packets only during a large transfer. */
const slowBytesPerSecond = 2_500_000

/** The resource shortages, each with its measurement. */
export function shortagesOf(reading: ResourceReading): Shortage[] {
  return [diskShortage, cpuShortage, linkShortages, brokenLinks].flatMap(find => find(reading))
}

function diskShortage({ writes, lagMs }: ResourceReading): Shortage[] {
  // Subtract the lag, because a starved process is also late to notice that a write completed.
  const isHung = writes.pendingMs - 2 * lagMs >= hungWriteMs
  if (!isHung && writes.recentMs - 2 * lagMs < slowWriteMs) return []
  const figure = isHung ? writes.pendingMs : writes.recentMs
  const text = isHung
    ? `has a stalled disk: a write has not finished after ${duration(figure)}`
    : `has a slow disk: a synced write takes ${duration(figure)}`
  return [{ resource: 'disk', peer: '', via: '', figure, text, isHung }]
}

function cpuShortage({ processor, lagMs, uptimeMs }: ResourceReading): Shortage[] {
  const { running, waiting, stolen, throttled } = processor
  const isShort = lagMs >= starvedLagMs || Math.max(waiting, stolen, throttled) >= starvedShare
  if (!isShort || uptimeMs < startMs) return []
  const [cause] = [
    throttled >= starvedShare / 2 &&
      `is throttled by its CPU quota in ${percent(throttled)} of the periods`,
    stolen >= starvedShare / 2 &&
      `is starved: the hypervisor steals ${percent(stolen)} of its machine's CPU time`,
    waiting > running && `is starved: it waits for a CPU ${percent(waiting)} of the time`,
    running >= starvedShare && `is busy: it runs ${percent(running)} of the time`
  ].filter(text => text !== false)
  const text = `${cause ?? 'stalls repeatedly'}, and responds up to ${duration(lagMs)} late`
  return [{ resource: 'processor', peer: '', via: '', figure: lagMs, text, isHung: false }]
}

function linkShortages({ congestions }: ResourceReading): Shortage[] {
  return [...congestions].flatMap(([peer, { bytesPerSecond, delayMs }]) => {
    if (bytesPerSecond >= slowBytesPerSecond) return []
    const rate = `${((8 * bytesPerSecond) / 1e6).toPrecision(2)} Mbit/s`
    const text = `has a slow link to ${peer}: throughput is ${rate}, and packets wait ${duration(delayMs)}`
    return [{ resource: 'link', peer, via: '', figure: bytesPerSecond, text, isHung: false }]
  })
}

function brokenLinks({ detours }: ResourceReading): Shortage[] {
  return [...detours].map(([peer, via]) => {
    const text = `has a broken link to ${peer}: traffic takes a detour through ${via}`
    return { resource: 'detour', peer, via, figure: 1, text, isHung: false }
  })
}

const percent = (share: number): string => `${Math.round(100 * share)} %`
const duration = (ms: number): string =>
  ms < 1_000 ? `${Math.round(ms)} ms` : `${(ms / 1_000).toFixed(1)} s`

/** Detects a node's resource shortages, and logs when each starts and ends. */
export class ShortageGuard {
  readonly #read: () => ResourceReading
  readonly #log: Log
  #logged = new Map<string, Shortage>()

  constructor(read: () => ResourceReading, log: Log) {
    this.#read = read
    this.#log = log
  }

  /** The current shortages. The node also calls it once a second. */
  check(): Shortage[] {
    const shortages = shortagesOf(this.#read())
    const present = new Map(shortages.map(it => [`${it.resource} ${it.peer} ${it.isHung}`, it]))
    for (const [key, { resource, peer, text, isHung }] of present) {
      if (this.#logged.has(key)) continue
      const facts = { resource, ...(peer !== '' && { peer }), text: `the node ${text}` }
      this.#log[isHung ? 'error' : 'warn']('shortage_began', facts)
    }
    for (const { resource, peer } of this.#logged.values()) {
      if (shortages.some(it => it.resource === resource && it.peer === peer)) continue
      this.#log.info('shortage_ended', { resource, ...(peer !== '' && { peer }) })
    }
    this.#logged = present
    return shortages
  }
}
