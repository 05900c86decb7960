import { setTimeout as sleep } from 'node:timers/promises'
import { grouped, RingsetError } from '@ringset/base'
import { groupSession } from '@ringset/protocol'
import type { BenchReport, BenchRun } from '@ringset/verify/bench'
import type { BenchRow } from '../../../src/verify/bench/bench.ts'
import { LatencyRecorder } from '../../../src/verify/bench/latency.ts'
import { FanOutMeter, type FanOutOptions } from './fan-out-meter.ts'
import { GroupMembers } from './group-members.ts'
import { createGroup, group } from './groups-bench.ts'
import { Listeners, listenerUid } from './listeners.ts'

const deliveryTimeoutMs = 60_000
/** Longer than the pause of a leader after a page to 2,000 connections. */
const pauseMs = 250

export interface GroupSizesOptions extends FanOutOptions {
  /** Group sizes, each measured on its own cluster. */
  readonly members: readonly number[]
  readonly online: number
  /** Additional online members who do not display the group, capped by the group size. */
  readonly passive: number
}

/**
 * Measures operation latency in groups of different sizes, with the same number of members online.
 */
export async function benchGroupSizes(options: GroupSizesOptions): Promise<BenchReport> {
  const reports: BenchReport[] = []
  for (const count of options.members) {
    const measure = async (meter: FanOutMeter) => [await measureSize(meter, count, options)]
    reports.push(await FanOutMeter.run('group-sizes', options, measure))
  }
  const acked = 'all members who are online have the message; for a read, its answer has arrived'
  return { ...reports[0]!, acked, runs: reports.flatMap(({ runs }) => runs) }
}

async function measureSize(
  meter: FanOutMeter,
  count: number,
  { seconds, transport, onProgress, ...options }: GroupSizesOptions
): Promise<BenchRun> {
  const online = Math.min(options.online, count - 1)
  const passive = Math.min(options.passive, count - 1 - online)
  using members = new GroupMembers(groupSession(group), meter, online)
  using listeners = new Listeners(meter.own, transport, members)
  onProgress(`creating a group of ${grouped(count)}`)
  await createGroup(meter.backend, count)
  await listeners.signIn(online + passive, done =>
    onProgress(`${grouped(done)} members are online`)
  )
  const rows: BenchRow[] = []
  for (const [name, operation] of Object.entries(operationsOf(meter, count, online))) {
    onProgress(name)
    rows.push(await repeated(`${grouped(count)}: ${name}`, seconds, operation))
  }
  return {
    name: `${grouped(count)} members`,
    rows,
    facts: { online, passive, layout: options.layout }
  }
}

/** `prepare` is not measured. */
interface Operation {
  prepare?(n: number): Promise<unknown>
  run(n: number): Promise<unknown>
}

function operationsOf(
  meter: FanOutMeter,
  count: number,
  online: number
): Record<string, Operation> {
  const { backend, own } = meter
  const asMember = (n: number) => backend.group(group, { uid: listenerUid(n % online) })
  const last = listenerUid(count - 1)
  const delivered = async (change: () => Promise<unknown>): Promise<void> => {
    const wanted = meter.deliveries + online
    const untilMs = performance.now() + deliveryTimeoutMs
    await change()
    while (meter.deliveries < wanted) {
      if (performance.now() > untilMs) throw new RingsetError('TIMEOUT')
      await sleep(1)
    }
  }
  const send = (n: number, mentions?: string[]): Promise<void> => {
    const text = 'x'.repeat(128)
    const body = mentions ? { text, mentions } : text
    return delivered(() => backend.append({ group, uid: listenerUid(n % online), body }))
  }
  return {
    message: { run: n => send(n) },
    mention: { run: n => send(n, [last]) },
    join: {
      prepare: () => delivered(() => backend.group(group).remove([last])),
      run: () => delivered(() => backend.group(group).add([last]))
    },
    opening: {
      run: n => Promise.all([asMember(n).info(), asMember(n).memberPage({ enough: 100 })])
    },
    completion: { run: n => asMember(n).members({ prefix: listenerUid(10 + n), limit: 10 }) },
    'change of leader': {
      async run(n) {
        for (const { id, router } of (await own.cluster.status()).sets) {
          if (router.leader === null || router.replicas.length === 1) continue
          await own.cluster.node(router.leader).calls.transferLeadership({ set: id })
        }
        await send(n)
      }
    }
  }
}

/** The first run is not counted. */
async function repeated(name: string, seconds: number, operation: Operation): Promise<BenchRow> {
  const latencies = new LatencyRecorder()
  const untilMs = performance.now() + 1_000 * seconds
  for (let n = 0; n < 2 || performance.now() < untilMs; n++) {
    await operation.prepare?.(n)
    await sleep(pauseMs)
    const startedMs = performance.now()
    await operation.run(n)
    if (n > 0) latencies.record(performance.now() - startedMs)
  }
  const summary = latencies.summary()
  return { name, ...summary, perSecond: summary.count / seconds, failed: 0 }
}
