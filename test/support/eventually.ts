import { setTimeout as pause } from 'node:timers/promises'
import { hangTimeoutMs } from './hang-timeout.ts'

const pollMs = 20

/**
 * Calls `look` until it returns a value other than false, null or undefined. Its errors are ignored
 * until the timeout, and then included in the rejection.
 */
export async function eventually<T>(
  what: string,
  withinMs: number,
  look: () => T | Promise<T>
): Promise<Exclude<T, false | null | undefined>> {
  const timeoutMs = hangTimeoutMs(withinMs)
  const endMs = performance.now() + timeoutMs
  let last: unknown
  for (;;) {
    try {
      const found = await look()
      if (found !== false && found !== undefined && found !== null) {
        return found as Exclude<T, false | null | undefined>
      }
      last = undefined
    } catch (error) {
      last = error
    }
    if (performance.now() > endMs) {
      throw new Error(`not within ${timeoutMs} ms: ${what}`, { cause: last })
    }
    await pause(pollMs)
  }
}
