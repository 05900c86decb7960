import { createHash, randomBytes } from 'node:crypto'

/**
 * Random bytes that differ even between processes restored from the same memory snapshot. Node's
 * generator state is part of the snapshot, so the clocks are mixed in.
 */
function freshBytes(): Buffer {
  const moment = `${Date.now()} ${process.hrtime()} ${process.pid}`
  return createHash('sha256').update(randomBytes(16)).update(moment).digest()
}

/** 128 random bits, as 22 characters. */
export function freshDeviceId(): string {
  return freshBytes().toString('base64url', 0, 16)
}

/** A random integer from 1 to 2^48 − 1. */
export function freshId48(): number {
  return freshBytes().readUIntBE(0, 6) || 1
}
