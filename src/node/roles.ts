/*
 * Builds the roles of a node from its configuration. The roles themselves do no I/O. This file
 * gives each a `RoleEnv` with the real network, clock and routing table, gives routers and arbiters
 * their Raft replica and store, and gives gateways their `ClientListener`. The code of these roles
 * is imported on demand, so a node loads only what it runs.
 *
 * Callbacks from outside, such as those of sockets, hooks and the archive, must enter a role
 * through `RoleRunner`, which flushes it afterwards. Client ports stay closed until `listen`.
 */

import { createHash } from 'node:crypto'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import type { Arbiter } from '@ringset/arbiter'
import {
  type ClientScheme,
  hostPort,
  isTranslated,
  logWith,
  type Metrics,
  Prng,
  schemeOf,
  version
} from '@ringset/base'
import {
  announcedAddresses,
  archiveOf,
  type ClusterConfig,
  clientPorts,
  drillLimits,
  homeNodesOf,
  hookWants,
  listenHostOf,
  policyOf,
  type RoleConfigOf,
  raftSettings,
  raftTickMs,
  refusesUnknownUsers,
  sinksOf,
  standbyGateways
} from '@ringset/control/config'
import { shareDescriptors } from '@ringset/control/machine'
import { defaultLogicLimits, type Logic } from '@ringset/logic'
import { hashOfApiKey, StreamTransport } from '@ringset/net'
import {
  type ClientListener,
  type ClientPort,
  type RelayPort,
  readToken
} from '@ringset/net/server'
import {
  arbiterEndpoint,
  balancerEndpoint,
  type ClientEvents,
  directoryEndpoint,
  type EndpointId,
  logicEndpoint,
  Observer,
  observerEndpoint,
  type Role,
  type RoleEnv,
  routerEndpoint,
  transferEndpoint
} from '@ringset/protocol'
import type { LeaderHint } from '@ringset/protocol/packets'
import type { Hook } from '@ringset/protocol/server'
import { hidesGroup } from '@ringset/protocol/server'
import {
  createReplica,
  fittest,
  type RaftMessage,
  type ReplicaApi,
  type ReplicaStore,
  type StateMachine,
  type Successor
} from '@ringset/raft'
import type { Database, MeasuredStore } from '@ringset/raft/storage'
import type { Router } from '@ringset/router'
import { featureLevels, hasLevel, isDrainedReplica, type TableView } from '@ringset/routing-table'
import type { HookService } from '@ringset/services/adapters'
import { GatewayLoads } from '@ringset/services/entry'
import { type ForwardedProtocol, Forwarder } from '@ringset/services/foundation'
import {
  defaultTransferLimits,
  defaultTransferTimes,
  signInsPerCore,
  type Transfer
} from '@ringset/transfer'
import { OutputGate } from './backup/output-gate.ts'
import { reportTakeover } from './backup/report-takeover.ts'
import { NodeDirectory } from './control/node-directory.ts'
import { CpuWait } from './cpu-wait.ts'
import {
  arbiterFounders,
  bootstrapPlan,
  type InitialRaftGroup,
  initialRaftGroup
} from './founders.ts'
import type { NodeContext } from './host/node-context.ts'
import type { Translator } from './host/node-feature.ts'
import { shareMemory } from './memory.ts'
import type { NodeParts } from './node-parts.ts'
import { RoleMetrics } from './role-metrics.ts'
import type { RoleRunner } from './role-runner.ts'
import { SearchFolder } from './search-files.ts'
import { balanceSettings } from './services/balance-settings.ts'
import { allowedPages } from './services/entry-points.ts'
import { HandlerEndpoints } from './services/handler-endpoints.ts'
import { arbiterGroup, routerGroup } from './sole-groups.ts'

/** Limits on the applied log that is kept for slow followers. The tighter limit applies. */
const trailingBytes = 64 * 1024 * 1024
/**
 * Applied entries kept in the log. At the limit: a follower that is further behind receives a
 * snapshot.
 */
const trailingEntries = 10_000
/** The maximum number of unauthenticated client connections. */
const greetingsMax = 1_000
/** These counters are initialized to 0, because a rate needs a sample before the first event. */
const routerCounters = [
  'groups_created_total',
  'group_messages_total',
  ...['indexed_messages', 'scans', 'file_failures'].map(name => `router_search_${name}_total`)
]
const gatewayCounters = ['sends', 'acks', 'pushed_messages', 'shed_messages'].map(
  name => `transfer_${name}_total`
)

/** The roles of one node by kind, for status and metrics. */
export interface NodeRoles {
  readonly routers: readonly {
    readonly setId: string
    readonly replica: ReplicaApi
    readonly role: Router
    readonly store: MeasuredStore
    readonly gate: OutputGate
    readonly counts: RoleMetrics
  }[]
  readonly arbiters: readonly { readonly replica: ReplicaApi; readonly role: Arbiter }[]
  readonly transfers: readonly {
    readonly config: RoleConfigOf<'transfer'>
    readonly role: Transfer
    readonly counts: RoleMetrics
  }[]
  readonly logics: readonly {
    readonly config: RoleConfigOf<'logic'>
    readonly role: Logic
    readonly counts: RoleMetrics
  }[]
  /** The relay ports, keyed by gateway id. */
  readonly relayPorts: ReadonlyMap<string, RelayPort>
  /** The load of the gateways. */
  readonly loads: GatewayLoads
  readonly directory: NodeDirectory
  readonly forwarder: Forwarder
  /** The leaders that are known to this node's groups. */
  hints(): LeaderHint[]
  /** The hook service, which is shared by the node's logics and entry points. */
  hookService(): Promise<HookService | undefined>
  /**
   * Hands over the leadership of all groups that this node leads, if another voter is suitable.
   * Returns their names.
   *
   * @param accepts decides whether a group's best candidate, at the given endpoint, is suitable.
   */
  handOver(accepts: (successor: Successor, endpoint: EndpointId) => boolean): string[]
  replicas(): ReplicaApi[]
  /** Checks the timeouts of the client connections. */
  tick(): void
  /** Opens the client ports. */
  listen(node: NodeContext): Promise<void>
  close(): Promise<void>
}

/**
 * Creates the configured roles of a node, recovers their stores, and passes them to the runner.
 * @param isWaiting if true, creates only the arbiter: see level-guard.ts.
 */
export async function buildRoles(
  parts: NodeParts,
  database: Database,
  isWaiting: boolean
): Promise<NodeRoles> {
  const builder = new RoleBuilder(parts, database)
  for (const role of parts.node.roles) {
    if (isWaiting && role.role !== 'arbiter') continue
    if (role.role === 'router') await builder.router(role)
    else if (role.role === 'arbiter') await builder.arbiter(role)
    else if (role.role === 'transfer') await builder.transfer(role)
    else if (role.role === 'logic') await builder.logic(role)
  }
  builder.observer()
  return builder
}

class RoleBuilder implements NodeRoles {
  readonly routers: NodeRoles['routers'][number][] = []
  readonly arbiters: { replica: ReplicaApi; role: Arbiter }[] = []
  readonly transfers: { config: RoleConfigOf<'transfer'>; role: Transfer; counts: RoleMetrics }[] =
    []
  readonly logics: { config: RoleConfigOf<'logic'>; role: Logic; counts: RoleMetrics }[] = []
  readonly loads: GatewayLoads
  readonly directory: NodeDirectory
  readonly forwarder: Forwarder
  readonly relayPorts = new Map<string, RelayPort>()
  readonly #archives: { close(): void }[] = []
  readonly #endpoints: HandlerEndpoints[] = []
  readonly #listeners: {
    gateway: RoleConfigOf<'transfer'>
    listener: ClientListener
    ports: ClientPort[]
    events: ClientEvents
  }[] = []
  readonly #parts: NodeParts
  readonly #database: Database
  readonly #cpuWait: CpuWait
  #hookService: HookService | undefined
  /** Translators for ports whose protocol a feature provides. */
  readonly #translators = new Map<ClientScheme, Translator>()

  constructor(parts: NodeParts, database: Database) {
    this.#parts = parts
    this.#database = database
    this.#cpuWait = new CpuWait({ nowMs: parts.runner.nowMs })
    this.loads = new GatewayLoads(this.#env(balancerEndpoint(parts.node.id)))
    this.directory = new NodeDirectory(this.#env(directoryEndpoint(parts.node.id)), parts)
    this.forwarder = new Forwarder({
      nodeId: parts.node.id,
      network: parts.network,
      table: () => parts.keeper.view(),
      standbys: standbyGateways(parts.config),
      adopt: (...connection) => this.#adopt(...connection)
    })
  }

  hints(): LeaderHint[] {
    return this.routers.flatMap(({ setId, replica }) =>
      replica.leader() === 0 ? [] : [{ setId, replicaId: replica.leader(), term: replica.term() }]
    )
  }

  handOver(accepts: (successor: Successor, endpoint: EndpointId) => boolean): string[] {
    const routers = this.routers.map(({ setId, ...group }) => ({
      name: routerGroup(setId),
      ...group
    }))
    const arbiters = this.arbiters.map(group => ({ name: arbiterGroup, ...group }))
    return [...routers, ...arbiters].flatMap(({ name, replica, role }) => {
      const best = replica.leading() ? fittest(replica.status()) : undefined
      if (best === undefined || !accepts(best, `${name}/${best.id}`)) return []
      if (replica.handOverLeadership(best.id) !== undefined) return []
      this.#parts.runner.wake(role)
      return [name]
    })
  }

  replicas(): ReplicaApi[] {
    return [...this.routers, ...this.arbiters].map(({ replica }) => replica)
  }

  tick(): void {
    for (const { listener } of this.#listeners) listener.tick()
  }

  async listen(node: NodeContext): Promise<void> {
    const used = this.#listeners.flatMap(({ ports }) => ports.map(({ scheme }) => scheme))
    for (const { protocol } of this.#parts.features) {
      if (!protocol?.schemes.some(scheme => used.includes(scheme))) continue
      const translator = await protocol.start(node)
      for (const scheme of protocol.schemes) this.#translators.set(scheme, translator)
    }
    this.#parts.network.onForwarded = socket => this.forwarder.accept(socket)
    for (const { gateway, listener, ports, events } of this.#listeners) {
      for (const port of ports) {
        const translate = this.#translators.get(port.scheme)?.translate
        await listener.listen({ ...port, translate }, events)
      }
      if (gateway.relayPort === undefined) continue
      const { openRelayPort } = await import('./relay/gateway-port.ts')
      this.relayPorts.set(gateway.id, await openRelayPort(this.#parts, gateway, listener))
    }
  }

  #adopt(gatewayId: string, stream: Duplex, protocol: ForwardedProtocol): boolean {
    const { ports, listener } =
      this.#listeners.find(({ gateway }) => gateway.id === gatewayId) ?? {}
    if (protocol === 'polling') {
      listener?.adoptPollingLink(stream)
      return listener !== undefined
    }
    const port = ports?.find(({ scheme }) => isTranslated(scheme) === (protocol === 'translated'))
    if (protocol === 'client') {
      const translate = () => new StreamTransport(stream)
      return listener?.adopt(stream, port?.scheme ?? 'tcp', translate) === true
    }
    const translator = port && this.#translators.get(port.scheme)
    if (port === undefined || translator === undefined) return false
    return listener!.adopt(stream, port.scheme, translator.translateForwarded)
  }

  async close(): Promise<void> {
    for (const archive of this.#archives) archive.close()
    await Promise.all(this.#endpoints.map(endpoints => endpoints.close()))
    await this.#hookService?.close()
    for (const { listener } of this.#listeners) await listener.stop()
    await Promise.all([...this.relayPorts.values()].map(port => port.close()))
  }

  async #openArchive({ log, table: view }: RoleEnv, run: (event: () => void) => void) {
    const sink = archiveOf(this.#parts.config)
    if (sink === undefined) return undefined
    // Import lazily, so that a node without an archive does not load the driver.
    const { RouterArchive } = await import('@ringset/services/adapters')
    const onReplaced = (knownEpoch: number): void => reportTakeover(this.#parts, knownEpoch)
    const archive = new RouterArchive(sink, { log, view, run, onReplaced })
    this.#archives.push(archive)
    return archive
  }

  async router({ set, replica: replicaId }: RoleConfigOf<'router'>): Promise<void> {
    const { Router } = await import('@ringset/router')
    const { config, disk, features, settings } = this.#parts
    const { notifications } = features.find(feature => feature.notifications) ?? {}
    const endpoint = routerEndpoint(set, replicaId)
    const store = await this.#database.group(routerGroup(set))
    const counts = new RoleMetrics(this.#parts.metrics)
    for (const name of routerCounters) counts.count(name, 0)
    const members = initialRaftGroup(config, set, replicaId)
    const { nodeId, address, version, arbiters } = this.#identity()
    let replica: ReplicaApi | undefined
    const direct = this.#env(endpoint, counts)
    const gate = new OutputGate(set, direct.send)
    const env = { ...direct, send: gate.send }
    const run = (event: () => void): void => this.#parts.runner.run(role, event)
    const { rowCacheBytes, searchMemoryBytes } = shareMemory(config, this.#parts.node)
    const role: Router = new Router(env, {
      archive: await this.#openArchive(env, run),
      searchFiles: new SearchFolder(join(this.#parts.searchFolder, set), run),
      identity: { nodeId, address, version },
      arbiters,
      setId: set,
      replicaId,
      announceMs: config.arbiter.announceMs,
      transferLeaseMs: config.presence.transferLeaseMs,
      limits: settings.derive(() => ({
        searchMemoryBytes,
        ...routerLimits(config, () => this.#parts.keeper.view())
      })),
      events: settings.derive(() => ({
        keepMs: config.events.keepMs,
        backlogMs: config.events.backlogMs,
        sinks: sinksOf(config).map(({ id, type, unreadAfterMs }) => ({
          id,
          isArchive: type === 'postgres',
          startsNow: unreadAfterMs > 0
        }))
      })),
      notifications: notifications && settings.derive(() => notifications(config)),
      balance: {
        afterMs: config.raft.balanceAfterMs,
        leaders: () => this.hints(),
        homeNodes: homeNodesOf(config, set)
      },
      cacheBytes: rowCacheBytes,
      diskLow: () => disk.low,
      replica: (machine, send, onLeadership) => {
        replica = this.#replica(
          store,
          { endpoint, replicaId, members, role: () => role },
          { machine, send, onLeadership }
        )
        return replica
      }
    })
    this.routers.push({ setId: set, replica: replica!, role, store, gate, counts })
    this.#add(endpoint, role)
  }

  async arbiter({ replica: replicaId }: RoleConfigOf<'arbiter'>): Promise<void> {
    const { Arbiter } = await import('@ringset/arbiter')
    const { config, keeper } = this.#parts
    const endpoint = arbiterEndpoint(replicaId)
    const store = await this.#database.group(arbiterGroup)
    const members = initialRaftGroup(config, undefined, replicaId)
    let replica: ReplicaApi | undefined
    const role: Arbiter = new Arbiter(this.#env(endpoint), {
      replicaId,
      identity: this.#identity(),
      founders: arbiterFounders(config),
      keeper,
      knownLevel: this.#parts.knownLevel,
      holdsLevel: true,
      namespaces: () => policyOf(config).flatMap(({ prefix }) => prefix || []),
      nodes: config.nodes.map(({ id }) => id),
      announceMs: config.arbiter.announceMs,
      downAfterMs: config.arbiter.downAfterMs,
      // A node that has a table belongs to an existing cluster and must not bootstrap another one
      // (E-2 in docs/internals/routing-table.md: the epoch never decreases).
      bootstrap: keeper.view().epoch > 0 ? undefined : bootstrapPlan(config),
      replica: (send, machine, onLeadership) => {
        replica = this.#replica(
          store,
          { endpoint, replicaId, members, role: () => role },
          { machine, send, onLeadership }
        )
        return replica
      }
    })
    this.arbiters.push({ replica: replica!, role })
    this.#add(endpoint, role)
  }

  async transfer(config: RoleConfigOf<'transfer'>): Promise<void> {
    const { Transfer } = await import('@ringset/transfer')
    const { ClientListener } = await import('@ringset/net/server')
    const { node, secrets, clock, keeper, log, metrics, runner, faults, settings } = this.#parts
    const { cluster, limits, presence, arbiter, nodes } = this.#parts.config
    const descriptors = shareDescriptors(nodes.length)
    const endpoint = transferEndpoint(config.id)
    const counts = gatewayMetrics(metrics)
    const connections = () => Math.min(limits.connectionsPerTransfer, descriptors.clients)
    if (connections() < limits.connectionsPerTransfer) {
      const facts = { connections: connections(), openFiles: descriptors.limit }
      log.warn('client_connections_lowered', { transfer: config.id, ...facts })
    }
    settings.watch(() => counts.gauge('transfer_connections_limit', connections()))
    const listener = new ClientListener({
      clusterTag: () => keeper.view().clusterTag,
      log,
      metrics,
      clock: { ...clock, nowMs: runner.nowMs },
      turnEnd: runner.turnEnd,
      pages: settings.derive(() => allowedPages(this.#parts.config)),
      tenantWork: this.#parts.tenantWork,
      faults: faults?.links,
      peers: this.forwarder.pollingPeers(config.id),
      limits: settings.derive(() =>
        clientLimits(this.#parts.config, connections(), descriptors.clients)
      )
    })
    const endpoints = new HandlerEndpoints(this.#parts)
    const table = () => this.#parts.keeper.view()
    const tokenCluster = { tokenKeys: secrets.tokenKeys, clock, table }
    const role = new Transfer(
      endpoints.envOf(this.#env(endpoint, counts)),
      listener,
      token => readToken(tokenCluster, token),
      {
        ...this.#identity(),
        id: config.id,
        setId: config.set,
        clientAddresses: announcedAddresses(this.#parts.config, node.host, config),
        standbys: standbyGateways(this.#parts.config),
        hashApiKey: hashOfApiKey,
        handlers: this.#parts.config.handlers,
        recordRequest: this.#parts.requestLog.record,
        limits: settings.derive(() => ({
          ...defaultTransferLimits,
          connections: connections(),
          handshakeTimeoutMs: limits.handshakeMs,
          signInsPerSecond: signInsPerCore * coresOfGateway(this.#parts.config, node.host),
          readBytesPerSecond: limits.readBytesPerSecondPerUser,
          bodyBytes: limits.bodyBytes,
          editWindowMs: limits.editWindowMs,
          isolatesTenants: cluster.isolateTenants !== false,
          sharedBots: cluster.sharedBots,
          policy: policyOf(this.#parts.config, () => this.#parts.keeper.view())
        })),
        times: settings.derive(() => ({
          ...defaultTransferTimes,
          heartbeatMinMs: presence.heartbeatMinMs,
          heartbeatMaxMs: presence.heartbeatMaxMs,
          announceMs: arbiter.announceMs
        })),
        balance: settings.derive(() => balanceSettings(this.#parts.config, node, config))
      }
    )
    const ports = this.#clientPorts(config)
    this.#listeners.push({ gateway: config, listener, ports, events: clientEventsOf(role, runner) })
    this.transfers.push({ config, role, counts })
    this.#add(endpoint, role)
    this.#endpoints.push(endpoints.serve(role))
  }

  #clientPorts(gateway: RoleConfigOf<'transfer'>): ClientPort[] {
    const { certificate, config, node } = this.#parts
    return clientPorts(config, node.host, gateway).map(({ port, address }) => {
      return { host: listenHostOf(node), port, scheme: schemeOf(address), certificate }
    })
  }

  async logic(config: RoleConfigOf<'logic'>): Promise<void> {
    const { Logic } = await import('@ringset/logic')
    const { arbiter, limits } = this.#parts.config
    const endpoint = logicEndpoint(config.id)
    const counts = new RoleMetrics(this.#parts.metrics)
    const hook = await this.#hook(event => this.#parts.runner.run(role, event))
    const role: Logic = new Logic(
      this.#env(endpoint, counts),
      this.#parts.settings.derive(() => ({
        ...defaultLogicLimits,
        ...this.#identity(),
        id: config.id,
        setId: config.set,
        bodyLimitBytes: limits.bodyBytes,
        refusesUnknownUsers: refusesUnknownUsers(this.#parts.config),
        hidesGroup: hidesGroup.bind(
          undefined,
          policyOf(this.#parts.config, () => this.#parts.keeper.view())
        ),
        announceMs: arbiter.announceMs
      })),
      hook
    )
    this.logics.push({ config, role, counts })
    this.#add(endpoint, role)
  }

  async hookService(): Promise<HookService | undefined> {
    const { config, log, metrics } = this.#parts
    if ((config.hook.url ?? config.hook.module) === undefined) return undefined
    const { HookService } = await import('@ringset/services/adapters')
    this.#hookService ??= await HookService.start(config.hook, log, metrics)
    return this.#hookService
  }

  /** @param asInput runs a callback as an input event of the logic role. */
  async #hook(asInput: (event: () => void) => void): Promise<Hook | undefined> {
    const { config } = this.#parts
    const service = await this.hookService()
    if (service === undefined) return undefined
    return {
      get concurrency() {
        return config.hook.concurrency
      },
      wants: (kind, uid) => hookWants(config.hook, kind, uid),
      ask: (message, done) =>
        void service.ask(message).then(verdict => asInput(() => done(verdict)))
    }
  }

  observer(): void {
    const { id, host, peerPort, controlPort, zone } = this.#parts.node
    const endpoint = observerEndpoint(id)
    const description = {
      peerAddress: hostPort(host, peerPort),
      controlAddress: hostPort(host, controlPort),
      zone
    }
    this.#add(endpoint, new Observer(this.#env(endpoint), this.#parts.knownLevel, description))
    this.#add(balancerEndpoint(id), this.loads)
    this.#add(directoryEndpoint(id), this.directory)
  }

  #add(endpoint: EndpointId, role: Role): void {
    this.#parts.network.addLocal(endpoint)
    this.#parts.runner.add(endpoint, role)
  }

  #identity(): { nodeId: string; address: string; version: string; arbiters: EndpointId[] } {
    const { id, host, peerPort, version: label } = this.#parts.node
    const arbiters = arbiterFounders(this.#parts.config).map(({ replicaId }) =>
      arbiterEndpoint(replicaId)
    )
    return { nodeId: id, address: hostPort(host, peerPort), version: label ?? version, arbiters }
  }

  #env(self: EndpointId, metrics: Metrics = this.#parts.metrics): RoleEnv {
    const { bootId, clock, keeper, log, network, runner, tenantWork } = this.#parts
    return {
      self,
      bootId,
      log,
      metrics,
      random: new Prng(bootId, self),
      nowMs: runner.nowMs,
      runningMs: clock.nowMs,
      wallMs: clock.wallMs,
      send: network.send.bind(network, self),
      table: keeper.view.bind(keeper),
      flushIn: delayMs => runner.wakeIn(self, delayMs),
      cpuWait: () => this.#cpuWait.share(),
      windowBytes: to => network.windowBytes(to),
      lagMs: peer => network.lagWithMs(peer),
      background: runner.budget,
      tenantWork
    }
  }

  #replica(
    store: ReplicaStore,
    self: { endpoint: EndpointId; replicaId: number; members: InitialRaftGroup; role: () => Role },
    ports: {
      machine: StateMachine
      send: (message: RaftMessage) => void
      onLeadership: (leading: boolean) => void
    }
  ): ReplicaApi {
    const { config, bootId, clock, disk, keeper, log, metrics, network, runner } = this.#parts
    const group = self.endpoint.slice(0, self.endpoint.lastIndexOf('/'))
    const [, setId] = group.split('/')
    for (const voter of self.members.bootstrap.voters) {
      if (voter !== self.replicaId) network.interest(`${group}/${voter}`)
    }
    return createReplica({
      ...ports,
      config: { id: self.replicaId, ...raftSettings(config), thrifty: group.startsWith('router/') },
      tickMs: raftTickMs,
      store,
      ...self.members,
      clock: { ...clock, nowMs: runner.nowMs },
      runningMs: clock.nowMs,
      random: new Prng(bootId, `raft ${self.endpoint}`),
      log: logWith(log, { group }),
      metrics,
      trim: { trailingEntries, trailingBytes, ...drillLimits(config)?.trim },
      checkpoints: { background: runner.budget, intervalShare: 1 - 0.05 * (self.replicaId % 7) },
      reluctant: () => disk.low,
      isDrained: id => isDrainedReplica(keeper.view().table, setId, id),
      roundTripMs: id => network.roundTripMs(`${group}/${id}`),
      cpuWait: () => (runner.isIdle ? 0 : this.#cpuWait.ofAllTime()),
      queueMs: id => network.queueMs(`${group}/${id}`),
      windowBytes: id => network.windowBytes(`${group}/${id}`),
      damaged: () => this.#database.damage() !== undefined,
      settlesDamage: () => hasLevel(keeper.view().table, featureLevels.damageMarks),
      comparison: {
        periodMs: () => config.storage.compareMs,
        // An arbiter also runs below `servingLevel`, beside replicas that cannot compare.
        isEnabled: () => hasLevel(keeper.view().table, featureLevels.comparedReplicas),
        isExtended: () => hasLevel(keeper.view().table, featureLevels.disputes),
        hash: data => createHash('sha256').update(data).digest(),
        keep: (difference, done) =>
          void this.#parts.keptRows
            .keep(self.endpoint.startsWith('router/') ? `set-${setId}` : 'arbiters', difference)
            .then(isKept => runner.run(self.role(), () => done(isKept)))
      },
      spareBytes: () => disk.spareBytes,
      wake: () => runner.wake(self.role())
    })
  }
}

function routerLimits(config: ClusterConfig, view: () => TableView) {
  return {
    bodyBytes: config.limits.bodyBytes,
    editWindowMs: config.limits.editWindowMs,
    idempotencyWindowMs: config.limits.idempotencyWindowMs,
    idempotencyKeys: config.limits.idempotencyKeys,
    newConversationsPerHour: config.limits.newConversationsPerHour,
    newGroupsPerHour: config.limits.newGroupsPerHour,
    joinsPerHour: config.limits.joinsPerHour,
    refusesUnknownUsers: refusesUnknownUsers(config),
    hasTeamPresence: config.directory.presence === 'team',
    isolatesTenants: config.cluster.isolateTenants !== false,
    sharedBots: config.cluster.sharedBots,
    operators: [...config.entry.administrators, ...config.entry.viewers],
    policy: policyOf(config, view),
    storedBytesPerUser: config.limits.storedBytesPerUser,
    retention: config.retention,
    devices: config.devices,
    searchDiskBytes: config.storage.searchIndexBytes,
    ...drillLimits(config)?.router
  }
}

function gatewayMetrics(metrics: Metrics): RoleMetrics {
  const counts = new RoleMetrics(metrics)
  for (const name of gatewayCounters) counts.count(name, 0)
  return counts
}

function clientEventsOf(role: Transfer, runner: RoleRunner): ClientEvents {
  const onPacket = role.onClientPacket.bind(role)
  return {
    onClientOpen: (connId, scheme) => runner.run(role, () => role.onClientOpen(connId, scheme)),
    onClientPacket: (connId, packet) => runner.run(role, onPacket, connId, packet),
    onClientClosed: connId => runner.run(role, () => role.onClientClosed(connId))
  }
}

/**
 * The number of cores available to one gateway. The gateways on a machine share its cores, and each
 * can use at most two.
 */
function coresOfGateway({ nodes }: ClusterConfig, host: string): number {
  const roles = nodes.flatMap(node => (node.host === host ? node.roles : []))
  const gateways = roles.filter(({ role }) => role === 'transfer').length
  return Math.min(availableParallelism() / gateways, 2)
}

/** @param descriptors the number of file descriptors that clients may use. */
function clientLimits(
  { cluster, limits }: ClusterConfig,
  connections: number,
  descriptors: number
) {
  return {
    frameBytes: limits.frameBytes,
    connections,
    greetings: Math.min(greetingsMax, Math.floor(descriptors / 4)),
    connectionsPerAddress: limits.connectionsPerAddress,
    connectionsPerSecondPerAddress: limits.connectionsPerSecondPerAddress,
    exemptNetworks: ['127.0.0.1', '::1', ...cluster.proxies],
    proxyProtocolFrom: cluster.proxyProtocolFrom,
    descriptors,
    greetingTimeoutMs: limits.handshakeMs,
    softBacklogBytes: Math.floor(limits.pushBacklogHardBytes / 4),
    hardBacklogBytes: limits.pushBacklogHardBytes,
    userBytesPerSecond: limits.sendBytesPerSecondPerUser,
    userRequestBytesPerSecond: limits.readBytesPerSecondPerUser
  }
}
