import { loadConfig, parseConfig } from '@ringset/control/config'
import { packagePath } from '@ringset/control/machine'
import { expect, it } from 'vitest'
import { findScenario } from '../scenario-files.ts'
import { copyOf, fittedTo } from './config-copy.ts'

const shipped = (name: string) => loadConfig(packagePath('cluster-configs', `${name}.yaml`))

it.each(['local', 'single', 'three-machines'])('the copy of %s is valid', async name => {
  const config = shipped(name)
  const copy = parseConfig(await copyOf(config, 0, true))
  expect(copy.nodes.map(({ id }) => id)).toEqual(config.nodes.map(({ id }) => id))
})

it('a copy keeps timeouts and limits, and names no other machine or system', async () => {
  const config = shipped('three-machines')
  config.raft.electionMinMs += 1
  config.limits.bodyBytes = 1_000
  config.hook.url = 'https://hook.example.com'
  config.entry.publicUrl = 'https://chat.example.com'
  for (const node of config.nodes) {
    node.host = `${node.id}.example.com`
    for (const role of node.roles)
      if (role.role === 'transfer') role.wsAddress = 'wss://example.com'
  }
  const copy = await copyOf(config, 0, false)
  expect(copy).toMatchObject({ raft: config.raft, limits: config.limits })
  expect(JSON.stringify(copy)).not.toMatch(/example\.com|Port":7\d{3}\b/)
})

it('a scenario is fitted to the zones and sets of a configuration, or refused', () => {
  const fitted = fittedTo(shipped('three-machines'), findScenario('zone-down'))
  expect(fitted).toMatchObject({ sets: 3 })
  expect(fitted.faults[0]!.target).toMatch(/^zone machine-/)
  expect(() => fittedTo(shipped('single'), findScenario('set-down'))).toThrow('s2')
})
