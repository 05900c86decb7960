import type { EventEmitter } from 'node:events'

/** How long a certificate is remembered: long enough for a back end that connects once a day. */
const keptMs = 26 * 3_600_000
/**
 * Back-end certificates whose expiry a node reports. At the limit: the certificates that expire
 * first are kept.
 */
const certificatesMax = 256

export interface SeenCertificate {
  readonly name: string
  readonly expiresAtMs: number
  readonly isConnected: boolean
}

/** The certificates that clients of a port have used recently, for warnings about their expiry. */
export class SeenCertificates {
  readonly #nowMs: () => number
  #all: { name: string; expiresAtMs: number; connections: number; closedAtMs: number }[] = []

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /**
   * Records an authenticated connection. If the list is full, it keeps the certificates that expire
   * soonest.
   */
  add(name: string, expiresAtMs: number, socket: EventEmitter): void {
    const known = this.#all.find(one => one.name === name && one.expiresAtMs === expiresAtMs)
    const entry = known ?? { name, expiresAtMs, connections: 0, closedAtMs: 0 }
    entry.connections++
    socket.once('close', () => {
      entry.connections--
      entry.closedAtMs = this.#nowMs()
    })
    if (known !== undefined) return
    const sorted = [...this.#recent(), entry].sort((a, b) => a.expiresAtMs - b.expiresAtMs)
    this.#all = sorted.slice(0, certificatesMax)
  }

  list(): SeenCertificate[] {
    return this.#recent().map(({ name, expiresAtMs, connections }) => {
      return { name, expiresAtMs, isConnected: connections > 0 }
    })
  }

  #recent() {
    return this.#all.filter(one => one.connections > 0 || this.#nowMs() - one.closedAtMs < keptMs)
  }
}
