import swagger from '@fastify/swagger'
import { faultOf, RingsetError, reasonOf } from '@ringset/base'
import { type Certificate, FailureLog, type HostPort, listenOn } from '@ringset/net'
import { type AllowedPages, type HttpLimits, HttpServer } from '@ringset/net/server'
import { requireOpen } from '@ringset/routing-table/access'
import buildSerializer, { type Schema } from 'fast-json-stringify'
import Fastify, { type FastifyInstance, type FastifyReply, type FastifyRequest } from 'fastify'
import { Callers } from '../foundation/callers/callers.ts'
import { codedError, failureOf } from '../foundation/routes/http-errors.ts'
import { readJsonBodies } from '../foundation/routes/json-bodies.ts'
import type { EntryContext, EntryService } from '../foundation/routes/service.ts'
import { ServiceRoutes, uidOfRequest } from '../foundation/routes/service-routes.ts'
import { Devices } from '../foundation/sign-in/devices.ts'
import { SignIn } from '../foundation/sign-in/sign-in.ts'
import { SignInHooks } from '../foundation/sign-in/sign-in-hooks.ts'
import { type ApiOptions, addApiRoutes } from './api-routes.ts'
import { addDeviceRoutes } from './device-routes.ts'
import { readForwardedFor } from './forwarded-for.ts'
import { refuseForeignHosts, refuseForeignPages } from './known-hosts.ts'
import { addPage } from './page-files.ts'

export interface EntryServerOptions extends ApiOptions, Pick<EntryContext, 'callMethod'> {
  /** The TLS certificate. If omitted, the server uses plain HTTP. */
  readonly certificate?: Certificate | undefined
  readonly at: HostPort
  readonly pages: AllowedPages
  /** Version of the program. */
  readonly version: string
  readonly limits: HttpLimits
  /** The built chat page. */
  readonly pageDirectory: string
  /** Address of the store from which browsers get files, unless the entry point serves them. */
  readonly fileStoreUrl?: string | undefined
  readonly services: readonly EntryService[]
  readonly addConsole?: EntryExtension | undefined
  /** Throws while this node cannot reach the rest of the cluster. */
  refuseIfIsolated?(): void
}

/** Adds routes with their own hooks and error handler. */
export type EntryExtension = (app: FastifyInstance, callers: Callers) => Promise<void>

export interface EntryServer {
  readonly port: number
  /** Gives requests in progress a short time to finish, then closes all connections. */
  close(): Promise<void>
}

/** The routes with large responses that need no sign-in. */
const documentRoutes = new Set(['/*', '/console/*', '/v1/openapi.json'])
/** @limit Sign-in and profiles: size of a request body (bytes) → `BAD_REQUEST`, status 413 */
const maxBodyBytes = 16 * 1024
/** The grace period for in-flight requests on shutdown. */
const closeGraceMs = 1_000

/** Starts the HTTP server of an entry point. Rejects with a `listenFailure`. */
export async function startEntryServer(options: EntryServerOptions): Promise<EntryServer> {
  const { at, log, metrics, settings } = options
  const onRefused = () => metrics.count('entry_connections_refused_total')
  const http = new HttpServer({ ...options, onRefused, malformedAnswer }, (request, response) =>
    app.routing(request, response)
  )
  const app = Fastify({
    trustProxy: settings.trustedProxies.length > 0 && settings.trustedProxies,
    bodyLimit: maxBodyBytes,
    // An incoming webhook's token is long: it contains an encoded group name and a secret.
    routerOptions: { maxParamLength: 128 },
    // Handles paths that cannot be decoded.
    frameworkErrors: (thrown, _, reply) => {
      const { error, status } = codedError(thrown)
      const answer: FastifyReply = reply
      answer.code(status).send(failureOf(error))
    }
  })
  compileSerializersLazily(app)
  // Accept only JSON, because browsers send plain text cross-origin without a preflight request.
  app.removeContentTypeParser('text/plain')
  readJsonBodies(app)
  handleErrors(app, options)
  readForwardedFor(app, log, metrics)
  app.addHook('onRequest', async (request, reply) => {
    if (documentRoutes.has(request.routeOptions.url ?? '')) http.chargeDocument(reply.raw)
  })
  if (settings.hstsMs > 0 && settings.publicUrl?.startsWith('https:')) {
    app.addHook('onSend', async (_, reply) => {
      reply.header('strict-transport-security', `max-age=${Math.floor(settings.hstsMs / 1_000)}`)
    })
  }
  await app.register(swagger, {
    transform: ({ schema, url, route }) => ({
      url,
      schema: { ...schema, operationId: operationIdOf(`${route.method}`, url) }
    }),
    openapi: {
      openapi: '3.1.0',
      info: {
        title: 'ringset entry point',
        version: options.version,
        license: { name: 'Apache-2.0', identifier: 'Apache-2.0' }
      },
      // Routes that need a token declare it individually.
      security: [],
      components: { securitySchemes: { token: { type: 'http', scheme: 'bearer' } } }
    }
  })
  const signIns = new SignInHooks()
  const devices: Devices = new Devices(options, signIns, uid => callers.forget(uid))
  const callers = new Callers(options, devices)
  const users = { callers, signIns, devices }
  await app.register(api => addServices(api, http, options, users), { prefix: '/v1' })
  await app.register(async page => {
    if (settings.signIn === 'demo') refuseForeignHosts(page)
    await addPage(page, options)
  })
  await app.register(async scope => {
    // An operator may name as many users as a body can hold.
    readJsonBodies(scope, maxBodyBytes)
    await options.addConsole?.(scope, callers)
  })
  const close = async (): Promise<void> => {
    await http.close(closeGraceMs)
    await app.close()
  }
  try {
    await app.ready()
    return { port: (await listenOn(http.server, at, log)).port, close }
  } catch (error) {
    await close()
    throw error
  }
}

async function addServices(
  api: FastifyInstance,
  http: HttpServer,
  options: EntryServerOptions,
  users: Pick<EntryContext, 'callers' | 'signIns' | 'devices'>
): Promise<void> {
  await refuseForeignPages(api, options)
  if (options.settings.signIn === 'demo') refuseForeignHosts(api)
  api.addHook('onSend', async (_, reply) => {
    if (!reply.hasHeader('cache-control')) reply.header('cache-control', 'no-store')
  })
  api.addHook('onRequest', async ({ routeOptions: { url } }) => {
    // These two routes are exempt, because they only describe the entry point.
    if (url === '/v1/sign-in' || url === '/v1/openapi.json') return
    options.refuseIfIsolated?.()
    requireOpen(options.table().table)
  })
  const extendDeadline = ({ raw }: FastifyRequest): void => http.extend(raw.socket)
  const { records, callMethod } = options
  const shared = { ...users, records, callMethod, verifier: new SignIn(options) }
  const own: EntryService[] = [context => addApiRoutes(context, options), addDeviceRoutes]
  for (const service of [...own, ...options.services]) {
    await api.register(async scope => {
      await service({ routes: new ServiceRoutes(scope, users.callers), extendDeadline, ...shared })
    })
  }
}

const malformedText = JSON.stringify(failureOf(new RingsetError('BAD_REQUEST')))
/** The response to a malformed or timed-out HTTP request. */
const malformedAnswer = [
  'HTTP/1.1 400 Bad Request',
  'content-type: application/json',
  `content-length: ${Buffer.byteLength(malformedText)}`,
  'connection: close',
  '',
  malformedText
].join('\r\n')

function handleErrors(app: FastifyInstance, options: EntryServerOptions): void {
  const { log, metrics } = options
  app.addHook('onSend', async (_, reply) => {
    reply.header('x-content-type-options', 'nosniff').header('referrer-policy', 'no-referrer')
  })
  app.addHook('onResponse', async ({ method, routeOptions }, reply) => {
    if (reply.statusCode < 400) metrics.finished?.(`${method} ${routeOptions.url}`, undefined)
    metrics.count('entry_requests_total')
    metrics.observe('entry_request_ms', reply.elapsedTime)
  })
  const failures = new FailureLog(log, 'entry_failed')
  const bugs = new FailureLog(log, 'entry_failed', 'error')
  app.setErrorHandler((thrown, request, reply) => {
    const { error, status } = codedError(thrown)
    const { code } = error
    metrics.count(status < 500 ? 'entry_refused_total' : 'entry_failed_total')
    const path = request.routeOptions.url ?? ''
    // A closed cluster has its own finding, which must end as soon as the cluster opens.
    if (options.table().table?.closure === undefined) {
      const fault = faultOf(thrown instanceof RingsetError && status >= 500 ? thrown : error)
      metrics.finished?.(`${request.method} ${path}`, fault, uidOfRequest(request))
    }
    if (code === 'INTERNAL') bugs.warn(path, { path, error })
    else if (status >= 500) failures.warn(code, { path, code, reason: reasonOf(error) })
    else log.debug('entry_refused', { path, code })
    const { retryAfterMs } = error.facts
    if (retryAfterMs !== undefined) reply.header('retry-after', Math.ceil(+retryAfterMs / 1_000))
    return reply.code(status).send(failureOf(error))
  })
  app.setNotFoundHandler(({ url }, reply) => reply.code(404).send(failureOf(notFound(url))))
}

/** A client that asks for a missing call has found its entry point. Others have a wrong URL. */
function notFound(url: string): RingsetError {
  if (!/^\/v1\/(?!v1\/)/.test(url))
    return new RingsetError('BAD_REQUEST', 'no resource exists at this path')
  return new RingsetError('BAD_REQUEST', 'this entry point does not offer this call', {
    reason: 'notOffered',
    remedy:
      'Its configuration decides which calls it offers, and `GET /v1/openapi.json` lists them. Those for accounts, such as `export-user`, need `entry.signIn: accounts` or `oidc`; a back end can use the server API instead.'
  })
}

/** Derives an operation id: `GET /v1/files/:id` becomes `getFilesById`. */
function operationIdOf(method: string, url: string): string {
  const path = url.replace(/^\/v1/, '').replaceAll(':', 'by-')
  return method.toLowerCase() + path.replaceAll(/\W+(\w?)/g, (_, first) => first.toUpperCase())
}

/**
 * Compiles serializers on first use. By default, Fastify compiles one for every status of every
 * route before it listens.
 */
function compileSerializersLazily(app: FastifyInstance): void {
  app.setSerializerCompiler<Schema>(({ schema }) => {
    let serialize: ((value: unknown) => string) | undefined
    return value => {
      serialize ??= buildSerializer(schema)
      return serialize(value)
    }
  })
}
