/* Raw HTTP/1.1, WebSocket and HTTP/2 encoders, for tests that must control every byte. */

/** The head of a request. @param line the method and the path. */
export function http(line: string, headers: readonly string[] = []): string {
  return [`${line} HTTP/1.1`, 'host: 127.0.0.1', ...headers, '', ''].join('\r\n')
}

export const upgradeHeaders: readonly string[] = [
  'connection: upgrade',
  'upgrade: websocket',
  'sec-websocket-version: 13',
  `sec-websocket-key: ${'A'.repeat(22)}==`
]

/** The request that opens a WebSocket. */
export function upgrade(...headers: string[]): string {
  return http('GET /', [...upgradeHeaders, ...headers])
}

/** A WebSocket frame with a mask of zeros. */
export function webSocketFrame(
  opcode: number,
  payload: Buffer = Buffer.alloc(0),
  isFinal = true,
  isMasked = true
): Buffer {
  const { length } = payload
  const lengthBytes = length < 126 ? 0 : length < 2 ** 16 ? 2 : 8
  const head = Buffer.alloc(2 + lengthBytes + (isMasked ? 4 : 0))
  head[0] = (isFinal ? 0x80 : 0) | opcode
  head[1] = (isMasked ? 0x80 : 0) | { 0: length, 2: 126, 8: 127 }[lengthBytes]
  if (lengthBytes === 2) head.writeUInt16BE(length, 2)
  if (lengthBytes === 8) head.writeBigUInt64BE(BigInt(length), 2)
  return Buffer.concat([head, payload])
}

export function http2Frame(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  const head = Buffer.from([0, 0, 0, type, flags, 0, 0, 0, 0])
  head.writeUIntBE(payload.length, 0, 3)
  head.writeUInt32BE(stream, 5)
  return Buffer.concat([head, payload])
}

/** What a client sends first: the preface, and its settings. */
export const http2Start: readonly Buffer[] = [
  Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
  http2Frame(4, 0, 0, Buffer.alloc(0))
]

/** The frame that opens a stream, by default of a POST. */
export function http2Headers(stream: number, fields: Record<string, string>): Buffer {
  const all = { ':method': 'POST', ':scheme': 'http', ':authority': 'n1', ...fields }
  // Literal fields without compression: RFC 7541, section 6.2.2.
  const block = Object.entries(all).flatMap(([name, value]) => [0, ...text(name), ...text(value)])
  return http2Frame(1, 4, stream, Buffer.from(block))
}

/** A string with its length: RFC 7541, sections 5.1 and 5.2. */
function text(value: string): number[] {
  const bytes = Buffer.from(value)
  if (bytes.length < 127) return [bytes.length, ...bytes]
  const length = [127]
  let rest = bytes.length - 127
  for (; rest >= 128; rest >>= 7) length.push(0x80 | (rest & 127))
  return [...length, rest, ...bytes]
}

/** The bytes of an HTTP/2 connection that makes one POST request. */
export function http2Post(fields: Record<string, string>, body: Buffer): Buffer[] {
  return [...http2Start, http2Headers(1, fields), http2Frame(0, 1, 1, body)]
}
