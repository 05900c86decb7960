import { once } from 'node:events'
import { Agent, request as httpRequest } from 'node:http'
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2'
import { connect, type Socket } from 'node:net'
import { fromJson, type JsonValue, toBinary } from '@bufbuild/protobuf'
import { errorCodeOf } from '@ringset/base'
import { nodeFeatures } from '@ringset/features/node'
import { ServerApi } from '@ringset/net/proto/api'
import { grpcPathOf } from '@ringset/net/rpc'
import { encodeBody } from '@ringset/protocol/content'
import {
  blankChange,
  decodeFrame,
  FrameReader,
  type KindName,
  kinds,
  messageKinds,
  type Packet,
  packet,
  plainHeader
} from '@ringset/protocol/packets'
import { withBase64 } from '@ringset/protocol/server'
import { loadMethods, pathOf } from '@ringset/services/api'
import { generate, type Packet as MqttPacket, parser } from 'mqtt-packet'
import { kindsOfUsers, unansweredKinds } from '../access-probes.ts'
import { packetSamples } from '../packet-samples.ts'
import { frameOf } from '../raw-peer.ts'
import { controlFrameProbes } from './control-frames.ts'
import { attacker, attackerBot, type Target, targetMsgid, wideFields } from './hostile-state.ts'
import { type Input, inputsOf } from './inputs.ts'
import {
  type JsonSchema,
  type Shape,
  shapeOfMessage,
  shapeOfPacket,
  shapeOfSchema
} from './shapes.ts'

const implemented = await loadMethods(nodeFeatures)

/** `key`: the server API by HTTP, with an API key. `anonymous`: a gateway before the sign-in. */
export type Port =
  'http' | 'grpc' | 'entry' | 'gateway' | 'mqtt' | 'key' | 'websocket' | 'anonymous'

export interface Answer {
  /** `ok`, or the error code. */
  readonly outcome: string
  readonly sentBytes: number
  readonly answerBytes: number
  readonly retryAfterMs: number
}

/** One hostile request of the attacker, which can be sent any number of times. */
export interface Probe {
  /** The port, the operation and the input. */
  readonly name: string
  readonly port: Port
  readonly operation: string
  send(): Promise<Answer>
}

const host = '127.0.0.1'
let lastNumber = Date.now()

/** A large request is encoded once, so that the attacker leaves the CPU to the node. */
function encoder(input: Input, encode: (value: unknown, n: number) => Buffer): () => Buffer {
  let kept: Buffer | undefined
  return () => {
    const bytes = kept ?? encode(input.make(++lastNumber), lastNumber)
    if (bytes.length > 200_000) kept = bytes
    return bytes
  }
}

const jsonBytes = (value: unknown): Buffer => Buffer.from(JSON.stringify(withBase64(value)))

/** Bodies that no declaration describes. */
function rawBodies(sizeBytes: number): [string, Buffer][] {
  const list = (item: string) => `{"a":[${item.repeat(sizeBytes / item.length - 4)}0]}`
  const bodies = {
    'empty objects': list('{},'),
    levels: '['.repeat(sizeBytes - 8),
    escapes: `{"a":"${'\\"'.repeat(sizeBytes / 2 - 8)}"}`
  }
  return Object.entries(bodies).map(([name, body]) => [name, Buffer.from(body)])
}

/** The attacker's connections to all ports, and the probes derived from the declarations. */
export class Attack {
  readonly #target: Target
  readonly #agent = new Agent({ keepAlive: true })
  #session: ClientHttp2Session | undefined
  readonly #links = new Map<Port, Link>()

  constructor(target: Target) {
    this.#target = target
  }

  async probes(): Promise<Probe[]> {
    return [
      ...this.#ofApi(),
      ...(await this.#ofEntry()),
      ...this.#ofGateway(),
      ...this.#ofMqtt(),
      ...controlFrameProbes(this.#target),
      ...this.#ofKey()
    ]
  }

  /** Later probes connect again. */
  disconnect(): void {
    this.#agent.destroy()
    this.#session?.destroy()
    for (const link of this.#links.values()) link.socket.destroy()
  }

  *#ofApi(): Generator<Probe> {
    const { ports, token, botKey } = this.#target
    for (const method of ServerApi.methods) {
      const principal = implemented
        .find(method)
        ?.callers.find(one => one === 'user' || one === 'bot')
      if (principal === undefined) continue
      const secret = principal === 'user' ? token : botKey
      const operation = pathOf(method).slice('/v1/'.length)
      const post = (body: Buffer) => this.#http(ports.api, 'POST', pathOf(method), secret, body)
      const binary = (value: unknown) =>
        Buffer.from(toBinary(method.input, fromJson(method.input, withBase64(value) as JsonValue)))
      for (const input of inputsOf(
        shapeOfMessage(method.input),
        principal === 'user' ? attacker : attackerBot
      )) {
        const json = encoder(input, jsonBytes)
        yield probeOf('http', operation, input.name, () => post(json()))
        // Both ports treat a text alike.
        if (/bytes (escaped|marks|scripts|tokens)/.test(input.name)) continue
        const message = encoder(input, binary)
        yield probeOf('grpc', operation, input.name, () =>
          this.#grpc(grpcPathOf(method), secret, message())
        )
      }
      for (const [name, body] of method === ServerApi.method.sendMessage
        ? rawBodies(1024 * 1024)
        : []) {
        yield probeOf('http', operation, name, () => post(body))
      }
    }
  }

  /** A key can call more methods than a user, with larger requests. */
  *#ofKey(): Generator<Probe> {
    const { ports, key } = this.#target
    for (const method of ServerApi.methods) {
      for (const input of inputsOf(shapeOfMessage(method.input), attacker)) {
        // Users and keys share the code that reads a text.
        if (/bytes (escaped|marks|scripts|tokens)/.test(input.name)) continue
        const json = encoder(input, jsonBytes)
        yield probeOf('key', pathOf(method).slice('/v1/'.length), input.name, () =>
          this.#http(ports.api, 'POST', pathOf(method), key, json())
        )
      }
    }
  }

  async #ofEntry(): Promise<Probe[]> {
    interface Route {
      readonly security?: readonly object[]
      readonly requestBody?: { content: Record<string, { schema: JsonSchema }> }
    }
    const { ports, token } = this.#target
    const described = await fetch(`http://${host}:${ports.entry}/v1/openapi.json`)
    const { paths } = (await described.json()) as { paths: Record<string, Record<string, Route>> }
    const probes: Probe[] = []
    for (const [template, routes] of Object.entries(paths)) {
      for (const [lower, { security, requestBody }] of Object.entries(routes)) {
        if (!security?.length) continue
        const method = lower.toUpperCase()
        const operation = `${method} ${template}`
        const send = (body?: Buffer) =>
          this.#http(ports.entry, method, template.replaceAll(/{\w+}/g, '1'), token, body)
        const schema = requestBody?.content['application/json']?.schema
        if (schema === undefined) probes.push(probeOf('entry', operation, 'plain', () => send()))
        for (const input of schema ? inputsOf(shapeOfSchema(schema), attacker) : []) {
          const json = encoder(input, jsonBytes)
          probes.push(probeOf('entry', operation, input.name, () => send(json())))
        }
        for (const [name, body] of template === '/v1/get-profiles' ? rawBodies(32 * 1024) : []) {
          probes.push(probeOf('entry', operation, name, () => send(body)))
        }
      }
    }
    return probes
  }

  *#ofGateway(): Generator<Probe> {
    for (const kind of kindsOfUsers()) {
      for (const [variant, sample] of samplesOf(kind)) {
        for (const input of inputsOf(shapeOfPacket(kind, sample), attacker)) {
          const frame = encoder(input, payload =>
            frameOf(packet(kind, payload as never, { bootId: 7 }))
          )
          yield probeOf('gateway', `${kind}${variant}`, input.name, () =>
            this.#packet(kind, frame())
          )
        }
      }
    }
  }

  *#ofMqtt(): Generator<Probe> {
    const text: Shape = { type: 'text', max: 65_000 }
    const fields = {
      text,
      mentions: { type: 'list', max: 100, item: text },
      fields: { type: 'json' }
    } as const
    const properties = { contentType: 'application/vnd.ringset.content+json' }
    const flags = {
      cmd: 'publish',
      qos: 1,
      dup: false,
      retain: false,
      topic: 'groups/crowd/messages'
    } as const
    const publish = (name: string, payload: () => Buffer, more = {}) =>
      probeOf('mqtt', 'PUBLISH', name, () =>
        this.#mqtt({ ...flags, payload: payload(), properties: { ...properties, ...more } })
      )
    for (const input of inputsOf({ type: 'object', fields, required: ['text'] }, attacker)) {
      const json = encoder(input, jsonBytes)
      if (json().length <= 65_536) yield publish(input.name, json)
    }
    for (const [name, body] of rawBodies(65_000)) yield publish(name, () => body)
    const userProperties = { a: Array(3_000).fill('') }
    yield publish('3000 properties', () => jsonBytes({ text: 'a' }), { userProperties })
    for (const topic of ['inbox/groups/N/messages', 'rooms/N/messages', 'N']) {
      const filters = Array.from({ length: 64 }, (_, n) => topic.replace('N', `${n}`))
      const subscriptions = filters.map(topic => ({ topic, qos: 0 as const }))
      yield probeOf('mqtt', 'SUBSCRIBE', topic, () =>
        this.#mqtt({ cmd: 'subscribe', subscriptions })
      )
      yield probeOf('mqtt', 'UNSUBSCRIBE', topic, () =>
        this.#mqtt({ cmd: 'unsubscribe', unsubscriptions: filters })
      )
    }
  }

  #http(
    port: number,
    method: string,
    path: string,
    secret: string,
    body?: Buffer
  ): Promise<Answer> {
    const headers = {
      authorization: `Bearer ${secret}`,
      'idempotency-key': `${++lastNumber}`,
      ...(body && { 'content-type': 'application/json', 'content-length': body.length })
    }
    return new Promise(resolve => {
      const result = {
        outcome: 'closed',
        sentBytes: body?.length ?? 0,
        answerBytes: 0,
        retryAfterMs: 0
      }
      const sent = httpRequest(
        { host, port, method, path, headers, agent: this.#agent },
        response => {
          result.outcome = 'ok'
          result.retryAfterMs = 1_000 * Number(response.headers['retry-after'] ?? 0)
          response.on('data', (chunk: Buffer) => {
            result.answerBytes += chunk.length
            if (response.statusCode! >= 400)
              result.outcome = /"code":"(\w+)"/.exec(`${chunk}`)?.[1] ?? result.outcome
          })
          response.on('close', () => resolve(result))
        }
      )
      sent.on('error', () => resolve(result)).end(body)
    })
  }

  #grpc(path: string, secret: string, message: Buffer): Promise<Answer> {
    if (this.#session?.destroyed !== false || this.#session.closed) {
      this.#session = connectHttp2(`http://${host}:${this.#target.ports.grpc}`).on(
        'error',
        () => {}
      )
    }
    const stream = this.#session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      authorization: `Bearer ${secret}`,
      'idempotency-key': `${++lastNumber}`
    })
    const result = { outcome: 'closed', sentBytes: message.length, answerBytes: 0, retryAfterMs: 0 }
    const onStatus = (headers: Record<string, unknown>): void => {
      const status = headers['grpc-status']
      if (status === undefined) return
      result.outcome = status === '0' ? 'ok' : `${headers['ringset-code'] ?? `status ${status}`}`
      result.retryAfterMs = 1_000 * Number(headers['retry-after'] ?? 0)
      // The server may have left the request unread.
      if (status !== '0') stream.close()
    }
    const head = Buffer.alloc(5)
    head.writeUInt32BE(message.length, 1)
    stream
      .on('response', onStatus)
      .on('trailers', onStatus)
      .on('error', () => {})
    stream.on('data', (chunk: Buffer) => {
      result.answerBytes += chunk.length
    })
    stream.write(head)
    stream.end(message)
    return new Promise(resolve => stream.on('close', () => resolve(result)))
  }

  #link(port: 'gateway' | 'mqtt'): Link {
    const known = this.#links.get(port)
    if (known?.socket.destroyed === false) return known
    const link = port === 'gateway' ? gatewayLink(this.#target) : mqttLink(this.#target)
    this.#links.set(port, link)
    return link
  }

  #packet(kind: KindName, frame: Buffer): Promise<Answer> {
    const sequence = ++lastNumber
    const numbered = Buffer.from(frame)
    numbered.writeUIntBE(sequence, sequenceAt, 6)
    const echo = unansweredKinds.includes(kind)
      ? [frameOf(packet('LINK_PING', {}, { bootId: 7, sequence }))]
      : []
    return this.#link('gateway').ask(sequence, Buffer.concat([numbered, ...echo]))
  }

  #mqtt(sent: object): Promise<Answer> {
    const messageId = (++lastNumber % 65_535) + 1
    const bytes = generate({ ...sent, messageId } as MqttPacket, { protocolVersion: 5 })
    return this.#link('mqtt').ask(messageId, bytes)
  }
}

const probeOf = (port: Port, operation: string, input: string, send: Probe['send']): Probe => ({
  name: `${port} ${operation}: ${input}`,
  port,
  operation,
  send
})

/** A new kind without a response fails the search, until `unansweredKinds` lists it. */
const answerTimeoutMs = 20_000
/** The offset of `sequence` in a frame. */
const sequenceAt = 14

/** The sample of the kind, and further ones for what its sample cannot reach. */
function samplesOf(kind: KindName): [string, unknown][] {
  const sample = packetSamples[kind] as object
  const send = (header: object | undefined, body: unknown) => ({
    ...sample,
    ...encodeBody(body, 'body'),
    order: undefined,
    header: header && { ...plainHeader, ...header }
  })
  const change = (action: string) => ({
    ...sample,
    change: { ...blankChange, action, uids: ['a'] }
  })
  const search = { uid: attacker, words: 'a', limit: 1, after: '' }
  const more: Partial<Record<KindName, Record<string, unknown>>> = {
    SEND: {
      '': send(undefined, 'a'),
      ' fields': send(undefined, { text: 'a', fields: wideFields(1_000) }),
      ' mentions': send({ mentions: ['a'] }, 'a'),
      ' reply': send({ thread: { root: targetMsgid, broadcast: false, author: '' } }, 'a'),
      ' reaction': send({ kind: messageKinds.reaction, target: targetMsgid }, '👍')
    },
    PING: { ' of a new device': { ...sample, position: undefined, shown: ['group/a'] } },
    HISTORY: { '': { ...sample, from: 1 } },
    THREAD: { '': { ...sample, backward: false } },
    THREADS: { '': { ...sample, session: 'group/a' }, ' of all': { ...sample, session: '' } },
    SEARCH: { '': { ...search, session: 'group/a' }, ' of all': { ...search, session: '' } },
    GROUP_MEMBERS: { ' by prefix': { ...sample, filter: { prefix: 'x', uids: [], only: 'all' } } },
    GROUP_CHANGE: { ' add': change('add'), ' mute': change('mute'), ' remove': change('remove') }
  }
  return Object.entries({ '': sample, ...more[kind] })
}

/** A connection that matches answers to requests by a number. */
class Link {
  readonly socket: Socket
  readonly #ready: Promise<unknown>
  readonly #waiting = new Map<number, (outcome: string, retryAfterMs: number) => void>()

  constructor(port: number, greeting: Buffer, onData: (chunk: Buffer) => void) {
    this.socket = connect({ host, port, noDelay: true })
      .on('data', onData)
      .on('error', () => {})
    this.socket.write(greeting)
    this.#ready = Promise.race([once(this.socket, 'data'), once(this.socket, 'close')]).catch(
      () => {}
    )
    this.socket.on('close', () => {
      for (const id of this.#waiting.keys()) this.answered(id, 'closed')
    })
  }

  async ask(id: number, bytes: Buffer): Promise<Answer> {
    await this.#ready
    const { socket } = this
    const before = socket.bytesRead
    const answer = new Promise<Answer>(resolve =>
      this.#waiting.set(id, (outcome, retryAfterMs) =>
        resolve({
          outcome,
          retryAfterMs,
          sentBytes: bytes.length,
          answerBytes: socket.bytesRead - before
        })
      )
    )
    if (socket.destroyed) this.answered(id, 'closed')
    else socket.write(bytes)
    const timer = setTimeout(() => this.answered(id, 'TIMEOUT'), answerTimeoutMs)
    return await answer.finally(() => clearTimeout(timer))
  }

  answered(id: number, outcome: string, retryAfterMs = 0): void {
    this.#waiting.get(id)?.(outcome, retryAfterMs)
    this.#waiting.delete(id)
  }
}

function gatewayLink({ ports, token }: Target): Link {
  const device = {
    token,
    deviceId: 'probe',
    class: 'bot',
    sdkVersion: '',
    connSeq: ++lastNumber
  } as const
  const frames = new FrameReader(1 << 24)
  const link: Link = new Link(ports.tcp, frameOf(packet('CONNECT', device)), chunk => {
    for (frames.push(chunk); frames.next();) {
      const { buffer, start, end } = frames
      const sequence = buffer.readUIntBE(start + sequenceAt, 6)
      if (buffer[start + 5] !== kinds.ERROR.number) link.answered(sequence, 'ok')
      else {
        const { payload } = decodeFrame(buffer, start, end).packet as Packet<'ERROR'>
        link.answered(sequence, errorCodeOf(payload.code), payload.retryAfterMs)
      }
    }
  })
  return link
}

function mqttLink({ ports, token }: Target): Link {
  const options = { protocolVersion: 5 } as const
  const login = {
    clientId: 'probe',
    username: attacker,
    password: Buffer.from(token),
    keepalive: 0
  }
  const properties = { sessionExpiryInterval: 60 }
  const reader = parser(options).on('packet', received => {
    const reason = 'reasonCode' in received ? received.reasonCode : 0
    if (received.cmd !== 'publish')
      link.answered(received.messageId ?? 0, reason ? `reason ${reason}` : 'ok')
  })
  const greeting = generate({ cmd: 'connect', ...options, ...login, properties }, options)
  const link: Link = new Link(ports.mqtt, greeting, chunk => reader.parse(chunk))
  return link
}
