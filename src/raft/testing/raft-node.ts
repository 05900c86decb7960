import type { Raft } from '../raft.ts'
import type { AppendAck, RaftConfig } from '../raft-api.ts'
import type { LogEntry, RaftMessage, ReplicaId } from '../types.ts'
import type { DiskWrite, MachineState, MemoryDisk } from './raft-disk.ts'

export interface WaitingWrite {
  readonly write: DiskWrite
  readonly ack: AppendAck | undefined
  readonly gated: readonly RaftMessage[]
  readonly done: (() => void) | undefined
}

interface ConfirmedRead {
  readonly token: number
  readonly index: number
}

/** One replica and its disk. The test drives the host's duties manually, step by step. */
export class Node {
  readonly id: ReplicaId
  readonly config: RaftConfig
  readonly disk: MemoryDisk
  /** Undefined while crashed. */
  raft: Raft | undefined
  quarantined = false
  /** Set while a snapshot installation is being written to disk. */
  installing = false
  life = 0
  waiting: WaitingWrite[] = []
  applyQueue: LogEntry[] = []
  rows: MachineState
  reads: ConfirmedRead[] = []
  droppedReads: number[] = []

  constructor(config: RaftConfig, disk: MemoryDisk) {
    this.id = config.id
    this.config = config
    this.disk = disk
    this.rows = disk.rows
  }

  get core(): Raft {
    if (this.raft === undefined) throw new Error(`replica ${this.id} is down`)
    return this.raft
  }
}
