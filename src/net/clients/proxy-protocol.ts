/*
 * The PROXY protocol, versions 1 and 2, by which a load balancer passes on its client's address:
 * https://www.haproxy.org/download/2.8/doc/proxy-protocol.txt
 */
import { isIP, type Socket, SocketAddress } from 'node:net'
import { type Log, type Metrics, RingsetError } from '@ringset/base'
import { FailureLog } from '../failure-log.ts'
import { ignoreError } from '../transports/socket-transport.ts'
import { NetworkBlock } from './network-block.ts'

export interface ProxyHeader {
  readonly sizeBytes: number
  /** The client's address. Undefined for the load balancer's own traffic, such as health checks. */
  readonly address: string | undefined
}

const noHeader: ProxyHeader = { sizeBytes: 0, address: undefined }
const textSignature = Buffer.from('PROXY ')
const textBytesMax = 107
const binarySignature = Buffer.from('\r\n\r\n\0\r\nQUIT\n')
const binaryFixedBytes = 16
/** The maximum size of a version 2 header, including extensions. */
const binaryBytesMax = 4_096
const commands = { local: 0x20, proxy: 0x21 }
const families = { unspecified: 0x00, tcp4: 0x11, tcp6: 0x21, unixStream: 0x31 }

/**
 * Parses the header at the start of `bytes`. Returns undefined if it is incomplete. Throws
 * BAD_FRAME.
 */
export function parseProxyHeader(bytes: Buffer): ProxyHeader | undefined {
  if (beginsLike(bytes, textSignature)) return parseText(bytes)
  if (beginsLike(bytes, binarySignature)) return parseBinary(bytes)
  throw invalid('is missing')
}

function parseText(bytes: Buffer): ProxyHeader | undefined {
  const end = bytes.subarray(0, textBytesMax).indexOf('\r\n')
  if (end < 0 && bytes.length < textBytesMax) return undefined
  if (end < 0) throw invalid('is too long')
  const sizeBytes = end + 2
  const [, family, ...fields] = bytes.toString('latin1', 0, end).split(' ')
  if (family === 'UNKNOWN') return { sizeBytes, address: undefined }
  const version = family === 'TCP4' ? 4 : family === 'TCP6' ? 6 : undefined
  const isValid =
    fields.length === 4 &&
    fields.slice(0, 2).every(text => isIP(text) === version && !text.includes('%')) &&
    fields.slice(2).every(text => /^\d{1,5}$/.test(text) && Number(text) <= 65_535)
  if (!isValid) throw invalid('has invalid addresses')
  return { sizeBytes, address: canonicalAddress(fields[0]!) }
}

function parseBinary(bytes: Buffer): ProxyHeader | undefined {
  if (bytes.length < binaryFixedBytes) return undefined
  const command = bytes[12]
  const family = bytes[13]
  const sizeBytes = binaryFixedBytes + bytes.readUInt16BE(14)
  if (command !== commands.local && command !== commands.proxy) throw invalid('is not version 2')
  if (sizeBytes > binaryBytesMax) throw invalid('is too long')
  if (bytes.length < sizeBytes) return undefined
  const isOwn = family === families.unspecified || family === families.unixStream
  if (command === commands.local || isOwn) return { sizeBytes, address: undefined }
  const body = bytes.subarray(binaryFixedBytes, sizeBytes)
  if (family === families.tcp4 && body.length >= 12) {
    return { sizeBytes, address: body.subarray(0, 4).join('.') }
  }
  if (family !== families.tcp6 || body.length < 36) throw invalid('has invalid addresses')
  const groups = body.toString('hex', 0, 16).match(/.{4}/g)!
  return { sizeBytes, address: canonicalAddress(groups.join(':')) }
}

/**
 * Normalizes an address to the notation that sockets use, so that all its spellings share the same
 * limits. The zone is removed: it is meaningful only on the sender's machine, and `SocketAddress`
 * throws for some addresses with a zone.
 */
export function canonicalAddress(text: string): string {
  const address = text.split('%')[0]!
  return isIP(address) === 6 ? new SocketAddress({ address, family: 'ipv6' }).address : address
}

function beginsLike(bytes: Buffer, signature: Buffer): boolean {
  const length = Math.min(bytes.length, signature.length)
  return bytes.compare(signature, 0, length, 0, length) === 0
}

function invalid(reason: string): RingsetError {
  return new RingsetError('BAD_FRAME', `the PROXY header ${reason}`)
}

export interface ProxyLimits {
  /**
   * Connections from these addresses and networks must begin with a header. Other connections must
   * not send one.
   */
  readonly proxyProtocolFrom: readonly string[]
  /** Limit on the connections whose header is incomplete. */
  readonly greetings: number
  /** Timeout for receiving the header. */
  readonly greetingTimeoutMs: number
}

/**
 * Determines the client address of each new connection. A load balancer must send a header. If it
 * were optional, a client behind a load balancer that sends no header could forge one to evade the
 * limits.
 */
export class ClientAddresses {
  readonly #limits: ProxyLimits
  readonly #metrics: Metrics
  readonly #failures: FailureLog
  /** The sockets whose header is incomplete, oldest first. */
  readonly #waiting = new Set<Socket>()
  /** The list that `#blocks` was made from. A cluster-wide setting may replace it. */
  #networks: readonly string[] | undefined
  #blocks: readonly NetworkBlock[] = []

  constructor(limits: ProxyLimits, log: Log, metrics: Metrics) {
    this.#limits = limits
    this.#metrics = metrics
    this.#failures = new FailureLog(log, 'proxy_header_refused')
  }

  /**
   * Calls `onAddress` once the header has been consumed, before the TLS handshake. Closes the
   * socket instead if its header is invalid or late.
   * @param mayHaveHeader if true, accepts an optional header. Use it for a peer that is exempt from
   *   all limits, which gains nothing by forging one.
   */
  find(socket: Socket, onAddress: (address: string) => void, mayHaveHeader = false): void {
    const peer = socket.remoteAddress ?? ''
    const isRequired = this.#isLoadBalancer(peer)
    if (isRequired || mayHaveHeader) this.#readHeader(socket, peer, isRequired, onAddress)
    else onAddress(peer)
  }

  /** Closes the connections whose header is incomplete. */
  closeWaiting(): void {
    for (const socket of this.#waiting) socket.destroy()
  }

  #isLoadBalancer(address: string): boolean {
    if (this.#networks !== this.#limits.proxyProtocolFrom) {
      this.#networks = this.#limits.proxyProtocolFrom
      this.#blocks = this.#networks.map(cidr => new NetworkBlock(cidr))
    }
    return this.#blocks.some(block => block.contains(address))
  }

  #readHeader(
    socket: Socket,
    peer: string,
    isRequired: boolean,
    onAddress: (address: string) => void
  ): void {
    const [oldest] = this.#waiting
    if (oldest !== undefined && this.#waiting.size >= this.#limits.greetings) {
      this.#waiting.delete(oldest)
      oldest.destroy()
    }
    let bytes = Buffer.alloc(0)
    const refuse = ({ message: reason }: Error): void => {
      socket.destroy()
      if (!isRequired) return
      this.#metrics.count('client_proxy_headers_refused_total')
      this.#failures.warn(reason, { address: peer, reason })
    }
    const timer = setTimeout(() => refuse(invalid('is late')), this.#limits.greetingTimeoutMs)
    const finish = (): void => {
      clearTimeout(timer)
      this.#waiting.delete(socket)
      socket.off('readable', read).off('close', finish)
    }
    const read = (): void => {
      const chunk: Buffer | null = socket.read()
      if (chunk === null) return
      bytes = Buffer.concat([bytes, chunk])
      let header: ProxyHeader | undefined
      try {
        header = isRequired || beginsLike(bytes, textSignature) ? parseProxyHeader(bytes) : noHeader
      } catch (error) {
        refuse(error as Error)
      }
      if (header === undefined) return
      finish()
      socket.unshift(bytes.subarray(header.sizeBytes))
      if (header !== noHeader) this.#metrics.count('client_proxy_headers_total')
      onAddress(header.address ?? peer)
    }
    this.#waiting.add(socket)
    socket.on('error', ignoreError).on('readable', read).on('close', finish)
  }
}
