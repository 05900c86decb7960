import type { Finding } from '@ringset/server/services/health/finding.ts'

export const ok = (check: string, text: string): Finding => ({
  check,
  level: 'ok',
  text,
  remedy: ''
})

export const warn = (check: string, text: string, remedy: string): Finding => ({
  check,
  level: 'warn',
  text,
  remedy
})

export const fail = (check: string, text: string, remedy: string): Finding => ({
  check,
  level: 'fail',
  text,
  remedy
})

/** The findings, or one `ok` finding with `text` if there are none. */
export function orOk(findings: readonly Finding[], check: string, text: string): Finding[] {
  return findings.length > 0 ? [...findings] : [ok(check, text)]
}

/** Groups of checks that assess the same subject by different metrics. */
const relatedChecks: readonly (readonly string[])[] = [
  ['resources', 'event-loops', 'cores'],
  ['disk-space', 'node-disks', 'disk-forecast'],
  ['config', 'configuration']
]

/**
 * Drops an `ok` finding if a related check reports a problem with the same subject, and a problem
 * that an earlier check has reported in the same words.
 */
export function withoutContradictions(findings: readonly Finding[]): Finding[] {
  const troubled = new Set(findings.filter(({ level }) => level !== 'ok').map(({ check }) => check))
  const isContradicted = (check: string): boolean =>
    relatedChecks.some(
      group => group.includes(check) && group.some(other => other !== check && troubled.has(other))
    )
  return findings.filter(({ check, level, text }) =>
    level === 'ok'
      ? !isContradicted(check)
      : findings.find(first => first.level === level && first.text === text)!.check === check
  )
}
