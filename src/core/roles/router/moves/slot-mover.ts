import { restMs } from '#base/collections/tick-list.ts'
import { stretchedMs } from '#base/retry/recurring-lag.ts'
import { type EndpointId, routerEndpoint } from '#protocol/endpoint.ts'
import type { Packet } from '#protocol/packets/packet.ts'
import type { TableView } from '#protocol/table/table-view.ts'
import type { GapPuller } from '../leader/channels/gap-puller.ts'
import type { SlotStep } from '../state/ownership.ts'
import { ArbiterReports } from './arbiter-reports.ts'
import { BackgroundWork } from './background-work.ts'
import { EmptySetDetector } from './empty-set-detector.ts'
import { firstStep, lastStep } from './next-step.ts'
import { OutboxScanner } from './outbox-scanner.ts'
import { type ArrivalPorts, SlotArrival } from './slot-arrival.ts'
import { SlotCleaner } from './slot-cleaner.ts'
import { SlotSettler } from './slot-settler.ts'
import { SlotSource, type SourcePorts } from './slot-source.ts'
import { proposeStep } from './step-proposal.ts'

/** Maximum number of slots that arrive at once; the others stay in service at the old set. */
const arrivalsMax = 4
/**
 * The limit of the arriving slots that are sealed at once. With more, each would stay sealed for
 * longer.
 */
const sealsMax = 2
/**
 * The old set of a sealed slot asks the arbiters to cancel the move if the new set has been silent
 * for the first of these two times, or has requested no data for the second. A move that is only
 * slow continues.
 */
const silenceMaxMs = 5_000
const standstillMaxMs = 60_000
/** The new set repeats its request for the seal at this interval, as a sign of life. */
const reminderMs = 1_000

export interface MoverPorts
  extends Omit<ArrivalPorts, 'turn' | 'maySeal' | 'background'>,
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
  readonly #ports: ArrivalPorts & SourcePorts
  readonly #puller: GapPuller
  readonly #reports: ArbiterReports
  readonly #arrivals = new Map<number, SlotArrival>()
  readonly #settlers = new Map<number, SlotSettler>()
  readonly #cleaners = new Map<number, SlotCleaner>()
  readonly #outboxes: OutboxScanner
  #emptySet: EmptySetDetector
  readonly #stepping = new Set<number>()
  #remindsAtMs = 0
  /** Slot with complete data → when its old set confirmed the seal. */
  readonly #waitingSinceMs = new Map<number, number>()
  /** A state has changed: the next step starts in this turn, because users of a slot wait. */
  hasWork = false
  /** Slots that are sealed, or will be, for their move to this set. */
  readonly #sealing = new Set<number>()

  constructor(ports: MoverPorts, puller: GapPuller, arbiters: () => readonly EndpointId[]) {
    this.#ports = {
      ...ports,
      background: new BackgroundWork(),
      maySeal: slot => {
        if (this.#sealing.size < sealsMax && ports.arbiterReachable()) this.#sealing.add(slot)
        return this.#sealing.has(slot)
      },
      turn: () => {
        this.hasWork = true
      }
    }
    this.source = new SlotSource(ports)
    this.#outboxes = new OutboxScanner(ports.parts)
    this.#puller = puller
    const { env, calls } = ports.parts
    this.#reports = new ArbiterReports(env, arbiters, () => calls.nextSequence())
    this.#emptySet = this.#newDetector()
  }

  onLeadership(): void {
    this.#emptySet = this.#newDetector()
    this.#arrivals.clear()
    this.#settlers.clear()
    this.#cleaners.clear()
    this.#stepping.clear()
    this.source.keep(() => false)
    this.#reports.clear()
    this.#waitingSinceMs.clear()
    this.#sealing.clear()
  }

  onTable(): void {
    this.hasWork = true
  }

  /** Begins all cleaning again, because the cleaners know the former slots of sessions. */
  onSplit(): void {
    this.#cleaners.clear()
    this.#outboxes.forget()
  }

  /** Takes the steps that have become possible in this turn. True when there may be proposals. */
  resume(): boolean {
    this.tick()
    return true
  }

  tick(): number {
    const { env, machine, rows } = this.#ports.parts
    this.#takeSteps()
    const isMoving = env.table().table?.moves.length !== 0
    return isMoving || machine.ownership.unsettled(rows).length > 0 ? 0 : restMs
  }

  #takeSteps(): void {
    this.hasWork = false
    const { env, machine, rows } = this.#ports.parts
    const view = env.table()
    if (view.table === undefined) return
    if (view.epoch < machine.ownership.routeEpoch(rows)) {
      this.#reports.pullTable()
      return
    }
    const unsettled = machine.ownership.unsettled(rows)
    for (const slot of unsettled) this.#work(view, slot)
    this.#prune(new Set(unsettled))
    this.#remind(view, unsettled)
    this.#begin(view)
    for (const arrival of this.#arrivals.values()) arrival.tick()
    for (const settler of this.#settlers.values()) settler.tick()
    if (this.#cleaners.size === 0) this.#outboxes.forget()
    else if (this.#arriving() === 0) this.#clean()
    this.#emptySet.tick(view)
  }

  /** Takes an answer of the arbiters. */
  onAnswer(answer: Packet<'MOVE_REPORT_OK'> | Packet<'ERROR'>): void {
    if (this.#reports.onAnswer(answer) === true) this.hasWork = true
  }

  #newDetector(): EmptySetDetector {
    return new EmptySetDetector(this.#ports.parts, epoch => this.#reports.report(0, epoch, 'clean'))
  }

  #work(view: TableView, slot: number): void {
    const { machine, rows, setId } = this.#ports.parts
    const { ownership } = machine
    const move = ownership.move(rows, slot)
    const own = ownership.slotEpoch(rows, slot)
    const listed = view.move(slot)?.epoch === move
    const state = ownership.state(rows, slot)
    const last = lastStep(view, setId, { slot, state, slotEpoch: own, move })
    if (last !== undefined) this.#step(last.step, slot, move, last.epoch)
    const owner = view.owner(slot)
    switch (state) {
      case 'sealed':
        if (listed) this.#watch(view, slot, move)
        break
      case 'importing':
        if (listed && owner !== undefined) this.#arrive(view, slot, move, owner.setId)
        break
      case 'imported':
        if (listed) this.#reports.report(slot, move, 'imported')
        break
      case 'owned':
        if (!this.#settlers.has(slot)) {
          this.#settlers.set(slot, new SlotSettler(slot, own, this.#ports, this.#puller))
        }
        break
      case 'gone':
        if (!this.#cleaners.has(slot)) {
          this.#cleaners.set(slot, new SlotCleaner(slot, own, this.#ports, this.#outboxes))
        }
        break
      default:
    }
  }

  #begin(view: TableView): void {
    const { machine, rows, setId } = this.#ports.parts
    const { ownership } = machine
    const clean = ownership.count(rows, 'gone') === 0
    let arriving = this.#arriving()
    for (const { slot, to, epoch } of view.table?.moves ?? []) {
      if (arriving >= arrivalsMax) return
      if (to !== setId) continue
      const step = firstStep(view, slot, ownership.state(rows, slot))
      if (step === undefined || (step === 'import' && !clean)) continue
      arriving++
      this.#step(step, slot, epoch, 0)
    }
  }

  /** Number of arriving slots. While there are any, no rows are deleted. */
  #arriving(): number {
    const { machine, rows } = this.#ports.parts
    return machine.ownership.count(rows, 'importing') + machine.ownership.count(rows, 'imported')
  }

  #clean(): void {
    this.#outboxes.read()
    for (const cleaner of this.#cleaners.values()) cleaner.tick()
  }

  #arrive(view: TableView, slot: number, move: number, setId: string): void {
    const lost = view.set(setId)?.state === 'lost'
    const known = this.#arrivals.get(slot)
    if (known?.head.move === move && known.lost === lost) return
    known?.stop()
    this.#arrivals.set(slot, new SlotArrival({ slot, move }, { setId, lost }, this.#ports))
  }

  /** Drops the work on slots that no longer need it. */
  #prune(unsettled: ReadonlySet<number>): void {
    const { machine, rows } = this.#ports.parts
    const state = (slot: number): string =>
      unsettled.has(slot) ? machine.ownership.state(rows, slot) : ''
    for (const [slot, arrival] of this.#arrivals) {
      if (state(slot) === 'importing') continue
      this.#arrivals.delete(slot)
      arrival.stop()
      if (arrival.sealedAtMs !== undefined) this.#waitingSinceMs.set(slot, arrival.sealedAtMs)
    }
    for (const [slot, sinceMs] of this.#waitingSinceMs) {
      if (state(slot) === 'imported') continue
      this.#waitingSinceMs.delete(slot)
      if (state(slot) === 'owned') this.#logTaken(slot, sinceMs)
    }
    for (const slot of this.#sealing) {
      if (!['importing', 'imported'].includes(state(slot))) this.#sealing.delete(slot)
    }
    for (const [slot, settler] of this.#settlers) {
      if (state(slot) === 'owned') continue
      this.#settlers.delete(slot)
      settler.stop()
    }
    for (const slot of this.#cleaners.keys()) {
      if (state(slot) !== 'gone') this.#cleaners.delete(slot)
    }
    this.source.keep(slot => state(slot) === 'sealed')
    this.#reports.keep(unsettled)
  }

  /** Logs how long the users of a slot had to wait, without the delay of one packet. */
  #logTaken(slot: number, sinceMs: number): void {
    const { env } = this.#ports.parts
    const sealedMs = Math.round((env.nowMs() - sinceMs) * 10) / 10
    env.log.info('slot_taken', { slot, sealedMs })
    env.metrics.observe('router_slot_sealed_ms', sealedMs)
  }

  #watch(view: TableView, slot: number, move: number): void {
    const { env } = this.#ports.parts
    const nowMs = env.nowMs()
    const { askedAtMs, readAtMs } = this.source.activity(slot)
    const { to } = view.move(slot)!
    const routers = view.set(to)?.routers ?? []
    const lagsMs = routers.map(({ replicaId }) => env.lagMs(routerEndpoint(to, replicaId)))
    // A starved set also needs longer for an election.
    const isSilent = nowMs - askedAtMs > stretchedMs(silenceMaxMs, 4 * Math.max(0, ...lagsMs))
    if (isSilent || nowMs - readAtMs > standstillMaxMs) this.#reports.report(slot, move, 'stuck')
  }

  /**
   * Repeats the request for the seal, as a sign of life. While this set waits for its disks or for
   * the arbiters, it has nothing else to request.
   */
  #remind(view: TableView, unsettled: readonly number[]): void {
    const { env, machine, rows, calls } = this.#ports.parts
    if (env.nowMs() < this.#remindsAtMs) return
    this.#remindsAtMs = env.nowMs() + reminderMs
    for (const slot of unsettled) {
      const isSealed =
        machine.ownership.state(rows, slot) === 'imported' ||
        this.#arrivals.get(slot)?.sealedAtMs !== undefined
      const epoch = machine.ownership.move(rows, slot)
      if (!isSealed || view.move(slot)?.epoch !== epoch) continue
      const seal = { slot, epoch, part: 'seal' as const, after: '', ranges: [] }
      calls.send(view.owner(slot)!.setId, 'SLOT_READ', seal, { slot }, () => {})
    }
  }

  #step(step: SlotStep, slot: number, move: number, epoch: number): void {
    if (this.#stepping.has(slot)) return
    const proposed = proposeStep(this.#ports, { step, slot, move, epoch }, () => {
      this.#stepping.delete(slot)
      this.hasWork = true
    })
    if (proposed) this.#stepping.add(slot)
  }
}
