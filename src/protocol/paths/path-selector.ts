/*
 * Chooses the path from this process to one node: the direct link, or a detour through a third
 * node. This masks a partial network partition from all protocols above, as Nifty does (Alfatafta
 * et al., "Toward a Generic Fault Tolerance Technique for Partial Network Partitioning", OSDI
 * 2020).
 *
 * A timeout cannot tell a broken link from a slow or dead peer, so it only starts a comparison:
 *
 * 1. Search. While the link is stalled or missing, open trial connections through other nodes.
 * 2. Race. When the peer echoes a probe on a trial connection, the peer is alive. Open a direct
 *    trial, give it a head start, and probe the detour again. The detour is adopted only if it
 *    finishes first. A slow peer delays both paths, so it causes no detour.
 * 3. Return. Keep trying the direct path, and adopt it when it has echoed every probe in time for a
 *    hold-down period. That period doubles each time the link breaks again, which damps flapping.
 *
 * Both ends of a link run a selector. Each selector tracks the link's current path, whichever end
 * opened the link.
 */

import { backoffMs, stretchedMs } from '@ringset/base'

/** A ping or probe is overdue when it takes this much longer than the shortest round trip. */
export const overdueMs = 700
/** How long an ordinary connection attempt may take before the detour search starts. */
const missingMs = 500
/** The interval between trials is half the time since the search began, within these bounds. */
const searchMinMs = 250
const searchMaxMs = 4_000
/**
 * The minimum interval between trials after a refused connection. It is longer, because a refusal
 * usually means a crash and only rarely a firewall.
 */
const refusedSearchMs = 2_000
/** The timeout of a trial's handshakes and of each echo. A detour needs about five round trips. */
const trialTimeoutMs = 4_000
const headStartMs = 200
/**
 * The echoes that a detour needs to win the race. This takes more round trips, and more turns of
 * the peer's event loop, than a direct trial needs.
 */
const raceEchoes = 6
const returnProbeMs = 250
const returnRetryMs = 1_000
const holdDownMinMs = 5_000
const holdDownMaxMs = 160_000
/** After this time without a detour, the hold-down period resets to its minimum. */
const holdDownResetMs = 600_000

/**
 * The state of the path to a node. A link is `direct` while it makes progress, `stalled` if a ping
 * on it is overdue, or on a `detour`. Without an open link, the state is `unused` if none is
 * needed, `refused` if the port refuses connections, and otherwise `missing`.
 */
export type PathState = 'direct' | 'stalled' | 'detour' | 'missing' | 'refused' | 'unused'

/** A connection to the peer that carries only probes until it is adopted. */
export interface Trial {
  /** Sends another probe. The first one is sent as soon as the connection is open. */
  probe(): void
  /** Promotes this connection to be the link. */
  adopt(): void
  close(): void
}

/** Trial callbacks. They are never invoked synchronously from a call by the selector. */
export interface TrialEvents {
  onEcho(): void
  onClosed(): void
}

export interface PathPorts {
  nowMs(): number
  /** The larger of the two processes' `RecurringLag` values. */
  lagMs(): number
  /** The nodes that may forward a detour, best first: see `detourCandidates`. */
  candidates(): readonly string[]
  /** @param via the id of the forwarding node; empty for the direct path. */
  open(via: string, events: TrialEvents): Trial
}

interface Attempt {
  readonly via: string
  readonly trial: Trial
  echoes: number
  firstEchoAtMs: number
  /** The minimum round-trip time; 0 before the second echo. */
  roundTripMs: number
  probedAtMs: number
  isAnswered: boolean
}

/** Selects the path to one node. */
export class PathSelector {
  readonly #ports: PathPorts
  readonly #attempts = new Set<Attempt>()
  #phase: 'idle' | 'search' | 'return' = 'idle'
  #phaseAtMs = 0
  #nextTrialAtMs = 0
  /** The number of trials in this search. */
  #trials = 0
  /** The detour that races against the direct path. */
  #racer: Attempt | undefined
  /** The number of detours since the link was last stable for `holdDownResetMs`. */
  #detours = 0
  #detouredAtMs = 0

  constructor(ports: PathPorts) {
    this.#ports = ports
  }

  /** Whether `tick` has no work while the state stays `direct` or `unused`. */
  get isIdle(): boolean {
    return this.#phase === 'idle'
  }

  /** Whether the link takes a detour, and the direct path does not answer probes yet. */
  get isDirectPathBroken(): boolean {
    return this.#phase === 'return' && ![...this.#attempts].some(({ echoes }) => echoes > 0)
  }

  /** Advances the selector. Call it about ten times per second. */
  tick(state: PathState): void {
    const nowMs = this.#ports.nowMs()
    this.#follow(state, nowMs)
    for (const attempt of this.#attempts) this.#advance(attempt, nowMs)
    if (nowMs < this.#nextTrialAtMs) return
    if (this.#phase === 'search' && this.#racer === undefined) this.#search(state, nowMs)
    else if (this.#phase === 'return' && this.#attempts.size === 0) this.#open('')
  }

  /** Closes all trials. */
  stop(): void {
    for (const attempt of this.#attempts) this.#close(attempt)
  }

  #follow(state: PathState, nowMs: number): void {
    const isHealthy = state === 'direct' || state === 'unused'
    // Keep racing even if the link looks healthy, because a lossy link works intermittently. The
    // direct path wins the race only if its trial succeeds.
    if (state === 'direct' && this.#racer !== undefined) return
    const phase = isHealthy ? 'idle' : state === 'detour' ? 'return' : 'search'
    if (phase === this.#phase) return
    if (this.#phase === 'return') this.#detouredAtMs = nowMs
    if (phase === 'return') {
      this.#detours = nowMs - this.#detouredAtMs < holdDownResetMs ? this.#detours + 1 : 1
    }
    this.stop()
    this.#phase = phase
    this.#phaseAtMs = nowMs
    this.#trials = 0
    this.#nextTrialAtMs = nowMs + (state === 'stalled' ? 0 : this.#stretched(missingMs))
  }

  #search(state: PathState, nowMs: number): void {
    const candidates = this.#ports.candidates()
    this.#nextTrialAtMs = nowMs + searchMinMs
    if (candidates.length === 0) return
    const via = candidates[this.#trials++ % candidates.length]!
    if ([...this.#attempts].some(attempt => attempt.via === via)) return
    const leastMs = this.#stretched(state === 'refused' ? refusedSearchMs : searchMinMs)
    const agedMs = Math.min((nowMs - this.#phaseAtMs) / 2, searchMaxMs)
    this.#nextTrialAtMs = nowMs + Math.max(leastMs, agedMs)
    this.#open(via)
  }

  #open(via: string): void {
    const attempt: Attempt = {
      via,
      trial: this.#ports.open(via, {
        onEcho: () => this.#onEcho(attempt),
        onClosed: () => this.#close(attempt)
      }),
      echoes: 0,
      firstEchoAtMs: 0,
      roundTripMs: 0,
      probedAtMs: this.#ports.nowMs(),
      isAnswered: false
    }
    this.#attempts.add(attempt)
  }

  #advance(attempt: Attempt, nowMs: number): void {
    const isReturn = this.#phase === 'return'
    const waitedMs = nowMs - attempt.probedAtMs
    if (!attempt.isAnswered) {
      const isMeasured = isReturn && attempt.echoes > 1
      const timeoutMs = isMeasured ? attempt.roundTripMs + overdueMs : trialTimeoutMs
      if (waitedMs > this.#stretched(timeoutMs)) this.#close(attempt)
    } else if (isReturn) {
      if (waitedMs >= returnProbeMs) this.#probe(attempt, nowMs)
    } else if (nowMs - attempt.firstEchoAtMs >= this.#stretched(headStartMs)) {
      this.#probe(attempt, nowMs)
    }
  }

  #probe(attempt: Attempt, nowMs: number): void {
    attempt.isAnswered = false
    attempt.probedAtMs = nowMs
    attempt.trial.probe()
  }

  #onEcho(attempt: Attempt): void {
    if (!this.#attempts.has(attempt) || attempt.isAnswered) return
    const nowMs = this.#ports.nowMs()
    const tookMs = nowMs - attempt.probedAtMs
    attempt.isAnswered = true
    if (++attempt.echoes === 1) attempt.firstEchoAtMs = nowMs
    else attempt.roundTripMs = Math.min(attempt.roundTripMs || tookMs, tookMs)
    if (this.#phase === 'return') {
      const holdDownMs = backoffMs(this.#detours - 1, holdDownMinMs, holdDownMaxMs)
      if (nowMs - attempt.firstEchoAtMs >= holdDownMs) this.#adopt(attempt, nowMs)
    } else if (attempt.via === '') {
      // The direct path works, so stop searching. The stalled link either has a backlog, or will
      // time out and reconnect.
      this.stop()
      this.#nextTrialAtMs = Math.max(this.#nextTrialAtMs, nowMs + this.#stretched(overdueMs))
    } else if (this.#racer === undefined) {
      for (const other of this.#attempts) if (other !== attempt) this.#close(other)
      this.#racer = attempt
      this.#open('')
    } else if (attempt.echoes > raceEchoes) this.#adopt(attempt, nowMs)
    else this.#probe(attempt, nowMs)
  }

  #adopt(attempt: Attempt, nowMs: number): void {
    this.#attempts.delete(attempt)
    this.#racer = undefined
    this.stop()
    this.#nextTrialAtMs = nowMs + attempt.roundTripMs + returnRetryMs
    attempt.trial.adopt()
  }

  #close(attempt: Attempt): void {
    if (!this.#attempts.delete(attempt)) return
    attempt.trial.close()
    if (this.#phase === 'return') this.#nextTrialAtMs = this.#ports.nowMs() + returnRetryMs
    if (attempt !== this.#racer) return
    this.#racer = undefined
    this.stop()
  }

  #stretched(timeoutMs: number): number {
    return stretchedMs(timeoutMs, this.#ports.lagMs())
  }
}
