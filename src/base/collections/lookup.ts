/** Like `Map.prototype.getOrInsertComputed`, which Hermes and older browsers lack. */
export function getOrInsert<K, V>(
  map: { get(key: K): V | undefined; set(key: K, value: V): unknown },
  key: NoInfer<K>,
  create: (key: K) => NoInfer<V>
): V {
  let value = map.get(key)
  if (value === undefined) {
    value = create(key)
    map.set(key, value)
  }
  return value
}

/**
 * Binary search: the index of the first item for which the condition holds, or the length if there
 * is none. The condition must hold for all later items too.
 */
export function firstWhere<T>(items: readonly T[], holds: (item: T) => boolean): number {
  let low = 0
  let high = items.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (holds(items[middle]!)) high = middle
    else low = middle + 1
  }
  return low
}
