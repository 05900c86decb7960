import { Prng } from '@ringset/base'
import { parseConfig } from '@ringset/control/config'
import { describe, expect, it } from 'vitest'
import { userGroups } from '../../traffic/user-names.ts'
import { gatewaysOn, namesOf, nodesOf, parseTarget, type Target } from '../faults/targets.ts'
import { clusterPlan, mayHaveGateway, plannedNames } from './cluster-plan.ts'

/** Describes each planned process as `node: roles`. */
async function processes(sets: number, layout: 'together' | 'apart' | 'split'): Promise<string[]> {
  const config = parseConfig(await clusterPlan({ sets, layout }))
  return config.nodes.map(({ id, roles }) => `${id}: ${roles.map(({ role }) => role).join(' ')}`)
}

describe('the processes of a drill', () => {
  const arbiters = ['a1: arbiter entry', 'a2: arbiter', 'a3: arbiter']

  it('have gateways and logics next to routers by default', async () => {
    expect(await processes(1, 'together')).toEqual([
      's1-a: router transfer logic',
      's1-b: router transfer logic',
      's1-c: router',
      ...arbiters
    ])
  })

  it('may have separate logics', async () => {
    expect(await processes(1, 'apart')).toEqual([
      's1-a: router transfer',
      's1-l1: logic',
      's1-b: router transfer',
      's1-l2: logic',
      's1-c: router',
      ...arbiters
    ])
  })

  it('may have one role each', async () => {
    const split = await processes(2, 'split')
    expect(split.slice(0, 7)).toEqual([
      's1-a: router',
      's1-t1: transfer',
      's1-l1: logic',
      's1-b: router',
      's1-t2: transfer',
      's1-l2: logic',
      's1-c: router'
    ])
    expect(split).toHaveLength(17)
  })

  it('have tenants, whose users write to each other and share a slot', async () => {
    const plan = parseConfig(await clusterPlan({ sets: 2, layout: 'together' }, 3))
    const groups = userGroups({ users: 8, tenants: 3 })
    expect(groups[1]).toEqual(['t2-user-2.Müller', 't2-user-5', 't2-user-8'])
    const { tenants } = plan.cluster
    expect(
      groups.map(([uid]) => tenants.find(({ prefix }) => uid!.startsWith(prefix))?.id)
    ).toEqual(['t1', 't2', 't3'])
    expect(tenants.map(({ slots }) => slots)).toEqual([1, 1, 1])
    expect(userGroups({ users: 2, tenants: 0 }, 'a-')).toEqual([
      ['a-user-1@example.org', 'a-user-2.Müller']
    ])
  })

  it('are in three zones', async () => {
    const { nodes } = await clusterPlan({ sets: 1, layout: 'split' })
    expect(nodes.map(({ zone }) => zone).join('')).toBe('aaabbbcabc')
  })
})

it.each(['together', 'apart', 'split'] as const)('names are known in advance: %s', async layout => {
  const planned = plannedNames({ sets: 2, layout })
  const actual = namesOf(parseConfig(await clusterPlan({ sets: 2, layout })))
  expect({ ...planned, nodes: planned.nodes.toSorted() }).toEqual({
    ...actual,
    nodes: actual.nodes.toSorted()
  })
})

it.each(['together', 'apart', 'split'] as const)(
  'gateways are known in advance: %s',
  async layout => {
    const config = parseConfig(await clusterPlan({ sets: 1, layout }))
    const names = namesOf(config)
    const parts = ['leader', 'follower', 'followers', 'minority', 'majority', 'all']
    for (const text of [
      ...['everything', 'clients', 'router of s1', 'transfer of any', 'logic of s1'],
      ...names.nodes.map(id => `node ${id}`),
      ...names.zones.map(zone => `zone ${zone}`),
      ...parts.flatMap(part => [`${part} of s1`, `${part} of arbiter`])
    ]) {
      const target = parseTarget(text, names) as Target
      const selected = Array.from({ length: 30 }, (_, seed) => {
        const leaders = new Map([['s1', `s1-${'abc'[seed % 3]}`]]).set('arbiter', 'a1')
        return nodesOf(target, config, leaders, new Prng(seed), () => true)
      })
      const gateways = selected.flat().flatMap(node => gatewaysOn(node, config))
      expect(mayHaveGateway(target, layout), text).toBe(gateways.length > 0)
    }
  }
)
