import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import type { Socket } from 'node:net'
import { networkInterfaces } from 'node:os'
import { ByteWriter } from '../../base/bytes.ts'
import { RingsetError } from '../../base/errors.ts'
import { hostPort } from '../../base/host-port.ts'
import { helloPayload, type PayloadOf, welcomePayload } from '../../protocol/packets/kinds.ts'
import { type DialedAddress, parseAddress } from '../address.ts'

/**
 * 32 random bytes from the cryptographic generator. The seeded `Random` is not suitable for
 * secrets.
 */
export function makeNonce(): Buffer {
  return randomBytes(32)
}

/**
 * The credential of logic clients. It is derived from the cluster secret but does not authenticate
 * nodes. Logic clients may also use the cluster secret.
 */
export function logicClientSecret(clusterSecret: Buffer): Buffer {
  return createHmac('sha256', clusterSecret).update('ringset logic client').digest()
}

/**
 * HMAC-SHA256 by the connecting side over the nonce of the accepting side and all fields of HELLO
 * except the mac, including its destination.
 */
export function helloMac(secret: Buffer, nonce: Buffer, hello: PayloadOf<'HELLO'>): Buffer {
  const writer = new ByteWriter(1_024)
  writer.string('ringset hello')
  writer.bytes(nonce)
  writer.raw(helloPayload.signedBytes(hello))
  return createHmac('sha256', secret).update(writer.finish()).digest()
}

/**
 * HMAC-SHA256 by the accepting side over the mac of HELLO, which covers both nonces, and all fields
 * of WELCOME except the mac.
 */
export function welcomeMac(
  secret: Buffer,
  macOfHello: Buffer,
  welcome: PayloadOf<'WELCOME'>
): Buffer {
  const writer = new ByteWriter(1_024)
  writer.string('ringset welcome')
  writer.bytes(macOfHello)
  writer.raw(welcomePayload.signedBytes(welcome))
  return createHmac('sha256', secret).update(writer.finish()).digest()
}

export function macsEqual(a: Buffer, b: Buffer): boolean {
  return a.length === b.length && timingSafeEqual(a, b)
}

/**
 * How a dialer reached the acceptor, for HELLO.
 *
 * @param socket connected to `dialed`.
 * @param startedMs time before the socket began to connect.
 */
export function routeOf(
  { address, nodeId, tunnel }: DialedAddress,
  socket: Socket,
  startedMs: number,
  nowMs: number
): Pick<PayloadOf<'HELLO'>, 'to' | 'from' | 'ageMs'> {
  return {
    to: { nodeId, address: tunnel ? '' : plainAddress(address), socketAddress: remoteEnd(socket) },
    from: localEnd(socket),
    ageMs: Math.ceil(nowMs - startedMs)
  }
}

/** The listener of a process. */
export interface Listening {
  /** `host:port` of the configuration; empty if the process does not listen. */
  readonly address: string
  /** From this time on, no other process can have accepted connections to the port. */
  readonly sinceMs: number
}

export const notListening: Listening = { address: '', sinceMs: Number.POSITIVE_INFINITY }

/**
 * The error for a HELLO that has not arrived directly from its sender, or is for another process.
 * Without this check, a process that uses the port of a stopped node could forward the HELLO to
 * another node, or to the same one after its start, and would be trusted after the WELCOME.
 *
 * @param socket the socket that received the HELLO.
 * @param challengedMs when CHALLENGE was sent on it.
 */
export function misdirection(
  { to, from, ageMs }: PayloadOf<'HELLO'>,
  nodeId: string,
  listening: Listening,
  socket: Socket,
  challengedMs: number
): RingsetError | undefined {
  if (to.nodeId !== '' && to.nodeId !== nodeId) {
    return new RingsetError('WRONG_NODE', `this is node ${nodeId}`)
  }
  const reached = to.socketAddress === localEnd(socket)
  // The operating system has only one connection between the same two ends.
  if (reached && from === remoteEnd(socket)) return undefined
  if (ageMs > Math.floor(challengedMs - listening.sinceMs)) {
    const text = `another process accepted the connection before node ${nodeId} listened`
    return new RingsetError('WRONG_NODE', text)
  }
  const isTunnel = to.nodeId !== '' && to.address === ''
  if (reached || isTunnel) return undefined
  const known = to.nodeId !== '' || to.address === listening.address.toLowerCase()
  // Another process may listen at another address or port of this machine.
  if (known && !isOwnHost(to.socketAddress)) return undefined
  const text = `node ${nodeId} has another address; for a tunnel, use ${nodeId}@HOST:PORT`
  return new RingsetError('WRONG_ADDRESS', text)
}

/** Normalises the notations of an address. */
function plainAddress(address: string): string {
  const { host, port } = parseAddress(address)
  return hostPort(host.toLowerCase(), port)
}

function localEnd({ localAddress = '', localPort = 0 }: Socket): string {
  return endOf(localAddress, localPort)
}

function remoteEnd({ remoteAddress = '', remotePort = 0 }: Socket): string {
  return endOf(remoteAddress, remotePort)
}

/** IPv6 sockets report IPv4 addresses with a prefix. */
function endOf(host: string, port: number): string {
  return hostPort(host.replace(/^::ffff:(?=\d+\.)/, ''), port)
}

/** @param end as `endOf` returns it. */
function isOwnHost(end: string): boolean {
  if (end.startsWith('127.')) return true
  const addresses = Object.values(networkInterfaces()).flatMap(list => list ?? [])
  return addresses.some(({ address }) => end.startsWith(endOf(address, 0).slice(0, -1)))
}
