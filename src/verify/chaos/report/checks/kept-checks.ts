import { counted, grouped } from '@ringset/base'
import type { KeptCount } from '#traffic/kept-data.ts'
import type { ReportCheck, RunFacts } from '../report-checks.ts'

/** Checks that the data from before the faults was found. A check without data is omitted. */
export function keptChecks(facts: RunFacts): ReportCheck[] {
  const { serviceCheck } = facts
  const kept = serviceCheck?.kept?.counts ?? []
  const scopes = {
    retries: kept.filter(({ isRetry }) => isRetry),
    'kept-data': kept.filter(({ isRetry, hasMoved }) => !isRetry && !hasMoved),
    'moved-data': kept.filter(({ hasMoved }) => hasMoved)
  }
  return Object.entries(scopes).flatMap(([name, counts]) => {
    // A claim names the kinds of data that move, so it needs all of them.
    return checkOf(name, counts, name === 'moved-data' ? unstoredData(facts) : []) ?? []
  })
}

/** Describes the kinds of data that could not be stored before the faults. */
export function unstoredData({ serviceCheck }: RunFacts): string[] {
  const unstored = [...(serviceCheck?.kept?.unstored ?? [])]
  return unstored.map(([kind, error]) => `${kind}s (not stored: ${error})`)
}

function checkOf(
  name: string,
  counts: readonly KeptCount[],
  unstored: readonly string[]
): ReportCheck | undefined {
  const kinds = [...new Set(counts.map(({ kind }) => kind))].sort().map(kind => {
    const own = counts.filter(count => count.kind === kind)
    const sum = (field: 'found' | 'lost' | 'unread'): number =>
      own.reduce((total, count) => total + count[field], 0)
    return { kind, found: sum('found'), lost: sum('lost'), unread: sum('unread') }
  })
  const seen = kinds.filter(({ found, lost }) => found + lost > 0)
  const lost = kinds.filter(({ lost }) => lost > 0)
  const unread = kinds.filter(({ unread }) => unread > 0)
  if (seen.length + unread.length === 0) return undefined
  const texts = (lost.length > 0 ? lost : seen).map(({ kind, found, lost }) =>
    lost > 0 ? `${grouped(lost)} of ${counted(found + lost, kind)}` : counted(found, kind)
  )
  return {
    name,
    ok: lost.length === 0 && (unread.length + unstored.length === 0 || 'unknown'),
    detail: `${lost.length > 0 ? 'lost or changed' : 'found again'}: ${texts.join(', ') || 'nothing'}`,
    examples: [...unread.map(({ kind }) => `${kind}s could not be read`), ...unstored]
  }
}
