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
 * - A leader whose rows are disputed divides nothing, because the corrections derive from its rows.
 * - Additions are logged before removals, so some slot always refers to a needed copy.
 */

import { parseSession } from '@ringset/protocol'
import { slotOfKey, slotTotal } from '@ringset/routing-table'
import { commit, concurrently, readPage } from '../leader/steps.ts'
import type { Steps } from '../leader/tasks.ts'
import type { KernelTerm } from '../leader/term.ts'
import type { FieldsOf } from '../state/commands/command.ts'
import { slotCommands } from '../state/commands/slot-commands.ts'
import { slotRowKey } from '../state/rows/row-keys.ts'
import { listingRows, slotGroupRows } from '../state/sessions/group-copies.ts'
import { divisionCommands, mayEndDivision } from '../state/splits/division-commands.ts'
import { divisionPrefix } from '../state/splits/divisions.ts'
import { slotsWithRows } from './batches/slot-scan.ts'
import type { SlotHolds } from './slot-holds.ts'

/** The maximum number of concurrent divisions. Each has one read or command in flight. */
const divisionsMax = 8
const pageBytes = 16 * 1024
const needsPerEntry = 200
/** The number of slot families scanned together. One command divides all that have no groups. */
const familiesPerEntry = 1_024
/** The pause after a pass in which some divisions had to wait. */
const passPauseMs = 200

type Need = FieldsOf<typeof divisionCommands.divideGroups>['needs'][number]

/** The task that logs the splits of the routing table, and carries out their divisions. */
export function* divideSlots(term: KernelTerm, holds: SlotHolds): Steps {
  const { ownership } = term.machine
  const space = ownership.newestSpace(term.rows)
  for (; space.splits !== undefined; yield passPauseMs) {
    if (slotTotal(ownership.space(term.rows)) < slotTotal(space)) {
      // Every log entry carries the splits, but an idle set writes none, so propose an entry.
      yield* commit(term, slotCommands.routeEpoch, { epoch: 0 })
      continue
    }
    const originals = [...(yield* idsUnder(term, divisionPrefix))].map(Number).sort((a, b) => a - b)
    if (originals.length === 0) break
    if (term.replica.comparison().isDisputed) {
      holds.hold(originals, 'undivided')
      continue
    }
    const left: number[] = []
    while (originals.length > 0) {
      left.push(...(yield* divideTogether(term, originals.splice(0, familiesPerEntry))))
    }
    yield* concurrently(left, divisionsMax, function* (original) {
      yield 0
      yield* divide(term, original)
    })
  }
  // The next split restarts this task.
  yield Number.POSITIVE_INFINITY
}

/** Returns a division's slots, or undefined while any of them is moving. */
function slotsAtRest(term: KernelTerm, original: number): number[] | undefined {
  const { machine, rows } = term
  const { divisions, ownership } = machine
  const { parts } = divisions.of(rows, original)
  const slots = [...new Set(parts.flatMap(({ parent, slot }) => [parent, slot]))]
  // Also wait for `SlotSettler`, which finds a slot's groups by the rows that a division changes.
  const isAtRest = (slot: number): boolean =>
    ownership.state(rows, slot) === 'owned' && ownership.move(rows, slot) === 0
  return slots.every(isAtRest) ? slots : undefined
}

/** Divides the families that need no correction, and returns the remaining families. */
function* divideTogether(term: KernelTerm, originals: readonly number[]): Steps<number[]> {
  const { machine, rows } = term
  const due = originals.flatMap(original => {
    const { changedIndex, hasGroups } = machine.divisions.of(rows, original)
    const slots = slotsAtRest(term, original)
    if (slots === undefined || (hasGroups && !mayEndDivision(machine, rows, original))) return []
    return { original, changedIndex, slots: hasGroups ? [] : slots }
  })
  const withGroups = yield* slotsWithRows(
    term,
    due.flatMap(({ slots }) => slots),
    slotGroupRows.name
  )
  const families = due.filter(({ slots }) => !slots.some(slot => withGroups.has(slot)))
  if (families.length > 0) yield* commit(term, divisionCommands.endDivisions, { families })
  const divided = new Set(families)
  return due.flatMap(family => (divided.has(family) ? [] : family.original))
}

function* divide(term: KernelTerm, original: number): Steps {
  const { machine, rows } = term
  const { changedIndex, hasGroups } = machine.divisions.of(rows, original)
  const slots = slotsAtRest(term, original)
  if (slots === undefined) return
  const needs = hasGroups ? [] : yield* corrections(term, slots)
  for (let isLast = hasGroups; !isLast;) {
    const some = needs.splice(0, needsPerEntry)
    isLast = needs.length === 0
    const command = { original, changedIndex, needs: some, isLast }
    if (!(yield* commit(term, divisionCommands.divideGroups, command))) return
  }
  if (mayEndDivision(machine, rows, original))
    yield* commit(term, divisionCommands.endDivision, { original })
}

/**
 * Compares the groups that these slots list with the groups that they need, and returns the
 * corrections. Additions come first, so that a copy always belongs to at least one slot.
 */
function* corrections(term: KernelTerm, slots: readonly number[]): Steps<Need[]> {
  const { machine, rows } = term
  const space = machine.ownership.space(rows)
  const named = new Map<number, Set<string>>()
  for (const slot of slots) {
    named.set(slot, yield* idsUnder(term, slotRowKey(slot, slotGroupRows.name, '')))
  }
  const all = new Set([...named.values()].flatMap(sessions => [...sessions]))
  const needs: Need[] = []
  for (const [slot, sessions] of all.size === 0 ? [] : named) {
    const prefix = slotRowKey(slot, listingRows, '')
    const listed = yield* idsUnder(term, prefix, id => id.split('/', 2).join('/'))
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
function* idsUnder(
  term: KernelTerm,
  prefix: string,
  convert = (id: string) => id
): Steps<Set<string>> {
  const found = new Set<string>()
  for (let after = prefix; ;) {
    const range = { after, before: `${prefix.slice(0, -1)}0`, maxBytes: pageBytes }
    const { rows, more } = yield* readPage(term, range)
    for (const [key] of rows) found.add(convert(key.slice(prefix.length)))
    if (!more) return found
    after = rows.at(-1)![0]
  }
}
