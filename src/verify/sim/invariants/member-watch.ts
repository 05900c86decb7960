import { getOrInsert } from '@ringset/base/collections'
import {
  decodeMembership,
  entryKinds,
  type LogEntry,
  type Membership,
  type MembershipTarget,
  type RaftStatus,
  type ReplicaApi,
  type ReplicaId,
  type ReplicaStore
} from '@ringset/raft'
import type { MemoryDisk } from '@ringset/raft/storage'
import type { ClusterContext } from '../cluster/sim-process.ts'
import type { Site } from '../tampering.ts'
import { SimFailure } from './invariants.ts'

/** A membership change in some log. It may not be committed yet. */
interface Proposed {
  readonly index: number
  readonly term: number
  readonly membership: Membership
  /** The membership of the proposing leader. */
  readonly before: Membership
}

interface GroupMembers {
  readonly proposed: Map<string, Proposed>
  /** Requested changes that are not in any log yet. */
  readonly asked: { readonly index: number; readonly membership: Membership }[]
  /** The membership of the replica that applied the newest entry. */
  newest: Membership | undefined
  /** All replicas that were members according to an applied entry. */
  readonly joined: Set<ReplicaId>
}

/**
 * Tracks the membership of each group: which logs contain a change, who proposed it, and which
 * memberships are still possible.
 */
export class MemberWatch {
  readonly #world: ClusterContext
  readonly #groups = new Map<string, GroupMembers>()

  constructor(world: ClusterContext) {
    this.#world = world
  }

  #of(group: string): GroupMembers {
    return getOrInsert(this.#groups, group, () => ({
      proposed: new Map(),
      asked: [],
      newest: undefined,
      joined: new Set()
    }))
  }

  /**
   * Records a change that a leader has accepted.
   * @param lastIndex the leader's last log index, including the change.
   */
  asked(group: string, target: MembershipTarget, status: RaftStatus, lastIndex: number): void {
    const { voters } = status.membership
    const outgoing = differ(voters, target.voters) > 1 ? voters : []
    this.#of(group).asked.push({ index: lastIndex, membership: { ...target, outgoing } })
  }

  /**
   * Called just before entries are written, and before other replicas get them. A change is checked
   * at the replica that proposed it, because it is visible there first.
   */
  written(entries: readonly LogEntry[], store: ReplicaStore, api: ReplicaApi, site: Site): void {
    for (const entry of entries) {
      if (entry.kind !== entryKinds.config) continue
      const { proposed } = this.#of(site.group)
      const key = `${entry.index} ${entry.term}`
      if (proposed.has(key)) continue
      const status = api.status()
      const { index, term } = entry
      const membership = decodeMembership(entry.data)
      proposed.set(key, { index, term, membership, before: status.membership })
      this.#judgeChange(entry, membership, status, [...unapplied(store, status), ...entries], site)
      const promoted = (id: ReplicaId): boolean =>
        membership.voters.includes(id) && status.membership.learners.includes(id)
      const { marks } = this.#world
      if (status.progress.some(({ id, match }) => promoted(id) && match < status.commit)) {
        marks.hit('learner promoted while it lags')
      }
      const leads = [membership.voters, membership.outgoing].some(it => it.includes(status.id))
      if (!leads && status.membership.voters.includes(status.id)) marks.hit('leader voted out')
    }
  }

  /**
   * Checks that changes happen one at a time, only after the leader has committed in its term, and
   * through joint consensus whenever the majorities might not overlap.
   */
  #judgeChange(
    { index, term }: LogEntry,
    to: Membership,
    { membership: from, applied, commit }: RaftStatus,
    log: readonly LogEntry[],
    { process, group }: Site
  ): void {
    const broken = (rule: string): never => {
      const change = `${shown(from)} → ${shown(to)}`
      throw new SimFailure('changes', `${process.nodeId} changes ${group} (${change}) ${rule}`)
    }
    const pending = log.find(
      entry => entry.kind === entryKinds.config && entry.index > applied && entry.index < index
    )
    if (pending !== undefined) broken(`while the change at ${pending.index} is in progress`)
    const committed =
      process.disk.group(group).term(commit) ?? log.find(entry => entry.index === commit)?.term
    // All leaders must exit a joint configuration to the same membership.
    if (from.outgoing.length === 0 && committed !== term) {
      broken(`without a committed entry of its own term ${term}`)
    }
    if (!isStep(from, to)) broken('in one step')
  }

  /** Called when a replica requests votes. */
  campaigns({ group, replicaId }: Site): void {
    const { newest } = this.#of(group)
    if (newest !== undefined && !isMember(newest, replicaId)) {
      this.#world.marks.hit('removed replica still campaigns')
    }
  }

  /**
   * Whether the replicas that have an entry could have committed it.
   * @param api the API of the first replica that applies it.
   */
  decided(api: ReplicaApi, index: number, holders: readonly ReplicaId[], site: Site): boolean {
    const { membership } = api.status()
    const members = this.#of(site.group)
    if (membership !== members.newest) {
      const changed = members.newest !== undefined && !same(membership, members.newest)
      if (changed)
        for (const before of this.#before(membership, index, site)) {
          this.#mark(site.group, before, membership)
        }
      members.newest = membership
      for (const id of [...membership.voters, ...membership.learners]) members.joined.add(id)
    }
    if (isQuorum(membership, holders)) return true
    return this.#before(membership, index, site).some(before => isQuorum(before, holders))
  }

  /**
   * A leader uses the membership that it has applied, which may be the one before the newest in its
   * log.
   */
  #before(membership: Membership, index: number, { process, group }: Site): Membership[] {
    const store = process.disk.group(group)
    return [...this.#of(group).proposed.values()].flatMap(change => {
      const held = store.term(change.index)
      const here = change.index < index && (held === undefined || held === change.term)
      return here && same(change.membership, membership) ? [change.before] : []
    })
  }

  #mark(group: string, before: Membership, now: Membership): void {
    const { marks, topology } = this.#world
    if (before.outgoing.length > 0 && now.outgoing.length === 0) marks.hit('joint change completed')
    const promoted = now.voters.filter(id => before.learners.includes(id))
    if (promoted.length > 0) marks.hit('learner promoted')
    const founders = topology.foundersOf(group).map(({ replicaId }) => replicaId)
    if (promoted.some(id => !founders.includes(id))) marks.hit('new replica promoted')
  }

  /** Whether a replica was ever a member of its group. */
  joined(group: string, replicaId: ReplicaId): boolean {
    return this.#of(group).joined.has(replicaId)
  }

  /**
   * Every membership that a replica uses or may still use. All of them must be viable, whatever the
   * outcome of the changes in progress.
   */
  possible(group: string): Membership[] {
    const { proposed, asked, newest } = this.#of(group)
    const all = this.#world.topology.replicasOf(group)
    // A removed replica is never added again.
    const places = all.filter(it => newest === undefined || isMember(newest, it.replicaId))
    const founders = all.filter(({ founder }) => founder).map(({ replicaId }) => replicaId)
    const found: Membership[] = []
    let appliedByAll = Number.POSITIVE_INFINITY
    for (const { nodeId } of places) {
      const image = this.#world.node(nodeId).disk.durable(group)
      found.push(image?.membership ?? { voters: founders, outgoing: [], learners: [] })
      appliedByAll = Math.min(appliedByAll, image?.applied ?? 0)
    }
    for (const { index, membership } of [...proposed.values(), ...asked]) {
      if (index > appliedByAll) found.push(membership)
    }
    for (const membership of [...found]) {
      if (membership.outgoing.length > 0) found.push({ ...membership, outgoing: [] })
    }
    return found
  }

  /** Replicas with complete data, even if they are not running. */
  sound(group: string): ReplicaId[] {
    return this.#world.topology.replicasOf(group).flatMap(({ nodeId, replicaId }) => {
      const { disk, drive } = this.#world.node(nodeId)
      const image = disk.durable(group)
      const sound =
        drive.sound && image?.standing?.member === true && image.quarantine === undefined
      return sound ? [replicaId] : []
    })
  }

  /**
   * Whether a majority would notice that this copy of a replica's data is outdated. Replicas report
   * their position only once per second, so the others may not know the newest state.
   */
  noticed(group: string, replicaId: ReplicaId, copy: MemoryDisk): boolean {
    const held = copy.durable(group)
    if (held === undefined) return false
    const { term } = held.hardState
    const lastTerm = held.entries.at(-1)?.term ?? held.startTerm
    const unaware = this.#world.topology.replicasOf(group).flatMap(({ nodeId, replicaId: id }) => {
      const image = this.#world.node(nodeId).disk.durable(group)
      const mark = image?.standing?.peers.find(peer => peer.id === replicaId)
      const longer = mark && mark.lastTerm >= lastTerm && mark.lastIndex > held.lastIndex
      return longer || (mark && mark.term > term) ? [] : [id]
    })
    return this.possible(group).every(membership => !isQuorum(membership, [replicaId, ...unaware]))
  }
}

export function isQuorum({ voters, outgoing }: Membership, holders: readonly ReplicaId[]): boolean {
  return [voters, outgoing].every(half => {
    const count = half.filter(id => holders.includes(id)).length
    return half.length === 0 || count > half.length / 2
  })
}

export function isMember({ voters, outgoing, learners }: Membership, id: ReplicaId): boolean {
  return voters.includes(id) || outgoing.includes(id) || learners.includes(id)
}

function unapplied(store: ReplicaStore, { applied }: RaftStatus): LogEntry[] {
  return store.entries(applied + 1, store.lastIndex() + 1, Number.MAX_SAFE_INTEGER)
}

/**
 * Whether the change enters or leaves a joint configuration, or affects at most one voter (§4.2.1
 * and §4.3 of Ongaro's dissertation).
 */
function isStep(from: Membership, to: Membership): boolean {
  if (from.outgoing.length > 0) return to.outgoing.length === 0 && !differ(from.voters, to.voters)
  if (to.outgoing.length > 0) return differ(from.voters, to.outgoing) === 0
  return differ(from.voters, to.voters) <= 1
}

/** Number of replicas that are in only one of the lists. */
function differ(a: readonly ReplicaId[], b: readonly ReplicaId[]): number {
  return a.filter(id => !b.includes(id)).length + b.filter(id => !a.includes(id)).length
}

function same(a: Membership, b: Membership): boolean {
  return a === b || shown(a) === shown(b)
}

function shown({ voters, outgoing, learners }: Membership): string {
  return [voters, outgoing, learners].map(ids => ids.join(' ')).join(' | ')
}
