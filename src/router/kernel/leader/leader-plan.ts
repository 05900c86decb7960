import type { RouterEntry } from '@ringset/routing-table'

type Router = Pick<RouterEntry, 'replicaId' | 'nodeId' | 'address' | 'role' | 'state'>

/**
 * Maps each set id to the replica that should lead it. Used for sets that share machines but no
 * process. Their nodes do not know each other's leaders, so all derive the same plan from the
 * table.
 */
export function planLeaders(
  sets: readonly { readonly id: string; readonly routers: readonly Router[] }[]
): Map<string, number> {
  const all = sets.flatMap(({ routers }) => routers)
  const onNode = countsOf(all.map(({ nodeId }) => nodeId))
  const onMachine = countsOf(all.map(machineOf))
  const separate = sets.filter(
    ({ routers }) =>
      routers.every(({ nodeId }) => onNode.get(nodeId) === 1) &&
      new Set(routers.map(machineOf)).size === routers.length &&
      routers.some(router => onMachine.get(machineOf(router))! > 1)
  )
  const plan = new Map<string, number>()
  const leads = new Map<string, number>()
  const leadsOf = (router: Router): number => leads.get(machineOf(router)) ?? 0
  const assign = (id: string, routers: readonly Router[]): Router | undefined => {
    const voters = routers.filter(({ role }) => role === 'voter')
    const [best] = voters.sort((a, b) => leadsOf(a) - leadsOf(b))
    if (best === undefined) return undefined
    leads.set(machineOf(best), leadsOf(best) + 1)
    plan.set(id, best.replicaId)
    return best
  }
  // Plan in two passes, so that a failure changes the leader only in sets whose planned leader
  // failed.
  const displaced = separate.filter(({ id, routers }) => assign(id, routers)?.state === 'down')
  for (const { id, routers } of displaced) {
    const running = routers.filter(({ state }) => state === 'up')
    assign(id, running)
  }
  return plan
}

function machineOf({ address }: Router): string {
  return address.replace(/:\d+$/, '')
}

function countsOf(names: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>()
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1)
  return counts
}
