import { assert, type Log, type Metrics, Prng } from '@ringset/base'
import {
  type CarryMode,
  type EndpointId,
  type Role,
  type RoleEnv,
  TickPlan
} from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import type { ReplicaApi } from '@ringset/raft'
import type { MemoryDisk } from '@ringset/raft/storage'
import { highestLevel, type TableKeeper, type TableView } from '@ringset/routing-table'
import { createTableKeeper, type SharedTables } from '@ringset/routing-table/codec'
import type { SimContext } from '../context.ts'
import { ProcessObservations, SimFailure } from '../invariants/invariants.ts'
import { SimCpu } from './sim-cpu.ts'
import { SimDrive } from './sim-drive.ts'

export const announceMs = 500

/** Delay until the table on disk is updated. */
const tableWriteMs = 5

export interface HostedReplica {
  readonly endpoint: EndpointId
  readonly group: string
  readonly replicaId: number
  readonly api: ReplicaApi
}

type ExitKind = 'killed' | 'powerLoss'

/** The parts of the world that a process calls. */
export interface ProcessContext extends SimContext {
  readonly metrics: Metrics
  readonly tables: SharedTables
  readonly tampering: { keeper?(keeper: TableKeeper, process: SimProcess): TableKeeper }
  readonly network: {
    started(process: SimProcess): void
    stopped(process: SimProcess, kind: ExitKind): void
    refresh(process: SimProcess): void
    homeOf(endpoint: EndpointId): SimProcess | undefined
    windowBytes(process: SimProcess, to: EndpointId): number
    queueMs(process: SimProcess, to: EndpointId): number
    send(
      process: SimProcess,
      home: SimProcess,
      from: EndpointId,
      to: EndpointId,
      sent: Packet
    ): boolean
  }
  readonly gates: { stopped(process: SimProcess, kind: ExitKind): void }
  readonly replicaWatch: { logged(event: string, facts: object, process: SimProcess): void }
  readonly stepKiller: { table(view: TableView): void } | undefined
  note(what: string, process: SimProcess, detail: number): void
}

/** The context for components that observe or inject faults into all nodes. */
export interface ClusterContext extends SimContext {
  readonly nodes: readonly SimProcess[]
  node(nodeId: string): SimProcess
  leadersOf(group: string): HostedReplica[]
}

interface LocalPacket {
  readonly to: EndpointId
  readonly from: EndpointId
  readonly packet: Packet
}

/**
 * A node of the cluster. Simulates the host's node and role runner. A crash clears its memory, but
 * not its disk, table file and clock. Events during a pause are delayed until its end.
 */
export class SimProcess<C extends ProcessContext = ProcessContext> {
  readonly world: C
  readonly index: number
  readonly nodeId: string
  readonly endpoints: readonly EndpointId[]
  readonly #build: () => void
  readonly #random: Prng
  readonly drive: SimDrive
  readonly cpu: SimCpu
  #tableFile: Buffer | undefined
  /** Remains true while the process is paused. */
  alive = false
  paused = false
  /**
   * False while the machine has no power. In that case, peers are not notified that the process is
   * gone.
   */
  powered = true
  /** If true, the process is never started again. */
  retired = false
  /** Whether the process is shutting down. */
  leaving = false
  bootId = 0
  life = 0
  keeper: TableKeeper = createTableKeeper()
  readonly roles = new Map<EndpointId, Role>()
  /** The gauges of each gateway, by its id. */
  readonly gauges = new Map<string, Record<string, number>>()
  #ticks: TickPlan
  replicas: HostedReplica[] = []
  marks = new ProcessObservations()
  /** Number of events so far. */
  turns = 0
  turnFactor = 1
  wallSkewMs = 0
  readonly #rate: number
  /** Whether this process runs a different version from the other processes in a mixed cluster. */
  readonly later: boolean
  #dirty = new Set<Role>()
  #turnDue = false
  #local: LocalPacket[] = []
  #backlog: (() => void)[] = []
  #soon: (() => void)[] = []

  constructor(
    world: C,
    node: {
      readonly index: number
      readonly id: string
      readonly endpoints: readonly EndpointId[]
    },
    build: (process: SimProcess<C>) => void
  ) {
    this.world = world
    this.index = node.index
    this.nodeId = node.id
    this.endpoints = node.endpoints
    this.#build = () => build(this)
    this.#random = new Prng(world.seed, `process ${node.id}`)
    this.#rate = 1 + (this.#random.float() * 2 - 1) * world.swarm.drift
    this.wallSkewMs = (this.#random.float() * 2 - 1) * 200
    this.drive = new SimDrive(this, this.#random)
    const scheduler = new Prng(world.seed, `processor ${node.id}`)
    this.cpu = new SimCpu(world.kernel, scheduler, () => this.#runBacklog())
    this.#ticks = new TickPlan(world.swarm.tickMs, announceMs)
    this.later = world.swarm.mixed && new Prng(world.seed, `version ${node.id}`).below(2) === 0
  }

  get carry(): CarryMode {
    return this.later ? 'always' : this.world.swarm.carry
  }

  /**
   * The highest feature level that it supports. In a mixed cluster, a restart upgrades a process.
   */
  get knownLevel(): number {
    const upgraded = this.later || (this.world.swarm.mixed && this.life > 1)
    return highestLevel + (upgraded ? 1 : 0)
  }

  get disk(): MemoryDisk {
    return this.drive.disk
  }

  // Time

  readonly nowMs = (): number => this.world.kernel.nowMs() * this.#rate + 1_000
  readonly wallMs = (): number =>
    1_700_000_000_000 + Math.floor(this.world.kernel.nowMs() + this.wallSkewMs)

  // Lifecycle

  start(): void {
    if (this.retired) return
    this.alive = true
    this.paused = false
    this.powered = true
    this.leaving = false
    this.life++
    this.bootId = this.#random.id48()
    this.marks = new ProcessObservations()
    this.cpu.restarted()
    this.#ticks = new TickPlan(this.world.swarm.tickMs, announceMs)
    const keeper = createTableKeeper({
      work: this.world.tables,
      onConflict: ({ epoch }) => {
        if (this.world.invariants.mayFork) return
        throw new SimFailure('epochs', `${this.nodeId} received another table of epoch ${epoch}`)
      }
    })
    this.keeper = this.world.tampering.keeper?.(keeper, this) ?? keeper
    if (this.#tableFile !== undefined) this.keeper.adopt(this.#tableFile)
    if (this.keeper.view().epoch > 0) this.#sawTable(this.keeper.view())
    this.keeper.onAdopted(view => this.#adopted(view))
    this.world.note('start', this, this.life)
    this.#build()
    for (const role of this.roles.values()) {
      role.start()
      this.#wake(role)
    }
    this.#scheduleTick()
    this.world.network.started(this)
  }

  /** Crashes the process. The peers notice it according to `kind`. */
  crash(kind: ExitKind, keepUnsynced: number): void {
    if (!this.alive) return
    this.world.note(kind, this, keepUnsynced)
    this.alive = false
    this.paused = false
    this.leaving = false
    this.powered = kind === 'killed'
    this.roles.clear()
    this.replicas = []
    this.#dirty.clear()
    this.#turnDue = false
    this.#local = []
    this.#backlog = []
    this.#soon = []
    this.drive.crash(keepUnsynced)
    this.world.network.stopped(this, kind)
    this.world.gates.stopped(this, kind)
  }

  /** Stops the process permanently. */
  retire(kind: ExitKind): void {
    this.retired = true
    this.crash(kind, 0)
  }

  /** Replaces the disk with an empty one. The process must be down. */
  replaceDisk(tableFile?: Buffer): void {
    this.drive.replace()
    this.#tableFile = tableFile
  }

  /**
   * Copies the disk and the table file.
   * @returns a function that restores them. The process must be down when it is called.
   */
  snapshot(): () => void {
    const disk = this.disk.copy()
    const tableFile = this.#tableFile
    return () => {
      this.drive.restore(disk.copy())
      this.#tableFile = tableFile
    }
  }

  pause(): void {
    if (!this.alive || this.paused) return
    this.world.note('pause', this, 0)
    this.paused = true
    this.world.network.refresh(this)
  }

  resume(): void {
    if (!this.paused) return
    this.world.note('resume', this, this.#backlog.length)
    this.paused = false
    this.#runBacklog()
    this.world.network.refresh(this)
  }

  #runBacklog(): void {
    const backlog = this.#backlog
    this.#backlog = []
    for (const event of backlog) this.enqueue(event)
  }

  // Events

  /** Adds an event of this process to the hash and the log. */
  note(what: string): void {
    this.world.note(what, this, 0)
  }

  /** Runs `event` as soon as the process runs. It is dropped if the process crashes first. */
  enqueue(event: () => void): void {
    if (!this.alive) return
    if (this.paused || !this.cpu.admits()) this.#backlog.push(event)
    else event()
  }

  /** Runs `event` after a delay, unless the process has restarted. */
  after(delayMs: number, event: () => void): void {
    const { life } = this
    this.world.kernel.schedule(delayMs, () => {
      if (this.life === life && this.alive) this.enqueue(event)
    })
  }

  packet(to: EndpointId, from: EndpointId, received: Packet): void {
    const role = this.roles.get(to)
    if (role === undefined) return
    this.world.trace.event(this.world.kernel.nowMs(), received.kind, this.index, received.sequence)
    this.world.trace.arrived(this.world.kernel.nowMs(), this.nodeId, from, to, received)
    role.onPacket(from, received)
    this.#ticks.received(received.kind)
    this.#touch(role)
  }

  peer(endpoint: EndpointId, up: boolean, refused: boolean): void {
    for (const role of this.roles.values()) {
      this.#run(role, () => role.onPeer(endpoint, up, refused))
    }
  }

  /** Calls a role and flushes it at the end of the turn. */
  role(endpoint: EndpointId, event: (role: Role) => void): void {
    const role = this.roles.get(endpoint)
    if (role !== undefined) this.#run(role, () => event(role))
  }

  wake(endpoint: EndpointId): void {
    const role = this.roles.get(endpoint)
    if (role !== undefined) this.#wake(role)
  }

  /** Runs `done` in a later turn. */
  readonly soon = (done: () => void): void => {
    this.#soon.push(done)
    this.#scheduleTurn()
  }

  // The environment for roles

  env(self: EndpointId): RoleEnv {
    const { bootId, nowMs, wallMs } = this
    return {
      self,
      bootId,
      log: this.log,
      metrics: this.world.metrics,
      random: new Prng(bootId, self),
      nowMs,
      runningMs: nowMs,
      wallMs,
      send: (to, sent) => this.#send(self, to, sent),
      table: () => this.keeper.view(),
      flushIn: delayMs => this.after(delayMs, () => this.wake(self)),
      cpuWait: () => Math.max(this.world.swarm.cpuWait, 1 - this.cpu.share),
      windowBytes: to => this.windowBytes(to),
      lagMs: peer => Math.max(this.cpu.lagMs(), this.world.network.homeOf(peer)?.cpu.lagMs() ?? 0)
    }
  }

  /** Simulates `RoleEnv.windowBytes`. */
  windowBytes(to: EndpointId): number {
    return this.world.network.windowBytes(this, to)
  }

  get log(): Log {
    const { world } = this
    const tell = (event: string, facts: object = {}): void => {
      world.counted(event)
      if (event === 'replica_healed') this.drive.old = false
      world.replicaWatch.logged(event, facts, this)
      world.trace.tell(world.kernel.nowMs(), this.nodeId, () => `${event} ${JSON.stringify(facts)}`)
    }
    const error: Log['error'] = (event, facts) => {
      tell(event, facts)
      // A real node tolerates a faulty peer. Here all peers run this code, so this is a bug.
      assert(event !== 'raft_rule_violated', `${facts?.rule}`)
    }
    return { debug: () => {}, info: tell, warn: tell, error }
  }

  get metrics(): Metrics {
    return this.world.metrics
  }

  #send(from: EndpointId, to: EndpointId, sent: Packet): boolean {
    const home = this.world.network.homeOf(to)
    if (home !== this)
      return home !== undefined && this.world.network.send(this, home, from, to, sent)
    const { epoch } = this.keeper.view()
    this.#local.push({ to, from, packet: { ...sent, epoch } as Packet })
    this.#scheduleTurn()
    return true
  }

  #run(role: Role, event: () => void): void {
    event()
    this.#wake(role)
  }

  #wake(role: Role): void {
    this.#ticks.worked()
    this.#touch(role)
  }

  #touch(role: Role): void {
    this.#dirty.add(role)
    this.#scheduleTurn()
  }

  #scheduleTurn(): void {
    if (this.#turnDue) return
    this.#turnDue = true
    this.after(this.world.swarm.turnMs * this.turnFactor, this.#turn)
  }

  /** Ends a turn of the event loop: delivers local packets, then flushes each affected role. */
  readonly #turn = (): void => {
    this.#turnDue = false
    this.turns++
    const joined = this.#ticks.joins(this.nowMs())
    if (joined) this.#tick()
    const soon = this.#soon
    this.#soon = []
    for (const done of soon) done()
    if (soon.length > 0) for (const role of this.roles.values()) this.#wake(role)
    const local = this.#local
    this.#local = []
    for (const { to, from, packet } of local) this.packet(to, from, packet)
    const dirty = [...this.#dirty]
    this.#dirty.clear()
    for (const role of dirty) role.flush()
    this.#turnDue = false
    if (this.#dirty.size > 0 || this.#local.length > 0 || this.#soon.length > 0) {
      this.#scheduleTurn()
    }
    this.drive.go()
    this.#check()
    if (joined || this.#ticks.pausing) this.#scheduleTick()
  }

  /** Schedules the next tick, or moves it forward. */
  #scheduleTick(): void {
    const waitMs = this.#ticks.schedule(this.nowMs(), this.roles.values())
    if (waitMs === undefined) return
    const { dueMs } = this.#ticks
    this.after(waitMs / this.#rate + this.#random.float() * 0.2, () => {
      if (dueMs !== this.#ticks.dueMs) return
      this.#tick()
      // Run the turn inline. Scheduling it would cost one extra event for every tick of an idle
      // process.
      if (!this.#turnDue) this.#turn()
      this.#scheduleTick()
    })
  }

  #tick(): void {
    this.#ticks.ticked()
    this.marks.ticks++
    const isWhole = this.#ticks.isWhole(this.nowMs())
    for (const role of this.roles.values()) {
      if (isWhole ? this.#ticks.skips(role) : role.tickRaft === undefined) continue
      if (isWhole) role.tick()
      else role.tickRaft!()
      this.#dirty.add(role)
    }
  }

  #adopted(view: TableView): void {
    this.#sawTable(view)
    this.world.stepKiller?.table(view)
    const { encoded } = view
    this.after(tableWriteMs, () => {
      this.#tableFile = encoded
    })
    for (const role of this.roles.values()) this.#run(role, () => role.onTable())
  }

  #sawTable(view: TableView): void {
    const isNode = this.index < this.world.topology.nodes.length
    if (isNode && view.table!.level > this.knownLevel) {
      throw new SimFailure(
        'versions',
        `the cluster has a feature level that ${this.nodeId} does not support`
      )
    }
    this.world.invariants.table(this.nodeId, this.marks, view)
    this.world.note('table', this, view.epoch)
  }

  #check(): void {
    const { invariants } = this.world
    for (const { group, replicaId, api } of this.replicas) {
      if (api.leader() === replicaId) invariants.leads(group, api.term(), this.nodeId)
      invariants.status(group, `${group}/${replicaId}`, this.marks, api.status())
    }
  }
}
