import type { Verdict } from '@ringset/control/config'
import { paint, withProgram } from '@ringset/operations/terminal'

/** What a deployment guarantees, and how to obtain the missing guarantees. */
export function guaranteeLines(verdicts: readonly Verdict[]): string[] {
  const lines = verdicts.map(({ level, text, remedy }) =>
    level === 'ok'
      ? `  - ${text}`
      : `  - ${paint('warning', 'yellow')}: ${text}; ${withProgram(remedy)}`
  )
  return ['With this configuration:', ...lines]
}
