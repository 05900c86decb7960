import { AdaptiveWindow, Baseline, type WindowRule } from './adaptive-window.ts'

/** Bounds of the window. The upper bound is above the limit of each transfer. */
export const windowBytesMin = 8 * 1024
/**
 * Maximum in-flight window per transfer, on a fast link. At the limit: the transfer waits for a
 * response.
 */
export const windowBytesMax = 16 * 1024 * 1024
/** `decrease` is a placeholder: `#adapt` computes each factor from the measured delay. */
const linkRule: WindowRule = {
  first: 32 * 1024,
  min: windowBytesMin,
  max: windowBytesMax,
  increase: 1,
  decrease: 1,
  roundsToAdopt: 8
}
/** Queueing delays: the window grows below `low`, and above `high` it is cut to fit `target`. */
const delaysMs = { low: 100, target: 200, high: 300 }
/** A probe is sent after this many bytes, or an eighth of the window if that is more. */
const probeEveryBytes = 16 * 1024
/** A probe counts as lost after this time. A full queue may have dropped it or its response. */
const probeLostMs = 30_000
/** The time constant of the moving average of sent bytes. */
const recentMs = 1_000
/** After `congestedProbes` consecutive delayed probes, a link is congested for `congestedMs`. */
const congestedProbes = 8
const congestedMs = 30_000

/** A link's traffic statistics while it was congested. */
export interface Congestion {
  readonly bytesPerSecond: number
  /** The mean time that packets waited behind other data. */
  readonly delayMs: number
}

/** A run of consecutive delayed probes. */
interface Episode {
  readonly fromMs: number
  readonly fromBytes: number
  probes: number
  delayMs: number
  lagMs: number
}

/**
 * Congestion control for bulk data, such as snapshots, on one link between nodes. It limits the
 * bytes that each transfer has in flight, so that heartbeats and requests wait only briefly behind
 * them.
 *
 * A probe follows the data on the same connection. The excess of its round trip over the shortest
 * one is the queueing delay, as in LEDBAT (RFC 6817). The window shrinks when that delay is high.
 * It grows only while it is in use, because light traffic says nothing about the capacity (RFC
 * 7661).
 */
export class LinkWindow {
  readonly #window = new AdaptiveWindow(linkRule)
  /**
   * The shortest round trip. It never expires, because a long transfer would otherwise make its own
   * queueing delay the baseline.
   */
  readonly #baseline = new Baseline(Infinity)
  /** The last probe. `sentBytes` counts all data sent on the link before the probe. */
  #probe = { atMs: 0, sentBytes: Number.NEGATIVE_INFINITY, isAnswered: true }
  #answered: { readonly atMs: number; readonly sentBytes: number } | undefined
  #recentBytes = 0
  #lastDelayMs = 0
  #queue = { delayMs: 0, untilMs: 0 }
  #episode: Episode | undefined
  #congestion: (Congestion & { readonly atMs: number }) | undefined

  /** The size of the window. A transfer may exceed it with one item that cannot be divided. */
  get bytes(): number {
    return Math.floor(this.#window.size)
  }

  /**
   * Whether the caller must send a probe now. The first probe should precede all large packets.
   * @param sentBytes the total number of bytes queued on the link so far.
   */
  takeProbe(sentBytes: number, nowMs: () => number): boolean {
    const probe = this.#probe
    if (sentBytes - probe.sentBytes < Math.max(probeEveryBytes, this.bytes / 8)) return false
    if (!probe.isAnswered && nowMs() - probe.atMs < probeLostMs) return false
    this.#probe = { atMs: nowMs(), sentBytes, isAnswered: false }
    return true
  }

  /**
   * Records the response to the probe.
   * @param lagMs the part of a round trip that the two processes may have spent waiting for a CPU.
   *   Smaller chunks would not shorten it.
   */
  answered(sentBytes: number, nowMs: number, lagMs: number): void {
    const probe = this.#probe
    if (probe.isAnswered) return
    probe.isAnswered = true
    const before = this.#answered ?? { atMs: nowMs, sentBytes: probe.sentBytes }
    this.#answered = { atMs: nowMs, sentBytes }
    this.#recentBytes *= Math.exp((before.atMs - nowMs) / recentMs)
    const recentShare = recentMs / Math.max(nowMs - before.atMs, recentMs)
    this.#recentBytes += recentShare * (sentBytes - before.sentBytes)
    const roundTripMs = nowMs - probe.atMs
    this.#baseline.add(roundTripMs, nowMs)
    const delayMs = roundTripMs - this.#baseline.latencyMs - lagMs
    this.#adapt(delayMs, roundTripMs)
    this.#record(delayMs, lagMs, nowMs)
    // Take the smaller of the last two delays, so that one stall of a process is ignored.
    const repeatedMs = Math.round(Math.min(delayMs, this.#lastDelayMs))
    this.#lastDelayMs = delayMs
    if (repeatedMs < Math.max(delaysMs.low / 2, this.queueMs(nowMs) / 2)) return
    this.#queue = {
      delayMs: Math.max(repeatedMs, this.queueMs(nowMs)),
      untilMs: nowMs + congestedMs
    }
  }

  /**
   * The longest time that packets have recently waited behind other data, or 0. An indivisible
   * item, such as a log entry, delays heartbeats regardless of the window size.
   */
  queueMs(nowMs: number): number {
    return nowMs < this.#queue.untilMs ? this.#queue.delayMs : 0
  }

  /** Returns the link's congestion statistics, or undefined if it was not congested recently. */
  congestion(nowMs: number): Congestion | undefined {
    const last = this.#congestion
    return last !== undefined && nowMs - last.atMs < congestedMs ? last : undefined
  }

  #adapt(delayMs: number, roundTripMs: number): void {
    const window = this.#window
    if (delayMs <= delaysMs.high) {
      window.succeeded(delayMs < delaysMs.low && this.#recentBytes >= window.size / 2)
    } else if (
      window.congested(Math.min(window.size, this.#recentBytes), delaysMs.target / delayMs)
    ) {
      // Even the smallest window has not reduced the delay, so the path itself has become slower.
      this.#baseline.replace(roundTripMs)
    }
  }

  #record(delayMs: number, lagMs: number, atMs: number): void {
    if (delayMs < delaysMs.low / 2) {
      this.#episode = undefined
      return
    }
    const { sentBytes } = this.#probe
    const next = { fromMs: atMs, fromBytes: sentBytes, probes: 0, delayMs: 0, lagMs: 0 }
    const episode = this.#episode
    this.#episode ??= next
    if (episode === undefined) return
    episode.delayMs += delayMs
    episode.lagMs += lagMs
    if (++episode.probes < congestedProbes) return
    this.#episode = next
    // If a transfer pauses between its chunks, the link was busy only while the probes waited.
    // That includes the lag, which is only an upper bound of their wait for a CPU.
    const busyMs = Math.min(atMs - episode.fromMs, episode.delayMs + episode.lagMs)
    const bytesPerSecond = (1_000 * (sentBytes - episode.fromBytes)) / busyMs
    this.#congestion = { atMs, bytesPerSecond, delayMs: episode.delayMs / episode.probes }
  }
}
