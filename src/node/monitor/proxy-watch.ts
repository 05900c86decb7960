/*
 * Watches the proxy through which users reach an entry point: whether it responds, and when its
 * certificate expires. Each machine may have its own proxy, so this machine's is asked first.
 */

import { existsSync } from 'node:fs'
import { request as httpRequest, type RequestOptions } from 'node:http'
import { request as httpsRequest } from 'node:https'
import { isIP } from 'node:net'
import { checkServerIdentity, type PeerCertificate, type TLSSocket } from 'node:tls'
import type { Metrics } from '@ringset/base'
import {
  type ClusterConfig,
  innerProxyPort,
  installed,
  isDeployment,
  ownSupervisor
} from '@ringset/control/config'

export interface ProxyWatchOptions {
  readonly publicUrl: string
  /**
   * Whether this machine must have a proxy. Otherwise, one counts as down only if it has responded
   * before, because a machine may be unable to reach its own public address.
   */
  readonly hasOwnProxy: boolean
  readonly metrics: Pick<Metrics, 'gauge'>
  readonly intervalsMs?: typeof usualIntervalsMs
}

interface Answer {
  /** Undefined without an HTTP response. */
  readonly status?: number | undefined
  readonly certificate?: PeerCertificate | undefined
}

const usualIntervalsMs = { healthy: 15_000, failing: 1_000 }
/** Fewer failures in a row may be a restart of the proxy, or the installation of the machine. */
const failuresMin = 10
const answerMs = 3_000

/** Whether `ringset deploy` has put a proxy on this node's machine. */
export function hasOwnProxy(config: ClusterConfig): boolean {
  return isDeployment(config) && (ownSupervisor() === 'compose' || existsSync(installed.proxy))
}

export function watchProxy(options: ProxyWatchOptions): { close(): Promise<void> } {
  const { metrics, intervalsMs = usualIntervalsMs } = options
  let isExpected = options.hasOwnProxy
  let failures = 0
  let timer: NodeJS.Timeout | undefined
  let isClosed = false
  const check = async (): Promise<void> => {
    const { isUp, certificate } = await probe(options)
    if (isClosed) return
    const untilMs = Date.parse(certificate?.valid_to ?? '')
    if (untilMs > 0) metrics.gauge('public_certificate_expires_ms', untilMs)
    isExpected ||= isUp
    failures = isUp || !isExpected ? 0 : failures + 1
    metrics.gauge('proxy_down', Number(failures >= failuresMin))
    timer = setTimeout(check, failures > 0 ? intervalsMs.failing : intervalsMs.healthy).unref()
  }
  void check()
  return {
    async close() {
      isClosed = true
      clearTimeout(timer)
    }
  }
}

async function probe({ publicUrl, hasOwnProxy }: ProxyWatchOptions) {
  const url = new URL(`${publicUrl.replace(/\/+$/, '')}/v1/sign-in`)
  const name = url.hostname.replace(/^\[|\]$/g, '')
  const target = { port: url.port, path: url.pathname, headers: { host: url.host } }
  const askAt = (host: string) => ask({ ...target, host }, name)
  const own = await askAt('127.0.0.1')
  const isOwn = own.certificate !== undefined && !checkServerIdentity(name, own.certificate)
  const shown = isOwn ? own : await askAt(name)
  // With `deploy init --behind`, the operator's web server has the public port, and may not listen
  // on loopback.
  const inner = () => ask({ ...target, host: '127.0.0.1', port: innerProxyPort })
  const isUp = hasOwnProxy ? isServing(own) || isServing(await inner()) : isServing(shown)
  return { isUp, certificate: shown.certificate }
}

/** A web server responds with 502 or 504 if the proxy behind it is dead. */
const isServing = ({ status = 502 }: Answer): boolean => status !== 502 && status !== 504

/**
 * Never rejects. It does not verify the certificate, so that an expired one can be read. The
 * request contains no secret.
 * @param tlsName the server's name, or undefined for plain HTTP.
 */
function ask(target: RequestOptions, tlsName?: string): Promise<Answer> {
  return new Promise(resolve => {
    const options = { ...target, agent: false, signal: AbortSignal.timeout(answerMs) }
    const servername = tlsName && isIP(tlsName) === 0 ? tlsName : ''
    const sent =
      tlsName === undefined
        ? httpRequest(options)
        : httpsRequest({ ...options, servername, rejectUnauthorized: false })
    let certificate: PeerCertificate | undefined
    sent.once('socket', socket => {
      socket.unref().once('secureConnect', () => {
        certificate = (socket as TLSSocket).getPeerCertificate()
      })
    })
    sent.on('error', () => resolve({ certificate }))
    sent.once('response', response => {
      response.on('error', () => {}).resume()
      resolve({ status: response.statusCode, certificate })
    })
    sent.end()
  })
}
