/* The parts of the status that the console's page shows unchanged, so they need no Node.js. */

/** A relay, as the gateways that respond see it. */
export interface RelayView {
  readonly id: string
  /** For clients. */
  readonly addresses: readonly string[]
  /** Ids of the gateways that it reaches, and of the others. */
  readonly linked: readonly string[]
  readonly unlinked: readonly string[]
  readonly connections: number
}

/** An instance that runs handlers, as the gateways that respond see it. */
export interface HandlerView {
  /** The name of the instance's logic client. */
  readonly instance: string
  readonly version: string
  readonly names: readonly string[]
  /**
   * The state of the instance. If it is `full`, `ejected` or `silent`, a gateway prefers the other
   * instances. An HTTP endpoint that fails its health check is `down`, and gets no requests.
   * A `recovering` instance gets requests again after an ejection, but none has succeeded yet.
   */
  readonly state: 'up' | 'draining' | 'full' | 'ejected' | 'recovering' | 'silent' | 'down'
  /** Why the instance is `down`; otherwise empty. */
  readonly problem: string
  /** The name of the instance's API key, and the tenant of that key. Each may be empty. */
  readonly key: string
  readonly tenant: string
  readonly sets: readonly string[]
  /** The ids of the gateways of `sets` that the instance reaches, and of those that it does not. */
  readonly linked: readonly string[]
  readonly unlinked: readonly string[]
  /** The handlers that have not returned, and how many may run at once; 0 if that is unknown. */
  readonly pending: number
  readonly concurrency: number
  /** The runs of the instance since its start. `failures` counts errors and missed deadlines. */
  readonly requests: number
  readonly failures: number
}

/** One version of one handler, with the requests of all gateways in the last 20 to 30 s. */
export interface HandlerStatsView {
  /** The name of the handler. Empty for all names that no instance has offered. */
  readonly name: string
  readonly tenant: string
  /** The version of the handler. Empty for the requests that no instance has got. */
  readonly version: string
  /** Whether the routing table has this version as the stable one. */
  readonly isStable: boolean
  /** Whether `app canary undo` has rejected this version. */
  readonly isRejected: boolean
  /** Whether this version gets the users whom no rule selects. */
  readonly isUsual: boolean
  readonly instances: number
  readonly perSecond: number
  /** The numbers of the requests, by the outcomes of docs/build/handlers.md. */
  readonly outcomes: Readonly<Record<string, number>>
  /**
   * Upper bounds of the latency percentiles, which are too high by a factor of at most two. They
   * are 0 without requests.
   */
  readonly p50Ms: number
  readonly p99Ms: number
}

/** A sink of events, over all sets that have a leader. */
export interface SinkView {
  readonly id: string
  /**
   * `held`: the cluster is not in production. `scanning`: an archive gets the messages from before
   * its first start.
   */
  readonly state: 'ok' | 'held' | 'paused' | 'failing' | 'behind' | 'scanning'
  /** Events that it lacks, and the age of the oldest one. */
  readonly waiting: number
  readonly lagMs: number
  /** Events that were deleted before it got them, since the last replay. */
  readonly missed: number
  /** Events that the receiver has refused for their content. */
  readonly setAside: number
  /** What the last check of the receiver has found; empty for nothing. */
  readonly warning: string
  /** Of a failed last attempt; otherwise empty. */
  readonly error: string
  /** The nodes that export to it. */
  readonly exporters: readonly string[]
}
