import type { LookupAddress } from 'node:dns'
import { Resolver } from 'node:dns/promises'
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'
import { isIP, isIPv6, type LookupFunction } from 'node:net'
import { finished } from 'node:stream'
import { TLSSocket } from 'node:tls'
import { RingsetError, reasonOf } from '@ringset/base'
import { NetworkBlock } from './clients/network-block.ts'
import { HttpConnections, proxyFor } from './http-proxy.ts'
import { PieceBudget } from './piece-budget.ts'

export interface HttpRequest {
  /** Default: GET. */
  readonly method?: string
  readonly headers?: Readonly<Record<string, string | number>>
  readonly body?: Uint8Array
  /** Overall timeout, from the DNS lookup to the last byte of the final response. */
  readonly timeoutMs: number
  /**
   * Timeout for opening the connection, including a tunnel and the TLS handshake. Default:
   * `timeoutMs`.
   */
  readonly connectTimeoutMs?: number
  /**
   * The maximum response size; a larger response fails the request. Responses are not decompressed.
   * With `ignored`, the body is discarded.
   */
  readonly answerBytes: number | 'ignored'
  /** Truncate a longer response after about `answerBytes` instead of failing. */
  readonly truncates?: boolean
  /**
   * The maximum number of redirects to follow for a GET. Only the `user-agent` header is sent to a
   * redirect target. Default: 0.
   */
  readonly redirects?: number
  readonly signal?: AbortSignal
}

/** A request in progress. Once `onConnected` is called, the server may have received it. */
type Attempt = HttpRequest & { onConnected(): void }

export interface HttpAnswer {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: Buffer
}

/** An ignored body is drained for this long, so that its connection can be reused. */
const discardMs = 1_000
/** If an ignored body is larger than this, the connection is closed instead of drained. */
const discardBytes = 1024 * 1024
const redirectStatuses = [301, 302, 303, 307, 308]

/** An HTTP client with a deadline and a size limit, for addresses that the operator has chosen. */
export class HttpClient {
  readonly #connections = new HttpConnections()

  /**
   * Resolves with a response of any status. Rejects with ADDRESS_FORBIDDEN, or with HTTP_FAILED,
   * which has the fact `isUnsent` if no connection was opened.
   */
  async request(address: string | URL, request: HttpRequest): Promise<HttpAnswer> {
    const { timeoutMs, connectTimeoutMs, signal } = request
    const ended = new AbortController()
    const timer = setTimeout(() => ended.abort(`no response within ${timeoutMs} ms`), timeoutMs)
    const connectTimer =
      connectTimeoutMs &&
      setTimeout(() => ended.abort(`no connection within ${connectTimeoutMs} ms`), connectTimeoutMs)
    let isUnsent = true
    const onConnected = (): void => {
      isUnsent = false
      clearTimeout(connectTimer)
    }
    const cancel = (): void => ended.abort('the request was cancelled')
    signal?.addEventListener('abort', cancel)
    if (signal?.aborted) cancel()
    try {
      return await this.#follow(new URL(address), { ...request, signal: ended.signal, onConnected })
    } catch (cause) {
      if (cause instanceof RingsetError) throw cause
      const facts = isUnsent ? { isUnsent } : {}
      throw new RingsetError('HTTP_FAILED', ended.signal.reason ?? reasonOf(cause), facts)
    } finally {
      clearTimeout(timer)
      clearTimeout(connectTimer)
      signal?.removeEventListener('abort', cancel)
    }
  }

  /** Closes all connections, aborting any requests in progress. */
  close(): void {
    this.#connections.close()
  }

  /** Throws if `url` must not be used. May return a replacement for the system's DNS lookup. */
  protected lookupFor(_url: URL): LookupFunction | undefined {
    return undefined
  }

  /** Like `lookupFor`, for a proxied request. Returns the IP address to use instead of the name. */
  protected async addressFor(_url: URL): Promise<string | undefined> {
    return undefined
  }

  async #follow(url: URL, request: Attempt): Promise<HttpAnswer> {
    const answer = await this.#exchange(url, request)
    const { method = 'GET', redirects = 0 } = request
    const { location } = answer.headers
    const isRedirect = location !== undefined && redirectStatuses.includes(answer.status)
    if (!isRedirect || redirects === 0 || method !== 'GET') return answer
    const agent = request.headers?.['user-agent']
    const next = {
      ...request,
      headers: agent ? { 'user-agent': agent } : {},
      redirects: redirects - 1
    }
    return await this.#follow(new URL(location, url), next)
  }

  async #exchange(url: URL, request: Attempt): Promise<HttpAnswer> {
    const { method, headers, signal, answerBytes } = request
    const isProxied = proxyFor(url) !== undefined
    const lookup = isProxied ? undefined : this.lookupFor(url)
    const address = isProxied ? await this.addressFor(url) : undefined
    signal!.throwIfAborted()
    const budget = new PieceBudget()
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      // Reject explicitly: a request that is waiting for its tunnel emits no error on abort.
      signal!.addEventListener('abort', () => reject(new Error('aborted')))
      const sent = this.#connections.request(url, { method, headers, signal, lookup }, address)
      sent
        .on('socket', socket => {
          // Only the TLS handshake in a proxy's tunnel can still be pending.
          const isTls = socket instanceof TLSSocket
          if (sent.reusedSocket || !isTls || socket.authorized) request.onConnected()
          else socket.once('secureConnect', request.onConnected)
        })
        .on('information', () => {
          if (budget.take(0)) return
          // Reject first: a response in the same read would arrive before the error from `destroy`.
          reject(fragmented())
          sent.destroy()
        })
        .on('response', resolve)
        .on('error', reject)
        // Status 101 closes the request without a response and without an error.
        .on('close', () => reject(new Error('the connection closed without a response')))
        .end(request.body)
    })
    const head = { status: response.statusCode!, headers: response.headers }
    if (answerBytes !== 'ignored') {
      const { body, isCut } = await readBody(response, answerBytes, budget)
      if (isCut && !request.truncates) throw new Error(`the response exceeds ${answerBytes} bytes`)
      return { ...head, body }
    }
    const timer = setTimeout(() => response.destroy(), discardMs).unref()
    void readBody(response, discardBytes, budget)
      .catch(() => {})
      .finally(() => clearTimeout(timer))
    return { ...head, body: Buffer.alloc(0) }
  }
}

const fragmented = (): Error => new Error('the response is split into too many small chunks')

/** Reads the response body, and closes the connection if it exceeds about `limitBytes`. */
export function readBody(response: IncomingMessage, limitBytes: number, budget: PieceBudget) {
  return new Promise<{ body: Buffer; isCut: boolean }>((resolve, reject) => {
    const pieces: Buffer[] = []
    let bytes = 0
    const end = (isCut: boolean): void => resolve({ body: Buffer.concat(pieces), isCut })
    // Use `data` events, because an iterator would merge chunks before they could be counted.
    response.on('data', (piece: Buffer) => {
      if (response.destroyed) return
      pieces.push(piece)
      bytes += piece.length
      if (bytes > limitBytes) end(true)
      else if (!budget.take(piece.length)) reject(fragmented())
      else return
      response.destroy()
    })
    finished(response, error => (error ? reject(error) : end(false)))
  })
}

const libraryClient = new HttpClient()

/** A proxy-aware `fetch` for libraries. It does not follow redirects, and reads at most 4 MiB. */
export async function outboundFetch(url: string, init: object): Promise<Response> {
  const request = new Request(url, init)
  const { signal } = init as RequestInit
  const { status, headers, body } = await libraryClient.request(url, {
    method: request.method,
    headers: Object.fromEntries(request.headers),
    ...(request.body && { body: Buffer.from(await request.arrayBuffer()) }),
    ...(signal && { signal }),
    timeoutMs: 30_000,
    answerBytes: 4 * 1024 * 1024
  })
  const fields = Object.entries(headers).map(([name, value]) => [name, `${value}`])
  return new Response(body.length > 0 ? body : null, {
    status,
    headers: Object.fromEntries(fields)
  })
}

/**
 * An HTTP client for addresses that users supply. It connects only to public addresses by HTTPS,
 * and to the networks that the operator allows. It checks the exact addresses that the socket then
 * uses, so a hostname cannot resolve differently after the check (DNS rebinding). Each redirect is
 * checked again.
 */
export class PublicHttpClient extends HttpClient {
  readonly #allowed: readonly NetworkBlock[]
  readonly #proxyResolves: boolean
  readonly #resolve: (name: string) => Promise<string[]>

  /** @param outbound the `outbound` section of the configuration. */
  constructor(
    outbound: { readonly allowedNetworks: readonly string[]; readonly proxyResolves?: boolean },
    resolve = resolveName
  ) {
    super()
    const { allowedNetworks, proxyResolves = false } = outbound
    this.#proxyResolves = proxyResolves
    this.#allowed = allowedNetworks.map(cidr => new NetworkBlock(cidr))
    this.#resolve = resolve
  }

  /**
   * Throws ADDRESS_FORBIDDEN if the URL can be rejected without a DNS lookup. A hostname that
   * passes can still resolve to a forbidden address.
   */
  check(address: string | URL): void {
    if (!URL.canParse(`${address}`)) throw forbidden('the address is not a URL')
    const url = new URL(address)
    const mayBePlain = url.protocol === 'http:' && this.#allowed.length > 0
    if (url.protocol !== 'https:' && !mayBePlain) throw forbidden('the address must use HTTPS')
    if (url.username !== '' || url.password !== '')
      throw forbidden('the address must not contain a password')
    const literal = literalOf(url.hostname)
    if (literal !== undefined && !this.#mayReach(literal, url)) throw forbidden()
  }

  protected override lookupFor(url: URL): LookupFunction {
    this.check(url)
    return (name, { all }, done) => {
      this.#addressesOf(name, url).then(
        found => (all ? done(null, found) : done(null, found[0]!.address, found[0]!.family)),
        error => done(error, [])
      )
    }
  }

  protected override async addressFor(url: URL): Promise<string | undefined> {
    this.check(url)
    if (this.#proxyResolves && url.protocol === 'https:') return undefined
    return (await this.#addressesOf(url.hostname, url))[0]!.address
  }

  async #addressesOf(name: string, url: URL): Promise<LookupAddress[]> {
    const literal = literalOf(name)
    const found = literal === undefined ? await this.#resolve(name) : [literal]
    if (found.length === 0)
      throw new Error('the hostname does not resolve in DNS; /etc/hosts is not used')
    const usable = found.filter(address => this.#mayReach(address, url))
    if (usable.length === 0) throw forbidden()
    return usable.map(address => ({ address, family: isIP(address) }))
  }

  #mayReach(address: string, url: URL): boolean {
    if (this.#allowed.some(network => network.contains(address))) return true
    return url.protocol === 'https:' && isPublic(address)
  }
}

const forbidden = (text = 'the address is not public') =>
  new RingsetError('ADDRESS_FORBIDDEN', text)

/** Returns the host's IP address if it is a literal. `URL` already normalized forms like 0x7f.1. */
function literalOf(host: string): string | undefined {
  if (/(^|\.)localhost\.?$/.test(host)) return '127.0.0.1'
  const bare = host.replace(/^\[|\]$/g, '')
  return isIP(bare) === 0 ? undefined : bare
}

/**
 * Queries DNS directly. The system's lookup blocks a thread in the pool shared with LevelDB, so a
 * user's slow name server could delay the whole node.
 */
async function resolveName(name: string): Promise<string[]> {
  const resolver = new Resolver({ timeout: 2_000, tries: 2 })
  const answers = await Promise.allSettled([resolver.resolve4(name), resolver.resolve6(name)])
  return answers.flatMap(answer => (answer.status === 'fulfilled' ? answer.value : []))
}

const blocksOf = (list: string) => list.split(/\s+/).map(cidr => new NetworkBlock(cidr))
/** The non-public networks: IANA's special-purpose addresses, multicast, and Azure's host agent. */
const special = blocksOf(`0.0.0.0/8 10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 168.63.129.16
  169.254.0.0/16 172.16.0.0/12 192.0.0.0/24 192.0.2.0/24 192.88.99.0/24 192.168.0.0/16
  198.18.0.0/15 198.51.100.0/24 203.0.113.0/24 224.0.0.0/3
  2001::/23 2001:db8::/32 2002::/16 3fff::/20`)
const globalUnicast = new NetworkBlock('2000::/3')

/**
 * Whether an IP address is public. IPv6 addresses that contain an IPv4 address (mapped, NAT64,
 * 6to4, Teredo) are not public.
 */
function isPublic(address: string): boolean {
  if (isIPv6(address) && !globalUnicast.contains(address)) return false
  return !special.some(network => network.contains(address))
}
