import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2'
import { connect as connectTls } from 'node:tls'
import { errorCodeOf } from '@ringset/base'
import { packagePath } from '@ringset/control/machine'
import { type Credential, dialOptions } from '@ringset/net'
import { ServerApi } from '@ringset/net/proto/api'
import { NodeControl } from '@ringset/net/proto/control'
import { grpcPathOf } from '@ringset/net/rpc'
import type { Reads, Writes } from '@ringset/operations/console-api'
import { type KindName, kinds, type Packet, packet, recordKey } from '@ringset/protocol/packets'
import { collections } from '@ringset/protocol/server'
import { eventually } from './eventually.ts'
import { packetSamples } from './packet-samples.ts'
import { helloFrame } from './raw-node.ts'
import { frameOf, RawPeer } from './raw-peer.ts'
import { until } from './until.ts'

/*
 * Each function tries operations with one credential, and returns those that pass the access check.
 * Where an operation would change the cluster, its request fails just after that check.
 */

/** The type ensures that every console call is listed here. */
export const consoleCalls: Record<keyof Reads, 'GET'> & Record<keyof Writes, 'POST'> = {
  hello: 'GET',
  overview: 'GET',
  history: 'GET',
  'past-alerts': 'GET',
  doctor: 'GET',
  people: 'GET',
  'all-people': 'GET',
  groups: 'GET',
  'team-links': 'GET',
  guests: 'GET',
  statistics: 'GET',
  'group-members': 'GET',
  calls: 'GET',
  choices: 'GET',
  issue: 'POST',
  user: 'GET',
  group: 'GET',
  trace: 'GET',
  keys: 'GET',
  settings: 'GET',
  audit: 'GET',
  reports: 'GET',
  plan: 'POST',
  run: 'POST',
  stop: 'POST'
}

/** From the table of permissions, which another test compares with a gateway. */
export function kindsOfUsers(): KindName[] {
  const page = readFileSync(packagePath('docs', 'operate', 'security.md'), 'utf8')
  const [row] = /^\| gateway \|.*\buser\b.*$/m.exec(page)!
  return row.match(/(?<=`)[A-Z_]+(?=`)/g)!.filter(kind => kind !== 'CONNECT') as KindName[]
}

/** The packets of users to which a gateway sends no response. */
export const unansweredKinds: readonly KindName[] = ['HURRY', 'PUSH_ACK', 'SIGNAL', 'ROOM_LEAVE']

const refusals = /^(FORBIDDEN|UNAUTHENTICATED|BAD_TOKEN|TOKEN_\w+|API_KEY_\w+|SCOPE_MISSING)$/

/** @param operations such as `GET /v1/files/{id}`. */
export async function tryHttp(
  origin: string,
  operations: readonly string[],
  token: string | undefined
): Promise<string[]> {
  const allowed: string[] = []
  for (const operation of operations) {
    const [method, path] = operation.split(' ') as [string, string]
    const headers = {
      'x-ringset-console': '1',
      'content-type': 'application/json',
      ...(token && { authorization: `Bearer ${token}` })
    }
    const body = method === 'GET' || method === 'HEAD' ? null : '{'
    const url = origin + path.replaceAll(/[{}]/g, '')
    // The API has more methods than a user may call in one burst.
    const { status, text } = await eventually(`${operation} is admitted`, 10_000, async () => {
      const answer = await fetch(url, { method, headers, body, redirect: 'manual' })
      const text = await answer.text()
      return answer.status !== 429 && { status: answer.status, text }
    })
    const [, code = ''] = /"code":"(\w+)"/.exec(text) ?? []
    if (status === 500) throw new Error(`${operation}: ${code}`)
    if (!refusals.test(code)) allowed.push(operation)
  }
  return allowed
}

const sampleOf = (kind: KindName) => packet(kind, packetSamples[kind] as never) as Packet
const kindNames = Object.keys(kinds) as KindName[]

/** Refusals are immediate, so they precede the refusal of a last packet. */
async function tryPackets(
  peer: RawPeer,
  packets: ReadonlyMap<string, Packet>,
  refusal: string,
  at: { to?: number; from?: number }
): Promise<string[]> {
  const sent = [...packets.values(), sampleOf('HELLO')]
  for (const [i, one] of sent.entries()) peer.write(frameOf({ ...one, sequence: i + 1 }, at))
  const errorOf = (sequence: number): string | undefined => {
    const found = peer.frames.find(
      ({ packet }) => packet.kind === 'ERROR' && packet.sequence === sequence
    )
    return found && errorCodeOf((found.packet as Packet<'ERROR'>).payload.code)
  }
  await until('all packets are handled', () => errorOf(sent.length) !== undefined)
  peer.socket.destroy()
  return [...packets.keys()].filter((_, i) => errorOf(i + 1) !== refusal)
}

const hasReceived = (peer: RawPeer, kind: KindName): Promise<boolean> =>
  peer.first(kind).then(
    () => true,
    () => false
  )

/** A gateway closes a connection after 100 unexpected packets. */
export async function tryGateway(port: number, token = ''): Promise<string[]> {
  const allowed = ['CONNECT']
  for (const left = kindNames.filter(kind => kind !== 'BYE'); left.length > 0;) {
    const peer = new RawPeer(port)
    peer.write(frameOf(packet('CONNECT', { ...packetSamples.CONNECT, token, connSeq: Date.now() })))
    if (!(await hasReceived(peer, 'CONNECTED'))) return []
    const packets = new Map(left.splice(0, 90).map(kind => [kind, sampleOf(kind)]))
    allowed.push(...(await tryPackets(peer, packets, 'UNEXPECTED_PACKET', {})))
  }
  return allowed
}

function dial(port: number, kind: Parameters<typeof dialOptions>[1], credential: Credential) {
  return connectTls({ host: '127.0.0.1', port, ...dialOptions(credential, kind, '') })
}

/** Claims to be a node first. The packets are for an endpoint that does not exist. */
export async function tryPeerPort(port: number, credential: Credential): Promise<string[]> {
  const others = kindNames.filter(kind => kind !== 'RECORDS_READ' && kind !== 'RECORDS_WRITE')
  const packets = new Map<string, Packet>(others.map(kind => [kind, sampleOf(kind)]))
  packets.set('OFFER without a key', packet('OFFER', { ...packetSamples.OFFER, key: '' }))
  const shared = collections.filter(({ access }) => access).map(({ name }) => name)
  for (const name of [...shared, 'other-collections']) {
    const at = { owner: 'ann', key: recordKey('user', name, '') }
    packets.set(`read ${name}`, packet('RECORDS_READ', { ...at, after: '', limit: 0 }))
    packets.set(`write ${name}`, packet('RECORDS_WRITE', { ...at, id: 1, changes: [at] }))
  }
  for (const purpose of ['node', 'logic-client'] as const) {
    const peer = new RawPeer(dial(port, 'peer', credential))
    peer.write(helloFrame({ purpose, nodeId: credential.name, bootId: Date.now() }))
    if (await hasReceived(peer, 'WELCOME'))
      return tryPackets(peer, packets, 'FORBIDDEN', { to: 200, from: 0 })
  }
  return []
}

/** Undefined if the server refuses the certificate. */
function openSession(
  port: number,
  kind: 'control' | 'relay',
  credential: Credential
): Promise<ClientHttp2Session | undefined> {
  const session = connectHttp2('https://127.0.0.1', {
    createConnection: () => dial(port, kind, credential)
  })
  return new Promise(resolve => {
    session.on('error', () => {}).on('close', () => resolve(undefined))
    session.on('connect', () => session.ping(error => resolve(error ? undefined : session)))
  })
}

/** The requests cannot be decoded, for which gRPC has the status 13, and the server API 3. */
export async function tryControlPort(port: number, credential: Credential): Promise<string[]> {
  const session = await openSession(port, 'control', credential)
  if (session === undefined) return []
  const allowed: string[] = []
  for (const path of [...NodeControl.methods, ...ServerApi.methods].map(grpcPathOf)) {
    const stream = session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc'
    })
    const [headers] = await once(
      stream.end(Buffer.from([0, 0, 0, 0, 1, 0xff])).resume(),
      'response'
    )
    if (headers['grpc-status'] === '13') allowed.push(path.split('/').at(-1)!)
    if (headers['grpc-status'] === '3' && !allowed.includes('ServerApi')) allowed.push('ServerApi')
  }
  session.destroy()
  return allowed
}

export async function tryRelayPort(port: number, credential: Credential): Promise<string[]> {
  const session = await openSession(port, 'relay', credential)
  session?.destroy()
  return session === undefined ? [] : ['link']
}
