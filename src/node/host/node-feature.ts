/*
 * What a feature declares to a node. A feature is a folder in src/features, which the core never
 * imports: the program passes the list of declarations to `runNode`.
 *
 * Every process loads all declarations, so they contain only data. Each hook imports its code on
 * demand, and the node calls it only if it has a role that needs the hook.
 * docs/internals/extending.md builds a small feature from start to end.
 */

import type { ClientScheme, ErrorCodeEntry } from '@ringset/base'
import type { ClusterConfig, FeatureSettings, SinkConfig } from '@ringset/control/config'
import type { Check } from '@ringset/control/health'
import type { Translate } from '@ringset/net/server'
import type { Feature } from '@ringset/protocol/features'
import type { CollectionFormat, Declaration } from '@ringset/protocol/records'
import type { NotificationOptions } from '@ringset/router'
import type { ApiExtension } from '@ringset/services/api'
import type { Sink } from '@ringset/services/events'
import type { CreationSource, ServiceContext } from '@ringset/services/foundation'
import type { EntryService, UserKeys } from '@ringset/services/routes'
import type { LocalRouter, NodeContext } from './node-context.ts'

/** A feature's declaration. Each part is optional. */
export interface NodeFeature {
  /** The name of the feature's folder. */
  readonly name: string
  /** The names of the other features whose modules it imports. */
  readonly uses?: readonly string[]
  readonly settings?: FeatureSettings
  /**
   * The feature's errors, keyed by code. `npm run gen` copies them to the table that nodes and SDKs
   * share.
   */
  readonly errors?: Readonly<Record<string, FeatureError>>
  /** The feature's record collections. `npm run gen` copies their rules, which routers enforce. */
  readonly records?: Readonly<Record<string, Declaration<unknown>>>
  /** The help text of each metric whose name is stable. */
  readonly metrics?: Readonly<Record<string, string>>
  /** The feature's health checks. `npm run docs` writes their alert rules. */
  readonly checks?: readonly Check[]
  /** Tells clients whether the feature is enabled. */
  offers?(config: ClusterConfig): Partial<Record<Feature, boolean>>

  /**
   * Creates the feature's routes and tasks. Called once per node, and each of the node's entry
   * points runs the result.
   */
  entry?(context: ServiceContext, node: NodeContext): Promise<EntryService>
  /** Loads the api.proto methods that the feature implements. */
  api?(): Promise<ApiExtension>
  /**
   * Runs the tasks of the feature's methods on an API server, if the cluster has no entry points.
   */
  apiTasks?(context: ServiceContext): Promise<RunningTasks>
  /** Lets programs act as users without a sign-in. Only one feature can provide this. */
  userKeys?(context: ServiceContext): Promise<UserKeys>
  /** The secrets that people create in this feature, which are suspended when they leave. */
  creations?(context: ServiceContext): Promise<CreationSource>
  /** A third-party protocol served on gateway ports. */
  readonly protocol?: {
    readonly schemes: readonly ClientScheme[]
    start(node: NodeContext): Promise<Translator>
  }
  /** Opens the driver for a sink of the type `settings.sinkType`. */
  sink?(config: SinkConfig, node: NodeContext): Promise<Sink>
  /** Called on nodes that have routers. The node calls the returned function every second. */
  observeRouters?(routers: readonly LocalRouter[], node: NodeContext): Promise<() => void>
  /** Makes leaders send notifications for offline users. Only one feature can provide this. */
  notifications?(config: ClusterConfig): NotificationOptions
}

export interface FeatureError extends ErrorCodeEntry {
  /** The error's HTTP status at an entry point. Required if a route throws it. */
  readonly routeStatus?: number
  /** The error's HTTP status in the server API. Default: 503 if a retry may help, otherwise 409. */
  readonly apiStatus?: number
  /** True if only the CLI raises the error, so that the SDKs can omit it. */
  readonly isToolOnly?: boolean
}

export interface RunningTasks {
  /** The collections for which `Records.onDue` was called. */
  readonly collections: readonly CollectionFormat<unknown>[]
  stop?(): void
}

/** Converts third-party protocol connections to ringset's client protocol. */
export interface Translator {
  /** Translates a connection accepted on one of this node's ports. */
  readonly translate: Translate
  /**
   * Translates a connection forwarded by another node. It is not forwarded again, or gateways with
   * different routing tables could pass it back and forth.
   */
  readonly translateForwarded: Translate
}
