import { grouped } from '@ringset/base'
import { groupSession } from '@ringset/protocol'
import { groupLimits } from '@ringset/protocol/packets'
import type { LogicClient } from '@ringset/sdk/internal/backend'
import type { BenchReport, BenchRun } from '@ringset/verify/bench'
import { cpuMicrosEach, rounded } from '../../../src/verify/bench/bench.ts'
import type { BenchCluster } from '../../../src/verify/bench/bench-cluster.ts'
import { UsageMeter } from '../../../src/verify/bench/usage.ts'
import { FanOutMeter, type FanOutOptions } from './fan-out-meter.ts'
import { GroupMembers } from './group-members.ts'
import { Listeners, listenerUid } from './listeners.ts'

export const group = 'bench'

export interface GroupsOptions extends FanOutOptions {
  readonly members: number
  /** Message rates per second, each measured separately. */
  readonly rates: readonly number[]
}

/** One group whose members are all online, and to which a back end sends on their behalf. */
export function benchGroups(options: GroupsOptions): Promise<BenchReport> {
  return FanOutMeter.run('groups', options, meter => measureGroup(meter, options))
}

async function measureGroup(meter: FanOutMeter, options: GroupsOptions): Promise<BenchRun[]> {
  const { members: count, rates, transport, onProgress } = options
  const { own, backend } = meter
  using members = new GroupMembers(groupSession(group), meter)
  using listeners = new Listeners(own, transport, members)
  const signIn = (): Promise<void> =>
    listeners.signIn(count, done => onProgress(`${grouped(done)} members are online`))
  const runs = [await perMember('creation', own, count, () => createGroup(backend, count))]
  runs.push(await perMember('sign-in', own, count, signIn))
  for (const rate of rates) {
    const name = `${grouped(rate)} messages per second`
    const ratesSince = countRates(members.counts)
    const run = await meter.measure(name, count, rate, (body, n) =>
      backend.append({ group, uid: listenerUid(n % count), body })
    )
    const { disconnections } = listeners
    const facts = { ...run.facts, ...ratesSince(), disconnections }
    runs.push({ ...run, facts })
  }
  listeners.disconnect()
  members.disconnected()
  runs.push(await perMember('reconnect', own, count, signIn))
  return runs
}

export async function createGroup(backend: LogicClient, count: number): Promise<void> {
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
