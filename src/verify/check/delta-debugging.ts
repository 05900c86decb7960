/**
 * Searches for the fewest items that still cause a failure (delta debugging, Zeller and
 * Hildebrandt). It yields each subset to try, and is resumed with whether that subset failed too,
 * so that the caller may run it synchronously or not, and may stop at any time. At the end, the
 * last subset that failed needs each of its items.
 */
export function* subsetsToTry<T>(items: readonly T[]): Generator<T[], void, boolean> {
  if (items.length === 0 || (yield [])) return
  let kept = items
  for (let parts = 2; kept.length > 1;) {
    let part = 0
    for (; part < parts; part++) {
      const from = Math.floor((part * kept.length) / parts)
      const to = Math.floor(((part + 1) * kept.length) / parts)
      const without = kept.toSpliced(from, to - from)
      if (!(yield without)) continue
      kept = without
      break
    }
    if (part < parts) parts = Math.max(2, parts - 1)
    else if (parts >= kept.length) return
    else parts = Math.min(kept.length, parts * 2)
  }
}
