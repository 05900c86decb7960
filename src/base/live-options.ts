/** A value that may change while the process runs can be passed as a function. */
export type Live<T> = T | (() => T)

export function present(value: Live<number>): number {
  return typeof value === 'function' ? value() : value
}

/**
 * Merges `given` with defaults. The result reflects later changes to `given`, such as cluster-wide
 * setting updates. It inherits from `given` through its prototype, so it cannot be spread.
 */
export function withDefaults<T extends object>(defaults: T, given: Partial<T> = {}): T {
  const options = Object.create(given)
  for (const [key, value] of Object.entries(defaults)) if (!(key in given)) options[key] = value
  return options
}
