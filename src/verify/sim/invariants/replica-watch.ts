import { getOrInsert } from '@ringset/base/collections'
import { crc32 } from '@ringset/base/encoding'
import type { Difference, RaftMessage, ReplicaApi, ReplicaId, ReplicaStore } from '@ringset/raft'
import type { ClusterContext, SimProcess } from '../cluster/sim-process.ts'
import type { Site } from '../tampering.ts'
import { type Effect, SimFailure } from './invariants.ts'
import type { MemberWatch } from './member-watch.ts'
import type { SlotWatch } from './slot-watch.ts'
import { VerdictWatch } from './verdict-watch.ts'

interface ReplicaContext extends ClusterContext {
  readonly memberWatch: MemberWatch
  readonly slotWatch: SlotWatch
}

type SnapshotAnswer = Extract<RaftMessage, { type: 'snapshotAnswer' }>

interface RaftGroupFacts {
  electedTerm: number
  /** The replica that was asked to lead. */
  successor: ReplicaId
}

/** Events in which data is lost. */
const dataLosses = ['wipe', 'newDisk', 'oldDisk', 'logDamage']

/** Observes all replicas: checks invariants of their logs and disks, and counts rare situations. */
export class ReplicaWatch {
  /** False after the faults, because the final checks wait until the logs stop growing. */
  startsComparisons = true
  readonly #world: ReplicaContext
  readonly #groups = new Map<string, RaftGroupFacts>()
  readonly #verdicts = new VerdictWatch()
  /** Replica → last index on its disk before the disk lost data. */
  readonly #lost = new Map<string, number>()
  /** Processes that are receiving a snapshot. */
  readonly #installing = new Set<SimProcess>()
  /** When a replica last received a chunk of a snapshot. */
  #chunkMs = 0
  /** Replica and snapshot → the next chunk it needs. */
  readonly #chunks = new Map<string, number>()
  /** Abandoned groups. */
  readonly #abandoned = new Set<string>()
  /** Callbacks for the next process that begins to receive a snapshot. */
  #installs: ((process: SimProcess) => void)[] = []

  constructor(world: ReplicaContext) {
    this.#world = world
  }

  #factsOf(group: string): RaftGroupFacts {
    return getOrInsert(this.#groups, group, () => ({ electedTerm: 0, successor: 0 }))
  }

  /** Called before an event that affects a process. */
  noted(what: string, process: SimProcess, detail: number): void {
    const { marks } = this.#world
    if (what === 'killed' || what === 'powerLoss') {
      if (process.disk.pending > detail) marks.hit('writes lost with a process')
      if (this.#installing.delete(process)) marks.hit('install interrupted by a crash')
    } else if (dataLosses.includes(what)) {
      this.#lostData(process)
    }
  }

  #lostData({ nodeId, disk }: SimProcess): void {
    const { topology } = this.#world
    for (const group of topology.groups) {
      const image = disk.durable(group)
      const own = topology.replicasOf(group).find(replica => replica.nodeId === nodeId)
      if (image === undefined || own === undefined) continue
      const name = `${group}/${own.replicaId}`
      this.#lost.set(name, Math.max(this.#lost.get(name) ?? 0, image.lastIndex))
    }
  }

  logged(event: string, facts: object, process: SimProcess): void {
    const { marks } = this.#world
    if (event === 'replica_healed') marks.hit('quarantined replica healed')
    else if (event === 'replica_behind_itself') marks.hit('older copy of a replica noticed')
    else if (event === 'row_damaged' || event === 'replica_stalled') this.#judgeDamage(facts)
    else if (event === 'set_fenced') this.#judgeFence(facts)
    else if (event === 'histories_diverged') this.#judgeFence(facts)
    else if (event === 'replicas_compared') marks.hit('replicas compared')
    else if (event === 'set_resumed') marks.hit('set resumed')
    else if (event === 'session_diverged') marks.hit('conflicting copy dropped')
    else if (event === 'transfer_cut_off') marks.hit('gateway left as it was cut off')
    else if (event === 'transfer_instance_expired') marks.hit('transfer expired while it ran')
    else if (event === 'snapshot_receive_started') {
      if ('held' in facts && Number(facts.held) > 0) marks.hit('install resumed')
      this.#installing.add(process)
      const waiting = this.#installs
      this.#installs = []
      for (const begun of waiting) begun(process)
    } else if (event === 'snapshot_installed') {
      this.#installing.delete(process)
      marks.hit('snapshot installed')
    }
  }

  /** Checks that a comparison of the replicas reports only rows that were falsified. */
  differs({ index, rows }: Difference, { group }: Site): void {
    const wrong = rows.find(({ key }) => !this.#world.invariants.falsified.has(key))
    if (wrong === undefined) return
    const text = `the replicas of ${group} report that ${JSON.stringify(wrong.key)} differs at ${index}`
    throw new SimFailure('rows', text)
  }

  /**
   * Checks that replicas meet damage only if a row was falsified. They also take a failed assertion
   * for damage, so this reports it like the exception that it is.
   */
  #judgeDamage({ key, reason }: { key?: string; reason?: string }): void {
    if (this.#world.invariants.falsified.size > 0) return
    throw new SimFailure('DATA_DAMAGED', `${reason} ${JSON.stringify({ key })}`)
  }

  #judgeFence(facts: { setId?: string }): void {
    const { rollback } = this.#world
    if (rollback?.hasHappened && (rollback.setId ?? facts.setId) === facts.setId) return
    throw new SimFailure('fence', `a healthy set is fenced: ${JSON.stringify(facts)}`)
  }

  /** Calls `begun` once, with the next process that begins to receive a snapshot. */
  onInstall(begun: (process: SimProcess) => void): void {
    this.#installs.push(begun)
  }

  installing(process: SimProcess): boolean {
    return this.#installing.has(process)
  }

  /** Whether any snapshot has made progress since this time. */
  installsSince(timeMs: number): boolean {
    return this.#chunkMs > timeMs
  }

  #answered({ from, snapshotId, nextChunk }: SnapshotAnswer, group: string): void {
    const key = `${group}/${from}/${snapshotId}`
    if (nextChunk <= (this.#chunks.get(key) ?? 0)) return
    this.#chunks.set(key, nextChunk)
    this.#chunkMs = this.#world.kernel.nowMs()
  }

  sent(message: RaftMessage, site: Site): void {
    const { group } = site
    const { type, from, to, term } = message
    this.#verdicts.sent(message, site)
    if (type === 'preVote') this.#world.memberWatch.campaigns(site)
    if (type === 'snapshotAnswer') this.#answered(message, group)
    else if (type === 'timeoutNow') this.#factsOf(group).successor = to
    else if (type === 'vote') this.#world.invariants.votes(group, term, from, from)
    else if (type === 'voteAnswer' && message.granted) {
      this.#world.invariants.votes(group, term, from, to)
    }
  }

  /**
   * Observes the writes of a store, which exists until its replica restarts.
   * @param api returns the replica's API, once the replica exists.
   */
  store(store: ReplicaStore, site: Site, api: () => ReplicaApi): void {
    const { marks, memberWatch } = this.#world
    const write = store.write.bind(store)
    const openSnapshot = store.openSnapshot.bind(store)
    let open = 0
    store.write = (written, done) => {
      if (written.truncateFrom !== undefined) marks.hit('uncommitted tail overwritten')
      if (written.compactTo !== undefined && open > 0) {
        marks.hit('snapshot sent while the log is trimmed')
      }
      if (written.entries !== undefined && !this.#world.invariants.mayFork)
        memberWatch.written(written.entries, store, api(), site)
      write(written, done)
    }
    store.openSnapshot = () => {
      open++
      const source = openSnapshot()
      const close = source.close.bind(source)
      source.close = () => {
        open--
        close()
      }
      return source
    }
  }

  /** Observes changes of leadership and commit index after each turn of the replica. */
  replica(api: ReplicaApi, site: Site): void {
    const flush = api.flush.bind(api)
    const abandon = api.abandon.bind(api)
    api.abandon = () => {
      this.#abandoned.add(site.group)
      this.#world.slotWatch.abandoned(site.group)
      return abandon()
    }
    let ledTerm = 0
    let commitBefore = 0
    let judged = 0
    api.flush = () => {
      flush()
      if (this.#world.invariants.falsified.size > 0) this.#verdicts.turn(api, site)
      const term = api.leader() === site.replicaId ? api.term() : 0
      if (term !== ledTerm) {
        if (ledTerm !== 0) this.#deposed(api, ledTerm)
        if (term !== 0) commitBefore = this.#elected(api, term, site)
        ledTerm = term
      }
      const applied = this.#world.invariants.newest(site.group)
      if (term === 0 || applied === judged) return
      judged = applied
      this.#judgeCommit(api, term, commitBefore, site)
    }
  }

  #deposed(api: ReplicaApi, ledTerm: number): void {
    const { marks } = this.#world
    const { commit, lastIndex, term } = api.status()
    if (lastIndex > commit) marks.hit('leader deposed with an uncommitted tail')
    if (term === ledTerm) marks.hit('leader stepped down in its own term')
  }

  /** Leader completeness: a new leader has all entries that were committed in earlier terms. */
  #elected(api: ReplicaApi, term: number, { process, group, replicaId }: Site): number {
    const { invariants, marks, nodes } = this.#world
    const store = process.disk.group(group)
    const newest = invariants.newestBefore(group, term)
    const held = newest && store.entries(newest.index, newest.index + 1, 1)[0]
    const missing = newest !== undefined && store.lastIndex() < newest.index
    if (missing || (held?.index === newest?.index && held && crc32(held.data) !== newest!.data)) {
      throw new SimFailure(
        'leader-completeness',
        `${process.nodeId} leads ${group} in term ${term} without entry ${newest!.index}`
      )
    }
    const { commit, lastIndex, membership } = api.status()
    const facts = this.#factsOf(group)
    if (membership.outgoing.length > 0) marks.hit('leader changed in joint state')
    // Do not count the entry with which the leader begins its term.
    if (lastIndex - 1 > commit) marks.hit('leader elected with an uncommitted tail')
    if (facts.electedTerm > 0 && term > facts.electedTerm + 1) marks.hit('term without a leader')
    if (facts.successor === replicaId) marks.hit('leadership handed over')
    facts.electedTerm = Math.max(facts.electedTerm, term)
    facts.successor = 0
    for (const { replicas } of nodes) {
      for (const other of replicas) {
        const rival = other.group === group && other.replicaId !== replicaId
        if (rival && other.api.leader() === other.replicaId) {
          marks.hit('two replicas believe that they lead')
        }
      }
    }
    return commit
  }

  /**
   * Checks that a leader commits by counting replicas only for entries of its own term (§5.4.2 of
   * the Raft paper).
   */
  #judgeCommit(api: ReplicaApi, term: number, before: number, { process, group }: Site): void {
    const { commit } = api.status()
    if (commit <= before) return
    const committed = process.disk.group(group).term(commit)
    if (committed === undefined || committed === term) return
    throw new SimFailure(
      'commit-rule',
      `${process.nodeId}, leader of ${group} in term ${term}, commits entry ${commit} of term ${committed}`
    )
  }

  /** Called when a replica applies an entry. */
  applied(api: ReplicaApi, site: Site, index: number, data: Buffer, effect: Effect): void {
    const { group, replicaId } = site
    const by = `${group}/${replicaId}`
    const entry = { data: crc32(data), effect: effect.hash, by, term: api.term() }
    const first = this.#world.invariants.applied(group, index, entry)
    this.#world.slotWatch.applied(site, first, effect.writes)
    if (first) {
      this.#judgeDisks(api, index, data, site)
    }
  }

  /**
   * Checks that an entry is on a majority of the disks when it is first applied, unless the group
   * was abandoned.
   */
  #judgeDisks(api: ReplicaApi, index: number, data: Buffer, site: Site): void {
    const { group } = site
    if (this.#abandoned.has(group)) return
    const holders = this.#world.topology
      .replicasOf(group)
      .filter(({ nodeId, replicaId }) => this.#holds(nodeId, `${group}/${replicaId}`, index, data))
      .map(({ replicaId }) => replicaId)
    if (this.#world.memberWatch.decided(api, index, holders, site)) return
    throw new SimFailure(
      'quorum',
      `entry ${index} of ${group} was applied, but only these disks have it: ${holders.join(', ') || 'none'}`
    )
  }

  #holds(nodeId: string, name: string, index: number, data: Buffer): boolean {
    if (index <= (this.#lost.get(name) ?? 0)) return true
    const image = this.#world.node(nodeId).disk.durable(name.slice(0, name.indexOf('/')))
    if (image === undefined) return false
    if (index <= image.startIndex) return true
    return image.entries[index - image.startIndex - 1]?.data.equals(data) === true
  }
}
