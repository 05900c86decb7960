import { RingsetError } from '../../base/errors.ts'

/** Rejects with `late()` when the promise does not settle within `ms`. */
export function inTime<T>(
  promise: Promise<T>,
  ms: number,
  late: () => RingsetError = () => new RingsetError('TIMEOUT')
): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(late()), ms)
    promise.then(resolve, reject).finally(() => clearTimeout(timer))
  })
}
