import { getOrInsert } from '@ringset/base/collections'
import { crc32, crc32OfString } from '@ringset/base/encoding'
import {
  type Attempt,
  jointVote,
  type RaftStatus,
  type Rows,
  type StateMachine
} from '@ringset/raft'
import { pinnedSlots, type TableView } from '@ringset/routing-table'

/**
 * How many ticks a leader may lack a majority. A membership change may leave a leader without a
 * majority until its next tick. The process and the replica have different ticks.
 */
const isolatedTicksMax = 8

/** An invariant was violated. The first violation ends the run. */
export class SimFailure extends Error {
  readonly check: string

  constructor(check: string, text: string) {
    super(text)
    this.name = 'SimFailure'
    this.check = check
  }
}

/** Observations of a replica since its process started. */
interface ReplicaMarks {
  term: number
  commit: number
  applied: number
  /**
   * The tick at which this leader lost contact with a majority; 0 if it has contact or is not the
   * leader.
   */
  isolatedTick: number
}

/** Observations of a process since its start. */
export class ProcessObservations {
  readonly replicas = new Map<string, ReplicaMarks>()
  epoch = 0
  ticks = 0

  of(group: string): ReplicaMarks {
    return getOrInsert(this.replicas, group, () => ({
      term: 0,
      commit: 0,
      applied: 0,
      isolatedTick: 0
    }))
  }
}

/** A log entry as it was first applied by any replica. */
interface AppliedEntry {
  readonly index: number
  readonly data: number
  readonly effect: number
  readonly by: string
  /** The applying replica's term. The entry was committed in this term or earlier. */
  readonly term: number
}

/** Invariants that must always hold, under any faults. */
export class Invariants {
  readonly #leaders = new Map<string, string>()
  readonly #votes = new Map<string, number>()
  readonly #applied = new Map<string, Map<number, AppliedEntry>>()
  /** Group → entries in the order of their first application. */
  readonly #order = new Map<string, AppliedEntry[]>()
  readonly #tables = new Map<number, { hash: number; by: string }>()
  /** Number of comparisons so far. */
  judged = 0
  /** Whether any group may reuse its terms, indexes and epochs: see `allowForks`. */
  mayFork = false

  /** Disables the checks that assume a single history. `TimeTravel` has checks of its own. */
  allowForks(): void {
    this.mayFork = true
    this.#order.clear()
  }

  /** Raft election safety: at most one leader per term. */
  leads(group: string, term: number, replica: string): void {
    if (this.mayFork) return
    const key = `${group} ${term}`
    const known = this.#leaders.get(key)
    if (known === undefined) this.#leaders.set(key, replica)
    else if (known !== replica) {
      throw new SimFailure('leaders', `${known} and ${replica} both lead ${group} in term ${term}`)
    }
    this.judged++
  }

  /** Raft: one vote per term, even across restarts. */
  votes(group: string, term: number, voter: number, candidate: number): void {
    if (this.mayFork) return
    const key = `${group}/${voter} ${term}`
    const known = this.#votes.get(key)
    if (known === undefined) this.#votes.set(key, candidate)
    else if (known !== candidate) {
      const both = `for ${known} and for ${candidate}`
      throw new SimFailure('votes', `${group}/${voter} votes ${both} in term ${term}`)
    }
    this.judged++
  }

  /**
   * Forgets a group whose replicas have all been rolled back, because it will reuse its terms and
   * indexes.
   */
  forget(group: string): void {
    for (const key of this.#leaders.keys())
      if (key.startsWith(`${group} `)) this.#leaders.delete(key)
    for (const key of this.#votes.keys()) if (key.startsWith(`${group}/`)) this.#votes.delete(key)
    this.#applied.delete(group)
    this.#order.delete(group)
  }

  /** The keys of the rows that a script has falsified on some replica. */
  readonly falsified = new Set<string>()

  get elections(): number {
    return this.#leaders.size
  }

  /** Checks that a running process's term, commit index and applied index never decrease. */
  status(group: string, replica: string, life: ProcessObservations, status: RaftStatus): void {
    const marks = life.of(group)
    const { term, commit, applied, lastIndex } = status
    // After a fork, a replica may discard an idle branch. `TimeTravel` checks what it has lost.
    // A replica with falsified rows discards everything.
    const mayDiscard = this.mayFork || this.falsified.size > 0
    if (mayDiscard && status.quarantined) marks.commit = marks.applied = 0
    if (term < marks.term || commit < marks.commit || applied < marks.applied) {
      const now = `term ${term}, commit ${commit}, applied ${applied}`
      throw new SimFailure(
        'monotone',
        `${replica}: ${now} after ${marks.term}, ${marks.commit}, ${marks.applied}`
      )
    }
    if (applied > commit || commit > lastIndex) {
      throw new SimFailure(
        'log',
        `${replica}: applied ${applied}, commit ${commit} of ${lastIndex}`
      )
    }
    marks.term = term
    marks.commit = commit
    marks.applied = applied
    this.#checkQuorum(replica, marks, life.ticks, status)
    this.judged++
  }

  /**
   * Checks that a leader steps down when it loses contact with a majority of voters. Otherwise its
   * messages could still arrive and prevent an election.
   */
  #checkQuorum(replica: string, marks: ReplicaMarks, tick: number, status: RaftStatus): void {
    const { membership, progress } = status
    const { voters, outgoing } = membership
    const heard = new Map(progress.map(one => [one.id, one.reachable]))
    const deaf = status.role === 'leader' && jointVote(voters, outgoing, heard) !== 'won'
    if (!deaf) marks.isolatedTick = 0
    else if (marks.isolatedTick === 0) marks.isolatedTick = tick
    else if (tick - marks.isolatedTick > isolatedTicksMax) {
      throw new SimFailure('check-quorum', `${replica} leads without contact with a majority`)
    }
  }

  /**
   * State-machine safety: at each index all replicas apply the same entry with the same effect.
   * @returns whether this is the first application.
   */
  applied(group: string, index: number, entry: Omit<AppliedEntry, 'index'>): boolean {
    if (this.mayFork) return false
    let entries = this.#applied.get(group)
    if (entries === undefined) {
      entries = new Map()
      this.#applied.set(group, entries)
      this.#order.set(group, [])
    }
    this.judged++
    const known = entries.get(index)
    if (known === undefined) {
      const first = { index, ...entry }
      entries.set(index, first)
      this.#order.get(group)!.push(first)
      return true
    }
    if (known.data !== entry.data) {
      throw new SimFailure('log-matching', `${entry.by} and ${known.by} differ in entry ${index}`)
    }
    if (known.effect !== entry.effect) {
      throw new SimFailure(
        'state-machine',
        `entry ${index} of ${group} changes different rows at ${entry.by} than at ${known.by}`
      )
    }
    return false
  }

  /** Index of the newest entry that any replica has applied. */
  newest(group: string): number {
    return this.#order.get(group)?.at(-1)?.index ?? 0
  }

  /** The newest entry that was certainly committed in a term before this one. */
  newestBefore(group: string, term: number): { index: number; data: number } | undefined {
    const order = this.#order.get(group) ?? []
    for (let at = order.length - 1; at >= 0; at--) if (order[at]!.term < term) return order[at]
    return undefined
  }

  /**
   * I-6: each epoch identifies exactly one table, and the epoch of a process never decreases. A
   * pinned slot must not move elsewhere.
   */
  table(process: string, life: ProcessObservations, view: TableView): void {
    const { epoch, contentHash } = view
    if (epoch <= life.epoch) {
      throw new SimFailure('epochs', `${process} adopts epoch ${epoch} after ${life.epoch}`)
    }
    life.epoch = epoch
    if (this.mayFork) return
    const known = this.#tables.get(epoch)
    if (known === undefined) {
      this.#tables.set(epoch, { hash: contentHash, by: process })
      judgePins(view)
    }
    if (known !== undefined && known.hash !== contentHash) {
      throw new SimFailure('epochs', `epoch ${epoch} differs at ${process} and ${known.by}`)
    }
    this.judged++
  }
}

function judgePins({ table, epoch }: TableView): void {
  if (table === undefined || table.pins.length === 0) return
  const pinned = pinnedSlots(table)
  for (const { slot, to } of table.moves) {
    const held = pinned.get(slot) ?? to
    if (held === to) continue
    const text = `slot ${slot} is pinned to ${held} and goes to ${to} in epoch ${epoch}`
    throw new SimFailure('pins', text)
  }
}

/** What an entry has changed. A deleted row has no value. */
export interface Effect {
  hash: number
  readonly writes: [key: string, value: Buffer | undefined][]
}

/** A state machine that reports the changes of each entry. */
export class WatchedMachine implements StateMachine {
  readonly #machine: StateMachine
  readonly #onApplied: (index: number, entry: Buffer, effect: Effect) => void
  #rows: Rows | undefined
  #effect: Effect = { hash: 0, writes: [] }

  constructor(
    machine: StateMachine,
    onApplied: (index: number, entry: Buffer, effect: Effect) => void
  ) {
    this.#machine = machine
    this.#onApplied = onApplied
  }

  plan(data: Buffer, rows: Pick<Rows, 'get'>, attempt: Attempt): void {
    this.#machine.plan?.(data, rows, attempt)
  }

  apply(index: number, data: Buffer, rows: Rows): unknown[] {
    this.#rows = rows
    this.#effect = { hash: 0, writes: [] }
    const results = this.#machine.apply(index, data, this.#watched)
    this.#onApplied(index, data, this.#effect)
    return results
  }

  isHousekeeping(data: Buffer): boolean {
    return this.#machine.isHousekeeping?.(data) === true
  }

  reset(): void {
    this.#machine.reset()
  }

  /** The order of the changes within an entry does not matter. */
  readonly #watched: Rows = {
    get: key => this.#rows!.get(key),
    put: (key, value) => {
      this.#changed(key, Buffer.isBuffer(value) ? value : value.encode())
      this.#rows!.put(key, value)
    },
    add: (key, value) => {
      this.#changed(key, value)
      this.#rows!.add(key, value)
    },
    delete: key => {
      this.#changed(key, undefined)
      this.#rows!.delete(key)
    }
  }

  #changed(key: string, value: Buffer | undefined): void {
    const hash = crc32OfString(key)
    const effect = this.#effect
    effect.hash = (effect.hash + (value === undefined ? ~hash : crc32(value, hash))) | 0
    effect.writes.push([key, value])
  }
}
