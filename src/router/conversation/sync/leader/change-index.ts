import { hashValue } from '@ringset/base/encoding'
import { isGroup, p2pSession } from '@ringset/protocol'
import type { Host } from '#conversation/host.ts'
import {
  changesKept,
  changesPerBlock,
  ownPrefix,
  type SessionChange
} from '#kernel/state/change-log.ts'

/** The maximum number of changes that a lookup visits, including hash collisions. */
const stepsMax = 16_384
/** Has the same length as `ownPrefix`, so the first uid starts at the same offset after either. */
const prefix = 'p2p/'
/** The newest changes, which a lookup reads by itself rather than wait for the index. */
const tailChanges = 16 * changesPerBlock
/** The maximum number of groups whose newest change is indexed. */
export const indexedGroupsMax = 131_072

/** A user's changed sessions. */
export interface UserChanges {
  /** All changes up to this index of the Raft log are included. */
  readonly index: number
  /**
   * The sessions that have changed; undefined if there are too many, or some of them are no longer
   * known.
   */
  readonly sessions: ReadonlySet<string> | undefined
  /** The user's groups that have new messages, possibly including groups that the user has left. */
  readonly groups: readonly string[]
}

type GroupSet = Pick<ReadonlySet<string>, 'size' | 'has'>

/**
 * Finds the changes of one user in the change log. The index exists only in the leader's memory. It
 * is built lazily, by the first lookup that has many changes to search. Later lookups add new
 * changes incrementally.
 */
export class ChangeIndex {
  readonly #host: Host
  readonly #capacity: number
  #chains: Chains | undefined
  /** The change count at the last lookup, and the log index of the newest change. */
  #newest = { count: 0, index: 0 }

  /** Starts without an index. @param changesMax the number of changes that the index holds. */
  constructor(host: Host, changesMax: number) {
    this.#host = host
    const blocks = Math.ceil(Math.min(changesMax, changesKept) / changesPerBlock)
    this.#capacity = Math.max(blocks, 2) * changesPerBlock
  }

  /**
   * Returns the user's sessions that changed after log index `since`. Yields once for each block
   * added to the index.
   * @param ofUser the user's groups, iterated only if some group has changed.
   * @param asSet the same groups as a set, used instead if there are fewer changes than groups.
   */
  *changesOf(
    uid: string,
    since: number,
    sessionsMax: number,
    ofUser: Iterable<string> = [],
    asSet?: GroupSet
  ): Generator<void, UserChanges> {
    if (this.#chains === undefined && since >= this.#newestIndex()) {
      const index = this.#host.replica.status().applied
      return { index, sessions: since > index ? undefined : new Set(), groups: [] }
    }
    let chains = this.#tailAfter(since) ?? this.#current()
    while (this.#addBlock(chains)) {
      yield
      chains = this.#current()
    }
    const index = this.#host.replica.status().applied
    const sessions = since > index ? undefined : chains.sessionsOf(uid, since, sessionsMax)
    const candidates = (asSet && chains.recentGroups(asSet, since)) ?? ofUser
    const groups = sessions && chains.changedGroups(candidates, since, sessionsMax - sessions.size)
    return { index, sessions: groups && sessions, groups: groups ?? [] }
  }

  /** Indexes only the changes after `since`, if they are few and the index lags far behind. */
  #tailAfter(since: number): Chains | undefined {
    const { env, machine, rows } = this.#host
    const count = machine.changes.count(rows)
    if (count - (this.#chains?.next ?? 0) <= 2 * tailChanges) return undefined
    const blocks: (readonly SessionChange[])[] = []
    let first = Math.ceil(count / changesPerBlock) * changesPerBlock
    do {
      if (blocks.length * changesPerBlock === tailChanges) return undefined
      first -= changesPerBlock
      blocks.unshift(machine.changes.block(rows, first))
    } while (blocks[0]![0]!.index > since)
    const capacity = (blocks.length + 1) * changesPerBlock
    const tail = new Chains(capacity, first, blocks[0]![0]!.index, env.random.id48() >>> 0)
    for (const block of blocks) tail.add(block)
    return tail
  }

  #newestIndex(): number {
    const { machine, rows } = this.#host
    const count = machine.changes.count(rows)
    if (count !== this.#newest.count) {
      this.#newest = { count, index: machine.changes.block(rows, count - 1).at(-1)!.index }
    }
    return this.#newest.index
  }

  /**
   * Returns the index, rebuilding it if the changes that it needs next were overwritten in the
   * change log.
   */
  #current(): Chains {
    const { env, machine, rows } = this.#host
    const blocks = Math.floor(machine.changes.count(rows) / changesPerBlock)
    const oldest = Math.max((blocks + 1) * changesPerBlock - this.#capacity, 0)
    if (this.#chains === undefined || this.#chains.next < oldest) {
      const floor = oldest === 0 ? 0 : machine.changes.block(rows, oldest)[0]!.index
      this.#chains = new Chains(this.#capacity, oldest, floor, env.random.id48() >>> 0)
    }
    return this.#chains
  }

  /** Adds the next block of the change log to the index. @returns true if further blocks follow. */
  #addBlock(chains: Chains): boolean {
    const { machine, rows } = this.#host
    const count = machine.changes.count(rows)
    if (chains.next < count) chains.add(machine.changes.block(rows, chains.next))
    return chains.next < count
  }
}

/**
 * A ring buffer of changes. Each change has two links, one per member. Links whose uids have the
 * same hash form a chain, newest first. The data is held in typed arrays and one string per block,
 * which keeps garbage collection cheap.
 */
class Chains {
  /** Number of the next change. */
  next: number
  readonly #capacity: number
  readonly #seed: number
  /** Changes at or below this log index may be missing, because they predate the ring. */
  readonly #floor: number
  // For each change, the index of its entry in the Raft log.
  readonly #indexes: Float64Array
  /** For each change, the end of its session id in the text of its block. */
  readonly #ends: Uint16Array
  /** For each block, its session ids, concatenated. */
  readonly #texts: string[] = []
  // For each link, the next older link of its chain, and its hash bucket. Both are stored plus one,
  // so that 0 means none.
  readonly #previous: Uint32Array
  readonly #buckets: Uint32Array
  // For each hash bucket, the newest link of its chain.
  readonly #heads: Uint32Array
  /** For each hash bucket, the log index of its newest change that was evicted from the ring. */
  readonly #floors: Float64Array
  /** Maps each group to the log index of its newest change, least recently changed first. */
  readonly #groups = new Map<string, number>()
  /** The newest and the oldest log index that `#groups` covers. */
  #groupsChanged = 0
  #groupsFloor = 0

  constructor(capacity: number, first: number, floor: number, seed: number) {
    this.next = first
    this.#capacity = capacity
    this.#floor = floor
    this.#seed = seed
    this.#indexes = new Float64Array(capacity)
    this.#ends = new Uint16Array(capacity)
    this.#previous = new Uint32Array(2 * capacity)
    this.#buckets = new Uint32Array(2 * capacity)
    this.#heads = new Uint32Array(2 * capacity)
    this.#floors = new Float64Array(2 * capacity)
  }

  /** Adds the block's changes, starting at change number `next`. */
  add(block: readonly SessionChange[]): void {
    const offset = this.next % changesPerBlock
    const start = (this.next % this.#capacity) - offset
    // Evict the whole block at once, because its text is about to be replaced.
    if (offset === 0) for (let i = 0; i < 2 * changesPerBlock; i++) this.#unlink(2 * start + i)
    this.#texts[start / changesPerBlock] = block.map(({ session }) => session).join('')
    for (let i = offset; i < block.length; i++) {
      const { index, session, members } = block[i]!
      const at = start + i
      this.#indexes[at] = index
      this.#ends[at] = this.#startOf(at) + session.length
      this.next++
      if (isGroup(session)) {
        this.#addGroup(session, index)
        continue
      }
      const slash = session.indexOf('/', prefix.length)
      if ((members & 1) !== 0) this.#link(2 * at, session, prefix.length, slash)
      if ((members & 2) !== 0) this.#link(2 * at + 1, session, slash + 1, session.length)
    }
  }

  #addGroup(session: string, index: number): void {
    this.#groups.delete(session)
    this.#groups.set(session, index)
    this.#groupsChanged = index
    if (this.#groups.size <= indexedGroupsMax) return
    const [oldest, oldestIndex] = this.#groups.entries().next().value!
    this.#groups.delete(oldest)
    this.#groupsFloor = oldestIndex
  }

  /**
   * Returns the groups that changed after `since`, by scanning the changes. Returns undefined if
   * there are more changes than groups.
   */
  recentGroups(groups: GroupSet, since: number): Set<string> | undefined {
    const found = new Set<string>()
    const oldest = this.next - Math.min(groups.size, this.#capacity - changesPerBlock)
    for (let change = this.next - 1; change >= oldest; change--) {
      const at = change % this.#capacity
      if (change < 0 || this.#indexes[at]! <= since) return found
      const session = this.#sessionAt(at)
      if (groups.has(session)) found.add(session)
    }
    return undefined
  }

  /**
   * Returns the groups that changed after `since`, by looking up each group. Returns undefined if
   * too many changed, or if the index no longer reaches back that far.
   */
  changedGroups(groups: Iterable<string>, since: number, groupsMax: number): string[] | undefined {
    const changed: string[] = []
    if (since >= this.#groupsChanged) return changed
    for (const session of groups) {
      const index = this.#groups.get(session)
      if (index === undefined && since < this.#groupsFloor) return undefined
      if (index !== undefined && index > since && changed.push(session) > groupsMax)
        return undefined
    }
    return changed
  }

  sessionsOf(uid: string, since: number, sessionsMax: number): Set<string> | undefined {
    const own = p2pSession(uid, uid)
    const slash = own.indexOf('/', prefix.length)
    const bucket = this.#bucketOf(own, prefix.length, slash)
    if (since < this.#floor || since < this.#floors[bucket]!) return undefined
    const asFirst = own.slice(0, slash + 1)
    const asSecond = own.slice(slash)
    const asOwn = ownPrefix + asFirst.slice(prefix.length)
    const sessions = new Set<string>()
    let link = this.#heads[bucket]! - 1
    for (let steps = 0; link >= 0 && this.#indexes[link >>> 1]! > since; steps++) {
      const session = this.#sessionAt(link >>> 1)
      const isOwn = link % 2 === 0 ? session.startsWith(asFirst) : session.endsWith(asSecond)
      if (isOwn) sessions.add(session)
      else if (session.startsWith(asOwn)) sessions.add(session.slice(asOwn.length))
      if (steps >= stepsMax || sessions.size > sessionsMax) return undefined
      link = this.#before(link, bucket)
    }
    return sessions
  }

  /** Returns the next older link in the chain, or -1 if there is none or it was evicted. */
  #before(link: number, bucket: number): number {
    const previous = this.#previous[link]! - 1
    if (previous < 0 || this.#buckets[previous] !== bucket + 1) return -1
    return this.#age(previous) > this.#age(link) ? previous : -1
  }

  #age(link: number): number {
    const links = 2 * this.#capacity
    return (2 * (this.next % this.#capacity) - 1 - link + links) % links
  }

  #link(link: number, session: string, from: number, to: number): void {
    const bucket = this.#bucketOf(session, from, to)
    this.#previous[link] = this.#heads[bucket]!
    this.#buckets[link] = bucket + 1
    this.#heads[bucket] = link + 1
  }

  #unlink(link: number): void {
    const bucket = this.#buckets[link]! - 1
    if (bucket < 0) return
    this.#buckets[link] = 0
    this.#floors[bucket] = this.#indexes[link >>> 1]!
    if (this.#heads[bucket] === link + 1) this.#heads[bucket] = 0
  }

  #startOf(at: number): number {
    return at % changesPerBlock === 0 ? 0 : this.#ends[at - 1]!
  }

  #sessionAt(at: number): string {
    return this.#texts[Math.floor(at / changesPerBlock)]!.slice(this.#startOf(at), this.#ends[at])
  }

  /** FNV-1a of one uid in a session id. The seed is secret, so users cannot choose collisions. */
  #bucketOf(session: string, from: number, to: number): number {
    let hash = this.#seed
    for (let i = from; i < to; i++) hash = Math.imul(hash ^ session.charCodeAt(i), 0x01000193)
    return hashValue(hash) % this.#heads.length
  }
}
