import { counted, grouped } from '@ringset/base/counted.ts'
import { describeEnvironment } from '@ringset/verify/bench/bench.ts'
import { medianOf } from '../support/builds/median.ts'
import type { Contender } from './contender.ts'
import { messageBytes } from './ledger.ts'
import type { Load, PhaseResult, RunResult } from './run.ts'

export interface Row extends Pick<Contender, 'name' | 'guarantee'> {
  readonly runs: readonly RunResult[]
}

type Column = readonly [
  title: string,
  phase: 'steady' | 'contacts' | 'random',
  figure: keyof PhaseResult
]

const stats = [
  ['p50, ms', 'p50Ms'],
  ['p99, ms', 'p99Ms'],
  ['longest wait, ms', 'maxMs'],
  ['refusals', 'refusals'],
  ['receipts stored, %', 'receiptsPercent'],
  ['server CPU per message, µs', 'cpuMicros'],
  ['driver CPU, %', 'driverPercent']
] as const

/** Above this share of a core, other work on the machine distorts the result. */
const otherPercentMax = 25

/** The result as Markdown: a table for each phase, the conditions, and the README's summary. */
export function report(rows: readonly Row[], load: Load): string {
  const columnsOf = (phase: Column[1]) =>
    stats.map(([title, figure]): Column => [title, phase, figure])
  const saturated = (title: string, phase: Column[1]) =>
    table(`${title}, ${load.inFlight} in flight`, rows, [
      ['messages/s', phase, 'perSecond'],
      ...columnsOf(phase)
    ])
  const summary: Column[] = [
    ['ten contacts: messages/s', 'contacts', 'perSecond'],
    ['random recipients: messages/s', 'random', 'perSecond'],
    [`at ${load.rate}/s: p99, ms`, 'steady', 'p99Ms'],
    ['CPU, % of a core', 'steady', 'serversPercent']
  ]
  const withGuarantees = rows.map(row => ({ ...row, name: `**${row.name}**: ${row.guarantee}` }))
  return [
    saturated('ten contacts', 'contacts'),
    saturated('random recipients', 'random'),
    table(`at ${load.rate} messages/s`, rows, columnsOf('steady')),
    conditions(rows, load),
    table('system: an acknowledged message is', withGuarantees, summary, values =>
      shown(medianOf(values))
    )
  ].join('\n\n')
}

function table(title: string, rows: readonly Row[], columns: readonly Column[], cell = spread) {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`
  return [
    line([title, ...columns.map(([title]) => title)]),
    `|---|${'---|'.repeat(columns.length)}`,
    ...rows.map(({ name, runs }) =>
      line([name, ...columns.map(([, phase, figure]) => cell(runs.map(run => run[phase][figure])))])
    )
  ].join('\n')
}

/** The median, with the lowest and the highest value if they differ. */
function spread(values: readonly number[]): string {
  const [lowest, highest] = [Math.min(...values), Math.max(...values)].map(shown)
  return `${shown(medianOf(values))}${lowest === highest ? '' : ` (${lowest}–${highest})`}`
}

function shown(value: number): string {
  if (Number.isNaN(value)) return '–'
  return value < 10 ? `${Number(value.toFixed(1))}` : grouped(Number(value.toPrecision(3)))
}

function conditions(rows: readonly Row[], { users, seconds }: Load): string {
  const { cores, cpu, node } = describeEnvironment()
  const all = rows.flatMap(({ runs }) => runs)
  const total = (runs: readonly RunResult[], name: 'messages' | 'duplicates') =>
    runs.reduce((sum, run) => sum + run[name], 0)
  const duplicates = rows.flatMap(({ name, runs }) => {
    const count = total(runs, 'duplicates')
    return count > 0 ? `${name} delivered ${counted(count, 'duplicate')}` : []
  })
  const otherPercent = Math.max(
    ...all.flatMap(run => [
      run.steady.otherPercent,
      run.contacts.otherPercent,
      run.random.otherPercent
    ])
  )
  const verdict = otherPercent > otherPercentMax ? ': **repeat this on a quiet machine**' : ''
  return [
    `Median (lowest–highest) of ${counted(rows[0]!.runs.length, 'round')}, with ${users} users, ${messageBytes} bytes per message and ${seconds} s per phase, on ${cores} × ${cpu} with Node ${node}.`,
    `All ${grouped(total(all, 'messages'))} messages arrived; ${duplicates.join('; ') || 'none arrived twice'}.`,
    `100 % CPU is one core. Other work on the machine took up to ${Math.round(otherPercent)} %${verdict}.`
  ].join('\n')
}
