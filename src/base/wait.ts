/*
 * Helpers for waiting in real time. For retries use `p-retry`, except in the size-limited browser
 * client, and for batches `p-map`. Roles use ticks instead.
 */

import type { Background, WorkKind } from './collections/turn-budget.ts'

export interface WaitOptions {
  /** Default: no limit. */
  readonly timeoutMs?: number | undefined
  /** The polling interval. */
  readonly intervalMs: number
  /** Aborting this signal has the same effect as the timeout. */
  readonly signal?: AbortSignal | undefined
}

/**
 * One shared listener per signal. Thousands of calls may use the same signal, and a listener for
 * each would be slow and trigger a Node warning.
 */
const watches = new WeakMap<AbortSignal, Set<() => void>>()

/**
 * Calls `listener` on abort, or immediately if the signal is already aborted. Returns a function
 * that removes the listener.
 */
export function whenAborted(signal: AbortSignal | undefined, listener: () => void): () => void {
  if (signal?.aborted) listener()
  if (signal === undefined || signal.aborted) return () => {}
  const listeners = watches.get(signal) ?? new Set()
  watches.set(signal, listeners.add(listener))
  // A signal ignores a listener that it already has.
  signal.addEventListener('abort', notify)
  return () => {
    listeners.delete(listener)
    if (listeners.size === 0) signal.removeEventListener('abort', notify)
  }
}

function notify(this: AbortSignal): void {
  for (const listener of watches.get(this)!) listener()
}

/** Resolves after the delay, or as soon as the signal aborts. */
export function pause(delayMs: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted) return Promise.resolve()
  return new Promise(resolve => {
    const end = (): void => {
      clearTimeout(timer)
      unwatch()
      resolve()
    }
    const timer = setTimeout(end, Math.max(delayMs, 0))
    const unwatch = whenAborted(signal, end)
  })
}

/** Visits each item in a background step. Rejects with the first exception, and then stops. */
export function inSteps<T>(
  background: Background,
  kind: WorkKind,
  items: Iterable<T>,
  visit: (item: T) => void
): Promise<void> {
  const iterator = items[Symbol.iterator]()
  return new Promise((resolve, reject) => {
    background.run(kind, () => {
      try {
        const { done, value } = iterator.next()
        if (done) resolve()
        else visit(value)
        return !done
      } catch (error) {
        reject(error)
        return false
      }
    })
  })
}

/**
 * A signal that aborts with `signal` or after `timeoutMs`. Either may be undefined. Unlike
 * `AbortSignal.timeout`, it accepts a fractional timeout.
 */
export function signalWithTimeout(signal?: AbortSignal, timeoutMs?: number): AbortSignal {
  const timeout = timeoutMs === undefined ? undefined : AbortSignal.timeout(Math.ceil(timeoutMs))
  return AbortSignal.any([signal, timeout].filter(source => source !== undefined))
}

/** Resolves with the result of `work`, or with undefined on timeout. The work is not cancelled. */
export async function within<T>(timeoutMs: number, work: Promise<T> | T): Promise<T | undefined> {
  const done = new AbortController()
  try {
    return await Promise.race([work, pause(timeoutMs, done.signal).then(() => undefined)])
  } finally {
    done.abort()
  }
}

/** Waits for `work`, or until the signal aborts. The work is not cancelled. */
export async function untilAborted(signal: AbortSignal, work: Promise<unknown>): Promise<void> {
  await new Promise<unknown>((resolve, reject) => {
    work.then(resolve, reject).finally(whenAborted(signal, () => resolve(undefined)))
  })
}

/**
 * Calls `look` until it returns something other than false or undefined, and resolves with that.
 * Resolves with undefined after the timeout. Rejects if `look` throws.
 * @param look the polling function. On the final poll, `isLast` is true, so that it can throw or
 *   return a partial result.
 */
export async function waitUntil<T>(
  look: (isLast: boolean) => Promise<T | false | undefined> | T | false | undefined,
  { timeoutMs = Number.POSITIVE_INFINITY, intervalMs, signal }: WaitOptions
): Promise<T | undefined> {
  const endMs = performance.now() + timeoutMs
  for (;;) {
    const isLast = performance.now() >= endMs || signal?.aborted === true
    const found = await look(isLast)
    if (found !== false && found !== undefined) return found
    if (isLast) return undefined
    await pause(intervalMs, signal)
  }
}

/**
 * A timeout that restarts with every sign of progress. A slow machine therefore gets the time that
 * it needs, and a stuck cluster times out after `limitMs`.
 */
export class Patience {
  readonly #limitMs: number
  #sinceMs = performance.now()
  #leastLeft = Number.POSITIVE_INFINITY
  #mostDone = Number.NEGATIVE_INFINITY

  constructor(limitMs: number) {
    this.#limitMs = limitMs
  }

  get isOver(): boolean {
    return performance.now() - this.#sinceMs >= this.#limitMs
  }

  renew(): void {
    this.#sinceMs = performance.now()
  }

  /**
   * Records the current counts. Only a new best value is considered progress, so a count that goes
   * up and down cannot extend the wait forever.
   */
  note(left: number, done = 0): void {
    if (left < this.#leastLeft || done > this.#mostDone) this.renew()
    this.#leastLeft = Math.min(this.#leastLeft, left)
    this.#mostDone = Math.max(this.#mostDone, done)
  }
}
