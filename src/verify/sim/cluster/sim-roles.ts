import { Arbiter } from '@ringset/arbiter'
import { errorCodes, Prng } from '@ringset/base'
import { crc32 } from '@ringset/base/encoding'
import { defaultLogicLimits, Logic } from '@ringset/logic'
import {
  arbiterEndpoint,
  type EndpointId,
  endpointOf,
  Observer,
  observerEndpoint,
  type RoleEnv
} from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import {
  createReplica,
  type RaftConfig,
  type RaftMessage,
  type ReplicaApi,
  type StateMachine
} from '@ringset/raft'
import { defaultRouterLimits, Router } from '@ringset/router'
import { featureLevels, hasLevel, isDrainedReplica } from '@ringset/routing-table'
import {
  type defaultBalanceSettings,
  defaultTransferLimits,
  defaultTransferTimes,
  Transfer
} from '@ringset/transfer'
import { WatchedMachine } from '../invariants/invariants.ts'
import type { ReplicaWatch } from '../invariants/replica-watch.ts'
import type { TrafficWatch } from '../invariants/traffic-watch.ts'
import type { TransferWatch } from '../invariants/transfer-watch.ts'
import { exponential } from '../swarm.ts'
import type { Site, Tampering } from '../tampering.ts'
import { arbiterGroup, type NodePlan, type RolePlan, slotCount } from '../topology.ts'
import { simClockMarginMs } from '../users/new-device.ts'
import { simEvents } from '../users/sim-exporter.ts'
import { LaterVersion } from './later-version.ts'
import type { SimGates } from './sim-gates.ts'
import { clientAddressOf } from './sim-gates.ts'
import { operatorEndpoint, SimOperator } from './sim-operator.ts'
import type { ProcessContext, SimProcess } from './sim-process.ts'
import { announceMs } from './sim-process.ts'
import { verifierOf } from './sim-tokens.ts'

interface RoleContext extends ProcessContext {
  readonly tampering: Tampering
  readonly gates: SimGates
  readonly replicaWatch: ReplicaWatch
  readonly balance: typeof defaultBalanceSettings
  readonly trafficWatch: TrafficWatch
  readonly transferWatch: TransferWatch | undefined
}

type NodeProcess = SimProcess<RoleContext>

/** The default Raft timings in milliseconds, so that they apply to any tick length. */
const raftTimesMs = {
  electionTicks: 250,
  heartbeatTicks: 80,
  recampaignTicks: 50,
  checkQuorumTicks: 350,
  handOverTicks: 500
}
const raftBounds = {
  maxInflightMessages: 256,
  maxInflightBytes: 8 * 1024 * 1024,
  maxMessageBytes: 512 * 1024,
  maxUncommittedBytes: 64 * 1024 * 1024,
  preVote: true,
  checkQuorum: true
} as const
const downAfterMs = 3_000
/** The leader balancing delay. It is short, so that leaders also move between faults. */
export const balanceAfterMs = 1_000
const trailingBytes = 64 * 1024 * 1024
/** A tenant for users who exist in every world. */
export const simTenant = { id: 'tenant', prefix: 'u1', slots: 6 }
/** The version that every process reports. */
export const simVersion = 'sim'
const tinyLimits = {
  entryCommands: 2,
  pendingCommands: 40,
  pendingReads: 4,
  pageBytes: 100,
  pageMessages: 3,
  indexedChanges: 128,
  scannedSessions: 0,
  unorderedSessions: 1,
  channelItems: 2,
  channelWindow: 1,
  movedChanges: 64
}

/** Every account counts as large, and some as busy. */
const startLimits = { scannedSessions: 0, changedSessions: 3, clockMarginMs: simClockMarginMs }

/**
 * There is no edit window, since clocks may jump. New conversations are counted but never refused.
 */
const amendmentLimits = { editWindowMs: 0, newConversationsPerHour: 1_000 }

function raftConfig(tickMs: number): Omit<RaftConfig, 'id'> {
  const ticks = (timeMs: number): number => Math.ceil(timeMs / tickMs)
  return {
    ...raftBounds,
    electionTicks: ticks(raftTimesMs.electionTicks),
    heartbeatTicks: ticks(raftTimesMs.heartbeatTicks),
    recampaignTicks: ticks(raftTimesMs.recampaignTicks),
    checkQuorumTicks: ticks(raftTimesMs.checkQuorumTicks),
    handOverTicks: ticks(raftTimesMs.handOverTicks)
  }
}

/**
 * Creates the production roles of a node in its simulated process. Corresponds to the host's
 * `buildRoles`.
 */
export function buildRoles(process: NodeProcess, { id, address, roles }: NodePlan): void {
  const { topology } = process.world
  const arbiters = topology
    .foundersOf(arbiterGroup)
    .map(({ replicaId }) => arbiterEndpoint(replicaId))
  const identity = { nodeId: id, address, version: simVersion, arbiters }
  for (const plan of roles) {
    if (plan.role === 'router') addRouter(process, plan, identity)
    else if (plan.role === 'arbiter') addArbiter(process, plan, identity)
    else if (plan.role === 'transfer') addTransfer(process, plan, identity)
    else {
      const env = envOf(process, plan)
      const options = { ...defaultLogicLimits, ...identity, id: plan.id, setId: plan.set }
      process.roles.set(env.self, new Logic(env, { ...options, announceMs }))
    }
  }
  const observer = observerEndpoint(id)
  const description = { peerAddress: address, controlAddress: '', zone: topology.zoneOf(id) }
  process.roles.set(observer, new Observer(process.env(observer), process.knownLevel, description))
  const operator = operatorEndpoint(id)
  if (process.endpoints.includes(operator)) {
    process.roles.set(operator, new SimOperator(process.env(operator)))
  }
}

/**
 * The simulated users take every final refusal for a defect. Damage is repaired from the other
 * replicas, so its refusals are dropped: the caller retries, and must be served in the end.
 * `ReplicaWatch` checks that the damage is real.
 */
const isDamageRefusal = (sent: Packet): boolean =>
  sent.kind === 'ERROR' && sent.payload.code === errorCodes.DATA_DAMAGED.number

/** The environment of a role, with observers for its packets and logs. */
function envOf(process: NodeProcess, plan: RolePlan): RoleEnv {
  const env = process.env(endpointOf(plan))
  const { trafficWatch, transferWatch, tampering, seed } = process.world
  const strange =
    process.later &&
    new LaterVersion(process, new Prng(seed, `strange ${env.self} ${process.life}`))
  return {
    ...env,
    send: (to, asked) => {
      const route = { process, from: env.self, to }
      const sent = tampering.packet === undefined ? asked : tampering.packet(asked, route)
      if (sent === undefined || isDamageRefusal(sent)) return true
      trafficWatch.sent(env.self, to, sent)
      transferWatch?.sent(env.self, to, sent)
      if (strange !== false) strange.sent(env.self, to, sent)
      return env.send(to, sent)
    }
  }
}

interface Identity {
  readonly nodeId: string
  readonly address: string
  readonly version: string
  readonly arbiters: readonly EndpointId[]
}

type PlanOf<R extends RolePlan['role']> = Extract<RolePlan, { readonly role: R }>

function addRouter(process: NodeProcess, plan: PlanOf<'router'>, identity: Identity): void {
  const { set, replica: replicaId } = plan
  const env = envOf(process, plan)
  const { tiny, largeGroups, amendments, retention, groups, keptMessages } = process.world.swarm
  const graced = { ...defaultRouterLimits.retention, graceMs: 1_000 }
  const role = new Router(env, {
    identity,
    arbiters: identity.arbiters,
    setId: set,
    replicaId,
    announceMs,
    transferLeaseMs: process.world.swarm.transferLeaseMs,
    balance: {
      afterMs: balanceAfterMs,
      leaders: () =>
        process.replicas.flatMap(({ group, api }) =>
          group === arbiterGroup ? [] : [{ setId: group, replicaId: api.leader() }]
        )
    },
    limits: {
      ...(tiny && tinyLimits),
      ...(process.world.swarm.newDevices && startLimits),
      // Some runs move slots without a write log, as a recovery does.
      ...(process.world.swarm.mixed && { movedChanges: 0 }),
      ...(largeGroups && { largeGroupAbove: 2 }),
      ...((amendments || retention) && amendmentLimits),
      retention: graced,
      searchSegmentMessages: 64,
      ...(retention && {
        storedBytesPerUser: 2 ** 40,
        retention: { ...graced, maxCount: groups ? 0 : keptMessages }
      })
    },
    ...(tiny && { cacheBytes: 1 }),
    events: process.world.swarm.journal ? simEvents(process.world.swarm) : undefined,
    replica: (machine, send, onLeadership) =>
      replica(process, set, replicaId, env.self, { machine, send, onLeadership })
  })
  process.roles.set(env.self, role)
}

function addArbiter(process: NodeProcess, plan: PlanOf<'arbiter'>, identity: Identity): void {
  const { replica: replicaId } = plan
  const env = envOf(process, plan)
  const { keeper } = process
  const { topology } = process.world
  const role = new Arbiter(env, {
    replicaId,
    identity,
    founders: topology.foundersOf(arbiterGroup),
    keeper,
    knownLevel: process.knownLevel,
    nodes: topology.nodes.map(({ id }) => id),
    announceMs,
    downAfterMs,
    bootstrap:
      keeper.view().epoch > 0
        ? undefined
        : {
            slotCount: process.world.swarm.slots ?? slotCount,
            tenants: process.world.swarm.tenants ? [simTenant] : [],
            sets: topology.firstSets.map(set => {
              return { id: set, zone: 'default', weight: 1, routers: topology.foundersOf(set) }
            })
          },
    replica: (send, machine, onLeadership) =>
      replica(process, 'arbiter', replicaId, env.self, { machine, send, onLeadership })
  })
  process.roles.set(env.self, role)
}

function addTransfer(process: NodeProcess, plan: PlanOf<'transfer'>, identity: Identity): void {
  const env = envOf(process, plan)
  const { swarm, gates } = process.world
  const gate = gates.open(process, plan.id)
  const { tampering } = process.world
  const links = tampering.links?.(gate, process) ?? gate
  const gauges: Record<string, number> = {}
  process.gauges.set(plan.id, gauges)
  const gauge = (name: string, value: number): void => {
    gauges[name] = value
  }
  const metered = { ...env, metrics: { ...env.metrics, gauge } }
  const role = new Transfer(metered, links, verifierOf(process), {
    ...identity,
    id: plan.id,
    setId: plan.set,
    clientAddresses: [clientAddressOf(plan.id)],
    hashApiKey: key => key,
    limits: defaultTransferLimits,
    balance: process.world.balance,
    times: {
      ...defaultTransferTimes,
      heartbeatMinMs: 1_000,
      heartbeatMaxMs: swarm.heartbeatMaxMs,
      announceMs
    }
  })
  tampering.transfer?.(role, process, (connId, sent) => gate.send(connId, sent))
  process.roles.set(env.self, role)
}

function replica(
  process: NodeProcess,
  group: string,
  replicaId: number,
  endpoint: EndpointId,
  ports: {
    readonly machine: StateMachine
    send(message: RaftMessage): void
    onLeadership(leading: boolean): void
  }
): ReplicaApi {
  const { world, bootId } = process
  const { tampering, replicaWatch } = world
  const site = { process, group, replicaId }
  const store = process.disk.group(group)
  const machine = tampering.machine?.(ports.machine, site) ?? ports.machine
  world.trafficWatch.machine(ports.machine, site, () => api)
  replicaWatch.store(store, site, () => api)
  const voters = world.topology.foundersOf(group).map(founder => founder.replicaId)
  const learners = voters.includes(replicaId) ? [] : [replicaId]
  const peer = (id: number): EndpointId => `${endpoint.slice(0, endpoint.lastIndexOf('/'))}/${id}`
  const make = (): ReplicaApi =>
    createReplica({
      ...ports,
      send: repeatsOf(site, world, ports.send),
      machine: new WatchedMachine(machine, (index, entry, effect) =>
        replicaWatch.applied(api, site, index, entry, effect)
      ),
      config: {
        ...raftConfig(world.swarm.tickMs),
        id: replicaId,
        preVote: !process.later,
        thrifty: group !== arbiterGroup
      },
      tickMs: world.swarm.tickMs,
      store: tampering.store?.(store, site) ?? store,
      bootstrap: { voters, outgoing: [], learners },
      clock: process,
      random: new Prng(bootId, `raft ${endpoint}`),
      log: process.log,
      metrics: world.metrics,
      trim: { trailingEntries: world.swarm.trailingEntries, trailingBytes },
      snapshotChunkBytes: world.swarm.snapshotChunkBytes,
      settlesDamage: () => hasLevel(process.keeper.view().table, featureLevels.damageMarks),
      comparison: {
        periodMs: () => (replicaWatch.startsComparisons ? world.swarm.compareMs : 0),
        isEnabled: () => hasLevel(process.keeper.view().table, featureLevels.comparedReplicas),
        isExtended: () => hasLevel(process.keeper.view().table, featureLevels.disputes),
        hash: data => Buffer.from(`${crc32(data)}`),
        keep: (difference, done) => {
          replicaWatch.differs(difference, site)
          process.soon(() => done(true))
        },
        rangeBytes: 8 * world.swarm.snapshotChunkBytes
      },
      isDrained: id =>
        isDrainedReplica(
          process.keeper.view().table,
          group === arbiterGroup ? undefined : group,
          id
        ),
      roundTripMs: () => 2 * world.swarm.latencyMinMs,
      windowBytes: id => process.windowBytes(peer(id)),
      queueMs: id => world.network.queueMs(process, peer(id)),
      wake: () => process.wake(endpoint)
    })
  const made = tampering.createReplica?.(make, site) ?? make()
  replicaWatch.replica(made, site)
  const api = tampering.replica?.(made, site) ?? made
  process.replicas.push({ endpoint, group, replicaId, api })
  return api
}

/** Sends the messages of a group, and sends delayed duplicates of some. */
function repeatsOf(
  site: Site,
  { replicaWatch, transferWatch }: RoleContext,
  send: (message: RaftMessage) => void
): typeof send {
  const { process, group, replicaId } = site
  const { swarm, marks } = process.world
  const random = new Prng(process.bootId, `repeats ${group}/${replicaId}`)
  return message => {
    replicaWatch.sent(message, site)
    transferWatch?.raft(group, message)
    send(message)
    if (swarm.repeats === 0 || random.float() >= swarm.repeats) return
    process.after(exponential(random, 200), () => {
      marks.hit('message repeated late')
      send(message)
    })
  }
}
