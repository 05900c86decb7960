import { createPrivateKey, X509Certificate } from 'node:crypto'
import type { Socket } from 'node:net'
import { createSecureContext, type SecureContext, TLSSocket } from 'node:tls'
import { type Log, type Metrics, noMetrics, RingsetError } from '@ringset/base'
import { keyExchangeGroups } from './key-exchange.ts'
import { Reloaded } from './reloaded.ts'

/** Paths of PEM files. */
export interface CertificateFiles {
  /** The server certificate, followed by any intermediate CA certificates. */
  readonly certificate: string
  readonly key: string
}

interface Loaded {
  readonly context: SecureContext
  readonly untilMs: number
}

/**
 * The TLS certificate for client ports. After a reload, new connections use the new certificate;
 * existing connections are unaffected. An expired certificate never replaces a valid one.
 */
export class Certificate extends Reloaded<Loaded> {
  /**
   * Throws CONFIG_INVALID when a file cannot be read, or the key does not match the certificate.
   */
  constructor(files: CertificateFiles, log: Log, metrics: Metrics = noMetrics) {
    const paths = [files.certificate, files.key]
    let usedUntilMs = 0
    const parse = (texts: readonly string[]): Loaded => {
      const loaded = load(texts, files)
      if (loaded.untilMs <= Date.now() && usedUntilMs > Date.now()) {
        throw new RingsetError('CONFIG_INVALID', `${files.certificate} has expired`)
      }
      usedUntilMs = loaded.untilMs
      return loaded
    }
    super({ name: 'certificate', paths, parse, log, metrics })
    const report = (): void => {
      const { untilMs } = this.value
      metrics.gauge('certificate_expires_ms', untilMs)
      if (untilMs > Date.now()) return
      const until = new Date(untilMs).toISOString()
      log.warn('certificate_expired', { file: files.certificate, until })
    }
    report()
    this.onChange(report)
  }

  /**
   * Wraps `socket` in a server-side TLS connection. Data is buffered until the handshake completes.
   */
  secure(socket: Socket, protocols?: string[]): TLSSocket {
    const options = { isServer: true, secureContext: this.value.context }
    const all = protocols ? { ...options, ALPNProtocols: protocols } : options
    return new TLSSocket(socket, all).on('end', closeIfStalled)
  }
}

const stalledMs = 3_000

/**
 * If a client resets its connection while the session tickets are sent, Node reports only the end
 * of its data. Later writes never complete, so the socket would stay open.
 */
function closeIfStalled(this: TLSSocket): void {
  if (this.writableLength > 0) this.setTimeout(stalledMs, () => this.destroy())
}

function load([cert = '', key = '']: readonly string[], files: CertificateFiles): Loaded {
  try {
    const context = createSecureContext({
      cert,
      key,
      minVersion: 'TLSv1.3',
      ecdhCurve: keyExchangeGroups
    })
    return { context, untilMs: Date.parse(new X509Certificate(cert).validTo) }
  } catch (cause) {
    const text =
      faultOf(cert, key, files) ??
      `${files.certificate} and ${files.key} are not a matching certificate and key: ${(cause as Error).message}`
    throw new RingsetError('CONFIG_INVALID', text, {}, cause)
  }
}

/** The certificates in a PEM file, in their order. */
export const chainIn = (pem: string): X509Certificate[] =>
  (pem.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? []).map(
    one => new X509Certificate(one)
  )

/** Explains why OpenSSL has refused the files, if it is a usual mistake. */
function faultOf(cert: string, key: string, files: CertificateFiles): string | undefined {
  const hasCertificate = (text: string): boolean => text.includes('-----BEGIN CERTIFICATE-----')
  const hasKey = (text: string): boolean => text.includes('PRIVATE KEY-----')
  if (!hasCertificate(cert) && hasKey(cert) && hasCertificate(key))
    return `the files are swapped: ${files.certificate} is the key, and ${files.key} the certificate`
  if (cert.includes('CERTIFICATE REQUEST-----'))
    return `${files.certificate} is a signing request, not the certificate that was issued for it`
  const convert = (tool: string): string =>
    `in PEM format; convert a DER file with \`openssl ${tool} -inform der\`, and a .pfx or .p12 file with \`openssl pkcs12 -nodes\``
  if (!hasCertificate(cert)) return `${files.certificate} has no certificate ${convert('x509')}`
  if (!hasKey(key)) return `${files.key} has no private key ${convert('pkey')}`
  if (/BEGIN ENCRYPTED|,ENCRYPTED/.test(key))
    return `${files.key} has a passphrase; remove it with \`openssl pkey\``
  try {
    const own = chainIn(cert).findIndex(one => one.checkPrivateKey(createPrivateKey(key)))
    if (own <= 0) return undefined
    return `the chain in ${files.certificate} is in the wrong order: the server's certificate is number ${own + 1}, and must come first`
  } catch {
    return undefined
  }
}
