import type { HandlerStatsView, HandlerView } from '@ringset/control/status'
import { clean, paint, tableLines } from '@ringset/operations/terminal'

const errorOutcomes = ['failed', 'timeout', 'lost', 'overloaded', 'unavailable']
const busiestRows = 30

/** Formats an instance's in-flight handler count and its concurrency limit. */
export const runningText = ({ pending, concurrency }: HandlerView): string =>
  concurrency === 0 ? `${pending}` : `${pending} of ${concurrency}`

/**
 * A table with the rate, the errors and the latency of each handler and version in the last 30 s.
 * @param whomOf returns the text for an extra column that shows which users a version serves.
 */
export function statsLines(
  stats: readonly HandlerStatsView[],
  whomOf?: (row: HandlerStatsView) => string
): string[] {
  const head = ['handler', 'version', ...(whomOf ? ['serves'] : []), 'instances', 'req/s']
  const rows = stats.map(row => {
    const { name, tenant, version, isStable, instances, perSecond, p50Ms, p99Ms } = row
    return [
      (name || '(unknown names)') + (tenant && ` of ${tenant}`),
      clean(version || '-') + (isStable ? ' (stable)' : row.isRejected ? ' (rejected)' : ''),
      ...(whomOf ? [version === '' ? '-' : whomOf(row)] : []),
      version === '' ? '-' : instances,
      perSecond.toFixed(1),
      errorsText(row),
      ...[p50Ms, p99Ms].map(ms => (ms === 0 ? '-' : `≤ ${Math.ceil(ms)} ms`))
    ]
  })
  return tableLines([...head, 'errors', 'p50', 'p99'], rows)
}

/** Like `statsLines`, but omits the handlers with the fewest requests from a long table. */
export function busiestStatsLines(stats: readonly HandlerStatsView[]): string[] {
  const ranked = stats.toSorted((a, b) => b.perSecond - a.perSecond || b.instances - a.instances)
  const shown = new Set(ranked.slice(0, busiestRows))
  const omitted = stats.length - shown.size
  const lines = statsLines(stats.filter(row => shown.has(row)))
  return omitted === 0
    ? lines
    : [...lines, `and ${omitted} more: \`ringset app canary list\` shows all`]
}

function errorsText({ outcomes }: HandlerStatsView): string {
  const total = (names: readonly string[]) =>
    names.reduce((sum, one) => sum + (outcomes[one] ?? 0), 0)
  const errors = total(errorOutcomes)
  if (errors === 0) return '0'
  const share = Math.ceil((100 * errors) / total([...errorOutcomes, 'ok', 'refused']))
  return paint(`${share} % ${errorOutcomes.filter(name => outcomes[name]).join(', ')}`, 'yellow')
}
