import type { Clock, Log } from '@ringset/base'
import type { ClusterConfig, NodeConfig } from '@ringset/control/config'
import type { TenantWork } from '@ringset/limits'
import type { Certificate, PeerNetwork } from '@ringset/net'
import type { TableKeeper } from '@ringset/routing-table'
import type { RequestLog } from '@ringset/services/events'
import type { NodeFaults } from './faults/node-faults.ts'
import type { GuaranteeWatch } from './guarantees/guarantee-watch.ts'
import type { DiskForecast } from './guards/disk-forecast.ts'
import type { DiskGuard } from './guards/disk-guard.ts'
import type { IsolationGuard } from './guards/isolation-guard.ts'
import type { KeptRows } from './guards/kept-rows.ts'
import type { LeftoverGuard } from './guards/leftover-guard.ts'
import type { ShortageGuard } from './guards/shortage-guard.ts'
import type { NodeFeature } from './host/node-feature.ts'
import type { LiveSettings } from './live-settings.ts'
import type { NodeSecrets } from './node-secrets.ts'
import type { MetricsRegistry } from './observe/metrics.ts'
import type { RoleRunner } from './role-runner.ts'

/** Dependencies shared by a node's components. */
export interface NodeParts {
  /** The configuration in effect. Cluster-wide settings change its sections in place. */
  readonly config: ClusterConfig
  readonly settings: LiveSettings
  readonly node: NodeConfig
  readonly features: readonly NodeFeature[]
  /** A random id, generated each time the process starts. */
  readonly bootId: number
  /** The highest feature level that the node knows. */
  readonly knownLevel: number
  readonly clock: Clock
  readonly log: Log
  readonly metrics: MetricsRegistry
  readonly secrets: NodeSecrets
  readonly keeper: TableKeeper
  readonly network: PeerNetwork
  readonly runner: RoleRunner
  readonly disk: DiskGuard
  readonly forecast: DiskForecast
  readonly keptRows: KeptRows
  readonly leftovers: LeftoverGuard
  readonly shortages: ShortageGuard
  readonly isolation: IsolationGuard
  readonly promises: GuaranteeWatch
  readonly requestLog: RequestLog
  /** The limit that all ports of the node apply to tenants and API keys. */
  readonly tenantWork: TenantWork
  /** The attachment directory, unless the cluster keeps them in an S3 store. */
  readonly filesFolder: string
  /** The directory for the files of the routers' search indexes. */
  readonly searchFolder: string
  /** Defined if the client ports are encrypted. */
  readonly certificate: Certificate | undefined
  /** Defined only if `cluster.faultControl` is on. */
  readonly faults: NodeFaults | undefined
}
