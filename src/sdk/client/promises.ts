import { RingsetError } from '@ringset/base/errors.ts'
import { aborted } from './client-ended.ts'

/** Rejects with `late()` when the promise does not settle within `ms`. */
export function withTimeout<T>(
  promise: Promise<T>,
  ms: number,
  late: () => RingsetError = () => new RingsetError('TIMEOUT')
): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(late()), ms)
    promise.then(resolve, reject).finally(() => clearTimeout(timer))
  })
}

/** Whether `await` would wait for a value, such as another library's promise. */
export function isThenable(value: unknown): value is PromiseLike<unknown> {
  try {
    return typeof (value as { then?: unknown } | null | undefined)?.then === 'function'
  } catch {
    // The `then` getter threw, and `await` will reject with that exception.
    return true
  }
}

type OnAbort = (error: RingsetError) => void

/**
 * One shared listener per signal. Thousands of calls may use the same signal, and a listener for
 * each would be slow and trigger a Node warning.
 */
const watches = new WeakMap<AbortSignal, ReturnType<typeof newWatch>>()

/**
 * Calls `listener` on abort, or immediately if the signal is already aborted. Returns a function
 * that removes the listener.
 */
export function onAbort(signal: AbortSignal | undefined, listener: OnAbort): () => void {
  if (signal?.aborted) listener(aborted(signal))
  if (signal === undefined || signal.aborted) return () => {}
  const watch = watches.get(signal) ?? newWatch(signal)
  const { listeners, notify } = watch
  watches.set(signal, watch)
  if (listeners.add(listener).size === 1) signal.addEventListener('abort', notify)
  return () => {
    if (listeners.delete(listener) && listeners.size === 0)
      signal.removeEventListener('abort', notify)
  }
}

function newWatch(signal: AbortSignal) {
  const listeners = new Set<OnAbort>()
  const notify = (): void => {
    const error = aborted(signal)
    for (const listener of listeners) listener(error)
  }
  return { listeners, notify }
}

/** Rejects with CANCELLED when the signal is aborted before the promise settles. */
export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return promise
  return new Promise((resolve, reject) => {
    promise.then(resolve, reject).finally(onAbort(signal, reject))
  })
}
