import { hashValue } from '#base/text-hash.ts'
import { isGroup, p2pSession } from '#protocol/session.ts'
import {
  changesKept,
  changesPerBlock,
  ownPrefix,
  type SessionChange
} from '../../state/change-log.ts'
import type { RouterParts } from '../admission.ts'

/** A look-up gives up after this many changes of the user and of others with the same hash. */
const stepsMax = 16_384
/**
 * This prefix has the length of `ownPrefix`, so the first uid begins at the same place after both.
 */
const prefix = 'p2p/'
/** Number of groups whose newest change is known. */
export const indexedGroupsMax = 131_072

/** The sessions of a user that have changed. */
export interface UserChanges {
  /** All changes up to this index of the Raft log are included. */
  readonly index: number
  /**
   * The sessions that have changed; undefined if there are too many, or some of them are no longer
   * known.
   */
  readonly sessions: ReadonlySet<string> | undefined
  /** The groups of the user that have new messages. The user may have left them. */
  readonly groups: readonly string[]
}

type GroupSet = Pick<ReadonlySet<string>, 'size' | 'has'>

/**
 * Finds the changes of one user in the change log. The index exists only in the leader's memory. It
 * is built by the first look-up that has changes after its position. Each later one adds the
 * changes since.
 */
export class ChangeIndex {
  readonly #parts: RouterParts
  readonly #capacity: number
  #chains: Chains | undefined
  /** The number of changes at the last look-up, and the log index of the newest one. */
  #newest = { count: 0, index: 0 }

  /** Starts without an index. @param changesMax the number of changes that the index holds. */
  constructor(parts: RouterParts, changesMax: number) {
    this.#parts = parts
    const blocks = Math.ceil(Math.min(changesMax, changesKept) / changesPerBlock)
    this.#capacity = Math.max(blocks, 2) * changesPerBlock
  }

  onLeadership(): void {
    this.#chains = undefined
    this.#newest = { count: 0, index: 0 }
  }

  /**
   * The sessions of a user that entries after the log index `since` have changed. The generator
   * takes one step for each block that it adds to the index.
   * @param ofUser the user's groups; read only if any group has changed.
   * @param asSet the same groups. It is used instead if the set has had fewer changes than its
   * size.
   */
  *changesOf(
    uid: string,
    since: number,
    sessionsMax: number,
    ofUser: Iterable<string> = [],
    asSet?: GroupSet
  ): Generator<void, UserChanges> {
    if (this.#chains === undefined && since >= this.#newestIndex()) {
      const index = this.#parts.replica.status().applied
      return { index, sessions: since > index ? undefined : new Set(), groups: [] }
    }
    let chains = this.#current()
    while (this.#addBlock(chains)) {
      yield
      chains = this.#current()
    }
    const index = this.#parts.replica.status().applied
    const sessions = since > index ? undefined : chains.sessionsOf(uid, since, sessionsMax)
    const candidates = (asSet && chains.recentGroups(asSet, since)) ?? ofUser
    const groups = sessions && chains.changedGroups(candidates, since, sessionsMax - sessions.size)
    return { index, sessions: groups && sessions, groups: groups ?? [] }
  }

  #newestIndex(): number {
    const { machine, rows } = this.#parts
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
    const { env, machine, rows } = this.#parts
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
    const { machine, rows } = this.#parts
    const count = machine.changes.count(rows)
    if (chains.next < count) chains.add(machine.changes.block(rows, chains.next))
    return chains.next < count
  }
}

/**
 * A ring of changes with two links each, one per member. The links of the users with one hash form
 * a chain, newest first. Everything is in typed arrays and one string per block, so the garbage
 * collector has little to visit.
 */
class Chains {
  /** Number of the next change. */
  next: number
  readonly #capacity: number
  readonly #seed: number
  /** Changes up to this log index may be from before the first one in the ring. */
  readonly #floor: number
  // For each change, the index of its entry in the Raft log.
  readonly #indexes: Float64Array
  /** For each change, the end of its session id in the text of its block. */
  readonly #ends: Uint16Array
  /** For each block, its session ids, concatenated. */
  readonly #texts: string[] = []
  // For each link, the next older link of its chain, and its hash bucket. Both are stored plus one,
  // so that 0 is none.
  readonly #previous: Uint32Array
  readonly #buckets: Uint32Array
  // For each hash bucket, the newest link of its chain.
  readonly #heads: Uint32Array
  /** For each hash bucket, the log index of its newest change that has left the ring. */
  readonly #floors: Float64Array
  /** Group → log index of its newest change, the oldest first. */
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

  /** Adds the changes of the block with change `next`, from that one on. */
  add(block: readonly SessionChange[]): void {
    const offset = this.next % changesPerBlock
    const start = (this.next % this.#capacity) - offset
    // A block leaves the ring as a whole, because its text is replaced.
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
   * Which of these groups have changed after `since`, found by a walk through the changes. The
   * result is undefined if there are more changes than groups.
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
   * Which of these groups have changed after `since`, found by a look-up of each. The result is
   * undefined if there are too many, or if that is no longer known.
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

  /** The next older link of the chain; -1 if there is none, or if it has left the ring. */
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
