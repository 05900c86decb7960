import { assert } from '@ringset/base'
import type {
  RecoveredReplica,
  ReplicaStore,
  ReplicaWrite,
  RowPage,
  RowRange,
  SnapshotSource
} from '../../replica/store.ts'
import type { HardState, LogEntry, SnapshotMeta } from '../../types.ts'
import { ChunkWriter, readChunk } from '../rows/snapshot-chunk.ts'
import { emptyImage, type MemoryChange, type RaftGroupImage } from './memory-image.ts'

/** An operation that completes later: a write, or a read of a snapshot. */
interface Operation {
  readonly group: string
  /** Undefined for a read. */
  readonly change: MemoryChange | undefined
  readonly sync: boolean
  readonly done: () => void
}

/**
 * A simulated disk of one process, in memory: deterministic, without timers. The owner completes
 * operations one by one, in order, and may crash the process at any moment. It models LevelDB's
 * guarantees: writes reach the disk in order and atomically, and a crash may lose any unsynced
 * suffix.
 */
export class MemoryDisk {
  /** The durable state. */
  readonly #images: Map<string, RaftGroupImage>
  readonly #stores = new Map<string, MemoryGroupStore>()
  /** Completed writes that no later synced write has made durable. */
  #unsynced: Operation[] = []
  #queue: Operation[] = []
  #dead = false

  constructor(images: Map<string, RaftGroupImage> = new Map()) {
    this.#images = images
  }

  /** Number of operations waiting for `complete`. */
  get pending(): number {
    return this.#queue.length
  }

  /** Whether the next process would find all groups intact, and still be a member of each. */
  get sound(): boolean {
    for (const { quarantine, standing } of this.#images.values()) {
      if (quarantine !== undefined || standing?.member !== true) return false
    }
    return true
  }

  /** Returns the state in which a crash right now would leave a group. It must not be modified. */
  durable(groupId: string): RaftGroupImage | undefined {
    return this.#images.get(groupId)
  }

  group(groupId: string): ReplicaStore {
    const known = this.#stores.get(groupId)
    if (known !== undefined) return known
    let image = this.#images.get(groupId)
    if (image === undefined) {
      image = emptyImage()
      this.#images.set(groupId, image)
    }
    const store = new MemoryGroupStore(image.copy(), (change, sync, done) => {
      if (!this.#dead) this.#queue.push({ group: groupId, change, sync, done })
    })
    this.#stores.set(groupId, store)
    return store
  }

  /** Completes the oldest operation and runs its callback. Returns false if there is none. */
  complete(): boolean {
    const operation = this.#queue.shift()
    if (operation === undefined) return false
    if (operation.change !== undefined) {
      this.#unsynced.push(operation)
      if (operation.sync) this.#persist(this.#unsynced.splice(0))
    }
    operation.done()
    return true
  }

  /** Completes all operations, including those that callbacks queue. */
  completeAll(): void {
    while (this.complete()) {}
  }

  /**
   * Simulates a crash, after which no more callbacks run. Returns the disk for the next process:
   * all synced writes, and the first `keepUnsynced` of the later writes, completed or not.
   */
  crash(keepUnsynced: number): MemoryDisk {
    this.#dead = true
    const writes = [...this.#unsynced, ...this.#queue].filter(it => it.change !== undefined)
    this.#persist(writes.slice(0, keepUnsynced))
    this.#queue = []
    this.#unsynced = []
    return new MemoryDisk(this.#images)
  }

  /** The durable state, as in a backup. */
  copy(): MemoryDisk {
    return new MemoryDisk(new Map([...this.#images].map(([name, image]) => [name, image.copy()])))
  }

  /**
   * Like `crash`, but the database is lost; only term and vote of each group survive, so all groups
   * are in quarantine.
   */
  wipe(reason: string): MemoryDisk {
    this.crash(0)
    for (const [name, image] of this.#images) this.#images.set(name, image.wiped(reason))
    return new MemoryDisk(this.#images)
  }

  /**
   * Makes the newest log entries that are not yet applied unreadable: the affected groups are in
   * quarantine. Call it on the result of `crash`, before a process uses it.
   * @param lose returns how many of the given number of entries are lost.
   */
  damage(lose: (entries: number) => number, reason: string): void {
    for (const image of this.#images.values()) {
      const unapplied = image.lastIndex - image.applied
      const lost = Math.min(lose(unapplied), unapplied)
      if (lost <= 0) continue
      image.entries.length -= lost
      const { term, vote, commit } = image.hardState
      image.hardState = { term, vote, commit: Math.min(commit, image.lastIndex) }
      image.quarantine = reason
    }
  }

  #persist(operations: readonly Operation[]): void {
    for (const { group, change } of operations) change?.(this.#images.get(group)!)
  }
}

type Queue = (change: MemoryChange | undefined, sync: boolean, done: () => void) => void

/** The `ReplicaStore` of a `MemoryDisk`. */
class MemoryGroupStore implements ReplicaStore {
  readonly recovered: RecoveredReplica
  /** The state including all queued writes. Its rows are not read. */
  readonly #image: RaftGroupImage
  /** The state as of the last completed write. */
  readonly #written: RaftGroupImage
  readonly #queue: Queue

  constructor(image: RaftGroupImage, queue: Queue) {
    this.#image = image
    this.#written = image.copy()
    this.#queue = queue
    const { hardState, applied, membership, quarantine, standing } = image
    const commit = Math.max(hardState.commit, applied)
    this.recovered = {
      hardState: { ...hardState, commit },
      applied,
      membership,
      quarantine,
      standing
    }
  }

  firstIndex(): number {
    return this.#image.startIndex + 1
  }

  lastIndex(): number {
    return this.#image.startIndex + this.#image.entries.length
  }

  term(index: number): number | undefined {
    const { startIndex, startTerm, entries } = this.#image
    return index === startIndex ? startTerm : entries[index - startIndex - 1]?.term
  }

  entries(from: number, to: number, maxBytes: number): LogEntry[] {
    const { startIndex, entries } = this.#image
    const found: LogEntry[] = []
    let bytes = 0
    for (let at = Math.max(from - startIndex - 1, 0); at < to - startIndex - 1; at++) {
      const entry = entries[at]
      if (entry === undefined) break
      bytes += entry.data.length
      if (bytes > maxBytes && found.length > 0) break
      found.push(entry)
    }
    return found
  }

  getState(key: string): Buffer | undefined {
    return this.#written.rows.get(key)
  }

  isAbsent(key: string): boolean {
    return !this.#written.rows.has(key)
  }

  readStates(keys: readonly string[], done: (values: (Buffer | undefined)[]) => void): void {
    const values = keys.map(key => this.#written.rows.get(key))
    this.#queue(undefined, false, () => done(values))
  }

  prepareRows({ size }: ReadonlyMap<string, unknown>, done: () => void): boolean {
    // The threshold is low enough for the simulation to reach.
    const isLarge = size > 32
    if (isLarge) this.#queue(undefined, false, done)
    return isLarge
  }

  readRange(range: RowRange, done: (page: RowPage) => void): void {
    const page = pageOf(this.#written.rows, range)
    this.#queue(undefined, false, () => done(page))
  }

  write(write: ReplicaWrite, done: () => void): void {
    this.#change(image => image.write(write), write.sync, done)
  }

  /** Does nothing, because this store never has damaged data to salvage. */
  salvage(): undefined {}

  openSnapshot(): SnapshotSource {
    const { applied, membership, rows } = this.#written
    assert(applied === this.#image.applied, 'the rows of a snapshot are stored', { applied })
    const term = this.term(applied)
    assert(term !== undefined && membership !== undefined, 'the state of a snapshot is known')
    const meta = { index: applied, term, membership }
    return new MemorySnapshotSource(meta, [...rows], done => this.#queue(undefined, false, done))
  }

  beginInstall(meta: SnapshotMeta, snapshotId: number): number {
    const held = this.#image.heldChunks(meta, snapshotId)
    if (held !== undefined) return held
    this.#change(
      image => image.beginInstall(meta, snapshotId),
      false,
      () => {}
    )
    return 0
  }

  installChunk(chunk: number, data: Buffer, done: () => void = () => {}): void {
    const rows = readChunk(Buffer.from(data))
    this.#change(image => image.installChunk(chunk, rows), false, done)
  }

  dropInstall(): void {
    this.#change(
      image => {
        image.install = undefined
      },
      false,
      () => {}
    )
  }

  finishInstall(hardState: HardState, done: () => void): void {
    this.#change(image => image.finishInstall(hardState), true, done)
  }

  /** Changes `#image` now, and the other images when the write completes. */
  #change(change: MemoryChange, sync: boolean, done: () => void): void {
    change(this.#image)
    this.#queue(change, sync, () => {
      change(this.#written)
      done()
    })
  }
}

/** Returns as many rows of the range as fit, in key order, and at least one. */
export function pageOf(
  rows: ReadonlyMap<string, Buffer>,
  { after, before, maxBytes, probes }: RowRange
): RowPage {
  if (probes !== undefined) {
    const firsts = probes.flatMap(part => pageOf(rows, { ...part, maxBytes: 0 }).rows)
    return { rows: firsts.map(([key]) => [key, Buffer.alloc(0)]), more: false }
  }
  const page: [string, Buffer][] = []
  let bytes = 0
  const [toStart, toEnd] = [comparedWith(after), comparedWith(before)]
  const found: string[] = []
  for (const key of rows.keys()) if (toStart(key) > 0 && toEnd(key) < 0) found.push(key)
  for (const key of found.sort((a, b) => comparedWith(b)(a))) {
    const value = rows.get(key)!
    bytes += key.length + value.length
    if (page.length > 0 && bytes > maxBytes) return { rows: page, more: true }
    page.push([key, value])
  }
  return { rows: page, more: false }
}

/** Keys compare by their UTF-8 bytes. Returns the sign of a key's comparison with `bound`. */
function comparedWith(bound: string): (key: string) => number {
  // UTF-16 has another order only where both characters are in this range.
  if (!/[\ud800-\uffff]/.test(bound)) return key => (key < bound ? -1 : Number(key > bound))
  const bytes = Buffer.from(bound)
  return key => Buffer.compare(Buffer.from(key), bytes)
}

class MemorySnapshotSource implements SnapshotSource {
  readonly meta: SnapshotMeta
  readonly #rows: readonly (readonly [string, Buffer])[]
  readonly #later: (done: () => void) => void
  #at = 0
  #closed = false

  constructor(
    meta: SnapshotMeta,
    rows: readonly (readonly [string, Buffer])[],
    later: (done: () => void) => void
  ) {
    this.meta = meta
    this.#rows = rows
    this.#later = later
  }

  next(maxBytes: number, done: (chunk: { data: Buffer; last: boolean }) => void): void {
    const writer = new ChunkWriter(256)
    while (this.#at < this.#rows.length) {
      const [key, value] = this.#rows[this.#at]!
      const sizeBytes = Buffer.byteLength(key, 'utf8') + value.length
      if (writer.sizeBytes > 0 && writer.sizeBytes + sizeBytes > maxBytes) break
      writer.add(Buffer.from(key, 'utf8'), value)
      this.#at++
    }
    const last = this.#at === this.#rows.length
    this.#later(() => {
      if (!this.#closed) done({ data: writer.finish(), last })
    })
  }

  close(): void {
    this.#closed = true
  }
}
