import { type Packet, packet } from '../../../protocol/packets/packet.ts'

/** Silence after a message before the gateway is asked for a sign of life. */
const silenceMs = 700
const signOfLifeMs = 400
/** A message may leave the device this slowly: 32 kbit/s. */
const slowBytesPerMs = 4
/** If the comparison takes longer, the network is slow, and silence proves nothing. */
const comparisonMs = 1_000
/** Between two comparisons. Their handshakes must not add to an overload of all gateways. */
const pauseMs = 10_000

export interface StallPorts {
  send(sent: Packet): void
  /**
   * Asks one of these gateways for a sign of life on a new connection, and calls `onAnswer` with
   * its address. Returns a function that ends the attempt.
   */
  compare(gateways: readonly string[], onAnswer: (address: string) => void): () => void
  move(address: string): void
}

/**
 * Distinguishes a frozen gateway from a slow network (ADR 186). A connection is left early only if
 * it ignores a message and LINK_PING, while a new connection gets an answer quickly.
 */
export class StallWatch {
  readonly #address: string
  readonly #ports: StallPorts
  #others: readonly string[] = []
  /** Large pages of missed messages would cause the same silence on each new connection. */
  #hasCaughtUp = false
  /** Size of the largest recent message. */
  #bodyBytes = 0
  #comparesAtMs = 0
  #timer: ReturnType<typeof setTimeout> | undefined
  #endComparison: (() => void) | undefined

  constructor(address: string, ports: StallPorts) {
    this.#address = address
    this.#ports = ports
  }

  sent({ kind, payload }: Packet): void {
    if (kind !== 'SEND') return
    this.#bodyBytes = Math.max(this.#bodyBytes, payload.body.length)
    if (this.#timer !== undefined || !this.#hasCaughtUp) return
    this.#after(silenceMs, () => {
      this.#ports.send(packet('LINK_PING', {}))
      this.#after(signOfLifeMs + this.#bodyBytes / slowBytesPerMs, () => this.#compare())
    })
  }

  received({ kind, payload }: Packet): void {
    this.stop()
    if (kind === 'ACK') this.#bodyBytes /= 2
    if (kind === 'PONG') this.#hasCaughtUp = !payload.more
    if (kind === 'GATEWAYS')
      this.#others = payload.addresses.filter(address => address !== this.#address)
  }

  /** Does nothing more until the next message. */
  stop(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#endComparison?.()
    this.#endComparison = undefined
  }

  #compare(): void {
    const startMs = performance.now()
    if (startMs < this.#comparesAtMs) {
      this.stop()
      return
    }
    this.#comparesAtMs = startMs + pauseMs
    // One address may stand for several gateways, or only this connection may be broken.
    const gateways = this.#others.length > 0 ? this.#others : [this.#address]
    const first = Math.floor(Math.random() * gateways.length)
    this.#after(comparisonMs, () => this.stop())
    this.#endComparison = this.#ports.compare(
      [...gateways.slice(first), ...gateways.slice(0, first)],
      address => {
        const tookMs = performance.now() - startMs
        this.#after(Math.max(2 * tookMs, signOfLifeMs), () => this.#ports.move(address))
      }
    )
  }

  #after(delayMs: number, run: () => void): void {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(run, delayMs)
  }
}
