import { X509Certificate } from 'node:crypto'
import type { Socket } from 'node:net'
import { createSecureContext, type SecureContext, TLSSocket } from 'node:tls'
import { RingsetError } from '@ringset/base/errors.ts'
import { type Log, type Metrics, noMetrics } from '@ringset/base/ports.ts'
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
    return new TLSSocket(socket, protocols ? { ...options, ALPNProtocols: protocols } : options)
  }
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
    const text = `${files.certificate} and ${files.key} are not a matching certificate and key: ${(cause as Error).message}`
    throw new RingsetError('CONFIG_INVALID', text, {}, cause)
  }
}
