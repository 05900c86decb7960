import type { Clock, Log } from '@ringset/base'
import {
  type ClusterConfig,
  differenceText,
  evaluateGuarantees,
  type Facts,
  filesOf,
  fixedDifferences,
  groupName,
  isDeployment,
  type Machine,
  machinesOf,
  type NodeConfig,
  ownSupervisor,
  type RaftGroup
} from '@ringset/control/config'
import type { NodeStatus } from '@ringset/control/interface'
import { backupFactsOf } from '@ringset/control/status'
import type { ReplicaEntry, RoutingTable, TableKeeper } from '@ringset/routing-table'
import type { LiveSettings } from '../live-settings.ts'
import type { MetricsRegistry } from '../observe/metrics.ts'
import { ConfigWatch, type PresentFile } from './config-watch.ts'
import { type CheckRepository, RepositoryWatch } from './repository-watch.ts'
import { StoreWatch } from './store-watch.ts'

export interface GuaranteeOptions {
  readonly settings: LiveSettings
  readonly node: NodeConfig
  readonly keeper: TableKeeper
  readonly clock: Clock
  readonly log: Log
  readonly metrics: MetricsRegistry
  readonly secretsDirectory: string
  readonly configFile?: string | undefined
  readonly checkRepository?: CheckRepository | undefined
}

type Report = Pick<
  NodeStatus,
  'promises' | 'backups' | 'configurationId' | 'installedRevision' | 'restartFault' | 'supervisor'
>

/** The report for a status that skips the health checks. */
export const emptyReport: Report = {
  promises: [],
  backups: undefined,
  configurationId: '',
  installedRevision: 0,
  restartFault: '',
  supervisor: ''
}

const checkMs = 15_000

/** Collects the facts about the deployment's guarantees on one node, and evaluates them. */
export class GuaranteeWatch {
  readonly store: StoreWatch
  readonly #options: GuaranteeOptions
  readonly #file: ConfigWatch
  readonly #repository: RepositoryWatch
  /** Whether this node is responsible for checking its machine's shared resources. */
  readonly #isFirstOfMachine: boolean
  readonly #startedMs: number
  #timer: NodeJS.Timeout | undefined

  constructor(options: GuaranteeOptions) {
    const { settings, node, configFile, secretsDirectory, checkRepository } = options
    const { file } = settings
    this.#options = options
    this.#startedMs = options.clock.nowMs()
    this.#isFirstOfMachine = file.nodes.find(({ host }) => host === node.host)?.id === node.id
    this.#file = new ConfigWatch({ config: file, nodeId: node.id, configFile, secretsDirectory })
    this.store = new StoreWatch(file, node)
    this.#repository = new RepositoryWatch(
      file,
      this.#isFirstOfMachine ? checkRepository : undefined
    )
  }

  start(): void {
    const { keeper, settings, log } = this.#options
    let isLogged = false
    const logDifferences = (): void => {
      const { table } = keeper.view()
      if (isLogged || table === undefined) return
      isLogged = true
      for (const one of fixedDifferences(settings.file, table))
        log.error('config_not_in_force', one)
    }
    logDifferences()
    keeper.onAdopted(logDifferences)
    if (!this.store.exists && settings.file.backup.to === undefined) return
    this.#timer = setInterval(() => void this.#check(false), checkMs).unref()
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  /** Repeats all checks now. */
  checkNow(): Promise<void> {
    this.#file.present(true)
    return this.#check(true)
  }

  /** The number of nodes that Prometheus should scrape, according to the current file. */
  monitoredNodes(): number {
    return this.#file.present().config.nodes.filter(node => node.monitorPort !== undefined).length
  }

  report(): Report {
    const { keeper, settings, metrics, clock } = this.#options
    const { table } = keeper.view()
    const file = this.#file.present()
    const isDeployed = isDeployment(settings.file)
    const expectsBackups = isDeployed || settings.file.backup.to !== undefined
    const own = {
      backups: expectsBackups ? this.#repository.state(this.lastBackupMs()) : undefined,
      supervisor: ownSupervisor()
    }
    const uptimeMs = clock.nowMs() - this.#startedMs
    const gauges = Object.fromEntries(metrics.values().gauges)
    const verdicts = evaluateGuarantees({
      ...(isDeployed && this.#lossFacts(file.config, table)),
      configuration: this.#configurationFacts(file, table),
      backups: this.#isFirstOfMachine
        ? backupFactsOf([{ ...own, uptimeMs, metrics: gauges }], table, clock.wallMs())
        : undefined
    })
    const [ignored] = table ? fixedDifferences(file.config, { ...table, sets: [] }) : []
    return {
      ...own,
      promises: verdicts.map(({ strength, ...verdict }) => verdict),
      configurationId: isDeployed ? file.id : '',
      installedRevision: isDeployed ? this.#file.revision() : 0,
      restartFault: file.unusable ?? (ignored ? differenceText(ignored) : '')
    }
  }

  async #check(isUrgent: boolean): Promise<void> {
    const { table } = this.#options.keeper.view()
    await Promise.all([
      this.#isFirstOfMachine && this.store.check(),
      table && this.#repository.check(table.clusterId, this.lastBackupMs(), isUrgent)
    ])
  }

  /** The time of the last good backup that this node was told of, or 0. */
  lastBackupMs(): number {
    const { gauges } = this.#options.metrics.values()
    return Math.round(1_000 * (gauges.get('backup_last_success_timestamp_seconds') ?? 0))
  }

  #configurationFacts(file: PresentFile, table: RoutingTable | undefined): Facts['configuration'] {
    const { config } = this.#options.settings
    const overridden = table?.settings?.values.map(({ name }) => name) ?? []
    const { slotCount, tenants, tenantSeparator } = file.config.cluster
    return {
      unusable: file.unusable,
      // A restart would not apply these fields, so they are taken from the current file.
      config: {
        ...config,
        cluster: { ...config.cluster, slotCount, tenants, tenantSeparator },
        sets: file.config.sets
      },
      foundation: table,
      changed: file.changed.filter(name => !overridden.includes(name)),
      supervisor: ownSupervisor()
    }
  }

  #lossFacts(config: ClusterConfig, table: RoutingTable | undefined): Facts {
    const machines = machinesOf(config)
    return {
      'message-copies': table && { machines, groups: groupsIn(table, config) },
      'file-copies': this.#fileFacts(machines)
    }
  }

  #fileFacts(machines: readonly Machine[]): Facts['file-copies'] {
    const { exists, members } = this.store
    if (!exists) return filesOf(this.#options.settings.config, machines)
    return members && { machines, store: { kind: 'bundled', members } }
  }
}

/**
 * The voters according to the routing table. The table tracks the state of the arbiters' nodes, not
 * of the arbiters themselves.
 */
function groupsIn({ sets, arbiters }: RoutingTable, { nodes }: ClusterConfig): RaftGroup[] {
  const hosts = new Map(nodes.map(({ id, host }) => [id, host]))
  const processes = sets.flatMap(({ routers, transfers }) => [...routers, ...transfers])
  const running = new Set(
    processes.flatMap(({ nodeId, state }) => (state === 'down' ? [] : nodeId))
  )
  const listed = new Set(processes.map(({ nodeId }) => nodeId))
  const votersOf = (replicas: readonly (ReplicaEntry & { role?: string })[]): RaftGroup['voters'] =>
    replicas
      .filter(({ role }) => role !== 'learner')
      .map(({ nodeId, address }) => ({
        host: hosts.get(nodeId) ?? address.replace(/:\d+$/, ''),
        isDown: listed.has(nodeId) && !running.has(nodeId)
      }))
  return [
    ...sets.map(({ id, routers }) => ({ name: groupName(id), voters: votersOf(routers) })),
    { name: groupName(undefined), voters: votersOf(arbiters) }
  ]
}
