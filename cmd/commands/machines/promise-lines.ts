import { withProgram } from '@ringset/operations/cli/invocation.ts'
import { paint } from '@ringset/operations/cli/terminal.ts'
import type { Verdict } from '@ringset/server/config/promises/promises.ts'

/** What a deployment promises, and how to get what it lacks. */
export function promiseLines(verdicts: readonly Verdict[]): string[] {
  const lines = verdicts.map(({ level, text, remedy }) =>
    level === 'ok'
      ? `  - ${text}`
      : `  - ${paint('warning', 'yellow')}: ${text}; ${withProgram(remedy)}`
  )
  return ['With this configuration:', ...lines]
}
