/*
 * Repairs the sessions of a set that an operator has resumed after a rollback (set-resumption.ts).
 * Each session has a *home* set, which assigns its msgids, and *copies* in the sets of its other
 * members. After a rollback, a copy may have messages that the home has lost, or different messages
 * under the same msgids. Before the set serves again, its leader:
 *
 * 1. compares the sessions whose home is here with all copies. A copy that continues the chosen
 *    history extends the home. A copy that conflicts with it is dropped by its set;
 * 2. adds a *break* to each session, a jump to much higher msgids;
 * 3. drops those of its own copies that their homes contradict.
 *
 * Invariants:
 * - Every message of the chosen history keeps its msgid (I-1 in docs/architecture.md).
 * - Afterwards a msgid names the same message in a session's home and its copies (I-2).
 * - No copy is dropped before its home has read it: a home that is being resumed too answers step 3
 *   only after its own step 2.
 */

import { differ, eraMessages, isBreak, lastBefore } from '@ringset/protocol'
import { encodeMessage } from '@ringset/protocol/content'
import { inRepairOrder, ownersOf, resumptionOf, type TableView } from '@ringset/routing-table'
import type { Fence } from '#kernel/leader/fence/fence.ts'
import { commit, eachPage } from '#kernel/leader/steps.ts'
import type { Signal, Steps } from '#kernel/leader/tasks.ts'
import type { KernelTerm } from '#kernel/leader/term.ts'
import type { Command, Constant } from '#kernel/state/commands/command.ts'
import { recoveryCommands } from '#kernel/state/commands/recovery-commands.ts'
import { slotCommands } from '#kernel/state/commands/slot-commands.ts'
import { dropCommands } from '#kernel/state/fence/drop-commands.ts'
import { resumeCommands } from '#kernel/state/fence/resume-commands.ts'
import { slotRowKey, slotRowName } from '#kernel/state/rows/row-keys.ts'
import { messagesOf, readMessage, type SessionRef } from '#kernel/state/sessions/timelines.ts'
import { targetSetsOf } from '../arrival/scanned-arrival.ts'
import { slotsWithRows } from '../batches/slot-scan.ts'
import { type Answer, readSlot, type SlotRead } from '../move-term.ts'

export interface RepairTerm extends KernelTerm {
  readonly fence: Pick<Fence, 'state' | 'maySendTo'>
  /** Wakes `dropCopies`. */
  readonly dropBegun: Signal
}

/** Identifies a slot's sessions in another set. `setId` defaults to the slot's current owner. */
interface Source {
  readonly slot: number
  readonly setId?: string
}

/** Identifies a message within a session. */
interface Place {
  readonly session: string
  readonly msgid: number
}

const rangesMax = 200
const pageBytes = 16 * 1024
const retryMs = 50

/**
 * Returns the source and target sets of ongoing slot moves, which also move users' copies. Moves
 * that are waiting for a set resumed at `epoch` are excluded.
 */
export function setsMovingCopies(view: TableView, epoch: number): string[] {
  return view.table!.moves.flatMap(({ slot, to }) => {
    const sets = [view.owner(slot)!.setId, to]
    return sets.some(id => resumptionOf(view.table, id)?.epoch === epoch) ? [] : sets
  })
}

/** One attempt at the repair. A new leader starts over. */
export class SessionRepair {
  readonly #term: RepairTerm
  /** The epoch of the resumption. The slots arrive as if in a move of this epoch. */
  readonly #move: number

  constructor(term: RepairTerm) {
    this.#term = term
    this.#move = term.machine.resumption.ofGroup(term.rows).epoch
  }

  *run(): Steps {
    const { env, machine, rows, setId } = this.#term
    // Commit a dummy command, because any entry records the table's splits in the log.
    yield* this.#commit(slotCommands.routeEpoch, { epoch: 0 })
    yield* this.#completeDrop()
    const slots = machine.ownership.slotsIn(rows, 'importing')
    const move = this.#move
    // Connections and derived indexes are deleted, as in a move.
    for (const kind of machine.catalog.namesOf('discarded')) {
      yield* this.#eachPage(slots, kind, (slot, ids) => {
        const deleted = ids.map(id => ({ key: slotRowKey(slot, kind, id), value: Buffer.alloc(0) }))
        return this.#importRows(slot, deleted)
      })
    }
    yield* this.#repairHomes(slots)
    yield* this.#eachPage(slots, 'session', (slot, ids) => this.#completeSessions(slot, ids))
    yield* this.#commit(slotCommands.slotSteps, { step: 'imported', slots, move, epoch: 0 })
    const owners = ownersOf(env.table().table!.runs)
    const foreign = owners.flatMap((owner, slot) => (owner === setId ? [] : slot))
    yield* this.#eachPage(foreign, 'session', (slot, ids) => this.#checkCopies(slot, ids))
    yield* this.#completeDrop()
    yield* this.#commit(resumeCommands.resumed, {})
    env.log.warn('set_resumed', { setId })
  }

  /** A move between two other sets can hide a copy from a pass, so the pass is then repeated. */
  *#repairHomes(slots: readonly number[]): Steps {
    const { env, setId: own } = this.#term
    for (;;) {
      const table = env.table().table!
      const sets = inRepairOrder(table, id => resumptionOf(table, id)?.epoch === this.#move)
      for (const slot of slots) {
        for (const setId of sets) if (setId !== own) yield* this.#compareCopies({ setId, slot })
      }
      while (setsMovingCopies(env.table(), this.#move).length > 0) yield* this.#pause()
      if (env.table().table!.runs.every(({ slotEpoch }) => slotEpoch <= table.epoch)) return
    }
  }

  *#compareCopies(source: Source): Steps {
    const { machine, rows } = this.#term
    const { slot } = source
    const breakMsgid = machine.eras.get(rows, slot) * eraMessages
    let after = ''
    do {
      const page = yield* this.#ask(source, { part: 'sessions', after })
      // Skip sessions that a previous leader has already completed by adding their break.
      const copies = (page?.sessions ?? []).filter(
        ({ session }) => this.#latest({ slot, session }) < breakMsgid
      )
      const newestCommon = copies.map(({ session, msgid }) => {
        return { session, msgid: Math.min(msgid, this.#latest({ slot, session })) }
      })
      const diverged = yield* this.#diverged(source, newestCommon)
      for (const place of diverged) {
        const from = yield* this.#forkMsgid(source, place)
        const ranges = [{ session: place.session, from, to: from, staged: undefined }]
        yield* this.#ask(source, { part: 'drop', ranges })
      }
      const matching = copies.filter((_, at) => !diverged.includes(newestCommon[at]!))
      yield* this.#importMessages(source, matching)
      after = page?.next ?? ''
    } while (after !== '')
  }

  /**
   * Returns the places where this set's message differs from the source's. Two timelines that agree
   * on a message agree on all earlier ones. A message that has expired counts as equal.
   */
  *#diverged(source: Source, places: readonly Place[]): Steps<Place[]> {
    const { machine, rows } = this.#term
    const ownAt = ({ session, msgid }: Place) => readMessage(rows, { ...source, session }, msgid)
    const isKept = ({ session, msgid }: Place): boolean =>
      msgid > 0 && msgid >= machine.sessions.get(rows, source.slot, session).first
    // These msgids were skipped by a break in this set.
    const diverged = places.filter(place => isKept(place) && ownAt(place) === undefined)
    for (let open = places.filter(ownAt); open.length > 0;) {
      const ranges = open.slice(0, rangesMax).map(({ session, msgid }) => {
        return { session, from: msgid, to: msgid, staged: undefined }
      })
      const answer = yield* this.#ask(source, { ranges })
      if (answer === undefined) break
      const found = new Map(answer.messages.map(({ session, message }) => [session, message]))
      const expired = new Set(answer.bases?.map(({ session }) => session))
      // A response may be truncated, but it always covers the first range.
      open = open.filter((place, at) => {
        const theirs = found.get(place.session)
        if (expired.has(place.session)) return false
        if (theirs === undefined && at > 0) return true
        // The home may have made this set drop its copy in the meantime.
        const own = ownAt(place)
        if (own && (theirs === undefined || differ(own, theirs))) diverged.push(place)
        return false
      })
    }
    return diverged
  }

  /** Searches backwards from a diverged message for the first divergence. */
  *#forkMsgid(source: Source, { session, msgid }: Place): Steps<number> {
    const { env, rows } = this.#term
    const at = { slot: source.slot, session }
    let common = msgid
    do {
      const [own] = messagesOf(rows, at, common, this.#latest(at))
      common =
        own !== undefined && isBreak(own) ? Math.min(lastBefore(own), common - 1) : common - 1
    } while ((yield* this.#diverged(source, [{ session, msgid: common }])).length > 0)
    env.log.warn('session_diverged', { ...source, session, msgid: common + 1 })
    return common + 1
  }

  /** Imports messages from the source, extending each session up to its place in `newest`. */
  *#importMessages(source: Source, newest: readonly Place[]): Steps {
    const { slot } = source
    const head = { slot, move: this.#move }
    const rangeOf = ({ session, msgid }: Place) => {
      const staged = this.#term.rules.bases.cursorOf({ slot, session })
      return { session, from: this.#latest({ slot, session }) + 1, to: msgid, staged }
    }
    const isIncomplete = (place: Place): boolean => rangeOf(place).from <= place.msgid
    for (
      let open = newest.filter(isIncomplete);
      open.length > 0;
      open = open.filter(isIncomplete)
    ) {
      const ranges = open.slice(0, rangesMax).map(rangeOf)
      const answer = yield* this.#ask(source, { ranges })
      if (answer === undefined) return
      const bases = (answer.bases ?? []).map(base => ({ ...base, slot }))
      if (bases.length > 0) yield* this.#commit(slotCommands.importBases, { ...head, bases })
      const messages = answer.messages.map(({ session, message }) => {
        return { session, message: encodeMessage(message) }
      })
      yield* this.#commit(recoveryCommands.importCopies, { ...head, messages })
      // No progress means that the source has deleted its copy in the meantime.
      const { from, staged } = rangeOf(open[0]!)
      if (from === ranges[0]!.from && staged?.next === ranges[0]!.staged?.next) open.shift()
    }
  }

  /** Adds the breaks, and releases the attachments of messages that the copies have deleted. */
  *#completeSessions(slot: number, ids: readonly string[]): Steps {
    const head = { slot, move: this.#move }
    const sessions = ids.map(id => ({ session: id, targetSets: targetSetsOf(this.#term, id) }))
    const era = this.#term.machine.eras.get(this.#term.rows, slot)
    yield* this.#commit(slotCommands.breakSessions, { ...head, era, sessions })
    const { attachments } = this.#term.rules
    for (const prefix of ids.flatMap(session => attachments.prefixOf({ slot, session }) ?? [])) {
      yield* eachPage(this.#term, prefix, pageBytes, page =>
        this.#importRows(slot, attachments.orphaned(page.map(([key]) => key)))
      )
    }
  }

  *#importRows(slot: number, rows: Answer['rows']): Steps {
    if (rows.length === 0) return
    yield* this.#commit(slotCommands.importRows, { slot, move: this.#move, rows })
  }

  /** Drops copies that conflict with their home set. They are pulled again once the set serves. */
  *#checkCopies(slot: number, sessions: readonly string[]): Steps {
    const newest = sessions.map(session => ({ session, msgid: this.#latest({ slot, session }) }))
    for (const place of yield* this.#diverged({ slot }, newest)) {
      const forkMsgid = yield* this.#forkMsgid({ slot }, place)
      yield* this.#commit(dropCommands.dropCopy, { slot, session: place.session, forkMsgid })
      this.#term.dropBegun.raise()
    }
  }

  /** Waits for `dropCopies`. */
  *#completeDrop(): Steps {
    const { machine, rows } = this.#term
    while (machine.resumption.ofGroup(rows).dropping) yield* this.#pause()
  }

  #latest({ slot, session }: SessionRef): number {
    const { machine, rows } = this.#term
    return machine.sessions.get(rows, slot, session).latest
  }

  /** Pages through the ids of all rows of one kind in these slots. */
  *#eachPage(
    slots: readonly number[],
    kind: string,
    visit: (slot: number, ids: string[]) => Steps
  ): Steps {
    for (const slot of yield* slotsWithRows(this.#term, slots, kind)) {
      yield* eachPage(this.#term, slotRowKey(slot, kind, ''), pageBytes, function* (rows) {
        const ids = rows.map(([key]) => slotRowName(key).id)
        if (ids.length > 0) yield* visit(slot, ids)
      })
    }
  }

  /** Waits before a retry, and for as long as the set is fenced. */
  *#pause(): Steps {
    do yield retryMs
    while (this.#term.fence.state !== 'resuming')
  }

  *#commit<T>(command: Command<T>, fields: NoInfer<Constant<T>>): Steps {
    while (!(yield* commit(this.#term, command, fields))) yield* this.#pause()
  }

  /**
   * Sends a request until the source answers.
   * @returns undefined if the set has been removed, or the owner is lost.
   */
  *#ask(
    { slot, setId }: Source,
    { part = 'messages', after = '', ranges = [] }: Partial<SlotRead>
  ): Steps<Answer | undefined> {
    const { env } = this.#term
    const request = { slot, epoch: this.#move, part, after, ranges, ofCopies: true } as const
    for (;;) {
      const set = env.table().set(setId ?? env.table().owner(slot)!.setId)
      if (set === undefined || (setId === undefined && set.state === 'lost')) return undefined
      const answer = yield* readSlot(this.#term, set.id, request)
      if (answer !== undefined) return answer
      yield* this.#pause()
    }
  }
}
