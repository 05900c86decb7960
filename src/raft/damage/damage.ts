/*
 * What a replica does about a row that it cannot use.
 *
 * A state machine throws DATA_DAMAGED, with a key, if it cannot apply an entry to its rows. The
 * replica must not skip that entry, because the others may have applied it. It must not exit
 * either, because it would fail again at each start. So it *stalls*: it undoes the attempt, applies
 * nothing more and serves nothing, but still votes and stores entries. It asks the other voters how
 * far they have come.
 *
 * - A majority has applied the entry. The stalled replica is wrong. Its host keeps its version of
 *   the row, and it is rebuilt like an outvoted replica (../comparison/comparison.ts).
 * - A minority has applied it. Such a replica gets the leadership, because it may have acknowledged
 *   the entry. Nothing is overwritten until an operator decides.
 * - A majority has stalled there, and no replica has applied it. The leader logs a `damage` entry,
 *   which *marks* the row. Each replica finds that entry ahead in its log, stores the mark, and
 *   tries again. The state machine now refuses the commands that fail on that row.
 *
 * Invariants:
 * - A mark takes effect before the same entry on all replicas, and only once it is committed. A
 *   replica that has passed that entry without the mark stalls at the `damage` entry.
 * - A row is not marked while a silent voter may have served the entry as an earlier leader.
 * - A stalled replica sends no snapshot, and never serves again in the term in which it stalled.
 */

import { type RingsetError, reasonOf, timeUnits } from '@ringset/base'
import { decodeMembership } from '../membership-codec.ts'
import { handOverTarget } from '../operator-rules.ts'
import { jointVote } from '../quorum.ts'
import type { Raft } from '../raft.ts'
import type { RaftStatus } from '../raft-api.ts'
import type { DamageStatus, ReplicaOptions } from '../replica/replica-api.ts'
import { damagedKey, decodeRow, encodeRow, rowDamage } from '../replica/row-format.ts'
import type { Rows } from '../replica/state-machine.ts'
import {
  entryKinds,
  type LogEntry,
  type MessageOf,
  type RaftMessage,
  type ReplicaId
} from '../types.ts'
import { addMarks, entryFormat, markedKeys } from './marks.ts'

export interface DamagePorts
  extends Pick<
    ReplicaOptions,
    'config' | 'store' | 'clock' | 'log' | 'metrics' | 'wake' | 'comparison' | 'settlesDamage'
  > {
  readonly rows: Rows
  raft(): Raft
  send(message: RaftMessage): void
  /** Has all rows compared. Returns false if this replica does not serve as leader. */
  compare(): boolean
}

type Answer = MessageOf<'stallAnswer'>

interface Stall {
  readonly index: number
  readonly key: string
  /** The latest answer of each other voter. */
  readonly answers: Map<ReplicaId, Answer>
  /** The committed entries up to this index have been searched for a mark. */
  searched: number
  /** Whether the entry has failed although the row was marked, so that no mark can help. */
  readonly isMarked: boolean
  keeping: 'due' | 'running' | 'done'
  keepAtMs: number
  askAtMs: number
  handOverAtMs: number
  /** Since when this replica, as leader, knows that a majority has stalled here. */
  agreedAtMs: number | undefined
}

const askEveryMs = 100
/** The interval between hand-overs, and between attempts to keep a row. */
const retryMs = 1_000
/** How long a leader waits for a voter that may yet apply the entry, before it marks the row. */
const patienceMs = 5_000
/** How long a comparison of small replicas and a hand-over may take. */
const repairMs = 3_000
const searchBytes = 1024 * 1024
/** The most keys that are remembered. At the limit: the oldest is forgotten. */
const reportsMax = 256
const logEveryMs = timeUnits.m
/** In one term, damage starts at most one comparison in this time, because each reads all rows. */
const compareEveryMs = timeUnits.h

/** One replica's damaged rows, and its stall if it has one. */
export class Damage {
  /** The last term in which this replica has stalled. */
  stalledTerm = 0
  readonly #ports: DamagePorts
  #stall: Stall | undefined
  /** The committed marks, by the index at which they begin. Entries may be applied again. */
  readonly #marks = new Map<number, string[]>()
  /** When each damaged row was last logged. */
  readonly #reports = new Map<string, number>()
  #compared = { term: 0, atMs: 0 }
  #repairByMs = 0

  constructor(ports: DamagePorts) {
    this.#ports = ports
  }

  get isStalled(): boolean {
    return this.#stall !== undefined
  }

  /** The index of the last entry that may be applied. */
  get lastApplicable(): number {
    return (this.#stall?.index ?? Number.POSITIVE_INFINITY) - 1
  }

  /** See `ReplicaApi.awaitsRepair`. */
  get awaitsRepair(): boolean {
    return this.#ports.clock.nowMs() < this.#repairByMs
  }

  status(): DamageStatus {
    const sinceMs = this.#ports.clock.nowMs() - timeUnits.d
    const rows = [...this.#reports.values()].filter(atMs => atMs > sinceMs).length
    return { stalledAt: this.#stall?.index ?? 0, rows }
  }

  /** Forgets everything, because all rows were replaced. */
  reset(): void {
    this.#stall = undefined
    this.#marks.clear()
    this.#reports.clear()
  }

  /** See `ReplicaApi.reportDamage`. */
  report(error: RingsetError): void {
    const { clock, raft, compare } = this.#ports
    const isNew = !this.#reports.has(damagedKey(error)!)
    if (!this.#note('row_damaged', error)) return
    const nowMs = clock.nowMs()
    const { term, progress } = raft().status()
    if (isNew && progress.length > 1) this.#repairByMs = nowMs + repairMs
    const isDue = term !== this.#compared.term || nowMs - this.#compared.atMs >= compareEveryMs
    if (isDue && progress.length > 1 && compare()) this.#compared = { term, atMs: nowMs }
  }

  /** Stops before the entry `index`. The caller has returned to the rows as of `applied`. */
  stall(index: number, error: RingsetError, applied: number): void {
    const key = damagedKey(error)!
    for (const from of this.#marks.keys()) if (from <= applied) this.#marks.delete(from)
    this.stalledTerm = this.#ports.raft().status().term
    this.#stall = {
      index,
      key,
      answers: new Map(),
      searched: index,
      isMarked: this.#marks.get(index)?.includes(key) === true,
      keeping: 'due',
      keepAtMs: 0,
      askAtMs: 0,
      handOverAtMs: 0,
      agreedAtMs: undefined
    }
    this.#reports.delete(key)
    this.#note('replica_stalled', error, index)
  }

  /** Whether a majority contradicts this replica, and its version of the row has been kept. */
  get needsRebuild(): boolean {
    const stall = this.#stall
    if (stall?.keeping !== 'done') return false
    const status = this.#ports.raft().status()
    const leader = stall.answers.get(status.leader)
    return leader?.hasApplied === true && !leader.isStalled && isContradicted(stall, status)
  }

  /** Stores the marks that begin at this entry. Returns whether there are any. */
  takeMarks(index: number): boolean {
    const keys = this.#marks.size === 0 ? undefined : this.#marks.get(index)
    if (keys !== undefined) addMarks(this.#ports.rows, keys)
    return keys !== undefined
  }

  /**
   * Fails the next entry on a damaged row of this library, which is read at startup instead of by
   * an entry. Once the row is marked, it begins anew.
   */
  mustBeMarked(damage: RingsetError | undefined): void {
    if (damage && !markedKeys(this.#ports.rows).includes(damagedKey(damage)!)) throw damage
  }

  /** Applies a `damage` entry. Throws DATA_DAMAGED if this replica has not needed its marks. */
  apply({ data }: LogEntry): void {
    const marked = markedKeys(this.#ports.rows)
    const missed = decodeRow(entryFormat, data).keys.find(key => !marked.includes(key))
    if (missed !== undefined) throw rowDamage(missed, 'a majority has another version of a row')
  }

  /** Searches a part of the entries up to `committed` for the mark that ends the stall. */
  search(committed: number): void {
    const { store, raft, wake } = this.#ports
    const stall = this.#stall
    if (stall === undefined || stall.isMarked || stall.searched >= committed) return
    const entries = store.entries(stall.searched + 1, committed + 1, searchBytes)
    stall.searched = entries.at(-1)!.index
    if (stall.searched < committed) wake()
    for (const { index, kind, data } of entries) {
      // The core does not campaign while a change of the members is committed but not applied.
      if (kind === entryKinds.config && index > raft().status().applied) {
        raft().applied(index, decodeMembership(data))
      }
      const mark = kind === entryKinds.damage ? decodeRow(entryFormat, data) : undefined
      if (mark?.index !== stall.index || !mark.keys.includes(stall.key)) continue
      this.#resume(stall, mark.keys)
      // The host's leader has lost track of its proposals, so it must begin a new term.
      if (raft().status().term === this.stalledTerm) raft().resign()
      return
    }
  }

  /**
   * Marks the row without a log entry. Only for a replica that an operator has taken out of its
   * group, to read what is left or to found the group anew: no other replica continues its log.
   */
  markAlone(): void {
    if (this.#stall?.isMarked === false) this.#resume(this.#stall, [this.#stall.key])
  }

  /** Ends the stall, so that the entry is tried again with these marks. */
  #resume({ index, key }: Stall, keys: readonly string[]): void {
    this.#marks.set(index, [...(this.#marks.get(index) ?? []), ...keys])
    this.#stall = undefined
    this.#ports.log.error('row_marked_damaged', { index, key })
    this.#ports.wake()
  }

  /** Handles a message if it belongs to a stall, and returns whether it did. */
  takes(message: RaftMessage): boolean {
    if (message.type === 'stall') this.#answer(message)
    else if (message.type !== 'stallAnswer') return false
    else if (message.index === this.#stall?.index) this.#stall.answers.set(message.from, message)
    return true
  }

  tick(nowMs: number): void {
    const stall = this.#stall
    if (stall === undefined) return
    const status = this.#ports.raft().status()
    const isLeader = status.role === 'leader'
    if (this.#ports.settlesDamage?.() !== true) {
      if (isLeader) this.#handOver(stall, handOverTarget(status), nowMs)
      return
    }
    if (nowMs >= stall.askAtMs) this.#ask(stall, status, nowMs)
    if (isContradicted(stall, status)) this.#keep(stall, nowMs)
    if (isLeader) this.#lead(stall, status, nowMs)
    else stall.agreedAtMs = undefined
  }

  /** Logs a damaged row, unless it was logged a moment ago. Returns whether it did. */
  #note(event: string, error: RingsetError, index?: number): boolean {
    const { clock, log, metrics } = this.#ports
    const key = damagedKey(error)!
    const nowMs = clock.nowMs()
    metrics.count('raft_damaged_row_uses_total')
    if (nowMs - (this.#reports.get(key) ?? Number.NEGATIVE_INFINITY) < logEveryMs) return false
    this.#reports.delete(key)
    this.#reports.set(key, nowMs)
    if (this.#reports.size > reportsMax) this.#reports.delete(this.#reports.keys().next().value!)
    log.error(event, { code: error.code, key, ...(index && { index }), reason: reasonOf(error) })
    return true
  }

  #ask(stall: Stall, status: RaftStatus, nowMs: number): void {
    const { id: from, term } = status
    stall.askAtMs = nowMs + askEveryMs
    for (const to of otherVoters(status)) {
      this.#ports.send({ type: 'stall', from, to, term, index: stall.index })
    }
  }

  #answer({ from: to, index }: MessageOf<'stall'>): void {
    const { id: from, term, applied } = this.#ports.raft().status()
    const stall = this.#stall
    this.#ports.send({
      type: 'stallAnswer',
      from,
      to,
      term,
      index,
      hasApplied: Math.min(applied, this.lastApplicable) >= index,
      isStalled: stall !== undefined,
      key: stall?.index === index ? stall.key : undefined
    })
  }

  #keep(stall: Stall, nowMs: number): void {
    const { comparison, config, rows } = this.#ports
    if (stall.keeping !== 'due' || nowMs < stall.keepAtMs || comparison === undefined) return
    const { index, key } = stall
    const row = { key, values: new Map([[config.id, rows.get(key)]]), outvoted: [config.id] }
    stall.keeping = 'running'
    stall.keepAtMs = nowMs + retryMs
    comparison.keep({ pass: 0, index, rows: [row] }, isKept => {
      stall.keeping = isKept ? 'done' : 'due'
    })
  }

  /** Passes the leadership to a voter that has applied the entry, or else marks the row. */
  #lead(stall: Stall, status: RaftStatus, nowMs: number): void {
    const { store, raft, wake } = this.#ports
    const others = otherVoters(status)
    const answers = others.flatMap(id => stall.answers.get(id) ?? [])
    const ahead = answers.filter(({ hasApplied }) => hasApplied)
    if (ahead.length > 0) {
      const isCandidate = ({ id }: { id: ReplicaId }): boolean =>
        ahead.some(({ from }) => from === id)
      const progress = status.progress.filter(isCandidate)
      this.#handOver(stall, handOverTarget({ ...status, progress }), nowMs)
      return
    }
    const alike = answers.filter(({ key }) => key !== undefined)
    if (stall.isMarked || !isMajority([status.id, ...alike.map(({ from }) => from)], status)) return
    stall.agreedAtMs ??= nowMs
    const isUnserved = answers.length === others.length || store.term(stall.index) === status.term
    const hasWaited = nowMs - stall.agreedAtMs >= patienceMs
    if (alike.length < others.length && !(isUnserved && hasWaited)) return
    // The rest of the log may already have the mark.
    if (stall.searched < status.lastIndex) return
    const keys = [...new Set([stall.key, ...alike.map(({ key }) => key!)])]
    raft().propose([encodeRow(entryFormat, { index: stall.index, keys })], entryKinds.damage)
    wake()
  }

  #handOver(stall: Stall, to: ReplicaId | undefined, nowMs: number): void {
    if (to === undefined || nowMs < stall.handOverAtMs) return
    stall.handOverAtMs = nowMs + retryMs
    this.#ports.raft().handOverLeadership(to)
  }
}

function otherVoters({ id, membership: { voters, outgoing } }: RaftStatus): ReplicaId[] {
  return [...new Set([...voters, ...outgoing])].filter(voter => voter !== id)
}

function isMajority(ids: readonly ReplicaId[], { membership }: RaftStatus): boolean {
  const votes = new Map(ids.map(id => [id, true]))
  return jointVote(membership.voters, membership.outgoing, votes) === 'won'
}

function isContradicted({ answers }: Stall, status: RaftStatus): boolean {
  const ahead = [...answers.values()].flatMap(({ from, hasApplied }) => (hasApplied ? from : []))
  return isMajority(ahead, status)
}
