import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import { createSecureContext, type SecureContext, TLSSocket } from 'node:tls'
import { RingsetError } from '../base/errors.ts'
import { type Log, type Metrics, noMetrics } from '../base/ports.ts'

/** Paths of PEM files. */
export interface CertificateFiles {
  /** The certificate, followed by those of intermediate authorities. */
  readonly certificate: string
  readonly key: string
}

/** Settings of `tls.createSecureContext`. */
interface TlsSettings {
  readonly cert: string
  readonly key: string
  readonly minVersion: 'TLSv1.3'
}

const reloadMs = 10_000

/**
 * The certificate of the ports for clients. Its files are read again every ten seconds. New
 * connections use the new certificate; existing ones stay. While new files are invalid, the old
 * certificate remains in use.
 */
export class Certificate {
  readonly #files: CertificateFiles
  readonly #log: Log
  readonly #metrics: Metrics
  #settings: TlsSettings
  #context: SecureContext
  /** The last logged error, until a reload succeeds. */
  #refusal: string | undefined
  readonly #timer: NodeJS.Timeout

  /** Throws CONFIG_INVALID when a file cannot be read, or the two do not belong together. */
  constructor(files: CertificateFiles, log: Log, metrics: Metrics = noMetrics) {
    this.#files = files
    this.#log = log
    this.#metrics = metrics
    this.#settings = read(files)
    this.#context = contextOf(this.#settings, files)
    this.#report()
    this.#timer = setInterval(() => this.reload(), reloadMs).unref()
  }

  /** The server's end of a TLS connection over `socket`. Data waits for the handshake. */
  secure(socket: Socket): TLSSocket {
    return new TLSSocket(socket, { isServer: true, secureContext: this.#context })
  }

  /** Reads the files again. */
  reload(): void {
    try {
      const settings = read(this.#files)
      const { cert, key } = this.#settings
      if (settings.cert !== cert || settings.key !== key) {
        this.#context = contextOf(settings, this.#files)
        this.#settings = settings
        this.#report()
        this.#log.info('certificate_reloaded', { file: this.#files.certificate })
      }
      this.#refusal = undefined
      this.#metrics.gauge('certificate_refused', 0)
    } catch (error) {
      const { message } = error as Error
      if (message !== this.#refusal) this.#log.error('certificate_refused', { error })
      this.#refusal = message
      this.#metrics.gauge('certificate_refused', 1)
    }
  }

  #report(): void {
    const untilMs = Date.parse(new X509Certificate(this.#settings.cert).validTo)
    this.#metrics.gauge('certificate_expires_ms', untilMs)
    if (untilMs > Date.now()) return
    const until = new Date(untilMs).toISOString()
    this.#log.warn('certificate_expired', { file: this.#files.certificate, until })
  }

  close(): void {
    clearInterval(this.#timer)
  }
}

function read(files: CertificateFiles): TlsSettings {
  const text = (path: string): string => {
    try {
      return readFileSync(path, 'utf8')
    } catch (cause) {
      const { code } = cause as NodeJS.ErrnoException
      throw new RingsetError('CONFIG_INVALID', `${path}: cannot be read (${code})`, {}, cause)
    }
  }
  return { cert: text(files.certificate), key: text(files.key), minVersion: 'TLSv1.3' }
}

function contextOf(settings: TlsSettings, { certificate, key }: CertificateFiles): SecureContext {
  try {
    return createSecureContext(settings)
  } catch (cause) {
    const text = `${certificate} and ${key} are not a certificate and its key: ${(cause as Error).message}`
    throw new RingsetError('CONFIG_INVALID', text, {}, cause)
  }
}
