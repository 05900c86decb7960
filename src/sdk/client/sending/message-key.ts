import { sha256 } from '@noble/hashes/sha2.js'
import { platformBytes } from '@ringset/core/base/platform-bytes.ts'
import { firstKeyId } from '@ringset/core/protocol/message-key.ts'

/** The clientMsgId of an idempotency key. It is the same in every process. */
export function idOfKey(key: string): number {
  return idOf(sha256(platformBytes.encode(key)))
}

/** A random clientMsgId, for devices that do not know their used ids. */
export function freshKeyId(): number {
  return idOf(crypto.getRandomValues(new Uint8Array(8)))
}

/** An upper bound on the ids that a device uses per millisecond. */
const idsPerMs = 1_024

/**
 * The first sequential clientMsgId of a run that starts at this wall-clock time. It is above the
 * ids of all runs that have started earlier. A random part separates simultaneous runs.
 */
export function firstIdAt(wallMs: number): number {
  const id = Math.floor(wallMs) * idsPerMs + (freshKeyId() % idsPerMs)
  // A clock far in the future must leave room for the counter.
  return Math.min(id, firstKeyId - 2 ** 40)
}

/** A random `MessageOrder.stream`. */
export function freshStream(): number {
  return freshKeyId() % 2 ** 48
}

/** The first 52 bits. */
function idOf(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset)
  return firstKeyId + view.getUint32(0) * 2 ** 20 + (view.getUint32(4) >>> 12)
}
