import { type BenchOptions, type BenchReport, type BenchRun, describeEnvironment } from './bench.ts'
import { Population, type PopulationSetup } from './population.ts'

const acked =
  'the sender has the msgid (fsynced on a majority of the home set), and the receiver has the message; further rows show each part'

/** Conversations of `bench messages`: more than the caches of the routers hold, or fewer. */
const workingSets = { large: 125_000, cached: 5_000 }

export interface MessagesOptions extends BenchOptions {
  readonly layout: string
  readonly users: number
  readonly cached: boolean
}

/**
 * Chat messages: from the client to the disks of a majority, back as an acknowledgement, and on to
 * the receiver.
 */
export async function benchMessages(options: MessagesOptions): Promise<BenchReport> {
  const { seconds, users, cached } = options
  const conversations = cached ? workingSets.cached : workingSets.large
  const startedEach = Math.min(Math.ceil(conversations / users), Math.floor((users - 1) / 2))
  const shape = { online: users, conversationsEach: 2 * startedEach }
  const runs = await Population.run({ ...options, shape }, async population => [
    await population.saturation('64 in flight', seconds, 64),
    await population.saturation('512 in flight', seconds, 512),
    await population.steady('1,000/s offered', seconds, 1_000)
  ])
  return { suite: 'messages', acked, runs, environment: describeEnvironment() }
}

/** In the default order. Overload is the last one, because it leaves a backlog. */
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
  /** Default: `seconds` of the options. */
  readonly seconds?: number | undefined
}

export interface PopulationOptions extends BenchOptions, PopulationSetup {
  readonly phases: readonly Phase[]
  /** Seconds before silence is measured. */
  readonly settle: number
  /** Messages per second of `steady` and `leader-change`. */
  readonly rate: number
  readonly inFlight: number
  /** Rate of `overload`, as a multiple of saturation. */
  readonly overload: number
  /** Seconds after which a client gives up a message in `overload`. */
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
