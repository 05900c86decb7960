/*
 * Frames over HTTP long polling, for networks that block WebSocket. Both ends use this module. See
 * "Long polling" in docs/reference/protocol.md.
 */

export const pollingContentType = 'application/octet-stream'

/** The first byte of a request. */
export const pollingOperations = { open: 1, receive: 2, send: 3, close: 4 } as const

/** Statuses of the gateway, apart from 200. */
export const pollingStatuses = { invalid: 400, unknown: 404, ended: 410 } as const

export const secretBytes = 16
/** The operation, the secret of the connection, and an offset of 64 bits. */
export const pollingHeadBytes = 1 + secretBytes + 8
/**
 * Data in one request or response. A proxy passes it on only as a whole, which must not take so
 * long on a slow link that the connection seems to be lost.
 */
export const pollingDataBytes = 65_536
/** The gateway answers `receive` after this time at the latest. Many proxies wait for 30 s. */
export const pollingWaitMs = 20_000

export interface PollingHead {
  readonly operation: number
  readonly secret: Uint8Array
  /** `receive`: bytes that the client has received. Otherwise: bytes that it has sent before. */
  readonly offset: number
}

/** The body of a request. */
export function encodePollingRequest(
  { operation, secret, offset }: PollingHead,
  data: readonly Uint8Array[] = []
): Uint8Array<ArrayBuffer> {
  const body = new Uint8Array(data.reduce((sum, part) => sum + part.length, pollingHeadBytes))
  const view = new DataView(body.buffer)
  body[0] = operation
  body.set(secret, 1)
  view.setUint32(1 + secretBytes, Math.floor(offset / 2 ** 32))
  view.setUint32(5 + secretBytes, offset % 2 ** 32)
  let at = pollingHeadBytes
  for (const part of data) {
    body.set(part, at)
    at += part.length
  }
  return body
}

/** @param bytes at least `pollingHeadBytes`. */
export function decodePollingHead(bytes: Uint8Array): PollingHead {
  const view = new DataView(bytes.buffer, bytes.byteOffset, pollingHeadBytes)
  const offset = view.getUint32(1 + secretBytes) * 2 ** 32 + view.getUint32(5 + secretBytes)
  return { operation: bytes[0]!, secret: bytes.subarray(1, 1 + secretBytes), offset }
}

/** The first bytes of a list of buffers, without a copy. */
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
