import { Prng } from '@ringset/base'
import { eraMessages, parseSession } from '@ringset/protocol'
import type { TableView } from '@ringset/routing-table'
import type { SimProcess } from '../cluster/sim-process.ts'
import { SimFailure } from '../invariants/invariants.ts'
import { freshState, rowsOf } from '../invariants/router-rows.ts'
import { pick } from '../swarm.ts'
import type { World } from '../world.ts'
import { recoverSet } from './set-recovery.ts'

const pollMs = 100
/** The timeout of each step. */
const stepMs = 120_000
/** How long the set runs before its rollback, so that the arbiters learn its log position. */
const lostMs = 2_000
/** How long the replicas stay down, so that their last packets can arrive. */
const downMs = 1_000
/** How long users write to the outdated set. It is longer than the set's wait for witnesses. */
const outdatedMs = 6_000

/**
 * An operator restores snapshots of the disks of all replicas of one set, and later retires that
 * set. The snapshots are taken during the faults, and restored after them, while users write.
 *
 * The checks: the set acknowledges no message (`fence`), and the
 * recovery keeps each message that the snapshots or another set have (`copies`).
 */
export class SetRollback {
  readonly setId: string
  readonly #world: World
  readonly #random: Prng
  readonly #nodes: readonly SimProcess[]
  /** The functions that restore the snapshots; empty until the snapshots are taken. */
  #restores: (() => void)[] = []
  #snapshotIndex = 0
  /** Session → the newest msgid in the snapshots, and after the rollback in any copy. */
  readonly #kept = new Map<string, number>()
  /** The sessions whose home was the set at its rollback. */
  readonly #homed = new Set<string>()
  #restoredAtMs = Number.POSITIVE_INFINITY

  /** Schedules the snapshots. @param faultMs the duration of the faults. */
  constructor(world: World, faultMs: number) {
    this.#world = world
    this.#random = new Prng(world.seed, 'rollback')
    this.setId = pick(this.#random, world.topology.setIds)
    this.#nodes = world.topology.replicasOf(this.setId).map(({ nodeId }) => world.node(nodeId))
    world.kernel.schedule(faultMs * this.#random.float(), () => this.#takeSnapshots())
  }

  /** Whether the set has been rolled back. */
  get hasHappened(): boolean {
    return this.#restoredAtMs < Number.POSITIVE_INFINITY
  }

  /** Whether only the newer disks of the set had this message. */
  isLost(session: string, msgid: number): boolean {
    return this.#homed.has(session) && msgid > (this.#kept.get(session) ?? 0) && msgid < eraMessages
  }

  /** Checks that the outdated set acknowledges nothing. */
  acknowledged(session: string, msgid: number, message: number): boolean {
    const { kernel, sentMs } = this.#world
    const isOutdated = kernel.nowMs() > this.#restoredAtMs && this.#homed.has(session)
    if (!isOutdated || msgid >= eraMessages) return true
    if (sentMs[message]! <= this.#restoredAtMs) return true
    const text = `the outdated set ${this.setId} has acknowledged message ${msgid} of ${session}`
    throw new SimFailure('fence', text)
  }

  /** Rolls the set back and recovers it. Call it after the end of the faults. */
  run(): void {
    const world = this.#world
    const { kernel, topology } = world
    for (const { drive } of world.nodes) drive.mayStall = false
    // A packet on a slow link blocks that link long after the fault. Until it arrives, a witness
    // can neither learn the set's position nor answer.
    const { lastArrivalMs } = world.network
    if (lastArrivalMs > kernel.nowMs() + downMs) kernel.runUntil(lastArrivalMs)
    const isServing = (): boolean =>
      topology.groups.every(group => world.leadersOf(group).length === 1) &&
      world.devices.every(({ state }) => state === 'connected') &&
      this.#view().table?.moves.length === 0
    this.#until(
      'the cluster is not serving requests',
      () => this.#restores.length > 0 && isServing()
    )
    this.#write(lostMs)
    this.#until('the cluster is not serving requests', isServing)
    // A set without users may have no log entries to lose, so force a new leader, which logs its
    // branch. The entries that compare replicas do not count.
    if (world.invariants.newest(this.setId) <= this.#snapshotIndex) {
      const leader = this.#leader()!
      leader.crash('killed', 0)
      leader.start()
      this.#until('the cluster is not serving requests', isServing)
      this.#write(outdatedMs)
    }
    this.#restore()
    if (world.swarm.rollback === 'first') {
      const others = world.nodes.filter(node => !this.#nodes.includes(node))
      for (const node of others) node.crash('killed', 0)
      this.#write(2 * outdatedMs)
      for (const node of others) node.start()
    }
    this.#write(outdatedMs)
    this.#until(`${this.setId} is not fenced`, () => world.counts.has('set_fenced'), 'fence')
    world.marks.hit('outdated set fenced')
    this.#until(`${this.setId} has no leader`, () => this.#leader() !== undefined)
    const { nodeId } = this.#leader()!
    this.#until(`${this.setId} is not recovered`, () => {
      recoverSet(world, this.setId, nodeId)
      return this.#view().set(this.setId) === undefined
    })
    // A session with no surviving copy has no messages that a device could wait for.
    for (const session of this.#homed) world.rewind(session, this.#kept.get(session) ?? 0)
    kernel.runUntil(kernel.nowMs() + lostMs)
  }

  #takeSnapshots(): void {
    const { kernel } = this.#world
    if (this.#leader() === undefined || this.#view().table === undefined) {
      kernel.schedule(pollMs, () => this.#takeSnapshots())
      return
    }
    this.#noteCopies(this.setId)
    this.#snapshotIndex = this.#lastIndex()
    this.#restores = this.#nodes.map(node => node.snapshot())
  }

  #restore(): void {
    const world = this.#world
    const { kernel } = world
    const view = this.#view()
    for (const node of this.#nodes) node.crash('killed', 0)
    // Wait for packets in flight. A later acknowledgement would be mistaken for one from the
    // outdated set.
    kernel.runUntil(Math.max(kernel.nowMs(), world.gates.lastArrivalMs) + downMs)
    // Crash again, because a restart scheduled by an earlier fault may have run meanwhile.
    for (const node of this.#nodes) node.crash('killed', 0)
    for (const setId of world.topology.setIds) if (setId !== this.setId) this.#noteCopies(setId)
    for (const session of world.sessions) {
      const slot = view.slotOf(parseSession(session).routingKey)
      if (view.owner(slot)!.setId === this.setId) this.#homed.add(session)
    }
    this.#restoredAtMs = kernel.nowMs()
    world.invariants.forget(this.setId)
    world.slotWatch.abandoned(this.setId)
    for (const restore of this.#restores) restore()
    for (const node of this.#nodes) node.start()
    world.marks.hit('set rolled back')
  }

  #noteCopies(setId: string): void {
    const [leader] = this.#world.leadersOf(setId)
    if (leader === undefined) return
    const { sessions } = freshState()
    for (const session of this.#world.sessions) {
      const slot = this.#view().slotOf(parseSession(session).routingKey)
      const { latest } = sessions.get(rowsOf(leader.api), slot, session)
      this.#kept.set(session, Math.max(latest, this.#kept.get(session) ?? 0))
    }
  }

  /** Makes all devices send, then advances the clock. */
  #write(forMs: number): void {
    const { devices, kernel } = this.#world
    for (const device of devices) device.burst(3, this.#random)
    kernel.runUntil(kernel.nowMs() + forMs)
  }

  #lastIndex(): number {
    return this.#world.leadersOf(this.setId)[0]?.api.status().lastIndex ?? 0
  }

  #leader(): SimProcess | undefined {
    return this.#nodes.find(({ replicas }) => replicas.some(({ api }) => api.leading()))
  }

  /** The newest table of any node. */
  #view(): TableView {
    const views = this.#world.nodes.map(({ keeper }) => keeper.view())
    return views.reduce((newest, view) => (view.epoch > newest.epoch ? view : newest))
  }

  #until(problem: string, isDone: () => boolean, check = 'liveness'): void {
    const { kernel } = this.#world
    const byMs = kernel.nowMs() + stepMs
    while (!isDone()) {
      if (kernel.nowMs() >= byMs) throw new SimFailure(check, problem)
      kernel.runUntil(kernel.nowMs() + pollMs)
    }
  }
}
