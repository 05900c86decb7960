import { once } from 'node:events'
import { type Agent, type ClientRequest, type IncomingMessage, request } from 'node:http'
import { type RequestOptions, request as secureRequest } from 'node:https'
import { isIP, type Socket } from 'node:net'
import { pipeline, Readable } from 'node:stream'
import { connect as connectTls } from 'node:tls'
import { isWebSocket, preferringTcp, RingsetError, reasonOf } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import {
  type Abortable,
  contextTrusting,
  DialingAgent,
  dialServer,
  HttpConnections,
  openTunnel,
  proxyFor,
  secured
} from '@ringset/net'
import { invalid } from '@ringset/protocol/arguments'
import type { Fetch } from '../api.ts'

export interface OutboundSettings {
  /** PEM certificates of CAs to trust in addition to those of the process. */
  readonly ca?: string | undefined
  /** A `node:http` `Agent`, or false to connect directly, whatever the environment says. */
  readonly agent?: object | false | undefined
}

const connectTimeoutMs = 5_000
const redirectsMax = 5
const redirectStatuses = [301, 302, 303, 307, 308]
/** The statuses for which `Response` does not allow a body. */
const emptyStatuses = [204, 205, 304]
/** The statuses after which another server behind the same hostname may succeed. */
const unavailableStatuses = [502, 503, 504]

/**
 * How a Node client reaches its cluster: through the agent of the application, through the proxy
 * that the environment names, or directly.
 */
export class Outbound {
  readonly ca: string | undefined
  readonly agent: Agent | undefined
  /** Undefined if the proxy variables do not apply. */
  readonly #env: NodeJS.ProcessEnv | undefined
  /** The direct connection pools, keyed by protocol and purpose. */
  readonly #pools = new Map<string, DialingAgent>()
  #forPolling: HttpConnections | undefined
  #forCalls: HttpConnections | undefined

  /**
   * Throws INVALID_ARGUMENT.
   * @param env has the proxy variables.
   */
  constructor({ ca, agent }: OutboundSettings = {}, env = process.env) {
    if (
      agent !== undefined &&
      agent !== false &&
      !(agent instanceof Object && 'addRequest' in agent)
    )
      throw invalid('options.agent', 'a node:http Agent, or false', agent)
    this.ca = ca
    this.agent = (agent || undefined) as Agent | undefined
    this.#env = agent === undefined ? env : undefined
  }

  /** Selects the gateway addresses to use. Proxies usually block `tcp://` ports. */
  readonly selectAddresses = (addresses: readonly string[]): readonly string[] => {
    const web = addresses.filter(isWebSocket)
    return web.some(address => this.#isIndirect(address)) ? web : preferringTcp(addresses)
  }

  /**
   * Connects to a gateway through the proxy configured in the environment, with TLS if its scheme
   * requires it. Resolves with undefined if no proxy applies. Rejects with UNREACHABLE.
   */
  tunnelTo(address: string, signal?: AbortSignal): Promise<Socket | undefined> {
    return this.#connect(address, false, signal)
  }

  /**
   * Like `tunnelTo`, but without a proxy it connects directly, unless the application has an agent.
   */
  connectTo(address: string, signal?: AbortSignal): Promise<Socket | undefined> {
    return this.#connect(address, this.agent === undefined, signal)
  }

  async #connect(
    address: string,
    mayDial: boolean,
    signal?: AbortSignal
  ): Promise<Socket | undefined> {
    let socket: Socket | undefined
    try {
      const proxy = this.#proxyOf(address)
      if (proxy === undefined && !mayDial) return undefined
      const url = httpUrlOf(address)
      const isSecure = url.protocol === 'https:'
      const host = hostOf(url)
      const port = Number(url.port || (isSecure ? 443 : 80))
      const secureContext = contextTrusting(this.ca)
      if (proxy === undefined)
        return await dialServer(
          { host, port },
          isSecure ? { secureContext } : undefined,
          {},
          signal
        )
      socket = (await openTunnel(proxy, host, port, signal, connectTimeoutMs)).setNoDelay()
      if (!isSecure) return socket
      socket = connectTls({ socket, host, secureContext, servername: isIP(host) ? '' : host })
      return await secured(socket, signal)
    } catch (cause) {
      socket?.destroy()
      const message = `cannot connect to ${address}: ${reasonOf(cause)}`
      throw new RingsetError('UNREACHABLE', message, { address }, cause)
    }
  }

  /** Begins a long-polling request, which the caller may retry. */
  requestGateway(url: URL, options: RequestOptions): ClientRequest {
    const trusting = { ...options, secureContext: contextTrusting(this.ca) }
    if (this.agent !== undefined) return send(url, { ...trusting, agent: this.agent })
    if (!this.#isIndirect(url.href)) return this.#requestDirectly(url, trusting, 'gateways')
    this.#forPolling ??= new HttpConnections(true, this.#env)
    return this.#forPolling.request(url, trusting)
  }

  /**
   * Sends requests for entry points and files. Node's `fetch` uses neither the environment, an
   * agent nor further CAs, and cannot choose among the addresses of a hostname.
   */
  readonly fetch: Fetch = async (address, init = {}) => {
    let url = address
    for (let redirects = 0; this.#needsOwnRequest(url); redirects++) {
      const response = await this.#fetchOnce(new URL(url), init)
      const location = response.headers.get('location')
      const isRedirect = location !== null && redirectStatuses.includes(response.status)
      const isOrdinary = this.ca === undefined && !this.#isIndirect(url)
      if (isRedirect && isOrdinary && init.headers !== undefined) {
        await response.body?.cancel()
        break
      }
      // Redirects are followed only for downloads: they have no secret that another server could
      // learn.
      if (!isRedirect || init.headers !== undefined || redirects === redirectsMax) return response
      await response.body?.cancel()
      url = new URL(location, url).href
    }
    return await fetch(url, init)
  }

  #needsOwnRequest(url: string): boolean {
    const needsTrust = this.ca !== undefined && url.startsWith('https:')
    return needsTrust || this.#isIndirect(url) || hasHostname(url)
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
    const sent = this.request(url, options)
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

  /** Begins a request to an entry point, a file store or an API server. */
  request(url: URL, given: RequestOptions): ClientRequest {
    const options = { ...given, secureContext: contextTrusting(this.ca) }
    if (this.agent !== undefined) return send(url, { ...options, agent: this.agent })
    if (!this.#isIndirect(url.href)) return this.#requestDirectly(url, options, 'calls')
    this.#forCalls ??= new HttpConnections(false, this.#env)
    return this.#forCalls.request(url, options)
  }

  /**
   * Sends a request without a proxy. If the server is unavailable or unresponsive, the next request
   * tries another address.
   */
  #requestDirectly(url: URL, options: RequestOptions, use: 'calls' | 'gateways'): ClientRequest {
    const { protocol } = url
    const agent = getOrInsert(this.#pools, protocol + use, () => new DialingAgent(protocol))
    const abortable: Abortable = { dialSignal: options.signal }
    const sent = send(url, { ...options, ...abortable, agent })
    return sent.once('socket', ({ remoteAddress = '', remotePort = 0 }) => {
      sent.once('error', () => agent.leave(remoteAddress, remotePort))
      sent.prependOnceListener('response', ({ statusCode }) => {
        if (unavailableStatuses.includes(statusCode!)) agent.leave(remoteAddress, remotePort)
      })
    })
  }

  #isIndirect(address: string): boolean {
    return this.agent !== undefined || this.#proxyOf(address) !== undefined
  }

  /** The proxy for an address, if any. Throws if an environment variable is invalid. */
  #proxyOf(address: string): URL | undefined {
    const isUrl = /^\w+:\/\//.test(address) && URL.canParse(address.replace(/^\w+/, 'http'))
    return this.#env && isUrl ? proxyFor(httpUrlOf(address), this.#env) : undefined
  }
}

function send(url: URL, options: RequestOptions): ClientRequest {
  return (url.protocol === 'https:' ? secureRequest : request)(url, options)
}

const hostOf = ({ hostname }: URL): string => hostname.replace(/^\[|\]$/g, '')

function hasHostname(address: string): boolean {
  return /^https?:/.test(address) && URL.canParse(address) && !isIP(hostOf(new URL(address)))
}

/**
 * Maps an address to an HTTP URL, so that `HTTPS_PROXY` applies to all TLS schemes and `HTTP_PROXY`
 * to the others.
 */
function httpUrlOf(address: string): URL {
  return new URL(address.replace(/^(wss|tls):/, 'https:').replace(/^(ws|tcp):/, 'http:'))
}
