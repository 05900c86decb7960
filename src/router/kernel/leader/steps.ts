/* The steps that tasks are made of: see tasks.ts. */

import { backoffMs } from '@ringset/base'
import type { PacketHeader, PayloadOf } from '@ringset/protocol/packets'
import type { RowPage, RowRange } from '@ringset/raft'
import {
  type Command,
  type CommandError,
  type Constant,
  commandError,
  isCommandError
} from '../state/commands/command.ts'
import { DueSlots } from './due-slots.ts'
import type { KernelHost } from './host.ts'
import type { CallKind, CallResult, SetCall } from './set-calls.ts'
import { damagedRetryMs, idle, type Steps, type Wait } from './tasks.ts'
import type { KernelTerm } from './term.ts'

/** Waits for the result of a function with a callback. Long reads can use it too. */
export function* resultOf<T>(begin: (done: (result: T) => void) => void): Generator<Wait, T> {
  let result!: T
  yield resume =>
    begin(given => {
      result = given
      resume()
    })
  return result
}

/**
 * Proposes a command, and waits until it is applied.
 * @returns its result. A `CommandError` means that it was not applied, or may not have been.
 */
export function propose<T, Result>(
  { env, proposals }: KernelTerm,
  command: Command<T, Result>,
  fields: NoInfer<Constant<T>>
): Generator<Wait, Result | CommandError> {
  return resultOf(done => {
    if (proposals.propose(command, fields, done)) env.flushIn(0)
    else done(commandError('OVERLOADED'))
  })
}

/** Like `propose`. @returns whether the command was applied, and did not report `done: false`. */
export function* commit<T>(
  term: KernelTerm,
  command: Command<T>,
  fields: NoInfer<Constant<T>>
): Generator<Wait, boolean> {
  const result = yield* propose(term, command, fields)
  return !isCommandError(result) && !('done' in result && result.done === false)
}

type Routing = Partial<Pick<PacketHeader, 'slot' | 'slotEpoch' | 'priority'>>

function* send<K extends CallKind>(
  { calls }: KernelTerm,
  setId: string,
  kind: K,
  payload: PayloadOf<K>,
  routing: Routing
): Generator<Wait, CallResult<K>> {
  let pending: SetCall | undefined
  try {
    return yield* resultOf<CallResult<K>>(done => {
      pending = calls.send(setId, kind, payload, routing, done)
      if (pending === undefined) done('failed')
    })
  } finally {
    calls.cancel(pending)
  }
}

/**
 * Sends a request to the leader of a set, following redirects.
 * @returns the response, or undefined if the call failed.
 */
export function* call<K extends CallKind>(
  term: KernelTerm,
  setId: string,
  kind: K,
  payload: PayloadOf<K>,
  routing: Routing = {}
): Generator<Wait, PayloadOf<`${K}_OK`> | undefined> {
  for (;;) {
    const result = yield* send(term, setId, kind, payload, routing)
    if (result !== 'redirected') return result === 'failed' ? undefined : result
  }
}

/**
 * Sends one request to the set that owns a slot. A redirect counts as a failure, so the caller can
 * count its attempts, and check before each one that it is still wanted.
 */
export function* callSlotOnce<K extends CallKind>(
  term: KernelTerm,
  slot: number,
  kind: K,
  payload: PayloadOf<K>
): Generator<Wait, PayloadOf<`${K}_OK`> | undefined> {
  const { setId, slotEpoch } = term.env.table().owner(slot)!
  const result = yield* send(term, setId, kind, payload, { slot, slotEpoch })
  return typeof result === 'string' ? undefined : result
}

/** Reads one page of rows. */
export function readPage(host: KernelHost, range: RowRange): Generator<Wait, RowPage> {
  return resultOf(done => host.readRows(range, done))
}

/**
 * Visits the rows whose keys start with `prefix`, which must end with a slash, a page at a time.
 * @param visit returns false to stop.
 * @returns false if `visit` has stopped it.
 */
export function* eachPage(
  host: KernelHost,
  prefix: string,
  maxBytes: number,
  visit: (rows: RowPage['rows'], isLast: boolean) => Steps<unknown>
): Steps<boolean> {
  // The character `0` sorts directly after the slash.
  const before = `${prefix.slice(0, -1)}0`
  for (let after = prefix; ;) {
    const { rows, more } = yield* readPage(host, { after, before, maxBytes })
    if ((yield* visit(rows, !more)) === false) return false
    if (!more) return true
    after = rows.at(-1)![0]
  }
}

/** Repeats an attempt until it succeeds. The pause doubles after each failure, up to `mostMs`. */
export function* retry<T>(
  attempt: () => Steps<T | false | undefined>,
  { firstMs = 50, mostMs = 1_000 } = {}
): Steps<T> {
  for (let failures = 0; ; failures++) {
    const result = yield* attempt()
    if (result !== false && result !== undefined) return result
    yield backoffMs(failures, firstMs, mostMs)
  }
}

/** Visits all items, at most `limit` at a time. */
export function* concurrently<T>(
  items: Iterable<T>,
  limit: number,
  visit: (item: T) => Steps<unknown>
): Steps {
  const left = items[Symbol.iterator]()
  function* work(): Steps {
    for (let next = left.next(); !next.done; next = left.next()) yield* visit(next.value)
  }
  yield Array.from({ length: limit }, work)
}

/**
 * Visits each slot that the set owns: once in each term, when it arrives, and whenever it is added
 * to `grown`. It never ends.
 * @param grown the slots with new work. This function empties the set.
 * @param visit returns true if the slot has no work left. Otherwise the next pass visits it again.
 *   A slot with a damaged row waits longer, and does not hold back the others.
 * @param beginPass is called before each pass over the slots that are due.
 */
export function* eachSlot(
  host: KernelHost,
  grown: Set<number>,
  visit: (slot: number) => Steps<boolean>,
  beginPass?: () => void
): Steps {
  const due = new DueSlots(host)
  const retriesAtMs = new Map<number, number>()
  function* tryVisit(slot: number): Steps<boolean> {
    if (retriesAtMs.has(slot) && host.env.nowMs() < retriesAtMs.get(slot)!) return false
    retriesAtMs.delete(slot)
    try {
      return yield* visit(slot)
    } catch (error) {
      host.damage.report(error)
      retriesAtMs.set(slot, host.env.nowMs() + damagedRetryMs)
      return false
    }
  }
  for (; ; yield idle()) {
    beginPass?.()
    for (const slot of grown) due.add(slot)
    grown.clear()
    const unfinished: number[] = []
    for (const slot of due.values()) {
      due.delete(slot)
      if (!(yield* tryVisit(slot))) unfinished.push(slot)
    }
    for (const slot of unfinished) due.add(slot)
  }
}
