/** A value that may change while the process runs can be passed as a function. */
export type Live<T> = T | (() => T)

export function present(value: Live<number>): number {
  return typeof value === 'function' ? value() : value
}

/**
 * The values of `given`, and the defaults for the others. The result follows later changes of the
 * values in `given`, which cluster-wide settings cause. It inherits them, so it cannot be spread.
 */
export function withDefaults<T extends object>(defaults: T, given: Partial<T> = {}): T {
  const options = Object.create(given)
  for (const [key, value] of Object.entries(defaults)) if (!(key in given)) options[key] = value
  return options
}
