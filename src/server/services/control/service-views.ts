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
  /** The name of its logic client. */
  readonly instance: string
  readonly version: string
  readonly names: readonly string[]
  readonly state: 'up' | 'draining'
  /** The name of its API key, and the tenant of that key. Each may be empty. */
  readonly key: string
  readonly tenant: string
  readonly sets: readonly string[]
  /** Ids of the gateways of these sets that it reaches, and of the others. */
  readonly linked: readonly string[]
  readonly unlinked: readonly string[]
  readonly pending: number
  /** Since it has connected to each gateway. `failures`: errors and missed deadlines. */
  readonly requests: number
  readonly failures: number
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
