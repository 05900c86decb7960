import { RingsetError } from '@ringset/base'
import { whenAborted } from '@ringset/base/async'
import { aborted } from './client-ended.ts'

/**
 * Rejects with `late()` when the promise does not settle within `ms`.
 * @param progress a counter. Each period in which it has changed is followed by another.
 */
export function withTimeout<T>(
  promise: Promise<T>,
  ms: number,
  late: () => RingsetError = () => new RingsetError('TIMEOUT'),
  progress: () => number = () => 0
): Promise<T> {
  return new Promise((resolve, reject) => {
    let timer: ReturnType<typeof setTimeout>
    const wait = (before: number): void => {
      timer = setTimeout(() => (progress() === before ? reject(late()) : wait(progress())), ms)
    }
    wait(progress())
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

/** Like `whenAborted`, but passes the error with which the call must fail. */
export function onAbort(
  signal: AbortSignal | undefined,
  listener: (error: RingsetError) => void
): () => void {
  return whenAborted(signal, () => listener(aborted(signal!)))
}

/** Rejects with CANCELLED when the signal is aborted before the promise settles. */
export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return promise
  return new Promise((resolve, reject) => {
    promise.then(resolve, reject).finally(onAbort(signal, reject))
  })
}
