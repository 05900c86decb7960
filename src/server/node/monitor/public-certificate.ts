import { isIP } from 'node:net'
import { checkServerIdentity, connect, type PeerCertificate } from 'node:tls'
import type { Metrics } from '@ringset/base/ports.ts'

const checkMs = 15_000
const connectMs = 5_000

/**
 * Reports the expiry of the certificate that a proxy presents to users. Each machine may have its
 * own, so this machine's proxy is asked first. Without a response, the last value is kept.
 */
export function watchPublicCertificate(
  publicUrl: string,
  metrics: Pick<Metrics, 'gauge'>
): { close(): Promise<void> } {
  const url = new URL(publicUrl)
  const name = url.hostname.replace(/^\[|\]$/g, '')
  const port = Number(url.port || 443)
  const check = async (): Promise<void> => {
    const own = await presented('127.0.0.1', port, name)
    const isOwn = own !== undefined && checkServerIdentity(name, own) === undefined
    const untilMs = Date.parse((isOwn ? own : await presented(name, port, name))?.valid_to ?? '')
    if (untilMs > 0) metrics.gauge('public_certificate_expires_ms', untilMs)
  }
  const run = (): void => void check().catch(() => {})
  const timer = setInterval(run, checkMs).unref()
  run()
  return { close: async () => clearInterval(timer) }
}

function presented(host: string, port: number, name: string): Promise<PeerCertificate | undefined> {
  return new Promise(resolve => {
    const servername = isIP(name) === 0 ? name : ''
    // Skip verification, so that an expired certificate can be read. No data is sent.
    const socket = connect({ host, port, servername, rejectUnauthorized: false }).unref()
    setTimeout(() => socket.destroy(), connectMs).unref()
    socket.on('error', () => {}).once('close', () => resolve(undefined))
    socket.once('secureConnect', () => {
      resolve(socket.getPeerCertificate())
      socket.end()
    })
  })
}
