/*
 * Finds a user's changes across a slot move. A device's position names a place in the old set's
 * log, which means nothing here, and comparing all sessions of a large account takes minutes. The
 * changes since that position are the union of:
 *
 * - those in the old set's log after the position, for which that set is asked;
 * - those in this log since the copy began;
 * - the sessions of which this set knew more than the old set when they were imported.
 *
 * Only the leader that has made the whole copy knows the last two. With any other leader, or
 * without a timely response from the old set, the device compares all sessions.
 */

import { isGroup, memberIndexOf } from '@ringset/protocol'
import type { Cursor, LogPosition, PayloadOf } from '@ringset/protocol/packets'
import { LRUCache } from 'lru-cache'
import type { Term } from '#conversation/term.ts'
import { call } from '#kernel/leader/steps.ts'
import type { Steps } from '#kernel/leader/tasks.ts'
import type { ChangeIndex, UserChanges } from './change-index.ts'

type Former = NonNullable<PayloadOf<'SYNC'>['former']>

/** Where a slot has come from. */
interface Origin {
  readonly setId: string
  readonly slotEpoch: number
  /** The index of this log before the first import. */
  readonly index: number
  readonly ahead: Set<string>
}

interface Question {
  readonly askedAtMs: number
  isOpen: boolean
  /** Undefined if the old set cannot tell. */
  heads?: readonly Cursor[]
}

/** How long a device waits for the old set, whose outage must not stop the users here (I-5). */
const patienceMs = 1_000
const questionsMax = 256

export class FormerChanges {
  readonly #term: Term
  readonly #changes: ChangeIndex
  readonly #origins = new Map<number, Origin>()
  readonly #questions = new LRUCache<string, Question>({ max: questionsMax })

  constructor(term: Term, changes: ChangeIndex) {
    this.#term = term
    this.#changes = changes
  }

  /** Call before a slot is copied from its owner, if all its sessions will be imported. */
  begin(slot: number): void {
    const { env, replica } = this.#term
    const { setId, slotEpoch } = env.table().owner(slot)!
    this.#origins.set(slot, { setId, slotEpoch, index: replica.status().applied, ahead: new Set() })
  }

  forget(slot: number): void {
    this.#origins.delete(slot)
  }

  /** Records that the old set had less of an imported session than this set has. */
  noteAhead(slot: number, session: string): void {
    const ahead = this.#origins.get(slot)?.ahead.add(session)
    if (ahead && ahead.size > this.#term.limits.changedSessions) this.forget(slot)
  }

  /**
   * The changes after a position in another log. `pending` means that the device should ask again
   * soon, and undefined that it must compare.
   */
  *changesOf(
    uid: string,
    since: LogPosition
  ): Generator<void, UserChanges | 'pending' | undefined> {
    const { env, machine, rows } = this.#term
    const slot = env.table().slotOf(uid)
    const origin = this.#origins.get(slot)
    if (origin?.slotEpoch !== since.slotEpoch) return undefined
    const { changedSessions } = this.#term.limits
    const { sessionCount, groupCount } = machine.users.counts(rows, slot, uid)
    // A small account compares faster than it could wait.
    if (sessionCount + groupCount <= changedSessions || groupCount > changedSessions)
      return undefined
    const groups = [...machine.users.groups(rows, slot, uid)]
    const seal = machine.formerLogs.lastSeal(rows, slot, since.slotEpoch)
    const question = seal && this.#ask(origin, uid, since, { seal, groups })
    if (question?.isOpen && env.nowMs() < question.askedAtMs + patienceMs) return 'pending'
    if (question?.heads === undefined) return undefined
    const own = yield* this.#changes.changesOf(uid, origin.index, changedSessions, groups)
    if (own.sessions === undefined) return undefined
    const sessions = new Set(own.sessions)
    const active = new Set(own.groups)
    for (const { session, msgid } of question.heads) (msgid === 0 ? sessions : active).add(session)
    for (const session of origin.ahead) {
      if (!isGroup(session) && memberIndexOf(session, uid) >= 0) sessions.add(session)
    }
    for (const group of groups) if (origin.ahead.has(group)) active.add(group)
    if (sessions.size + active.size > changedSessions) return undefined
    return { index: own.index, sessions, groups: [...active] }
  }

  #ask({ setId }: Origin, uid: string, position: LogPosition, former: Former): Question {
    const { env, tasks } = this.#term
    const key = `${position.slotEpoch} ${position.branch} ${position.index} ${uid}`
    const known = this.#questions.get(key)
    if (known !== undefined) return known
    const question: Question = { askedAtMs: env.nowMs(), isOpen: true }
    this.#questions.set(key, question)
    const request = { uid, position, former, share: 0, cursors: [], fromNewest: false, skip: 0 }
    function* ask(term: Term): Steps {
      const answer = yield* call(term, setId, 'SYNC', request)
      question.isOpen = false
      if (answer?.compare === false) question.heads = answer.heads
    }
    tasks.start(ask(this.#term))
    return question
  }

  /**
   * Answers the new set of a user who has left. The `heads` name the `sessions` of `UserChanges`
   * with msgid 0, and its `groups` with 1.
   */
  *answer(
    { uid, position }: PayloadOf<'SYNC'>,
    { seal, groups }: Former
  ): Generator<void, PayloadOf<'SYNC_OK'>> {
    const { machine, rows } = this.#term
    // After a rollback, this log may lack the position, or changes that the new set has copied.
    const isKnown = [position, seal].every(
      mark =>
        mark?.branch &&
        machine.branches.contains(rows, { branch: mark.branch, index: mark.index }, machine.index)
    )
    const since = isKnown ? position!.index : Number.POSITIVE_INFINITY
    const found = yield* this.#changes.changesOf(
      uid,
      since,
      this.#term.limits.changedSessions,
      groups
    )
    const heads = [
      ...[...(found.sessions ?? [])].map(session => ({ session, msgid: 0 })),
      ...found.groups.map(session => ({ session, msgid: 1 }))
    ]
    const compare = found.sessions === undefined
    return {
      heads,
      compare,
      pages: [],
      reads: [],
      more: false,
      position: undefined,
      next: 0,
      costBytes: 0
    }
  }
}
