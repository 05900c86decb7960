import { counted, grouped } from '@ringset/base'
import type { Contender } from './contender.ts'
import { messageBytes } from './ledger.ts'
import { medianOf } from './median.ts'
import { type PairedRatio, pairedRatio, roundsMin, sideOf } from './paired.ts'
import type { Load, PhaseResult, RunResult } from './run.ts'

interface Row extends Pick<Contender, 'name' | 'guarantee'> {
  /** One for each round. */
  readonly runs: readonly RunResult[]
}

/** The result of `npm run compare`. The first row is compared with each of the others. */
export interface Comparison {
  readonly load: Omit<Load, 'warmUp' | 'timeout'>
  readonly machine: { readonly cores: number; readonly cpu: string; readonly node: string }
  readonly rows: readonly Row[]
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

/** The metrics by which the systems are ranked. */
function mainColumns({ load }: Comparison): Column[] {
  const saturated: Column[] = [
    ['ten contacts: messages/s', 'contacts', 'perSecond'],
    ['random recipients: messages/s', 'random', 'perSecond']
  ]
  return [
    ...(load.seconds > 0 ? saturated : []),
    [`at ${load.rate}/s: p50, ms`, 'steady', 'p50Ms'],
    ['p99, ms', 'steady', 'p99Ms'],
    ['CPU, % of a core', 'steady', 'serversPercent']
  ]
}

/** The result as Markdown: the paired ratios, a table for each phase, and the conditions. */
export function report(comparison: Comparison): string {
  const { rows, load } = comparison
  const columnsOf = (phase: Column[1]) =>
    stats.map(([title, figure]): Column => [title, phase, figure])
  const saturated = (title: string, phase: Column[1]) =>
    table(`${title}, ${load.inFlight} in flight`, rows, [
      ['messages/s', phase, 'perSecond'],
      ...columnsOf(phase)
    ])
  return [
    ...(rows.length > 1 ? [ratios(comparison)] : []),
    ...(load.seconds > 0
      ? [saturated('ten contacts', 'contacts'), saturated('random recipients', 'random')]
      : []),
    table(`at ${load.rate} messages/s`, rows, columnsOf('steady')),
    conditions(comparison)
  ].join('\n\n')
}

/** The ranking and its table. Two systems are ranked only where the interval excludes 1. */
export function summary(comparison: Comparison): string {
  const [own, ...others] = comparison.rows as [Row, ...Row[]]
  const ranking = (lead: string, column: Column): string => {
    const on = (side: number, words: string): string[] => {
      const rows = others.filter(other => sideOf(ratioOf(own, other, column)) === side)
      return rows.length === 0 ? [] : [`${words} ${rows.map(shortName).join(' and ')}`]
    }
    const parts = [
      ...on(1, 'higher than'),
      ...on(-1, 'lower than'),
      ...on(0, 'too close to rank against')
    ]
    return `- ${lead}: ${parts.join('; ')}.`
  }
  const columns = mainColumns(comparison)
  const leads = [
    'Throughput when users write to ten contacts',
    'Throughput with random recipients',
    'Median latency under normal load',
    'Tail latency (p99) under normal load',
    'CPU usage under normal load'
  ]
  const rows = comparison.rows.map((row, i) => ({
    ...row,
    name: `**${i === 0 ? 'ringset' : row.name}**: ${row.guarantee}`
  }))
  return [
    columns.map((column, i) => ranking(leads[i]!, column)).join('\n'),
    table('system: an acknowledged message is', rows, columns, values => shown(medianOf(values)))
  ].join('\n\n')
}

/** `NATS JetStream 2.15.1, push only` becomes `NATS (push only)`. */
function shortName({ name }: Row): string {
  const [product, variant] = name.split(', ') as [string, string?]
  return product.split(' ')[0] + (variant === undefined ? '' : ` (${variant})`)
}

/** JSON has no NaN, so a recorded result has null for a figure that was not measured. */
const valuesOf = ({ runs }: Row, [, phase, figure]: Column): number[] =>
  runs.map(run => run[phase]?.[figure] ?? Number.NaN)

const ratioOf = (own: Row, other: Row, column: Column): PairedRatio =>
  pairedRatio(valuesOf(own, column), valuesOf(other, column))

const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`

function ratios(comparison: Comparison): string {
  const [own, ...others] = comparison.rows as [Row, ...Row[]]
  const columns = mainColumns(comparison)
  const cell = ({ median, interval }: PairedRatio): string =>
    `${median.toFixed(2)}${interval ? ` (${interval.map(end => end.toFixed(2)).join('–')})` : ''}`
  return [
    line([`${own.name} ÷`, ...columns.map(([title]) => title)]),
    `|---|${'---|'.repeat(columns.length)}`,
    ...others.map(other =>
      line([other.name, ...columns.map(column => cell(ratioOf(own, other, column)))])
    ),
    '',
    own.runs.length < roundsMin
      ? `The median of the ratios within each round. A confidence interval needs ${roundsMin} rounds.`
      : 'The median of the ratios within each round, with its 95 % confidence interval.'
  ].join('\n')
}

function table(title: string, rows: readonly Row[], columns: readonly Column[], cell = spread) {
  return [
    line([title, ...columns.map(([title]) => title)]),
    `|---|${'---|'.repeat(columns.length)}`,
    ...rows.map(row => line([row.name, ...columns.map(column => cell(valuesOf(row, column)))]))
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

function conditions({ rows, load, machine }: Comparison): string {
  const { users, seconds, steadySeconds } = load
  const { cores, cpu, node } = machine
  const all = rows.flatMap(({ runs }) => runs)
  const total = (runs: readonly RunResult[], name: 'messages' | 'duplicates') =>
    runs.reduce((sum, run) => sum + run[name], 0)
  const duplicates = rows.flatMap(({ name, runs }) => {
    const count = total(runs, 'duplicates')
    return count > 0 ? `${name} delivered ${counted(count, 'duplicate')}` : []
  })
  const phases = all.flatMap(({ steady, contacts, random }) =>
    [steady, contacts ?? [], random ?? []].flat()
  )
  const others = phases.map(({ otherPercent }) => otherPercent)
  const verdict = medianOf(others) > otherPercentMax ? ': **repeat this on a quiet machine**' : ''
  return [
    `Median (lowest–highest) of ${counted(rows[0]!.runs.length, 'round')}, with ${users} users, ${messageBytes} bytes per message, ${steadySeconds} s at the steady rate and ${seconds} s per saturated phase, on ${cores} × ${cpu} with Node ${node}.`,
    `All ${grouped(total(all, 'messages'))} messages arrived; ${duplicates.join('; ') || 'none arrived twice'}.`,
    `100 % CPU is one core. Other work on the machine took ${Math.round(medianOf(others))} % in the median phase, and at most ${Math.round(Math.max(...others))} %${verdict}.`
  ].join('\n')
}
