import type { RingsetError } from '@ringset/base'
import type {
  RaftMessage,
  RaftStatus,
  RangeCheck,
  Refusal,
  ReplicaApi,
  RowPage,
  RowRange,
  Rows,
  StateMachine
} from '@ringset/raft'
import { damagedKey } from '@ringset/raft'
import { ReadAhead, type Readiness, ready } from '../../src/raft/replica/read-ahead.ts'
import type { ProposeOutcome } from '../../src/raft/replica/replica-api.ts'
import type { ReadPlan } from '../../src/raft/replica/state-machine.ts'
import { pageOf } from '../../src/raft/storage/memory/memory-store.ts'

interface LoggedEntry {
  readonly term: number
  /** Empty in the entry with which a term begins. */
  readonly data: Buffer
}

/** The data of a fake replica that survives a restart. */
export class FakeDisk {
  readonly rows = new Map<string, Buffer>()
  applied = 0
}

/**
 * A replicated group without a network. All replicas share one log. The leader's `flush` commits
 * all proposals; each replica applies committed entries in its own `flush`. `lead` changes the
 * leader and drops uncommitted entries.
 */
export class FakeRaftGroup {
  readonly log: LoggedEntry[] = []
  readonly replicas = new Map<number, FakeReplica>()
  committed = 0
  leader = 0
  term = 0
  /** While true, the leader has no majority and cannot commit. */
  stuck = false

  /** The entries from this position on, without the empty ones. */
  proposals(from = 0): LoggedEntry[] {
    return this.log.slice(from).filter(({ data }) => data.length > 0)
  }

  join(
    id: number,
    machine: StateMachine,
    onLeadership: (leading: boolean) => void,
    disk = new FakeDisk()
  ): FakeReplica {
    const replica = new FakeReplica(this, id, machine, onLeadership, disk)
    this.replicas.set(id, replica)
    return replica
  }

  /** @param id 0: there is no leader. */
  lead(id: number): void {
    const before = this.replicas.get(this.leader)
    this.log.length = this.committed
    this.leader = id
    this.term++
    before?.lost()
    if (id !== 0) this.committed = this.log.push({ term: this.term, data: Buffer.alloc(0) })
    this.replicas.get(id)?.won()
  }
}

export class FakeReplica implements ReplicaApi {
  readonly stepped: RaftMessage[] = []
  readonly #group: FakeRaftGroup
  readonly #id: number
  readonly #machine: StateMachine
  readonly #onLeadership: (leading: boolean) => void
  readonly #disk: FakeDisk
  readonly #proposed = new Map<number, (outcome: ProposeOutcome) => void>()
  #ahead: ReadAhead | undefined
  /** The rows written since `watchReads`. A real replica holds these rows. */
  readonly #written = new Set<string>()
  /** If set, the next proposals are refused with it. */
  refuseWith: Refusal | undefined
  transfersAsked = 0
  ticks = 0
  /** Replicas whose processes were reported as exited. */
  readonly gone: number[] = []
  /** If set, it receives no entries from the other replicas. */
  deaf = false
  abandoned = false
  isDisputed = false
  /** If set, it collects the reported damage. Otherwise damage is a bug, and fails the test. */
  damaged: RingsetError[] | undefined
  /** Simulates an append that is being written. */
  diskBusy = false

  constructor(
    group: FakeRaftGroup,
    id: number,
    machine: StateMachine,
    onLeadership: (leading: boolean) => void,
    disk: FakeDisk
  ) {
    this.#group = group
    this.#id = id
    this.#machine = machine
    this.#onLeadership = onLeadership
    this.#disk = disk
  }

  /** Replaces the rows with this prefix by earlier ones, as a restore does. */
  rewind(prefix: string, earlier: ReadonlyMap<string, Buffer>): void {
    const { rows } = this.#disk
    for (const key of rows.keys()) if (key.startsWith(prefix)) rows.delete(key)
    for (const [key, row] of earlier) if (key.startsWith(prefix)) rows.set(key, row)
    this.#machine.reset()
  }

  /** Changes stored rows, as if the replica had been down. Undefined deletes a row. */
  tamper(changes: ReadonlyMap<string, Buffer | undefined>): void {
    for (const [key, value] of changes) this.#write(key, value)
    this.#machine.reset()
  }

  comparison() {
    return {
      isOutvoted: false,
      isDisputed: this.isDisputed,
      outvoted: [],
      isDiffering: false,
      isOverdue: false
    }
  }

  compare(): undefined {}

  checkRanges(_ranges: unknown, done: (result: RangeCheck) => void): void {
    done({ outcome: 'equal', rest: [], missed: [] })
  }

  damage() {
    return { stalledAt: 0, rows: this.damaged?.length ?? 0 }
  }

  reportDamage(error: RingsetError): void {
    if (this.damaged === undefined) throw new Error(error.message, { cause: error })
    this.damaged.push(error)
  }

  awaitsRepair(): boolean {
    return false
  }

  leading(): boolean {
    return this.#group.leader === this.#id
  }

  leader(): number {
    return this.#group.leader
  }

  term(): number {
    return this.#group.term
  }

  roundTripMs(): number {
    return 0
  }

  appending(): boolean {
    return this.diskBusy
  }

  stability() {
    return { recentElections: 0, timeoutFactor: 1 }
  }

  status(): RaftStatus {
    return { applied: this.#disk.applied } as RaftStatus
  }

  getRow(key: string): Buffer | undefined {
    return this.#ahead === undefined ? this.#disk.rows.get(key) : this.#ahead.get(key)
  }

  /**
   * Empties the caches. From now on it reads ahead as a real replica does, but without delay.
   * @returns the keys of each round, and those of the stored rows that were not read ahead.
   */
  watchReads(): { rounds: (readonly string[])[]; blocking: string[] } {
    const { rows } = this.#disk
    const reads = { rounds: [] as (readonly string[])[], blocking: [] as string[] }
    const written = this.#written
    written.clear()
    this.#machine.reset()
    const getState = (key: string): Buffer | undefined => {
      if (rows.has(key) && !written.has(key)) reads.blocking.push(key)
      return rows.get(key)
    }
    this.#ahead = new ReadAhead(
      {
        getState,
        isAbsent: key => !rows.has(key),
        readStates(keys, done) {
          reads.rounds.push(keys)
          done(keys.map(key => rows.get(key)))
        }
      },
      () => {}
    )
    return reads
  }

  readAhead(plan: ReadPlan): Readiness {
    const reads = this.#ahead?.add(plan) ?? ready
    while (!reads.isReady) this.#ahead!.submit()
    return reads
  }

  readBeforeApply(plan: ReadPlan): void {
    this.readAhead(plan)
  }

  readRows(range: RowRange, done: (page: RowPage) => void): void {
    done(pageOf(this.#disk.rows, range))
  }

  openSnapshot(done: (source: undefined) => void): void {
    done(undefined)
  }

  propose(data: Buffer, done: (outcome: ProposeOutcome) => void): Refusal | undefined {
    if (!this.leading()) return 'notLeader'
    if (this.refuseWith !== undefined) return this.refuseWith
    this.#proposed.set(this.#group.log.push({ term: this.#group.term, data }), done)
    return undefined
  }

  read(done: (confirmed: boolean) => void): Refusal | undefined {
    if (!this.leading()) return 'notLeader'
    done(true)
    return undefined
  }

  handOverLeadership(): Refusal | undefined {
    this.transfersAsked++
    return this.leading() ? undefined : 'notLeader'
  }

  resign(): void {
    if (this.leading()) this.#group.lead(0)
  }

  replaceLeader(): void {}

  changeMembers(): Refusal | undefined {
    return 'unsafe'
  }

  abandon(): boolean {
    this.abandoned = true
    return true
  }

  lineage() {
    return {
      branches: [],
      commit: 0,
      lastIndex: 0,
      refoundedAt: 0,
      lastChangeIndex:
        1 +
        this.#group.log.findLastIndex(
          ({ data }) => data.length > 0 && !this.#machine.isHousekeeping?.(data)
        ),
      rivals: [],
      needsHealing: false
    }
  }

  refound(): boolean {
    return false
  }

  step(message: RaftMessage): void {
    this.stepped.push(message)
  }

  isDue(): boolean {
    return true
  }

  ticksToNext(): number {
    return 1
  }

  tick(): void {
    this.ticks++
  }

  peer(id: number, _up: boolean, refused: boolean): void {
    if (refused) this.gone.push(id)
  }

  flush(): void {
    const group = this.#group
    if (this.leading() && !group.stuck) group.committed = group.log.length
    while (!this.deaf && this.#disk.applied < group.committed) {
      const index = ++this.#disk.applied
      const { data } = group.log[index - 1]!
      if (data.length === 0) continue
      if (!this.leading())
        this.readAhead(attempt => this.#machine.plan?.(data, this.#rows, attempt))
      const results = this.#apply(index, data)
      if (results === undefined) return
      const done = this.#proposed.get(index)
      this.#proposed.delete(index)
      done?.({ results })
    }
  }

  /** If damage is expected, the replica stalls at it for good, and the next one leads. */
  #apply(index: number, data: Buffer): unknown[] | undefined {
    try {
      return this.#machine.apply(index, data, this.#rows)
    } catch (error) {
      if (this.damaged === undefined || damagedKey(error) === undefined) throw error
      this.damaged.push(error as RingsetError)
      this.deaf = true
      this.#machine.reset()
      const next = [...this.#group.replicas].find(([, { deaf }]) => !deaf)
      if (this.leading() && next !== undefined) this.#group.lead(next[0])
      return undefined
    }
  }

  won(): void {
    this.flush()
    if (this.leading()) this.#onLeadership(true)
  }

  lost(): void {
    this.#onLeadership(false)
    for (const done of this.#proposed.values()) done('lost')
    this.#proposed.clear()
  }

  readonly #rows: Rows = {
    get: key => this.getRow(key),
    put: (key, value) => this.#write(key, Buffer.isBuffer(value) ? value : value.encode()),
    add: (key, value) => this.#write(key, value),
    delete: key => this.#write(key, undefined)
  }

  #write(key: string, value: Buffer | undefined): void {
    if (value === undefined) this.#disk.rows.delete(key)
    else this.#disk.rows.set(key, value)
    this.#ahead?.forget(key)
    if (this.#ahead !== undefined) this.#written.add(key)
  }
}
