import { setTimeout as pause } from 'node:timers/promises'
import { dataFolder } from '@ringset/control/config'
import { userCallsPerSecond } from '../../../src/services/api/callers.ts'
import { type Inspected, inspectNode } from '../../../src/verify/bench/counts/inspected.ts'
import { hangTimeoutMs } from '../hang-timeout.ts'
import type { TestCluster } from '../test-cluster.ts'
import { heapGrowthBytes } from './heap-growth.ts'
import { startTarget } from './hostile-state.ts'
import { type Answer, Attack, type Port, type Probe } from './probes.ts'

/**
 * The work that one probe causes per second, if the attacker sends it as often as the limits allow.
 */
export interface Finding {
  readonly probe: Probe
  readonly outcome: string
  readonly requests: number
  readonly cpuMs: number
  readonly rowsRead: number
  readonly answerBytes: number
  /** 0 unless it is counted. */
  readonly allocatedBytes: number
  /** The longest time for which the node served no one else. This is not a rate. */
  readonly stretchMs: number
}

/**
 * The default limits of a user, per second. The search turns them off, and counts the charges. The
 * rate of a key varies, so its work is compared at the rate of a user.
 */
const allowed = { workBytes: 2 * 1024 * 1024, sentBytes: 64 * 1024 }
const callsPerSecond: Partial<Record<Port, number>> = {
  http: userCallsPerSecond,
  grpc: userCallsPerSecond,
  entry: 20,
  key: 1_000,
  // Each of these probes is a new connection.
  anonymous: 100
}
const withoutLimits = {
  limits: {
    readBytesPerSecondPerUser: 0,
    workBytesPerSecondPerTenant: 0,
    sendBytesPerSecondPerUser: 0
  },
  entry: { requestsPerMinutePerUser: 1_000_000 }
}

/** These destroy what other probes need, so they run last, in this order. */
const destructive = [
  /remove/,
  /recall/,
  /RETENTION|SETTINGS/,
  /leave-group|dissolve/,
  /DELETE.*devices|logout|sign-out/,
  /(ban|deactivate|erase)-user|delete-bot/
]

/** A probe is repeated until it has taken this time, up to a maximum count. */
const repeatMs = 40
const repeatsMax = 24
/** The node's periodic work may also fall into a confirmation, but a real cost is in each one. */
const confirmationsMax = 3

export const inspect = (test: TestCluster): Promise<Inspected> =>
  inspectNode(dataFolder(test.directory).nodeLogFile('n1'))

/** What a node has used since the previous reading. */
export interface Usage {
  readonly cpuMs: number
  readonly stretchMs: number
  readonly rssBytes: number
}

/**
 * Runs in the node, and measures its main thread with Linux scheduler statistics. A stretch is the
 * time between two calls of a fast timer, without the time in which other processes had the CPU.
 */
const usageMeter = `(() => {
  const { readFileSync } = process.getBuiltinModule('node:fs')
  const read = () => {
    const [ran, waited] = readFileSync('/proc/thread-self/schedstat', 'latin1').split(' ')
    return { cpuMs: ran / 1e6, ownMs: performance.now() - waited / 1e6 }
  }
  let last = read()
  let usage = { startMs: last.cpuMs, stretchMs: 0, rssBytes: 0 }
  setInterval(() => {
    const now = read()
    usage.stretchMs = Math.max(usage.stretchMs, now.ownMs - last.ownMs)
    last = now
  }, 2).unref()
  const sample = () => { usage.rssBytes = Math.max(usage.rssBytes, process.memoryUsage.rss()) }
  setInterval(sample, 100).unref()
  globalThis.takeUsage = () => {
    sample()
    last = read()
    const taken = { ...usage, cpuMs: last.cpuMs - usage.startMs }
    usage = { startMs: last.cpuMs, stretchMs: 0, rssBytes: 0 }
    return taken
  }
})()`

/** Returns the function that reads the usage of the node. */
export async function meterUsage(node: Inspected): Promise<() => Promise<Usage>> {
  const evaluate = async (expression: string) => {
    const answer = await node.post('Runtime.evaluate', { expression, returnByValue: true })
    return (answer as { result: { value: Usage } }).result.value
  }
  await evaluate(usageMeter)
  return () => evaluate('takeUsage()')
}

async function countersOf(test: TestCluster) {
  const { metrics } = await test.cluster.control.node('n1').status()
  return {
    workBytes: (metrics.user_work_bytes_total ?? 0) + (metrics.key_work_bytes_total ?? 0),
    deliveryBytes: metrics.user_delivery_bytes_total ?? 0,
    sentBytes: metrics.user_sent_bytes_total ?? 0,
    rowsRead: metrics.router_rows_read_total ?? 0
  }
}

/** Sends a probe until the call rate limit, which cannot be turned off, lets it pass. */
async function sendAdmitted(probe: Probe): Promise<Answer> {
  for (let attempt = 0; ; attempt++) {
    const answer = await probe.send()
    if (answer.outcome !== 'RATE_LIMITED' || attempt === 1 || probe.port === 'entry') return answer
    await pause(Math.min(answer.retryAfterMs, 1_000))
  }
}

/**
 * A node is idle if it stays below these amounts within `windowMs`. With little CPU time, even a
 * busy node allocates little, but it still reads rows.
 */
const idle = { bytes: 1024 * 1024, rows: 100, windowMs: 250, timeoutMs: hangTimeoutMs(60_000) }

async function untilIdle(test: TestCluster, node: Inspected, last: Probe): Promise<void> {
  for (const endMs = performance.now() + idle.timeoutMs; performance.now() < endMs;) {
    const { rowsRead } = await countersOf(test)
    await heapGrowthBytes.start(node)
    await pause(idle.windowMs)
    const bytes = await heapGrowthBytes.stop(node)
    if (bytes < idle.bytes && (await countersOf(test)).rowsRead - rowsRead < idle.rows) return
  }
  throw new Error(`The node is still busy ${idle.timeoutMs} ms after "${last.name}".`)
}

export interface SearchOptions {
  readonly program: string
  /** Whether to count allocations instead of measuring time. */
  readonly isCounting: boolean
  readonly only?: RegExp
  /**
   * Such a finding is measured again when the node is idle, with all its requests, and the last
   * result counts. The first one may include work that an earlier probe has left, and on a busy
   * machine it attributes the node's periodic work to a single request.
   */
  readonly needsConfirmation?: (finding: Finding) => boolean
}

/** Runs each probe against a node with hostile state: see docs/internals/testing.md. */
export async function searchCosts({
  program,
  isCounting,
  only,
  needsConfirmation
}: SearchOptions): Promise<Finding[]> {
  const { test, target, close } = await startTarget(program, withoutLimits)
  await using cleanups = new AsyncDisposableStack()
  cleanups.defer(close)
  const attack = new Attack(target)
  cleanups.defer(() => attack.disconnect())
  using node = await inspect(test)
  const untimed = async () => ({ cpuMs: 0, stretchMs: 0 })
  const takeUsage = isCounting ? untimed : await meterUsage(node)
  const counter = isCounting ? heapGrowthBytes : undefined
  const measure = async (probe: Probe, withinMs: number): Promise<Finding> => {
    // The first request fills the caches, and lets V8 compile its code.
    let answer = await sendAdmitted(probe)
    const before = await countersOf(test)
    await counter?.start(node)
    await takeUsage()
    const sums = { requests: 0, sentBytes: 0, answerBytes: 0 }
    const most = probe.port in callsPerSecond ? repeatsMax / 8 : repeatsMax
    for (const endMs = performance.now() + withinMs; sums.requests < most;) {
      answer = await sendAdmitted(probe)
      sums.requests++
      sums.sentBytes += answer.sentBytes
      sums.answerBytes += answer.answerBytes
      if (performance.now() > endMs) break
    }
    const { cpuMs, stretchMs } = await takeUsage()
    const bytes = (await counter?.stop(node)) ?? 0
    const after = await countersOf(test)
    const rate = callsPerSecond[probe.port]
    const sentBytes = rate
      ? sums.sentBytes - 1024 * sums.requests
      : after.sentBytes - before.sentBytes
    const seconds = Math.max(
      rate ? sums.requests / rate : 0,
      // Only users have a byte rate limit.
      ['key', 'anonymous'].includes(probe.port) ? 0 : sentBytes / allowed.sentBytes,
      (after.workBytes - before.workBytes) / allowed.workBytes,
      // For other probes, the readers pay for the events, which does not slow the sender.
      probe.operation === 'sync'
        ? (after.deliveryBytes - before.deliveryBytes) / allowed.workBytes
        : 0
    )
    return {
      probe,
      stretchMs,
      outcome: answer.outcome,
      requests: sums.requests / seconds,
      cpuMs: cpuMs / seconds,
      rowsRead: (after.rowsRead - before.rowsRead) / seconds,
      answerBytes: sums.answerBytes / seconds,
      allocatedBytes: bytes / seconds
    }
  }
  const rankOf = ({ operation }: Probe): number =>
    destructive.findIndex(names => names.test(operation))
  const probes = (await attack.probes()).filter(({ name }) => only?.test(name) !== false)
  const findings: Finding[] = []
  for (const probe of probes.sort((a, b) => rankOf(a) - rankOf(b))) {
    let finding = await measure(probe, repeatMs)
    for (let i = 0; i < confirmationsMax && needsConfirmation?.(finding); i++) {
      await untilIdle(test, node, probe)
      finding = await measure(probe, Infinity)
    }
    findings.push(finding)
  }
  return findings
}

/** The findings with the highest values of a column, one for each operation, as a table. */
export function worstOf(
  findings: readonly Finding[],
  column: keyof Finding & `${string}${'s' | 'Read'}`,
  count: number
) {
  const sorted = findings.toSorted((a, b) => b[column] - a[column])
  const keyOf = ({ probe }: Finding): string => `${probe.port} ${probe.operation}`
  const firsts = sorted.filter(
    (one, i) => sorted.findIndex(other => keyOf(other) === keyOf(one)) === i
  )
  return Object.fromEntries(
    firsts.slice(0, count).map(({ probe, outcome, ...numbers }) => [
      probe.name,
      {
        outcome,
        ...Object.fromEntries(
          Object.entries(numbers).map(([name, value]) => [name, Math.round(value)])
        )
      }
    ])
  )
}
