/* The connections of one caller to all ports. Each byte that arrives is examined for markers. */

import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2'
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { setTimeout as pause } from 'node:timers/promises'
import { type DescMethod, fromJson, type JsonValue, toBinary } from '@bufbuild/protobuf'
import { errorCodeOf } from '@ringset/base'
import {
  encodePollingRequest,
  pollingContentType,
  pollingOperations,
  secretBytes
} from '@ringset/net/portable'
import { grpcPathOf } from '@ringset/net/rpc'
import { type KindName, packet } from '@ringset/protocol/packets'
import { pathOf } from '@ringset/services/api'
import { unansweredKinds } from '../access-probes.ts'
import { RawMqtt } from '../mqtt.ts'
import { packetSamples } from '../packet-samples.ts'
import { frameOf, RawPeer } from '../raw-peer.ts'
import { exchange } from './http-exchange.ts'
import type { Operation } from './operations.ts'
import { ownSession, syncIncludes } from './requests.ts'
import { type Caller, friend, victim, type World } from './world.ts'

/** The ports that serve each family of operations. */
export const portsOf = {
  api: ['http', 'grpc'],
  packet: ['tcp', 'ws', 'polling'],
  route: ['entry']
} as const
export type Port = (typeof portsOf)[keyof typeof portsOf][number]

/** `ok`, the error code, or `closed`. */
type Outcome = string
type Request = Record<string, unknown>

/** A request with one of these outcomes has not reached the access check, and is retried. */
const busy = /^(RATE_LIMITED|OVERLOADED|SET_OVERLOADED|ROOM_BUSY)$/
const attemptsMax = 40
const retryMs = 250
const answerTimeoutMs = 30_000

let lastNumber = Date.now()

export class Device {
  /** The types of the events that `listen` has received from `Sync`. */
  readonly eventTypes = new Set<string>()
  readonly #world: World
  readonly #caller: Caller
  readonly #links = new Map<Port, GatewayLink>()
  readonly #aborter = new AbortController()
  readonly #followed = new Set<string>()
  #grpcSession: ClientHttp2Session | undefined
  #onlineBySync: readonly string[] = []
  #mqtt: RawMqtt | undefined

  constructor(world: World, caller: Caller) {
    this.#world = world
    this.#caller = caller
  }

  /** Opens an event stream, a loop of `Sync`, and MQTT with each kind of subscription. */
  async listen(): Promise<void> {
    const { uid, secret } = this.#caller
    const { ports, places, room } = this.#world
    const url = `http://127.0.0.1:${ports.api}/v1/events?device=stream`
    const { body } = await fetch(url, { headers: this.#headers(), signal: this.#aborter.signal })
    void (async () => {
      for await (const chunk of body!) this.#examine('the event stream', Buffer.from(chunk))
    })().catch(() => {})
    void this.#poll().catch(() => {})
    const login = { username: uid, password: Buffer.from(secret) }
    this.#mqtt = new RawMqtt((await this.#world.gatewayOf(uid)).mqttPort, login)
    this.#mqtt.socket.on('data', (chunk: Buffer) => this.#examine('MQTT', chunk))
    const named = places.map(({ name }) => `inbox/groups/${name}/#`)
    for (const topic of [
      '#',
      'inbox/#',
      'rooms/+/messages',
      `rooms/${room.name}/messages`,
      ...named
    ]) {
      for (const filter of [topic, `json/${topic}`])
        await this.#overMqtt(mqtt => mqtt.subscribe(filter))
    }
  }

  /** Watches the victim and joins the room, on a connection that then sends nothing. */
  async subscribe(): Promise<void> {
    const link = await this.#link('tcp')
    await link.ask('WATCH', { uids: [victim] })
    await link.ask('ROOM_JOIN', {
      ...packetSamples.ROOM_JOIN,
      room: this.#world.room.name,
      after: 0
    })
  }

  /** Watches a member of a group, and asks for the group's receipts. */
  async watchMember(uid: string, session: string): Promise<void> {
    const link = await this.#link('tcp')
    await link.ask('WATCH', { uids: [uid], groups: [session] })
    const msgid = Number.MAX_SAFE_INTEGER
    await link.ask('READ_BY', { uid: this.#caller.uid, session, msgid, withCursors: true })
  }

  /** What the TCP connection has been told of other members. */
  get fellows(): { online: readonly string[]; readers: readonly string[] } {
    const { online = [], readers = [] } = this.#links.get('tcp') ?? {}
    return { online, readers }
  }

  /** The ports at which the victim is shown as online, after `subscribe` and `listen`. */
  get portsWithPresence(): string[] {
    const lists = { tcp: this.#links.get('tcp')?.online, sync: this.#onlineBySync }
    return Object.entries(lists).flatMap(([port, uids]) => (uids?.includes(victim) ? port : []))
  }

  /** Asks for all events, watches the victim, and claims to show the places. */
  async #poll(): Promise<void> {
    const { ports, groups } = this.#world
    const shown = groups.slice(0, 32).map(({ session }) => session)
    const watched = {
      watch: [victim, friend],
      watchGroups: groups.slice(0, 32).map(({ name }) => name)
    }
    const wishes = { include: syncIncludes, ...watched, passive: true, shown }
    for (let since: string | undefined; ;) {
      const answer = await fetch(`http://127.0.0.1:${ports.api}/v1/sync`, {
        method: 'POST',
        headers: this.#headers(),
        body: JSON.stringify({ device: 'states', since, ...wishes }),
        signal: this.#aborter.signal
      })
      const text = await answer.text()
      this.#examine('the states of Sync', Buffer.from(text))
      const { events = [], next = since, retry } = JSON.parse(text)
      if (!answer.ok && !retry) break
      for (const { type, uids = [] } of events) {
        this.eventTypes.add(type)
        if (type === 'presence') this.#onlineBySync = uids
      }
      since = next
      // The pause lets one response carry many events.
      await pause(retryMs)
    }
    this.#onlineBySync = []
  }

  /** Publishes to each topic of the place. */
  async publish(topic: string, text: string): Promise<void> {
    const flags = { cmd: 'publish', qos: 1, dup: false, retain: false } as const
    await this.#overMqtt(mqtt => {
      mqtt.send({ ...flags, topic, payload: text, messageId: (++lastNumber % 65_535) + 1 })
      return mqtt.next('puback')
    })
  }

  async #overMqtt(ask: (mqtt: RawMqtt) => Promise<unknown>): Promise<void> {
    const mqtt = this.#mqtt
    if (mqtt?.socket.destroyed === false)
      await Promise.race([ask(mqtt).catch(() => {}), mqtt.closed])
  }

  /** Rejects if the cluster stays too busy to decide on the request. */
  async call(port: Port, operation: Operation, request: Request): Promise<Outcome> {
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const outcome = await this.#attempt(port, operation, request)
      if (!busy.test(outcome)) return outcome
      await pause(retryMs)
    }
    throw new Error(`${operation.name} of ${this.#caller.name} is always limited`)
  }

  close(): void {
    this.#aborter.abort()
    this.#grpcSession?.destroy()
    this.#mqtt?.socket.destroy()
    for (const { peer } of this.#links.values()) peer.socket.destroy()
  }

  async #attempt(port: Port, operation: Operation, request: Request): Promise<Outcome> {
    const source = `${port} ${operation.name}`
    if (operation.family === 'packet') {
      return await (await this.#link(port)).ask(operation.kind, request)
    }
    if (operation.family === 'api') {
      if (port === 'grpc') return await this.#grpc(source, operation.method, request)
      const url = `http://127.0.0.1:${this.#world.ports.api}${pathOf(operation.method)}`
      return await this.#http(source, 'POST', url, request)
    }
    const { verb, path, inQuery } = operation
    const rest = { ...request }
    const take = (name: string): string => {
      delete rest[name]
      return encodeURIComponent(`${request[name]}`)
    }
    const given = inQuery.filter(name => request[name] !== undefined)
    const query = given.map(name => `${name}=${take(name)}`).join('&')
    const url = `${this.#world.entry}${path.replace(/{(\w+)}/g, (_, name) => take(name))}?${query}`
    return await this.#http(source, verb, url, ['GET', 'DELETE'].includes(verb) ? undefined : rest)
  }

  #headers(): Record<string, string> {
    const { secret } = this.#caller
    return {
      'idempotency-key': `${++lastNumber}`,
      ...(secret && { authorization: `Bearer ${secret}` })
    }
  }

  async #http(source: string, method: string, url: string, request?: Request): Promise<Outcome> {
    const type = request && { 'content-type': 'application/json' }
    const headers = { ...this.#headers(), ...type, 'x-ringset-console': '1' }
    const answer = await exchange(url, { method, headers }, request && JSON.stringify(request))
    const { bytes } = answer
    this.#examine(source, Buffer.concat([Buffer.from(`${answer.headers} `), bytes]))
    if (!answer.ok) return /"code":"(\w+)"/.exec(`${bytes}`)?.[1] ?? `status ${answer.status}`
    await this.#follow(source, `${bytes}`)
    return 'ok'
  }

  /** Downloads the files that a response names: by their address, or as the caller's own copies. */
  async #follow(source: string, answer: string): Promise<void> {
    const { entry } = this.#world
    const addresses = answer.match(/\/v1\/files\/\w{32}\/content\?[\w%&=.~+*'()!-]+/g) ?? []
    const [, copy] = /^{"id":"(\w{32})"/.exec(answer) ?? []
    const own = copy ? [`/v1/files/${copy}?session=${ownSession(this.#caller)}`] : []
    for (const path of [...addresses, ...own]) {
      if (this.#followed.has(path)) continue
      this.#followed.add(path)
      await this.#http(`the download after ${source}`, 'GET', entry + path)
    }
  }

  async #grpc(source: string, method: DescMethod, request: Request): Promise<Outcome> {
    if (this.#grpcSession?.closed !== false || this.#grpcSession.destroyed) {
      this.#grpcSession = connectHttp2(`http://127.0.0.1:${this.#world.ports.grpc}`)
      // The server ends the sessions of callers without a key.
      this.#grpcSession.on('error', () => {})
    }
    const json = JSON.parse(JSON.stringify(request)) as JsonValue
    const message = toBinary(method.input, fromJson(method.input, json))
    const head = Buffer.alloc(5)
    head.writeUInt32BE(message.length, 1)
    const stream = this.#grpcSession.request({
      ':method': 'POST',
      ':path': grpcPathOf(method),
      'content-type': 'application/grpc',
      ...this.#headers()
    })
    const fields: Record<string, unknown> = {}
    for (const event of ['response', 'trailers'])
      stream.on(event, got => Object.assign(fields, got))
    const chunks: Buffer[] = []
    stream.on('data', chunk => chunks.push(chunk)).on('error', () => {})
    await new Promise(resolve => stream.on('close', resolve).end(Buffer.concat([head, message])))
    const bytes = Buffer.concat([...chunks, Buffer.from(` ${JSON.stringify(fields)}`)])
    this.#examine(source, bytes)
    if (fields['grpc-status'] !== '0') return `${fields['ringset-code'] ?? 'closed'}`
    await this.#follow(source, `${bytes}`)
    return 'ok'
  }

  async #link(port: Port): Promise<GatewayLink> {
    const known = this.#links.get(port)
    if (known?.peer.closed === false) return known
    const { uid, secret } = this.#caller
    const { tcpPort, wsPort } = await this.#world.gatewayOf(uid || 'anonymous')
    const peer =
      port === 'ws'
        ? new RawPeer(wsPort, 'ws')
        : new RawPeer(port === 'tcp' ? tcpPort : await pollingSocket(wsPort))
    const link = new GatewayLink(peer, (kind, bytes) => this.#examine(`${port} ${kind}`, bytes))
    this.#links.set(port, link)
    // A bot has a token in `sync`, so the gateway must confine it too.
    const token = this.#caller.relation === 'bot' ? this.#world.token(uid) : secret
    const device = { deviceId: port, class: 'bot', sdkVersion: '', connSeq: ++lastNumber }
    await link.ask('CONNECT', { ...device, token })
    return link
  }

  #examine(source: string, bytes: Buffer): void {
    this.#world.markers.examine(this.#caller, source, bytes)
  }
}

/** Matches answers to requests, and passes on each frame that arrives. */
class GatewayLink {
  readonly peer: RawPeer
  /** The last presence list, while the connection is open. */
  online: readonly string[] = []
  /** The users whose group receipts have arrived. */
  readonly readers: string[] = []
  /** Keyed by sequence. */
  readonly #waiting = new Map<number, (outcome: Outcome) => void>()

  constructor(peer: RawPeer, examine: (kind: KindName, bytes: Buffer) => void) {
    this.peer = peer
    peer.onFrame = ({ packet: received }) => {
      examine(received.kind, frameOf(received))
      const { kind, payload, sequence } = received
      if (kind === 'PRESENCE') this.online = payload.online
      if (kind === 'NOTICE') this.readers.push(...(payload.receipts ?? []).map(({ uid }) => uid))
      if (kind === 'CONNECTED') this.#answerAll('ok')
      else this.#waiting.get(sequence)?.(kind === 'ERROR' ? errorCodeOf(payload.code) : 'ok')
    }
    peer.socket.on('close', () => {
      this.online = []
      this.#answerAll('closed')
    })
  }

  /** Rejects for a new kind without a response, until `unansweredKinds` lists it. */
  async ask(kind: KindName, payload: Request): Promise<Outcome> {
    if (this.peer.closed) return 'closed'
    const header = { bootId: 7, sequence: ++lastNumber }
    this.peer.write(frameOf(packet(kind, payload as never, header)))
    if (unansweredKinds.includes(kind)) this.peer.write(frameOf(packet('LINK_PING', {}, header)))
    let timer: NodeJS.Timeout | undefined
    return await new Promise<Outcome>((resolve, reject) => {
      this.#waiting.set(header.sequence, resolve)
      timer = setTimeout(() => reject(new Error(`${kind} has no answer`)), answerTimeoutMs)
    }).finally(() => {
      clearTimeout(timer)
      this.#waiting.delete(header.sequence)
    })
  }

  #answerAll(outcome: Outcome): void {
    for (const resolve of this.#waiting.values()) resolve(outcome)
  }
}

/** The bytes of a long-polling connection, as a stream. */
async function pollingSocket(port: number): Promise<Socket> {
  const aborter = new AbortController()
  const post = async (operation: number, secret: Buffer, offset: number, data: Buffer[] = []) => {
    const headers = { 'content-type': pollingContentType }
    const options = { method: 'POST', headers, signal: aborter.signal }
    const body = encodePollingRequest({ operation, secret, offset }, data)
    const answer = await exchange(`http://127.0.0.1:${port}/`, options, body)
    if (!answer.ok) throw new Error(`status ${answer.status}`)
    return answer.bytes
  }
  const opened = await post(pollingOperations.open, Buffer.alloc(secretBytes), 0)
  const secret = opened.subarray(0, secretBytes)
  let sentBytes = 0
  const stream = new Duplex({
    read() {},
    write(chunk: Buffer, _, done) {
      const sent = post(pollingOperations.send, secret, sentBytes, [chunk])
      sentBytes += chunk.length
      sent.then(() => done(), done)
    }
  }).on('close', () => aborter.abort())
  const receive = async (): Promise<never> => {
    for (let receivedBytes = 0; ;) {
      const chunk = await post(pollingOperations.receive, secret, receivedBytes)
      receivedBytes += chunk.length
      stream.push(chunk)
    }
  }
  receive().catch(() => stream.destroy())
  return stream as Socket
}
