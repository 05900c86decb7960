import { version } from '@ringset/base'
import { type ClusterConfig, listenHostOf } from '@ringset/control/config'
import { packagePath, shareDescriptors } from '@ringset/control/machine'
import type { AllowedPages } from '@ringset/net/server'
import { arbiterEndpoint } from '@ringset/protocol'
import { type TableView, tenantOf } from '@ringset/routing-table'
import type { Directory } from '@ringset/services/accounts'
import type { HookService } from '@ringset/services/adapters'
import { ChoiceRules, type EntryExtension, type GatewayLoads } from '@ringset/services/entry'
import type { ChangeSettings } from '@ringset/services/team'
import type { RouteHandler } from '../control/route-handler.ts'
import { hasOwnProxy, watchProxy } from '../monitor/proxy-watch.ts'
import type { NodeParts } from '../node-parts.ts'
import type { Administration } from './administration.ts'
import { ensureDemoGroup } from './demo-group.ts'

/** How long a token check waits for the user's set. */
const lookupMs = 1_000

/** The console operates the whole cluster, so its code lives in a higher layer and is injected. */
export type StartConsole = (
  parts: NodeParts,
  routes: RouteHandler,
  directory: Directory,
  administration: Administration
) => Promise<{
  readonly addRoutes: EntryExtension
  readonly changeSettings: ChangeSettings
  close(): Promise<void>
}>

interface SharedWithRoles {
  readonly loads: GatewayLoads
  hookService(): Promise<HookService | undefined>
}

/** The entry points and the API servers of one node. */
export class EntryPoints {
  readonly #servers: { close(): Promise<void> }[] = []
  readonly #startConsole: StartConsole | undefined

  constructor(startConsole: StartConsole | undefined) {
    this.#startConsole = startConsole
  }

  async start(
    parts: NodeParts,
    shared: SharedWithRoles,
    routes: RouteHandler,
    administration: Administration
  ): Promise<void> {
    await this.#startEntries(parts, shared, routes, administration)
    await this.#startApis(parts, routes, administration)
    const { publicUrl } = parts.config.entry
    if (publicUrl?.startsWith('https:') && parts.node.roles.some(({ role }) => role === 'entry')) {
      const { config, metrics } = parts
      this.#servers.push(watchProxy({ publicUrl, hasOwnProxy: hasOwnProxy(config), metrics }))
    }
  }

  async #startApis(
    parts: NodeParts,
    routes: RouteHandler,
    administration: Administration
  ): Promise<void> {
    const { certificate, config, node, clock, metrics } = parts
    const roles = node.roles.filter(role => role.role === 'api')
    if (roles.length === 0) return
    followArbiters(parts)
    // The arbiters may be down on the first call. If this fails, later calls retry it.
    routes.confirmTable().catch(() => {})
    const { startApiServer } = await import('@ringset/services/api')
    const dispatcher = await administration.dispatcher()
    for (const { httpPort, grpcPort } of roles) {
      const server = await startApiServer({
        pages: parts.settings.derive(() => allowedPages(parts.config)),
        httpPort,
        grpcPort,
        certificate,
        clock,
        metrics,
        dispatcher,
        host: listenHostOf(node),
        limits: parts.settings.derive(() => apiLimits(config, roles.length))
      })
      this.#servers.push(server)
    }
    if (config.nodes.some(({ roles }) => roles.some(({ role }) => role === 'entry'))) return
    // Without entry points, the API servers delete expired records and run their own tasks.
    const context = await administration.context()
    const tasks = await Promise.all(parts.features.flatMap(one => one.apiTasks?.(context) ?? []))
    for (const { stop } of tasks) this.#servers.push({ close: async () => stop?.() })
    const names = tasks.flatMap(({ collections }) => collections.map(({ name }) => name))
    const { handleTenantTasks } = await import('@ringset/services/team')
    this.#handleDueRecords(parts, routes, [...names, handleTenantTasks(context).name])
  }

  async #startEntries(
    parts: NodeParts,
    shared: SharedWithRoles,
    routes: RouteHandler,
    administration: Administration
  ): Promise<void> {
    const { certificate, config, node, secrets, clock, keeper, log, metrics } = parts
    const roles = node.roles.filter(role => role.role === 'entry')
    if (roles.length === 0) return
    followArbiters(parts)
    const limits = parts.settings.derive(() => connectionLimits(config, roles.length))
    // Import lazily, because the HTTP libraries take several megabytes and other nodes do not need
    // them.
    const { startEntryServer } = await import('@ringset/services/entry')
    const { entryServices } = await import('./entry-services.ts')
    const context = await administration.context()
    // Load the hook now, so that a misconfiguration fails at startup rather than on the first
    // request.
    await shared.hookService()
    const webConsole = await this.#startConsole?.(parts, routes, context.directory, administration)
    if (webConsole !== undefined) this.#servers.push(webConsole)
    const ofFeatures = await Promise.all(
      parts.features.flatMap(one => one.entry?.(context, administration.node) ?? [])
    )
    for (const { httpPort } of roles) {
      const server = await startEntryServer({
        at: { host: listenHostOf(node), port: httpPort },
        certificate,
        version,
        limits,
        pageDirectory: packagePath('dist', 'page'),
        fileStoreUrl: config.files.s3.publicUrl ?? config.files.s3.url,
        addConsole: webConsole?.addRoutes,
        cluster: config.cluster.name,
        pages: parts.settings.derive(() => allowedPages(config)),
        settings: config.entry,
        rules: new ChoiceRules(config, log),
        loads: shared.loads,
        records: routes.records,
        budgets: routes.budgets,
        tokenKeys: secrets.tokenKeys,
        clock,
        log,
        metrics,
        services: [
          ...entryServices(parts, routes, context, webConsole?.changeSettings),
          ...ofFeatures
        ],
        callMethod: async (...call) => (await administration.dispatcher()).serveEntry(...call),
        accessOf: uid => routes.lookup(uid, lookupMs),
        guestScopes: context.guestScopes,
        endSignIns: async (uid, ids) => {
          await routes.call(uid, 'END_SIGN_INS', { uid, ids: [...ids] })
        },
        ensureDemoGroup: () => ensureDemoGroup(routes),
        refuseIfIsolated: parts.isolation.refuse,
        isDrained: () => context.isDrained(),
        table: () => keeper.view()
      })
      this.#servers.push(server)
    }
    // Must run after the services have set their handlers.
    this.#handleDueRecords(parts, routes)
  }

  /** @param tasks see `DueSource`. */
  #handleDueRecords({ keeper, log }: NodeParts, routes: RouteHandler, tasks?: string[]): void {
    const stop = routes.records.start({
      log,
      tasks,
      setIds: () => setsWithRecords(keeper.view()),
      tenantOf: owner => tenantOf(owner, keeper.view().table)?.id ?? '',
      setOf: owner => keeper.view().owner(keeper.view().slotOf(owner))?.setId ?? '',
      findDue: (setId, after) =>
        routes.callSet(setId, 'RECORDS_DUE', { after, wallMs: Math.floor(routes.records.wallMs()) })
    })
    this.#servers.push({ close: async () => stop() })
  }

  async close(): Promise<void> {
    await Promise.all(this.#servers.map(server => server.close()))
  }
}

function setsWithRecords({ table }: TableView): string[] {
  return (table?.sets ?? []).filter(({ state }) => state !== 'lost').map(({ id }) => id)
}

export function allowedPages({ cluster, entry, nodes }: ClusterConfig): AllowedPages {
  const entryPoints = nodes.flatMap(({ host, roles }) =>
    roles.flatMap(role => (role.role === 'entry' ? [{ host, port: role.httpPort }] : []))
  )
  return { origins: cluster.origins, loopback: entry.signIn === 'demo', entryPoints }
}

/** The share of file descriptors for HTTP. The rest is reserved for this node's gateway clients. */
const descriptorShare = 0.5
/** A connection needs one descriptor for its socket and one for a chat page file. */
const descriptorsPerConnection = 2
/** One address may have this share of an entry point's connections. */
const addressShare = 0.1
/**
 * The download allowance per anonymous request and address: the size of one compressed chat page.
 */
const pageLoadBytes = 384 * 1024

function connectionLimits({ limits, cluster, entry, nodes }: ClusterConfig, servers: number) {
  const { clients } = shareDescriptors(nodes.length)
  const connections = Math.ceil((clients * descriptorShare) / descriptorsPerConnection / servers)
  return {
    connections,
    connectionsPerAddress: Math.ceil(connections * addressShare),
    connectionsPerSecondPerAddress: limits.connectionsPerSecondPerAddress,
    documentBytesPerMinute: entry.requestsPerMinutePerAddress * pageLoadBytes,
    exemptNetworks: ['127.0.0.1', '::1', ...cluster.proxies, ...entry.trustedProxies]
  }
}

/** The maximum number of connections per API server port. */
const apiConnections = 2_048

/**
 * The limits for an API server. They allow for back ends, which open many connections from a few
 * addresses.
 */
function apiLimits(config: ClusterConfig, servers: number) {
  const limits = connectionLimits(config, 4 * servers)
  const connections = Math.min(limits.connections, apiConnections)
  return { ...limits, connections, connectionsPerAddress: Math.ceil(connections / 4) }
}

/**
 * Keeps links to the arbiters, which deliver each new routing table. The other roles have links
 * anyway, but a node may have only an entry point or an API server.
 */
function followArbiters({ config, network }: NodeParts): void {
  for (const { roles } of config.nodes) {
    for (const role of roles) {
      if (role.role === 'arbiter') network.interest(arbiterEndpoint(role.replica))
    }
  }
}
