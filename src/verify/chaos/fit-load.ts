import { compileTable } from '@ringset/routing-table/codec'
import { chooseShare, strainAt } from '../traffic/calibration.ts'
import { HistoryRecorder } from '../traffic/history-recorder.ts'
import { Workload } from '../traffic/workload.ts'
import type { Arena } from './cluster/arena.ts'
import { recordNames } from './cluster/test-data.ts'
import type { Scenario } from './scenario.ts'

/**
 * The usual message rate per set. At lower rates, the time to the first acknowledgement would
 * mostly measure the wait for the next message.
 */
export const usualRatePerSet = 25
/** The minimum users per set. With fewer, a set might end up with none. */
const leastUsersPerSet = 5

/** The rate at which a calibration begins, in messages per second. */
export function firstRate({ workload }: Scenario, sets: number): number {
  return Math.min(workload.messagesPerSecond, usualRatePerSet * sets)
}

/**
 * Measures what fraction of the initial rate the machine can sustain with CPU headroom. It uses a
 * few users of its own, because the result decides how many users the drill connects.
 */
export async function measureRoom(
  arena: Arena,
  scenario: Scenario,
  signal: AbortSignal
): Promise<number> {
  const { cluster, secret, token } = arena
  const { config, control } = cluster
  const { workload: whole } = scenario
  const users = Math.min(whole.users, leastUsersPerSet * config.sets.length)
  const once = { reconnectsPerSecond: 0, newDevicesPerSecond: 0, newUsersPerSecond: 0 }
  const workload = new Workload({
    config,
    secret,
    token,
    prefix: `${arena.prefix}trial-`,
    entry: config.entry.publicUrl,
    onName: recordNames(arena.changes),
    table: compileTable(await control.any(node => node.table())),
    history: new HistoryRecorder(),
    seed: 0,
    plan: { ...whole, ...once, users, tenants: 0, groups: 0, backends: 0 }
  })
  const close = (): Promise<void> => workload.close()
  signal.addEventListener('abort', close)
  try {
    await workload.connect(undefined, true)
    workload.start()
    const rate = firstRate(scenario, config.sets.length)
    return await chooseShare(share => {
      signal.throwIfAborted()
      return strainAt(workload, rate * share)
    })
  } finally {
    signal.removeEventListener('abort', close)
    await close()
  }
}

/** Scales down the scenario's users, along with their edits, sign-ins and files. */
export function withFewerUsers(
  whole: Scenario['workload'],
  share: number,
  sets: number
): Scenario['workload'] {
  const least = Math.max(leastUsersPerSet * sets, 2 * whole.tenants)
  return {
    ...whole,
    users: Math.min(whole.users, Math.max(least, Math.round(whole.users * share))),
    editsPerSecond: whole.editsPerSecond * share,
    signInsPerSecond: whole.signInsPerSecond * share,
    filesPerSecond: whole.filesPerSecond * share
  }
}
