import { platformBytes } from '@ringset/base/encoding'
import { firstKeyId } from '@ringset/protocol'
import { sha256 } from './sha256.ts'

/** Derives a clientMsgId from an idempotency key. Every process derives the same id. */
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
  // Cap the id, to leave room for the counter even if the clock is far in the future.
  return Math.min(id, firstKeyId - 2 ** 40)
}

/** A random `MessageOrder.stream`. */
export function freshStream(): number {
  return freshKeyId() % 2 ** 48
}

/** Builds an id from the first 52 bits of `bytes`. */
function idOf(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset)
  return firstKeyId + view.getUint32(0) * 2 ** 20 + (view.getUint32(4) >>> 12)
}
