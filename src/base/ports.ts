/**
 * The interfaces through which I/O-free code uses its environment. The host provides real
 * implementations, and the simulator provides virtual ones.
 */

import type { Fault } from './error-codes/error-code-entry.ts'

export interface Clock {
  /** Monotonic milliseconds since an arbitrary start; fractions allowed. */
  nowMs(): number
  /**
   * Wall-clock milliseconds since 1970; may jump. Use it for display and log entries, never for
   * decisions between nodes.
   */
  wallMs(): number
}

export interface Random {
  /** Uniform in [0, 1). */
  float(): number
  /** Uniform integer in [0, bound). */
  below(bound: number): number
  /** A non-zero 48-bit id (boot ids, cluster ids). */
  id48(): number
}

export type LogFacts = Readonly<Record<string, unknown>>

/** Structured log: a fixed event name plus facts. */
export interface Log {
  debug(event: string, facts?: LogFacts): void
  info(event: string, facts?: LogFacts): void
  warn(event: string, facts?: LogFacts): void
  error(event: string, facts?: LogFacts): void
}

/** Returns a logger that adds the `common` facts to every line. */
export function logWith(log: Log, common: LogFacts): Log {
  return {
    debug: (event, facts) => log.debug(event, { ...common, ...facts }),
    info: (event, facts) => log.info(event, { ...common, ...facts }),
    warn: (event, facts) => log.warn(event, { ...common, ...facts }),
    error: (event, facts) => log.error(event, { ...common, ...facts })
  }
}

/** What a rate limit does to a request. */
export type LimitAction = 'delayed' | 'refused'

/** How reports describe a rate limit: see `LimitRule`. */
export interface LimitLabel {
  readonly name: string
  readonly counts: string
  readonly setting?: string
}

/** Counters and gauges by name (snake_case with unit suffix, e.g. `router_appends_total`). */
export interface Metrics {
  count(name: string, amount?: number): void
  gauge(name: string, value: number): void
  /** Records one sample of a distribution, such as a batch size or a duration. */
  observe(name: string, value: number): void
  /**
   * Records that a rate limit delayed or refused a request.
   * @param caller the caller's name, or empty if it must not appear in reports.
   */
  limited(limit: LimitLabel, caller: string, action: LimitAction): void
  /**
   * Records how a user's request has ended, for the health checks.
   * @param operation one of a fixed number of names, such as a route or a packet kind.
   * @param fault undefined if the request has succeeded.
   * @param caller the user or key that made the request, if it is known.
   */
  finished?(operation: string, fault: Fault | undefined, caller?: string): void
}

/** A server's instrumentation dependencies. */
export interface Instruments {
  readonly clock: Clock
  readonly log: Log
  readonly metrics: Metrics
}

export const silentLog: Log = { debug() {}, info() {}, warn() {}, error() {} }
export const noMetrics: Metrics = { count() {}, gauge() {}, observe() {}, limited() {} }
