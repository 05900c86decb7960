import { parseConfig } from '@ringset/control/config'
import { nodeFeatures } from '@ringset/features/node'
import { expect, it } from 'vitest'
import { enabledFeatures } from './enabled-features.ts'

const set = 's1'
const roles = [
  { role: 'arbiter', replica: 1 },
  { role: 'router', set, replica: 1 },
  { role: 'transfer', id: 't1', set, tcpPort: 7002 },
  { role: 'logic', id: 'l1', set }
]
const nodes = [{ id: 'n1', peerPort: 7000, controlPort: 7001, roles }]

function featuresOf(settings: object) {
  const config = parseConfig({
    cluster: { name: 'a' },
    sets: [{ id: set }],
    nodes,
    entry: { signIn: 'demo' },
    ...settings
  })
  return enabledFeatures(config, nodeFeatures)
}

it.each([
  ['calls', { calls: { enabled: false } }],
  ['directorySearch', { directory: { search: false } }],
  ['directorySearch', { entry: { signIn: 'none' } }],
  ['disappearingMessages', { retention: { usersMaySet: false } }],
  ['files', { files: { enabled: false } }],
  ['linkPreviews', { linkPreviews: { enabled: false } }],
  ['push', { push: { enabled: false } }]
])('a setting switches off only %s', (name, settings) => {
  const remaining = featuresOf(settings)
  expect(featuresOf({}).filter(one => !remaining.includes(one))).toEqual([name])
})

it("lets an application's customers search the directory only on request", () => {
  const settings = { entry: { signIn: 'none' }, directory: { search: true } }
  expect(featuresOf(settings)).toContain('directorySearch')
})
