import { type ClusterConfig, parseConfig } from '@ringset/control/config'
import { describe, expect, it } from 'vitest'
import { gatewaysAreEqual } from './addresses.ts'

/** One set with two gateways, each with the given additional fields. */
function cluster(first: object, second: object, entry: object = {}): ClusterConfig {
  const roles = [
    { role: 'arbiter', replica: 1 },
    { role: 'router', set: 's1', replica: 1 },
    { role: 'logic', id: 'l1', set: 's1' },
    { role: 'transfer', id: 't1', set: 's1', tcpPort: 7121, ...first },
    { role: 'transfer', id: 't2', set: 's1', tcpPort: 7122, ...second }
  ]
  const nodes = [{ id: 'a', peerPort: 7101, controlPort: 7111, roles }]
  return parseConfig({ cluster: { name: 'test' }, sets: [{ id: 's1' }], nodes, entry })
}

function withHome(config: ClusterConfig): ClusterConfig {
  const inParis = <T>(items: readonly T[]) => items.map(item => ({ ...item, zone: 'paris' }))
  return { ...config, sets: inParis(config.sets), nodes: inParis(config.nodes) }
}

describe('gateways', () => {
  it('are equal if they have the same pool and weight', () => {
    expect(gatewaysAreEqual(cluster({}, {}))).toBe(true)
    expect(gatewaysAreEqual(cluster({}, { pool: 'default', weight: 1 }))).toBe(true)
    expect(gatewaysAreEqual(cluster({ weight: 5 }, { weight: 5 }))).toBe(true)
  })

  it.each([
    ['their set has a home', withHome(cluster({}, {}))],
    ['their pools differ', cluster({}, { pool: 'canary' })],
    ['their weights differ', cluster({}, { weight: 100 })],
    ['clients prefer a zone', cluster({}, {}, { networks: [{ cidr: '127.0.0.0/8' }] })]
  ])('are not equal if %s', (_when, config) => {
    expect(gatewaysAreEqual(config)).toBe(false)
  })
})
