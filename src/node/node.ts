import { randomBytes } from 'node:crypto'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { performance } from 'node:perf_hooks'
import {
  type Clock,
  hostPort,
  type Log,
  Prng,
  RecurringLag,
  RingsetError,
  version
} from '@ringset/base'
import {
  type ClusterConfig,
  dataFolder,
  listenHostOf,
  type NodeConfig,
  raftTickMs
} from '@ringset/control/config'
import { type ControlServer, startControlServer } from '@ringset/control/interface'
import { replaceFile, shareDescriptors, textOf } from '@ringset/control/machine'
import { limiterEnv, noTenant, TenantWork } from '@ringset/limits'
import {
  type DialFailure,
  defaultPeerLimits,
  type PeerLimits,
  PeerNetwork,
  Periodic
} from '@ringset/net'
import type { EndpointId } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import type { Database } from '@ringset/raft/storage'
import {
  hasLevel,
  highestLevel,
  oldestLevel,
  type TableKeeper,
  tenantOf
} from '@ringset/routing-table'
import { createTableKeeper } from '@ringset/routing-table/codec'
import { AddressBook } from './address-book.ts'
import { BackupHandler } from './backup/backup-handler.ts'
import { auditCalls } from './control/audited-calls.ts'
import { nodeControlSource } from './control/node-control-source.ts'
import { NodeReport, type Steering } from './control/node-report.ts'
import { RouteHandler } from './control/route-handler.ts'
import { HopLog } from './faults/hop-log.ts'
import { createNodeFaults } from './faults/node-faults.ts'
import { crash } from './faults/process-faults.ts'
import { GuaranteeWatch } from './guarantees/guarantee-watch.ts'
import type { CheckRepository } from './guarantees/repository-watch.ts'
import { DescriptorGuard } from './guards/descriptor-guard.ts'
import { DiskForecast } from './guards/disk-forecast.ts'
import { DiskGuard } from './guards/disk-guard.ts'
import { IsolationGuard } from './guards/isolation-guard.ts'
import { KeptRows } from './guards/kept-rows.ts'
import { LagGuard, lagGuardOptions, type ProcessLoad } from './guards/lag-guard.ts'
import { LeftoverGuard } from './guards/leftover-guard.ts'
import { guardLevel, LevelChanged, pullTable } from './guards/level-guard.ts'
import { RepairGuard } from './guards/repair-guard.ts'
import { retainedBytes } from './guards/retained-bytes.ts'
import { ShortageGuard } from './guards/shortage-guard.ts'
import { UpgradeTimer } from './guards/upgrade-timer.ts'
import type { NodeFeature } from './host/node-feature.ts'
import { refuseHiddenLoopback } from './listen-address.ts'
import { LiveSettings } from './live-settings.ts'
import { shareMemory } from './memory.ts'
import type { HealthWatch } from './monitor/health-watch.ts'
import { History } from './monitor/history.ts'
import { type MonitorPort, openMonitorPort } from './monitor/monitor-port.ts'
import { nodeMetrics } from './monitor/node-metrics.ts'
import { Readiness } from './monitor/readiness.ts'
import type { NodeParts } from './node-parts.ts'
import { certificateOf, NodeSecrets } from './node-secrets.ts'
import { CpuMeter } from './observe/cpu-meter.ts'
import { createLog } from './observe/log.ts'
import { LogRotation } from './observe/log-rotation.ts'
import { createMetrics } from './observe/metrics.ts'
import { ProcessMeter } from './observe/process-meter.ts'
import { openCurrentDatabase } from './old-data.ts'
import { Placement } from './placement.ts'
import { RoleRunner } from './role-runner.ts'
import { buildRoles, type NodeRoles } from './roles.ts'
import { Administration } from './services/administration.ts'
import { EntryPoints, type StartConsole } from './services/entry-points.ts'
import { EventExports, openRequestLog } from './services/event-exports.ts'
import { observeRouters, openNodeContext } from './services/feature-host.ts'
import { databasePlace } from './sole-groups.ts'
import { TableCache, tableFileName } from './table-cache.ts'

export interface NodeOptions {
  readonly config: ClusterConfig
  /** The file that `config` came from, which is watched for changes that need a restart. */
  readonly configFile?: string
  readonly nodeId: string
  /**
   * The optional features of the program. `registerSettings` must have been called with the same
   * list.
   */
  readonly features: readonly NodeFeature[]
  readonly dataDirectory: string
  /** The folder with `secret` and `pki/`. Default: the data directory. */
  readonly secretsDirectory?: string | undefined
  /** The highest feature level that the node knows. Default: this build's level. */
  readonly knownLevel?: number
  /**
   * Defined if a supervisor runs the process. Called when an operator requests a restart, before
   * the node stops.
   */
  readonly onRestart?: (() => void) | undefined
  /** Starts the web console. If omitted, the entry points serve no console. */
  readonly startConsole?: StartConsole
  /**
   * Checks the backup repository. Without this function, the node assumes that the repository keeps
   * its backups.
   */
  readonly checkRepository?: CheckRepository
}

export interface RunningNode {
  /**
   * Resolves when the node has stopped gracefully. Rejects after a fatal error (DISK_FAILED,
   * VERSION_TOO_OLD, FORMAT_TOO_OLD, INTERNAL).
   */
  readonly stopped: Promise<void>
  /** Stops the node, after handing over leadership and clients if `graceful`. Idempotent. */
  stop(graceful?: boolean): Promise<void>
}

/**
 * The monotonic clock's origin is the top of an hour, not the process start. Whole multiples of a
 * tick are therefore the same moments in all processes of a machine; see `TickPlan`.
 */
const clockStartMs = performance.timeOrigin % 3_600_000
const processClock: Clock = {
  nowMs: () => clockStartMs + performance.now(),
  wallMs: () => Date.now()
}

/** The interval between disk and database checks. */
const guardMs = 1_000
/** An idle node writes nothing, and so queries the file system only on every Nth check. */
const idleDiskChecks = 4
/** The timeout for handing over all roles at shutdown. */
const leaveMs = 8_000

/** The parts of one node, started in order and stopped in reverse order. */
export class Node implements RunningNode {
  readonly stopped: Promise<void>
  readonly #options: NodeOptions
  readonly #folder: string
  readonly #log: Log
  readonly #metrics = createMetrics()
  readonly #meter = new ProcessMeter()
  readonly #lag = new RecurringLag()
  readonly #keeper: TableKeeper
  readonly #cache: TableCache
  readonly #network: PeerNetwork
  readonly #placement: Placement
  readonly #runner: RoleRunner
  readonly #hops: HopLog | undefined
  readonly #lagGuard: LagGuard
  readonly #parts: NodeParts
  readonly #entryPoints: EntryPoints
  #guards: Periodic | undefined
  #routerObservers: readonly (() => void)[] = []
  #database: Database | undefined
  #addresses: AddressBook | undefined
  #roles: NodeRoles | undefined
  #exports: EventExports | undefined
  #monitor: MonitorPort | undefined
  #health: HealthWatch | undefined
  #control: ControlServer | undefined
  #backups: BackupHandler | undefined
  #administration: Administration | undefined
  #settle!: { resolve(): void; reject(error: unknown): void }
  #stopping: Promise<void> | undefined
  #closing: Promise<void> | undefined

  constructor(options: NodeOptions) {
    const { features, nodeId, dataDirectory, secretsDirectory = dataDirectory } = options
    const settings = new LiveSettings(options.config)
    const { config } = settings
    const node = nodeOf(config, nodeId)
    this.#options = options
    this.#entryPoints = new EntryPoints(options.startConsole)
    this.stopped = new Promise((resolve, reject) => {
      this.#settle = { resolve, reject }
    })
    this.stopped.catch(() => {})
    this.#folder = createNodeFolder(dataDirectory, nodeId)
    const log = createLog({ level: config.log.level, base: { node: nodeId } })
    this.#log = log
    const secrets = new NodeSecrets(secretsDirectory, nodeId, log, this.#metrics)
    const certificate = certificateOf(config, secrets, log, this.#metrics)
    this.#keeper = this.#createKeeper()
    this.#cache = this.#loadTable(secrets)
    settings.watch(() => log.setLevel(config.log.level))
    const bootId = randomBytes(6).readUIntBE(0, 6) || 1
    const faults = config.cluster.faultControl ? createNodeFaults(bootId) : undefined
    this.#hops = faults && HopLog.open(nodeId)
    const clock = faults?.disturbed(processClock) ?? processClock
    this.#lagGuard = new LagGuard(lagGuardOptions(config.raft.electionMinMs), () => this.#load())
    this.#runner = this.#createRunner(config, clock)
    this.#placement = this.#createPlacement()
    this.#network = new PeerNetwork({
      nodeId,
      bootId,
      credential: secrets.credential,
      secretIds: () => secrets.secretIds(),
      purpose: 'node',
      listen: { host: listenHostOf(node), port: node.peerPort },
      carry: config.cluster.carry,
      limits: linkLimits(config),
      keeper: this.#keeper,
      log,
      metrics: this.#metrics,
      clock,
      random: new Prng(bootId, 'network'),
      turnEnd: this.#runner.turnEnd,
      faults: faults?.links,
      lagMs: () => this.#lag.lagMs(performance.now()),
      hints: () => this.#roles?.hints() ?? [],
      onDial: (address, failure) => this.#onDial(address, failure),
      onPacket: (to, from, packet) => this.#onPacket(to, from, packet),
      onPeer: (endpoint, up, refused) => this.#runner.peer(endpoint, up, refused)
    })
    this.#parts = {
      config,
      settings,
      node,
      features,
      bootId,
      knownLevel: options.knownLevel ?? highestLevel,
      clock,
      log,
      metrics: this.#metrics,
      secrets,
      keeper: this.#keeper,
      network: this.#network,
      runner: this.#runner,
      disk: this.#guardDisk(config, clock),
      forecast: this.#forecastDisk(config, clock),
      keptRows: new KeptRows(this.#folder, () => this.#parts),
      leftovers: this.#guardLeftovers(clock, log),
      shortages: this.#guardShortages(),
      isolation: new IsolationGuard(this.#network, hostPort(node.host, node.peerPort), log),
      promises: this.#watchGuarantees(settings, node, clock),
      requestLog: this.#openRequestLog(config, node, bootId, clock),
      tenantWork: this.#limitTenants(config, clock),
      ...foldersOf(options, config),
      certificate,
      faults
    }
  }

  #limitTenants({ limits }: ClusterConfig, clock: Clock): TenantWork {
    return new TenantWork(limiterEnv({ clock, metrics: this.#metrics }), {
      guaranteedRate: () => limits.workBytesPerSecondPerTenant,
      tenantOf: uid => tenantOf(uid, this.#keeper.view().table)?.id ?? noTenant,
      // The callback resumes gateway connections, whose output the runner flushes.
      schedule: (run, afterMs) => {
        if (afterMs === 0) this.#runner.turnEnd(run)
        else setTimeout(run, afterMs).unref()
      }
    })
  }

  #openRequestLog(config: ClusterConfig, node: NodeConfig, bootId: number, clock: Clock) {
    const instruments = { clock, log: this.#log, metrics: this.#metrics }
    return openRequestLog({ config, node, bootId, keeper: this.#keeper, ...instruments })
  }

  #onPacket(to: EndpointId, from: EndpointId, packet: Packet): void {
    if (this.#parts.faults?.isolates(to, from)) return
    this.#hops?.received(to, from, packet)
    const { traces } = this.#network
    if (traces !== undefined) for (const trace of traces) trace.received(to, from, packet)
    this.#runner.packet(to, from, packet)
  }

  #createRunner(config: ClusterConfig, clock: Clock): RoleRunner {
    return new RoleRunner({
      tickMs: raftTickMs,
      announceMs: config.arbiter.announceMs,
      nowMs: clock.nowMs,
      log: this.#log,
      metrics: this.#metrics,
      links: {
        deliverLocal: () => this.#network.deliverLocal(),
        tick: () => {
          this.#network.tick()
          this.#roles?.tick()
          this.#guards?.tick()
        }
      },
      onLate: lateMs => this.#onLate(lateMs),
      onFatal: error => this.#fatal(error)
    })
  }

  #createKeeper(): TableKeeper {
    return createTableKeeper({
      onConflict: (inForce, refused) => {
        this.#log.error('table_conflict', { epoch: inForce.epoch, refused })
        this.#metrics.count('table_conflicts_total')
      }
    })
  }

  /** Loads the table before any link opens, so a restored node cannot join the original. */
  #loadTable({ tokenKeys }: NodeSecrets): TableCache {
    const { dataDirectory, nodeId } = this.#options
    const restoredFile = dataFolder(dataDirectory).restoredTableFile(nodeId)
    const restored = textOf(restoredFile)
    if (restored !== undefined) {
      this.#keeper.adopt(Buffer.from(restored, 'base64'))
      const { clusterId, origin } = this.#keeper.view().table ?? {}
      const facts = { clusterId, original: origin?.clusterId, backupAtMs: origin?.backupAtMs }
      this.#log.info('cluster_was_restored', facts)
    }
    const isTooOld = () => !hasLevel(this.#keeper.view().table, oldestLevel)
    const isRestoreTooOld = isTooOld()
    const cache = new TableCache(
      join(this.#folder, tableFileName),
      tokenKeys,
      this.#keeper,
      this.#log
    )
    // The cluster was upgraded after its restore, so the node must start without the cache too.
    if (isRestoreTooOld && !isTooOld())
      replaceFile(restoredFile, this.#keeper.view().encoded.toString('base64'))
    return cache
  }

  #createPlacement(): Placement {
    const { config, nodeId, dataDirectory } = this.#options
    const path = dataFolder(dataDirectory).placementFile(nodeId)
    const onCopy = (error: RingsetError): void => this.#fatal(error)
    return new Placement({ config, nodeId, path, log: this.#log, onCopy })
  }

  #guardDisk({ storage }: ClusterConfig, clock: Clock): DiskGuard {
    return new DiskGuard({
      directory: this.#folder,
      get reserveBytes() {
        return storage.reserveBytes
      },
      log: this.#log,
      metrics: this.#metrics,
      nowMs: clock.nowMs,
      handOver: () => this.#roles?.handOver(({ willing }) => willing) ?? []
    })
  }

  #forecastDisk(config: ClusterConfig, { wallMs }: Clock): DiskForecast {
    const { dataDirectory, nodeId } = this.#options
    const folder = dataFolder(dataDirectory)
    const space = () => this.#parts.disk.space
    return new DiskForecast({ folder, nodeId, config, log: this.#log, wallMs, space })
  }

  #watchGuarantees(settings: LiveSettings, node: NodeConfig, clock: Clock): GuaranteeWatch {
    const { dataDirectory, secretsDirectory = dataDirectory } = this.#options
    const shared = { keeper: this.#keeper, log: this.#log, metrics: this.#metrics }
    return new GuaranteeWatch({
      ...this.#options,
      ...shared,
      settings,
      node,
      clock,
      secretsDirectory
    })
  }

  #guardLeftovers(clock: Clock, log: Log): LeftoverGuard {
    const cluster = () => ({
      level: this.#keeper.view().table?.level ?? 0,
      lastBackupMs: this.#parts.promises.lastBackupMs()
    })
    return new LeftoverGuard(dataFolder(this.#options.dataDirectory).root, { clock, log, cluster })
  }

  #guardShortages(): ShortageGuard {
    const processor = new CpuMeter()
    const read = () => {
      const nowMs = performance.now()
      return {
        writes: this.#database?.writeTimes() ?? { pendingMs: 0, recentMs: 0 },
        lagMs: this.#lag.lagMs(nowMs),
        processor: processor.shares(nowMs),
        congestions: this.#network.congestions(),
        detours: this.#network.detours(),
        uptimeMs: nowMs
      }
    }
    return new ShortageGuard(read, this.#log)
  }

  #onDial(address: string, failure: DialFailure | undefined): void {
    this.#placement.onDial(address, failure)
    this.#addresses?.onDial(address, failure !== undefined)
  }

  #followSettings(): void {
    const { config, settings, keeper, log, metrics } = this.#parts
    // Publish the effective values for `status` and `doctor`, because they may differ from the
    // file.
    settings.watch(() => {
      metrics.gauge('disk_reserve_bytes', config.storage.reserveBytes)
      metrics.gauge('disk_watermark_ratio', config.watermarks.diskPercent / 100)
      this.#network.instanceTimeoutMs = config.handlers.silenceMs
    })
    settings.follow(keeper, log, metrics)
    this.#parts.promises.start()
    keeper.onAdopted(() => metrics.gauge('table_adopted_time_ms', this.#parts.clock.wallMs()))
  }

  #guardRepairs(): RepairGuard {
    return new RepairGuard({
      log: this.#log,
      nowMs: this.#parts.clock.nowMs,
      damaged: () => this.#database?.damage() !== undefined,
      replicas: () => this.#roles?.replicas().map(replica => replica.status()) ?? [],
      handOver: () => this.#roles?.handOver(({ willing }) => willing) ?? [],
      repair: () => void this.#repair()
    })
  }

  /** Starts the parts in this order: monitoring, disk, roles, links, clients, time, control. */
  async start(): Promise<void> {
    const { config, node, log } = this.#parts
    try {
      await refuseHiddenLoopback(node)
      const isWaiting = guardLevel(this.#parts, reason => this.#fatal(reason))
      this.#followSettings()
      this.#monitor = await this.#openMonitor()
      const memory = shareMemory(config, node)
      this.#metrics.gauge('storage_cache_bytes', memory.cacheBytes)
      this.#database = await openCurrentDatabase(this.#keeper, {
        ...databasePlace(config, node.id, this.#folder),
        clusterNodeIdentity: `${config.cluster.name}/${node.id}`,
        log,
        metrics: this.#metrics,
        ...memory.database,
        scrubMs: config.storage.scrubMs,
        background: this.#runner.budget,
        spareDescriptors: shareDescriptors(config.nodes.length).clients,
        faults: this.#parts.faults?.disk,
        onFatal: error => this.#fatal(error)
      })
      await this.#placement.establish(this.#network, this.#keeper.view().table)
      const roles = await buildRoles(this.#parts, this.#database, isWaiting)
      this.#roles = roles
      this.#addresses = new AddressBook(config, this.#network, this.#keeper, this.#placement)
      this.#keeper.onAdopted(() => this.#runner.tableAdopted())
      await this.#parts.disk.check()
      const history = new History(this.#parts, roles)
      this.#guards = isWaiting
        ? new Periodic(guardMs, () => pullTable(this.#parts))
        : this.#startGuards(roles, history)
      await this.#network.listen()
      this.#runner.start()
      if (isWaiting) return
      const routes = new RouteHandler(this.#parts)
      const context = openNodeContext(this.#parts, routes, roles.forwarder)
      await roles.listen(context)
      this.#routerObservers = await observeRouters(this.#parts, roles, context)
      this.#administration = new Administration(this.#parts, routes, roles, context)
      await this.#entryPoints.start(this.#parts, roles, routes, this.#administration)
      this.#exports = new EventExports(this.#parts, context)
      await this.#exports.start()
      this.#control = await this.#startControl(routes, history)
      this.#metrics.gauge('start_duration_ms', Math.round(performance.now()))
      log.info('node_started', { version, bootId: this.#parts.bootId })
    } catch (error) {
      await this.close()
      throw error
    }
  }

  #startGuards(roles: NodeRoles, history: History): Periodic {
    const repairGuard = this.#guardRepairs()
    const rotation = this.#rotateLog()
    const { config, node, knownLevel, clock, log } = this.#parts
    const { clients } = shareDescriptors(config.nodes.length)
    const descriptors = new DescriptorGuard(this.#parts, clients)
    const upgradeTimer = new UpgradeTimer({
      path: dataFolder(this.#options.dataDirectory).upgradeFile(node.id),
      knownLevel,
      log,
      onMeasured: ms => this.#metrics.gauge('upgrade_unfinalized_ms', ms)
    })
    let checks = 0
    return new Periodic(guardMs, () => {
      repairGuard.check()
      history.check()
      void upgradeTimer.check(this.#keeper.view().table?.level, clock.wallMs())
      this.#parts.shortages.check()
      this.#parts.isolation.check()
      for (const observe of this.#routerObservers) observe()
      void this.#parts.forecast.check(() => retainedBytes(this.#parts, roles))
      if (++checks % idleDiskChecks !== 0 && this.#runner.isIdle && !this.#parts.disk.low) return
      void this.#parts.disk.check()
      void rotation.check()
      void this.#parts.keptRows.prune()
      void this.#parts.leftovers.check()
      descriptors.check()
    })
  }

  /** Runs before the database opens, so that a long recovery does not look like a crash. */
  async #openMonitor(): Promise<MonitorPort | undefined> {
    const { node, clock, log } = this.#parts
    if (node.monitorPort === undefined) return undefined
    const readiness = new Readiness(this.#parts)
    const unreadiness = (gateway?: string): string[] => {
      if (this.#stopping !== undefined) return ['the node is stopping']
      if (this.#control === undefined) return ['the node is starting']
      const findings = this.#health!.unreadiness(gateway !== undefined)
      return [...findings, ...readiness.reasons(this.#keeper.view(), this.#roles!, gateway)]
    }
    return openMonitorPort({
      at: { host: node.monitorHost, port: node.monitorPort },
      clock,
      log,
      metrics: () =>
        nodeMetrics(this.#parts, this.#roles, this.#exports, {
          isReady: unreadiness().length === 0,
          findings: (this.#control && this.#health?.findings()) ?? []
        }),
      unreadiness,
      unreachableHosts: () => this.#network.paths.unreachableHosts(),
      table: () => (this.#control === undefined ? undefined : this.#keeper.view().table)
    })
  }

  #rotateLog(): LogRotation {
    const { config, node, clock, log } = this.#parts
    const path = dataFolder(this.#options.dataDirectory).nodeLogFile(node.id)
    return new LogRotation({ path, output: 1, limits: config.log, log, nowMs: clock.nowMs })
  }

  async #startControl(routes: RouteHandler, history: History): Promise<ControlServer> {
    const { config, node, secrets, log } = this.#parts
    const { dataDirectory, onRestart } = this.#options
    const lastBackupFile = dataFolder(dataDirectory).lastBackupFile(node.id)
    this.#backups = new BackupHandler(this.#parts, this.#roles!, lastBackupFile)
    const services = {
      routes,
      backups: this.#backups,
      exports: this.#exports!,
      history,
      database: this.#database!
    }
    const administration = this.#administration!
    const context = () => administration.context()
    const steering: Steering = {
      state: () => (this.#stopping === undefined ? 'running' : 'stopping'),
      supervised: onRestart !== undefined,
      crash: downMs => crash(this.#folder, downMs),
      stop: (graceful, restart) => {
        if (restart && this.#stopping === undefined) onRestart?.()
        void this.stop(graceful)
      }
    }
    const report = new NodeReport(this.#parts, this.#roles!, this.#meter, history, steering)
    if (this.#monitor !== undefined) {
      const { HealthWatch } = await import('./monitor/health-watch.ts')
      this.#health = new HealthWatch(this.#parts, report)
    }
    return startControlServer({
      host: listenHostOf(node),
      port: node.controlPort,
      unauthenticatedConnections: shareDescriptors(config.nodes.length).unauthenticated,
      credential: secrets.credential,
      log,
      onAdminCall: auditCalls(administration.audit, node.id),
      serveApi: async (operator, call) => (await administration.dispatcher()).serve(operator, call),
      source: nodeControlSource(
        this.#parts,
        this.#roles!,
        { ...services, audit: administration.audit, context },
        report,
        steering
      )
    })
  }

  /** A leader with a repeatedly delayed event loop transfers leadership while it can. */
  #onLate(lateMs: number): void {
    this.#meter.late(lateMs)
    const nowMs = performance.now()
    this.#lag.late(nowMs, lateMs)
    if (!this.#lagGuard.turn(nowMs, lateMs)) return
    const own = { lagMs: this.#lag.lagMs(nowMs), lateSeconds: this.#lag.lateSeconds }
    const isFaster = (_: unknown, to: EndpointId): boolean =>
      this.#lagGuard.isRelievedBy(this.#network.peerLagMs(to), own)
    const handed = this.#roles?.handOver(isFaster) ?? []
    if (handed.length === 0) return
    this.#lagGuard.handedOver(nowMs)
    this.#log.warn('leader_lags', { lateMs: Math.round(lateMs), groups: handed })
    this.#metrics.count('leader_lags_total', handed.length)
  }

  #load(): ProcessLoad {
    const load = { shedMessages: 0, commands: 0 }
    for (const { counts } of this.#roles?.transfers ?? []) {
      load.shedMessages += counts.value('transfer_shed_messages_total')
    }
    for (const { role } of this.#roles?.routers ?? []) {
      const { leading, pendingCommands, lastEntryCommands } = role.status()
      if (leading) load.commands += Math.max(pendingCommands, lastEntryCommands)
    }
    return load
  }

  stop(graceful = true): Promise<void> {
    this.#stopping ??= this.#stop(graceful)
    return this.#stopping
  }

  /** Stops the parts in the reverse order of `start`. */
  async #stop(graceful: boolean): Promise<void> {
    this.#log.info('node_stopping', { graceful })
    if (graceful) await this.#runner.leave(leaveMs)
    await this.close()
    this.#log.info('node_stopped')
    this.#settle.resolve()
  }

  /** Releases all resources, even after a failure. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  /** Stops gracefully, and marks the database for replacement at the next start. */
  async #repair(): Promise<void> {
    const damage = this.#database?.damage()
    if (damage === undefined || this.#stopping !== undefined) return
    this.#database?.giveUp()
    await this.#runner.leave(leaveMs)
    if (this.#stopping === undefined) this.#fatal(damage)
  }

  async #close(): Promise<void> {
    this.#guards?.stop()
    this.#parts.promises.stop()
    this.#health?.close()
    await this.#control?.close()
    this.#backups?.close()
    this.#parts.faults?.stop()
    await this.#entryPoints.close()
    await this.#parts.requestLog.flush()
    this.#exports?.close()
    this.#administration?.close()
    await this.#roles?.close()
    this.#parts.certificate?.close()
    this.#parts.secrets.close()
    this.#runner.stop()
    await this.#network.close()
    await this.#monitor?.close()
    await this.#database?.close()
    await this.#cache.close()
  }

  /** Stops without flushing or sending anything, because a crash is better than wrong data. */
  #fatal(error: unknown): void {
    if (!(error instanceof LevelChanged)) this.#log.error('node_failed', { error })
    this.#runner.stop()
    this.#settle.reject(error)
  }
}

function nodeOf({ nodes }: ClusterConfig, nodeId: string): NodeConfig {
  const node = nodes.find(({ id }) => id === nodeId)
  if (node !== undefined) return node
  throw new RingsetError('NODE_UNKNOWN', `the configuration has no node ${nodeId}`, { nodeId })
}

function linkLimits({ nodes }: ClusterConfig): Partial<PeerLimits> {
  const { unauthenticated } = shareDescriptors(nodes.length)
  const handshakes = Math.min(defaultPeerLimits.handshakes, unauthenticated)
  return { handshakes }
}

function createNodeFolder(dataDirectory: string, nodeId: string): string {
  const folder = dataFolder(dataDirectory).nodeFolder(nodeId)
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  return folder
}

function foldersOf({ dataDirectory, nodeId }: NodeOptions, { files }: ClusterConfig) {
  const { filesFolder, searchFolder } = dataFolder(dataDirectory)
  return { filesFolder: files.folder ?? filesFolder, searchFolder: searchFolder(nodeId) }
}
