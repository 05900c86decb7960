import { type Metrics, noMetrics, Prng } from '@ringset/base'
import { endpointOf, eraMessages, observerEndpoint, p2pSession } from '@ringset/protocol'
import { SharedTables } from '@ringset/routing-table/codec'
import { defaultBalanceSettings } from '@ringset/transfer'
import { clientAddressOf, SimGates } from './cluster/sim-gates.ts'
import { SimNetwork } from './cluster/sim-network.ts'
import { operatorEndpoint } from './cluster/sim-operator.ts'
import { type HostedReplica, SimProcess } from './cluster/sim-process.ts'
import { buildRoles } from './cluster/sim-roles.ts'
import type { Rollback } from './context.ts'
import { Coverage } from './coverage-points.ts'
import { noteText } from './explain.ts'
import { RowDamage } from './faults/row-damage.ts'
import { StepKiller } from './faults/step-killer.ts'
import { SimGroups } from './groups/sim-groups.ts'
import { SimHistory } from './history.ts'
import { AccessWatch } from './invariants/access-watch.ts'
import { Invariants, SimFailure } from './invariants/invariants.ts'
import { MemberWatch } from './invariants/member-watch.ts'
import { ReplicaWatch } from './invariants/replica-watch.ts'
import { SlotWatch } from './invariants/slot-watch.ts'
import { TrafficWatch } from './invariants/traffic-watch.ts'
import { TransferWatch } from './invariants/transfer-watch.ts'
import { Kernel } from './kernel.ts'
import { checkedSwarm, defaultShape, drawSwarm, type Swarm } from './swarm.ts'
import type { Tampering, Variant } from './tampering.ts'
import { Topology } from './topology.ts'
import type { Trace } from './trace.ts'
import { NewDevice } from './users/new-device.ts'
import { ContactWatch } from './users/presence-follower.ts'
import { RoomWatch } from './users/room-listener.ts'
import { SendingOrder } from './users/sending-order.ts'
import { SimAmender } from './users/sim-amender.ts'
import { SimBackend } from './users/sim-backend.ts'
import { SimDevice } from './users/sim-device.ts'
import { SimExporter } from './users/sim-exporter.ts'
import { SimHandlers } from './users/sim-handlers.ts'
import { SimReplayer } from './users/sim-replayer.ts'
import { SimScheduler } from './users/sim-scheduler.ts'
import { SimSearcher } from './users/sim-searcher.ts'

/** The cluster and users of one seed. It contains the complete state of a simulation. */
export class World {
  readonly seed: number
  readonly trace: Trace
  readonly tampering: Tampering
  readonly swarm: Swarm
  readonly topology: Topology
  readonly kernel = new Kernel()
  readonly invariants = new Invariants()
  readonly marks = new Coverage()
  readonly memberWatch: MemberWatch = new MemberWatch(this)
  readonly replicaWatch: ReplicaWatch = new ReplicaWatch(this)
  readonly trafficWatch: TrafficWatch = new TrafficWatch(this)
  readonly slotWatch: SlotWatch = new SlotWatch(this)
  readonly accessWatch: AccessWatch
  readonly transferWatch: TransferWatch | undefined
  readonly sendingOrder = new SendingOrder(this.invariants)
  readonly roomWatch = new RoomWatch()
  readonly contactWatch = new ContactWatch()
  readonly stepKiller: StepKiller | undefined
  readonly rowDamage: RowDamage = new RowDamage(this)
  readonly history: SimHistory
  readonly network: SimNetwork
  readonly gates: SimGates
  readonly nodes: SimProcess[] = []
  readonly backends: SimBackend[] = []
  readonly devices: SimDevice[] = []
  readonly newDevices: NewDevice[] = []
  readonly groups: SimGroups | undefined
  readonly handlers: SimHandlers | undefined
  amender: SimAmender | undefined
  exporter: SimExporter | undefined
  searcher: SimSearcher | undefined
  scheduler: SimScheduler | undefined
  replayer: SimReplayer | undefined
  rollback: Rollback | undefined
  readonly sessions: string[] = []
  readonly #membersOf = new Map<string, readonly string[]>()
  /** Session → newest msgid that was acknowledged or received. */
  readonly #latest = new Map<string, number>()
  /** Session and msgid → the acknowledged message. */
  readonly acks = new Map<string, number>()
  /** Counts of events. */
  readonly counts = new Map<string, number>()
  readonly #byId = new Map<string, SimProcess>()
  /** When each message was sent, by its number. */
  readonly sentMs: number[] = [0]

  constructor(
    seed: number,
    trace: Trace,
    variant: Variant | undefined,
    fixed: Partial<Swarm> = {}
  ) {
    this.seed = seed
    this.trace = trace
    const varied = variant && {
      ...defaultShape,
      frozen: false,
      lookups: false,
      rooms: false,
      handlers: false,
      permits: false,
      journal: false,
      groups: false,
      guests: false,
      amendments: false,
      retention: false,
      rollback: 'none' as const,
      ...variant.world
    }
    this.swarm = checkedSwarm({ ...drawSwarm(seed), ...varied, ...fixed })
    this.accessWatch = new AccessWatch(this)
    this.transferWatch = this.swarm.scarce ? new TransferWatch() : undefined
    const { stepKill, faults } = this.swarm
    const administered = this.swarm.guests || faults.some(({ kind }) => kind === 'changeUsers')
    this.stepKiller = stepKill && new StepKiller(this, stepKill)
    this.topology = new Topology(this.swarm)
    this.tampering = variant?.tamper(this) ?? {}
    this.history = new SimHistory(() => this.kernel.nowMs())
    this.network = new SimNetwork(this)
    this.gates = new SimGates(this)
    for (const [index, plan] of this.topology.nodes.entries()) {
      const endpoints = [...plan.roles.map(endpointOf), observerEndpoint(plan.id)]
      if (administered) endpoints.push(operatorEndpoint(plan.id))
      const build = (process: SimProcess<World>): void => buildRoles(process, plan)
      const node = new SimProcess<World>(this, { index, id: plan.id, endpoints }, build)
      this.nodes.push(node)
      this.#byId.set(plan.id, node)
    }
    const addresses = this.#gatewayAddresses()
    this.#addUsers(addresses)
    this.groups = this.swarm.groups ? new SimGroups(this, addresses) : undefined
    const backends = this.#addBackends()
    if (this.swarm.amendments || this.swarm.retention)
      backends.push(this.#addAmender(this.nodes.length + backends.length))
    if (this.swarm.journal) backends.push(this.#addExporter(this.nodes.length + backends.length))
    if (this.swarm.permits) backends.push(this.#addScheduler(this.nodes.length + backends.length))
    if (this.swarm.replays) backends.push(this.#addReplayer(this.nodes.length + backends.length))
    if (this.swarm.searches) backends.push(this.#addSearcher(this.nodes.length + backends.length))
    const nextIndex = this.nodes.length + backends.length
    this.handlers = this.swarm.handlers ? new SimHandlers(this, nextIndex) : undefined
    this.network.connect([...this.nodes, ...backends, ...(this.handlers?.processes ?? [])])
    for (const process of [...this.nodes, ...backends]) process.start()
    for (const device of this.devices) device.start()
    this.groups?.start()
    this.handlers?.start()
  }

  /** All processes share the compiled table. */
  readonly tables = new SharedTables(64)

  readonly metrics: Metrics = noMetrics
  readonly balance = { ...defaultBalanceSettings }

  #gatewayAddresses(): string[] {
    const { spare } = this.topology
    return this.topology.nodes.flatMap(({ roles }) =>
      roles.flatMap(role =>
        role.role === 'transfer' && role.set !== spare ? [clientAddressOf(role.id)] : []
      )
    )
  }

  #addUsers(addresses: readonly string[]): void {
    const random = new Prng(this.seed, 'users')
    const uids = Array.from({ length: this.swarm.users }, (_, i) => `u${i}`)
    for (const [i, uid] of uids.entries()) {
      for (const step of [1, 2]) {
        const other = uids[(i + step) % uids.length]!
        this.#addSession(uid, other)
      }
    }
    for (const uid of uids.slice(0, 3)) this.#addSession(uid, 'bot')
    for (const uid of uids) {
      const own = this.sessions.filter(session => this.#membersOf.get(session)!.includes(uid))
      if (this.swarm.newDevices) this.newDevices.push(new NewDevice(this, uid, addresses, own))
      const classes = random.float() < this.swarm.secondDevices ? 2 : 1
      for (const deviceClass of (['mobile', 'desktop'] as const).slice(0, classes)) {
        const who = { uid, deviceId: deviceClass, class: deviceClass }
        for (const session of own) {
          const member = { session, uid, device: deviceClass, from: 1 }
          this.history.add('members', 'ok', 'member', session, member)
        }
        this.devices.push(new SimDevice(this, who, addresses, own))
      }
    }
  }

  #addSession(a: string, b: string): void {
    const session = p2pSession(a, b)
    if (a === b || this.#membersOf.has(session)) return
    this.sessions.push(session)
    this.#membersOf.set(session, [a, b])
  }

  #addBackends(): SimProcess[] {
    const own = this.sessions.filter(session => this.#membersOf.get(session)!.includes('bot'))
    return Array.from({ length: this.swarm.backends }, (_, i) => {
      const index = this.topology.nodes.length + i
      const id = `b${i}`
      const endpoint = `client/${id}`
      return new SimProcess(this, { index, id, endpoints: [endpoint] }, process => {
        const backend = new SimBackend(this, process.env(endpoint), own)
        this.backends.push(backend)
        process.roles.set(endpoint, backend)
      })
    })
  }

  #addAmender(index: number): SimProcess {
    const endpoint = 'client/amender'
    return new SimProcess(this, { index, id: 'amender', endpoints: [endpoint] }, process => {
      this.amender = new SimAmender(this, process.env(endpoint))
      process.roles.set(endpoint, this.amender)
    })
  }

  #addExporter(index: number): SimProcess {
    const endpoint = 'control/exporter'
    return new SimProcess(this, { index, id: 'exporter', endpoints: [endpoint] }, process => {
      this.exporter = new SimExporter(process.env(endpoint), this.swarm)
      process.roles.set(endpoint, this.exporter)
    })
  }

  #addSearcher(index: number): SimProcess {
    const endpoint = 'client/searcher'
    return new SimProcess(this, { index, id: 'searcher', endpoints: [endpoint] }, process => {
      this.searcher = new SimSearcher(this, process.env(endpoint))
      process.roles.set(endpoint, this.searcher)
    })
  }

  #addScheduler(index: number): SimProcess {
    const endpoint = 'control/scheduler'
    return new SimProcess(this, { index, id: 'scheduler', endpoints: [endpoint] }, process => {
      this.scheduler = new SimScheduler(this, process.env(endpoint))
      process.roles.set(endpoint, this.scheduler)
    })
  }

  #addReplayer(index: number): SimProcess {
    const endpoint = 'client/replayer'
    return new SimProcess(this, { index, id: 'replayer', endpoints: [endpoint] }, process => {
      this.replayer = new SimReplayer(this, process.env(endpoint))
      process.roles.set(endpoint, this.replayer)
    })
  }

  members(session: string): readonly string[] {
    return this.#membersOf.get(session)!
  }

  node(nodeId: string): SimProcess {
    return this.#byId.get(nodeId)!
  }

  /** Replicas that believe that they lead the group and are ready to serve. */
  leadersOf(group: string): HostedReplica[] {
    return this.nodes.flatMap(({ replicas }) =>
      replicas.filter(replica => replica.group === group && replica.api.leading())
    )
  }

  /** Allocates a message number that is unique within the world. */
  nextMessage(_session: string): number {
    return this.sentMs.push(this.kernel.nowMs()) - 1
  }

  acked(session: string, msgid: number, message: number): void {
    if (this.rollback?.acknowledged(session, msgid, message) === false) return
    const key = `${session} ${msgid}`
    const known = this.acks.get(key)
    if (known !== undefined && known !== message) {
      throw new SimFailure('reassigned', `${key} was acknowledged for ${known} and for ${message}`)
    }
    this.acks.set(key, message)
    this.received(session, msgid)
  }

  received(session: string, msgid: number): void {
    if (msgid > this.latestOf(session)) this.#latest.set(session, msgid)
  }

  /** Records that a session lost its messages after `msgid`, unless it has begun a new era. */
  rewind(session: string, msgid: number): void {
    if (this.latestOf(session) < eraMessages) this.#latest.set(session, msgid)
  }

  /** Forgets all earlier messages, because their msgids may belong to several histories. */
  forgetMessages(): void {
    this.acks.clear()
    this.#latest.clear()
  }

  latestOf(session: string): number {
    return this.#latest.get(session) ?? 0
  }

  counted(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1)
  }

  /** Adds an event of a process to the hash and the log. */
  note(what: string, process: SimProcess, detail: number): void {
    const nowMs = this.kernel.nowMs()
    this.replicaWatch.noted(what, process, detail)
    this.trace.event(nowMs, what, process.index, detail)
    this.trace.tell(nowMs, process.nodeId, () => `** ${noteText(what, detail)}`)
  }
}
