import { RingsetError } from '@ringset/base'
import type { ReplicaApi, ReplicaStore, SnapshotMeta, SnapshotSource } from '@ringset/raft'
import type { OutputGate } from './output-gate.ts'
import { withWholeLog } from './whole-log.ts'

export interface ExportedRaftGroup {
  readonly replica: ReplicaApi
  /** Undefined for the arbiter group, which needs no gate because its snapshot is taken last. */
  readonly gate: OutputGate | undefined
  /** The router's local store. A recovery reads it whether or not the router is the leader. */
  readonly localStore?: ReplicaStore | undefined
  /** Signals that the replica has work to do. */
  wake(): void
}

interface Chunk {
  readonly data: Buffer
  readonly last: boolean
}

const chunkBytes = 512 * 1024
/** The idle timeout for a snapshot. An open snapshot pins old database files. */
const snapshotIdleMs = 60_000

const interrupted = (why: string): RingsetError => new RingsetError('BACKUP_INTERRUPTED', why)

/** The snapshot of one group for a backup, on its leader. Closing it cancels all waits. */
export class SnapshotExport {
  readonly #group: ExportedRaftGroup
  readonly #onClosed: () => void
  readonly #idle = setTimeout(() => this.close(), snapshotIdleMs).unref()
  readonly #waiting = new Set<(error: RingsetError) => void>()
  #source: SnapshotSource | undefined
  #endHold: (() => boolean) | undefined
  #term = 0
  /** Whether the replica was outvoted when it took the snapshot, and no better one could lead. */
  #wasOutvoted = false
  /** The last chunk read. It is kept so that its request can be retried. */
  #newest: { readonly number: number; readonly chunk: Promise<Chunk> } | undefined
  #reading = false
  #closed = false

  constructor(group: ExportedRaftGroup, onClosed: () => void) {
    this.#group = group
    this.#onClosed = onClosed
  }

  /** Throws NOT_LEADER, BACKUP_INTERRUPTED. */
  async open(): Promise<SnapshotMeta> {
    const { replica, gate, localStore } = this.#group
    this.#term = replica.term()
    if (localStore === undefined) await this.#confirmLeadership()
    this.#endHold = gate?.hold()
    if (gate !== undefined && this.#endHold === undefined) {
      throw interrupted('another backup is starting')
    }
    await this.#wait<void>(done =>
      replica.openSnapshot(source => {
        if (this.#closed) source?.close()
        else this.#source = source && localStore ? withWholeLog(source, localStore) : source
        done()
      }, localStore !== undefined)
    )
    if (this.#source === undefined) throw new RingsetError('NOT_LEADER')
    this.#wasOutvoted = replica.comparison().isOutvoted
    return this.#source.meta
  }

  /**
   * Called once all groups have taken their snapshots. Throws NOT_LEADER or BACKUP_INTERRUPTED if
   * the group may have sent something to another group since its own snapshot.
   */
  async confirm(): Promise<void> {
    if (this.#endHold?.() === false) throw interrupted('timed out taking snapshots of the sets')
    await this.#confirmLeadership()
  }

  /**
   * Throws USAGE, BACKUP_INTERRUPTED.
   * @param number the chunk number. Chunks must be read in order, starting at 0.
   */
  read(number: number): Promise<Chunk> {
    const source = this.#source
    this.#idle.refresh()
    const { replica, localStore } = this.#group
    if (localStore === undefined && !this.#wasOutvoted && replica.comparison().isOutvoted) {
      throw interrupted('a majority of the replicas contradicts this one')
    }
    if (this.#newest?.number === number) return this.#newest.chunk
    if (source === undefined || this.#reading || number !== (this.#newest?.number ?? -1) + 1) {
      throw new RingsetError('USAGE', 'chunks must be read one at a time, in order')
    }
    this.#reading = true
    const chunk = this.#wait<Chunk>(done =>
      source.next(chunkBytes, read => {
        this.#reading = false
        done(read)
      })
    )
    this.#newest = { number, chunk }
    return chunk
  }

  close(): void {
    if (this.#closed) return
    this.#closed = true
    clearTimeout(this.#idle)
    this.#endHold?.()
    this.#source?.close()
    for (const reject of this.#waiting) reject(interrupted('the snapshot was closed'))
    this.#onClosed()
  }

  async #confirmLeadership(): Promise<void> {
    const { replica } = this.#group
    const confirmed = await this.#wait<boolean>(done => {
      if (replica.read(done) !== undefined) done(false)
    })
    if (!confirmed || replica.term() !== this.#term) throw new RingsetError('NOT_LEADER')
  }

  #wait<T>(start: (done: (value: T) => void) => void): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#waiting.add(reject)
      start(value => {
        this.#waiting.delete(reject)
        resolve(value)
      })
      this.#group.wake()
    })
  }
}
