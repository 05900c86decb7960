import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { dataFolder, loadConfig, parseConfig } from '@ringset/control/config'
import { packagePath } from '@ringset/control/machine'
import { afterAll, describe, expect, it } from 'vitest'
import { newSetLayout } from './set-layout.ts'
import { wholeClusterConfig } from './whole-cluster.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-layout-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

/** Returns the zones assigned to a new set's nodes, given the zones of the existing nodes. */
async function zonesFor(zones: readonly string[]): Promise<(string | undefined)[]> {
  const shape = await wholeClusterConfig(['s1'])
  const nodes = shape.nodes.map((node, i) => {
    const zone = zones[i]
    return zone === undefined ? node : { ...node, zone }
  })
  const layout = await newSetLayout('s2', 1, parseConfig({ ...shape, nodes }), dataFolder(folder))
  return layout.nodes.map(({ zone }) => zone)
}

describe('the layout of a new set', () => {
  it('is left to the user if clients reach gateways through a proxy', async () => {
    const { nodes, ...shape } = await wholeClusterConfig(['s1'])
    const wsAddress = 'wss://chat.example.com/gw1'
    const proxied = nodes.map(({ roles, ...node }) => ({
      ...node,
      roles: roles.map(role => (role.role === 'transfer' ? { ...role, wsAddress } : role))
    }))
    const config = parseConfig({ ...shape, nodes: proxied })
    const refused = newSetLayout('s2', 1, config, dataFolder(folder))
    await expect(refused).rejects.toMatchObject({ code: 'USAGE' })
    await expect(refused).rejects.toThrow(wsAddress)
  })

  it('has the optional ports that gateways of the cluster have', async () => {
    const config = loadConfig(packagePath('cluster-configs', 'relay.yaml'))
    const { nodes } = await newSetLayout('s2', 1, config, dataFolder(folder))
    const gateways = nodes.flatMap(({ roles }) => roles).filter(({ role }) => role === 'transfer')
    const ports = { relayPort: expect.any(Number) }
    expect(gateways).toMatchObject([ports, ports])
    expect(gateways[0]).not.toHaveProperty('mqttPort')
  })

  it('has no zones in a cluster without zones', async () => {
    expect(await zonesFor([])).toEqual([undefined, undefined, undefined])
  })

  it('is spread over the zones, those with the fewest routers first', async () => {
    expect(await zonesFor(['a', 'b', 'c', 'a', 'b', 'c'])).toEqual(['a', 'b', 'c'])
    expect(await zonesFor(['a', 'a', 'b', 'c', 'c', 'b'])).toEqual(['c', 'b', 'a'])
    expect(await zonesFor(['a', 'a', 'b', 'b', 'b', 'b'])).toEqual(['b', 'a', 'b'])
  })
})
