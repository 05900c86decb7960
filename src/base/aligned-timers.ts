/**
 * The delay until the next multiple of `everyMs` on the process's clock. Checks that use it are due
 * together, so they wake an idle process once and not once each.
 */
export function alignedDelayMs(everyMs: number): number {
  // A timer may fire slightly early, and must not be set for the same multiple again.
  const marginMs = everyMs / 10
  return Math.ceil(everyMs + marginMs - ((performance.now() + marginMs) % everyMs))
}

/** Like `setInterval`, with `alignedDelayMs`. It does not keep the process running. */
export function everyAligned(everyMs: number, check: () => void): { stop(): void } {
  // Keep the functions, as an interval would, even if a test replaces the global ones.
  const { setTimeout, clearTimeout } = globalThis
  const start = () => setTimeout(run, alignedDelayMs(everyMs)).unref()
  const run = (): void => {
    timer = start()
    check()
  }
  let timer = start()
  return { stop: () => clearTimeout(timer) }
}
