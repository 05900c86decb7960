/*
 * Collects the output of the Raft core into a `Ready`: what its host must write, send and apply.
 *
 * A replica must not promise anything that a crash could make it forget, but making every message
 * wait for the disk would add latency. So the rules queue promises (votes and acknowledgements) in
 * `state.gated`, and other messages in `state.outbox`. This file turns the two queues into
 * `afterAppend`, which the host sends when the write is durable, and `now`.
 *
 * Invariants:
 * - While a new term or vote (the replica's *identity*) is not durable, all messages wait.
 * - A `Ready` with messages in `afterAppend` always includes a write, which may be empty. Writes
 *   complete in order, so these messages also wait for all earlier writes.
 */

import { flushAnswer } from './following.ts'
import type { Ready } from './raft-api.ts'
import { localReader } from './reads.ts'
import { broadcastHeartbeat, confirmReads, pump } from './replication.ts'
import type { RaftState } from './state.ts'
import type { HardState, ReplicaId, Role } from './types.ts'

const maxCommittedBytes = 4 << 20
const nothing: readonly never[] = []
const emptyReady: Ready = {
  now: nothing,
  afterAppend: nothing,
  committed: nothing,
  reads: nothing,
  droppedReads: nothing,
  snapshotsWanted: nothing
}

type Mutable<T> = { -readonly [Key in keyof T]: T[Key] }

/** Tracks what the host has already received, so that each `Ready` contains only new work. */
export class ReadyBuilder {
  readonly #state: RaftState
  #handedHardState: HardState
  /**
   * The sequence number of the last write that changed the term or vote. No message may be sent
   * until that write is durable.
   */
  #identitySequence = 0
  #acknowledged = 0
  #reported: { role: Role; leader: ReplicaId; term: number }

  constructor(state: RaftState, hardState: HardState) {
    this.#state = state
    this.#handedHardState = hardState
    this.#reported = { role: 'follower', leader: 0, term: hardState.term }
  }

  /**
   * Records that this write and all earlier ones are durable.
   * @returns the sequence number of the latest durable write.
   */
  acknowledge(sequence: number): number {
    if (sequence > this.#acknowledged) this.#acknowledged = sequence
    return this.#acknowledged
  }

  hasReady(): boolean {
    const state = this.#state
    const handed = this.#handedHardState
    const reported = this.#reported
    return (
      state.outbox.length > 0 ||
      state.pumpDue ||
      state.log.hasWrite() ||
      state.log.hasCommitted() ||
      state.gated.length > 0 ||
      state.answerTo !== 0 ||
      state.confirmed.length > 0 ||
      state.dropped.length > 0 ||
      state.snapshotsWanted.length > 0 ||
      handed.term !== state.term ||
      handed.vote !== state.vote ||
      reported.role !== state.role ||
      reported.leader !== state.leader ||
      reported.term !== state.term ||
      this.#readsDue(state)
    )
  }

  #identityChanged(): boolean {
    const { term, vote } = this.#handedHardState
    return term !== this.#state.term || vote !== this.#state.vote
  }

  #readsDue(state: RaftState): boolean {
    return state.reads.waiting > 0 && state.role === 'leader' && state.committedInTerm()
  }

  #changed(): boolean {
    const { role, leader, term } = this.#reported
    return role !== this.#state.role || leader !== this.#state.leader || term !== this.#state.term
  }

  ready(): Ready {
    if (!this.hasReady()) return emptyReady
    const state = this.#state
    if (this.#readsDue(state)) {
      state.reads.open(state.log.commit)
      broadcastHeartbeat(state)
      confirmReads(state)
    }
    if (state.pumpDue) pump(state)
    flushAnswer(state)
    const reads = state.confirmed.length === 0 ? nothing : this.#takeReads(state)
    let now = take(state.outbox)
    let afterAppend = take(state.gated)
    const identityChanged = this.#identityChanged()
    if (identityChanged || this.#identitySequence > this.#acknowledged) {
      if (now.length > 0) afterAppend = now.concat(afterAppend)
      now = nothing
    } else if (this.#acknowledged === state.log.sequence && !state.log.hasWrite()) {
      if (afterAppend.length > 0) now = now.concat(afterAppend)
      afterAppend = nothing
    }
    const ready: Mutable<Ready> = {
      now,
      afterAppend,
      committed: nothing,
      reads,
      droppedReads: take(state.dropped),
      snapshotsWanted: take(state.snapshotsWanted)
    }
    if (state.log.hasWrite() || identityChanged || afterAppend.length > 0) {
      ready.append = this.#takeAppend(state, identityChanged)
    }
    if (state.log.hasCommitted()) ready.committed = this.#takeCommitted(state)
    if (this.#changed()) {
      this.#reported = { role: state.role, leader: state.leader, term: state.term }
      ready.change = this.#reported
    }
    return ready
  }

  #takeReads(state: RaftState): Ready['reads'] {
    const own = state.confirmed.filter(read => read.from === localReader)
    for (const read of state.confirmed) {
      if (read.from === localReader) continue
      state.send({
        type: 'readIndexAnswer',
        from: state.id,
        to: read.from,
        term: state.term,
        token: read.token,
        index: read.index
      })
    }
    state.confirmed = []
    return own
  }

  #takeAppend(state: RaftState, identityChanged: boolean): NonNullable<Ready['append']> {
    const write = state.log.take()
    const append: Mutable<NonNullable<Ready['append']>> = {
      entries: write.entries,
      mustSync: true,
      ack: state.log.ack(state.term)
    }
    if (write.truncateFrom > 0) append.truncateFrom = write.truncateFrom
    if (identityChanged) this.#identitySequence = append.ack.sequence
    // Write the commit index together with the entries, because a replica that has a membership
    // change must know that the previous one is committed.
    if (identityChanged || this.#handedHardState.commit !== state.log.commit) {
      const hardState = { term: state.term, vote: state.vote, commit: state.log.commit }
      this.#handedHardState = hardState
      append.hardState = hardState
    }
    return append
  }

  #takeCommitted(state: RaftState): Ready['committed'] {
    const entries = state.log.takeCommitted(maxCommittedBytes)
    if (state.uncommittedBytes > 0) {
      let bytes = 0
      for (const entry of entries) bytes += entry.data.length
      state.uncommittedBytes = Math.max(0, state.uncommittedBytes - bytes)
    }
    return entries
  }
}

/** Returns the items of a list, and empties it. */
function take<T>(list: T[]): readonly T[] {
  if (list.length === 0) return nothing
  return list.length === 1 ? [list.pop()!] : list.splice(0)
}
