import { RingsetError } from '../../../base/errors.ts'
import { textOf } from '../../../config/text-of.ts'
import {
  type BenchOptions,
  type BenchReport,
  type BenchRun,
  describeEnvironment
} from '../bench.ts'
import { LatencyRecorder } from '../latency.ts'
import { closedLoop, type LoadPlan, type LoadResult, openLoop, pause } from '../load.ts'
import { natsVersion, QueueShape } from './queue-shape.ts'
import { RingsetShape } from './ringset-shapes.ts'
import { type Shape, type ShapeOptions, sendTimeoutMs, type Victim } from './shape.ts'

export const shapeNames = ['monolith', 'queue', 'layers', 'sets'] as const
export type ShapeName = (typeof shapeNames)[number]

export interface ShapesOptions extends BenchOptions {
  readonly shapes: readonly ShapeName[]
  readonly users: number
  /** Messages per second at the fixed rate, also during the crashes. */
  readonly rate: number
  /** Name or path of `nats-server`. */
  readonly nats: string
}

const bodyBytes = 128
const idBytes = 6
/** Each user writes to this many others. */
const contacts = 5
const inFlight = 256
/** The pause of a service manager before it starts a process again. */
const restartMs = 1_000
/** A message that takes longer is counted as delayed. */
const delayedMs = 250

/** The same load and the same crashes on four architectures: see docs/internals/shapes.md. */
export async function benchShapes(options: ShapesOptions): Promise<BenchReport> {
  const runs: BenchRun[] = []
  for (const name of options.shapes) {
    const version = name === 'queue' ? natsVersion(options.nats) : ''
    if (version === undefined) {
      options.onProgress(`queue: skipped, because ${options.nats} cannot be run (see --nats)`)
      continue
    }
    const traffic = new Traffic(options.users)
    options.onProgress(`${name}: starting`)
    const shape = await (name === 'queue'
      ? QueueShape.start(options.nats, traffic)
      : RingsetShape.start(name, traffic))
    try {
      const run = await measure(name, shape, traffic, options)
      runs.push(version ? { ...run, facts: { ...run.facts, nats: version } } : run)
    } finally {
      await shape.close()
    }
  }
  const acked = 'the sender has the acknowledgement, and the receiver has the message'
  return { suite: 'shapes', acked, runs, environment: describeEnvironment() }
}

async function measure(
  name: ShapeName,
  shape: Shape,
  traffic: Traffic,
  { seconds, rate, onProgress }: ShapesOptions
): Promise<BenchRun> {
  const message = () => traffic.message(shape)
  const plan = { warmupSeconds: Math.min(seconds, 3), seconds }
  // Saturation comes first, so that the code is compiled for all later phases.
  onProgress(`${name}: ${inFlight} messages in flight`)
  const cpu = new CpuMeter(shape.pids())
  const saturated = await closedLoop(message, { ...plan, inFlight, onWindow: cpu.onWindow })
  onProgress(`${name}: ${rate} messages per second`)
  const steady = await openLoop(message, { ...plan, perSecond: rate })
  const crashes = []
  for (const victim of ['connections', 'store'] as const) {
    onProgress(`${name}: killing a process that holds the ${victim}`)
    crashes.push(await crash(shape, victim, message, { seconds, rate }))
  }
  const [connections, store] = crashes as [Crash, Crash]
  return {
    name,
    rows: [
      rowOf(name, steady),
      rowOf('saturated', saturated),
      rowOf('gateway killed', connections),
      rowOf('store killed', store)
    ],
    facts: {
      processes: shape.pids().length,
      ...cpu.facts(saturated.count),
      delayedByGatewayCrash: connections.delayed,
      delayedByStoreCrash: store.delayed,
      acknowledgedButLost: traffic.lost,
      deliveredTwice: traffic.duplicates
    }
  }
}

function rowOf(name: string, { count, perSecond, failed, ...rest }: Omit<Crash, 'delayed'>) {
  const { p50Ms, p95Ms, p99Ms, p999Ms, maxMs } = rest
  return { name, count, perSecond, failed, p50Ms, p95Ms, p99Ms, p999Ms, maxMs }
}

type Crash = Omit<LoadResult, 'errors' | 'startedPerSecond'> & { readonly delayed: number }

/** Counts each message that is sent in `seconds` from the kill on, however late it arrives. */
async function crash(
  shape: Shape,
  victim: Victim,
  message: () => Promise<void>,
  { seconds, rate }: Pick<ShapesOptions, 'seconds' | 'rate'>
): Promise<Crash> {
  const latencies = new LatencyRecorder()
  let [delayed, failed, isCounting] = [0, 0, false]
  const counted = async (_n: number, _worker: number, dueMs: number): Promise<void> => {
    if (!isCounting) return message()
    await message().catch(() => failed++)
    const tookMs = performance.now() - dueMs
    latencies.record(tookMs)
    if (tookMs > delayedMs) delayed++
  }
  let restarted: Promise<unknown> | undefined
  const onWindow = async (edge: 'start' | 'end'): Promise<void> => {
    isCounting = edge === 'start'
    if (!isCounting) return
    const start = await shape.kill(victim)
    restarted = pause(restartMs)
      .then(start)
      .catch(error => error)
  }
  await openLoop(counted, { warmupSeconds: 1, seconds, perSecond: rate, onWindow })
  const failure = await restarted
  if (failure !== undefined) throw failure
  const summary = latencies.summary()
  return { ...summary, perSecond: summary.count / seconds, failed, delayed }
}

/** Numbers the messages, and notices lost and repeated ones. */
class Traffic implements ShapeOptions {
  readonly users: number
  lost = 0
  duplicates = 0
  /** What to call when a message arrives. It stays after a timeout. */
  readonly #undelivered = new Map<number, () => void>()
  #sent = 0

  constructor(users: number) {
    this.users = users
  }

  readonly onMessage = (body: Buffer): void => {
    const id = body.readUIntBE(0, idBytes)
    this.#undelivered.get(id)?.()
    if (!this.#undelivered.delete(id)) this.duplicates++
  }

  /** Resolves when the message is acknowledged and delivered. */
  async message(shape: Shape): Promise<void> {
    const id = this.#sent++
    const body = Buffer.alloc(bodyBytes, 'x')
    body.writeUIntBE(id, 0, idBytes)
    const from = id % this.users
    const to = (from + 1 + (Math.floor(id / this.users) % contacts)) % this.users
    this.#undelivered.set(id, () => {})
    await shape.send(from, to, body)
    if (!this.#undelivered.has(id)) return
    await new Promise<void>((resolve, reject) => {
      const timer = setTimeout(() => {
        this.lost++
        reject(new RingsetError('TIMEOUT'))
      }, sendTimeoutMs)
      this.#undelivered.set(id, () => {
        clearTimeout(timer)
        resolve()
      })
    })
  }
}

/** The processor time of some processes in a measured period. Only Linux reports it. */
class CpuMeter {
  readonly #pids: readonly number[]
  #micros: number[] = []

  constructor(pids: readonly number[]) {
    this.#pids = pids
  }

  readonly onWindow: NonNullable<LoadPlan['onWindow']> = async edge => {
    const before = edge === 'end' ? this.#micros : []
    this.#micros = this.#pids.map((pid, i) => cpuMicrosOf(pid) - (before[i] ?? 0))
  }

  /** The busiest process limits the rate when each has a processor of its own. */
  facts(messages: number): Record<string, number> {
    const total = this.#micros.reduce((sum, one) => sum + one, 0)
    if (!(total > 0 && messages > 0)) return {}
    return {
      cpuMicrosPerMessage: Math.round(total / messages),
      busiestProcessMicrosPerMessage: Math.round(Math.max(...this.#micros) / messages)
    }
  }
}

/** `utime` and `stime` of proc(5), which are in hundredths of a second. */
function cpuMicrosOf(pid: number): number {
  const stat = textOf(`/proc/${pid}/stat`) ?? ''
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  return (Number(fields[11]) + Number(fields[12])) * 10_000
}
