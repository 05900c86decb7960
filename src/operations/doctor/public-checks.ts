import { lookup } from 'node:dns/promises'
import { once } from 'node:events'
import { request as httpRequest } from 'node:http'
import { request as httpsRequest, type RequestOptions } from 'node:https'
import type { LookupFunction } from 'node:net'
import { checkServerIdentity, type TLSSocket } from 'node:tls'
import { reasonOf } from '@ringset/base'
import { adviceFor, type Finding } from '@ringset/control/health'
import type { ClusterSample } from '@ringset/control/interface'
import { clusterStatus, listedSets } from '@ringset/control/status'
import { type Abortable, DialingAgent, proxyFor, TunnelAgent } from '@ringset/net'
import { fail, ok } from './finding.ts'

const check = 'public-address'
const timeoutMs = 4_000
const upgrade = {
  connection: 'Upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': Buffer.alloc(16).toString('base64')
}

/**
 * Mimics a client's first steps against each address of the public hostname: calls the entry point,
 * and opens a WebSocket to a gateway of each set. It does not sign in. Empty without a public
 * address.
 */
export async function publicReach(sample: ClusterSample): Promise<Finding[]> {
  const status = clusterStatus(sample)
  if (status.publicUrl === undefined) return []
  const url = new URL(`${status.publicUrl.replace(/\/+$/, '')}/v1/sign-in`)
  const gateways = listedSets(status)
    .map(({ transfers }) =>
      transfers
        .filter(({ state }) => state === 'up')
        .flatMap(({ addresses }) => addresses.filter(address => /^wss?:/.test(address)))
        .map(address => new URL(address.replace('ws', 'http')))
    )
    .filter(urls => urls.length > 0)
  const results = await Promise.all(
    (await addressesOf(url)).map(address => faultAt(url, gateways, address))
  )
  // Ignore errors that may only mean that this machine has no IPv6.
  const judged = results.filter(fault => !/ENETUNREACH|EADDRNOTAVAIL/.test(fault ?? ''))
  const faults = (judged.length > 0 ? judged : results).filter(fault => fault !== undefined)
  if (faults.length === 0) return [ok(check, `users can connect at ${url.origin}`)]
  const impact = faults.length < judged.length ? 'refusals' : 'unreachable'
  const remedy = `check the DNS, the firewall and the proxy; in a deployment: ${adviceFor(sample).proxyState}`
  return faults.map(fault => ({ ...fail(check, fault, remedy), impact }))
}

/**
 * Resolves the URL's host. An undefined entry means "connect normally", which either uses an HTTP
 * proxy or surfaces the DNS error.
 */
async function addressesOf(url: URL): Promise<(string | undefined)[]> {
  if (proxyFor(url) !== undefined || url.hostname === 'localhost') return [undefined]
  const found = await lookup(url.hostname, { all: true }).catch(() => [])
  return found.length > 0 ? found.map(({ address }) => address) : [undefined]
}

async function faultAt(
  entry: URL,
  gateways: readonly (readonly URL[])[],
  address: string | undefined
): Promise<string | undefined> {
  const open = (url: URL) => ask(url, url.hostname === entry.hostname ? address : undefined, true)
  let part = 'the entry point'
  try {
    await ask(entry, address, false)
    part = 'a gateway'
    await Promise.all(gateways.map(urls => Promise.any(urls.map(open))))
    return undefined
  } catch (error) {
    const reason = reasonOf(error instanceof AggregateError ? error.errors[0] : error)
    return `${part} cannot be reached through ${entry.origin}${address ? ` at ${address}` : ''}: ${reason}`
  }
}

/**
 * Probes one address. An unknown CA is accepted, because the devices may trust it and another check
 * reports it.
 */
async function ask(url: URL, address: string | undefined, isWebSocket: boolean): Promise<void> {
  const isTls = url.protocol === 'https:'
  const proxy = isTls ? proxyFor(url) : undefined
  const family = address?.includes(':') ? 6 : 4
  const fixed: LookupFunction = (_, { all }, done) =>
    setImmediate(() => done(null, all ? [{ address: address!, family }] : address!, family))
  const options: RequestOptions = {
    agent: proxy ? new TunnelAgent(proxy) : new DialingAgent(url.protocol, false),
    headers: isWebSocket ? upgrade : {},
    rejectUnauthorized: false,
    ...(address && { lookup: fixed })
  }
  const abortable: Abortable = { dialSignal: AbortSignal.timeout(timeoutMs) }
  const sent = (isTls ? httpsRequest : httpRequest)(url, { ...options, ...abortable }).end()
  const timer = setTimeout(() => sent.destroy(new Error('no response')), timeoutMs)
  try {
    const [response] = await Promise.race([once(sent, 'response'), once(sent, 'upgrade')])
    const socket: TLSSocket = response.socket
    const certificate = isTls ? socket.getPeerCertificate() : undefined
    socket.destroy()
    if (response.statusCode !== (isWebSocket ? 101 : 200))
      throw new Error(`status ${response.statusCode}`)
    if (certificate === undefined) return
    if (Date.parse(certificate.valid_to) < Date.now())
      throw new Error('the certificate has expired')
    if (checkServerIdentity(url.hostname.replace(/^\[|\]$/g, ''), certificate)) {
      throw new Error('the certificate is for a different hostname')
    }
  } finally {
    clearTimeout(timer)
  }
}
