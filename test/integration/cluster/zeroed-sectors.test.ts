import { statSync } from 'node:fs'
import { join } from 'node:path'
import { dataFolder } from '@ringset/control/config'
import { wholeClusterConfig } from '@ringset/operations/launch'
import pMap from 'p-map'
import { expect, it, onTestFinished } from 'vitest'
import { levelFiles, zeroPage } from '../../contract/level-damage.ts'
import { eventually } from '../../support/eventually.ts'
import { TestCluster, threeNodes } from '../../support/test-cluster.ts'

const conversations = 600
const sectorBytes = 4_096

it('a leader whose tables get zeroed sectors repairs itself in its process', async () => {
  const config = await wholeClusterConfig(['s1'])
  const cluster = await TestCluster.start({
    sets: config.sets,
    nodes: threeNodes(config)
  })
  onTestFinished(() => cluster.close())
  const backend = cluster.logicClient({ deadlineMs: 60_000 })
  const inAll = <T>(work: (to: string) => Promise<T>) =>
    pMap(Array(conversations).keys(), n => work(`user-${n}`), { concurrency: 20 })
  const send = (text: string) =>
    inAll(async to => (await backend.append({ uid: 'ann', to, body: `${text} ${to}` })).msgid)
  await send('first')
  // The next start writes the rows into tables, and has none of them in a cache.
  await Promise.all([...cluster.pids().keys()].map(id => cluster.cluster.stopNode(id)))
  await cluster.startAll()

  const leader = await cluster.leader('s1')
  const pids = cluster.pids()
  const directory = join(dataFolder(cluster.directory).nodeFolder(leader), 'db')
  for (const table of levelFiles(directory, '.ldb')) {
    // The index at the end of a table stays readable.
    const endBytes = 0.9 * statSync(table).size
    for (let offset = 0; offset < endBytes; offset += 3 * sectorBytes) zeroPage(table, offset)
  }

  expect(new Set(await send('second'))).toEqual(new Set([2]))
  const isHealed = () => cluster.logs([leader], 10_000_000).includes('"replica_healed"')
  await eventually('the node is healed or has ended', 120_000, () => {
    return isHealed() || !cluster.cluster.isRunning(leader)
  })
  expect(isHealed(), cluster.logs([leader])).toBe(true)
  await cluster.cluster.waitReady()
  expect(cluster.pids()).toEqual(pids)
  expect(new Set(await send('third'))).toEqual(new Set([3]))
})
