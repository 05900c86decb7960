import { type ClientScheme, noMetrics, silentLog } from '@ringset/base'
import { ClientListener } from '@ringset/net/server'
import { type ClientEvents, p2pSession } from '@ringset/protocol'
import { answer, type Message, type Packet, packet } from '@ringset/protocol/packets'
import { pongWith, position } from './heartbeats.ts'

const session = p2pSession('ann', 'bob')

/** A gateway with one timeline and without a cluster, on a real port. */
export class FakeGateway implements ClientEvents {
  readonly listener = new ClientListener({
    clusterTag: () => 7,
    log: silentLog,
    metrics: noMetrics,
    clock: { nowMs: () => performance.now(), wallMs: () => Date.now() }
  })
  readonly timeline: Message[] = []
  readonly online = new Set<number>()
  readonly connects: Packet<'CONNECT'>['payload'][] = []
  readonly signals: Packet<'SIGNAL'>['payload'][] = []
  /** The last WATCH. */
  watched: readonly string[] = []
  /** Contacts that are online. */
  contacts: readonly string[] = []
  visibility = { visible: true, changes: 3 }
  byes = 0
  clusterId = 7
  restoredEra = 0
  address = ''
  /** ACKs and pushes are dropped while set. */
  mute = false
  /** SENDs are dropped while set. */
  losesSends = false
  /** Number of PINGs that get no response. */
  silentPings = 0
  /** For a device that starts at the newest messages, and as the last PING has stated it. */
  startMs: number | undefined
  reportedStartMs: number | undefined
  readonly #frozen = new Set<number>()

  async listen(scheme: ClientScheme = 'tcp'): Promise<void> {
    const at = { scheme, host: '127.0.0.1', port: 0 }
    const { host, port } = await this.listener.listen(at, this)
    this.address = `${scheme}://${host}:${port}`
  }

  /** Existing connections stay open, but stop carrying data. */
  freeze(): void {
    for (const connId of this.online) this.#frozen.add(connId)
    this.online.clear()
  }

  onClientOpen(): void {}

  onClientClosed(connId: number): void {
    this.online.delete(connId)
  }

  onClientPacket(connId: number, received: Packet): void {
    if (this.#frozen.has(connId) || (this.losesSends && received.kind === 'SEND')) return
    const reply = (sent: Packet): boolean => this.listener.send(connId, sent)
    if (received.kind === 'CONNECT') {
      this.connects.push(received.payload)
      if (received.payload.token !== 'good') {
        this.listener.close(connId, 'BAD_TOKEN')
        return
      }
      this.online.add(connId)
      this.listener.authenticated(connId, received.payload.deviceId)
      const bounds = { heartbeatMinMs: 1_000, heartbeatMaxMs: 60_000, reconnectMs: 2_000 }
      const welcome = {
        bootId: 1,
        connId,
        serverTimeMs: 1,
        bodyLimitBytes: 100,
        clusterId: this.clusterId,
        restoredEra: this.restoredEra,
        position,
        ...bounds
      }
      reply(packet('CONNECTED', welcome))
    } else if (received.kind === 'SEND') this.#append(connId, received)
    else if (received.kind === 'PING') {
      const cursor = received.payload.cursors[0]?.msgid ?? 0
      const page = this.#page(cursor + 1, 100)
      const start = { ...page, first: page.latest + 1, messages: [] }
      const skips = received.payload.fromNewest && cursor === 0
      if (this.silentPings-- > 0) return
      reply(packet('PUSH', { pages: [skips ? start : page] }))
      this.reportedStartMs = received.payload.startMs
      const startMs = skips ? this.startMs : undefined
      reply(answer(received, 'PONG', { ...pongWith(), startMs }))
    } else if (received.kind === 'HISTORY') {
      const { from, limit } = received.payload
      reply(answer(received, 'HISTORY_OK', { ...this.#page(from, limit), stale: false }))
    } else if (received.kind === 'READ') {
      const { session, msgid: readTo } = received.payload
      const state = {
        session,
        latest: readTo,
        unread: 0,
        readTo,
        peerReadTo: 0,
        peerDeliveredTo: 0
      }
      reply(answer(received, 'READ_OK', state))
    } else if (received.kind === 'WATCH') {
      this.watched = received.payload.uids
      reply(answer(received, 'WATCH_OK', this.visibility))
      this.tellPresence()
    } else if (received.kind === 'VISIBILITY') {
      const { visible, changes } = received.payload
      if (changes === this.visibility.changes) this.visibility = { visible, changes: changes + 1 }
      reply(answer(received, 'VISIBILITY_OK', this.visibility))
    } else if (received.kind === 'SIGNAL') this.signals.push(received.payload)
    else if (received.kind === 'BYE') this.byes++
  }

  #append(connId: number, { payload, ...header }: Packet<'SEND'>): void {
    const { clientMsgId, type, body } = payload
    let known = this.timeline.find(one => one.clientMsgId === clientMsgId)
    const duplicate = known !== undefined
    if (!known) {
      const msgid = (this.timeline.at(-1)?.msgid ?? 0) + 1
      known = { msgid, from: 'ann', deviceId: 'd', clientMsgId, type, atMs: 7, body }
      this.timeline.push(known)
    }
    if (this.mute) return
    const { msgid, atMs } = known
    const ack = { clientMsgId, session: payload.session, msgid, duplicate, atMs }
    this.listener.send(connId, answer(header, 'ACK', ack))
    const push = packet('PUSH', { pages: [this.#page(msgid, 1)] })
    for (const one of this.online) this.listener.send(one, push)
  }

  /** Adds a message of another user. */
  say(from: string, text: string): void {
    const msgid = (this.timeline.at(-1)?.msgid ?? 0) + 1
    const body = Buffer.from(text)
    this.timeline.push({ msgid, from, deviceId: 'o', clientMsgId: 0, type: 0, atMs: 7, body })
    const push = packet('PUSH', { pages: [this.#page(msgid, 1)] })
    for (const one of this.online) this.listener.send(one, push)
  }

  /** Names the watched users that are online. */
  tellPresence(contacts = this.contacts): void {
    this.contacts = contacts
    const online = contacts.filter(uid => this.watched.includes(uid))
    for (const one of this.online) this.listener.send(one, packet('PRESENCE', { online }))
  }

  /** Another user sends a signal. */
  signal(from: string, name: string): void {
    const notice = packet('NOTICE', { reads: [], signals: [{ session, from, name }] })
    for (const one of this.online) this.listener.send(one, notice)
  }

  #page(from: number, limit: number) {
    const latest = this.timeline.at(-1)?.msgid ?? 0
    const messages = this.timeline.filter(({ msgid }) => msgid >= from).slice(0, limit)
    return { session, first: 1, latest, messages }
  }

  cutAll(): void {
    for (const connId of [...this.online]) this.listener.close(connId)
  }
}
