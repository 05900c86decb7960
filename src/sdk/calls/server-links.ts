import { Link, type LinkHost } from './link.ts'

/** The keep-alive interval. The media server expires a link after a minute without a request. */
const keepMs = 15_000

/**
 * A link that sends media to the media server, or receives one member's media from it. A failed
 * link is replaced.
 */
export class ServerLink extends Link {
  readonly #source: string | undefined
  #keepAtMs = performance.now() + keepMs

  /** @param what either the local feed number to send, or the leg to receive from. */
  constructor(host: LinkHost, what: { feed: number } | { source: string }) {
    super(host)
    this.#source = 'source' in what ? what.source : undefined
    this.inTurn(() => ('feed' in what ? this.#publish(what.feed) : this.#subscribe(what.source)))
  }

  override tick(): void {
    super.tick()
    if (performance.now() < this.#keepAtMs) return
    this.#keepAtMs = performance.now() + keepMs
    this.host.request({ action: 'keep', source: this.#source }).catch(({ code }) => {
      // Repair only after a media failure, because a cluster failure does not affect the media.
      if (code === 'MEDIA_FAILED') this.repair()
    })
  }

  protected repair(): void {
    this.isBroken = true
  }

  async #publish(feed: number): Promise<void> {
    const offer = await this.offer(['audio', 'video'], 'sendonly')
    const { sdp } = await this.host.request({ action: 'publish', feed, sdp: offer })
    await this.connection.setRemoteDescription({ type: 'answer', sdp: sdp! })
  }

  async #subscribe(source: string): Promise<void> {
    const { handle, sdp } = await this.host.request({ action: 'subscribe', source })
    await this.connection.setRemoteDescription({ type: 'offer', sdp: sdp! })
    await this.host.request({ action: 'accept', source, handle, sdp: await this.describe() })
  }
}

/** A connection to a phone, through the media server. It cannot be replaced. */
export class PhoneLink extends Link {
  #handle = 0
  #isAsking = false

  constructor(host: LinkHost) {
    super(host)
    this.inTurn(async () => {
      this.#handle = (
        await host.request({ action: 'dial', sdp: await this.offer(['audio'], 'sendrecv') })
      ).handle
    })
  }

  override tick(): void {
    super.tick()
    if (this.#isAsking) return
    this.#isAsking = true
    this.inTurn(async () => {
      const answer = await this.host
        .request({ action: 'progress', handle: this.#handle })
        .catch(() => undefined)
      this.#isAsking = false
      if (!answer?.sdp || this.connection.signalingState === 'stable') return
      await this.connection.setRemoteDescription({ type: 'answer', sdp: answer.sdp })
    })
  }

  protected async repair(): Promise<void> {
    // There is nothing to restart while the phone is still ringing.
    if (this.connection.remoteDescription === null) return
    this.connection.restartIce()
    await this.host
      .request({ action: 'redirect', handle: this.#handle, sdp: await this.describe() })
      .catch(() => {})
  }
}
