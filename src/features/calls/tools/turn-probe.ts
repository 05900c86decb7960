import { createHash, createHmac, randomBytes } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { on } from 'node:events'
import { isIPv6 } from 'node:net'
import { dialServer } from '@ringset/net'

/* The minimal subset of TURN (RFC 8656) needed to probe a server. */

const methods = { allocate: 3, refresh: 4, permit: 8 }
const types = {
  user: 6,
  integrity: 8,
  error: 9,
  lifetime: 13,
  peer: 18,
  realm: 20,
  nonce: 21,
  transport: 25
}
const cookie = Buffer.from('2112a442', 'hex')
const headerBytes = 20
const timeoutMs = 5_000
const repeatMs = 500

type Attributes = Map<number, Buffer>

function attribute(type: number, value: Uint8Array): Buffer {
  return Buffer.concat([
    Buffer.of(0, type, value.length >> 8, value.length),
    value,
    Buffer.alloc(-value.length & 3)
  ])
}

function encode(method: number, attributes: readonly Buffer[], key?: Buffer): Buffer {
  const message = Buffer.concat([
    Buffer.of(0, method, 0, 0),
    cookie,
    randomBytes(12),
    ...attributes
  ])
  // The signed length includes the signature.
  message.writeUInt16BE(message.length - headerBytes + (key ? 24 : 0), 2)
  return key
    ? Buffer.concat([
        message,
        attribute(types.integrity, createHmac('sha1', key).update(message).digest())
      ])
    : message
}

function decode(message: Buffer): Attributes {
  const found: Attributes = new Map()
  for (let at = headerBytes; at + 4 <= message.length;) {
    const length = message.readUInt16BE(at + 2)
    found.set(message.readUInt16BE(at), message.subarray(at + 4, at + 4 + length))
    at += 4 + length + (-length & 3)
  }
  return found
}

/** A response's error code, or 0 on success. */
function statusOf(answer: Attributes): number {
  const [, , hundreds = 0, rest = 0] = answer.get(types.error) ?? []
  return 100 * hundreds + rest
}

async function open(address: string) {
  const url = new URL(address.replace(':', '://'))
  const isTls = url.protocol === 'turns:'
  const host = url.hostname.replace(/^\[|\]$/g, '')
  const port = Number(url.port) || (isTls ? 5349 : 3478)
  const signal = AbortSignal.timeout(timeoutMs)
  const ignore = (): void => {}
  if (isTls || url.search.endsWith('tcp')) {
    const stream = await dialServer({ host, port }, isTls ? {} : undefined, {}, signal)
    return {
      chunks: on(stream.on('error', ignore), 'data', { signal }),
      send: (bytes: Buffer) => void stream.write(bytes),
      close: () => stream.destroy()
    }
  }
  const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4').on('error', ignore)
  return {
    chunks: on(socket, 'message', { signal }),
    send: (bytes: Buffer) => socket.send(bytes, port, host),
    close: () => socket.close()
  }
}

/** Makes an allocation, and frees it. Rejects if that fails. */
export async function probeTurn(
  address: string,
  user: string,
  password: string
): Promise<{ reachesPrivate: boolean }> {
  const link = await open(address)
  let unread = Buffer.alloc(0)
  const read = async (): Promise<Buffer> => {
    while (unread.length < 4 || unread.length < headerBytes + unread.readUInt16BE(2))
      unread = Buffer.concat([unread, (await link.chunks.next()).value![0]])
    const message = unread.subarray(0, headerBytes + unread.readUInt16BE(2))
    unread = unread.subarray(message.length)
    return message
  }
  let timer: NodeJS.Timeout | undefined
  const ask = async (request: Buffer): Promise<Attributes> => {
    clearInterval(timer)
    timer = setInterval(link.send, repeatMs, request)
    link.send(request)
    for (;;) {
      const answer = await read()
      if (answer.compare(request, 4, headerBytes, 4, headerBytes) === 0) return decode(answer)
    }
  }
  try {
    const udp = attribute(types.transport, Buffer.of(17, 0, 0, 0))
    const challenge = await ask(encode(methods.allocate, [udp]))
    const realm = challenge.get(types.realm)
    const nonce = challenge.get(types.nonce)
    if (!realm || !nonce) throw new Error('the server does not require authentication')
    const key = createHash('md5').update(`${user}:${realm}:${password}`).digest()
    const proof = [
      attribute(types.user, Buffer.from(user)),
      attribute(types.realm, realm),
      attribute(types.nonce, nonce)
    ]
    const call = async (method: number, argument: Buffer) =>
      statusOf(await ask(encode(method, [argument, ...proof], key)))
    const status = await call(methods.allocate, udp)
    if (status !== 0) throw new Error(`the server rejected the request with status ${status}`)
    const peer = Buffer.of(0, 1, 0, 1, ...[10, 254, 253, 1].map((byte, i) => byte ^ cookie[i]!))
    const reachesPrivate = (await call(methods.permit, attribute(types.peer, peer))) === 0
    await call(methods.refresh, attribute(types.lifetime, Buffer.alloc(4)))
    return { reachesPrivate }
  } finally {
    clearInterval(timer)
    link.close()
  }
}
