import type { Finding } from '@ringset/control/health'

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

/**
 * Drops the `ok` findings of each topic that has a problem, and a problem that was already reported
 * in the same words.
 */
export function withoutContradictions(findings: readonly Finding[]): Finding[] {
  const problems = findings.filter(({ level }) => level !== 'ok')
  return findings.filter(finding =>
    finding.level === 'ok'
      ? problems.every(problem => problem.check !== finding.check)
      : problems.find(first => first.text === finding.text) === finding
  )
}
