export type Level = 'ok' | 'warn' | 'fail'

/** Result of one check. Field names are stable. */
export interface Finding {
  /** Name of the check. */
  readonly check: string
  readonly level: Level
  readonly text: string
  /** Empty when there is no problem. */
  readonly remedy: string
}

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
