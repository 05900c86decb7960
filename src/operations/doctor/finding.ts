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

/** The forecast for one disk. */
export interface DiskOutlook {
  /** The first of the nodes that share the disk. */
  readonly node: string
  /** Names all nodes that share the disk, as in `m1` or `a1 and 8 other nodes`. */
  readonly nodes: string
  readonly freeBytes: number
  /** The daily growth of the data on the disk. Undefined in the first days. */
  readonly growthBytesPerDay: number | undefined
  /** The forecast as text, such as `full in about 19 days`. */
  readonly forecast: string
  /** The disk is full within 30 days, but is not full yet. */
  readonly isUrgent: boolean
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

/** Groups of checks that judge one subject by different figures. */
const relatedChecks: readonly (readonly string[])[] = [
  ['resources', 'event-loops', 'cores'],
  ['disk-space', 'node-disks', 'disk-forecast'],
  ['config', 'configuration']
]

/** Omits each `ok` finding of a subject about which a related check reports a problem. */
export function withoutContradictions(findings: readonly Finding[]): Finding[] {
  const troubled = new Set(findings.filter(({ level }) => level !== 'ok').map(({ check }) => check))
  const isContradicted = (check: string): boolean =>
    relatedChecks.some(
      group => group.includes(check) && group.some(other => other !== check && troubled.has(other))
    )
  return findings.filter(({ check, level }) => level !== 'ok' || !isContradicted(check))
}
