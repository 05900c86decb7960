import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Clock, Log } from '@ringset/base'
import { type HostPort, listenOn } from '@ringset/net'
import { HttpServer, type HttpTimeouts } from '@ringset/net/server'
import type { RoutingTable } from '@ringset/routing-table'
import { expositionContentType } from '../observe/exposition.ts'

export interface MonitorPortOptions {
  readonly at: HostPort
  readonly clock: Clock
  readonly log: Log
  readonly timeouts?: HttpTimeouts
  /** Returns the metrics in the Prometheus text format. */
  metrics(): string
  /** Why the node, or one of its gateways, should get no new clients; empty if it is ready. */
  unreadiness(gateway?: string): readonly string[]
  /** The newest routing table, for `/drained`. A relay has none. */
  table?(): RoutingTable | undefined
  /** The machines that this machine cannot reach directly, for `/unreachable`. */
  unreachableHosts?(): readonly string[]
}

export interface MonitorPort extends HostPort {
  close(): Promise<void>
}

/** Connections to the monitoring port. At the limit: one of the oldest is closed. */
const connectionsMax = 64
/** Requests within this time get the same metrics, which limits the cost of a flood. */
const cacheMs = 100
const unreachablePollMs = 250
const unreachableWaitMs = 10_000

/** Serves the paths in docs/operate/monitoring.md. Rejects if it cannot listen. */
export async function openMonitorPort(options: MonitorPortOptions): Promise<MonitorPort> {
  const { at, clock, log } = options
  let cached = { atMs: Number.NEGATIVE_INFINITY, body: Buffer.alloc(0) }

  function metrics(): Buffer {
    const atMs = performance.now()
    if (atMs - cached.atMs >= cacheMs) cached = { atMs, body: Buffer.from(options.metrics()) }
    return cached.body
  }

  function serve({ method, url = '' }: IncomingMessage, response: ServerResponse): void {
    const [path, query] = url.split('?', 2)
    if (method !== 'GET' && method !== 'HEAD') {
      send(response.setHeader('allow', 'GET, HEAD'), 405, 'use GET\n')
    } else if (path === '/metrics') send(response, 200, metrics(), expositionContentType)
    else if (path === '/healthz') send(response, 200, 'ok\n')
    else if (path === '/readyz') {
      const reasons = options.unreadiness(new URLSearchParams(query).get('gateway') ?? undefined)
      send(response, reasons.length === 0 ? 200 : 503, `${reasons.join('\n') || 'ok'}\n`)
    } else if (path === '/drained') sendDrained(response, options)
    else if (path === '/unreachable') sendUnreachable(response, options)
    else
      send(response, 404, 'the paths are /metrics, /healthz, /readyz, /drained and /unreachable\n')
  }

  const limits = {
    ...options.timeouts,
    connections: connectionsMax,
    connectionsPerAddress: connectionsMax / 2,
    connectionsPerSecondPerAddress: 100,
    exemptNetworks: ['127.0.0.1', '::1']
  }
  const http = new HttpServer({ limits, clock, onRefused() {} }, (request, response) => {
    try {
      serve(request, response)
    } catch (error) {
      // Only log the error, because a monitoring failure must not stop the node.
      log.error('monitor_failed', { error })
      send(response, 500, 'see the node log\n')
    }
  })
  return { ...(await listenOn(http.server, at, log)), close: () => http.close(0) }
}

/** Sends one space-separated line for the proxy's script: the epoch, and the drained nodes. */
function sendDrained(response: ServerResponse, options: MonitorPortOptions): void {
  const table = options.table?.()
  const nodes = table?.drainedZones?.flatMap(zone => zone.nodes) ?? []
  if (table === undefined) send(response, 503, 'there is no routing table\n')
  else send(response, 200, `${[table.epoch, ...nodes].join(' ')}\n`)
}

/**
 * A long poll. Responds with a line of hosts as soon as any is unreachable, or with an empty line
 * after a timeout.
 */
function sendUnreachable(
  response: ServerResponse,
  options: MonitorPortOptions,
  leftMs = unreachableWaitMs
): void {
  if (response.destroyed) return
  const hosts = options.unreachableHosts?.() ?? []
  if (hosts.length > 0 || leftMs <= 0) send(response, 200, `${hosts.join(' ')}\n`)
  else
    setTimeout(
      sendUnreachable,
      unreachablePollMs,
      response,
      options,
      leftMs - unreachablePollMs
    ).unref()
}

function send(
  response: ServerResponse,
  status: number,
  body: string | Buffer,
  type = 'text/plain; charset=utf-8'
): void {
  const headers = { 'content-type': type, 'content-length': Buffer.byteLength(body) }
  response.writeHead(status, { ...headers, 'cache-control': 'no-store' }).end(body)
}
