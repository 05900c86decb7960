import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import {
  type ClusterConfig,
  checkConfigText,
  homeNodesOf,
  plannedVerdicts
} from '@ringset/control/config'
import { testDeployment } from '@ringset/test/support/deployment.ts'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { placeNodes, placeSet, replicasOf } from '../machines/placement.ts'
import { planChange, type Request } from '../machines/plan.ts'
import { readDeployment, updateDeployment } from './deploy.ts'
import { changeSetup, pathsOf, write } from './deploy-folder.ts'
import { edited } from './edits.ts'
import { clusterFile } from './templates.ts'

function textOf(zones: readonly string[], sets: number): string {
  const hosts = zones.map((_, i) => `10.0.0.${i + 1}`)
  return clusterFile({ name: 'c', publicUrl: 'https://c.test', proxies: [], hosts, zones, sets })
}

function expectToSurviveAnySite(config: ClusterConfig): void {
  const zoneOf = new Map(config.nodes.map(({ id, zone }) => [id, zone]))
  const replicas = replicasOf(config.nodes)
  for (const group of new Set(replicas.map(replica => replica.group))) {
    const zones = replicas.filter(own => own.group === group).map(({ node }) => zoneOf.get(node))
    expect([3, 5]).toContain(zones.length)
    expect(new Set(zones).size, group).toBe(zones.length)
  }
  for (const { id } of config.sets) {
    const homes = homeNodesOf(config, id)
    expect(replicas.some(({ group, node }) => group === id && homes.includes(node))).toBe(true)
  }
}

it('with three sites or more, each group survives any one, and each set has a replica at home', async () => {
  const sizes = fc.array(fc.integer({ min: 1, max: 3 }), { minLength: 3, maxLength: 6 })
  const holds = (machines: number[], sets: number): void => {
    const zones = machines.flatMap((count, site) => Array<string>(count).fill(`site${site}`))
    expectToSurviveAnySite(checkConfigText(textOf(zones, sets)).config!)
  }
  await fc.assert(fc.property(sizes, fc.integer({ min: 1, max: 6 }), holds), { numRuns: 12 })
})

it('the replicas of a machine that leaves stay in its site', () => {
  const text = textOf(['a', 'b', 'c', 'a', 'b', 'c'], 4)
  const config = checkConfigText(text).config!
  for (const add of [[], ['10.0.0.9']]) {
    const { addNodes } = placeNodes(config, { add, remove: ['10.0.0.2'] }, 6)
    const after = edited(text, { addNodes, removeHosts: ['10.0.0.2'], hasJoined: true })
    expectToSurviveAnySite(checkConfigText(after).config!)
  }
  expect(() => placeNodes(config, { add: ['10.0.0.9'], remove: [] }, 6)).toThrow('--site')
})

/** Applies the edits of the plan to the folder. */
async function follow(directory: string, request: Partial<Request>) {
  const { steps, weakened } = await planChange(directory, { add: [], remove: [], ...request })
  for (const step of steps.filter(step => step.do === 'configure')) {
    write(pathsOf(directory).config, edited(readDeployment(directory).text, step.edit))
    changeSetup(directory, step.setup)
  }
  const { config, setup } = readDeployment(directory)
  const verdicts = plannedVerdicts(config, setup.seaweedfs).slice(0, 2)
  return {
    config,
    weakened,
    steps,
    store: setup.seaweedfs,
    texts: verdicts.map(({ text }) => text)
  }
}

const anySite = ['messages', 'files'].map(data => `${data} survive the loss of any one site`)
const store = { kind: 'seaweedfs' } as const

it('the store stays in three sites, and the loss of the third needs consent', async () => {
  const { directory } = await testDeployment(5, { zones: ['a', 'b', 'c', 'a', 'b'], store })
  expect(await follow(directory, { remove: ['10.0.0.2'] })).toMatchObject({
    store: ['10.0.0.1', '10.0.0.3', '10.0.0.5'],
    texts: anySite,
    weakened: []
  })
  const { weakened, config } = await follow(directory, { remove: ['10.0.0.3'] })
  expect(weakened).toHaveLength(2)
  expect(config.sets.map(({ zone }) => zone)).not.toContain('c')
})

it('a third and a fourth site get replicas, and then the home of a new set', async () => {
  const { directory } = await testDeployment(3, {
    zones: ['a', 'b', 'a'],
    store,
    processes: 'gateway'
  })
  const third = await follow(directory, { add: ['10.0.0.4'], zone: 'c' })
  expect(third).toMatchObject({ texts: anySite, weakened: [] })
  expect(third.steps.map(step => step.do).slice(-2)).toEqual(['erase', 'erase-store'])
  const { config, texts } = await follow(directory, { add: ['10.0.0.5'], zone: 'd' })
  expect(texts).toEqual(anySite)
  expectToSurviveAnySite(config)
  expect(replicasOf(config.nodes).filter(({ host }) => host === '10.0.0.5')).toHaveLength(2)
  expect((await follow(directory, {})).steps).toEqual([])
  const edit = placeSet(config, { id: 's4' })
  const once = edited(readDeployment(directory).text, edit)
  expect(edited(once, edit)).toBe(once)
  expect(edit.addSet!.zone).toBe('c')
  expectToSurviveAnySite(checkConfigText(once).config!)
  expect(checkConfigText(edited(once, { removeSet: 's4' })).config).toEqual(config)
})

it('two sites get a warning, and a proxy prefers the servers of its machine', async () => {
  const { directory, read } = await testDeployment(3, { zones: ['a', 'b', 'a'] })
  expect((await updateDeployment(directory)).warnings.join()).toContain('A third vote needs')
  const nginx = read('machines/10.0.0.1/proxy/nginx.conf')
  expect(nginx.match(/[\d.]+(?=:7080;)/g)).toEqual(['10.0.0.1'])
  expect(nginx).toContain('10.0.0.2:7080 backup')
  // While its own site is drained, the proxy prefers the other sites.
  const proxy = join(directory, 'machines/10.0.0.1/proxy')
  const script = 'result=$1/nginx.conf; . "$1/drains.sh"; mark_drained <"$result"'
  write(join(proxy, 'nginx.conf.drained'), 'm1 m3\n')
  const marked = execFileSync('sh', ['-c', script, '-', proxy], { encoding: 'utf8' })
  expect(marked.match(/[\d.]+(?=:7080;)/g)).toEqual(['10.0.0.2'])
})

it.each([
  [4, 1_024],
  [30, 8_192]
])('a deployment of %i sets has %i slots', (sets, slotCount) => {
  const hosts = ['a.test', 'b.test', 'c.test']
  const text = clusterFile({ name: 'c', publicUrl: 'https://c.test', proxies: [], hosts, sets })
  expect(checkConfigText(text).config!.cluster.slotCount).toBe(slotCount)
})

it('a machine without SeaweedFS prefers the store in its own site', async () => {
  const { read } = await testDeployment(5, { zones: ['a', 'b', 'c', 'a', 'b'], store })
  const preferredBy = (host: string) =>
    read(`machines/${host}/proxy/nginx.conf`).match(/[\d.]+(?=:7064 max_fails)/g)
  expect(preferredBy('10.0.0.2')).toEqual(['127.0.0.1'])
  expect(preferredBy('10.0.0.4')).toEqual(['10.0.0.1'])
  expect(preferredBy('10.0.0.5')).toEqual(['10.0.0.2'])
})
