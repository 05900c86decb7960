/*
 * Slot moves, as seen by a set's leader. A slot is a hash partition of the users and sessions; a
 * set is a Raft group of routers that owns some slots. To grow or shrink the cluster, a slot must
 * pass to another set with all its data while its users keep sending, and any leader may crash on
 * the way.
 *
 * The arbiters own the routing table, and begin a move by listing it there. The epoch of that table
 * identifies the move: this is the number called `move` in this folder. Then:
 *
 * 1. The old set compares its replicas (`SlotComparer`). The new set then copies the data while
 *    the old set still serves it (`IncomingBatches`).
 * 2. The old set *seals* the slot, which freezes its data (`SlotSource`).
 * 3. The new set copies the rest, and reports `imported` to the arbiters (`ArbiterReports`).
 * 4. The arbiters change the owner in the table. The new set logs `take`, the old one `leave`.
 * 5. The new set fetches messages that it missed, and the old set deletes its rows
 * (`FinishedMoves`).
 *
 * This file is the reconciliation loop on both sides: it compares the table with each slot's state
 * in the set's log (`Ownership`), and starts whichever step is due.
 *
 * Invariants:
 * - At most one set serves a slot. Only the arbiters complete or abort a move; after a timeout, the
 *   old set merely asks them to abort.
 * - Every step is idempotent and is derived from the table and the log, so a new leader continues a
 *   move without its predecessor's in-memory state.
 *
 * docs/internals/slot-moves.md has the states and the special cases.
 */

import { stretchedMs } from '@ringset/base'
import { getOrInsert, restMs } from '@ringset/base/collections'
import { type EndpointId, routerEndpoint } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import type { TableView } from '@ringset/routing-table'
import type { GapPuller } from '../leader/channels/gap-puller.ts'
import { isBehind } from '../leader/host.ts'
import { propose } from '../leader/steps.ts'
import { idle, type Job, Signal, type Steps, type Task } from '../leader/tasks.ts'
import { progressOf } from '../state/moves/arrival-progress.ts'
import { streamingCommands } from '../state/moves/streaming-commands.ts'
import { ArbiterReports } from './arbiter-reports.ts'
import { BackgroundWork } from './background-work.ts'
import { FinishedMoves } from './batches/finished-moves.ts'
import { IncomingBatches, slotPauses } from './batches/incoming-batches.ts'
import { batchRead } from './batches/slot-batch.ts'
import { detectEmptySet } from './empty-set-detector.ts'
import type { MoveTerm } from './move-term.ts'
import { type LoggedSlot, lastSteps } from './next-step.ts'
import { SlotComparer } from './slot-comparer.ts'
import { SlotHolds } from './slot-holds.ts'
import { SlotSource, type SourceTerm } from './slot-source.ts'
import { commitStep, type MoveStep } from './step-proposal.ts'

/**
 * The old set of a sealed slot asks the arbiters to cancel the move if the new set has been silent
 * for `silenceMaxMs`, or has requested no data for `standstillMaxMs`. A move that is only slow
 * continues.
 */
const silenceMaxMs = 5_000
const standstillMaxMs = 60_000
/** The interval of the new set's keepalive, which it sends by requesting the seal again. */
const reminderMs = 1_000
/**
 * Polling interval of `#compare` while nothing changes. It grows with the number of moving slots.
 */
const comparePause = { leastMs: 50, mostMs: 400, msPerSlot: 0.1 }

export interface MoverTerm extends SourceTerm {
  arbiters(): readonly EndpointId[]
  /** Whether an arbiter that could complete a move is reachable. */
  arbiterReachable(): boolean
}

/** The progress of a slot's move into this set: see the message of this name in control.proto. */
export interface SlotArrival {
  readonly slot: number
  readonly copiedBytes: number
  readonly isArriving: boolean
  readonly pauseMs: number
}

/** Drives all moves into and out of this set while this replica leads. */
export class SlotMover {
  /** Serves requests from other sets. */
  readonly source: SlotSource
  readonly holds: SlotHolds
  readonly tasks: readonly Task[] = [
    { run: () => this.#reconcile() },
    { run: () => detectEmptySet(this.#term, epoch => this.#reports.report([0], epoch, 'clean')) }
  ]
  readonly #term: MoveTerm
  readonly #puller: GapPuller
  readonly #comparer: SlotComparer
  readonly #reports: ArbiterReports
  readonly #incoming: IncomingBatches
  /** Starts a comparison in this turn. Waiting for the next tick would prolong a seal. */
  readonly #replanned = new Signal()
  /** Slots whose final step (`take`, `leave` …) is proposed but not yet applied. */
  readonly #stepping = new Set<number>()
  #untracking: Job | undefined
  #remindsAtMs = 0
  #comparesAtMs = 0

  constructor(term: MoverTerm, puller: GapPuller) {
    const background = new BackgroundWork(() => term.admission.requestRate())
    this.#term = { ...term, background, progress: new Signal(), replan: () => this.#replan() }
    this.holds = new SlotHolds(term.env)
    this.#comparer = new SlotComparer(term, background, this.holds)
    this.source = new SlotSource(term, this.#comparer, this.holds)
    this.#puller = puller
    this.#reports = new ArbiterReports(term.env, term.arbiters, () => term.calls.nextSequence())
    this.#incoming = new IncomingBatches(this.#term, term.arbiterReachable)
  }

  onTable(): void {
    this.#replan()
  }

  #replan(): void {
    this.#comparesAtMs = 0
    this.#replanned.raise()
  }

  *#reconcile(): Steps {
    const { env, machine } = this.#term
    // A split restarts cleaning and settling, because it changes which slot a session belongs to.
    const finished = new FinishedMoves(this.#term, this.#puller, this.#comparer)
    let comparedChanges = -1
    let isMoving = false
    try {
      for (; ; yield idle(this.#replanned, isMoving ? 0 : restMs)) {
        for (; isBehind(this.#term); yield idle(this.#replanned, 0)) this.#reports.pullTable()
        if (machine.ownership.changes !== comparedChanges || env.nowMs() >= this.#comparesAtMs) {
          comparedChanges = machine.ownership.changes
          isMoving = this.#compare(env.table(), finished)
        }
        finished.readOutboxes()
      }
    } finally {
      finished.cancel()
    }
  }

  /** What this replica knows about the moves of these slots into its set. */
  arrivals(slots: readonly number[]): SlotArrival[] {
    const { machine, rows } = this.#term
    return slots.flatMap(slot => {
      const state = machine.ownership.state(rows, slot)
      const isArriving = state === 'importing' || state === 'imported'
      const move = machine.ownership.move(rows, slot)
      const progress = isArriving ? progressOf(rows, slot, move) : undefined
      const pause = isArriving ? undefined : this.#term.lasting(slotPauses).get(slot)
      const isCurrent = pause?.slotEpoch === machine.ownership.slotEpoch(rows, slot)
      const pauseMs = isCurrent ? Math.ceil(pause.sealedMs) : 0
      const copiedBytes = progress?.copiedBytes ?? 0
      return isArriving || isCurrent ? { slot, copiedBytes, isArriving, pauseMs } : []
    })
  }

  /** Handles a response from the arbiters. */
  onAnswer(answer: Packet<'MOVE_REPORT_OK'> | Packet<'ERROR'>): void {
    if (this.#reports.onAnswer(answer) === true) this.#replan()
  }

  /**
   * Compares every moving slot with the table, and starts the steps and reports that are due.
   * @returns whether any slot is moving.
   */
  #compare(view: TableView, finished: FinishedMoves): boolean {
    const { env, machine, rows, setId, tasks, progress } = this.#term
    const { ownership } = machine
    const unsettled = ownership.unsettled(rows).map(slot => ({
      slot,
      state: ownership.state(rows, slot),
      slotEpoch: ownership.slotEpoch(rows, slot),
      move: ownership.move(rows, slot)
    }))
    const { leastMs, mostMs, msPerSlot } = comparePause
    const count = Math.max(unsettled.length, view.table!.moves.length)
    this.#comparesAtMs = env.nowMs() + Math.min(leastMs + count * msPerSlot, mostMs)
    const waiting = unsettled.filter(({ slot }) => !this.#stepping.has(slot))
    for (const step of lastSteps(view, setId, waiting)) tasks.start(this.#takeStep(step))
    const listed = unsettled.filter(({ slot, move }) => view.move(slot)?.epoch === move)
    const imported = listed.flatMap(({ slot, state }) => (state === 'imported' ? slot : []))
    this.source.keep(slot => ownership.state(rows, slot) === 'sealed')
    this.#comparer.keep((slot, move) => view.move(slot)?.epoch === move)
    this.holds.keep(slot => view.move(slot) !== undefined || ownership.state(rows, slot) === 'gone')
    this.#reports.keep(new Set(listed.map(({ slot }) => slot)))
    this.#report(view, imported, 'imported')
    this.#report(view, this.#stuck(view, listed), 'stuck')
    this.#incoming.update(view)
    this.#remind(view, imported)
    finished.update(unsettled)
    this.#untrack(view)
    progress.raise()
    return count > 0
  }

  /** Ends the write logs whose moves are over in both the table and the log. */
  #untrack(view: TableView): void {
    const { machine, rows, tasks } = this.#term
    const slots = machine.writeLog.tracked(rows).filter(({ slot, move }) => {
      const isOver = view.epoch > move && view.move(slot)?.epoch !== move
      return isOver && machine.ownership.state(rows, slot) !== 'sealed'
    })
    if (slots.length === 0 || this.#untracking?.isDone === false) return
    this.#untracking = tasks.start(propose(this.#term, streamingCommands.untrackSlots, { slots }))
  }

  *#takeStep(step: MoveStep): Steps {
    for (const slot of step.slots) this.#stepping.add(slot)
    if (!(yield* commitStep(this.#term, step))) yield 0
    for (const slot of step.slots) this.#stepping.delete(slot)
    this.#replan()
  }

  #report(view: TableView, slots: readonly number[], outcome: 'imported' | 'stuck'): void {
    for (const batch of this.#byOrigin(view, slots)) {
      this.#reports.report(batch, view.move(batch[0]!)!.epoch, outcome)
    }
  }

  /** Groups moving slots by move and source set. */
  #byOrigin(view: TableView, slots: readonly number[]): number[][] {
    const groups = new Map<string, number[]>()
    for (const slot of slots) {
      const origin = `${view.owner(slot)!.setId} ${view.move(slot)!.epoch}`
      getOrInsert(groups, origin, () => []).push(slot)
    }
    return [...groups.values()]
  }

  /** The sealed slots whose new set has timed out. The arbiters are asked to abort their moves. */
  #stuck(view: TableView, listed: readonly LoggedSlot[]): number[] {
    const { env } = this.#term
    const nowMs = env.nowMs()
    return listed.flatMap(({ slot, state }) => {
      if (state !== 'sealed') return []
      const { askedAtMs, readAtMs } = this.source.activity(slot)
      if (nowMs - readAtMs > standstillMaxMs) return slot
      if (nowMs - askedAtMs <= silenceMaxMs) return []
      const { to } = view.move(slot)!
      const routers = view.set(to)?.routers ?? []
      const lagsMs = routers.map(({ replicaId }) => env.lagMs(routerEndpoint(to, replicaId)))
      // Extend the timeout for an overloaded set, whose elections also take longer.
      return nowMs - askedAtMs > stretchedMs(silenceMaxMs, 4 * Math.max(0, ...lagsMs)) ? slot : []
    })
  }

  /**
   * Sends the old sets a keepalive by requesting the seal again. While this set waits for its disks
   * or for the arbiters it requests no data, and the old set would assume that it has failed.
   */
  #remind(view: TableView, imported: readonly number[]): void {
    const { env, calls } = this.#term
    if (env.nowMs() < this.#remindsAtMs) return
    this.#remindsAtMs = env.nowMs() + reminderMs
    for (const slots of this.#byOrigin(view, [...imported, ...this.#incoming.sealedSlots()])) {
      const slot = slots[0]!
      const seal = batchRead('seal', slots, view.move(slot)!.epoch)
      calls.send(view.owner(slot)!.setId, 'SLOT_READ', seal, { slot }, () => {})
    }
  }
}
