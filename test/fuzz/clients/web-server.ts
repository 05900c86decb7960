import { createHash, randomBytes } from 'node:crypto'
import { deflateSync } from 'node:zlib'
import * as polling from '../../../src/net/transports/polling-protocol.ts'
import { webSocketFrame } from '../../support/wire-bytes.ts'
import { readText } from '../../tidy/files.ts'
import type { Mutator } from '../mutator.ts'
import { operationsOf } from '../openapi-requests.ts'
import type { Encode, Faults, Wire } from './faults.ts'
import { allCodes, serveFrames } from './frame-server.ts'

const apiOperations = operationsOf(JSON.parse(readText('docs/openapi.json')))
const eventTypes = 'message update delete gap group conversation profile presence typing'.split(' ')
const oddStatuses = [100, 101, 204, 301, 304, 400, 401, 404, 407, 410, 413, 500, 502, 999]
/** The interval of the events for a client that waits in `sync`. */
const eventIntervalMs = 100
/** See RFC 6455, section 1.3. */
const webSocketGuid = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11'
const cors = Object.fromEntries(
  ['allow-origin', 'allow-methods', 'allow-headers', 'expose-headers'].map(name => [
    `access-control-${name}`,
    name === 'allow-headers' ? '*, authorization' : '*'
  ])
)

/** A long-polling connection. */
interface Polled {
  readonly receive: (bytes: Buffer) => void
  readBytes: number
  /** All bytes for the client. */
  output: Buffer
  state: 'open' | 'stalled' | 'ended'
  /** Responds to the waiting request for data, if there is something to report. */
  wake?: (() => void) | undefined
}

function response(mutator: Mutator, status: number, headers: object, body: Buffer | string = '') {
  const fields = Object.entries({ ...headers, 'content-length': Buffer.byteLength(body), ...cors })
  const head = fields.map(([name, value]) => `${name}: ${value}\r\n`).join('')
  const line = `HTTP/1.1 ${mutator.or(status, oddStatuses)} X\r\n`
  return Buffer.concat([Buffer.from(`${line}${head}\r\n`), Buffer.from(body)])
}

function json(mutator: Mutator, value: unknown, status = 200, headers = {}): Buffer {
  const text = JSON.stringify(mutator.value(value, false))
  return response(mutator, status, { 'content-type': 'application/json', ...headers }, text)
}

/** The response of a proxy or node to an address that exceeds its rate limit. */
const refusal: Encode = mutator => {
  const status = mutator.pick([429, 503])
  const headers = mutator.pick([{}, { 'retry-after': mutator.text('1') }])
  const code = mutator.or(status === 429 ? 'RATE_LIMITED' : 'OVERLOADED', allCodes)
  const problem = mutator.pick([{ error: 'busy' }, { code, message: 'busy', retryAfterMs: 200 }])
  if (mutator.chance(0.6)) return json(mutator, problem, status, headers)
  return response(mutator, status, { 'content-type': 'text/html', ...headers }, '<h1>Busy</h1>')
}

function headerOf(head: string, name: string): string | undefined {
  return new RegExp(`^${name}: (.*)$`, 'im').exec(head)?.[1]
}

function offsets(...values: number[]): Buffer {
  const bytes = Buffer.alloc(values.length * polling.offsetBytes)
  for (const [i, value] of values.entries())
    polling.writeOffset(bytes, i * polling.offsetBytes, value)
  return bytes
}

/**
 * Acts as the entry point, the server API, and a gateway with WebSocket and long polling. It writes
 * HTTP and WebSocket itself, because libraries cannot send invalid bytes or join two steps.
 */
export class WebServer {
  readonly #faults: Faults
  readonly #gateway: string
  readonly #polled = new Map<string, Polled>()

  constructor(faults: Faults, gateway: string) {
    this.#faults = faults
    this.#gateway = gateway
  }

  /** Serves one connection. Returns the receiver of the client's bytes. */
  serve(wire: Wire): (bytes: Buffer) => void {
    let input = Buffer.alloc(0)
    let onMessage: ((bytes: Buffer) => void) | undefined
    // Both readers return the size of what they have read, or 0 if it is incomplete.
    const readRequest = (): number => {
      const bodyAt = input.indexOf('\r\n\r\n') + 4
      const head = input.toString('latin1', 0, bodyAt)
      const end = bodyAt + Number(headerOf(head, 'content-length') ?? 0)
      if (bodyAt < 4 || input.length < end) return 0
      if (headerOf(head, 'upgrade')) onMessage = this.#upgrade(wire, head)
      else this.#respond(wire, head, input.subarray(bodyAt, end))
      return end
    }
    const readMessage = (): number => {
      if (input.length < 6) return 0
      const length = input[1]! & 0x7f
      const [dataAt, end] = length < 126 ? [6, 6 + length] : [8, 8 + input.readUInt16BE(2)]
      if (input.length < end) return 0
      const data = input.subarray(dataAt, end).map((byte, i) => byte ^ input[dataAt - 4 + (i % 4)]!)
      const opcode = input[0]! & 0x0f
      if (opcode === 8) wire.end('close')
      else if (opcode < 8) onMessage!(Buffer.from(data))
      return end
    }
    const read = (): number => (onMessage ? readMessage() : readRequest())
    return bytes => {
      input = Buffer.concat([input, bytes])
      for (let size = read(); size > 0; size = read()) input = input.subarray(size)
    }
  }

  #upgrade(wire: Wire, head: string): (bytes: Buffer) => void {
    const faults = this.#faults
    const key = headerOf(head, 'sec-websocket-key') + webSocketGuid
    const accept = createHash('sha1').update(key).digest('base64')
    const headers = { connection: 'upgrade', upgrade: 'websocket', 'sec-websocket-accept': accept }
    faults.send('upgrade', wire, mutator => response(mutator, 101, headers), refusal)
    const write = (bytes: Buffer): void => {
      if (bytes.length === 0) return
      faults.send('WebSocket message', wire, mutator => {
        const isCompressed = mutator.or(head.includes('=zlib') && mutator.chance(0.2), [true])
        const data = mutator.bytes(isCompressed ? deflateSync(bytes) : bytes)
        return webSocketFrame(mutator.or(2, [0, 1, 3, 8, 9]), data, !mutator.mutates(), false)
      })
    }
    const end: Wire['end'] = ending => {
      if (ending === 'close') wire.write(webSocketFrame(8, undefined, true, false))
      wire.end(ending)
    }
    return serveFrames(faults, { write, end }, this.#gateway)
  }

  #respond(wire: Wire, head: string, body: Buffer): void {
    const [method, path = ''] = head.split(/[ ?]/)
    const send = (encode: Encode) => this.#faults.send(`${method} ${path}`, wire, encode, refusal)
    const sendJson = () => send(mutator => json(mutator, this.#valueAt(path)))
    const inHeader = headerOf(head, polling.pollingHeader)
    if (method === 'OPTIONS') send(mutator => response(mutator, 204, {}))
    else if (path === '/') this.#poll(inHeader ? Buffer.from(inHeader, 'hex') : body, send)
    else if (/"waitSeconds":[1-9]/.test(`${body}`)) setTimeout(sendJson, eventIntervalMs)
    else sendJson()
  }

  #valueAt(path: string): object {
    const { random } = this.#faults
    const expiresInMs = 3_600_000
    const operation = apiOperations.find(it => `/api${it.path}` === path)
    if (operation !== undefined) {
      const value = operation.response(random, 'ann') as { events?: object[] }
      const events = value.events?.map(event => ({ ...event, type: random.pick(eventTypes) }))
      return { ...value, events, isCurrent: true, nextPageToken: undefined }
    }
    if (path.startsWith('/v1/files')) return { id: 'a'.repeat(32), url: '/content', expiresInMs }
    const routes = { gateways: [this.#gateway], fallbacks: [], relays: [] }
    return { uid: 'ann', token: 'token', renewal: 'renewal', expiresInMs, ...routes }
  }

  #poll(request: Buffer, send: (encode: Encode) => void): void {
    const { open, receive, exchange } = polling.pollingOperations
    const { operation, secret, offset } = polling.decodePollingHead(request)
    const headers = { 'content-type': polling.pollingContentType }
    const reply = (status: number, ...parts: Buffer[]) =>
      send(mutator => response(mutator, status, headers, mutator.bytes(Buffer.concat(parts))))
    const polled = this.#polled.get(secret.join())
    if (polled === undefined) {
      if (operation === open) reply(200, this.#openPolling())
      else reply(polling.pollingStatuses.unknown)
      return
    }
    const rest = request.subarray(polling.pollingHeadBytes)
    const isExchange = operation === exchange
    const knownBytes = polled.readBytes - (isExchange ? polling.readOffset(rest, 0) : offset)
    if (operation !== receive && knownBytes >= 0) {
      const fresh = rest.subarray((isExchange ? polling.exchangeFieldsBytes : 0) + knownBytes)
      polled.readBytes += fresh.length
      polled.receive(fresh)
    }
    if (operation !== receive && !isExchange) reply(200, offsets(polled.readBytes))
    else {
      polled.wake = () => {
        const data = polled.output.subarray(offset)
        if (data.length === 0 && polled.state !== 'ended') return
        polled.wake = undefined
        if (data.length === 0) reply(polling.pollingStatuses.ended)
        else reply(200, isExchange ? offsets(polled.readBytes, offset) : offsets(), data)
      }
    }
    polled.wake?.()
  }

  /** Returns the secret of a new connection, and its first bytes. */
  #openPolling(): Buffer {
    const secret = randomBytes(polling.secretBytes)
    const polled: Omit<Polled, 'receive'> = { readBytes: 0, output: Buffer.alloc(0), state: 'open' }
    const wire: Wire = {
      write: bytes => {
        if (polled.state === 'open') polled.output = Buffer.concat([polled.output, bytes])
      },
      end: ending => {
        polled.state = ending === 'stall' ? 'stalled' : 'ended'
      }
    }
    const receive = serveFrames(this.#faults, wire, this.#gateway)
    this.#polled.set(secret.join(), Object.assign(polled, { receive }))
    return Buffer.concat([secret, polled.output])
  }
}
