import type { ClusterConfigInput } from '@ringset/control/config'
import { type smallNodes, TestCluster, withEntryPoint } from './test-cluster.ts'

export const teamPassword = 'nine quiet herons wade'

/** Two sets with built-in accounts. The uid `listed` has a role, but no account. */
export async function startTeamCluster(
  layout: typeof smallNodes,
  settings: Partial<ClusterConfigInput> = {}
) {
  const nodes = layout(await withEntryPoint(['s1', 's2']))
  const { httpPort } = nodes.flatMap(({ roles }) => roles).find(role => role.role === 'entry')!
  const url = `http://127.0.0.1:${httpPort}`
  const test = await TestCluster.start({
    nodes,
    cluster: { name: 'team', slotCount: 64 },
    entry: {
      signIn: 'accounts',
      administrators: ['listed'],
      requestsPerMinutePerAddress: 10_000,
      ...(settings.mail && { publicUrl: url })
    },
    ...settings
  })
  return { test, url }
}
