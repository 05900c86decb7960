import { type ConfigProblem, describeProblem } from '@ringset/control/config'
import { coloured, note, paint } from '@ringset/operations/terminal'

/** Prints the warnings of a valid configuration on stderr. */
export function noteWarnings(file: string, warnings: readonly ConfigProblem[]): void {
  const word = paint('warning', 'yellow', coloured(process.stderr))
  for (const warning of warnings) note(`${word} ${describeProblem(file, warning)}`)
}
