/** Any value that `await` would wait for, such as promises of other libraries. */
export function isThenable(value: unknown): value is PromiseLike<unknown> {
  try {
    return typeof (value as { then?: unknown } | null | undefined)?.then === 'function'
  } catch {
    // `await` rejects with the exception of the getter.
    return true
  }
}
