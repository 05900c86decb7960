import type { FastifyInstance } from 'fastify'
import { RingsetError } from '../../base/errors.ts'
import { isLoopback } from '../../base/host-port.ts'

/** A proxy adds at least one of these. It may make the entry point public. */
const proxyHeaders = ['forwarded', 'via', 'x-forwarded-for', 'x-forwarded-host']

/**
 * Refuses requests that name another host than loopback, and those of pages from other hosts.
 * Otherwise any web site could sign in as any demo user: its name server resolves its own host name
 * to 127.0.0.1, and the browser allows the page to read the answers (DNS rebinding).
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

/** Without port and brackets. */
function hostOf(header: string): string {
  return header
    .replace(/:\d*$/, '')
    .replace(/^\[(.*)\]$/, '$1')
    .toLowerCase()
}
