import { once } from 'node:events'
import { type Agent, type ClientRequest, type IncomingMessage, request } from 'node:http'
import { type RequestOptions, request as secureRequest } from 'node:https'
import { isIP, type Socket } from 'node:net'
import { pipeline, Readable } from 'node:stream'
import { connect as connectTls } from 'node:tls'
import { RingsetError, reasonOf } from '@ringset/core/base/errors.ts'
import { isWebSocket, preferringTcp } from '@ringset/core/base/host-port.ts'
import { invalid } from '@ringset/core/protocol/arguments.ts'
import { contextTrusting } from '@ringset/net/clients/gateway-sockets.ts'
import { HttpConnections, openTunnel, proxyFor } from '@ringset/net/http-proxy.ts'
import type { Fetch } from '../api.ts'

export interface OutboundSettings {
  /** PEM certificates of further authorities to trust for gateways. */
  readonly ca?: string | undefined
  /** An `Agent` of `node:http`, or false: connect directly, whatever the environment says. */
  readonly agent?: object | false | undefined
}

const connectTimeoutMs = 5_000
const redirectsMax = 5
const redirectStatuses = [301, 302, 303, 307, 308]
/** `Response` refuses a body with these statuses. */
const emptyStatuses = [204, 205, 304]

/**
 * The way from a client in Node to its cluster: through the agent of the application, through the
 * proxy that the environment names, or directly.
 */
export class Outbound {
  readonly ca: string | undefined
  readonly agent: Agent | undefined
  readonly #readsEnvironment: boolean
  #forPolling: HttpConnections | undefined
  #forCalls: HttpConnections | undefined

  /** Throws INVALID_ARGUMENT. */
  constructor({ ca, agent }: OutboundSettings = {}) {
    if (
      agent !== undefined &&
      agent !== false &&
      !(agent instanceof Object && 'addRequest' in agent)
    )
      throw invalid('options.agent', 'an Agent of node:http, or false', agent)
    this.ca = ca
    this.agent = (agent || undefined) as Agent | undefined
    this.#readsEnvironment = agent === undefined
  }

  /** Selects the gateway addresses to use. Proxies mostly refuse the ports of `tcp://`. */
  readonly selectAddresses = (addresses: readonly string[]): readonly string[] => {
    const web = addresses.filter(isWebSocket)
    return web.some(address => this.#isIndirect(address)) ? web : preferringTcp(addresses)
  }

  /**
   * Connects to a gateway through the proxy of the environment, with TLS if its scheme has it.
   * Resolves with undefined if no proxy applies. Rejects with UNREACHABLE.
   */
  async tunnelTo(address: string): Promise<Socket | undefined> {
    let socket: Socket | undefined
    try {
      const proxy = this.#proxyOf(address)
      if (proxy === undefined) return undefined
      const url = httpUrlOf(address)
      const isSecure = url.protocol === 'https:'
      const host = url.hostname.replace(/^\[|\]$/g, '')
      const port = Number(url.port || (isSecure ? 443 : 80))
      socket = (await openTunnel(proxy, host, port, connectTimeoutMs)).setNoDelay()
      if (!isSecure) return socket
      const secureContext = contextTrusting(this.ca)
      socket = connectTls({ socket, host, secureContext, servername: isIP(host) ? '' : host })
      await once(socket, 'secureConnect', { signal: AbortSignal.timeout(connectTimeoutMs) })
      return socket
    } catch (cause) {
      socket?.destroy()
      const message = `cannot connect to ${address}: ${reasonOf(cause)}`
      throw new RingsetError('UNREACHABLE', message, { address }, cause)
    }
  }

  /** Begins a request of long polling, which the caller may retry. */
  requestGateway(url: URL, options: RequestOptions): ClientRequest {
    const trusting = { ...options, secureContext: contextTrusting(this.ca) }
    if (!this.#readsEnvironment) return this.#requestByAgent(url, trusting)
    this.#forPolling ??= new HttpConnections(true)
    return this.#forPolling.request(url, trusting)
  }

  /**
   * Sends requests for entry points and files. The `fetch` of Node uses neither the environment nor
   * an agent.
   */
  readonly fetch: Fetch = async (address, init = {}) => {
    let url = address
    for (let redirects = 0; this.#isIndirect(url); redirects++) {
      const response = await this.#fetchOnce(new URL(url), init)
      const location = response.headers.get('location')
      const isRedirect = location !== null && redirectStatuses.includes(response.status)
      // Only downloads are followed: they have no secret that another server could learn.
      if (!isRedirect || init.headers !== undefined || redirects === redirectsMax) return response
      await response.body?.cancel()
      url = new URL(location, url).href
    }
    return await fetch(url, init)
  }

  async #fetchOnce(url: URL, init: RequestInit): Promise<Response> {
    const { method = 'GET', body, signal } = init
    signal?.throwIfAborted()
    const headers = Object.fromEntries(new Headers(init.headers))
    if (body instanceof Blob) {
      headers['content-length'] = `${body.size}`
      if (body.type !== '') headers['content-type'] ??= body.type
    } else if (typeof body === 'string') headers['content-length'] = `${Buffer.byteLength(body)}`
    const options = { method, headers, ...(signal && { signal }) }
    this.#forCalls ??= new HttpConnections()
    const sent = this.agent
      ? this.#requestByAgent(url, options)
      : this.#forCalls.request(url, options)
    sent.on('error', () => {})
    const stream = body instanceof Blob ? body.stream() : body
    if (stream instanceof ReadableStream) pipeline(Readable.fromWeb(stream), sent, () => {})
    else sent.end(stream ?? undefined)
    const [response] = (await once(sent, 'response', options)) as [IncomingMessage]
    const status = response.statusCode!
    const fields = Object.entries(response.headers).map(([name, value]) => [name, `${value}`])
    const isEmpty = emptyStatuses.includes(status)
    if (isEmpty) response.resume()
    const content = isEmpty ? null : (Readable.toWeb(response) as ReadableStream)
    return new Response(content, { status, headers: Object.fromEntries(fields) })
  }

  #requestByAgent(url: URL, options: RequestOptions): ClientRequest {
    const send = url.protocol === 'https:' ? secureRequest : request
    return send(url, { ...options, agent: this.agent })
  }

  #isIndirect(address: string): boolean {
    return this.agent !== undefined || this.#proxyOf(address) !== undefined
  }

  /** The proxy for an address, if any. Throws if a variable of the environment is invalid. */
  #proxyOf(address: string): URL | undefined {
    const isUrl = /^\w+:\/\//.test(address) && URL.canParse(address.replace(/^\w+/, 'http'))
    return this.#readsEnvironment && isUrl ? proxyFor(httpUrlOf(address)) : undefined
  }
}

/** `HTTPS_PROXY` applies to all schemes with TLS, and `HTTP_PROXY` to the others. */
function httpUrlOf(address: string): URL {
  return new URL(address.replace(/^(wss|tls):/, 'https:').replace(/^(ws|tcp):/, 'http:'))
}
