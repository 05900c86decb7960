import { RingsetError } from '@ringset/core/base/errors.ts'
import type { RoutingTable, SetEntry } from '@ringset/core/protocol/table/table.ts'
import type { ClusterSample } from '@ringset/server/services/control/cluster-control.ts'
import type { ReplicaStatus } from '@ringset/server/services/control/control-source.ts'
import type { PlannedMove } from './move-sizes.ts'

/** The end of the log of a router replica, as the replica reports it. */
export interface LogEnd {
  readonly replica: number
  readonly node: string
  /**
   * `quarantined`: no majority has confirmed that its data is complete. `damaged`: data before its
   * end is missing. `unreachable`: all other fields are unknown.
   */
  readonly state: 'sound' | 'quarantined' | 'damaged' | 'unreachable'
  readonly lastIndex: number
  readonly lastTerm: number
  /** Highest entry whose effects are in the database. */
  readonly applied: number
  /** The wall clock in that entry, if the process has applied it since its start. */
  readonly appliedAtMs?: number | undefined
}

/** The recovery of a set that has lost its majority. */
export interface RecoveryPlan {
  readonly set: string
  /** The recovery has already started with this `survivor`. */
  readonly lost: boolean
  /** The other sets that do not serve. They get no slots. */
  readonly avoided: readonly string[]
  /** The replica whose data is read. */
  readonly survivor: LogEnd
  readonly others: readonly LogEnd[]
  /**
   * The slots of the set whose arrival the survivor lacks, ascending. Their whole past is lost,
   * except for copies in other sets.
   */
  readonly missingSlots: readonly number[]
  /** The slots of the set and their targets. */
  readonly moves: readonly PlannedMove[]
}

/**
 * Reports of the replicas of one set from several samples. A replica that responded once counts as
 * reachable.
 */
export class ReplicaReports {
  readonly #set: SetEntry
  readonly #said = new Map<
    number,
    {
      readonly node: string
      readonly raft: ReplicaStatus
      readonly appliedAtMs?: number | undefined
    }
  >()
  /** Replica → the slots that it lacks according to the table of this epoch. */
  readonly #missing = new Map<number, { readonly epoch: number; readonly slots: Set<number> }>()

  constructor(set: SetEntry) {
    this.#set = set
  }

  /**
   * Throws SET_ALIVE as soon as a replica is or may become the leader;
   * NODE_UNKNOWN for a replica whose node is unknown.
   */
  add({ nodes }: ClusterSample): void {
    for (const { status } of nodes) {
      for (const { set, raft, missingSlots, appliedAtMs } of status?.routers ?? []) {
        if (set !== this.#set.id || raft === undefined) continue
        this.#said.set(raft.replica, { node: status!.nodeId, raft, appliedAtMs })
        this.#missing.set(raft.replica, { epoch: status!.epoch, slots: new Set(missingSlots) })
      }
    }
    if (this.#set.state === 'lost') return
    mustHaveOneHistory(
      `set ${this.#set.id}`,
      [...this.#said.values()].map(({ raft }) => raft)
    )
    const unlisted = this.#set.routers.find(({ nodeId }) => nodes.every(({ id }) => id !== nodeId))
    if (unlisted !== undefined) {
      const text = `replica ${unlisted.replicaId} of set ${this.#set.id} is on node ${unlisted.nodeId}, which is not in the configuration, so its state cannot be read`
      throw new RingsetError('NODE_UNKNOWN', text, { replica: unlisted.replicaId })
    }
    this.#mustLackLeader()
  }

  /**
   * The replica to read, and the log ends of all others.
   * @param from the requested number. Throws SET_LOST, REPLICA_UNKNOWN, REPLICA_DOWN,
   * SURVIVOR_BEHIND, NO_SURVIVOR.
   */
  choose(from: number | undefined): Pick<RecoveryPlan, 'survivor' | 'others'> {
    const { id, state, routers } = this.#set
    const ends = this.#ends()
    const listed = routers.map(({ replicaId }) => replicaId)
    if (from !== undefined && !listed.includes(from)) {
      if (state === 'lost') {
        const text = `the recovery of set ${id} has already started with replica ${listed[0]}`
        throw new RingsetError('SET_LOST', text, { set: id, replica: from })
      }
      const text = `set ${id} has no replica ${from}; its replicas are ${listed.join(', ')}`
      throw new RingsetError('REPLICA_UNKNOWN', text, { set: id, replica: from })
    }
    const candidates = ends.filter(({ replica }) => listed.includes(replica))
    const best = [...candidates].sort(furthestFirst)[0]
    const named = candidates.find(({ replica }) => replica === (from ?? best?.replica))
    if (named === undefined || best === undefined)
      throw noSurvivor(id, 'the routing table has no router of the set')
    if (state !== 'lost') mustBeReadable(id, named, best, from !== undefined)
    return { survivor: named, others: ends.filter(end => end !== named) }
  }

  /**
   * The slots of the set that a replica lacks; none if it has not responded. A slot counts too if
   * it has arrived after the newest table of the replica's node.
   */
  missingSlots(replica: number, { runs }: RoutingTable): number[] {
    const missing = this.#missing.get(replica)
    if (missing === undefined) return []
    return runs
      .filter(({ setId }) => setId === this.#set.id)
      .flatMap(({ first, count, slotEpoch }) =>
        Array.from({ length: count }, (_, i) => first + i).filter(
          slot => slotEpoch > missing.epoch || missing.slots.has(slot)
        )
      )
  }

  /** Throws unless the group certainly cannot elect a leader. */
  #mustLackLeader(): void {
    const { id } = this.#set
    const sound = [...this.#said.values()].filter(({ raft }) => isSound(raft))
    const leading = sound.find(({ raft }) => raft.role === 'leader')
    if (leading !== undefined) {
      const text = `node ${leading.node} leads set ${id}: \`ringset set remove ${id}\` removes the set without data loss`
      throw new RingsetError('SET_ALIVE', text, { set: id })
    }
    // Only voters count: without heartbeats of a leader they would have started an election by now.
    const following = sound.find(({ raft }) => raft.leader !== 0 && raft.membership === 'voter')
    if (following !== undefined) {
      const { node, raft } = following
      const text = `replica ${raft.replica} of set ${id} on node ${node} follows replica ${raft.leader}`
      throw new RingsetError('SET_ALIVE', text, { set: id })
    }
    const { count, total } = votersAmong(sound.map(({ raft }) => raft))
    if (2 * count <= total) return
    const text = `${count} of the ${total} voters of set ${id} respond. That is a majority: they will elect a leader when they reach each other`
    throw new RingsetError('SET_ALIVE', text, { set: id })
  }

  #ends(): LogEnd[] {
    const { routers } = this.#set
    const ends = [...this.#said.values()].map(({ node, raft, appliedAtMs }): LogEnd => {
      const { replica, lastIndex, lastTerm, applied, quarantined, damaged } = raft
      const doubt = damaged ? 'damaged' : 'quarantined'
      return {
        replica,
        node,
        state: quarantined ? doubt : 'sound',
        lastIndex,
        lastTerm,
        applied,
        appliedAtMs
      }
    })
    for (const { replicaId: replica, nodeId: node } of routers) {
      if (this.#said.has(replica)) continue
      ends.push({ replica, node, state: 'unreachable', lastIndex: 0, lastTerm: 0, applied: 0 })
    }
    return ends.sort((a, b) => a.replica - b.replica)
  }
}

function mustBeReadable(set: string, named: LogEnd, best: LogEnd, asked: boolean): void {
  const { replica, node, state } = named
  if (state === 'unreachable') {
    if (!asked) throw noSurvivor(set, 'none of its routers responds')
    const text = `replica ${replica} of set ${set} on node ${node} is unreachable`
    throw new RingsetError('REPLICA_DOWN', text, { set, replica })
  }
  if (named.lastIndex === 0 && !asked) {
    const text = `replica ${replica} on node ${node} is empty; to use it anyway, add --from`
    throw noSurvivor(set, text)
  }
  if (!isBeyond(best, named)) return
  const text = `replica ${replica} on node ${node} ends at entry ${endText(named)}, replica ${best.replica} on node ${best.node} at ${endText(best)}`
  throw new RingsetError('SURVIVOR_BEHIND', text, { set, replica, better: best.replica })
}

function noSurvivor(set: string, why: string): RingsetError {
  return new RingsetError('NO_SURVIVOR', `no data of set ${set} can be read: ${why}`, { set })
}

type End = Pick<LogEnd, 'lastIndex' | 'lastTerm'>

const ranks = { sound: 0, quarantined: 1, damaged: 2, unreachable: 3 } as const

/** Complete copies first, then damaged ones, then empty ones. */
function flaw({ state, lastIndex }: LogEnd): number {
  if (lastIndex === 0) return 2
  return state === 'damaged' ? 1 : 0
}

/**
 * The order of Raft elections, among copies with the same flaw. Replicas in quarantine are not
 * ranked lower: their data is complete up to the end of their log, and every replica that starts
 * without a majority is in quarantine.
 */
function furthestFirst(a: LogEnd, b: LogEnd): number {
  return (
    flaw(a) - flaw(b) ||
    b.lastTerm - a.lastTerm ||
    b.lastIndex - a.lastIndex ||
    ranks[a.state] - ranks[b.state] ||
    b.applied - a.applied
  )
}

export function isBeyond(a: End, b: End): boolean {
  return a.lastTerm > b.lastTerm || (a.lastTerm === b.lastTerm && a.lastIndex > b.lastIndex)
}

/** Throws HISTORIES_DIVERGED, because the longest log is then not the most complete one. */
export function mustHaveOneHistory(group: string, replicas: readonly ReplicaStatus[]): void {
  if (!replicas.some(({ lineage }) => lineage?.rivals.length)) return
  throw new RingsetError('HISTORIES_DIVERGED', `the replicas of ${group} have different histories`)
}

/** Whether a replica is a member of its group and may count for majorities. */
export function isSound({ quarantined, membership }: ReplicaStatus): boolean {
  return !quarantined && membership !== 'waiting' && membership !== 'removed'
}

/**
 * The number of voters of the group among these replicas, according to the newest one. During a
 * change of the members, the result for the membership that lacks more voters.
 */
export function votersAmong(replicas: readonly ReplicaStatus[]): { count: number; total: number } {
  const [first, ...others] = replicas
  if (first === undefined) return { count: 0, total: 0 }
  const newest = others.reduce((best, other) => (isBeyond(other, best) ? other : best), first)
  const [voters, outgoing] = [newest.voters, newest.outgoing].map(group => {
    const present = group.filter(id => replicas.some(({ replica }) => replica === id))
    return { count: present.length, total: group.length }
  })
  if (outgoing!.total === 0) return voters!
  return outgoing!.count / outgoing!.total < voters!.count / voters!.total ? outgoing! : voters!
}

/** For example `812 of term 4`. */
export function endText({ lastIndex, lastTerm }: LogEnd): string {
  return `${lastIndex} of term ${lastTerm}`
}
