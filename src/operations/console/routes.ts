import { existsSync } from 'node:fs'
import { sep } from 'node:path'
import files from '@fastify/static'
import { errorCodes, RingsetError } from '@ringset/base'
import type { ClusterConfig } from '@ringset/control/config'
import { packagePath } from '@ringset/control/machine'
import { refuseForeignHosts } from '@ringset/services/entry'
import { type Callers, codedError, failureOf } from '@ringset/services/routes'
import type { FastifyInstance, FastifyRequest } from 'fastify'
import { z } from 'zod'
import { failoverOrigins, type Operators, pagePolicy, refuseOtherPages } from './access.ts'
import { type Action, action, type Issue, issue } from './api/actions.ts'
import type { Greeting, Operator, Reads, Writes } from './api/console-api.ts'
import { forForm } from './manage/setting-errors.ts'

const query = z.object({
  /** A uid, a group name or a page cursor. */
  name: z.string().max(2_048).default(''),
  /** What the page already has: the ring's epoch, or the time of its newest data point. */
  known: z.coerce.number().min(0).default(0)
})

const bodies = { issue, plan: action, run: action, stop: z.object({ id: z.string().max(32) }) }

/** The handlers behind the console routes. */
export interface ConsoleCalls {
  readonly reads: {
    readonly [Name in Exclude<keyof Reads, 'hello'>]: (
      asked: z.output<typeof query>,
      operator: Operator
    ) => Promise<Reads[Name]>
  }
  readonly writes: {
    readonly [Name in keyof Writes]: (
      body: Writes[Name][0],
      operator: Operator
    ) => Promise<Writes[Name][1]>
  }
  /** The page of a drill report; undefined if the link is not valid. */
  report(link: string): Promise<Buffer | undefined>
}

interface RouteOptions {
  readonly config: ClusterConfig
  readonly callers: Callers
  readonly operators: Operators
  readonly calls: ConsoleCalls
}

/** A report may use styles but no other active content. */
const reportPolicy =
  "sandbox; default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'"

/** Registers all routes under `/console`. */
export async function addConsoleRoutes(app: FastifyInstance, options: RouteOptions): Promise<void> {
  const { config, callers, calls } = options
  app.addHook('onRequest', async (_, reply) => {
    if (!config.console.enabled) return reply.callNotFound()
  })
  if (config.entry.signIn === 'demo') refuseForeignHosts(app)
  // Relative, because a proxy may serve the entry point below a path.
  app.get('/console', { schema: { hide: true } }, (_, reply) => reply.redirect('console/'))
  app.get<{ Params: { link: string } }>(
    '/console/reports/:link',
    { schema: { hide: true } },
    async (request, reply) => {
      callers.limitAddress(request)
      const page = await calls.report(request.params.link)
      if (page === undefined) return reply.callNotFound()
      reply.header('content-security-policy', reportPolicy).header('cache-control', 'no-store')
      return reply.type('text/html; charset=utf-8').send(page)
    }
  )
  await app.register(api => addCalls(api, options), { prefix: '/console/api' })
  const root = packagePath('dist', 'console')
  if (!existsSync(root)) return
  await app.register(files, {
    root,
    prefix: '/console/',
    cacheControl: false,
    preCompressed: true,
    setHeaders: (reply, path) => {
      const isHashed = path.startsWith(`${root}${sep}assets${sep}`)
      reply.header('cache-control', isHashed ? 'public, max-age=31536000, immutable' : 'no-cache')
      reply.header('content-security-policy', pagePolicy(config))
      reply.header('cross-origin-opener-policy', 'same-origin')
    }
  })
}

async function addCalls(api: FastifyInstance, options: RouteOptions) {
  const { config, callers, calls } = options
  await refuseOtherPages(api, config)
  api.addHook('onSend', async (_, reply) => {
    reply.header('cache-control', 'no-store')
  })
  // Operators see cluster errors unmodified. The entry point handles all others.
  api.setErrorHandler((error, _, reply) => {
    if (!(error instanceof RingsetError) || error.code === 'INTERNAL') throw error
    const { status } = codedError(error)
    const isRefusal = status === 500 && !errorCodes[error.code].retry
    return reply.code(isRefusal ? 409 : status).send(failureOf(forForm(error)))
  })
  const schema = { hide: true }
  api.get('/hello', { schema }, async (request): Promise<Greeting> => {
    callers.limitAddress(request)
    const origins = failoverOrigins(config)
    const { signIn, oidc } = config.entry
    return { cluster: config.cluster.name, signIn, provider: oidc.name, origins }
  })
  const operators = new WeakMap<FastifyRequest, Operator>()
  const onRequest = async (request: FastifyRequest): Promise<void> => {
    operators.set(request, await options.operators.of(request))
  }
  for (const [name, read] of Object.entries(calls.reads)) {
    api.get(`/${name}`, { schema, onRequest }, async request =>
      read(parsed(query, request.query), operators.get(request)!)
    )
  }
  for (const [name, write] of Object.entries(calls.writes)) {
    const body: z.ZodType<unknown> = bodies[name as keyof Writes]
    // Check again after reading the body, which a client could delay until after it loses its role.
    api.post(`/${name}`, { schema, onRequest, preHandler: onRequest }, async request => {
      const given = parsed(body, request.body)
      if (name === 'run' || name === 'issue') {
        await options.operators.requireRecent(request, given as Action | Issue)
      }
      return write(given as never, operators.get(request)!)
    })
  }
}

function parsed<T>(schema: z.ZodType<T>, value: unknown): T {
  // The fields that operators fill in have their own messages, which take precedence.
  const { data, error } = schema.safeParse(value, {
    error: ({ path }) => `${path?.join('.') || 'the request'} is missing or not valid`
  })
  if (error === undefined) return data
  throw new RingsetError('BAD_REQUEST', error.issues[0]?.message)
}
