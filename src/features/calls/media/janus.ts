import { createHmac, randomBytes, randomUUID } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import type { HttpClient } from '@ringset/net/http'
import { callLimits, type EndReason } from '@ringset/protocol/features'
import type {
  DialOptions,
  MediaLink,
  MediaServer,
  OpenLink,
  PhoneHandles,
  PhoneProgress,
  Trunk
} from './media-server.ts'

type Body = { readonly request: string; readonly [field: string]: unknown }
type Plugin = 'videoroom' | 'streaming' | 'sip' | 'audiobridge'

/** The fields that are used from Janus responses and events. */
interface Answer {
  readonly janus: string
  readonly transaction?: string
  readonly error?: { readonly code: number }
  readonly data?: { readonly id: number }
  readonly jsep?: { readonly type: string; readonly sdp: string }
  readonly plugins?: object
  readonly 'session-timeout'?: number
  readonly plugindata?: {
    readonly data: {
      readonly error_code?: number
      readonly result?: { readonly event: string; readonly code?: number }
      readonly participants?: readonly { readonly id: number; readonly setup: boolean }[]
      readonly stream?: { readonly ports: readonly { readonly port: number }[] }
    }
  }
}

const codes = {
  unauthorized: 403,
  noRoom: 426,
  roomExists: 427,
  noMountpoint: 455,
  noSession: 458,
  noMixer: 485,
  mixerExists: 486
}
const requestLimits = { timeoutMs: 4_000, answerBytes: 1024 * 1024 }
const pollsMax = 20
const sessionTimeoutSecondsMax = 60
/** The static RTP payload types of G.711 (RFC 3551). */
const payloadTypes = { pcmu: 0, pcma: 8 } as const
/** Janus's SIP stack reports this code if the trunk does not accept the password. */
const authenticationFailed = 904
/** The maximum bitrate that Janus requests from each publisher. */
const bitsPerSecond = 1_500_000
/** Maps SIP statuses to end reasons. Other failures are `failed`. */
const phoneEnds: Record<number, EndReason> = {
  200: 'completed',
  408: 'missed',
  480: 'missed',
  486: 'busy',
  487: 'missed',
  600: 'busy',
  603: 'declined'
}

/** The codes from 420 to 489 refuse one request, such as an invalid offer or an expired handle. */
const failure = (text: string, janusCode = 0) =>
  new RingsetError('MEDIA_FAILED', text, {
    janusCode,
    ...(janusCode >= 420 && janusCode < 490 && { blame: 'caller' })
  })
const allowing =
  (code: number) =>
  (error: RingsetError): undefined => {
    if (error.facts?.janusCode !== code) throw error
  }

/**
 * Janus 1.x, through its HTTP interface. Each link is a session whose id is derived from its name,
 * so any entry point can close it.
 */
export class Janus implements MediaServer {
  readonly #url: string
  readonly #secret: () => string
  readonly #http: HttpClient

  constructor(url: string, secret: () => string, http: HttpClient) {
    this.#url = url.replace(/\/+$/, '')
    this.#secret = secret
    this.#http = http
  }

  async check(): Promise<void> {
    const codeFor = (apisecret: string) =>
      this.#request('/1', { janus: 'keepalive', apisecret }).catch(error => {
        if (!error.facts.janusCode) throw error
        return error.facts.janusCode
      })
    if ((await codeFor('')) !== codes.unauthorized) throw failure('Janus has no `api_secret`')
    if ((await codeFor(this.#secret())) === codes.unauthorized)
      throw failure('Janus has a different `api_secret`')
  }

  async publish(link: MediaLink, feed: string, offer: string): Promise<OpenLink> {
    const handle = await this.#open(link, 'videoroom')
    const room = this.#idOf(link.room)
    // Allow twice as many publishers, because Janus may still count those that were replaced.
    const settings = {
      publishers: 2 * callLimits.members,
      bitrate: bitsPerSecond,
      is_private: true
    }
    await this.#message(link, handle, { request: 'create', room, ...settings }).catch(
      allowing(codes.roomExists)
    )
    const body = { request: 'joinandconfigure', ptype: 'publisher', room, id: this.#idOf(feed) }
    return {
      handle,
      sdp: (await this.#message(link, handle, body, jsep('offer', offer))).jsep?.sdp
    }
  }

  async ingest(link: MediaLink) {
    const key = randomBytes(30).toString('base64')
    const media = [
      { type: 'audio', mid: 'a', port: 0, pt: 111, codec: 'opus' },
      { type: 'video', mid: 'v', port: 0, pt: 96, codec: 'vp8' }
    ]
    const settings = { type: 'rtp', is_private: true, media, srtpsuite: 80, srtpcrypto: key }
    const { plugindata } = await this.#message(link, await this.#open(link, 'streaming'), {
      request: 'create',
      id: this.#idOf(link.room),
      ...settings
    })
    const [audio, video] = plugindata!.data.stream!.ports
    return { audioPort: audio!.port, videoPort: video!.port, key }
  }

  async subscribe(link: MediaLink, feed: string | undefined): Promise<OpenLink> {
    const handle = await this.#open(link, feed ? 'videoroom' : 'streaming')
    const room = this.#idOf(link.room)
    const body = feed
      ? {
          request: 'join',
          ptype: 'subscriber',
          room,
          autoupdate: false,
          streams: [{ feed: this.#idOf(feed) }]
        }
      : { request: 'watch', id: room }
    return { handle, sdp: (await this.#message(link, handle, body)).jsep?.sdp }
  }

  async accept(link: MediaLink, handle: number, answer: string): Promise<void> {
    await this.#message(link, handle, { request: 'start' }, jsep('answer', answer))
  }

  async dial(link: MediaLink, trunk: Trunk, number: string, offer: string): Promise<OpenLink> {
    const handle = await this.#open(link, 'sip')
    await this.#invite(link, handle, trunk, number, { jsep: jsep('offer', offer) })
    return { handle }
  }

  async checkMixer(): Promise<{ linkTimeoutMs: number }> {
    const { plugins = {}, 'session-timeout': seconds = 0 } = await this.#request('/info')
    for (const plugin of ['sip', 'audiobridge']) {
      if (!(`janus.plugin.${plugin}` in plugins))
        throw failure(`the Janus plugin \`${plugin}\` is not enabled`)
    }
    if (seconds === 0 || seconds > sessionTimeoutSecondsMax)
      throw failure(`\`session_timeout\` in Janus must be from 1 to ${sessionTimeoutSecondsMax}`)
    return { linkTimeoutMs: seconds * 1_000 }
  }

  /**
   * Dials a phone into the mixer. The two plugins exchange audio over a WebRTC connection from
   * Janus to itself.
   */
  async dialIntoMixer(
    link: MediaLink,
    trunk: Trunk,
    number: string,
    { codec, sessionSeconds }: DialOptions
  ): Promise<PhoneHandles> {
    const mixer = await this.#open(link, 'audiobridge')
    const room = this.#idOf(link.room)
    const settings = { is_private: true, sampling_rate: 8_000, audiolevel_ext: false }
    await this.#message(link, mixer, { request: 'create', room, ...settings }).catch(
      allowing(codes.mixerExists)
    )
    const join = { request: 'join', room, id: this.#idOf(link.name), codec, generate_offer: true }
    const { jsep: offer } = await this.#message(link, mixer, join)
    if (offer === undefined) throw failure('the Janus mixer did not send an offer')
    const phone = await this.#attach(link, 'sip')
    await this.#invite(link, phone, trunk, number, {
      jsep: { ...offer, sdp: withPayloadType(offer.sdp, payloadTypes[codec]) },
      ...(sessionSeconds && { headers: { 'Session-Expires': `${sessionSeconds};refresher=uas` } })
    })
    return { phone, mixer }
  }

  async mix(link: MediaLink, handle: number, sdp: string): Promise<void> {
    // Do not wait for the result, because that would consume the call's events.
    await this.#post(link, handle, { request: 'configure' }, { type: 'answer', sdp })
  }

  async areMixed(links: readonly MediaLink[]): Promise<boolean[] | undefined> {
    const body = { request: 'listparticipants', room: this.#idOf(links[0]!.room) }
    const answer = await this.#once('audiobridge', body).catch(allowing(codes.noMixer))
    if (answer === undefined) return undefined
    const { participants = [] } = answer.plugindata?.data ?? {}
    return links.map(({ name }) =>
      participants.some(({ id, setup }) => id === this.#idOf(name) && setup)
    )
  }

  async #invite(
    link: MediaLink,
    handle: number,
    { host, user, password }: Trunk,
    number: string,
    { jsep: offer, headers }: { jsep: object; headers?: object }
  ): Promise<void> {
    await this.#message(link, handle, {
      request: 'register',
      type: 'guest',
      username: `sip:${user}@${host}`,
      // Force all requests through the trunk. A redirect could otherwise reach any host, which
      // could ask for a digest of the password.
      outbound_proxy: `sip:${host}`
    })
    const body = {
      request: 'call',
      uri: `sip:${number}@${host}`,
      headers,
      ...(password && { authuser: user, secret: password })
    }
    await this.#post(link, handle, body, offer)
  }

  async redirect(link: MediaLink, handle: number, offer: string): Promise<void> {
    await this.#post(link, handle, { request: 'update' }, jsep('offer', offer))
  }

  async progress(link: MediaLink, handle: number): Promise<PhoneProgress> {
    // A poll blocks until there is an event, so trigger one by sending an unknown request.
    const mark = await this.#post(link, handle, { request: 'mark' }).catch(
      allowing(codes.noSession)
    )
    if (mark === undefined) return { end: 'lost' }
    const progress: PhoneProgress = {}
    for (const event of await this.#eventsUntil(link, mark.transaction)) {
      const { result, error_code } = event.plugindata?.data ?? {}
      if (event.jsep?.type === 'answer') progress.sdp = event.jsep.sdp
      if (result?.event === 'accepted') progress.isPickedUp = true
      if (result?.event === 'hangup' && !progress.end) Object.assign(progress, endOf(result.code))
      if (error_code && event.transaction?.startsWith('call ')) progress.end ??= 'failed'
    }
    return progress
  }

  async keep(link: MediaLink): Promise<void> {
    await this.#request(this.#pathOf(link), { janus: 'keepalive' })
  }

  async close(link: MediaLink): Promise<void> {
    await this.#request(this.#pathOf(link), { janus: 'destroy' }).catch(allowing(codes.noSession))
  }

  async closeRoom(name: string): Promise<void> {
    const id = this.#idOf(name)
    await this.#once('videoroom', { request: 'destroy', room: id }).catch(allowing(codes.noRoom))
    await this.#once('streaming', { request: 'destroy', id }).catch(allowing(codes.noMountpoint))
  }

  async closeMixer(name: string): Promise<void> {
    const body = { request: 'destroy', room: this.#idOf(name) }
    await this.#once('audiobridge', body).catch(allowing(codes.noMixer))
  }

  #idOf(name: string): number {
    return createHmac('sha256', this.#secret()).update(name).digest().readUIntBE(0, 6) + 2
  }

  #pathOf({ name }: MediaLink): string {
    return `/${this.#idOf(name)}`
  }

  /** Opens a link and returns its plugin handle. */
  async #open(link: MediaLink, plugin: Plugin): Promise<number> {
    await this.close(link)
    await this.#request('', { janus: 'create', id: this.#idOf(link.name) })
    return await this.#attach(link, plugin)
  }

  async #attach(link: MediaLink, plugin: Plugin): Promise<number> {
    return (
      await this.#request(this.#pathOf(link), { janus: 'attach', plugin: `janus.plugin.${plugin}` })
    ).data!.id
  }

  async #once(plugin: Plugin, body: Body): Promise<Answer> {
    const link = { name: randomUUID(), room: '' }
    return await this.#message(link, await this.#open(link, plugin), body).finally(() =>
      this.close(link)
    )
  }

  /** A plugin's response, which may arrive as an event. */
  async #message(
    link: MediaLink,
    handle: number,
    body: Body,
    description?: object
  ): Promise<Answer> {
    const first = await this.#post(link, handle, body, description)
    const events =
      first.janus === 'ack' ? await this.#eventsUntil(link, first.transaction) : [first]
    const answer = events.find(({ transaction }) => transaction === first.transaction)!
    const code = answer.plugindata?.data.error_code
    if (code) throw failure(`Janus rejected \`${body.request}\` with code ${code}`, code)
    return answer
  }

  #post(link: MediaLink, handle: number, body: Body, description?: object): Promise<Answer> {
    const transaction = `${body.request} ${randomUUID()}`
    return this.#request(`${this.#pathOf(link)}/${handle}`, {
      janus: 'message',
      transaction,
      body,
      jsep: description
    })
  }

  async #eventsUntil(link: MediaLink, last: string | undefined): Promise<Answer[]> {
    const events: Answer[] = []
    const query = new URLSearchParams({ maxev: '20', apisecret: this.#secret() })
    for (let polls = 0; polls < pollsMax; polls++) {
      events.push(...[await this.#request(`${this.#pathOf(link)}?${query}`)].flat())
      if (events.some(({ transaction }) => transaction === last)) return events
    }
    throw failure('Janus did not respond')
  }

  /** Error messages are shown to users, so server addresses appear only in an error's cause. */
  async #request(path: string, fields?: object): Promise<Answer> {
    const body =
      fields &&
      Buffer.from(
        JSON.stringify({ transaction: randomUUID(), apisecret: this.#secret(), ...fields })
      )
    let answer: Answer
    try {
      const response = await this.#http.request(this.#url + path, {
        ...requestLimits,
        ...(body && { method: 'POST', body })
      })
      answer = JSON.parse(response.body.toString())
    } catch (cause) {
      throw new RingsetError('MEDIA_FAILED', 'Janus is not responding', {}, cause)
    }
    if (answer.error) throw failure(`Janus returned code ${answer.error.code}`, answer.error.code)
    return answer
  }
}

function endOf(code = 0): PhoneProgress {
  const sipStatus = code === authenticationFailed ? 407 : code
  const isRefusal = sipStatus >= 300 && sipStatus < 700
  return { end: phoneEnds[code] ?? 'failed', ...(isRefusal && { sipStatus }) }
}

/**
 * Renumbers the only codec of the mixer's offer. Janus 1.1 offers G.711 under a dynamic payload
 * type, but its mixer sends only the static type, and drops packets with any other type.
 */
function withPayloadType(sdp: string, type: number): string {
  return sdp.replace(
    /^(m=audio \S+ \S+ |a=(?:rtpmap|fmtp|rtcp-fb):)\d+/gm,
    (_, start) => start + type
  )
}

/**
 * Strips ICE candidates, with which a user could make Janus send packets to private addresses.
 * Janus learns the address of a device from its first packet.
 */
function jsep(type: 'offer' | 'answer', sdp: string): object {
  const lines = sdp.split(/[\r\n]+/).filter(line => line !== '' && !/candidate/i.test(line))
  // Limit the number of tracks, because every subscriber would have to decode all of them.
  if (lines.filter(line => /^\s*m=/.test(line)).length > 2)
    throw new RingsetError('BAD_REQUEST', 'a session description can have at most two tracks')
  return { type, sdp: `${lines.join('\r\n')}\r\n` }
}
