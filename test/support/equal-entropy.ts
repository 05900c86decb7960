import crypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import { vi } from 'vitest'

/**
 * Calls `create` twice with identical random numbers and clocks. The results have the same ids,
 * like an object in two processes that were restored from one snapshot of memory.
 */
export function withEqualEntropy<T>(create: () => T): [T, T] {
  const bytes = crypto.randomBytes(256)
  const [uuid, float, wallMs, time] = [
    crypto.randomUUID(),
    Math.random(),
    Date.now(),
    process.hrtime()
  ]
  const spies = [
    vi.spyOn(crypto, 'randomBytes').mockImplementation(size => bytes.subarray(0, size)),
    vi.spyOn(crypto, 'randomUUID').mockReturnValue(uuid),
    vi.spyOn(Math, 'random').mockReturnValue(float),
    vi.spyOn(Date, 'now').mockReturnValue(wallMs),
    vi.spyOn(process, 'hrtime').mockReturnValue(time)
  ]
  syncBuiltinESMExports()
  try {
    return [create(), create()]
  } finally {
    for (const spy of spies) spy.mockRestore()
    syncBuiltinESMExports()
  }
}
