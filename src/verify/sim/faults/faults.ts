import type { Prng } from '@ringset/base'
import type { MemoryDisk } from '@ringset/raft/storage'
import { Transfer } from '@ringset/transfer'
import type { HostedReplica, SimProcess } from '../cluster/sim-process.ts'
import { isMember, isQuorum } from '../invariants/member-watch.ts'
import { exponential, type FaultKind, pick } from '../swarm.ts'
import { arbiterGroup } from '../topology.ts'
import type { World } from '../world.ts'
import { disturbNetwork } from './network-faults.ts'
import { changeMembers, handOver } from './operations.ts'
import { addReplica } from './replica-operations.ts'
import { abortMove, changeSets, moveSlots } from './slot-operations.ts'
import { changeTenants } from './tenant-operations.ts'
import { changeUser } from './user-operations.ts'
import { changeZone } from './zone-operations.ts'

const limitMs = 8_000

/**
 * Simulates SIGTERM: the roles leave, then the process exits.
 * @param done called once the process has exited.
 */
function shutDown(process: SimProcess, done: () => void): void {
  if (!process.alive || process.leaving) return
  process.leaving = true
  const { world, life } = process
  world.note('leave', process, 0)
  const deadlineMs = world.kernel.nowMs() + limitMs
  const poll = (): void => {
    if (process.life !== life || !process.alive) return
    let busy = false
    for (const endpoint of process.roles.keys()) {
      process.role(endpoint, role => {
        if (!role.stopping()) busy = true
      })
    }
    if (busy && world.kernel.nowMs() < deadlineMs) process.after(world.swarm.tickMs, poll)
    else {
      process.crash('killed', Number.POSITIVE_INFINITY)
      done()
    }
  }
  process.enqueue(poll)
}

/** How long a process stays down after it found its disk full. */
const restartMs = 200

/** One fault. It has its own random generator, so that it does not affect other faults. */
export class Fault {
  readonly #world: World
  readonly #random: Prng
  /** Schedules a later step of a fault. No step runs after the fault phase has ended. */
  readonly #after: (delayMs: number, event: () => void) => void

  constructor(world: World, random: Prng, after: (delayMs: number, event: () => void) => void) {
    this.#world = world
    this.#random = random
    this.#after = after
  }

  do(kind: FaultKind): void {
    const random = this.#random
    const node = this.#victim()
    const forMs = this.#duration()
    switch (kind) {
      case 'crash':
        this.#crash(node, 'killed', forMs)
        break
      case 'powerLoss':
        this.#crash(node, 'powerLoss', forMs)
        break
      case 'setLoss':
      case 'arbiterLoss': {
        const group = kind === 'setLoss' ? pick(random, this.#world.topology.setIds) : arbiterGroup
        this.#loseAll(this.#group(group), forMs)
        break
      }
      case 'storm':
        this.#storm(this.#group(pick(random, this.#world.topology.groups)), 10 + random.below(60))
        break
      case 'pause':
        node.pause()
        this.#after(forMs, () => node.resume())
        break
      case 'restart':
        shutDown(node, () => this.#startLater(node, random.below(500)))
        break
      case 'wallJump':
        node.wallSkewMs += (random.float() * 2 - 1) * 5_000
        break
      case 'slowNode':
      case 'starve':
        this.#slowDown(kind, node, forMs)
        break
      case 'clientReset':
      case 'clientMute':
      case 'clientRestart':
      case 'slowReader':
        this.#disturbClient(kind, forMs)
        break
      case 'slowDisk':
      case 'stuckDisk':
      case 'fullDisk':
      case 'syncError':
      case 'logDamage':
      case 'wipe':
      case 'newDisk':
        this.#disturbDisk(kind, node, forMs)
        break
      case 'rowDamage':
        this.#damageRow(node, forMs)
        break
      case 'crashInstall':
        this.#crashInstall(node)
        break
      case 'changeMembers':
      case 'moveSlots':
      case 'abortMove':
      case 'changeSets':
      case 'changeTenants':
      case 'addReplica':
      case 'changeUsers':
      case 'drainZone':
      case 'handOver':
        this.#operate(kind, forMs)
        break
      case 'herd':
      case 'burst':
      case 'drain':
      case 'oldDisk':
      case 'lateRepeat':
        this.#press(kind, node, forMs)
        break
      default:
        disturbNetwork({ world: this.#world, random, after: this.#after }, kind, node, forMs)
    }
  }

  #slowDown(kind: FaultKind, node: SimProcess, forMs: number): void {
    if (kind === 'slowNode') {
      node.turnFactor = pick(this.#random, [10, 100])
      this.#after(forMs, () => {
        node.turnFactor = 1
      })
      return
    }
    const starved = pick(this.#random, [[node], this.#world.nodes])
    for (const { cpu } of starved) cpu.share = 0.1
    this.#after(forMs, () => {
      for (const { cpu } of starved) cpu.share = 1
    })
  }

  #operate(kind: FaultKind, forMs: number): void {
    const world = this.#world
    const random = this.#random
    if (kind === 'changeMembers') this.#changeMembers(forMs)
    else if (kind === 'moveSlots') moveSlots(world, random)
    else if (kind === 'abortMove') abortMove(world, random)
    else if (kind === 'changeSets') changeSets(world, random)
    else if (kind === 'changeTenants') changeTenants(world, random)
    else if (kind === 'addReplica') addReplica(world, random)
    else if (kind === 'changeUsers') changeUser(world, random)
    else if (kind === 'drainZone') changeZone(world, random)
    else handOver(world, random)
  }

  #press(kind: FaultKind, node: SimProcess, forMs: number): void {
    const random = this.#random
    const { devices, gates } = this.#world
    switch (kind) {
      case 'herd':
        for (const device of devices) gates.reset(device)
        break
      case 'burst':
        pick(random, devices).burst(20 + random.below(100), random)
        break
      case 'drain':
        this.#drain(forMs)
        break
      case 'lateRepeat':
        pick(random, devices).repeatLate(random)
        break
      case 'oldDisk': {
        const copy = node.disk.copy()
        // Use only data that was complete when it was copied.
        if (!node.drive.sound) return
        const lateMs = exponential(random, 3_000)
        this.#after(lateMs, () => this.#loseData(kind, node, forMs, copy))
      }
    }
  }

  #drain(forMs: number): void {
    const random = this.#random
    const gateways = this.#world.nodes.flatMap(node =>
      [...node.roles].flatMap(([endpoint, role]) =>
        role instanceof Transfer ? [{ node, endpoint, departure: role.departure }] : []
      )
    )
    if (gateways.length === 0) return
    const { node, endpoint, departure } = pick(random, gateways)
    if (node.paused) return
    const { life } = node
    departure.drain(pick(random, [undefined, 0, 1_000]), random.below(4) === 0)
    node.wake(endpoint)
    this.#world.kernel.schedule(forMs, () => {
      if (!node.alive || node.life !== life) return
      if ((departure.moved ?? 0) > 0) this.#world.marks.hit('gateway drained')
      departure.undrain()
      node.wake(endpoint)
    })
  }

  #disturbDisk(kind: FaultKind, node: SimProcess, forMs: number): void {
    const random = this.#random
    switch (kind) {
      case 'slowDisk':
        node.drive.factor = pick(random, [5, 50])
        this.#after(forMs, () => {
          node.drive.factor = 1
        })
        break
      case 'stuckDisk':
        node.drive.stick()
        this.#after(forMs, () => node.drive.free())
        break
      case 'fullDisk':
        node.drive.fails = () => {
          // A batch that does not fit is not written at all.
          node.crash('killed', 0)
          this.#startLater(node, restartMs)
        }
        this.#after(forMs, () => {
          node.drive.fails = undefined
        })
        break
      case 'syncError':
        node.drive.fails = () => {
          node.drive.fails = undefined
          // Keep a random number of writes, because the state of the disk is undefined after a
          // failed sync.
          node.crash('killed', pick(random, [0, 1, 3]))
          this.#startLater(node, forMs)
        }
        break
      default:
        this.#loseData(kind, node, forMs)
    }
  }

  /**
   * Destroys a node's data, but only if the other replicas can continue and restore the data, for
   * any result of a membership change in progress.
   */
  #loseData(kind: FaultKind, node: SimProcess, forMs: number, copy?: MemoryDisk): void {
    const { memberWatch } = this.#world
    const isRestorable = ({ group, replicaId }: HostedReplica): boolean => {
      if (group === arbiterGroup) return false
      const possible = memberWatch.possible(group)
      const members = this.#replicas(group).filter(({ id }) =>
        possible.some(it => isMember(it, id))
      )
      const sound = members.every(({ node: { alive, drive } }) => alive && drive.sound)
      const others = members.map(({ id }) => id).filter(id => id !== replicaId)
      if (!sound || !possible.every(membership => isQuorum(membership, others))) return false
      return copy === undefined || memberWatch.noticed(group, replicaId, copy)
    }
    if (node.replicas.length === 0 || !node.replicas.every(isRestorable)) return
    node.crash('killed', 0)
    if (copy !== undefined) node.drive.restore(copy)
    else if (kind === 'newDisk') node.replaceDisk()
    else if (kind === 'logDamage') node.drive.damageLog(entries => this.#random.below(entries + 1))
    else node.drive.wipe()
    this.#startLater(node, forMs)
  }

  /** Has a node store its buffered rows first, because recent rows are the ones in use. */
  #damageRow(node: SimProcess, forMs: number): void {
    if (!node.alive || node.paused) return
    for (const { api } of node.replicas) api.openSnapshot(source => source?.close(), true)
    this.#after(100, () => {
      if (this.#world.rowDamage.strike(node, this.#random)) this.#startLater(node, forMs)
    })
  }

  /** Changes a group's membership, and sometimes crashes the leader before the change completes. */
  #changeMembers(forMs: number): void {
    const random = this.#random
    const leader = changeMembers(this.#world, random)
    if (leader === undefined || random.below(4) > 0) return
    this.#after(exponential(random, 20), () => this.#crash(leader, 'killed', forMs))
  }

  /** Crashes a process, usually `node`, while it is receiving a snapshot. */
  #crashInstall(node: SimProcess): void {
    const random = this.#random
    const { replicaWatch } = this.#world
    const delayMs = exponential(random, pick(random, [1, 10, 50]))
    const kept = pick(random, [0, 1, 1_000_000, 1_000_000])
    const forMs = exponential(random, 100)
    replicaWatch.onInstall(receiver =>
      this.#after(delayMs, () => {
        if (!replicaWatch.installing(receiver)) return
        receiver.crash('killed', kept)
        this.#startLater(receiver, forMs)
      })
    )
    this.#loseData('wipe', node, exponential(random, 300))
  }

  #disturbClient(kind: FaultKind, forMs: number): void {
    const { devices, gates } = this.#world
    const device = pick(this.#random, devices)
    if (kind === 'clientReset') gates.reset(device)
    else if (kind === 'clientRestart') device.restart(forMs)
    else if (kind === 'slowReader') {
      device.readsEveryMs = pick(this.#random, [20, 200, 1_000])
      this.#after(forMs, () => {
        device.readsEveryMs = 0
      })
    } else {
      device.muted = true
      this.#after(forMs, () => {
        device.muted = false
      })
    }
  }

  /** Picks a duration that is usually short, but sometimes longer than every timeout. */
  #duration(): number {
    return exponential(this.#random, pick(this.#random, [30, 300, 2_500]))
  }

  #crash(node: SimProcess, kind: 'killed' | 'powerLoss', forMs: number): void {
    // The operating system writes all data of a killed process. A power loss may drop any suffix.
    const kept = pick(this.#random, [0, 1, 3, 1_000_000])
    node.crash(kind, kept)
    this.#startLater(node, forMs)
  }

  /** Schedules a restart. It runs even after the fault phase, since shutdown may outlast that. */
  #startLater(node: SimProcess, delayMs: number): void {
    this.#world.kernel.schedule(delayMs, () => {
      if (!node.alive) node.start()
    })
  }

  /** Picks a leader half of the time, because its failure has the largest effect. */
  #victim(): SimProcess {
    const { nodes, topology } = this.#world
    if (this.#random.below(2) === 0) return pick(this.#random, nodes)
    const group = pick(this.#random, topology.groups)
    const leader = this.#group(group).find(({ replicas }) =>
      replicas.some(replica => replica.group === group && replica.api.leading())
    )
    return leader ?? pick(this.#random, nodes)
  }

  #group(group: string): SimProcess[] {
    const { topology } = this.#world
    return topology.replicasOf(group).map(({ nodeId }) => this.#world.node(nodeId))
  }

  #replicas(group: string): { id: number; node: SimProcess }[] {
    return this.#world.topology.replicasOf(group).map(({ replicaId: id, nodeId }) => {
      return { id, node: this.#world.node(nodeId) }
    })
  }

  /** Cuts the power to all processes at the same time, preferably during a disk write. */
  #loseAll(nodes: readonly SimProcess[], forMs: number, patience = 50): void {
    const writing = nodes.filter(({ disk }) => disk.pending > 0).length
    if (writing < 2 && patience > 0) {
      this.#after(1, () => this.#loseAll(nodes, forMs, patience - 1))
      return
    }
    const kept = pick(this.#random, [0, 0, 1, 3])
    for (const node of nodes) {
      node.crash('powerLoss', kept)
      this.#startLater(node, forMs * this.#random.float())
    }
  }

  #storm(nodes: readonly SimProcess[], strikes: number): void {
    const node = pick(this.#random, nodes)
    node.crash('killed', pick(this.#random, [0, 0, 1, 1_000_000]))
    this.#startLater(node, exponential(this.#random, 8))
    if (strikes > 0) {
      this.#after(exponential(this.#random, 40), () => this.#storm(nodes, strikes - 1))
    }
  }
}
