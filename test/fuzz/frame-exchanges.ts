import { type DescMethod, fromJson, type JsonValue, toBinary } from '@bufbuild/protobuf'
import { forwardProtocol } from '@ringset/net'
import {
  encodePollingRequest,
  exchangeFields,
  pollingHeader,
  pollingOperations
} from '@ringset/net/portable'
import { ServerApi } from '@ringset/net/proto/api'
import { NodeControl } from '@ringset/net/proto/control'
import { grpcPathOf } from '@ringset/net/rpc'
import { type KindName, kinds, packet, requestsWith } from '@ringset/protocol/packets'
import { generate, type Packet as MqttPacket } from 'mqtt-packet'
import { linkCodes, linkFrame } from '../../src/net/clients/polling-links.ts'
import { encodeClient } from '../../src/net/relay/link-protocol.ts'
import { keyProtocol, protocols } from '../../src/net/tls/tls-dial.ts'
import { frameVersion } from '../../src/protocol/packets/frame.ts'
import { packetSamples } from '../support/packet-samples.ts'
import { frameOf } from '../support/raw-peer.ts'
import {
  http2Frame,
  http2Headers,
  http2Start,
  upgradeHeaders,
  webSocketFrame
} from '../support/wire-bytes.ts'
import {
  type Exchange,
  type Exchanges,
  type Message,
  placeholders,
  type Scene
} from './exchange.ts'
import type { Holder } from './fuzz-case.ts'
import { anyMethod, ok, request } from './http-exchanges.ts'
import type { Mutator } from './mutator.ts'

const allKinds = Object.keys(packetSamples) as KindName[]
const userKinds = [...requestsWith('users'), 'SEND', 'PING', 'PUSH_ACK'] as KindName[]

/** The samples are those of the user `ann`. */
function asUser(value: unknown, uid: string): unknown {
  if (typeof value === 'string') return value.replace(/\bann\b/, uid)
  if (Array.isArray(value)) return value.map(item => asUser(item, uid))
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value
  return Object.fromEntries(Object.entries(value).map(([name, it]) => [name, asUser(it, uid)]))
}

function frame({ mutator, uid }: Scene, kind: KindName, fields = {}, at = {}): Buffer {
  const payload = { ...(asUser(packetSamples[kind], uid) as object), ...fields }
  const ids = { bootId: 5, sequence: 1 + mutator.below(1_000) }
  const valid = mutator.encoded(payload, it => frameOf(packet(kind, it as never, ids), at))
  const body = mutator.bytes(valid.subarray(4))
  const length = Buffer.alloc(4)
  length.writeUInt32BE(body.length)
  return Buffer.concat([length, body])
}

function packets(scene: Scene): Buffer[] {
  const { mutator } = scene
  return mutator.some(8, () => frame(scene, mutator.pick(mutator.or(userKinds, [allKinds]))))
}

/** Matches the start of a frame: its length, the version of the protocol, and its kind. */
function frameOfKind(kind: KindName): RegExp {
  const byte = (value: number) => `\\x${value.toString(16).padStart(2, '0')}`
  return new RegExp(`\\0\\0..${byte(frameVersion)}${byte(kinds[kind].number)}`, 's')
}
const signedIn = frameOfKind('HISTORY_OK')

function session(scene: Scene): Message[] {
  const connect = frame(scene, 'CONNECT', { token: placeholders.token })
  const history = frame(scene, 'HISTORY', { from: 1 })
  return [connect, frameOfKind('CONNECTED'), history, ...packets(scene)]
}

/** Precedes the frames of a client: nothing at a gateway, and RELAY at a relay. */
type Greeting = (scene: Scene) => Buffer[]
const direct: Greeting = () => []
const relayed: Greeting = scene => [frame(scene, 'RELAY', { addresses: [scene.gatewayAddress] })]

function overTcp(greet: Greeting): Exchanges {
  return {
    'a session': { messages: scene => [...greet(scene), ...session(scene)], answer: signedIn },
    'packets before sign-in': { messages: scene => [...greet(scene), ...packets(scene)] }
  }
}

function webSocketMessages({ mutator }: Scene, frames: readonly Message[]): Message[] {
  const path = mutator.or('/', ['/?compress=zlib', '/?refusal=frame', '/?%'])
  const messages = frames.map(bytes => {
    if (bytes instanceof RegExp) return bytes
    // A placeholder is replaced only if it is in one fragment.
    const tokenAt = bytes.indexOf(placeholders.token)
    const at = mutator.below(tokenAt < 0 ? bytes.length : tokenAt)
    const control = webSocketFrame(mutator.or(9, [0, 1, 3, 8, 10]), mutator.noise(mutator.below(5)))
    if (mutator.chance(0.7)) return webSocketFrame(2, bytes)
    const first = webSocketFrame(2, bytes.subarray(0, at), false)
    return Buffer.concat([first, control, webSocketFrame(0, bytes.subarray(at))])
  })
  const body = mutator.mutates() ? mutator.noise(20) : undefined
  return [request(mutator, 'GET', path, upgradeHeaders, body), ...messages]
}

function overWebSocket(greet: Greeting): Exchanges {
  const wrapped = Object.entries(overTcp(greet)).map(([name, inner]): [string, Exchange] => [
    name,
    { ...inner, messages: scene => webSocketMessages(scene, inner.messages(scene)) }
  ])
  return { ...Object.fromEntries(wrapped), 'other requests': anyMethod(['/', '/a?b']) }
}

type PollingOperation = keyof typeof pollingOperations

function poll(mutator: Mutator, name: PollingOperation, at = 0, ...data: Uint8Array[]): Buffer {
  const secret = Buffer.from(placeholders.polling)
  const head = { operation: pollingOperations[name], secret, offset: mutator.value(at, true) }
  return mutator.bytes(Buffer.from(encodePollingRequest(head, data)), 0.5)
}

/** @param wrap puts the bytes of one request into the protocol of the port. */
function pollingSession(
  scene: Scene,
  waiting: 'receive' | 'exchange',
  wrap: (bytes: Buffer) => Buffer
): Message[] {
  const { mutator } = scene
  let offset = 0
  const wait = () => {
    const fields = exchangeFields(mutator.value(offset, true), mutator.chance(0.5))
    const rest = [fields, ...(mutator.mutates(3) ? [mutator.noise(40)] : [])]
    return wrap(poll(mutator, waiting, 0, ...(waiting === 'exchange' ? rest : [])))
  }
  const sends = session(scene).flatMap(bytes => {
    if (bytes instanceof RegExp) return [wait(), bytes]
    offset += bytes.length
    const operation = mutator.or<PollingOperation>('send', ['close', 'receive', 'exchange'])
    return [wrap(poll(mutator, operation, offset - bytes.length, bytes))]
  })
  return [...sends, ...mutator.some(3, wait)]
}

const byPost = (mutator: Mutator) => (bytes: Buffer) => request(mutator, 'POST', '/', [], bytes)
const byGet = (mutator: Mutator) => (bytes: Buffer) =>
  request(mutator, 'GET', '/?poll=1', [`${pollingHeader}: ${bytes.toString('hex')}`])

const polling: Exchanges = {
  'the start of long polling': {
    messages: ({ mutator }) => [
      request(mutator, 'OPTIONS', '/'),
      byPost(mutator)(poll(mutator, 'open'))
    ],
    answer: ok
  },
  'a session by long polling': {
    messages: scene => pollingSession(scene, 'receive', byPost(scene.mutator)),
    answer: frameOfKind('CONNECTED')
  },
  'a session by long polling with GET': {
    messages: scene => pollingSession(scene, 'exchange', byGet(scene.mutator))
  },
  'an upgrade after long polling': {
    messages: scene => [
      request(scene.mutator, 'OPTIONS', '/'),
      ok,
      ...Object.values(overWebSocket(direct))[0]!.messages(scene)
    ]
  }
}

export const gatewayExchanges = {
  tcp: overTcp(direct),
  ws: { ...overWebSocket(direct), ...polling },
  forwarded: polling
}
export const relayExchanges = { tcp: overTcp(relayed), ws: overWebSocket(relayed) }

function mqttPackets({ mutator, uid }: Scene, isSignedIn: boolean): Buffer[] {
  const version = mutator.pick([4, 5] as const)
  const topic = () =>
    mutator.pick([
      ...['users/bob/messages', 'groups/team/messages', 'rooms/lobby/messages'],
      ...['users/bob/edit/1', 'users/bob/recall/1']
    ])
  const filter = () => mutator.pick(['#', 'inbox/#', 'inbox/users/+/messages', topic()])
  const message = () => ({ topic: topic(), payload: Buffer.from('{"a":1}'), retain: false })
  const properties = { contentType: 'application/json', userProperties: { key: 'once' } }
  const next = (messageId: number): MqttPacket =>
    mutator.pick<MqttPacket>([
      { cmd: 'publish', ...message(), messageId, qos: mutator.pick([0, 1, 2]), dup: false },
      { cmd: 'publish', ...message(), messageId, qos: 1, dup: true, properties },
      { cmd: 'subscribe', messageId, subscriptions: [{ topic: filter(), qos: 1 }] },
      { cmd: 'unsubscribe', messageId, unsubscriptions: [filter()] },
      { cmd: mutator.pick(['puback', 'pubrec', 'pubrel', 'pubcomp'] as const), messageId },
      { cmd: mutator.or('pingreq', ['disconnect'] as const) as 'pingreq' }
    ])
  const connect: MqttPacket = {
    cmd: 'connect',
    protocolVersion: version,
    clientId: 'device',
    clean: mutator.chance(0.5),
    keepalive: 30,
    username: uid,
    password: Buffer.from(isSignedIn ? placeholders.token : 'wrong'),
    ...(mutator.mutates(2) && { will: message() }),
    properties: { sessionExpiryInterval: 60, receiveMaximum: 5, maximumPacketSize: 9_999 }
  }
  return [connect, ...mutator.some(8, index => next(index + 1))].map(sent =>
    mutator.encoded(sent, it => generate(it, { protocolVersion: version }))
  )
}

/** CONNACK with the reason 0. */
const accepted = /^ ..\0/s

export const mqttExchanges: Exchanges = {
  'a session': {
    messages: scene => {
      const [connect, ...others] = mqttPackets(scene, true)
      return [connect!, accepted, ...others]
    },
    answer: accepted
  },
  'packets before sign-in': {
    messages: scene => mqttPackets(scene, false).slice(scene.mutator.below(2))
  }
}

/** HTTP/2 streams, and sometimes frames that cancel or disturb them. */
function http2(mutator: Mutator, streams: [Record<string, string>, Message[]][]): Message[] {
  const frames = streams.flatMap(([fields, bodies], index) => {
    const id = 2 * index + 1
    const data = bodies.map((body, i) => {
      if (body instanceof RegExp) return body
      const isLast = i === bodies.length - 1 && !('ringset-client' in fields)
      return http2Frame(0, mutator.or(Number(isLast), [0, 1, 8]), id, body.subarray(0, 16_384))
    })
    const other = mutator.pick([
      http2Frame(3, 0, id, Buffer.from([0, 0, 0, mutator.pick([0, 2, 8])])),
      http2Frame(4, 0, 0, Buffer.from([0, 1 + mutator.below(6), 0, 0, 0, 0])),
      http2Frame(7, 0, 0, Buffer.alloc(8)),
      http2Frame(8, 0, mutator.pick([0, id]), Buffer.from([0x7f, 0xff, 0xff, 0xff])),
      http2Frame(mutator.below(11), mutator.below(64), id, mutator.noise(mutator.below(10))),
      http2Headers(id, fields)
    ])
    const all = [http2Headers(id, mutator.value(fields, true)), ...data]
    return mutator.mutates(3) ? all.toSpliced(1 + mutator.below(all.length), 0, other) : all
  })
  return [Buffer.concat([...http2Start, http2Frame(4, 1, 0, Buffer.alloc(0))]), ...frames]
}

function grpcCall(mutator: Mutator, path: string, message: Buffer, secret?: string) {
  const body = mutator.bytes(message, 2)
  const prefix = Buffer.alloc(5, mutator.or(0, [1]))
  prefix.writeUInt32BE(body.length, 1)
  const fields = {
    ':path': path,
    'content-type': 'application/grpc',
    ...(secret && { authorization: `Bearer ${secret}` }),
    ...mutator.or<object>({}, [
      { 'grpc-timeout': '1m' },
      { 'grpc-encoding': 'gzip' },
      { 'a-bin': '=' },
      { ':method': 'HEAD' }
    ])
  }
  return [fields, [Buffer.concat([prefix, body])]] as [Record<string, string>, Buffer[]]
}

/** The request of a method of the server API, from the description of its route. */
function apiMessage({ mutator, uid, apiOperations }: Scene, { name, input }: DescMethod): Buffer {
  const route = apiOperations.find(({ path }) =>
    path.replaceAll('-', '').endsWith(`/${name.toLowerCase()}`)
  )
  const json = mutator.value(route?.body(mutator, uid) ?? {}, true) as JsonValue
  try {
    return Buffer.from(toBinary(input, fromJson(input, json)))
  } catch {
    return mutator.noise(mutator.below(20))
  }
}

function apiCalls(secret: (scene: Scene) => string | undefined, methods: DescMethod[]): Exchange {
  return {
    tls: { protocol: 'h2' },
    messages: scene => {
      const { mutator } = scene
      const call = (method: DescMethod) => {
        const reflection = '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo'
        const path = mutator.or(grpcPathOf(method), [reflection])
        return grpcCall(mutator, path, apiMessage(scene, method), secret(scene))
      }
      return http2(
        mutator,
        mutator.some(4, () => call(mutator.pick(methods)))
      )
    }
  }
}

export const grpcExchanges: Exchanges = {
  'a call with a key': {
    ...apiCalls(scene => scene.keyPlaceholder, [ServerApi.method.getKey]),
    answer: /messages:read/
  },
  'methods without a key': apiCalls(() => undefined, ServerApi.methods),
  'methods with a key': apiCalls(scene => scene.keyPlaceholder, ServerApi.methods),
  'methods of a user': apiCalls(() => placeholders.token, ServerApi.methods)
}

/** Protobuf fields with low field numbers, so that they match many messages. */
function anyFields(mutator: Mutator): Buffer {
  const fields = mutator.some(3, () => {
    const number = 1 + mutator.below(4)
    const text = Buffer.from(mutator.text(mutator.pick(['s1', 'bob', 'n1']))).subarray(0, 127)
    const isText = mutator.chance(0.6)
    return isText ? [(number << 3) | 2, text.length, ...text] : [number << 3, mutator.below(128)]
  })
  return mutator.mutates(5) ? Buffer.from(fields.flat()) : Buffer.alloc(0)
}

function controlCalls(holder: Holder | undefined, names: RegExp): Exchange {
  const methods = NodeControl.methods.filter(({ name }) => names.test(name))
  return {
    tls: { protocol: protocols.control, ...(holder && { holder }) },
    messages: ({ mutator }) => {
      const call = () => grpcCall(mutator, grpcPathOf(mutator.pick(methods)), anyFields(mutator))
      return http2(mutator, mutator.some(3, call))
    }
  }
}

export const controlExchanges: Exchanges = {
  status: { ...controlCalls('admin', /^Status$/), answer: /router/ },
  // An administrator may stop the node, so only the others call the methods that have effects.
  reads: controlCalls('admin', /^(Watch|Table|Route|(Read|List|Get|Trace|Explain)\w+)$/),
  'calls of a back end': controlCalls('backend', /./),
  'calls without a certificate': controlCalls(undefined, /./)
}

function link(holder?: Holder): Exchange {
  return {
    tls: { protocol: protocols.peer, ...(holder && { holder }) },
    messages: scene => {
      const { mutator } = scene
      const at = () => ({ from: mutator.or(0, [1, 255]), to: mutator.below(6), epoch: 0 })
      const hello = frame(scene, 'HELLO', { nodeId: `orders-${scene.uid}` })
      // A back end may ban users, so it acts on a different user.
      const other = { ...scene, uid: 'amy' }
      const sent = mutator.some(8, () => frame(other, mutator.pick(allKinds), {}, at()))
      return holder === 'backend' ? [hello, frameOfKind('WELCOME'), ...sent] : [hello, ...sent]
    }
  }
}

export const peerExchanges: Exchanges = {
  'a back end': { ...link('backend'), answer: /router\/s1/ },
  'a link without a certificate': link(),
  'an instance with a key': {
    tls: { protocol: keyProtocol },
    messages: scene => [Buffer.from(`${scene.keyPlaceholder}\n`), ...link().messages(scene)],
    answer: /router\/s1/
  },
  'a link of a relay': link('relay'),
  'a forwarded client': {
    tls: { protocol: forwardProtocol, holder: 'backend' },
    messages: scene => [Buffer.from('client\tt1\n'), ...session(scene)]
  },
  'forwarded requests of long polling': {
    tls: { protocol: forwardProtocol, holder: 'node' },
    messages: scene => {
      const { mutator } = scene
      let id = 0
      const inFrame = (bytes: Buffer) => {
        const code = mutator.or<number>(linkCodes.request, [linkCodes.cancel, linkCodes.held, 200])
        return linkFrame(mutator.or(++id, [1]), code, bytes)
      }
      return [Buffer.from('polling\tt1\n'), ...pollingSession(scene, 'receive', inFrame)]
    },
    answer: frameOfKind('CONNECTED')
  }
}

function relayLink(holder?: Holder): Exchange {
  return {
    tls: { protocol: protocols.relay, ...(holder && { holder }) },
    messages: scene => {
      const { mutator, gatewayAddress } = scene
      const facts = { relay: 'edge', address: '192.0.2.1', gateway: 't1' }
      const client = () => encodeClient(mutator.value({ ...facts, gatewayAddress }, false) ?? {})
      const method = mutator.pick(['GET', 'HEAD'])
      const directory = { ':method': method, ':path': '/directory', 'ringset-behind': 'edge' }
      return http2(mutator, [
        [{ ':path': '/client', 'ringset-client': client() }, session(scene)],
        [directory, [Buffer.alloc(0)]]
      ])
    }
  }
}

export const relayLinkExchanges: Exchanges = {
  'a relay': { ...relayLink('relay'), answer: signedIn },
  'a back end': relayLink('backend'),
  'a link without a certificate': relayLink()
}
