import type { ReportCheck } from './report-checks.ts'

/** A failure of these checks is final, because later events cannot correct it. */
const safety = [
  ...['duplicates', 'order', 'reassigned', 'phantoms', 'content', 'recipients', 'session-log'],
  ...['reads', 'sequences', 'ownership', 'epochs', 'terms', 'leaders', 'history', 'processes']
]
/** These checks describe the state at the end, so an earlier result has no meaning. */
const ofTheEnd = ['loss', 'settled', 'serving']

/** Marks checks that need a complete drill as undecided. */
export function untilInterrupted(checks: readonly ReportCheck[]): ReportCheck[] {
  return checks.map(check => {
    const { name, ok, detail } = check
    if (ofTheEnd.includes(name)) {
      return { name, ok: 'unknown', detail: 'interrupted: needs a complete drill', examples: [] }
    }
    if (ok !== false || safety.includes(name)) return check
    return { ...check, ok: 'unknown', detail: `interrupted: ${detail}` }
  })
}
