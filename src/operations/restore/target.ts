import type { ClusterControl } from '@ringset/control/interface'

/** The nodes whose data a restore replaces. Every method may be retried. */
export interface RestoreTarget {
  /** Names the target in the plan. */
  readonly place: string
  /** The data directory on each machine. */
  readonly root: string
  /** Throws if the restored cluster could not start here. Makes no changes. */
  check(): Promise<void>
  /** The names of the entries in the data directories. */
  list(): Promise<string[]>
  /** Returns a local directory with the nodes in `root/name`, copying them if necessary. */
  read(name: string): Promise<string>
  /** Copies the restored data to its machines, while the former cluster still serves. */
  upload(): Promise<void>
  stop(): Promise<void>
  /** Moves the former data to `root/replacedName`, and the restored data into its place. */
  swap(replacedName: string): Promise<void>
  /** Starts the nodes unless they are already running. */
  start(): Promise<void>
  /** Connects to the running nodes, former or restored. Undefined if none is known. */
  connect(): ClusterControl | undefined
}
