import { within } from '@ringset/base/async'
import { LatencyRecorder, type LatencySummary } from '../../src/verify/bench/latency.ts'
import { closedLoop, type Operation, openLoop } from '../../src/verify/bench/load.ts'
import { signInAll } from '../../src/verify/traffic/driver.ts'
import type { Contender, Send, Service } from './contender.ts'
import { type CpuUsage, startCpuMeter } from './cpu-meter.ts'
import { Ledger } from './ledger.ts'
import { Sandbox } from './sandbox.ts'

export interface Load {
  readonly users: number
  /** Messages per second in the steady phase. */
  readonly rate: number
  /** Messages in flight in the saturated phase. */
  readonly inFlight: number
  /** The measured time of each saturated phase, or 0 to leave them out. */
  readonly seconds: number
  /** The measured time of the steady phase. */
  readonly steadySeconds: number
  /** Warm-up time for each phase, in seconds. Default: what the contender needs. */
  readonly warmUp?: number
  /** Seconds after the end of a phase in which all its messages must arrive. */
  readonly timeout: number
}

export interface PhaseResult extends LatencySummary, CpuUsage {
  readonly perSecond: number
  /** Includes the warm-up, so that refusals at the beginning of a burst count. */
  readonly refusals: number
  /** CPU time of the servers for each message. */
  readonly cpuMicros: number
  /** Stored receipts for each 100 messages; NaN if the contender has never counted one. */
  readonly receiptsPercent: number
}

export interface RunResult {
  /** A fixed rate, with ten contacts for each user. */
  readonly steady: PhaseResult
  /** Saturation, with ten contacts for each user. */
  readonly contacts: PhaseResult | undefined
  /** Saturation, with random recipients. Many of these messages start a conversation. */
  readonly random: PhaseResult | undefined
  readonly messages: number
  readonly duplicates: number
}

/** The same for all contenders. Each phase has warmed up their processes for the next. */
const saturationWarmUpSeconds = { contacts: 4, random: 1 }
const signInsAtOnce = 20
const below = (count: number): number => Math.floor(Math.random() * count)

/** Starts a contender, measures it, and removes it. Rejects unless all messages have arrived. */
export async function run(
  contender: Contender,
  load: Load,
  signal?: AbortSignal
): Promise<RunResult> {
  await using sandbox = new Sandbox()
  const interrupt = () => sandbox.fail(new Error('Interrupted.'))
  signal?.throwIfAborted()
  signal?.addEventListener('abort', interrupt)
  try {
    return await Promise.race([sandbox.failure, measure(contender, load, sandbox)])
  } finally {
    signal?.removeEventListener('abort', interrupt)
  }
}

async function measure(contender: Contender, load: Load, sandbox: Sandbox): Promise<RunResult> {
  const { users, rate, inFlight, seconds, warmUp = contender.warmUpSeconds } = load
  const service = await contender.start(sandbox, users)
  const ledger = new Ledger(sandbox.fail)
  const senders = new Array<Send>(users)
  const connect = async (user: number): Promise<void> => {
    senders[user] = await service.connect(user, text => ledger.received(user, text))
  }
  await signInAll(senders.keys(), connect, undefined, signInsAtOnce)

  // A failed message ends the run and stays pending, so that no loop sends another one for it.
  const exchange = (reach: number) =>
    new Promise(resolve => {
      const from = below(users)
      const distance = 1 + below(Math.min(reach, users - 1))
      const to = (from + (below(2) === 0 ? distance : users - distance)) % users
      const { id, text, arrival } = ledger.add(to)
      Promise.all([senders[from]!(to, text, id), arrival]).then(resolve, sandbox.fail)
    })
  // The users form a ring. A user's contacts are the five neighbours on either side.
  const toContacts = { service, ledger, load, exchange: () => exchange(5) }
  const toAnyone = { ...toContacts, exchange: () => exchange(users) }
  const steady = await phase(toContacts, warmUp, { perSecond: rate, seconds: load.steadySeconds })
  const saturate = (traffic: Traffic, warmUpSeconds: number) =>
    seconds > 0 ? phase(traffic, load.warmUp ?? warmUpSeconds, { inFlight, seconds }) : undefined
  const contacts = await saturate(toContacts, saturationWarmUpSeconds.contacts)
  const random = await saturate(toAnyone, saturationWarmUpSeconds.random)
  const stored = (await service.stored?.()) ?? ledger.sent
  if (stored !== ledger.sent) throw new Error(`${stored} of ${ledger.sent} messages were stored.`)
  return { steady, contacts, random, messages: ledger.sent, duplicates: ledger.duplicates }
}

interface Traffic {
  readonly service: Service
  readonly ledger: Ledger
  readonly load: Load
  /** Sends a message between two users, and waits for its acknowledgement and arrival. */
  exchange(): Promise<unknown>
}

async function phase(
  { service, ledger, load, exchange }: Traffic,
  warmupSeconds: number,
  pace: { seconds: number } & ({ perSecond: number } | { inFlight: number })
): Promise<PhaseResult> {
  const latencies = new LatencyRecorder()
  let readCpu: (() => CpuUsage) | undefined
  let cpu: CpuUsage | undefined
  const receipts: Partial<Record<'start' | 'end', Promise<number> | undefined>> = {}
  const onWindow = async (edge: 'start' | 'end'): Promise<void> => {
    if (edge === 'start') readCpu = startCpuMeter(service.pids)
    else cpu = readCpu!()
    receipts[edge] = service.receipts?.()
  }
  // Messages that finish after the measured period count too: the slowest ones are among them.
  const operation: Operation = async (_n, _worker, dueMs) => {
    await exchange()
    if (readCpu !== undefined) latencies.record(performance.now() - dueMs)
  }
  const refusalsBefore = await service.refusals()
  const plan = { ...pace, warmupSeconds, onWindow }
  const loop = 'inFlight' in plan ? closedLoop(operation, plan) : openLoop(operation, plan)
  const result = await within((warmupSeconds + pace.seconds + load.timeout) * 1_000, loop)
  if (result === undefined) {
    const problem =
      ledger.missing > 0
        ? `${ledger.missing} of ${ledger.sent} messages have not arrived`
        : 'Acknowledgements are missing'
    throw new Error(`${problem} ${load.timeout} s after the load has ended.`)
  }
  const refusals = (await service.refusals()) - refusalsBefore
  const { perSecond } = result
  const [before = 0, after = 0] = await Promise.all([receipts.start, receipts.end])
  const receiptsPercent =
    after > 0 ? (100 * (after - before)) / (perSecond * pace.seconds) : Number.NaN
  const cpuMicros = (10_000 * cpu!.serversPercent) / perSecond
  return { ...latencies.summary(), ...cpu!, perSecond, refusals, cpuMicros, receiptsPercent }
}
