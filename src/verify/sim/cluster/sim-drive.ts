import type { Prng } from '@ringset/base'
import type { ReplicaApi } from '@ringset/raft'
import { MemoryDisk } from '@ringset/raft/storage'
import type { SimContext } from '../context.ts'

/** The process that writes to a drive. */
interface DriveOwner {
  readonly world: SimContext
  readonly index: number
  readonly alive: boolean
  readonly replicas: readonly { readonly api: ReplicaApi }[]
  after(delayMs: number, event: () => void): void
  note(what: string): void
}

/**
 * Writes the data of a process to its simulated disk, one batch at a time, with the speed and
 * faults of the world.
 */
export class SimDrive {
  disk = new MemoryDisk()
  /** Factor by which writes take longer than usual. */
  factor = 1
  /** Set to false to disable random disk stalls. */
  mayStall = true
  /** Whether the disk holds a stale copy that is not yet known to be repaired. */
  old = false
  /** If set, called instead of completing a batch. The process crashes. */
  fails: (() => void) | undefined
  readonly #process: DriveOwner
  readonly #random: Prng
  #stuck = false
  #busy = false

  constructor(process: DriveOwner, random: Prng) {
    this.#process = process
    this.#random = random
  }

  /** Starts the next batch if none is in progress. Later writes go into the batch after it. */
  go(): void {
    const batch = this.disk.pending
    if (this.#busy || this.#stuck || batch === 0) return
    this.#busy = true
    const process = this.#process
    const { world } = process
    const { diskMinMs, diskMeanMs, diskSpikes, diskSpikeMs } = world.swarm
    const spike = this.#random.float() < diskSpikes && this.mayStall ? diskSpikeMs : 0
    const meanMs = diskMinMs - diskMeanMs * Math.log(1 - this.#random.float())
    process.after((meanMs + spike) * this.factor, () => {
      this.#busy = false
      if (this.#stuck) return
      if (this.fails !== undefined) {
        this.fails()
        return
      }
      world.trace.event(world.kernel.nowMs(), 'disk', process.index, batch)
      for (let i = 0; i < batch; i++) this.disk.complete()
      this.go()
    })
  }

  /** Blocks all writes until `free` is called. */
  stick(): void {
    this.#stuck = true
  }

  free(): void {
    if (!this.#stuck) return
    this.#stuck = false
    this.go()
  }

  crash(keepUnsynced: number): void {
    this.#busy = false
    this.disk = this.disk.crash(keepUnsynced)
  }

  /** Whether other replicas can rely on this drive's data. A stale copy must be repaired first. */
  get sound(): boolean {
    const { alive, replicas } = this.#process
    const trusted = alive && replicas.every(({ api }) => !api.status().quarantined)
    return (!this.old || trusted) && this.disk.sound
  }

  // Changes to the data while the process is down

  /** Deletes the database. A marker file next to it reveals the loss. */
  wipe(): void {
    this.#process.note('wipe')
    this.disk = this.disk.wipe('wiped by the simulation')
  }

  /**
   * Makes the newest records of the logs unreadable.
   * @param lose given the number of entries, returns how many are lost.
   */
  damageLog(lose: (entries: number) => number): void {
    this.#process.note('logDamage')
    this.disk.damage(lose, 'damaged by the simulation')
  }

  /** Overwrites a row. */
  damageRow(group: string, key: string, value: Buffer): void {
    const store = this.disk.group(group)
    const rows = new Map([[key, value]])
    store.write({ rows, applied: store.recovered.applied, sync: true }, () => {})
    this.disk = this.disk.crash(1)
  }

  /** Replaces the data with an earlier copy. */
  restore(copy: MemoryDisk): void {
    this.#process.note('oldDisk')
    this.disk = copy
    this.old = true
  }

  /** Deletes everything. */
  replace(): void {
    this.#process.note('newDisk')
    this.disk = new MemoryDisk()
  }
}
