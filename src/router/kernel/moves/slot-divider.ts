/*
 * Finishes the splits of slots. Adding a tenant splits a new slot off each original slot, without
 * rewriting any row. An original slot and those split off it form a *family*. At first the family's
 * records of which slot needs which chat group are inexact, so a move would take along the wrong
 * copies. The *division* corrects them (see `Divisions`).
 *
 * The leader makes passes over the open divisions. It reads which groups the users of each slot
 * have, but no messages, and proposes the differences. Divisions of families without groups are
 * completed in bulk.
 *
 * Invariants:
 * - A family is divided only while none of its slots moves, and `SlotSource` holds back a move
 *   until the division has ended.
 * - Additions are logged before removals, so some slot always refers to a needed copy.
 */

import { restMs } from '@ringset/base/collections/tick-list.ts'
import { parseSession } from '@ringset/protocol/session.ts'
import { slotOfKey, slotTotal } from '@ringset/routing-table/slot-of.ts'
import type { KernelTerm } from '../leader/term.ts'
import type { FieldsOf } from '../state/commands/command.ts'
import { slotCommands } from '../state/commands/slot-commands.ts'
import { slotRowKey } from '../state/rows/row-keys.ts'
import { listingRows, slotGroupRows } from '../state/sessions/group-copies.ts'
import { divisionCommands, mayEndDivision } from '../state/splits/division-commands.ts'
import { divisionPrefix } from '../state/splits/divisions.ts'
import { type PrefixPage, propose, readPage, type Steps, slotsWithRows } from './steps.ts'

/** The maximum number of concurrent divisions. Each has one read or command in flight. */
const runsMax = 8
const needsPerEntry = 200
/** The number of slot families scanned together. One command divides all that have no groups. */
const familiesPerEntry = 1_024
/** The pause after a pass in which some divisions had to wait. */
const passPauseMs = 200

type Need = FieldsOf<typeof divisionCommands.divideGroups>['needs'][number]

/** The in-memory progress of one Raft term. Replacing the object cancels its running work. */
const newProgress = () => ({
  /** The total number of slots when a pass last found no division. A new split raises the total. */
  dividedTotal: 0,
  /** The original slots that this pass has yet to visit. */
  queue: [] as number[],
  runs: 0,
  passAtMs: 0
})
type Progress = ReturnType<typeof newProgress>

/** Logs the splits of the routing table, and carries out their divisions. */
export class SlotDivider {
  readonly #term: KernelTerm
  readonly #progress = newProgress()

  constructor(term: KernelTerm) {
    this.#term = term
  }

  tick(): number {
    const { env, machine, rows } = this.#term
    const progress = this.#progress
    const space = machine.ownership.newestSpace(rows)
    if (space.splits === undefined || slotTotal(space) === progress.dividedTotal) return restMs
    const isIdle = progress.runs + progress.queue.length === 0
    if (isIdle && env.nowMs() >= progress.passAtMs) this.#run(progress, this.#beginPass(progress))
    for (let left = runsMax - progress.runs; left > 0 && progress.queue.length > 0; left--) {
      this.#run(progress, this.#divide(progress.queue.shift()!))
    }
    return progress.runs + progress.queue.length > 0 ? 0 : restMs
  }

  #run(progress: Progress, steps: Steps): void {
    const resume = (): void => {
      const step = progress === this.#progress ? steps.next().value : undefined
      if (step !== undefined) step(resume)
      else {
        progress.runs--
        progress.passAtMs = this.#term.env.nowMs() + passPauseMs
      }
    }
    progress.runs++
    resume()
  }

  *#beginPass(progress: Progress): Steps {
    const { machine, rows } = this.#term
    const total = slotTotal(machine.ownership.space(rows))
    if (total < slotTotal(machine.ownership.newestSpace(rows))) {
      // Every log entry carries the splits, but an idle set writes none, so propose an entry.
      yield* propose(this.#term, slotCommands.routeEpoch, { epoch: 0 })
      return
    }
    const originals = [...(yield* this.#ids(divisionPrefix, id => id))].map(Number)
    if (originals.length === 0) progress.dividedTotal = total
    originals.sort((a, b) => a - b)
    while (originals.length > 0) {
      progress.queue.push(...(yield* this.#divideTogether(originals.splice(0, familiesPerEntry))))
    }
  }

  /** Returns a division's slots, or undefined while any of them is moving. */
  #slotsAtRest(original: number): number[] | undefined {
    const { machine, rows } = this.#term
    const { divisions, ownership } = machine
    const { parts } = divisions.of(rows, original)
    const slots = [...new Set(parts.flatMap(({ parent, slot }) => [parent, slot]))]
    // Also wait for `SlotSettler`, which finds a slot's groups by the rows that a division changes.
    const isAtRest = (slot: number): boolean =>
      ownership.state(rows, slot) === 'owned' && ownership.move(rows, slot) === 0
    return slots.every(isAtRest) ? slots : undefined
  }

  /** Divides the families that need no correction, and returns the remaining families. */
  *#divideTogether(originals: readonly number[]): Steps<number[]> {
    const { machine, rows } = this.#term
    const due = originals.flatMap(original => {
      const { changedIndex, hasGroups } = machine.divisions.of(rows, original)
      const slots = this.#slotsAtRest(original)
      if (slots === undefined || (hasGroups && !mayEndDivision(machine, rows, original))) return []
      return { original, changedIndex, slots: hasGroups ? [] : slots }
    })
    const withGroups = yield* slotsWithRows(
      this.#term,
      due.flatMap(({ slots }) => slots),
      [slotGroupRows.name]
    )
    const families = due.filter(({ slots }) => !slots.some(slot => withGroups.has(slot)))
    if (families.length > 0) yield* propose(this.#term, divisionCommands.endDivisions, { families })
    const divided = new Set(families)
    return due.flatMap(family => (divided.has(family) ? [] : family.original))
  }

  *#divide(original: number): Steps {
    const { machine, rows } = this.#term
    const { changedIndex, hasGroups } = machine.divisions.of(rows, original)
    const slots = this.#slotsAtRest(original)
    if (slots === undefined) return
    const needs = hasGroups ? [] : yield* this.#corrections(slots)
    for (let isLast = hasGroups; !isLast;) {
      const some = needs.splice(0, needsPerEntry)
      isLast = needs.length === 0
      const command = { original, changedIndex, needs: some, isLast }
      if (!(yield* propose(this.#term, divisionCommands.divideGroups, command))) return
    }
    if (mayEndDivision(machine, rows, original))
      yield* propose(this.#term, divisionCommands.endDivision, { original })
  }

  /**
   * Compares the groups that these slots list with the groups that they need, and returns the
   * corrections. Additions come first, so that a copy always belongs to at least one slot.
   */
  *#corrections(slots: readonly number[]): Steps<Need[]> {
    const { machine, rows } = this.#term
    const space = machine.ownership.space(rows)
    const named = new Map<number, Set<string>>()
    for (const slot of slots) {
      named.set(slot, yield* this.#ids(slotRowKey(slot, slotGroupRows.name, ''), id => id))
    }
    const all = new Set([...named.values()].flatMap(sessions => [...sessions]))
    const needs: Need[] = []
    for (const [slot, sessions] of all.size === 0 ? [] : named) {
      const prefix = slotRowKey(slot, listingRows, '')
      const listed = yield* this.#ids(prefix, id => id.split('/', 2).join('/'))
      for (const session of all) {
        const isHome = slotOfKey(parseSession(session).routingKey, space) === slot
        const isNeeded = isHome || listed.has(session)
        if (isNeeded !== sessions.has(session)) needs.push({ slot, session, isNeeded })
      }
    }
    // If the table has received another split meanwhile, the listings lack its users. The command
    // then comes after that split in the log, and has no effect.
    return needs.sort((a, b) => Number(b.isNeeded) - Number(a.isNeeded))
  }

  /** The distinct results of `convert` for the ids of all rows with a prefix. */
  *#ids(prefix: string, convert: (id: string) => string): Steps<Set<string>> {
    const found = new Set<string>()
    for (let after: string | undefined = prefix; after !== undefined;) {
      const page: PrefixPage = yield* readPage(this.#term, prefix, after)
      for (const [key] of page.rows) found.add(convert(key.slice(prefix.length)))
      after = page.next
    }
    return found
  }
}
