/* The parts of the status that the console's page shows unchanged, so they need no Node.js. */

/** A relay, as the responsive gateways see it. */
export interface RelayView {
  readonly id: string
  /** The client-facing addresses. */
  readonly addresses: readonly string[]
  /** The ids of the gateways that the relay can and cannot reach. */
  readonly linked: readonly string[]
  readonly unlinked: readonly string[]
  readonly connections: number
}

/** An instance that runs handlers, as the responsive gateways see it. */
export interface HandlerView {
  /** The name of the instance's logic client. */
  readonly instance: string
  readonly version: string
  readonly names: readonly string[]
  /**
   * The instance's state. If it is `full`, `ejected` or `silent`, a gateway prefers the other
   * instances. An HTTP endpoint that fails its health check is `down`, and gets no requests. A
   * `recovering` instance gets requests again after an ejection, but none has succeeded yet.
   */
  readonly state: 'up' | 'draining' | 'full' | 'ejected' | 'recovering' | 'silent' | 'down'
  /** Why the instance is `down`; otherwise empty. */
  readonly problem: string
  /** The name of the instance's API key, and the tenant of that key. Each may be empty. */
  readonly key: string
  readonly tenant: string
  readonly sets: readonly string[]
  /** The ids of the gateways in `sets` that the instance can and cannot reach. */
  readonly linked: readonly string[]
  readonly unlinked: readonly string[]
  /** The number of handlers in flight, and the concurrency limit (0 if unknown). */
  readonly pending: number
  readonly concurrency: number
  /**
   * The number of requests that the instance has handled since it started. `failures` counts errors
   * and missed deadlines.
   */
  readonly requests: number
  readonly failures: number
}

/** One version of one handler, with the requests of all gateways in the last 20 to 30 s. */
export interface HandlerStatsView {
  /** The handler's name. Empty for all names that no instance has offered. */
  readonly name: string
  readonly tenant: string
  /** The handler's version. Empty for the requests that no instance has received. */
  readonly version: string
  /** Whether the routing table marks this version as stable. */
  readonly isStable: boolean
  /** Whether `app canary undo` has rejected this version. */
  readonly isRejected: boolean
  /** Whether this version serves the users who match no canary rule. */
  readonly isUsual: boolean
  readonly instances: number
  readonly perSecond: number
  /** Request counts by outcome, as defined in docs/build/handlers.md. */
  readonly outcomes: Readonly<Record<string, number>>
  /**
   * Upper bounds on the latency percentiles, at most twice the true values. Both are 0 if there
   * were no requests.
   */
  readonly p50Ms: number
  readonly p99Ms: number
}

/** An event sink, aggregated over all sets that have a leader. */
export interface SinkView {
  readonly id: string
  /**
   * `held` means that the cluster is not in production. `scanning` means that an archive is being
   * backfilled with messages from before its first start.
   */
  readonly state: 'ok' | 'held' | 'paused' | 'failing' | 'behind' | 'scanning'
  /** The number of undelivered events, and the age of the oldest. */
  readonly waiting: number
  readonly lagMs: number
  /** The number of events deleted before delivery since the last replay. */
  readonly missed: number
  /** Events that the receiver rejected because of their content. */
  readonly setAside: number
  /** The warning from the last receiver check; empty if none. */
  readonly warning: string
  /** The error of the last attempt; empty if it succeeded. */
  readonly error: string
  /** The nodes that export to this sink. */
  readonly exporters: readonly string[]
}
