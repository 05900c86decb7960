import cors from '@fastify/cors'
import { hostPort, RingsetError } from '@ringset/base'
import { within } from '@ringset/base/async'
import { type ClusterConfig, isEncrypted } from '@ringset/control/config'
import { consoleSecret, hashOfApiKey } from '@ringset/net'
import { isAllowedPage, originRefusal } from '@ringset/net/server'
import { allowedPages, type NodeParts } from '@ringset/node/console'
import type { Directory } from '@ringset/services/accounts'
import { bearerOf, type Callers } from '@ringset/services/routes'
import type { FastifyInstance, FastifyRequest } from 'fastify'
import { LRUCache } from 'lru-cache'
import type { Action, Issue } from './api/actions.ts'
import { consoleHeader, type Operator } from './api/console-api.ts'

/** The limit on failover origins. More would only bloat the Content-Security-Policy header. */
const originsMax = 8

/** The entry points to which the page may fail over. Behind a proxy, the proxy handles failover. */
export function failoverOrigins(config: ClusterConfig): string[] {
  if (config.entry.publicUrl !== undefined || config.entry.trustedProxies.length > 0) return []
  const scheme = isEncrypted(config) ? 'https' : 'http'
  return allowedPages(config)
    .entryPoints.filter(({ host }) => !host.includes(':'))
    .slice(0, originsMax)
    .map(({ host, port }) => new URL(`${scheme}://${hostPort(host, port)}`).origin)
}

export function pagePolicy(config: ClusterConfig): string {
  return [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self'",
    "font-src 'self'",
    ["connect-src 'self'", ...failoverOrigins(config)].join(' '),
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
    "trusted-types 'none'"
  ].join('; ')
}

/**
 * Accepts calls only from pages that an entry point has served. That excludes `cluster.origins`
 * and, unlike the API for demo users, all other loopback ports.
 */
export async function refuseOtherPages(app: FastifyInstance, config: ClusterConfig): Promise<void> {
  const isOwnPage = ({ headers, host }: FastifyRequest): boolean => {
    const { origin } = headers
    if (origin === undefined || headers['sec-fetch-site'] === 'same-origin') return true
    const { entryPoints } = allowedPages(config)
    return isAllowedPage(origin, host, { origins: [], loopback: false, entryPoints })
  }
  app.addHook('onRequest', async request => {
    if (!isOwnPage(request)) throw originRefusal(request.headers.origin!)
  })
  await app.register(cors, {
    origin: true,
    methods: ['GET', 'POST'],
    allowedHeaders: ['authorization', 'content-type', consoleHeader],
    maxAge: 600
  })
  app.addHook('onRequest', async ({ headers }) => {
    if (headers[consoleHeader] !== undefined) return
    throw new RingsetError('BAD_REQUEST', `the header ${consoleHeader} is missing`)
  })
}

/** How long a read waits for a cached operator to be rechecked by the set that owns the account. */
const recheckMs = 300
const knownMax = 256
/** Destructive actions require a sign-in no older than this. */
const recentSignInMs = 900_000
/** The non-destructive actions. All others count as destructive. */
const harmless: readonly (Action | Issue)['do'][] = [
  'undrain',
  'restore',
  'traffic',
  'trace',
  'backup',
  'compare'
]

/** Decides who may use the console. */
export class Operators {
  readonly #config: ClusterConfig
  readonly #parts: NodeParts
  readonly #callers: Callers
  readonly #directory: Directory
  /** Caches each token's last successful check. */
  readonly #known = new LRUCache<string, Operator>({ max: knownMax })

  constructor(parts: NodeParts, callers: Callers, directory: Directory) {
    this.#parts = parts
    this.#config = parts.config
    this.#callers = callers
    this.#directory = directory
  }

  /** Rejects with the errors of `Callers.authenticate`, and with FORBIDDEN. */
  async of(request: FastifyRequest): Promise<Operator> {
    if (this.#config.entry.signIn === 'demo') {
      this.#requireSecret(request)
      return { uid: 'demo', name: 'demo', role: 'administrator' }
    }
    const known = this.#known.get(bearerOf(request))
    const checked = this.#check(request)
    if (request.method !== 'POST') {
      // Fall back to the cache, so that the console works while the operator's set has no quorum.
      return known === undefined ? checked : ((await within(recheckMs, checked)) ?? known)
    }
    const operator = await checked
    if (operator.role === 'administrator') return operator
    throw new RingsetError('FORBIDDEN', 'a read-only administrator cannot change the cluster')
  }

  /** Rejects with SIGN_IN_TOO_OLD. */
  async requireRecent(request: FastifyRequest, action: Action | Issue): Promise<void> {
    if (this.#config.entry.signIn === 'demo' || harmless.includes(action.do)) return
    const caller = await this.#callers.authenticate(request)
    const hasProvider = this.#config.entry.signIn === 'oidc'
    const provedAtMs = hasProvider ? await this.#callers.provedAtMs(caller) : caller.signInId
    if (this.#parts.clock.wallMs() - provedAtMs > recentSignInMs)
      throw new RingsetError('SIGN_IN_TOO_OLD')
  }

  /**
   * Requires the console secret, because a proxy that adds no header makes every visitor look
   * local.
   */
  #requireSecret(request: FastifyRequest): void {
    // Comparing hashes avoids leaking the secret through timing.
    const accepted = this.#parts.secrets.tokenKeys.value.map(consoleSecret).map(hashOfApiKey)
    if (accepted.includes(hashOfApiKey(bearerOf(request)))) return
    this.#callers.limitAddress(request)
    throw new RingsetError('CONSOLE_SECRET_WRONG')
  }

  async #check(request: FastifyRequest): Promise<Operator> {
    const token = bearerOf(request)
    try {
      const caller = await this.#callers.authenticate(request)
      const { uid } = caller
      const role = await this.#callers.roleOf(caller)
      if (role === 'none') {
        throw new RingsetError('FORBIDDEN', `the user ${uid} is not an administrator`)
      }
      const isOpaque = this.#config.entry.signIn === 'oidc'
      const name =
        this.#known.get(token)?.name ?? (isOpaque ? await this.#directory.displayName(uid) : uid)
      this.#known.set(token, { uid, name, role })
      return { uid, name, role }
    } catch (error) {
      this.#known.delete(token)
      throw error
    }
  }
}
