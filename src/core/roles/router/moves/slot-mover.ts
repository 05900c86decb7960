import { getOrInsert } from '#base/collections/lookup.ts'
import { restMs } from '#base/collections/tick-list.ts'
import { stretchedMs } from '#base/retry/recurring-lag.ts'
import { type EndpointId, routerEndpoint } from '#protocol/endpoint.ts'
import type { Packet } from '#protocol/packets/packet.ts'
import type { TableView } from '#protocol/table/table-view.ts'
import type { GapPuller } from '../leader/channels/gap-puller.ts'
import type { CommandOf } from '../state/commands.ts'
import { ArbiterReports } from './arbiter-reports.ts'
import { BackgroundWork } from './background-work.ts'
import { EndedMoves } from './batches/ended-moves.ts'
import { IncomingBatches } from './batches/incoming-batches.ts'
import { batchRead } from './batches/slot-batch.ts'
import { EmptySetDetector } from './empty-set-detector.ts'
import { type LoggedSlot, lastSteps } from './next-step.ts'
import type { ArrivalPorts } from './slot-arrival.ts'
import { SlotSource, type SourcePorts } from './slot-source.ts'
import { proposeStep } from './step-proposal.ts'

/**
 * The old set of a sealed slot asks the arbiters to cancel the move if the new set has been silent
 * for the first of these two times, or has requested no data for the second. A move that is only
 * slow continues.
 */
const silenceMaxMs = 5_000
const standstillMaxMs = 60_000
/** The new set repeats its request for the seal at this interval, as a sign of life. */
const reminderMs = 1_000
/** Without an event, all moving slots are visited after a pause, which grows with their number. */
const comparePause = { leastMs: 50, mostMs: 400, msPerSlot: 0.1 }

export interface MoverPorts
  extends Omit<ArrivalPorts, 'turn' | 'replan' | 'background'>,
    SourcePorts {
  /** Whether an arbiter is reachable that could complete a move. */
  arbiterReachable(): boolean
}

/**
 * Moves slots between sets, on the leader. It compares the table with the log for each slot in a
 * move, and takes the next step. Only the table tells whether a move is in progress, complete or
 * cancelled; see docs/internals/slot-moves.md.
 */
export class SlotMover {
  /** Answers requests of other sets. */
  readonly source: SlotSource
  readonly #ports: ArrivalPorts & MoverPorts
  readonly #puller: GapPuller
  readonly #reports: ArbiterReports
  #incoming: IncomingBatches
  #ended: EndedMoves
  #emptySet: EmptySetDetector
  readonly #stepping = new Set<number>()
  #remindsAtMs = 0
  #comparesAtMs = 0
  /** The value of `Ownership.changes` at the last comparison with the table. */
  #comparedChanges = -1
  #hasUnsettled = false
  /** A state has changed: the next step starts in this turn, because users of a slot wait. */
  hasWork = false

  constructor(ports: MoverPorts, puller: GapPuller, arbiters: () => readonly EndpointId[]) {
    const turn = (): void => {
      this.hasWork = true
    }
    this.#ports = { ...ports, background: new BackgroundWork(), turn, replan: this.#replan }
    this.source = new SlotSource(ports)
    this.#puller = puller
    const { env, calls } = ports.parts
    this.#reports = new ArbiterReports(env, arbiters, () => calls.nextSequence())
    this.#incoming = new IncomingBatches(this.#ports, ports.arbiterReachable)
    this.#ended = new EndedMoves(this.#ports, puller)
    this.#emptySet = this.#newDetector()
  }

  onLeadership(): void {
    this.#emptySet = this.#newDetector()
    this.#incoming.stop()
    this.#incoming = new IncomingBatches(this.#ports, this.#ports.arbiterReachable)
    this.onSplit()
    this.#stepping.clear()
    this.source.keep(() => false)
    this.#reports.clear()
  }

  onTable(): void {
    this.#replan()
  }

  readonly #replan = (): void => {
    this.#comparesAtMs = 0
    this.hasWork = true
  }

  /** Begins all cleaning and settling again, because these know the former slots of sessions. */
  onSplit(): void {
    this.#ended.stop()
    this.#ended = new EndedMoves(this.#ports, this.#puller)
    this.#comparesAtMs = 0
  }

  /** Takes the steps that have become possible in this turn. True when there may be proposals. */
  resume(): boolean {
    this.tick()
    return true
  }

  tick(): number {
    const { env, machine, rows } = this.#ports.parts
    const view = env.table()
    const hasEvent = machine.ownership.changes !== this.#comparedChanges
    this.hasWork = false
    if (view.table === undefined) return 0
    if (view.epoch < machine.ownership.routeEpoch(rows)) {
      this.#reports.pullTable()
      return 0
    }
    if (hasEvent || env.nowMs() >= this.#comparesAtMs) this.#compare(view)
    this.#incoming.tick()
    this.#ended.tick()
    this.#emptySet.tick(view)
    return view.table.moves.length > 0 || this.#hasUnsettled ? 0 : restMs
  }

  /** Takes an answer of the arbiters. */
  onAnswer(answer: Packet<'MOVE_REPORT_OK'> | Packet<'ERROR'>): void {
    if (this.#reports.onAnswer(answer) === true) this.#replan()
  }

  #newDetector(): EmptySetDetector {
    const report = (epoch: number): void => this.#reports.report([0], epoch, 'clean')
    return new EmptySetDetector(this.#ports.parts, report)
  }

  #compare(view: TableView): void {
    const { env, machine, rows, setId } = this.#ports.parts
    const { ownership } = machine
    this.#comparedChanges = ownership.changes
    const unsettled = ownership.unsettled(rows).map(slot => ({
      slot,
      state: ownership.state(rows, slot),
      slotEpoch: ownership.slotEpoch(rows, slot),
      move: ownership.move(rows, slot)
    }))
    this.#hasUnsettled = unsettled.length > 0
    const { leastMs, mostMs, msPerSlot } = comparePause
    const count = Math.max(unsettled.length, view.table!.moves.length)
    this.#comparesAtMs = env.nowMs() + Math.min(leastMs + count * msPerSlot, mostMs)
    const waiting = unsettled.filter(({ slot }) => !this.#stepping.has(slot))
    for (const step of lastSteps(view, setId, waiting)) this.#propose(step)
    const listed = unsettled.filter(({ slot, move }) => view.move(slot)?.epoch === move)
    const imported = listed.flatMap(({ slot, state }) => (state === 'imported' ? slot : []))
    this.source.keep(slot => ownership.state(rows, slot) === 'sealed')
    this.#reports.keep(new Set(listed.map(({ slot }) => slot)))
    this.#report(view, imported, 'imported')
    this.#report(view, this.#stuck(view, listed), 'stuck')
    this.#incoming.update(view)
    this.#remind(view, imported)
    this.#ended.update(unsettled)
  }

  #propose(step: CommandOf<'slotSteps'>): void {
    const { slots } = step
    const isProposed = proposeStep(this.#ports, step, () => {
      for (const slot of slots) this.#stepping.delete(slot)
      this.#replan()
    })
    if (isProposed) for (const slot of slots) this.#stepping.add(slot)
  }

  #report(view: TableView, slots: readonly number[], outcome: 'imported' | 'stuck'): void {
    for (const batch of this.#byOrigin(view, slots)) {
      this.#reports.report(batch, view.move(batch[0]!)!.epoch, outcome)
    }
  }

  /** Divides moving slots into lists that share their move and their old set. */
  #byOrigin(view: TableView, slots: readonly number[]): number[][] {
    const groups = new Map<string, number[]>()
    for (const slot of slots) {
      const origin = `${view.owner(slot)!.setId} ${view.move(slot)!.epoch}`
      getOrInsert(groups, origin, () => []).push(slot)
    }
    return [...groups.values()]
  }

  /** The sealed slots whose new set does not work on them. */
  #stuck(view: TableView, listed: readonly LoggedSlot[]): number[] {
    const { env } = this.#ports.parts
    const nowMs = env.nowMs()
    return listed.flatMap(({ slot, state }) => {
      if (state !== 'sealed') return []
      const { askedAtMs, readAtMs } = this.source.activity(slot)
      if (nowMs - readAtMs > standstillMaxMs) return slot
      if (nowMs - askedAtMs <= silenceMaxMs) return []
      const { to } = view.move(slot)!
      const routers = view.set(to)?.routers ?? []
      const lagsMs = routers.map(({ replicaId }) => env.lagMs(routerEndpoint(to, replicaId)))
      // A starved set also needs longer for an election.
      return nowMs - askedAtMs > stretchedMs(silenceMaxMs, 4 * Math.max(0, ...lagsMs)) ? slot : []
    })
  }

  /**
   * Repeats the request for the seal, as a sign of life. While this set waits for its disks or for
   * the arbiters, it has nothing else to request.
   */
  #remind(view: TableView, imported: readonly number[]): void {
    const { env, calls } = this.#ports.parts
    if (env.nowMs() < this.#remindsAtMs) return
    this.#remindsAtMs = env.nowMs() + reminderMs
    for (const slots of this.#byOrigin(view, [...imported, ...this.#incoming.sealedSlots()])) {
      const slot = slots[0]!
      const seal = batchRead('seal', slots, view.move(slot)!.epoch)
      calls.send(view.owner(slot)!.setId, 'SLOT_READ', seal, { slot }, () => {})
    }
  }
}
