import { getOrInsert } from '@ringset/base/collections'

/** A kind of operation that still fails although the faults have ended. */
export interface LastingError {
  readonly kind: string
  /** The failures among the operations that began after the faults. */
  readonly count: number
  readonly lastCode: string
}

/** Fewer failures may be bad luck, such as a connection that was reset. */
const failuresMin = 3
/** The most failures that are remembered for each kind. */
const failuresMax = 1_000

interface Timeline {
  /** When the latest operation that has ended began. */
  lastMs: number
  readonly failures: { readonly beganMs: number; readonly code: string }[]
}

/**
 * Tells operations that keep failing from those that need a moment to recover. The time from the
 * end of the faults to a kind's last operation is halved: failures only in the first half are a
 * recovery. Successes in between prove nothing, because a fault may affect only some users.
 */
export class LastingErrors {
  readonly #timelines = new Map<string, Timeline>()

  /** @param code the error code; undefined after a success. */
  ended(kind: string, beganMs: number, code?: string): void {
    const timeline = getOrInsert(this.#timelines, kind, () => ({ lastMs: 0, failures: [] }))
    timeline.lastMs = Math.max(timeline.lastMs, beganMs)
    if (code !== undefined && timeline.failures.push({ beganMs, code }) > failuresMax)
      timeline.failures.shift()
  }

  since(healedMs: number): LastingError[] {
    return [...this.#timelines].flatMap(([kind, { lastMs, failures }]) => {
      const after = failures.filter(({ beganMs }) => beganMs >= healedMs)
      const late = after.findLast(({ beganMs }) => beganMs >= (healedMs + lastMs) / 2)
      if (late === undefined || after.length < failuresMin) return []
      return { kind, count: after.length, lastCode: late.code }
    })
  }
}
