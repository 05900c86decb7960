import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type ClientScheme, noMetrics, silentLog } from '@ringset/base'
import { loadConfig } from '@ringset/control/config'
import { forEachCall, startControlServer } from '@ringset/control/interface'
import { nodeFeatures } from '@ringset/features/node'
import {
  Certificate,
  constant,
  createToken,
  dialOptions,
  forwardProtocol,
  hashOfApiKey
} from '@ringset/net'
import { packet } from '@ringset/protocol/packets'
import { Dispatcher, loadMethods, startApiServer } from '@ringset/services/api'
import { Budgets } from '@ringset/services/foundation'
import { generate } from 'mqtt-packet'
import { frameSchemes } from '../../src/base/host-port.ts'
import type { ClientLimits } from '../../src/net/clients/client-limits.ts'
import { encodeClient } from '../../src/net/relay/link-protocol.ts'
import { type PortKind, protocols } from '../../src/net/tls/tls-dial.ts'
import { openMonitorPort } from '../../src/node/monitor/monitor-port.ts'
import { certificateFiles } from '../support/certificates.ts'
import { startListener } from '../support/client-listener-harness.ts'
import { observationWith } from '../support/control-messages.ts'
import { testCredential } from '../support/credentials.ts'
import { EntryHarness } from '../support/entry-harness.ts'
import { startMqttListener } from '../support/mqtt.ts'
import { startNetwork } from '../support/peer-network-harness.ts'
import { helloFrame } from '../support/raw-node.ts'
import { frameOf } from '../support/raw-peer.ts'
import { gatewayAddress, RelayHarness } from '../support/relay-harness.ts'
import { http, http2Post, upgrade, webSocketFrame } from '../support/wire-bytes.ts'
import type { Request, Step } from './hostile-client.ts'

/** A kind of port that must pass `listeners.slow.test.ts`. */
export interface Listener {
  readonly name: string
  /** The file that opens the port. */
  readonly source: string
  /** Starts it with short timeouts. @param folder empty, and deleted afterwards. */
  start(folder: string): Promise<{ readonly port: number; close(): Promise<unknown> }>
  /** Each kind of request, including those that are refused. */
  readonly requests: Readonly<Record<string, Request>>
}

/** Files that appear to open a port, and why the contract does not apply. */
export const exemptSources: Readonly<Record<string, string>> = {
  'src/net/address.ts': 'opens the ports of others',
  'src/net/clients/http-protocol.ts': 'has no port; it parses the connections of others',
  'src/net/clients/http-server.ts': 'the users of `HttpServer` are in the table',
  'src/net/clients/polling-server.ts': 'has no port; the gateway passes connections to it',
  'src/net/transports/web-socket-acceptor.ts': 'has no port; the gateway passes connections to it',
  'cmd/packaging/dev.ts': 'serves the sources to a developer, on loopback',
  'src/verify/chaos/cluster/sample-endpoints.ts': 'sample handlers of a drill, on loopback',
  'src/features/calls/tools/turn-probe.ts': 'a UDP client that ends within five seconds',
  'src/operations/launch/free-ports.ts': 'only tests whether a port is free',
  'src/operations/launch/used-ports.ts': 'only tests whether a port is free',
  'src/sdk/client/node/file-lock.ts': 'a Unix socket that reads nothing and closes at once',
  'src/verify/chaos/program/faulty-network.ts': 'only during a drill, on loopback',
  'src/verify/traffic/features/event-receiver.ts': 'only during a drill, on loopback'
}

const timeoutMs = 500
const garbage = 'no protocol begins like this\r\n\r\n'
const ping = frameOf(packet('LINK_PING', {}))
const connect = frameOf(
  packet('CONNECT', { token: 't', deviceId: 'd', class: 'mobile', sdkVersion: '1', connSeq: 1 })
)

const tlsHandshake: Step = client => client.startTls()
/** The steps that perform a TLS handshake. */
export const tlsHandshakes = new Set<Step>([tlsHandshake])

/** The same requests after a TLS handshake, and faults in the handshake. */
function overTls(requests: Listener['requests']): Listener['requests'] {
  const secured = Object.entries(requests).map(([name, steps]) => [name, [tlsHandshake, ...steps]])
  return {
    ...Object.fromEntries(secured),
    'no TLS': [garbage],
    'an invalid TLS record': [tlsHandshake, client => client.tcp.write(garbage)],
    'half a TLS record': [Buffer.from([0x16, 3, 1, 2, 0, 1, 0])]
  }
}

/** What every port that speaks HTTP may receive. */
const httpRequests: Listener['requests'] = {
  garbage: [garbage],
  'an unknown path': [http('GET /none'), '\r\n'],
  'empty lines without end': [http('GET /none'), client => client.repeat('\r\n')],
  'a tunnel': [http('CONNECT example.com:443')],
  'an upgrade to another protocol': [http('GET /', ['connection: upgrade', 'upgrade: h2c'])],
  'an upgrade from a foreign page': [upgrade('origin: https://evil.example')],
  'a request behind an interim response': [
    http('OPTIONS /', ['expect: 100-continue']) + http('OPTIONS /')
  ],
  'an unknown expectation': [http('GET /', ['expect: more'])],
  'a large head': [http('GET /', [`cookie: ${'x'.repeat(20_000)}`])]
}

const tcpRequests: Listener['requests'] = {
  garbage: [garbage],
  'a packet before CONNECT': [ping],
  'a session': [{ signsIn: connect }, ping, garbage]
}

const pollingOpen = Buffer.alloc(25).fill(1, 0, 1)
const pollingHead = http('POST /', ['content-length: 25'])

const webSocketRequests: Listener['requests'] = {
  ...httpRequests,
  'a connection by long polling': [pollingHead, pollingOpen],
  'an upgrade behind long polling': [pollingHead, pollingOpen, upgrade()],
  'an upgrade behind another request': [http('GET /') + upgrade()],
  'a refusal in a frame': [upgrade('origin: https://evil.example').replace('/', '/?refusal=frame')],
  'a text message': [upgrade(), webSocketFrame(1, Buffer.from('text'))],
  'an invalid frame': [upgrade(), garbage],
  'a closing handshake': [upgrade(), webSocketFrame(9), webSocketFrame(8)],
  'a session': [upgrade(), { signsIn: webSocketFrame(2, connect) }, webSocketFrame(2, ping)]
}

function gateway(scheme: ClientScheme, more: Partial<ClientLimits> = {}): Listener {
  const requests = scheme === 'ws' || scheme === 'wss' ? webSocketRequests : tcpRequests
  return {
    name: `gateway (${scheme})`,
    source: 'src/net/clients/client-listener.ts',
    start: async () => {
      const limits = { greetingTimeoutMs: timeoutMs, closingMs: 100, ...more }
      const { listener, ports } = await startListener({ limits })
      return { port: ports[scheme], close: () => listener.stop() }
    },
    requests: scheme === 'tls' || scheme === 'wss' ? overTls(requests) : requests
  }
}

const proxyLine = 'PROXY TCP4 127.0.0.1 127.0.0.1 1 2\r\n'

function behindLoadBalancer(scheme: 'tcp' | 'wss'): Listener {
  const session = scheme === 'tcp' ? [{ signsIn: connect }] : [tlsHandshake, upgrade()]
  return {
    ...gateway(scheme, { proxyProtocolFrom: ['127.0.0.1'] }),
    name: `gateway (${scheme}) behind a load balancer`,
    requests: {
      'no header': [garbage],
      'a header that never ends': ['\r\n\r\n\0\r\nQUIT\n\x21\x11\x0f\x00'],
      'a session': [proxyLine, ...session]
    }
  }
}

const mqttConnect = generate({
  cmd: 'connect',
  clientId: '',
  username: 'ann',
  password: Buffer.from(createToken('secret', 'ann', 2 ** 42))
})
const mqttRequests: Listener['requests'] = {
  garbage: [garbage],
  'a huge CONNECT': [Buffer.from([0x10, 0xff, 0xff, 0xff, 0x7f]), garbage],
  'no token': [generate({ cmd: 'connect', clientId: '' })],
  'a session': [
    { signsIn: mqttConnect },
    generate({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: '#', qos: 1 }] }),
    garbage
  ]
}

function mqttPort(scheme: 'mqtt' | 'mqtts'): Listener {
  return {
    name: `gateway (${scheme})`,
    source: 'src/net/clients/client-listener.ts',
    start: async () => {
      const limits = { greetingTimeoutMs: timeoutMs, closingMs: 100 }
      const { listener, ports } = await startMqttListener({ limits })
      return { port: ports[scheme], close: () => listener.stop() }
    },
    requests: scheme === 'mqtts' ? overTls(mqttRequests) : mqttRequests
  }
}

const json = 'content-type: application/json'
const entryRequests: Listener['requests'] = {
  ...httpRequests,
  'a sign-in': [http('POST /v1/login', [json, 'content-length: 14']), '{"user":"ann"}'],
  'a body in chunks': [http('POST /v1/login', [json, 'transfer-encoding: chunked']), '1\r\n{\r\n'],
  'a large body': [http('POST /v1/login', [json, 'content-length: 1000000']), 'x'.repeat(20_000)],
  'a file that is not read': [http('GET /assets/large.js')],
  'pipelined files': [http('GET /assets/large.js').repeat(4)],
  'too many pipelined files': [http('GET /assets/large.js').repeat(300)]
}

function entryPoint(scheme: 'http' | 'https'): Listener {
  return {
    name: `entry point (${scheme})`,
    source: 'src/services/entry/entry-server.ts',
    start: async folder => {
      mkdirSync(join(folder, 'assets'))
      writeFileSync(join(folder, 'index.html'), '<!doctype html>')
      // More than the buffers of a connection hold.
      writeFileSync(join(folder, 'assets', 'large.js'), Buffer.alloc(8 * 2 ** 20))
      const entry = new EntryHarness()
      const timeouts = { requestMs: timeoutMs, idleMs: timeoutMs, responseMs: timeoutMs }
      entry.limits = { ...entry.limits, ...timeouts, connections: 10_000 }
      const certificate =
        scheme === 'https' ? new Certificate(certificateFiles('first'), silentLog) : undefined
      const url = await entry.start({ signIn: 'demo' }, folder, certificate)
      return { port: Number(new URL(url).port), close: () => entry.close() }
    },
    requests: scheme === 'https' ? overTls(entryRequests) : entryRequests
  }
}

const monitorPort: Listener = {
  name: 'monitoring port',
  source: 'src/node/monitor/monitor-port.ts',
  start: () =>
    openMonitorPort({
      at: { host: '127.0.0.1', port: 0 },
      clock: { nowMs: () => performance.now(), wallMs: Date.now },
      log: silentLog,
      timeouts: { requestMs: timeoutMs, idleMs: timeoutMs, responseMs: timeoutMs },
      metrics: () => 'ringset_ready 1\n',
      unreadiness: () => []
    }),
  requests: { garbage: [garbage], 'a scrape': [http('GET /metrics')] }
}

/** The steps of a client with this certificate. */
async function mutualTls(
  port: PortKind,
  role: 'admin' | 'backend' | 'relay',
  foreign = false,
  protocol: string = protocols[port]
): Promise<Step> {
  const options = dialOptions(await testCredential(role, 'hostile', { foreign }), port, '')
  const step: Step = {
    signsIn: client => client.startTls({ ...options, ALPNProtocols: [protocol] })
  }
  tlsHandshakes.add(step)
  return step
}

const badHandshakes: Listener['requests'] = overTls({ 'no certificate': [garbage] })
const peerSignIn = await mutualTls('peer', 'backend')

const forwardSignIn = await mutualTls('peer', 'backend', false, forwardProtocol)

const peerPort: Listener = {
  name: 'peer port',
  source: 'src/net/tls/tls-listener.ts',
  start: async () => {
    const limits = { handshakeTimeoutMs: timeoutMs, linkTimeoutMs: timeoutMs }
    const { network, address } = await startNetwork({ nodeId: 'n1', limits })
    return { port: Number(address.split(':')[1]), close: () => network.close() }
  },
  requests: {
    ...badHandshakes,
    'another authority': [await mutualTls('peer', 'backend', true), garbage],
    'an invalid record on a link': [peerSignIn, client => client.tcp.write(garbage)],
    'a client that a back end forwards': [forwardSignIn, garbage],
    'a link': [peerSignIn, helloFrame({ purpose: 'logic-client' }), ping, garbage]
  }
}

/** The steps of a gRPC call with an empty request. */
function grpcCall(method: string, service = 'control.v1.NodeControl'): Step[] {
  const fields = { ':path': `/ringset.${service}/${method}`, 'content-type': 'application/grpc' }
  return http2Post(fields, Buffer.alloc(5))
}

const controlSignIn = await mutualTls('control', 'admin')

const controlPort: Listener = {
  name: 'control port',
  source: 'src/control/interface/control-server.ts',
  start: async () => {
    const calls = forEachCall(() => () => Promise.reject(new Error('refused')))
    const source = { ...calls, confirmLease: calls.stop, sight: () => observationWith({}) }
    const credential = constant(await testCredential('node', 'n1'))
    return startControlServer({ host: '127.0.0.1', port: 0, credential, source, log: silentLog })
  },
  requests: {
    ...badHandshakes,
    'a handshake for another port': [peerSignIn],
    'a back end': [await mutualTls('control', 'backend'), garbage],
    'garbage after the handshake': [controlSignIn, garbage],
    'a call': [controlSignIn, ...grpcCall('Status')],
    'a stream': [controlSignIn, ...grpcCall('Watch')]
  }
}

const key = 'authorization: Bearer rsk_test'
const apiHttpRequests: Listener['requests'] = {
  garbage: [garbage],
  'no key': [http('POST /v1/get-key', ['content-length: 2']), '{}'],
  'a call': [http('POST /v1/get-key', [key, 'content-length: 2']), '{}'],
  'a large body': [http('POST /v1/get-key', [key, 'content-length: 9000000']), ' '.repeat(20_000)]
}

function apiPort(protocol: 'http' | 'grpc' | 'grpc with TLS'): Listener {
  const grpc = { garbage: [garbage], 'no key': grpcCall('GetKey', 'api.v1.ServerApi') }
  return {
    name: `server API (${protocol})`,
    source: `src/services/api/${protocol === 'http' ? 'api' : 'grpc-transport'}.ts`,
    start: async () => {
      const permissions = {
        name: 'test',
        scopes: [],
        tenant: '',
        expiresAtMs: 0,
        callsPerSecond: 1e6
      }
      const table = { tenants: [], apiKeys: [{ ...permissions, hash: hashOfApiKey('rsk_test') }] }
      const timeouts = { requestMs: timeoutMs, idleMs: timeoutMs, responseMs: timeoutMs }
      const isSecure = protocol === 'grpc with TLS'
      const clock = { nowMs: () => performance.now(), wallMs: Date.now }
      const used = {
        clock,
        config: loadConfig('cluster-configs/single.yaml'),
        log: silentLog,
        metrics: noMetrics,
        asBackend: () => undefined,
        devices: { close: () => {} },
        budgets: new Budgets({ readBytesPerSecondPerUser: 0, sendBytesPerSecondPerUser: 0 }, clock),
        userKeys: async () => undefined,
        table: () => ({ table })
      }
      const dispatcher = new Dispatcher(used as never, {
        nodeId: 'n1',
        methods: await loadMethods(nodeFeatures),
        audit: undefined as never,
        confirmKeys: async () => {}
      })
      const { ports, close } = await startApiServer({
        dispatcher,
        clock,
        host: '127.0.0.1',
        httpPort: 0,
        grpcPort: 0,
        metrics: noMetrics,
        certificate: isSecure ? new Certificate(certificateFiles('first'), silentLog) : undefined,
        limits: { ...new EntryHarness().limits, ...timeouts, connections: 10_000 }
      })
      return { port: ports[protocol === 'http' ? 0 : 1]!, close }
    },
    requests: { http: apiHttpRequests, grpc, 'grpc with TLS': overTls({ garbage: [garbage] }) }[
      protocol
    ]
  }
}

const relayRequest = frameOf(packet('RELAY', { addresses: [gatewayAddress] }))

function relayForClients(scheme: 'tcp' | 'wss'): Listener {
  const requests = {
    tcp: {
      garbage: [garbage],
      'no RELAY': [connect],
      'a session': [relayRequest, { signsIn: connect }]
    },
    wss: overTls({
      'a text message': [upgrade(), webSocketFrame(1, Buffer.from('text'))],
      'a session': [upgrade(), webSocketFrame(2, relayRequest)]
    })
  }
  return {
    name: `relay (${scheme})`,
    source: 'src/services/relay/client-ports.ts',
    start: async folder => {
      const limits = { greetingTimeoutMs: timeoutMs, closingMs: 100 }
      const options = { limits, handshakeMs: timeoutMs, isEncrypted: scheme === 'wss' }
      const harness = await RelayHarness.start(folder, options)
      const { tcpPort, wsPort } = await harness.startRelay('hub')
      return { port: scheme === 'tcp' ? tcpPort : wsPort, close: () => harness.close() }
    },
    requests: requests[scheme]
  }
}

const relaySignIn = await mutualTls('relay', 'relay')
const relayed = { relay: 'hostile', address: '::1', gateway: '', gatewayAddress: '' }

/** The port on which a gateway or a relay accepts relays. */
const portForRelays: Listener = {
  name: 'port for relays',
  source: 'src/net/relay/relay-port.ts',
  start: async folder => {
    const harness = await RelayHarness.start(folder, { silenceMs: timeoutMs })
    harness.listed = ['hostile']
    return { port: Number(harness.target.split(':')[1]), close: () => harness.close() }
  },
  requests: {
    ...badHandshakes,
    'garbage after the handshake': [relaySignIn, garbage],
    'a client': [
      relaySignIn,
      ...http2Post({ ':path': '/client', 'ringset-client': encodeClient(relayed) }, connect)
    ]
  }
}

export const listeners: readonly Listener[] = [
  ...frameSchemes.map(scheme => gateway(scheme)),
  behindLoadBalancer('tcp'),
  behindLoadBalancer('wss'),
  mqttPort('mqtt'),
  mqttPort('mqtts'),
  entryPoint('http'),
  entryPoint('https'),
  ...(['http', 'grpc', 'grpc with TLS'] as const).map(apiPort),
  monitorPort,
  peerPort,
  relayForClients('tcp'),
  relayForClients('wss'),
  portForRelays,
  controlPort
]
