import { Prng } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import { type StoppedRaftGroup, stoppedRaftGroups, stoppedText } from '@ringset/control/status'
import type { Message } from '@ringset/protocol/packets'
import { Router } from '@ringset/router'
import { isProduction } from '@ringset/routing-table'
import type { SimProcess } from '../cluster/sim-process.ts'
import type { Rollback } from '../context.ts'
import { atArbiter, moveSlots, slotsOnTheirWay } from '../faults/slot-operations.ts'
import { SimFailure } from '../invariants/invariants.ts'
import { compareRows } from '../invariants/row-comparison.ts'
import { checkService, unserved } from '../invariants/service-check.ts'
import { pick, shuffled } from '../swarm.ts'
import { arbiterGroup } from '../topology.ts'
import type { World } from '../world.ts'
import {
  allSessions,
  homeOf,
  newestView,
  sendingKey,
  sessionAt,
  shown,
  unequalCopy
} from './history-check.ts'
import { backUp, restore } from './sim-restore.ts'
import {
  decidedPlan,
  promoteArbiters,
  reportsOf,
  resumeArbiters,
  resumeSets
} from './sim-resume.ts'

const pollMs = 200
/** The timeout of each step. */
const stepMs = 120_000
/** Within this time, groups have elected leaders, and have stopped waiting for their witnesses. */
const contactMs = 6_000
/** Each plan may reveal another stopped group, so allow several, up to this limit. */
const plansMax = 8

/** For each node, the function that restores a snapshot of its disk. */
type Snapshots = ReadonlyMap<SimProcess, () => void>

/**
 * After the faults, an operator starts arbitrary nodes from stale disks, restores backups, and
 * applies the remedies of docs/operate/recovery.md, as in test/models/lineage.pml.
 *
 * The usual checks assume a single history, and are disabled at the first rollback. These replace
 * them:
 * - `lineage`: no replica loses a message without an operator's choice, and a stopped set
 *   acknowledges nothing.
 * - `fence`: no group is stopped after a restore, after the remedy, or by an idle branch.
 * - `rows`, `copies`: when the cluster serves, replicas are equal, and copies equal their homes.
 * - `recovery`: the chosen history keeps its msgids (I-1), and the messages of other sets are kept
 *   or exported. A device that has received a dropped message gets a reset.
 * - `liveness`, `service`: the remedy restores service.
 */
export class TimeTravel implements Rollback {
  readonly setId = undefined
  hasHappened = false
  readonly #world: World
  readonly #random: Prng
  #snapshots: Snapshots[] = []
  /** For each device, the messages that it has received since its last reset. */
  readonly #received = new Map<string, { session: string; key: string }[]>()
  /** The sets that must acknowledge no message which was sent after `sinceMs`. */
  #stopped = { sets: [] as string[], sinceMs: 0 }

  /** Schedules snapshots during the faults. @param faultMs the duration of the faults. */
  constructor(world: World, faultMs: number) {
    this.#world = world
    this.#random = new Prng(world.seed, 'time travel')
    for (let left = 2; left > 0; left--) {
      world.kernel.schedule(faultMs * this.#random.float(), () => {
        // Disks from before the first branch of a group cannot be compared.
        const hasBranches = world.topology.groups.every(
          group =>
            group === world.topology.spare ||
            world.leadersOf(group).some(({ api }) => api.lineage().branches.length > 0)
        )
        if (hasBranches) this.#snapshots.push(this.#snapshot())
      })
    }
  }

  acknowledged(session: string, msgid: number, message: number): boolean {
    const { sets, sinceMs } = this.#stopped
    const isLate = sets.length > 0 && this.#world.sentMs[message]! > sinceMs
    if (isLate && sets.includes(homeOf(newestView(this.#world), session))) {
      throw new SimFailure('lineage', `a stopped set has acknowledged ${msgid} of ${session}`)
    }
    return !this.hasHappened
  }

  received(device: string, session: string, message: Message): void {
    getOrInsert(this.#received, device, () => []).push({ session, key: shown(message) })
  }

  reset(device: string): void {
    this.#received.delete(device)
  }

  /** Runs the rollback scenario. Call it after the faults have ended. */
  run(): void {
    const world = this.#world
    const random = this.#random
    for (const { drive } of world.nodes) drive.mayStall = false
    for (const device of world.devices) device.sending = false
    this.#untilEqual()
    const isIsolated = world.swarm.rollback === 'isolated'
    if (isIsolated) this.#forkSet()
    else if (world.seed % 3 === 1) this.#forkIdly()
    for (let left = isIsolated ? 0 : 1 + random.below(3); left > 0; left--) {
      const backup = random.below(5) === 0 ? backUp(world, newestView(world).table!) : undefined
      this.#snapshots.push(this.#snapshot())
      if (random.below(3) === 0) moveSlots(world, random)
      // After a restart, both histories use the same terms.
      if (random.below(3) === 0) this.#restart(world.nodes, () => {})
      this.#write(2_000)
      this.hasHappened = true
      world.invariants.allowForks()
      if (backup === undefined) this.#rollBack()
      else this.#restore(() => restore(world, backup, random))
      this.#untilEqual()
    }
    world.forgetMessages()
    for (const session of world.sessions) {
      world.received(session, this.#homeMessages(session).at(-1)?.msgid ?? 0)
    }
    this.#until('liveness', () => world.devices.map(it => unserved(world, it)).find(Boolean))
    this.#until('recovery', () => this.#staleDevice())
    this.hasHappened = false
    checkService(world)
  }

  /**
   * One set is rolled back and serves in isolation, while the other sets and their devices keep
   * running.
   */
  #forkSet(): void {
    const world = this.#world
    const { topology, exporter } = world
    const setId = homeOf(newestView(world), pick(this.#random, allSessions(world)))
    const nodes = topology.replicasOf(setId).map(({ nodeId }) => world.node(nodeId))
    const snapshot = this.#snapshot()
    // Write to many sessions, because a conflict needs one to which both histories have written.
    const writeWidely = (): void => {
      for (const device of world.devices) if (device.state === 'connected') device.sendSome(8)
      this.#write(contactMs)
    }
    writeWidely()
    this.hasHappened = true
    world.invariants.allowForks()
    if (exporter !== undefined) exporter.hasForked = true
    const others = world.nodes.filter(node => !nodes.includes(node))
    this.#restart(nodes, () => {
      for (const node of nodes) snapshot.get(node)!()
      this.#cut(nodes, others, true)
    })
    world.kernel.runUntil(world.kernel.nowMs() + 2 * contactMs)
    writeWidely()
    this.#cut(nodes, others, false)
    world.marks.hit('outdated set served in isolation')
    this.#settle()
    if (this.#random.below(2) === 0) moveSlots(world, this.#random)
    this.#resume()
  }

  #cut(some: readonly SimProcess[], others: readonly SimProcess[], isCut: boolean): void {
    const { network } = this.#world
    for (const node of some) {
      for (const other of others) {
        network.setCut(node, other, isCut)
        network.setCut(other, node, isCut)
      }
    }
  }

  /** Describes a device that holds a message which the cluster no longer has. */
  #staleDevice(): string | undefined {
    const homes = new Map<string, Set<string>>()
    for (const [device, messages] of this.#received) {
      for (const { session, key } of messages) {
        const kept = getOrInsert(
          homes,
          session,
          () => new Set(this.#homeMessages(session).map(shown))
        )
        if (!kept.has(key))
          return `${device} holds ${key} of ${session}, but has not received a reset`
      }
    }
    return undefined
  }

  #restore(writeDisks: () => void): void {
    const world = this.#world
    this.#restart(world.nodes, writeDisks)
    // Drop the old snapshots, because nodes from different clusters refuse each other.
    this.#snapshots = []
    // Devices recognise a restore by the cluster's id.
    this.#received.clear()
    world.marks.hit('backup restored')
    this.#write(2_000)
    this.#until('liveness', () => {
      const { closure } = newestView(world).table!
      atArbiter(world, ({ changes }) => {
        if (closure === undefined) changes.takeOver(() => {})
        else
          changes.changeAccess(
            { type: 'open', epoch: closure.epoch, voidsSignIns: false },
            () => {}
          )
      })
      return isProduction(newestView(world).table) ? undefined : 'the takeover has not finished'
    })
    world.marks.hit('restored cluster took over')
    this.#mustServe('after a restore')
  }

  /** One node keeps a branch with elections and presence, which all other nodes lose. */
  #forkIdly(): void {
    const world = this.#world
    const { kernel, nodes } = world
    const leaders = () => this.#groups().flatMap(id => world.leadersOf(id).map(({ api }) => api))
    const lastChanges = () => leaders().map(api => api.lineage().lastChangeIndex)
    // After a restart, compacted entries count as changes.
    if (world.swarm.trailingEntries < 1_000) return
    // With two voters, neither forms a majority alone.
    if (leaders().some(api => api.status().membership.voters.length === 2)) return
    this.#until('liveness', () => world.devices.map(it => unserved(world, it)).find(Boolean))
    const before = leaders().map(api => api.status().commit)
    kernel.runUntil(kernel.nowMs() + contactMs)
    let older: Snapshots
    this.#restart(nodes, () => {
      older = this.#snapshot()
    })
    this.#settle()
    if (lastChanges().some((index, at) => index > before[at]!)) return
    this.hasHappened = true
    world.invariants.allowForks()
    const late = pick(this.#random, nodes)
    const others = nodes.filter(node => node !== late)
    late.crash('killed', 0)
    this.#restart(others, () => {
      for (const node of others) older.get(node)!()
    })
    this.#write(contactMs)
    this.#startLate([late])
    this.#settle()
    this.#mustServe('after an idle branch')
    this.#untilEqual()
    world.marks.hit('idle branch discarded')
  }

  #rollBack(): void {
    const world = this.#world
    const random = this.#random
    const older = this.#subset()
    const late = random.below(3) === 0 ? [] : world.nodes.filter(node => !older.includes(node))
    const common = random.below(2) === 0 ? pick(random, this.#snapshots) : undefined
    for (const node of [...older, ...late]) node.crash('killed', random.below(4))
    const newest = this.#snapshot()
    this.#restart(older, () => {
      for (const node of older) (common ?? pick(random, this.#snapshots)).get(node)!()
    })
    world.marks.hit(
      common ? 'nodes rolled back to one moment' : 'nodes rolled back to several moments'
    )
    this.#write(contactMs)
    const held = this.#startLate(late)
    const stopped = this.#settle()
    this.#checkStopped(stopped, held)
    if (stopped.length === 0) return
    this.#snapshots.push(this.#snapshot())
    if (late.length > 0 && random.below(3) === 0) {
      this.#restart(older, () => {
        for (const node of older) newest.get(node)!()
      })
      world.marks.hit(
        this.#settle().length === 0 ? 'newest disks put back' : 'newest disks put back too late'
      )
    }
    this.#resume()
  }

  /** Starts nodes. @returns the messages that all replicas have before the first contact. */
  #startLate(late: readonly SimProcess[]): Set<string> {
    const { kernel, nodes } = this.#world
    this.#cut(late, nodes, true)
    for (const node of late) if (!node.alive) node.start()
    kernel.runUntil(kernel.nowMs() + pollMs)
    this.#cut(late, nodes, false)
    return this.#messagesAt(nodes)
  }

  /** A majority of a group, a whole group, or a random subset of nodes. */
  #subset(): SimProcess[] {
    const { nodes, topology } = this.#world
    const random = this.#random
    const kind = random.below(4)
    if (kind === 0) return shuffled(nodes, random).slice(0, 1 + random.below(nodes.length))
    const places = shuffled(topology.foundersOf(pick(random, topology.groups)), random)
    const count = kind === 1 ? places.length : (places.length >> 1) + 1
    return places.slice(0, count).map(({ nodeId }) => this.#world.node(nodeId))
  }

  /** @param held the messages that replicas had before their histories met. */
  #checkStopped(stopped: readonly StoppedRaftGroup[], held: ReadonlySet<string>): void {
    const world = this.#world
    const view = newestView(world)
    const present = this.#messagesAt(world.nodes)
    for (const entry of held) {
      const [, setId, session] = entry.split(' ')
      if (present.has(entry) || homeOf(view, session!) !== setId) continue
      // An earlier operator decision also abandons any history that descends from stale disks.
      if (view.table!.resumptions?.some(resumed => resumed.setId === setId)) continue
      throw new SimFailure('lineage', `a replica has lost a message: ${entry}`)
    }
    for (const { cause } of stopped) {
      if (cause !== 'unreachable') world.marks.hit(`group stopped: ${cause}`)
    }
    this.#stopped = { sets: stopped.map(({ set }) => set), sinceMs: world.kernel.nowMs() }
    this.#write(1_000)
    this.#stopped.sets = []
  }

  /** Runs `ringset recover` until no group is stopped, while nodes crash. */
  #resume(): void {
    const world = this.#world
    const kept = new Map<string, string[]>()
    for (let left = plansMax; left > 0 && this.#stoppedRaftGroups().length > 0; left--) {
      const plans = decidedPlan(world, this.#random)
      if (plans[0]!.group.set === '') {
        resumeArbiters(world, plans[0]!)
        world.kernel.runUntil(world.kernel.nowMs() + 2_000)
        this.#until('liveness', () =>
          promoteArbiters(world) ? undefined : 'an arbiter has no vote'
        )
      } else {
        for (const entry of resumeSets(world, plans)) kept.set(...entry)
        if (plans.some(it => it.returningSlots.length > 0))
          world.marks.hit('slot returned to its data')
        if (this.#random.below(2) === 0) this.#crashSoon()
      }
      this.#settle()
    }
    this.#mustServe('after the remedy')
    this.#untilEqual()
    for (const [session, keys] of kept) {
      const found = new Set(this.#homeMessages(session).map(shown))
      const lost = keys.find(key => !found.has(key))
      if (lost !== undefined) throw new SimFailure('recovery', `${session} has lost ${lost}`)
    }
  }

  #homeMessages(session: string): Message[] {
    const view = newestView(this.#world)
    return sessionAt(this.#world.leadersOf(homeOf(view, session))[0]!.api, view, session).messages
  }

  #crashSoon(): void {
    const { kernel, nodes } = this.#world
    for (let left = 3; left > 0; left--) {
      kernel.runUntil(kernel.nowMs() + 700 * this.#random.float())
      const node = pick(this.#random, nodes)
      node.crash('killed', 0)
      node.start()
    }
  }

  #mustServe(when: string): void {
    const [stopped] = this.#stoppedRaftGroups()
    if (stopped !== undefined) throw new SimFailure('fence', `${when}, ${stoppedText(stopped)}`)
  }

  /**
   * Waits until each group has a leader or has stopped.
   * @returns the stopped groups.
   */
  #settle(): StoppedRaftGroup[] {
    const world = this.#world
    const undecided = (): string | undefined => {
      const stopped = this.#stoppedRaftGroups().map(({ set }) => set || arbiterGroup)
      const group = this.#groups().find(
        id => !stopped.includes(id) && world.leadersOf(id).length !== 1
      )
      return group && `${group} has no leader, and no report says why`
    }
    this.#until('liveness', undecided)
    world.kernel.runUntil(world.kernel.nowMs() + contactMs)
    this.#until('liveness', undecided)
    return this.#stoppedRaftGroups()
  }

  /** Waits until the cluster is idle, and compares all replicas and all copies. */
  #untilEqual(): void {
    const world = this.#world
    const leaderless = (): string | undefined =>
      this.#groups()
        .find(id => world.leadersOf(id).length !== 1)
        ?.concat(' has no leader')
    world.groups?.stop()
    this.#until('liveness', () => leaderless() ?? slotsOnTheirWay(world))
    this.#until('copies', () => leaderless() ?? unequalCopy(world))
    this.#until(
      'rows',
      () =>
        leaderless() ??
        this.#groups()
          .find(id => !compareRows(world, id))
          ?.concat(' has replicas that differ')
    )
  }

  #groups(): string[] {
    return [arbiterGroup, ...(newestView(this.#world).table?.sets ?? []).map(({ id }) => id)]
  }

  #stoppedRaftGroups(): StoppedRaftGroup[] {
    return stoppedRaftGroups(reportsOf(this.#world), newestView(this.#world).table)
  }

  /** The messages that the routers of these nodes have applied, each with its place. */
  #messagesAt(nodes: readonly SimProcess[]): Set<string> {
    const view = newestView(this.#world)
    const found = new Set<string>()
    for (const { nodeId, replicas } of view.table === undefined ? [] : nodes) {
      for (const { group, api } of replicas.filter(it => it.group !== arbiterGroup)) {
        for (const session of allSessions(this.#world)) {
          for (const message of sessionAt(api, view, session).messages) {
            found.add(`${nodeId} ${group} ${session} ${message.msgid} ${sendingKey(message)}`)
          }
        }
      }
    }
    return found
  }

  #snapshot(): Snapshots {
    return new Map(this.#world.nodes.map(node => [node, node.snapshot()]))
  }

  /** Stops nodes, lets their last packets arrive, and starts them after `change`. */
  #restart(nodes: readonly SimProcess[], change: () => void): void {
    const { kernel } = this.#world
    for (const node of nodes) node.crash('killed', 0)
    kernel.runUntil(kernel.nowMs() + 1_000)
    // Crash again, because a restart scheduled by an earlier fault may have run meanwhile.
    for (const node of nodes) node.crash('killed', 0)
    change()
    for (const node of nodes) node.start()
    // An operator who is wrongly sure of the disks. Otherwise few histories would fork.
    for (const role of nodes.flatMap(({ roles }) => [...roles.values()])) {
      if (role instanceof Router) role.serveUnchecked()
    }
  }

  /** Makes all users send, then advances the clock. */
  #write(forMs: number): void {
    const { devices, groups, kernel } = this.#world
    for (const device of devices) device.burst(3, this.#random)
    groups?.burst()
    kernel.runUntil(kernel.nowMs() + forMs)
  }

  #until(check: string, problem: () => string | undefined): void {
    const { kernel, devices, replicaWatch } = this.#world
    // With small pages, a device needs minutes to load all its conversations again. So does a
    // snapshot with small chunks, and the rest of the step may have to wait for it.
    const isLoading = (): boolean =>
      replicaWatch.installsSince(kernel.nowMs() - stepMs) ||
      devices.some(it => it.receivedMs > kernel.nowMs() - 2 * contactMs)
    const byMs = kernel.nowMs() + stepMs
    for (let found = problem(); found !== undefined; found = problem()) {
      if (kernel.nowMs() >= byMs + (isLoading() ? 5 * stepMs : 0))
        throw new SimFailure(check, found)
      kernel.runUntil(kernel.nowMs() + pollMs)
    }
  }
}
