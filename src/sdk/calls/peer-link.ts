import { Channel } from './channel.ts'
import { Link, type LinkHost } from './link.ts'

export interface PeerSignal {
  readonly sdp?: string
  readonly candidate?: RTCIceCandidateInit
  /** Asks the other device for an offer that restarts ICE. */
  readonly restart?: boolean
}

/**
 * A direct connection to another device. Only one of the two makes offers, so offers never collide.
 */
export class PeerLink extends Link {
  readonly channel: Channel<PeerSignal>
  readonly #offers: boolean

  constructor(host: LinkHost, ownLeg: string, leg: string) {
    super(host)
    this.#offers = ownLeg < leg
    this.channel = new Channel(leg, signal => this.inTurn(() => this.#receive(signal)))
    this.connection.addEventListener('icecandidate', ({ candidate }) => {
      if (candidate) this.inTurn(async () => this.#send({ candidate }))
    })
    if (this.#offers)
      this.inTurn(async () => this.#send({ sdp: await this.offer(['audio', 'video'], 'sendrecv') }))
  }

  protected async repair(): Promise<void> {
    if (!this.#offers) this.#send({ restart: true })
    // In any other state, the answer to the last offer is still pending.
    else if (this.connection.signalingState === 'stable') {
      this.connection.restartIce()
      this.#send({ sdp: await this.describe() })
    }
  }

  /** Keeps the link, because the peer would not learn of a new one. The next restart may work. */
  protected override onFailure(): void {}

  async #receive({ sdp, candidate, restart }: PeerSignal): Promise<void> {
    const { connection } = this
    if (candidate) await connection.addIceCandidate(candidate)
    if (restart && this.#offers) this.restart()
    if (!sdp) return
    if (this.#offers) return await connection.setRemoteDescription({ type: 'answer', sdp })
    this.renewCredentials()
    await connection.setRemoteDescription({ type: 'offer', sdp })
    for (const transceiver of connection.getTransceivers().slice(0, 2))
      transceiver.direction = 'sendrecv'
    await this.sendTracks()
    this.#send({ sdp: await this.describe() })
  }

  #send(signal: PeerSignal): void {
    this.channel.send(signal)
    this.host.changed()
  }
}
