import { Prng } from '@ringset/base'
import { parseSession } from '@ringset/protocol'
import { blankChange, type PayloadOf, type RequestKind } from '@ringset/protocol/packets'
import { encodeValue, guestKey } from '@ringset/protocol/records'
import { operatorEndpoint, SimOperator } from '../cluster/sim-operator.ts'
import type { ClusterContext } from '../cluster/sim-process.ts'
import { pick } from '../swarm.ts'
import type { GroupContext, GroupPlan } from './group-device.ts'

const attemptMs = 1_000

/**
 * Makes a user a guest of the first group, as the server API does. Each step is retried at random
 * nodes while the workload runs.
 * @param onGuest called at most once, when the user has become a guest.
 */
export function inviteGuest(
  world: GroupContext & ClusterContext,
  plan: GroupPlan,
  onGuest: () => void
): void {
  const { guest: uid } = plan
  const session = plan.sessions[0]!
  const random = new Prng(world.seed, 'guest')
  const step = <K extends RequestKind>(
    key: string,
    kind: K,
    payload: PayloadOf<K>,
    next: () => void
  ): void => {
    let isDone = false
    const attempt = (): void => {
      if (isDone || !plan.isActive()) return
      world.kernel.schedule(attemptMs, attempt)
      const process = pick(random, world.nodes)
      const endpoint = operatorEndpoint(process.nodeId)
      const operator = process.roles.get(endpoint)
      const isReady = !process.paused && operator instanceof SimOperator
      if (!isReady || process.keeper.view().epoch === 0) return
      operator.ask(key, kind, payload, attemptMs, ok => {
        if (isDone || !ok || !plan.isActive()) return
        isDone = true
        world.kernel.schedule(0, next)
      })
      process.wake(endpoint)
    }
    attempt()
  }
  const value = encodeValue({ sinceMs: 0, untilMs: 0, invitedBy: '' })
  const content = { value, dueAtMs: 0, isTask: false }
  const changes = [{ key: guestKey(uid), version: undefined, content }]
  step(uid, 'RECORDS_WRITE', { owner: uid, id: random.id48(), changes }, () => {
    onGuest()
    const change = { ...blankChange, action: 'add' as const, uids: [uid] }
    const addition = { uid: '', session, id: random.id48(), change }
    step(parseSession(session).routingKey, 'GROUP_CHANGE', addition, () => {})
  })
}
