import { Buckets, Tally } from '@ringset/base/collections'
import { type HandlerOutcome, handlerOutcomes } from '@ringset/protocol/features'
import { poolIdOf, type StableVersion } from '@ringset/routing-table'

/** Recent statistics cover the current period and the preceding ones. */
const recent = { periodMs: 10_000, periods: 3 } as const
/**
 * Maximum number of series, one for each tenant, handler and version. Above it, the least recently
 * used one is dropped.
 */
const seriesMax = 2_000
/** Maximum series per tenant, so that one tenant cannot evict those of others. */
const seriesPerTenant = 768

/** Request counts by outcome, and the latency of requests that reached a handler. */
export class Counts {
  readonly outcomes = Object.fromEntries(handlerOutcomes.map(name => [name, 0])) as Record<
    HandlerOutcome,
    number
  >
  readonly latencyMs = new Buckets()
}

/** Statistics for one handler version. Requests that reached no instance have no version. */
export class Series {
  readonly labels: StableVersion
  /** The counts since the start of the gateway. */
  readonly total = new Counts()
  usedAtMs: number
  readonly #sinceMs: number
  #periods: { readonly number: number; readonly counts: Counts }[] = []

  constructor(labels: StableVersion, nowMs: number) {
    this.labels = labels
    this.usedAtMs = nowMs
    this.#sinceMs = nowMs
  }

  add(outcome: HandlerOutcome, latencyMs: number | undefined, nowMs: number): void {
    const number = Math.floor(nowMs / recent.periodMs)
    if (this.#periods.at(-1)?.number !== number) {
      this.#periods = [...this.#periods, { number, counts: new Counts() }].slice(-recent.periods)
    }
    for (const counts of [this.total, this.#periods.at(-1)!.counts]) {
      counts.outcomes[outcome]++
      if (latencyMs !== undefined) counts.latencyMs.observe(latencyMs)
    }
  }

  /** Returns the counts for the last 20 to 30 s, and the exact length of that period. */
  recent(nowMs: number): { readonly counts: Counts; readonly forMs: number } {
    const first = Math.floor(nowMs / recent.periodMs) - recent.periods + 1
    const sum = new Counts()
    for (const { number, counts } of this.#periods) {
      if (number < first) continue
      for (const name of handlerOutcomes) sum.outcomes[name] += counts.outcomes[name]
      sum.latencyMs.add(counts.latencyMs.counts())
    }
    return { counts: sum, forMs: nowMs - Math.max(first * recent.periodMs, this.#sinceMs) }
  }
}

/** A gateway's handler statistics. They outlive instance connections. */
export class HandlerStats {
  readonly #series = new Map<string, Series>()
  readonly #ofTenants = new Tally()

  all(): Series[] {
    return [...this.#series.values()]
  }

  has(labels: StableVersion): boolean {
    return this.#series.has(idOf(labels))
  }

  /** Returns the series with these labels, creating it if necessary. */
  of({ tenant, name, version }: StableVersion, nowMs: number): Series {
    const labels = { tenant, name, version }
    let series = this.#series.get(idOf(labels))
    if (series === undefined) {
      if (this.#isTenantFull(tenant)) {
        this.#removeOldest(this.all().filter(other => other.labels.tenant === tenant))
      } else if (this.#series.size >= seriesMax) this.#removeOldest(this.all())
      this.#ofTenants.add(tenant, 1)
      series = new Series(labels, nowMs)
      this.#series.set(idOf(labels), series)
    }
    series.usedAtMs = nowMs
    return series
  }

  /** Creates a series before its first request, unless that would evict another series. */
  prepare(labels: StableVersion, nowMs: number): void {
    if (this.#series.size < seriesMax && !this.#isTenantFull(labels.tenant)) this.of(labels, nowMs)
  }

  #isTenantFull(tenant: string): boolean {
    return tenant !== '' && this.#ofTenants.get(tenant) >= seriesPerTenant
  }

  #removeOldest(candidates: readonly Series[]): void {
    const { labels } = candidates.reduce((a, b) => (b.usedAtMs < a.usedAtMs ? b : a))
    this.#series.delete(idOf(labels))
    this.#ofTenants.add(labels.tenant, -1)
  }
}

const idOf = (labels: StableVersion): string => `${poolIdOf(labels)} ${labels.version}`
