import { readFileSync } from 'node:fs'
import { dataFolder } from '@ringset/control/config'
import { freePorts } from '@ringset/operations/launch'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { layoutConfig } from '../../src/verify/bench/bench-cluster.ts'
import { eventually } from '../support/eventually.ts'
import { TestCluster } from '../support/test-cluster.ts'

let cluster: TestCluster
let monitorPort: number

beforeAll(async () => {
  const config = await layoutConfig({ layout: 'single' })
  monitorPort = (await freePorts(1))[0]!
  const nodes = [{ ...config.nodes[0]!, monitorPort }]
  cluster = await TestCluster.start({ ...config, nodes, entry: {}, log: { fileBytes: 4_096 } })
})
afterAll(() => cluster?.close())

async function get(path: string, method = 'GET'): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${monitorPort}${path}`, { method })
  return `${response.status} ${await response.text()}`
}

const transfer = 's1-t1'
const drain = () =>
  cluster.cluster.control.any(({ calls }) => calls.drainTransfer({ transfer, force: true }))
const undrain = () =>
  cluster.cluster.control.any(({ calls }) => calls.undrainTransfer({ transfer }))

it('a node with a draining gateway is healthy, but not ready', async () => {
  expect(await get('/readyz')).toBe('200 ok\n')
  await drain()
  expect(await get('/readyz')).toBe('503 gateway s1-t1 is draining\n')
  expect(await get('/healthz')).toBe('200 ok\n')
  expect(await get('/metrics')).toContain('\nringset_ready{cluster="bench",node="n1"} 0\n')
  await undrain()
  expect(await get('/readyz?verbose')).toBe('200 ok\n')
})

it('a proxy learns which nodes are drained', async () => {
  const { control } = cluster.cluster
  const zone = 'default'
  const { epoch } = await control.any(({ calls }) => calls.drainZone({ zone, nodes: ['n1'] }))
  await expect.poll(() => get('/drained')).toMatch(/^200 \d+ n1\n$/)
  expect(Number((await get('/drained')).split(' ')[1])).toBeGreaterThanOrEqual(epoch)
  await control.any(({ calls }) => calls.undrainZone({ zone }))
  await expect.poll(() => get('/drained')).toMatch(/^200 \d+\n$/)
})

it('other paths and methods are refused', async () => {
  expect(await get('/')).toMatch(/^404 /)
  expect(await get('/metrics', 'POST')).toMatch(/^405 /)
})

it('a node rotates its log', async () => {
  const file = dataFolder(cluster.directory).nodeLogFile('n1')
  await eventually('the log is rotated', 20_000, async () => {
    await drain()
    await undrain()
    // The first rotation may have moved only the startup lines.
    const hasMoved = readFileSync(`${file}.1`, 'utf8').includes('transfer_drains')
    return hasMoved && readFileSync(file, 'utf8').includes('log_rotated')
  })
})
