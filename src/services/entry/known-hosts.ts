import cors from '@fastify/cors'
import { isLoopback, type Log, type Metrics, RingsetError } from '@ringset/base'
import { FailureLog } from '@ringset/net'
import { type AllowedPages, isAllowedPage, originRefusal } from '@ringset/net/server'
import type { FastifyInstance } from 'fastify'

/**
 * Refuses requests from disallowed origins, before they have any effect. All pages may read the
 * response: otherwise a browser would report the refusal as a network error.
 */
export async function refuseForeignPages(
  app: FastifyInstance,
  { pages, log, metrics }: { pages: AllowedPages; log: Log; metrics: Metrics }
): Promise<void> {
  await app.register(cors, {
    origin: true,
    methods: ['GET', 'POST', 'PUT', 'PATCH', 'DELETE'],
    allowedHeaders: ['authorization', 'content-type', 'idempotency-key'],
    maxAge: 600
  })
  const refused = new FailureLog(log, 'origin_refused')
  app.addHook('onRequest', async ({ headers, host }) => {
    const { origin } = headers
    // The browser knows that the page is same-origin, even if a proxy has replaced the host.
    if (origin === undefined || headers['sec-fetch-site'] === 'same-origin') return
    if (isAllowedPage(origin, host, pages)) return
    const error = originRefusal(origin)
    metrics.count('client_origins_refused_total')
    refused.warn('', error.facts)
    throw error
  })
}

/** Headers that reveal a proxy, which may expose the entry point publicly. */
const proxyHeaders = ['forwarded', 'via', 'x-forwarded-for', 'x-forwarded-host']

/**
 * Refuses requests for non-loopback hosts, and requests from pages on other hosts. Otherwise any
 * web site could sign in as any demo user: its name server resolves its own host name to 127.0.0.1,
 * and the browser allows the page to read the responses (DNS rebinding).
 */
export function refuseForeignHosts(app: FastifyInstance): void {
  app.addHook('onRequest', async ({ headers }) => {
    const { host = '', origin } = headers
    const forwarded = proxyHeaders.some(name => headers[name] !== undefined)
    // Some proxies replace the host and add no header, but the page still has its public origin.
    const isOwnPage = origin === undefined || isLoopback(hostOf(origin.replace(/^https?:\/\//, '')))
    if (isLoopback(hostOf(host)) && isOwnPage && !forwarded) return
    const text =
      'demo users can sign in only from this machine, at an address such as 127.0.0.1, and not through a proxy'
    throw new RingsetError('BAD_REQUEST', text)
  })
}

/** Strips the port and IPv6 brackets. */
function hostOf(header: string): string {
  return header
    .replace(/:\d*$/, '')
    .replace(/^\[(.*)\]$/, '$1')
    .toLowerCase()
}
