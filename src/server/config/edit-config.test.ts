import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { checkConfigText } from './config.ts'
import { withoutNode, withoutSet, withSet, withWebNodes } from './edit-config.ts'

const local = readFileSync(new URL('../../../cluster-configs/local.yaml', import.meta.url), 'utf8')

const node = {
  id: 's3-a',
  peerPort: 7301,
  controlPort: 7311,
  roles: [
    { role: 'router' as const, set: 's3', replica: 1 },
    {
      role: 'transfer' as const,
      id: 's3-t1',
      set: 's3',
      tcpPort: 7321,
      wsPort: 7331,
      mqttPort: 7351
    },
    { role: 'logic' as const, id: 's3-l1', set: 's3' }
  ]
}
const set = { id: 's3', weight: 2 }

describe('a configuration that is edited', () => {
  it.each([
    ['YAML', local],
    ['JSON', JSON.stringify(checkConfigText(local).config, null, 2)]
  ])('is unchanged after adding and removing a set, as %s', (_, text) => {
    const before = checkConfigText(text).config!
    const more = withSet(text, set, [node])
    const config = checkConfigText(more).config!
    expect(config.sets).toEqual([...before.sets, { id: 's3', zone: 'default', weight: 2 }])
    expect(config.nodes.at(-1)).toMatchObject(node)
    expect(config.nodes.slice(0, -1)).toEqual(before.nodes)
    const less = withoutSet(more, 's3')
    expect(checkConfigText(less).config).toEqual(before)
    expect(withoutSet(less, 's3')).toBe(less)
  })

  it('keeps its comments', () => {
    expect(withSet(local, set, [node])).toContain(local.split('\n')[0])
  })

  it('keeps a node with roles of other sets', () => {
    const shared = {
      ...node,
      roles: [...node.roles, { role: 'logic' as const, id: 'x', set: 's1' }]
    }
    const { config } = checkConfigText(withoutSet(withSet(local, set, [shared]), 's3'))
    expect(config!.nodes.at(-1)).toMatchObject({
      id: 's3-a',
      roles: [{ role: 'logic', id: 'x', set: 's1' }]
    })
  })

  it('is rejected when the result is invalid', () => {
    expect(() => withSet(local, { id: 's1' }, [])).toThrow('set-id-unique')
    expect(() => withSet(local, set, [])).toThrow('set-complete')
    expect(() => withSet(local, set, [{ ...node, peerPort: 7101 }])).toThrow('port-unique')
  })

  it('keeps its last set', () => {
    expect(() => withoutSet(withoutSet(local, 's1'), 's2')).toThrow('sets')
  })
})

describe('the default configuration of 2.0.0', () => {
  const model = checkConfigText(local).config!
  const webRoles = local.match(/^ +- \{ role: (entry|api),.*\n/gm)!
  const former = withoutNode(withoutNode(local, 'web1'), 'web2')
    .replace(/.*arbiter, replica: 1 \}\n/, line => line + webRoles[0] + webRoles[1])
    .replace(/.*arbiter, replica: 2 \}\n/, line => line + webRoles[2])

  it('gets the nodes for the chat page and the API once, and keeps an added set', () => {
    const moved = withWebNodes(former, model)
    expect(checkConfigText(former).config!.nodes).toHaveLength(9)
    expect(checkConfigText(moved).config).toEqual(model)
    expect(withWebNodes(moved, model)).toBe(moved)
    const larger = checkConfigText(withWebNodes(withSet(former, set, [node]), model)).config!
    expect(larger.nodes.slice(9).map(({ id }) => id)).toEqual(['s3-a', 'web1', 'web2'])
  })

  it.each([
    ['another name', former.replace('name: local', 'name: mine')],
    ['a port of the new nodes', former.replace('7101', '7008')],
    ['other ports for the page', former.replace(/70([89]\d)/g, '80$1')]
  ])('stays as it is with %s', (_, text) => {
    expect(withWebNodes(text, model)).toBe(text)
  })
})
