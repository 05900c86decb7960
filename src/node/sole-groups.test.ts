import { parseConfig } from '@ringset/control/config'
import { describe, expect, it } from 'vitest'
import { soleGroups } from './sole-groups.ts'

describe('groups with a single replica', () => {
  const { nodes } = parseConfig({
    cluster: { name: 'test' },
    sets: [{ id: 's1' }, { id: 's2' }],
    nodes: [
      {
        id: 'a',
        peerPort: 7_001,
        controlPort: 7_051,
        roles: [
          { role: 'arbiter', replica: 1 },
          { role: 'router', set: 's1', replica: 1 },
          { role: 'router', set: 's2', replica: 1 },
          ...['s1', 's2'].flatMap((set, i) => [
            { role: 'transfer' as const, id: `${set}-t`, set, tcpPort: 7_090 + i },
            { role: 'logic' as const, id: `${set}-l`, set }
          ])
        ]
      },
      {
        id: 'b',
        peerPort: 7_002,
        controlPort: 7_052,
        roles: [{ role: 'router', set: 's2', replica: 2, join: true }]
      }
    ]
  })

  it('are those without a role on another node', () => {
    const names = new Map([
      ['arbiter', 'the arbiters'],
      ['router/s1', 'set s1']
    ])
    expect(soleGroups({ nodes }, 'a')).toEqual(names)
    expect(soleGroups({ nodes }, 'b')).toEqual(new Map())
  })
})
