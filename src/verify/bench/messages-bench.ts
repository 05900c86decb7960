import {
  type BenchOptions,
  type BenchReport,
  type BenchRun,
  describeEnvironment,
  rounded
} from './bench.ts'
import { countWork, nameOf } from './counts/counts.ts'
import { type DeployedOptions, deployedLayout } from './deployed-layout.ts'
import { Population, type PopulationSetup } from './population/population.ts'

const acked =
  'the sender has the msgid (fsynced on a majority of the home set), and the receiver has the message; further rows show each part'

/** Working sets for `bench messages`: one exceeds the router caches, and one fits in them. */
const workingSets = { large: 125_000, cached: 5_000 }
/**
 * Contacts per user when counting work. With more contacts, row reads would depend on the cache
 * size.
 */
const countedContacts = 10

export interface MessagesOptions extends BenchOptions, DeployedOptions {
  readonly layout: string
  readonly users: number
  readonly cached: boolean
  /** The number of conversations per user, as an alternative to a working set. */
  readonly contacts?: number | undefined
  /** See `CountsOptions`. Times are not measured in groups. */
  readonly groupSize?: number | undefined
  /** Messages per second for each fixed-rate measurement. */
  readonly rate?: readonly number[] | undefined
  /** Messages in flight for each saturation measurement. */
  readonly inFlight?: readonly number[] | undefined
  /** Warm-up time at each fixed rate, in seconds. */
  readonly warmUp: number
  /** Another build's `ringset.js`, to measure in alternation with this one. */
  readonly against?: string | undefined
  readonly rounds: number
  /** Measures only times or only counts. By default, both are measured. */
  readonly only?: 'times' | 'counts' | undefined
}

/**
 * Benchmarks chat messages end to end: replication to a majority of disks, acknowledgement and
 * delivery.
 */
export async function benchMessages(options: MessagesOptions): Promise<BenchReport> {
  const { against, rounds } = options
  const own: BenchRun[] = []
  const other: BenchRun[] = []
  for (let round = 0; round < rounds; round++) {
    if (against !== undefined) other.push(...(await measureMessages(options, against)))
    own.push(...(await measureMessages(options, undefined)))
  }
  const runs = [
    ...own,
    ...other.filter(run => run.perMessage).map(ofOtherBuild),
    ...ratios(own, other)
  ]
  return { suite: 'messages', acked, runs, environment: describeEnvironment() }
}

async function measureMessages(options: MessagesOptions, program: string | undefined) {
  const { seconds, users, cached, warmUp, only, contacts = countedContacts } = options
  const isChosen = options.rate !== undefined || options.inFlight !== undefined
  const { rate = isChosen ? [] : [1_000], inFlight = isChosen ? [] : [64, 512] } = options
  const conversations = cached ? workingSets.cached : workingSets.large
  const startedEach = Math.min(Math.ceil(conversations / users), Math.floor((users - 1) / 2))
  const shape = { online: users, conversationsEach: options.contacts ?? 2 * startedEach }
  const layout = deployedLayout(options)?.name ?? options.layout
  const loads = [
    ...rate.map(perSecond => ({ perSecond })),
    ...inFlight.map(count => ({ inFlight: count }))
  ]
  const measureTimes = async (population: Population): Promise<BenchRun[]> => {
    const runs: BenchRun[] = []
    for (const load of loads) {
      runs.push(
        await ('inFlight' in load
          ? population.saturation(nameOf(load), seconds, load.inFlight, warmUp)
          : population.steady(nameOf(load), seconds, load.perSecond, warmUp))
      )
    }
    return runs
  }
  const setup = { ...options, layout, program }
  const isTimed = only !== 'counts' && options.groupSize === undefined
  const times = isTimed ? await Population.run({ ...setup, shape }, measureTimes) : []
  const counts = only === 'times' ? [] : await countWork({ ...setup, contacts, loads })
  return [...times, ...counts]
}

function ofOtherBuild({ rows: [whole, ...parts], ...run }: BenchRun): BenchRun {
  const name = `${run.name}, other build`
  return { ...run, name, rows: whole === undefined ? [] : [{ ...whole, name }, ...parts] }
}

/** Returns the ratio of this build's medians to the other build's, for each measurement. */
function ratios(own: readonly BenchRun[], other: readonly BenchRun[]): BenchRun[] {
  const statsOf = ({ rows, perMessage }: BenchRun): Record<string, number> => {
    if (rows.length === 0) return { ...perMessage }
    const { perSecond, p50Ms, p99Ms } = rows.at(-1)!
    return { perSecond, 'delivery p50': p50Ms, 'delivery p99': p99Ms, ...perMessage }
  }
  const measured = new Map(other.filter(run => run.perMessage).map(run => [run.name, run]))
  return [...measured].map(([name, run]) => {
    const median = (runs: readonly BenchRun[], figure: string): number => {
      const values = runs.filter(run => run.name === name).map(run => statsOf(run)[figure] ?? 0)
      return values.sort((a, b) => a - b)[values.length >> 1]!
    }
    const facts = Object.keys(statsOf(run))
      .filter(figure => median(other, figure) > 0)
      .map(figure => [figure, rounded(median(own, figure) / median(other, figure))])
    return { name: `${name}, this build / other build`, rows: [], facts: Object.fromEntries(facts) }
  })
}

/** The phases in their default order. Overload comes last, because it leaves a backlog. */
export const phaseNames = [
  'silence',
  'saturation',
  'steady',
  'reconnect',
  'leader-change',
  'restart',
  'overload'
] as const

export interface Phase {
  readonly name: (typeof phaseNames)[number]
  /** The phase's duration. Defaults to the `seconds` option. */
  readonly seconds?: number | undefined
}

export interface PopulationOptions extends BenchOptions, PopulationSetup {
  readonly phases: readonly Phase[]
  /** Seconds to wait before measuring the idle cluster. */
  readonly settle: number
  /** The messages per second in the `steady` and `leader-change` phases. */
  readonly rate: number
  readonly inFlight: number
  /** Rate of `overload`, as a multiple of saturation. */
  readonly overload: number
  /** Seconds after which a client gives up on a message in `overload`. */
  readonly timeout: number
}

/** Runs phases on one population, in the given order. */
export async function benchPopulation(options: PopulationOptions): Promise<BenchReport> {
  const runs = await Population.run(options, async population => {
    const done: BenchRun[] = []
    for (const phase of options.phases) {
      if (phase.name === 'overload' && !done.some(({ name }) => name === 'saturation')) {
        done.push(await runPhase(population, { name: 'saturation' }, options, done))
      }
      done.push(await runPhase(population, phase, options, done))
    }
    return done
  })
  return { suite: 'population', acked, runs, environment: describeEnvironment() }
}

function runPhase(
  population: Population,
  phase: Phase,
  options: PopulationOptions,
  earlier: readonly BenchRun[]
): Promise<BenchRun> {
  const { name, seconds = options.seconds } = phase
  switch (name) {
    case 'silence':
      return population.silence(seconds, options.settle)
    case 'saturation':
      return population.saturation(name, seconds, options.inFlight)
    case 'steady':
      return population.steady(name, seconds, options.rate)
    case 'overload':
      return population.overload(seconds, {
        saturationPerSecond: earlier.findLast(run => run.name === 'saturation')!.rows[0]!.perSecond,
        factor: options.overload,
        timeoutMs: options.timeout * 1_000
      })
    case 'reconnect':
      return population.reconnect()
    case 'leader-change':
      return population.leaderChange(seconds, options.rate)
    case 'restart':
      return population.restart()
  }
}
