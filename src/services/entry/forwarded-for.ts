import type { Log, Metrics } from '@ringset/base'
import { FailureLog } from '@ringset/net'
import { withoutPort } from '@ringset/net/server'
import type { FastifyInstance } from 'fastify'

/** Reads the address of a client behind a proxy. Fastify decides which proxies are trusted. */
export function readForwardedFor(app: FastifyInstance, log: Log, metrics: Metrics): void {
  const untrusted = new FailureLog(log, 'proxy_not_trusted')
  app.addHook('onRequest', async request => {
    const { headers, socket } = request
    const { 'x-forwarded-for': list } = headers
    if (typeof list !== 'string') return
    // Strip the client port that some proxies add, because it differs for each connection.
    headers['x-forwarded-for'] = list.split(',').map(withoutPort).join(', ')
    // A request through a trusted proxy lists both the proxy's address and the client's.
    if ((request.ips?.length ?? 0) > 1) return
    metrics.count('entry_untrusted_proxies_total')
    untrusted.warn('', { address: socket.remoteAddress })
  })
}
