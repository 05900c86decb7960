import type { Random } from '@ringset/base'
import type { UserChange } from '@ringset/protocol/packets'
import { operatorEndpoint, SimOperator } from '../cluster/sim-operator.ts'
import { pick } from '../swarm.ts'
import type { World } from '../world.ts'

const changeMs = 4_000
/** After this time, the node handling the request is assumed to have crashed. */
const lostMs = changeMs + 1_000

/** An operator kicks, bans or unbans a user. */
export function changeUser(world: World, random: Random): void {
  const { uid } = pick(random, world.devices)
  const change = pick(random, ['kick', 'ban', 'unban', 'unban'] as const)
  request(world, uid, change, random)
}

/** Unbans all users who may be banned. */
export function unbanUsers(world: World, random: Random): void {
  for (const uid of world.accessWatch.restricted) request(world, uid, 'unban', random)
}

/**
 * Sends the change to a random node. Does nothing while another change of the user is in progress.
 */
function request(world: World, uid: string, change: UserChange, random: Random): void {
  const { accessWatch, kernel, trace } = world
  const process = pick(random, world.nodes)
  const endpoint = operatorEndpoint(process.nodeId)
  const operator = process.roles.get(endpoint)
  if (!(operator instanceof SimOperator) || process.paused) return
  if (process.keeper.view().epoch === 0) return
  const end = accessWatch.begin(uid, change)
  if (end === undefined) return
  trace.tell(kernel.nowMs(), process.nodeId, () => `${change} ${uid}`)
  operator.change(uid, change, changeMs, end)
  kernel.schedule(lostMs, () => end(false))
  process.wake(endpoint)
}
