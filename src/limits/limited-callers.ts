import type { LimitAction, LimitLabel } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'

/** The length of a period. A report covers the current and the previous period. */
export const periodMs = 5 * 60_000
/** For each limit: how many callers are tracked per period, and how many a report names. */
const countedMax = 32
const namedMax = 5

/** Placeholder for a caller whose name may contain a secret, and must not appear in reports. */
export const hiddenCaller = ''

/** How often a limit was hit recently, and by which callers. */
export interface LimitUse {
  readonly limit: string
  /**
   * What the limit counts, and its setting, as in `LimitRule`. A fixed limit has an empty
   * `setting`.
   */
  readonly counts: string
  readonly setting: string
  readonly delayed: number
  readonly refused: number
  /** The callers that hit the limit, most frequent first. */
  readonly callers: string[]
}

type Actions = Record<LimitAction, number>
type Period = Map<string, Actions & { readonly callers: Map<string, number> }>

/**
 * Tracks which callers have hit the limits of one process. The memory is bounded: a new caller
 * replaces the one with the lowest count and inherits that count, which keeps every frequent caller
 * (Space-Saving: Metwally, Agrawal and El Abbadi, 2005).
 */
export class LimitedCallers {
  /** The number of delays and refusals of each limit since the start of the process. */
  readonly totals = new Map<string, Actions>()
  readonly #labels = new Map<string, LimitLabel>()
  readonly #nowMs: () => number
  #present: Period = new Map()
  #earlier: Period = new Map()
  #periodEndMs = 0

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /** Records an expected hit, which is in the totals but in no report. */
  count({ name }: LimitLabel, action: LimitAction): void {
    getOrInsert(this.totals, name, () => ({ delayed: 0, refused: 0 }))[action]++
  }

  /** Records that a caller hit a limit. A report counts a `hiddenCaller`, but does not name it. */
  add(label: LimitLabel, caller: string, action: LimitAction): void {
    const limit = label.name
    this.#labels.set(limit, label)
    this.#advance()
    this.count(label, action)
    const use = getOrInsert(this.#present, limit, () => ({
      delayed: 0,
      refused: 0,
      callers: new Map()
    }))
    use[action]++
    if (caller === hiddenCaller) return
    const { callers } = use
    let count = callers.get(caller)
    if (count === undefined && callers.size >= countedMax) {
      const [rarest, least] = [...callers].reduce((a, b) => (b[1] < a[1] ? b : a))
      callers.delete(rarest)
      count = least
    }
    callers.set(caller, (count ?? 0) + 1)
  }

  /** The limits that were hit in the last one to two periods. */
  report(): LimitUse[] {
    this.#advance()
    return [...new Set([...this.#earlier.keys(), ...this.#present.keys()])].map(limit => {
      const { counts, setting = '' } = this.#labels.get(limit)!
      const sums = { delayed: 0, refused: 0 }
      const byCaller = new Map<string, number>()
      for (const use of [this.#earlier.get(limit), this.#present.get(limit)]) {
        sums.delayed += use?.delayed ?? 0
        sums.refused += use?.refused ?? 0
        for (const [caller, count] of use?.callers ?? []) {
          byCaller.set(caller, (byCaller.get(caller) ?? 0) + count)
        }
      }
      const ranked = [...byCaller].sort((a, b) => b[1] - a[1]).slice(0, namedMax)
      return { limit, counts, setting, ...sums, callers: ranked.map(([caller]) => caller) }
    })
  }

  #advance(): void {
    const nowMs = this.#nowMs()
    if (nowMs < this.#periodEndMs) return
    const isNext = nowMs < this.#periodEndMs + periodMs
    this.#earlier = isNext ? this.#present : new Map()
    this.#present = new Map()
    this.#periodEndMs = (isNext ? this.#periodEndMs : nowMs) + periodMs
  }
}
