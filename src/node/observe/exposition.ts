import { type Buckets, getOrInsert } from '@ringset/base/collections'

export type Labels = Readonly<Record<string, string | number>>
export type MetricType = 'counter' | 'gauge' | 'histogram'

export const expositionContentType = 'text/plain; version=0.0.4; charset=utf-8'

/**
 * The exported histogram bucket bounds. They are the same on all nodes, so that buckets can be
 * summed.
 */
const durationBoundsMs = { lowest: 2 ** -2, highest: 2 ** 16 }
const otherBounds = { lowest: 1, highest: 2 ** 20 }

/**
 * A metric's name under the Prometheus conventions: a prefix, `_total` at the end of a counter, and
 * seconds instead of milliseconds.
 */
export function exposedName(name: string, type: MetricType): string {
  const stem = (type === 'counter' ? name.replace(/_total$/, '') : name)
    .replace(/_ms$/, '_seconds')
    .replaceAll(/\W/g, '_')
  return `ringset_${stem}${type === 'counter' ? '_total' : ''}`
}

const divisorOf = (name: string): number => (/_ms(_total)?$/.test(name) ? 1_000 : 1)

/** One response in the Prometheus text format, version 0.0.4. */
export class Exposition {
  readonly #common: Labels
  readonly #help: Readonly<Record<string, string>>
  /**
   * The lines grouped by metric, because the format requires each metric's lines to be adjacent.
   */
  readonly #families = new Map<string, string[]>()

  /**
   * @param common the labels to add to every series.
   * @param help the metric descriptions, keyed by the names that are passed to the other methods.
   */
  constructor(common: Labels, help: Readonly<Record<string, string>>) {
    this.#common = common
    this.#help = help
  }

  counter(name: string, value: number, labels: Labels = {}): void {
    this.#add(name, 'counter', '', value / divisorOf(name), labels)
  }

  gauge(name: string, value: number | boolean, labels: Labels = {}): void {
    this.#add(name, 'gauge', '', Number(value) / divisorOf(name), labels)
  }

  histogram(name: string, buckets: Buckets, labels: Labels = {}): void {
    const divisor = divisorOf(name)
    const { lowest, highest } = divisor === 1 ? otherBounds : durationBoundsMs
    for (const { bound, count } of buckets.cumulative()) {
      if (bound < lowest || bound > highest) continue
      this.#add(name, 'histogram', '_bucket', count, { ...labels, le: bound / divisor })
    }
    this.#add(name, 'histogram', '_bucket', buckets.count, { ...labels, le: '+Inf' })
    this.#add(name, 'histogram', '_sum', buckets.sum / divisor, labels)
    this.#add(name, 'histogram', '_count', buckets.count, labels)
  }

  text(): string {
    return `${[...this.#families.values()].flat().join('\n')}\n`
  }

  #add(name: string, type: MetricType, suffix: string, value: number, labels: Labels): void {
    const family = exposedName(name, type)
    const lines = getOrInsert(this.#families, family, () => {
      const help = this.#help[name] ?? `Internal ${type}; it may change with any version.`
      return [`# HELP ${family} ${help}`, `# TYPE ${family} ${type}`]
    })
    const pairs = Object.entries({ ...this.#common, ...labels }).map(
      ([label, text]) => `${label}="${escaped(String(text))}"`
    )
    lines.push(`${family}${suffix}{${pairs.join(',')}} ${numberText(value)}`)
  }
}

function escaped(text: string): string {
  return text.replaceAll(/[\\"]/g, '\\$&').replaceAll('\n', '\\n')
}

function numberText(value: number): string {
  if (Number.isFinite(value) || Number.isNaN(value)) return String(value)
  return value > 0 ? '+Inf' : '-Inf'
}
