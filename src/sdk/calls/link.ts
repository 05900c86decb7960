import type { LocalMedia } from './local-media.ts'

/** The parts of the call that a link uses. */
export interface LinkHost {
  readonly media: LocalMedia
  iceServers(): RTCIceServer[]
  /** Sends a request to the media server. */
  request(fields: {
    action: string
    [field: string]: unknown
  }): Promise<{ handle: number; sdp?: string }>
  /** Signals that there is something to display or send. */
  changed(): void
}

/** The timeout for a new connection, and for each attempt to repair one. */
const attemptMs = 10_000

/** One `RTCPeerConnection`. */
export abstract class Link {
  readonly connection: RTCPeerConnection
  /** The received media. */
  readonly stream = new MediaStream()
  /** Whether a TURN server has allocated a relay address for this link. */
  hasRelay = false
  /** Whether the link must be replaced. */
  isBroken = false
  protected readonly host: LinkHost
  #repairAtMs = performance.now() + attemptMs
  #steps: Promise<unknown> = Promise.resolve()

  constructor(host: LinkHost) {
    this.host = host
    this.connection = new RTCPeerConnection({
      iceServers: host.iceServers(),
      bundlePolicy: 'max-bundle'
    })
    this.connection.addEventListener('track', ({ track }) => this.stream.addTrack(track))
    this.connection.addEventListener('connectionstatechange', () => host.changed())
    this.connection.addEventListener('icecandidate', ({ candidate }) => {
      this.hasRelay ||= / typ relay/.test(candidate?.candidate ?? '')
    })
  }

  get isConnected(): boolean {
    return this.connection.connectionState === 'connected'
  }

  /** The received audio level, from 0 to 1. */
  get level(): number {
    const receiver = this.connection.getReceivers().find(({ track }) => track.kind === 'audio')
    return receiver?.getSynchronizationSources()[0]?.audioLevel ?? 0
  }

  /** Called after each response from the cluster. */
  tick(): void {
    if (this.isConnected) this.#repairAtMs = 0
    else if (performance.now() >= this.#repairAtMs) this.restart()
  }

  /** Restarts ICE with new TURN credentials. */
  restart(): void {
    this.#repairAtMs = performance.now() + attemptMs
    this.inTurn(async () => {
      this.renewCredentials()
      await this.repair()
    })
  }

  /** Sends the current tracks. Both kinds are always negotiated, so this needs no new offer. */
  async sendTracks(): Promise<void> {
    for (const { direction, sender, receiver } of this.connection.getTransceivers()) {
      if (direction.startsWith('send'))
        await sender.replaceTrack(this.host.media.track(receiver.track.kind))
    }
  }

  close(): void {
    this.connection.close()
  }

  protected abstract repair(): unknown

  protected renewCredentials(): void {
    this.connection.setConfiguration({
      ...this.connection.getConfiguration(),
      iceServers: this.host.iceServers()
    })
  }

  protected inTurn(step: () => Promise<unknown>): void {
    this.#steps = this.#steps.then(step).catch(() => this.onFailure())
  }

  protected onFailure(): void {
    this.isBroken = true
  }

  /** Creates the first offer. */
  protected async offer(
    kinds: readonly string[],
    direction: RTCRtpTransceiverDirection
  ): Promise<string> {
    for (const kind of kinds) this.connection.addTransceiver(kind, { direction })
    await this.sendTracks()
    return await this.describe()
  }

  /** Creates the next offer or answer. */
  protected async describe(): Promise<string> {
    await this.connection.setLocalDescription()
    return this.connection.localDescription!.sdp
  }
}
