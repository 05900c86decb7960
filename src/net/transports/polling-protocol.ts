/*
 * Frames over HTTP long polling, for networks that block WebSocket. Both ends use this module. See
 * "Long polling" in docs/reference/protocol.md.
 */

export const pollingContentType = 'application/octet-stream'
/**
 * A GET carries its request in this header, in hexadecimal. Proxies such as Squid keep the
 * connection alive only for requests without a body, and they log URLs.
 */
export const pollingHeader = 'ringset-polling'
/** The query parameter that distinguishes a polling GET from a WebSocket upgrade. */
export const pollingParameter = 'poll'

/** The first byte of a request. */
export const pollingOperations = { open: 1, receive: 2, send: 3, close: 4, exchange: 5 } as const

/** The gateway's status codes other than 200. */
export const pollingStatuses = { invalid: 400, unknown: 404, ended: 410, unreachable: 502 } as const

export const secretBytes = 16
export const offsetBytes = 8
/** The size of a request head: the operation, the connection's secret, and an offset. */
export const pollingHeadBytes = 1 + secretBytes + offsetBytes
/**
 * The size of the fields after an `exchange` head: the data offset, and a flag byte that requests a
 * brief wait.
 */
export const exchangeFieldsBytes = offsetBytes + 1
/** Limit on the data in a GET. Most proxies accept headers of 8 KiB. */
export const pollingHeaderDataBytes = 1_024
/**
 * Maximum data per request or response. A proxy forwards it only when it is complete, and on a slow
 * link that must not take so long that the connection appears lost.
 */
export const pollingDataBytes = 65_536
/** The longest time that the gateway holds a `receive`. Many proxies time out after 30 s. */
export const pollingWaitMs = 20_000
/** The shorter wait that is used when the client's browser is low on connections. */
export const briefWaitMs = 250

export interface PollingHead {
  readonly operation: number
  readonly secret: Uint8Array
  /** How many bytes the client has received or, for `send` and `close`, has already sent. */
  readonly offset: number
}

/** Encodes a request body. */
export function encodePollingRequest(
  { operation, secret, offset }: PollingHead,
  data: readonly Uint8Array[] = []
): Uint8Array<ArrayBuffer> {
  const body = new Uint8Array(data.reduce((sum, part) => sum + part.length, pollingHeadBytes))
  body[0] = operation
  body.set(secret, 1)
  writeOffset(body, 1 + secretBytes, offset)
  let at = pollingHeadBytes
  for (const part of data) {
    body.set(part, at)
    at += part.length
  }
  return body
}

/**
 * Decodes the head of a request.
 * @param bytes the request, which must be at least `pollingHeadBytes` long.
 */
export function decodePollingHead(bytes: Uint8Array): PollingHead {
  const offset = readOffset(bytes, 1 + secretBytes)
  return { operation: bytes[0]!, secret: bytes.subarray(1, 1 + secretBytes), offset }
}

/** Encodes the fields between an `exchange` request's head and its data. */
export function exchangeFields(sentBytes: number, isBrief: boolean): Uint8Array {
  const fields = new Uint8Array(exchangeFieldsBytes)
  writeOffset(fields, 0, sentBytes)
  fields[offsetBytes] = Number(isBrief)
  return fields
}

/** Writes 64 bits, big-endian. */
export function writeOffset(bytes: Uint8Array, at: number, offset: number): void {
  let rest = offset
  for (let i = offsetBytes - 1; i >= 0; i--) {
    bytes[at + i] = rest % 256
    rest = Math.floor(rest / 256)
  }
}

/** Reads an offset. The caller must have checked that `bytes` contains all 64 bits. */
export function readOffset(bytes: Uint8Array, at: number): number {
  let offset = 0
  for (let i = 0; i < offsetBytes; i++) offset = offset * 256 + bytes[at + i]!
  return offset
}

/** Returns up to `limitBytes` from the start of a list of buffers, without copying. */
export function firstBytes<T extends Uint8Array>(parts: readonly T[], limitBytes: number): T[] {
  const first: T[] = []
  let leftBytes = limitBytes
  for (const part of parts) {
    if (leftBytes <= 0) break
    first.push(part.subarray(0, leftBytes) as T)
    leftBytes -= part.length
  }
  return first
}

/** Removes the first bytes from a list of buffers. */
export function dropBytes<T extends Uint8Array>(parts: T[], sizeBytes: number): void {
  let leftBytes = sizeBytes
  let whole = 0
  while (whole < parts.length && parts[whole]!.length <= leftBytes) {
    leftBytes -= parts[whole++]!.length
  }
  parts.splice(0, whole)
  if (leftBytes > 0) parts[0] = parts[0]!.subarray(leftBytes) as T
}
