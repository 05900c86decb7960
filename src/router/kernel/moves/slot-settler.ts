/*
 * The last step of a move in the new set (slot-mover.ts has the overview). A set keeps a *copy* of
 * each session of its users, fed by the session's *home* set. During a move, a home with an older
 * routing table may have sent messages to the old set only. So the settler asks the home of each
 * session for newer messages, through `GapPuller`, and then logs `settle`. The slot is already
 * served meanwhile.
 *
 * Invariant: a home answers only once it routes by a table that names this set. Each message is
 * therefore either covered by the response or sent here later.
 *
 * A large slot takes minutes. So the settler first asks the old set which sessions changed there
 * after the seal, and renews those ahead of the others.
 *
 * The settler also exchanges each session's read cursors with the set of the other member, who may
 * have moved at the same time.
 */

import type { RowPage } from '@ringset/raft'
import type { GapPuller, RenewalCaller } from '../leader/channels/gap-puller.ts'
import { isBehind } from '../leader/host.ts'
import { commit, eachPage } from '../leader/steps.ts'
import type { Job, Steps } from '../leader/tasks.ts'
import type { KernelTerm } from '../leader/term.ts'
import { channelCommands } from '../state/commands/channel-commands.ts'
import { progressOf } from '../state/moves/arrival-progress.ts'
import { slotRowKey, slotRowName } from '../state/rows/row-keys.ts'
import { slotGroupRows } from '../state/sessions/group-copies.ts'
import { sessionsOfPage } from '../state/sessions/user-index.ts'
import { readSlot } from './move-term.ts'
import { commitStep } from './step-proposal.ts'

/** Small, because a gap that a user is waiting for is pulled after the sessions of a page. */
const pageBytes = 4 * 1024
const pauseMs = 100

/** Brings the copies of one arrived slot up to date, on the leader. */
export class SlotSettler implements RenewalCaller {
  readonly #term: KernelTerm
  readonly #slot: number
  readonly #epoch: number
  readonly #puller: GapPuller
  /** Renewals and proposals in flight. The next page is read when there are none. */
  #open = 0
  /** The pages do not wait for this job's requests, because the old set may have failed. */
  #late: Job | undefined

  /** @param epoch the slot's ownership epoch. */
  constructor(term: KernelTerm, slot: number, epoch: number, puller: GapPuller) {
    this.#term = term
    this.#slot = slot
    this.#epoch = epoch
    this.#puller = puller
  }

  *run(): Steps {
    try {
      yield* this.#renewListed(slotGroupRows.name, ([key]) => [slotRowName(key).id])
      yield* this.#renewListed('user-page', row => sessionsOfPage(...row))
      const step = { step: 'settle', slots: [this.#slot], move: 0, epoch: this.#epoch } as const
      while (!(yield* commitStep(this.#term, step))) yield* this.#pause(pauseMs)
    } finally {
      this.#late?.cancel()
      this.#puller.withdraw(this)
    }
  }

  renewed(): void {
    this.#open--
  }

  *#pause(leastMs: number): Steps {
    do yield leastMs
    while (this.#open > 0 || isBehind(this.#term))
  }

  /** Renews the sessions that the slot's rows of one kind refer to. */
  #renewListed(
    kind: string,
    sessionsOf: (row: RowPage['rows'][number]) => readonly string[]
  ): Steps<unknown> {
    return eachPage(this.#term, slotRowKey(this.#slot, kind, ''), pageBytes, (rows, isLast) =>
      this.#renewPage(rows.flatMap(sessionsOf), isLast)
    )
  }

  *#renewPage(sessions: readonly string[], isLast: boolean): Steps {
    if (!isLast) this.#late ??= this.#term.tasks.start(this.#renewLate())
    yield* this.#renew(sessions)
    yield* this.#pause(0)
  }

  /** Renews the sessions that the old set's write log lists after the seal. */
  *#renewLate(): Steps {
    const { machine, rows } = this.#term
    const slot = this.#slot
    const arrival = progressOf(rows, slot, machine.ownership.move(rows, slot))
    if (arrival === undefined) return
    const request = { slot, epoch: arrival.move, part: 'late' as const, after: '', ranges: [] }
    for (let cursor = { log: arrival.log, position: arrival.position }; ; yield pauseMs) {
      const answer = yield* readSlot(this.#term, arrival.source, { ...request, cursor })
      if (answer === undefined) continue
      yield* this.#renew(answer.rows.map(({ key }) => slotRowName(key).id))
      if (!answer.changes?.backlog) return
      cursor = answer.changes.cursor
    }
  }

  /** Begins to renew these sessions, and waits until their states are queued. */
  *#renew(sessions: readonly string[]): Steps {
    this.#open += sessions.length + 1
    for (const session of sessions) this.#puller.renew(session, this)
    yield sessions.map(session => this.#sendState(session))
    this.#open--
  }

  /** Sends a session's state to the other members' sets. A set replies if it has a newer state. */
  *#sendState(session: string): Steps {
    for (; ; yield 0) {
      if (isBehind(this.#term)) continue
      const { slot, localMembers, targetSets } = this.#term.routes.route(session)
      const fields = { slot, session, msgid: 0, localMembers, targetSets }
      if (targetSets.length === 0) return
      if (yield* commit(this.#term, channelCommands.redirect, fields)) return
    }
  }
}
