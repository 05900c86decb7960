import { type JsonOptions, wholeNumber, withExample, withJson } from '@ringset/operations/cli'
import { exitCodes, print, printJson, tableRows, withProgress } from '@ringset/operations/terminal'
import type { SoakReport } from '@ringset/verify/bench'
import type { Command } from 'commander'
import { makeReportFolder } from '../../report-folder.ts'

interface SoakCommandOptions extends JsonOptions {
  readonly minutes: number
  readonly report?: string
}

/** A round takes minutes, so the progress line also shows the elapsed time at this interval. */
const progressMs = 8_000

const endings = {
  pass: { exitCode: exitCodes.done, text: 'passed: no node leaks resources' },
  fail: { exitCode: exitCodes.refused, text: 'failed' },
  inconclusive: { exitCode: exitCodes.inconclusive, text: 'inconclusive' }
} as const

/** @json chaos soak: `{ok, verdict, problems, undecided, operations, nodes, quietLogBytes}` */
export function configureSoak(command: Command): void {
  command
    .summary('check that nodes do not leak resources under a steady load')
    .description(
      'Runs three temporary nodes under a steady mixed load with faults. Exit code 0 only if their memory, descriptors, timers and listeners show no trend.'
    )
    .option(
      '--minutes <m>',
      'duration of the load; in less than an hour, growing memory is inconclusive',
      wholeNumber(5, 720),
      60
    )
    .option('--report <dir>', 'folder for soak.json, logs and heap snapshots')
  withExample(withJson(command), 'ringset chaos soak', 'ringset chaos soak --report ./soak')
  command.action(async ({ minutes, report: reportDirectory, json }: SoakCommandOptions) => {
    const { runSoak } = await import('@ringset/verify/bench')
    if (reportDirectory !== undefined) makeReportFolder(reportDirectory)
    const report = await withProgress('Ctrl-C cancels', (line, signal) => {
      const startMs = performance.now()
      let step = ''
      const show = (): void =>
        line.show(`${step}, ${Math.round((performance.now() - startMs) / 1_000)} s`)
      const timer = setInterval(show, progressMs)
      const onProgress = (text: string): void => {
        step = text
        show()
      }
      const soak = runSoak({ durationMs: minutes * 60_000, reportDirectory, signal, onProgress })
      return soak.finally(() => clearInterval(timer))
    })
    process.exitCode = endings[report.verdict].exitCode
    if (json) printJson(report)
    else for (const line of reportLines(report)) print(line)
  })
}

function reportLines({ verdict, problems, undecided, operations, nodes }: SoakReport): string[] {
  const counts = Object.entries(operations).map(([name, { succeeded, failed }]) => [
    name,
    `${succeeded}`,
    `${Object.values(failed).reduce((sum, count) => sum + count, 0)}`
  ])
  const sizes = Object.entries(nodes).flatMap(([node, series]) =>
    series.map(({ name, unit, values, isGrowing, ceilingBytes }) => {
      const shown = (value = 0) =>
        unit === 'bytes' ? `${Math.round(value / 1_024)} KiB` : `${value}`
      const trend = ceilingBytes
        ? `ceiling: ${shown(ceilingBytes)}`
        : isGrowing
          ? 'GROWS'
          : 'steady'
      return [node, name, shown(values[0]), shown(values.at(-1)), trend]
    })
  )
  return [
    ...tableRows(['operation', 'succeeded', 'failed'], counts).flat(),
    '',
    ...tableRows(['node', 'size', 'first', 'last', 'trend'], sizes).flat(),
    '',
    ...problems,
    ...undecided,
    endings[verdict].text
  ]
}
