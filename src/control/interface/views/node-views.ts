/** The parts of the cluster's status that describe one node or process. The console shares them. */

export interface TransferView {
  readonly id: string
  readonly node: string
  readonly state: string
  readonly connections: number
  readonly addresses: readonly string[]
  readonly sends: number
  readonly acks: number
  readonly pushes: number
  /** Set if the gateway is turning clients away because it cannot reach its set. */
  readonly isCutOff?: true
  /** Set if the gateway is running and should be serving, but the routing table marks it down. */
  readonly downInTable?: true
}

export interface LogicView {
  readonly id: string
  readonly node: string
  readonly state: string
  readonly requests: number
  /** Set if the logic is running and should be serving, but the routing table marks it down. */
  readonly downInTable?: true
}

/** Progress of the node's scrubber, which periodically verifies all database file checksums. */
export interface ScrubView {
  /** Progress of the current pass, 0 to 1. */
  readonly share: number
  /** End of the last full pass, in ms since 1970; 0 if none yet. */
  readonly finishedAtMs: number
  /** Number of damaged files since the data directory was created. */
  readonly damagedFiles: number
  /** Whether the last damaged file is still awaiting repair. */
  readonly repairPending: boolean
}

export interface NodeView {
  readonly id: string
  /** Failure domain. Empty if no responsive node knows it. */
  readonly zone: string
  /** Set if the node or its zone is drained. */
  readonly isDrained?: true
  /**
   * `starting`, `running`, `stopping`, `unreachable`, or `WRONG_NODE` when another process uses the
   * port.
   */
  readonly state: string
  readonly pid: number
  /** The node's software version; empty if it is not responding. */
  readonly version: string
  /** The highest feature level that the node supports; 0 while it does not respond. */
  readonly knownLevel: number
  readonly epoch: number
  readonly uptimeMs: number
  readonly rssBytes: number
  readonly cpuMicros: number
  readonly eventLoopP99Ms: number
  readonly roles: readonly string[]
  readonly controlAddress: string
  /** Null for a node that is not responding or does not scrub. */
  readonly scrub: ScrubView | null
  /** Disk utilization of the data directory, from 0 to 1, if known. */
  readonly diskShare?: number | undefined
}
