import { backoffMs } from '@ringset/base'
import { type Packet, packet } from '@ringset/protocol/packets'

/** How long a message may go unanswered before the gateway is pinged. */
const silenceMs = 700
const signOfLifeMs = 400
/** The slowest assumed upload speed: 32 kbit/s. */
const slowBytesPerMs = 4
/**
 * If the comparison takes longer than this, the network is slow and the silence is inconclusive.
 */
const comparisonMs = 1_000
/**
 * The maximum interval between comparisons, which doubles each time. A comparison is retried
 * because it may have picked another broken path, but the handshakes must not add to an overload.
 */
const intervalMaxMs = 10_000
/** A client's LINK_PING closes the connection if no packet follows in this time. */
export const linkAnswerMs = 5_000

export interface StallPorts {
  send(sent: Packet): void
  /**
   * Pings one of these gateways on a new connection, and calls `onAnswer` with its address. Returns
   * a function that cancels the attempt.
   */
  compare(gateways: readonly string[], onAnswer: (address: string) => void): () => void
  move(address: string): void
  /** Called when the gateway, or the path to it, has failed. */
  giveUp(): void
}

/**
 * Distinguishes a frozen gateway from a slow network. A connection is abandoned early only if it
 * ignores a message and LINK_PING, while a new connection gets a response quickly.
 */
export class StallWatch {
  readonly #address: string
  readonly #ports: StallPorts
  #gateways: readonly string[] = []
  /** Whether catch-up is done. Until then, large pages would stall any new connection too. */
  #hasCaughtUp = false
  /** Size of the largest recent message. */
  #bodyBytes = 0
  #comparesAtMs = 0
  #comparisons = 0
  /** When the first message since the last received packet was sent; infinite if none. */
  #unansweredAtMs = Number.POSITIVE_INFINITY
  /**
   * Not cleared on each response, because a timer per message would add significantly to its cost.
   */
  #silenceTimer: ReturnType<typeof setTimeout> | undefined
  /** The timer for the next step after a silence is detected. */
  #timer: ReturnType<typeof setTimeout> | undefined
  #endComparison: (() => void) | undefined
  #giveUpTimer: ReturnType<typeof setTimeout> | undefined

  constructor(address: string, ports: StallPorts) {
    this.#address = address
    this.#ports = ports
  }

  sent({ kind, payload }: Packet): void {
    if (kind === 'LINK_PING') {
      const waitMs = linkAnswerMs + this.#bodyBytes / slowBytesPerMs
      this.#giveUpTimer ??= setTimeout(this.#ports.giveUp, waitMs)
    }
    if (kind !== 'SEND') return
    this.#bodyBytes = Math.max(this.#bodyBytes, payload.body.length)
    if (this.#unansweredAtMs < Number.POSITIVE_INFINITY || !this.#hasCaughtUp) return
    this.#unansweredAtMs = performance.now()
    this.#silenceTimer ??= setTimeout(this.#checkSilence, silenceMs)
  }

  received({ kind, payload }: Packet): void {
    this.#reset()
    this.#keepConnection()
    if (kind === 'ACK') this.#bodyBytes >>= 1
    if (kind === 'PONG') this.#hasCaughtUp = !payload.more
    if (kind === 'GATEWAYS') this.#gateways = payload.addresses
  }

  /** Call when the connection closes. */
  stop(): void {
    clearTimeout(this.#silenceTimer)
    this.#keepConnection()
    this.#reset()
  }

  #keepConnection(): void {
    if (this.#giveUpTimer === undefined) return
    clearTimeout(this.#giveUpTimer)
    this.#giveUpTimer = undefined
  }

  readonly #checkSilence = (): void => {
    this.#silenceTimer = undefined
    const leftMs = this.#unansweredAtMs + silenceMs - performance.now()
    if (leftMs === Number.POSITIVE_INFINITY) return
    if (leftMs > 0) {
      this.#silenceTimer = setTimeout(this.#checkSilence, Math.ceil(leftMs))
      return
    }
    this.#ports.send(packet('LINK_PING', {}))
    this.#after(signOfLifeMs + this.#bodyBytes / slowBytesPerMs, () => this.#compare())
  }

  /** Stops watching until the next message is sent. */
  #reset(): void {
    this.#unansweredAtMs = Number.POSITIVE_INFINITY
    if (this.#timer === undefined) return
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#endComparison?.()
    this.#endComparison = undefined
  }

  #compare(): void {
    const startMs = performance.now()
    this.#endComparison?.()
    this.#endComparison = undefined
    if (startMs < this.#comparesAtMs) {
      this.#after(Math.ceil(this.#comparesAtMs - startMs), () => this.#compare())
      return
    }
    if (startMs > this.#comparesAtMs + intervalMaxMs) this.#comparisons = 0
    this.#comparesAtMs = startMs + backoffMs(this.#comparisons++, comparisonMs, intervalMaxMs)
    // One address may stand for several gateways, or only this connection may be broken.
    const others = this.#gateways.filter(address => address !== this.#address)
    const gateways = others.length > 0 ? others : [this.#address]
    const first = Math.floor(Math.random() * gateways.length)
    this.#after(comparisonMs, () => this.#compare())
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
