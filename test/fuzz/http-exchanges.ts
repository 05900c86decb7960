import type { Reads } from '@ringset/operations/console-api'
import { upgradeHeaders } from '../support/wire-bytes.ts'
import { type Exchange, type Exchanges, placeholders, type Scene } from './exchange.ts'
import type { Mutator } from './mutator.ts'
import type { Operation } from './openapi-requests.ts'

const methods = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS', 'CONNECT', 'TRACE']
/** Groups of headers that change how a server reads a request, or sends its response. */
const protocolHeaders: readonly (readonly string[])[] = [
  ['expect: 100-continue'],
  ['expect: more'],
  ['connection: close'],
  ['connection: keep-alive'],
  ['connection: upgrade', 'upgrade: h2c'],
  upgradeHeaders,
  ['transfer-encoding: chunked'],
  ['content-length: 5'],
  ['content-length: 99999999999']
]
const otherHeaders = [
  ...['range: bytes=0-0', 'range: bytes=9-1,-5', 'if-none-match: *', 'if-range: "a"'],
  ...['accept-encoding: br, gzip', 'content-encoding: gzip', 'accept: text/event-stream'],
  ...['origin: https://a.invalid', 'origin: http://127.0.0.1', 'origin: null', 'host: ['],
  ...['access-control-request-method: POST', 'access-control-request-headers: authorization'],
  ...['x-forwarded-for: 192.0.2.1, ::1', 'cookie: a=%; b', 'accept-language: zh;q=x'],
  ...['authorization: Basic Og==', 'idempotency-key: once', 'last-event-id: 1'],
  ...['content-type: multipart/form-data; boundary=a', 'sec-websocket-protocol: mqtt, ,'],
  ...['sec-websocket-extensions: permessage-deflate; a=', 'trailer: a', 'te: trailers']
]

/** One HTTP/1.1 request. */
export function request(
  mutator: Mutator,
  method: string,
  target: string,
  given: readonly string[] = [],
  body?: Buffer
): Buffer {
  const headers = mutator.mutates(0.3) ? [...given] : ['host: 127.0.0.1', ...given]
  if (mutator.mutates(3)) headers.push(...mutator.pick(protocolHeaders))
  if (mutator.mutates(3)) headers.push(...mutator.some(3, () => mutator.pick(otherHeaders)))
  const isChunked = body !== undefined && mutator.chance(0.2)
  if (body)
    headers.push(isChunked ? 'transfer-encoding: chunked' : `content-length: ${body.length}`)
  const version = mutator.mutates(0.3) ? mutator.pick(['1.0', '0.9', '2.0']) : '1.1'
  const path = mutator.mutates(0.3)
    ? mutator.pick(['*', `http://[${target}`, `/${target}`])
    : target
  const fields = headers.map(header =>
    mutator.mutates(0.5) ? header.replace(/(?<=: ).*/, value => mutator.text(value)) : header
  )
  const line = `${mutator.or(method, methods)} ${mutator.bytes(path, 0.5)} HTTP/${version}`
  const head = Buffer.from([line, ...fields, '', ''].join('\r\n'))
  return Buffer.concat([head, ...(!body ? [] : isChunked ? chunksOf(mutator, body) : [body])])
}

function chunksOf(mutator: Mutator, body: Buffer): Buffer[] {
  const parts: Buffer[] = []
  const sizeBytes = Math.ceil(body.length / (mutator.mutates(5) ? mutator.pick([2, 50, 2_000]) : 1))
  for (let at = 0; at < body.length; at += sizeBytes) {
    const chunk = body.subarray(at, at + sizeBytes)
    parts.push(Buffer.from(`${chunk.length.toString(16)}\r\n`), chunk, Buffer.from('\r\n'))
  }
  return [
    ...parts,
    Buffer.from(mutator.or('0\r\n\r\n', ['0;a=b\r\na: b\r\n\r\n', 'ffffffffff\r\n']))
  ]
}

function jsonRequest(
  mutator: Mutator,
  method: string,
  target: string,
  headers: readonly string[],
  value: unknown
): Buffer {
  const body = mutator.bytes(JSON.stringify(mutator.value(value, false)) ?? '', 0.5)
  return request(mutator, method, target, [...headers, 'content-type: application/json'], body)
}

function call({ mutator, uid }: Scene, operation: Operation, headers: readonly string[]): Buffer {
  const { method } = operation
  const target = operation.target(mutator, uid)
  const value = operation.body(mutator, uid)
  if (value !== undefined) return jsonRequest(mutator, method, target, headers, value)
  const isUpload = method === 'PUT' || method === 'PATCH'
  return request(mutator, method, target, headers, isUpload ? mutator.noise(300) : undefined)
}

const bearer = (secret: string): string[] => [`authorization: Bearer ${secret}`]

function calls(routes: 'entryOperations' | 'apiOperations', secret?: (scene: Scene) => string) {
  return {
    messages: scene => {
      const headers = secret === undefined ? [] : bearer(secret(scene))
      return scene.mutator.some(4, () => call(scene, scene.mutator.pick(scene[routes]), headers))
    }
  } satisfies Exchange
}

/** Requests without a body for these paths, with any method. */
export function anyMethod(paths: readonly string[]): Exchange {
  return {
    messages: ({ mutator }) =>
      mutator.some(4, () => {
        const method = mutator.chance(0.5) ? 'GET' : mutator.pick(methods)
        return request(mutator, method, mutator.pick(paths))
      })
  }
}

export const ok = /^HTTP\/1.1 200 /

function get(path: string, headers: (scene: Scene) => readonly string[] = () => []): Exchange {
  return { messages: scene => [request(scene.mutator, 'GET', path, headers(scene))], answer: ok }
}

/** The type ensures that every console read is listed. */
const consoleReads = Object.keys({
  hello: 0,
  overview: 0,
  history: 0,
  statistics: 0,
  'past-alerts': 0,
  doctor: 0,
  people: 0,
  'all-people': 0,
  groups: 0,
  'team-links': 0,
  guests: 0,
  calls: 0,
  choices: 0,
  user: 0,
  group: 0,
  'group-members': 0,
  trace: 0,
  keys: 0,
  settings: 0,
  audit: 0,
  reports: 0
} satisfies Record<keyof Reads, 0>)

const consoleMark = 'x-ringset-console: 1'
const asOperator = (scene: Scene) => [consoleMark, ...bearer(scene.consolePlaceholder)]

/** @param writes an operator may stop the cluster, so `run` is only for others. */
function consoleCalls(headers: (scene: Scene) => readonly string[], writes: string[]): Exchange {
  return {
    messages: scene => {
      const { mutator } = scene
      return mutator.some(3, () => {
        if (mutator.chance(0.3)) {
          const path = `/console/api/${mutator.pick(writes)}`
          const order = mutator.pick([{ id: 'a' }, { do: 'ban', uid: 'bob' }])
          return jsonRequest(mutator, 'POST', path, headers(scene), order)
        }
        const name = encodeURIComponent(mutator.text('bob').toWellFormed())
        const path = `/console/api/${mutator.pick(consoleReads)}?name=${name}`
        return request(mutator, 'GET', `${path}&known=${mutator.value(0, true)}`, headers(scene))
      })
    }
  }
}

export const entryExchanges: Exchanges = {
  'the page': get('/'),
  'files of the pages': anyMethod([
    ...['/', '/index.html', '/assets/', '/assets/../a', '/manifest.webmanifest', '/none'],
    ...['/console', '/console/', '/console/reports/a', '/v1/openapi.json', '/v1/login']
  ]),
  'routes before sign-in': calls('entryOperations'),
  'routes of a user': calls('entryOperations', () => placeholders.token),
  'a read of a user': get('/v1/devices', () => bearer(placeholders.token)),
  'the console before sign-in': consoleCalls(() => [consoleMark], ['plan', 'run', 'issue', 'stop']),
  'the console': consoleCalls(asOperator, ['plan', 'stop']),
  'a read of an operator': get('/console/api/overview', asOperator)
}

function apiCall(path: string, secret: (scene: Scene) => string): Exchange {
  return {
    messages: scene => [jsonRequest(scene.mutator, 'POST', path, bearer(secret(scene)), {})],
    answer: ok
  }
}

export const apiExchanges: Exchanges = {
  'a call with a key': apiCall('/v1/get-key', scene => scene.keyPlaceholder),
  'a call of a user': apiCall('/v1/list-conversations', () => placeholders.token),
  'other paths': anyMethod(['/', '/openapi.json', '/v1/get-key', '/v1/events?since=']),
  'methods without a key': calls('apiOperations'),
  'methods with a key': calls('apiOperations', scene => scene.keyPlaceholder),
  'methods of a user': calls('apiOperations', () => placeholders.token),
  events: get('/v1/events?device=d', () => bearer(placeholders.token))
}

export const monitorExchanges: Exchanges = {
  'a probe': get('/healthz'),
  'all paths': anyMethod(['/metrics', '/healthz', '/readyz', '/readyz?gateway=t1', '/drained', '/'])
}
