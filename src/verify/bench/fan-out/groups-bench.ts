import { grouped } from '../../../base/counted.ts'
import { groupLimits } from '../../../protocol/packets/group-layouts.ts'
import { groupSession } from '../../../protocol/session.ts'
import type { LogicClient } from '../../../sdk/backend/logic-client.ts'
import {
  type BenchOptions,
  type BenchReport,
  type BenchRun,
  cpuMicrosEach,
  describeEnvironment,
  rounded
} from '../bench.ts'
import { type BenchCluster, logicClientOf, startLayout } from '../bench-cluster.ts'
import { type Operation, openLoop } from '../load.ts'
import type { BenchTransport } from '../population/online-users.ts'
import { UsageMeter } from '../usage.ts'
import { FanOutMeter } from './fan-out-meter.ts'
import { GroupMembers } from './group-members.ts'
import { Listeners, listenerUid } from './listeners.ts'

const acked =
  'a member has the message; further rows show the acknowledgement of the sender, and conversations of two at the same time'
const group = 'bench'
const bodyBytes = 128

export interface GroupsOptions extends BenchOptions {
  readonly layout: string
  readonly members: number
  /** Messages per second, for one measurement each. */
  readonly rates: readonly number[]
  readonly transport: BenchTransport
}

/** One group whose members are all online, and to which a back end sends in their names. */
export async function benchGroups(options: GroupsOptions): Promise<BenchReport> {
  const { layout, seconds, members: count, rates, transport, onProgress } = options
  onProgress(`starting the layout ${layout}`)
  const own = await startLayout({ layout, transport })
  const backend = logicClientOf(own)
  const meter = new FanOutMeter(own, transport)
  const members = new GroupMembers(groupSession(group), meter)
  const listeners = new Listeners(own, transport, members)
  const send: Operation = (n, _worker, startedMs) => {
    const body = Buffer.alloc(bodyBytes, 'x')
    body.writeDoubleBE(startedMs)
    return backend.append({ group, uid: listenerUid(n % count), body })
  }
  const signIn = (): Promise<void> =>
    listeners.signIn(count, done => onProgress(`${grouped(done)} members are online`))
  try {
    await meter.signIn()
    const runs = [await perMember('creation', own, count, () => createGroup(backend, count))]
    runs.push(await perMember('sign-in', own, count, signIn))
    for (const rate of rates) {
      const name = `${grouped(rate)} messages a second`
      onProgress(name)
      const ratesSince = countRates(members.counts)
      const run = await meter.measure(name, seconds, count, plan =>
        openLoop(send, { ...plan, perSecond: rate })
      )
      const { disconnections } = listeners
      const facts = { layout, transport, ...run.facts, ...ratesSince(), disconnections }
      runs.push({ ...run, facts })
    }
    listeners.disconnect()
    members.disconnected()
    runs.push(await perMember('reconnect', own, count, signIn))
    return { suite: 'groups', acked, runs, environment: describeEnvironment() }
  } finally {
    members.close()
    listeners.close()
    meter.close()
    await backend.close()
    await own.close()
  }
}

async function createGroup(backend: LogicClient, count: number): Promise<void> {
  const handle = backend.group(group)
  const uids = Array.from({ length: count }, (_, index) => listenerUid(index))
  await handle.create({ members: uids.splice(0, groupLimits.changeUsers) })
  while (uids.length > 0) await handle.add(uids.splice(0, groupLimits.changeUsers))
}

/** Measures work that is done once for each member. */
async function perMember(
  name: string,
  own: BenchCluster,
  count: number,
  work: () => Promise<void>
): Promise<BenchRun> {
  const meter = await UsageMeter.start(own.cluster.control)
  await work()
  const usage = await meter.stop()
  const cpuMicrosPerMember = cpuMicrosEach(usage, count)
  return { name, rows: [], facts: { seconds: rounded(usage.seconds), cpuMicrosPerMember } }
}

/** Returns a function that gives the growth of each counter per second, from now on. */
function countRates(counts: Readonly<Record<string, number>>): () => Record<string, number> {
  const before = { ...counts }
  const startedMs = performance.now()
  return () => {
    const seconds = (performance.now() - startedMs) / 1_000
    const rates = Object.entries(counts).map(([name, count]) => {
      return [`${name}PerSecond`, Math.round((count - before[name]!) / seconds)]
    })
    return Object.fromEntries(rates)
  }
}
