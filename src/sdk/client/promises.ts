import { RingsetError } from '@ringset/core/base/errors.ts'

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

/** Any value that `await` would wait for, such as promises of other libraries. */
export function isThenable(value: unknown): value is PromiseLike<unknown> {
  try {
    return typeof (value as { then?: unknown } | null | undefined)?.then === 'function'
  } catch {
    // `await` rejects with the exception of the getter.
    return true
  }
}
