/*
 * Keeps a move from spreading wrong rows. A move copies the rows of one replica, the old set's
 * leader, and then deletes those of all replicas. If the leader is wrong, that destroys the right
 * version. So the leader compares a slot's rows with its followers (`ReplicaApi.checkRanges`)
 * twice: before it lets the new set read them, and before it deletes them.
 *
 * The first comparison precedes the copy, because the new set keeps whatever it has read, even if
 * another leader serves the rest. Copies of other slots' sessions are compared when the new set
 * asks for their messages, since it usually has most of them already.
 *
 * Invariants:
 * - Each leader compares for itself, and nothing is stored.
 * - No comparison delays a sealed slot, whose users are waiting.
 * - A slot whose replicas differ delays no other slot.
 */

import { getOrInsert } from '@ringset/base/collections'
import { batchLimits, type SessionRange } from '@ringset/protocol/packets'
import type { KeyRange, RangeCheck } from '@ringset/raft'
import { resultOf } from '../leader/steps.ts'
import type { Job, Steps } from '../leader/tasks.ts'
import type { KernelTerm } from '../leader/term.ts'
import { slotPrefix } from '../state/rows/row-keys.ts'
import { timelineKey } from '../state/sessions/timelines.ts'
import type { BackgroundWork } from './background-work.ts'
import type { SlotHolds } from './slot-holds.ts'

/** A slot, with its size if a scan has measured it: see `SlotContents`. */
export interface SizedSlot {
  readonly slot: number
  readonly sizeBytes?: number
}

/** What this leader has compared for one move of a slot. */
interface Progress {
  readonly move: number
  isCompared: boolean
  /** The sessions of other slots whose messages are compared. */
  readonly copies: Set<string>
  /** The comparison in progress, if it is not done. */
  job: Job | undefined
  /** After a difference, the slot is not compared again before this time. */
  retriesAtMs: number
}

/** The most ranges in one check. The first check has fewer, in case they are large. */
const rangesMax = 256
const firstRanges = 16
/** The pause before a slot that differs is compared again. */
export const differingPauseMs = 2_000
const unansweredPauseMs = 100
/** So many unanswered checks in a row are reported. Fewer are normal around an election. */
const unansweredMax = 5

/** Compares the rows of slots that leave this set, on the leader. */
export class SlotComparer {
  readonly #term: KernelTerm
  readonly #background: BackgroundWork
  readonly #holds: SlotHolds
  readonly #slots = new Map<number, Progress>()
  /**
   * The comparison of the last large slot. Large slots take turns, so that the first ends early.
   */
  #large: Job | undefined
  #missed = ''

  constructor(term: KernelTerm, background: BackgroundWork, holds: SlotHolds) {
    this.#term = term
    this.#background = background
    this.#holds = holds
  }

  /** Whether this leader has compared the slot's own rows for this move. */
  isCompared(slot: number, move: number): boolean {
    const progress = this.#slots.get(slot)
    return progress?.move === move && progress.isCompared
  }

  /**
   * Starts comparing the slots that need it.
   * @param onEnd called when a comparison that this call has started ends.
   * @returns whether any of the slots is being compared.
   */
  compareSlots(slots: readonly SizedSlot[], move: number, onEnd: () => void): boolean {
    const due = slots.filter(({ slot }) => {
      const progress = this.#progressOf(slot, move)
      return !progress.isCompared && this.#isDue(progress)
    })
    const isLarge = ({ sizeBytes = 0 }: SizedSlot): boolean => sizeBytes >= batchLimits.largeBytes
    const large = due.find(isLarge)
    const small = due.filter(slot => !isLarge(slot))
    if (small.length > 0) this.#start(small, move, onEnd)
    if (large !== undefined && this.#large?.isDone !== false)
      this.#large = this.#start([large], move, onEnd)
    return slots.some(({ slot }) => this.#progressOf(slot, move).job?.isDone === false)
  }

  /**
   * Starts comparing the messages that a slot needs of other slots' sessions, once for each
   * session.
   * @param onEnd called when a comparison that this call has started ends.
   */
  compareCopies(
    { slot, move }: { readonly slot: number; readonly move: number },
    wanted: readonly SessionRange[],
    onEnd: () => void
  ): 'compared' | 'running' | 'differing' {
    const { routes, tasks } = this.#term
    const progress = this.#progressOf(slot, move)
    const open = (): SessionRange[] =>
      wanted.filter(it => !progress.copies.has(it.session) && routes.homeSlot(it.session) !== slot)
    if (open().length > 0 && this.#isDue(progress))
      progress.job = tasks.start(this.#compareCopies(slot, progress, open(), onEnd))
    if (open().length === 0) return 'compared'
    return progress.job?.isDone === false ? 'running' : 'differing'
  }

  /** Forgets the slots whose moves have ended. */
  keep(isMoving: (slot: number, move: number) => boolean): void {
    for (const [slot, { move }] of this.#slots) if (!isMoving(slot, move)) this.#slots.delete(slot)
  }

  /** Compares the rows of slots now. @returns the slots that are equal. The others are held. */
  *equalSlots(slots: readonly SizedSlot[]): Steps<number[]> {
    const numbers = slots.map(({ slot }) => slot)
    if (yield* this.#isEqual(numbers, this.#rangesOf(slots))) return numbers
    if (slots.length === 1) {
      this.#holds.hold(numbers, 'differing')
      return []
    }
    const half = slots.length >> 1
    const first = yield* this.equalSlots(slots.slice(0, half))
    return [...first, ...(yield* this.equalSlots(slots.slice(half)))]
  }

  #progressOf(slot: number, move: number): Progress {
    if (this.#slots.get(slot)?.move !== move) this.#slots.delete(slot)
    return getOrInsert(this.#slots, slot, () => ({
      move,
      isCompared: false,
      copies: new Set<string>(),
      job: undefined,
      retriesAtMs: 0
    }))
  }

  #isDue({ job, retriesAtMs }: Progress): boolean {
    return job?.isDone !== false && this.#term.env.nowMs() >= retriesAtMs
  }

  #start(slots: readonly SizedSlot[], move: number, onEnd: () => void): Job {
    const all = new Map(slots.map(({ slot }) => [slot, this.#progressOf(slot, move)]))
    const job = this.#term.tasks.start(this.#compareSlots(slots, all, onEnd))
    for (const progress of all.values()) progress.job = job
    return job
  }

  *#compareSlots(
    slots: readonly SizedSlot[],
    all: ReadonlyMap<number, Progress>,
    onEnd: () => void
  ): Steps {
    const equal = new Set(yield* this.equalSlots(slots))
    for (const [slot, progress] of all) {
      progress.isCompared = equal.has(slot)
      this.#end(progress, progress.isCompared)
    }
    onEnd()
  }

  *#compareCopies(
    slot: number,
    progress: Progress,
    wanted: readonly SessionRange[],
    onEnd: () => void
  ): Steps {
    const { routes, machine, rows } = this.#term
    const { slotCount } = machine.ownership.newestSpace(rows)
    const distinct = [...new Map(wanted.map(range => [range.session, range])).values()]
    const ranges = distinct.flatMap(({ session, from, to }) => {
      // A session's rows are stored under its original slot: see `StoredKeys`.
      const keyOf = (msgid: number): string =>
        timelineKey(routes.homeSlot(session) % slotCount, session, msgid)
      return from > to ? [] : { after: keyOf(Math.max(from - 1, 0)), through: keyOf(to) }
    })
    const isEqual = yield* this.#isEqual([slot], ranges)
    if (isEqual) for (const { session } of wanted) progress.copies.add(session)
    else this.#holds.hold([slot], 'differing')
    this.#end(progress, isEqual)
    onEnd()
  }

  #end(progress: Progress, isEqual: boolean): void {
    progress.job = undefined
    progress.retriesAtMs = isEqual ? 0 : this.#term.env.nowMs() + differingPauseMs
  }

  /**
   * The stored rows of slots, with adjacent slots in one range. The names of a split slot are
   * stored among those of its original slot, which an empty one does not need.
   */
  #rangesOf(slots: readonly SizedSlot[]): KeyRange[] {
    const { slotCount } = this.#term.machine.ownership.newestSpace(this.#term.rows)
    const prefixes = slots.flatMap(({ slot, sizeBytes }) =>
      slot < slotCount || sizeBytes === 0 ? slot : [slot, slot % slotCount]
    )
    const ranges: KeyRange[] = []
    let previous = Number.NaN
    for (const prefix of [...new Set(prefixes)].sort((a, b) => a - b)) {
      const after = prefix === previous + 1 ? ranges.pop()!.after : `${slotPrefix(prefix)}/`
      // The character `0` sorts directly after the slash.
      ranges.push({ after, through: `${slotPrefix(prefix)}0` })
      previous = prefix
    }
    return ranges
  }

  /** Checks ranges to their end. All checks but the first are throttled as background work. */
  *#isEqual(slots: readonly number[], ranges: readonly KeyRange[]): Steps<boolean> {
    let left = ranges
    for (let width = firstRanges, unanswered = 0; left.length > 0;) {
      const asked = left.slice(0, width)
      const result = yield* this.#check(asked, left !== ranges)
      if (result.outcome === 'differing') return false
      if (result.outcome === 'equal') {
        this.#noteMissed(result.missed)
        left = [...result.rest, ...left.slice(width)]
        // Replicas read all ranges that are asked for, even those that no longer fit into the
        // check.
        const ended = asked.length - result.rest.length
        width = result.rest.length === 0 ? Math.min(4 * width, rangesMax) : ended + 1
        unanswered = 0
        continue
      }
      if (++unanswered >= unansweredMax) this.#holds.hold(slots, 'unanswered')
      yield unansweredPauseMs
    }
    this.#holds.release(slots)
    return true
  }

  *#check(ranges: readonly KeyRange[], isThrottled: boolean): Steps<RangeCheck> {
    const { env, replica } = this.#term
    const worker = {}
    while (isThrottled && !this.#background.begin(worker, env.nowMs())) yield 0
    try {
      return yield* resultOf<RangeCheck>(done => replica.checkRanges(ranges, done))
    } finally {
      this.#background.end(worker, env.nowMs())
    }
  }

  #noteMissed(replicas: readonly number[]): void {
    const missed = replicas.join(' ')
    if (missed !== '' && missed !== this.#missed)
      this.#term.env.log.warn('slots_compared_without', { replicas: missed })
    this.#missed = missed
  }
}
