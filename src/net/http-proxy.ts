import { type ClientRequest, request as httpRequest } from 'node:http'
import { Agent as HttpsAgent, request as httpsRequest, type RequestOptions } from 'node:https'
import { isIP, type Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { type ConnectionOptions, connect } from 'node:tls'
import { hostPort, isLoopback } from '@ringset/base'
import { NetworkBlock } from './clients/network-block.ts'
import { type Abortable, DialingAgent } from './dial/dialing-agent.ts'
import { closeOnError } from './transports/socket-transport.ts'

/** The idle timeout is below the 5 s after which many servers close an idle connection. */
const agentOptions = { keepAlive: true, timeout: 4_000 }
const tunnelTimeoutMs = 15_000

const bare = (host: string): string => host.replace(/^\[|\]$/g, '')
const portOf = ({ port, protocol }: URL): string => port || (protocol === 'https:' ? '443' : '80')

/**
 * Returns the proxy that `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY` select, in upper or lower case.
 * Loopback is never proxied. Throws if the variable is not an HTTP URL.
 */
export function proxyFor(url: URL, env = process.env): URL | undefined {
  const read = (name: string): string => env[name.toLowerCase()] || env[name] || ''
  const name = url.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY'
  const given = read(name)
  if (given === '' || isLoopback(bare(url.hostname))) return undefined
  const exceptions = read('NO_PROXY')
    .toLowerCase()
    .split(/[\s,]+/)
  if (exceptions.some(entry => entry !== '' && covers(entry, url))) return undefined
  const address = given.includes('://') ? given : `http://${given}`
  if (/^https?:/.test(address) && isDecodable(address)) return new URL(address)
  // Keep the value out of the message, because it may contain a password.
  throw new Error(
    `${name} is not an http or https URL. If the URL contains a password, percent-encode it`
  )
}

function isDecodable(address: string): boolean {
  try {
    userOf(new URL(address))
    return true
  } catch {
    return false
  }
}

/**
 * @param entry a `NO_PROXY` entry with an optional port: `*`, an address, a network, or a domain
 *   (which also matches its subdomains).
 */
function covers(entry: string, url: URL): boolean {
  const host = bare(url.hostname)
  const [, name = entry, port = portOf(url)] = /^([^:]+|\[.+\]):(\d+)$/.exec(entry) ?? []
  if (port !== portOf(url)) return false
  if (isIP(bare(name.split('/')[0]!))) {
    return isIP(host) !== 0 && networkOf(name)?.contains(host) === true
  }
  return name === '*' || `.${host}`.endsWith(`.${name.replace(/^\*?\./, '')}`)
}

/**
 * Reads an address with an optional prefix length or dotted mask. Returns undefined if that is
 * invalid: such an entry matches nothing, as in curl and Go.
 */
function networkOf(entry: string): NetworkBlock | undefined {
  const [given = '', ...masks] = entry.split('/')
  const address = bare(given)
  if (masks.length === 0) return new NetworkBlock(address)
  const mask = masks.join('/')
  const isV4 = isIP(address) === 4
  const bits = isV4 && isIP(mask) === 4 ? prefixLengthOf(mask) : /^\d+$/.exec(mask)?.[0]
  return Number(bits) <= (isV4 ? 32 : 128) ? new NetworkBlock(`${address}/${bits}`) : undefined
}

function prefixLengthOf(dottedMask: string): number | undefined {
  const octets = dottedMask.split('.').map(octet => Number(octet).toString(2).padStart(8, '0'))
  return /^(1*)0*$/.exec(octets.join(''))?.[1]?.length
}

/** A pool of HTTP connections that honours the proxy environment variables. */
export class HttpConnections {
  readonly #http = new DialingAgent('http:')
  readonly #https = new DialingAgent('https:')
  readonly #keepsProxy: boolean
  readonly #env: NodeJS.ProcessEnv
  #tunnels: TunnelAgent | undefined

  /**
   * Starts with no connections.
   * @param keepsProxy whether plain HTTP requests reuse connections to the proxy. Some proxies
   *   silently close the connection after each response, so the caller must be able to retry.
   */
  constructor(keepsProxy = false, env = process.env) {
    this.#keepsProxy = keepsProxy
    this.#env = env
  }

  /** @param address if set, the proxy connects to this IP address without resolving the name. */
  request(url: URL, options: RequestOptions, address?: string): ClientRequest {
    const proxy = proxyFor(url, this.#env)
    if (proxy === undefined) return this.#send(url, options)
    const target = new URL(url)
    if (address !== undefined) target.host = hostPort(address, Number(portOf(url)))
    const headers = { ...options.headers, host: url.host }
    if (url.protocol === 'https:') {
      this.#tunnels ??= new TunnelAgent(proxy)
      const abortable: Abortable = { dialSignal: options.signal }
      return httpsRequest(target, { ...options, ...abortable, headers, agent: this.#tunnels })
    }
    const path = target.origin + url.pathname + url.search
    const forwarded = {
      ...options,
      ...toProxy(proxy, headers),
      ...(!this.#keepsProxy && { agent: new DialingAgent(proxy.protocol, false) }),
      path,
      auth: userOf(url)
    }
    return this.#send(new URL(proxy.origin), forwarded)
  }

  /** Closes all connections, aborting any requests in progress. */
  close(): void {
    for (const agent of [this.#http, this.#https, this.#tunnels]) agent?.destroy()
  }

  #send(url: URL, options: RequestOptions): ClientRequest {
    const abortable: Abortable = { dialSignal: options.signal }
    return url.protocol === 'https:'
      ? httpsRequest(url, { agent: this.#https, ...abortable, ...options })
      : httpRequest(url, { agent: this.#http, ...abortable, ...options })
  }
}

function userOf({ username, password }: URL): string | undefined {
  return username === '' ? undefined : decodeURIComponent(`${username}:${password}`)
}

function toProxy(proxy: URL, headers: object): RequestOptions {
  const user = userOf(proxy)
  const proof = user && { 'proxy-authorization': `Basic ${Buffer.from(user).toString('base64')}` }
  return { headers: { ...headers, ...proof } }
}

/** TLS inside a CONNECT tunnel (RFC 9110, 9.3.6). */
export class TunnelAgent extends HttpsAgent {
  readonly #proxy: URL

  constructor(proxy: URL) {
    super(agentOptions)
    this.#proxy = proxy
  }

  override createConnection(
    options: RequestOptions & Abortable,
    done?: (error: Error | null, socket: Duplex) => void
  ): undefined {
    openTunnel(this.#proxy, options.host!, Number(options.port), options.dialSignal).then(
      socket => done!(null, connect({ ...(options as ConnectionOptions), socket })),
      error => done!(error, undefined as never)
    )
  }
}

/** Opens a CONNECT tunnel through a proxy. Rejects with an error that names the proxy. */
export function openTunnel(
  proxy: URL,
  host: string,
  port: number,
  signal?: AbortSignal,
  timeoutMs = tunnelTimeoutMs
): Promise<Socket> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted()
    const path = hostPort(host, port)
    const send = proxy.protocol === 'https:' ? httpsRequest : httpRequest
    const dialing = new AbortController()
    const direct = { agent: new DialingAgent(proxy.protocol, false), dialSignal: dialing.signal }
    const tunnel = { ...toProxy(proxy, { host: path }), method: 'CONNECT', path, ...direct }
    const request = send(proxy.origin, tunnel)
    const giveUp = (why: string): void => {
      fail(why)
      dialing.abort()
      request.destroy()
    }
    const timer = setTimeout(giveUp, timeoutMs, 'no answer')
    const abort = (): void => giveUp('aborted')
    signal?.addEventListener('abort', abort)
    const stopWaiting = (): void => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', abort)
    }
    const fail = (why: string): void => {
      stopWaiting()
      reject(new Error(`the proxy ${proxy.host} failed: ${why}`))
    }
    request.on('error', ({ message }) => fail(message))
    request.on('connect', ({ statusCode }, socket) => {
      if (statusCode !== 200) {
        socket.destroy()
        return fail(`status ${statusCode}`)
      }
      stopWaiting()
      resolve(socket)
    })
    endHandshake(request)
  })
}

/**
 * Ends a CONNECT or upgrade request. Node stops handling the socket's errors with the response, so
 * an invalid TLS record in the same read would otherwise crash the process.
 */
export function endHandshake(request: ClientRequest): void {
  request.once('socket', socket => socket.on('error', closeOnError)).end()
}
