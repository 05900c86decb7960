/*
 * The receiving side of a slot move (../slot-mover.ts has the overview). A slot may hold a long
 * history, but its users are blocked from the moment the old set *seals* (freezes) it. So the data
 * is pre-copied, as in the live migration of a virtual machine: each *pass* fetches what was added
 * since the previous one, while the old set keeps serving. `SlotBatch` decides when to seal, and a
 * final pass fetches the rest.
 *
 * This file has the steps that `StreamedArrival` and `ScannedArrival` share. Pages are requested
 * from the old set's `SlotSource` with SLOT_READ, and proposed to this set's Raft log as *imports*.
 *
 * Invariants:
 * - Imports are logged in the order in which they were read, at most `importsMax` at a time.
 * - The final pass accepts data of the old set only from a replica that knows of the seal.
 * - Each step is idempotent, so it may be repeated after a failed import or an election.
 */

import { assert } from '@ringset/base'
import { encodeMessage } from '@ringset/protocol/content'
import { messageBytes, type SessionRange, type WriteLogCursor } from '@ringset/protocol/packets'
import { readPage } from '#kernel/leader/steps.ts'
import type { Job, Steps } from '#kernel/leader/tasks.ts'
import type { Command, Constant } from '#kernel/state/commands/command.ts'
import { recoveryCommands } from '#kernel/state/commands/recovery-commands.ts'
import type { ArrivingSlot, MovedSession } from '#kernel/state/commands/slot-commands.ts'
import { slotCommands } from '#kernel/state/commands/slot-commands.ts'
import { slotPrefix } from '#kernel/state/rows/row-keys.ts'
import { isCopied } from '#kernel/state/rows/row-kind.ts'
import { slotGroupRows } from '#kernel/state/sessions/group-copies.ts'
import { knowsMore } from '#kernel/state/sessions/session-state.ts'
import { type Answer, type MoveTerm, readSlot, type SlotRead, until } from '../move-term.ts'
import { isDone } from '../step-proposal.ts'
import { sessionStateBytes } from '../write-log-reader.ts'

/** The set from which the slot is copied. */
export interface ArrivalSource {
  readonly setId: string
  /** Whether the set is lost. One replica then serves its remaining data, which is frozen. */
  readonly lost: boolean
  /** The share (up to 1) of a `BackgroundWork` slice that the first page needs. */
  readonly share: number
}

const rangesMax = 200
/** Pause after a failed request or import. */
export const pauseMs = 30
/** The maximum number of imports in flight. Further data waits. */
const importsMax = 4
const overlapLoadMax = 0.25
/** The maximum size of the existing rows that one entry modifies. */
const changeBytes = 16 * 1024
const deleted = Buffer.alloc(0)

/** Copies one slot into this set, on the leader. */
export abstract class Arrival {
  /** The slot is sealed after this many passes, even if the last one was large. */
  abstract readonly passesMax: number
  /**
   * Whether a pass is running. One before the seal ends when its data is on disk, and the last one
   * when all data has been proposed. A failed import starts it again.
   */
  isCopying = false
  protected readonly head: ArrivingSlot
  protected readonly source: ArrivalSource
  protected readonly term: MoveTerm
  /** The newest msgid that is being logged, for each session whose state is not logged yet. */
  protected readonly held = new Map<string, number>()
  /** The number of imports that are proposed but not yet applied. */
  protected imports = 0
  protected isSealed = false
  /** The set whose copies of the slot's sessions are being read instead of the old set, if any. */
  protected copySet: string | undefined
  readonly #onPassEnd: () => void
  /**
   * Whether a piece of a *base* is being logged. A base is a session's state before its oldest
   * stored message. A large base comes in pieces, and the next request depends on the last result.
   */
  #awaitsPiece = false
  /** The last pass; undefined after `cancel`. */
  #job: Job | undefined
  #hasHadSlice = false

  constructor(term: MoveTerm, head: ArrivingSlot, source: ArrivalSource, onPassEnd: () => void) {
    this.term = term
    this.head = head
    this.source = source
    this.#onPassEnd = onPassEnd
    term.rules.arrivals.forget(head.slot)
  }

  /** The size of the current pass. The slot may be sealed after a pass of at most 1. */
  abstract get lag(): number

  /** How much of the slot's write log is imported, if the arrival follows one. */
  get cursor(): WriteLogCursor | undefined {
    return undefined
  }

  /** Begins a pass. */
  copy(delayMs = 0): void {
    this.#job?.cancel()
    this.isCopying = true
    this.#job = this.term.tasks.start(this.#run(delayMs))
  }

  /** Begins the last pass. The old set must have confirmed the seal, or be lost. */
  copyRest(): void {
    this.isSealed = true
    this.copy()
  }

  cancel(): void {
    this.#job?.cancel()
    this.#job = undefined
    this.endSlice()
  }

  *#run(delayMs: number): Steps {
    if (delayMs > 0) yield delayMs
    yield* this.pass()
    this.isCopying = false
    this.#onPassEnd()
  }

  /** After a pause, begins a pass that relies only on what is stored. */
  #restart(): void {
    this.cancel()
    this.held.clear()
    this.copySet = undefined
    this.forget()
    this.copy(pauseMs)
  }

  protected abstract pass(): Steps

  /** Drops the progress that is kept in memory. */
  protected abstract forget(): void

  /** Whether the next page of messages may be read now. Otherwise it is asked again later. */
  protected abstract mayCopyMessages(): boolean

  /** Called for each response with the size of its data. */
  protected abstract onPage(sizeBytes: number, part: SlotRead['part'], answer: Answer): void

  /** Waits until all imports are applied. */
  protected importsApplied(): Steps {
    return until(this.term, () => this.imports === 0)
  }

  /**
   * Acquires permission to copy the next page, or returns false if the copy must wait. Before the
   * seal, copying is throttled as background work. After the seal, users wait, so there is no
   * limit.
   */
  protected beginSlice(): boolean {
    if (this.isSealed) return true
    const { background } = this.term
    // A small slot has one page, unless its users have long conversations with other slots.
    const share = this.#hasHadSlice ? 1 : this.source.share
    const nowMs = this.term.env.nowMs()
    // Unless users need the time, a page is read while the previous one is logged.
    const importsBefore = background.load(nowMs) < overlapLoadMax ? 1 : 0
    const hasBegun = this.imports <= importsBefore && background.begin(this, nowMs, share)
    this.#hasHadSlice ||= hasBegun
    return hasBegun
  }

  protected endSlice(): void {
    this.term.background.end(this, this.term.env.nowMs())
  }

  protected sessionsOf({ sessions }: Answer): MovedSession[] {
    return sessions.map(({ session, msgid, state, senders }) => {
      const slot = this.term.routes.homeSlot(session)
      return { slot, session, latest: msgid, state, senders }
    })
  }

  /** Requests the missing messages of these sessions, page by page. */
  protected *copyMessages(sessions: readonly MovedSession[]): Steps {
    let first = 0
    const isComplete = (): boolean => {
      // Skip the complete sessions for good, because this runs in each tick of a wait.
      while (first < sessions.length && this.#heldOf(sessions[first]!) >= sessions[first]!.latest)
        first++
      return first >= sessions.length
    }
    for (;;) {
      yield* until(this.term, () => !this.#awaitsPiece && (isComplete() || this.mayCopyMessages()))
      if (first >= sessions.length) return
      const ranges = this.#missingRanges(sessions.slice(first))
      const answer = yield* this.ask({ part: 'messages', ranges })
      yield* this.#importBases(answer.bases ?? [])
      yield* this.#importMessages(answer)
      // An empty response means that the other set has deleted its copy in the meantime.
      const isEmpty = answer.messages.length === 0 && !answer.bases?.length
      if (isEmpty && this.copySet !== undefined) first++
    }
  }

  #missingRanges(sessions: readonly MovedSession[]): SessionRange[] {
    const ranges: SessionRange[] = []
    for (const moved of sessions) {
      const from = this.#heldOf(moved) + 1
      if (from > moved.latest) continue
      const staged = this.term.rules.bases.cursorOf(moved)
      ranges.push({ session: moved.session, from, to: moved.latest, staged })
      if (ranges.length === rangesMax) break
    }
    return ranges
  }

  *#importMessages(answer: Answer): Steps {
    const messages = answer.messages.map(({ session, message }) => {
      const slot = this.term.routes.homeSlot(session)
      return { slot, session, msgid: message.msgid, message: encodeMessage(message) }
    })
    const fields = () => ({ ...this.head, messages })
    const endSlice = (): void => this.endSlice()
    if (this.copySet === undefined)
      yield* this.import(slotCommands.importMessages, fields, endSlice)
    else yield* this.import(recoveryCommands.importCopies, fields, endSlice)
    for (const { session, msgid } of messages) this.held.set(session, msgid)
  }

  *#importBases(found: NonNullable<Answer['bases']>): Steps {
    if (found.length === 0) return
    const { routes, rules } = this.term
    const bases = found.map(base => ({ ...base, slot: routes.homeSlot(base.session) }))
    const hasPiece = rules.bases.isPiece(bases.at(-1)!.base)
    const onResult = (): void => {
      if (hasPiece) this.#awaitsPiece = false
    }
    yield* this.import(slotCommands.importBases, () => ({ ...this.head, bases }), onResult)
    this.#awaitsPiece = hasPiece
    for (const { session, base } of hasPiece ? bases.slice(0, -1) : bases) {
      this.held.set(session, rules.bases.firstAfter(base) - 1)
    }
  }

  #heldOf({ slot, session }: MovedSession): number {
    const { machine, rows } = this.term
    const { latest } = machine.sessions.get(rows, slot, session)
    return Math.max(latest, this.held.get(session) ?? 0)
  }

  /** Makes sessions visible. All their messages must be stored or being logged. */
  protected *importSessions(sessions: readonly MovedSession[]): Steps {
    if (sessions.length === 0) return
    const onResult = (): void => {
      const { machine, rows } = this.term
      for (const { slot, session, latest, state } of sessions) {
        const row = machine.sessions.get(rows, slot, session)
        if (this.held.get(session)! <= row.latest) this.held.delete(session)
        if (row.latest <= latest && !knowsMore(row, state)) continue
        this.term.rules.arrivals.noteAhead(this.head.slot, session)
      }
    }
    yield* this.import(slotCommands.importSessions, () => ({ ...this.head, sessions }), onResult)
  }

  protected *importRows(rows: Answer['rows'], onResult?: () => void): Steps {
    if (rows.length === 0) onResult?.()
    else yield* this.import(slotCommands.importRows, () => ({ ...this.head, rows }), onResult)
  }

  /**
   * Deletes the rows that an unfinished pre-copy has imported, because the old set may have deleted
   * some of them since. The list of groups stays: it is the only way to find their copies.
   */
  protected clearRows(): Steps {
    const kinds = this.term.machine.catalog
      .slotKinds()
      .flatMap(({ name, move }) => (isCopied(move) && name !== slotGroupRows.name ? name : []))
    return this.deleteRows(kinds)
  }

  protected deleteRows(kinds: readonly string[]): Steps {
    return this.change(kinds, keys => this.importRows(keys.map(key => ({ key, value: deleted }))))
  }

  /** Changes the slot's existing rows of these kinds, a page at a time. */
  protected *change(kinds: readonly string[], visit: (keys: readonly string[]) => Steps): Steps {
    for (const kind of kinds) {
      let after = ''
      do {
        yield* this.importsApplied()
        const { keys, next } = yield* this.readKeys(kind, after, changeBytes)
        if (keys.length > 0) yield* visit(keys)
        after = next
      } while (after !== '')
    }
  }

  /** Reads a page of the slot's keys in this set. A cursor is empty at the start and at the end. */
  protected *readKeys(
    kind: string,
    after: string,
    maxBytes: number
  ): Steps<{ keys: string[]; next: string }> {
    const prefix = `${slotPrefix(this.head.slot)}/${kind}`
    const range = { after: after || `${prefix}/`, before: `${prefix}0`, maxBytes }
    const { rows, more } = yield* readPage(this.term, range)
    return { keys: rows.map(([key]) => key), next: more ? rows.at(-1)![0] : '' }
  }

  /** Sends SLOT_READ to the current source, until it answers. */
  protected *ask(fields: Pick<SlotRead, 'part'> & Partial<SlotRead>): Steps<Answer> {
    const { env, background } = this.term
    const { head, copySet, cursor } = this
    const ofCopies = copySet !== undefined || undefined
    const request = {
      slot: head.slot,
      epoch: head.move,
      after: '',
      ranges: [],
      ofCopies,
      cursor,
      ...fields
    }
    for (; ; yield pauseMs) {
      if (copySet !== undefined && env.table().set(copySet) === undefined) {
        // The set was removed, and its copies may have moved to sets already read. The restart
        // cancels this pass.
        this.#restart()
        continue
      }
      const answer = yield* readSlot(
        this.term,
        copySet ?? this.source.setId,
        request,
        this.isSealed
      )
      if (answer === undefined) continue
      background.noteSource(env.nowMs(), answer.requestRate ?? 0)
      this.onPage(bytesOf(answer), request.part, answer)
      return answer
    }
  }

  /**
   * Proposes an import, but does not wait for its result, so that reading and logging overlap. It
   * waits only while `importsMax` imports are in flight, or the log has no room.
   * @param fields called when the command is written, because they may depend on the routing table.
   */
  protected *import<T>(
    command: Command<T, { readonly done: boolean }>,
    fields: () => NoInfer<Constant<T>>,
    onResult?: () => void
  ): Steps {
    for (; ; yield pauseMs) {
      yield* until(this.term, () => this.imports < importsMax)
      const isProposed = this.term.proposals.propose(command, fields(), result => {
        assert(this.imports > 0, 'an import has one result')
        this.imports--
        onResult?.()
        // The log may only have been full. If the move has ended instead, the batch cancels this.
        if (!isDone(result) && this.#job !== undefined) this.#restart()
        this.term.progress.raise()
      })
      if (isProposed) break
    }
    this.imports++
  }
}

function bytesOf({ rows, sessions, messages, bases = [] }: Answer): number {
  let bytes = 0
  for (const { key, value } of rows) bytes += key.length + value.length
  for (const { session } of sessions) bytes += session.length + sessionStateBytes
  for (const { session, message } of messages) bytes += session.length + messageBytes(message)
  for (const { base } of bases) bytes += base.length
  return bytes
}
