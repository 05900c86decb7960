import { pause } from '@ringset/base/async'
import {
  type CallInfo,
  type CallMember,
  type CallUpdate,
  callLimits
} from '@ringset/protocol/features'
import pRetry from 'p-retry'
import type { BasicClient } from '../client/api.ts'
import { Links } from './links.ts'
import { LocalMedia } from './local-media.ts'

export type CallClient = Pick<BasicClient, 'uid' | 'request' | 'on'>

export interface StartOptions {
  /** Switches the camera on, if there is one. Default: false. */
  readonly video?: boolean | undefined
  /**
   * A phone number, such as `+4930123456`. For phone calls, the place is the user's session with
   * themselves.
   */
  readonly number?: string | undefined
}

export interface CallTarget {
  /** The first request. A viewer of a stream only synchronizes. */
  readonly action: 'start' | 'answer' | 'sync'
  readonly place: string
  readonly id?: string
}

/**
 * Why a call has ended for this device, unless `info.reason` gives the reason.
 * - `microphone`: a call to a phone needs one. `refused`: see `error`.
 * - `elsewhere`: it has ended, or continues without this device.
 * - `offline`: neither the cluster nor another device could be reached.
 * - `no-turn`: there is no direct path, and the cluster has no TURN server.
 * - `turn-unreachable`: no TURN server has accepted this device.
 * - `peer-unreachable`, `server-unreachable`: no path to the other device, or to the media server.
 */
export type CallProblem =
  | 'microphone'
  | 'refused'
  | 'elsewhere'
  | 'offline'
  | 'no-turn'
  | 'turn-unreachable'
  | 'peer-unreachable'
  | 'server-unreachable'

/** Another participant in the call: a member or a phone. */
export interface Participant extends CallMember {
  /** The stream to assign to `srcObject`. It changes when the connection is replaced. */
  readonly stream: MediaStream | undefined
  /** The underlying connection, exposed for `getStats`. */
  readonly connection: RTCPeerConnection | undefined
  readonly isConnected: boolean
  /** The audio level, from 0 to 1. Changes do not fire an event. */
  readonly level: number
}

/**
 * Intervals between requests: the minimum, while links are connecting, the default, and for a
 * viewer.
 */
const pausesMs = { least: 50, connecting: 250, usual: 1_000, viewing: 5_000 }
const connectTimeoutMs = 30_000
const requestTimeoutMs = 5_000
const chunksPerRequest = 8
const temporary =
  /^(TIMEOUT|UNREACHABLE|NO_ENTRY_POINT|OVERLOADED|SET_UNAVAILABLE|NO_TABLE|DISK_NEARLY_FULL|INTERNAL|TOKEN_EXPIRED)$/

export const newLeg = (): string =>
  Array.from(crypto.getRandomValues(new Uint8Array(12)), byte => (byte % 16).toString(16)).join('')

/**
 * This device's participation in a call. It dispatches `change`, and reports failures through
 * `problem`.
 */
export class Call extends EventTarget {
  readonly place: string
  readonly isViewer: boolean
  readonly media = new LocalMedia(() => this.#onMedia())
  /** Undefined until the cluster has answered. */
  info: CallInfo | undefined
  problem: CallProblem | undefined
  error: unknown
  /** Resolves when the device has left. Never rejects. */
  readonly ended: Promise<void>
  readonly #client: CallClient
  readonly #leg = newLeg()
  readonly #links: Links
  readonly #over = new AbortController()
  #iceServers: RTCIceServer[] = []
  /** Whether any link has ever connected. It is tracked here because links get replaced. */
  #hasConnected = false
  #leaving: Promise<void> | undefined
  #wake = (): void => {}

  constructor(client: CallClient, target: CallTarget, options: StartOptions) {
    super()
    this.place = target.place
    this.isViewer = target.action === 'sync'
    this.#client = client
    this.#links = new Links(
      {
        media: this.media,
        iceServers: () => this.#iceServers,
        request: fields =>
          this.#request(
            'media',
            { ...fields, generation: this.info!.generation },
            3 * requestTimeoutMs
          ),
        changed: () => this.#changed()
      },
      this.#leg
    )
    this.#watchNetwork()
    addEventListener('pagehide', () => void this.hangUp(), { signal: this.#over.signal })
    this.ended = this.#run(target, options)
      .catch(error => this.#onRefusal(error))
      .then(() => this.#leave())
  }

  /** The call's state. It is also `connecting` while a lost connection is being restored. */
  get state(): 'starting' | 'ringing' | 'connecting' | 'connected' | 'ended' {
    if (this.#over.signal.aborted) return 'ended'
    if (this.info?.state !== 'active') return this.info ? 'ringing' : 'starting'
    const { all } = this.#links
    return (all.length === 0 && !this.isViewer) || all.some(link => link.isConnected)
      ? 'connected'
      : 'connecting'
  }

  get participants(): Participant[] {
    const { members = [], kind } = this.info ?? {}
    return members
      .filter(({ leg }) => leg !== this.#leg || kind === 'phone')
      .map(member => {
        const {
          stream,
          connection,
          isConnected = false,
          level = 0
        } = this.#links.of(member.leg) ?? {}
        return { ...member, stream, connection, isConnected, level }
      })
  }

  /** Sends DTMF tones: digits, `*` and `#`. */
  sendTones(keys: string): void {
    const dtmf = this.#links.of(this.#leg)?.connection.getSenders()[0]?.dtmf
    if (dtmf?.canInsertDTMF) dtmf.insertDTMF(dtmf.toneBuffer + keys)
  }

  /** Leaves the call. The microphone and camera stop immediately. */
  hangUp(): Promise<void> {
    this.#end()
    // Leave immediately, because a closing page runs no timers.
    void this.#leave()
    return this.ended
  }

  async #run({ action, id }: CallTarget, { video = false, number }: StartOptions): Promise<void> {
    if (!this.isViewer) {
      await this.media.setMicrophone().catch(error => {
        if (number === undefined) this.media.listenOnly()
        else this.#end('microphone', error)
      })
    }
    if (video && this.state !== 'ended') await this.media.setVideo('camera').catch(() => {})
    const join = () =>
      this.#request<CallUpdate>(
        action,
        { id, hasVideo: video, number, media: this.#mediaState() },
        3 * requestTimeoutMs
      )
    for (let aliveAtMs = performance.now(); this.state !== 'ended';) {
      const woken = new Promise<void>(resolve => {
        this.#wake = resolve
      })
      try {
        this.#onUpdate(await (this.info ? this.#sync() : join()))
        aliveAtMs = performance.now()
      } catch (error) {
        const { code } = Object(error)
        if (!temporary.test(code) && !(this.info && code === 'RATE_LIMITED')) throw error
        this.#links.restartTimeouts()
        // A connected link keeps the call alive, because media keeps flowing without the cluster.
        if (this.#links.all.some(link => link.isConnected)) aliveAtMs = performance.now()
        if (performance.now() - aliveAtMs > callLimits.silenceMs) this.#end('offline', error)
      }
      await Promise.all([pause(pausesMs.least), Promise.race([woken, pause(this.#pauseMs())])])
    }
  }

  #pauseMs(): number {
    if (this.isViewer) return this.state === 'connected' ? pausesMs.viewing : pausesMs.usual
    const isConnecting = this.state === 'ringing' || this.#links.all.some(link => !link.isConnected)
    return isConnecting ? pausesMs.connecting : pausesMs.usual
  }

  #mediaState() {
    return { isMuted: this.media.isMuted, video: this.media.video, feed: this.#links.feed }
  }

  async #sync(): Promise<CallUpdate> {
    const { channels } = this.#links
    // Each channel gets an equal share, so a device that stops reading cannot delay the others.
    const pieces = channels.flatMap(({ channel }) =>
      channel.pending().slice(0, chunksPerRequest / channels.length)
    )
    const received = Object.fromEntries(channels.map(({ leg, channel }) => [leg, channel.received]))
    const update = await this.#request<CallUpdate>('sync', {
      media: this.#mediaState(),
      pieces,
      received
    })
    for (const { channel } of channels) channel.onStored(pieces.filter((_, i) => update.stored[i]))
    return update
  }

  #onUpdate({ call, iceServers, pieces }: CallUpdate): void {
    this.info = call
    if (call.state === 'ended')
      this.#end(call.reason === 'failed' && call.kind === 'pair' ? this.#diagnosis() : undefined)
    else if (!this.isViewer && !call.members.some(({ leg }) => leg === this.#leg))
      this.#end('elsewhere')
    else if (call.kind === 'phone' && this.#links.of(this.#leg)?.isBroken)
      this.#end('server-unreachable')
    if (this.state === 'ended') return
    this.#iceServers = iceServers
    this.#links.follow(call)
    for (const { channel } of this.#links.channels) channel.onChunks(pieces)
    // Wait twice as long in a conference. If other members are at fault, they time out and leave
    // first.
    const timeoutMs =
      connectTimeoutMs * (call.kind === 'conference' && call.generation === 0 ? 2 : 1)
    if (this.#links.downMs > timeoutMs) this.#end(this.#diagnosis())
    this.dispatchEvent(new Event('change'))
  }

  #diagnosis(): CallProblem {
    if (this.info!.generation > 0) return 'server-unreachable'
    if (this.#hasConnected || this.#links.all.some(link => link.hasRelay)) return 'peer-unreachable'
    return this.#iceServers.length === 0 ? 'no-turn' : 'turn-unreachable'
  }

  #onRefusal(error: unknown): void {
    this.#end(Object(error).code === 'CALL_OVER' ? 'elsewhere' : 'refused', error)
  }

  #end(problem?: CallProblem, error?: unknown): void {
    if (this.state === 'ended') return
    Object.assign(this, { problem, error })
    this.#over.abort()
    this.media.stop()
    for (const link of this.#links.all) link.close()
    this.#changed()
  }

  async #leave(): Promise<void> {
    if (this.info?.members.some(({ leg }) => leg === this.#leg)) this.#leaving ??= this.#sendLeave()
    await this.#leaving
  }

  /**
   * Tells the cluster that this device is leaving. If all attempts fail, the cluster times the
   * device out.
   */
  async #sendLeave(): Promise<void> {
    const hasFailed = this.problem !== undefined && !this.#hasConnected
    await pRetry(() => this.#request('leave', { hasFailed }), {
      retries: 4,
      minTimeout: pausesMs.usual,
      factor: 1,
      shouldRetry: ({ error }) => temporary.test(Object(error).code)
    }).catch(() => {})
  }

  #watchNetwork(): void {
    const { signal } = this.#over
    const restart = (): void => {
      // A link to a server is replaced only if it fails.
      for (const link of this.#links.all) if (this.info?.generation === 0) link.restart()
    }
    const { connection } = navigator as { connection?: EventTarget & { type?: string } }
    let type = connection?.type
    const onChange = (): void => {
      if (type !== connection!.type) restart()
      type = connection!.type
    }
    addEventListener('online', restart, { signal })
    connection?.addEventListener('change', onChange, { signal })
  }

  #onMedia(): void {
    for (const link of this.#links.all) link.sendTracks().catch(() => {})
    this.#changed()
  }

  #changed(): void {
    this.#hasConnected ||= this.#links.all.some(link => link.isConnected)
    this.#wake()
    this.dispatchEvent(new Event('change'))
  }

  #request<T>(name: string, fields: object, timeoutMs = requestTimeoutMs): Promise<T> {
    const body = { place: this.place, leg: this.#leg, id: this.info?.id, ...fields }
    return this.#client.request('POST', `calls/${name}`, {
      body,
      idempotent: true,
      timeoutMs,
      keepalive: name === 'leave'
    })
  }
}
