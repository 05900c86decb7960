import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { dataFolder, parseConfig } from '@ringset/control/config'
import { expect, it } from 'vitest'
import type { RunningCluster } from './running-cluster.ts'
import { chooseSetId, chosenSetId, forgetSetId, startSet } from './set-change.ts'

const config = parseConfig({
  cluster: { name: 'c' },
  sets: [{ id: 's1' }],
  nodes: [1, 2, 3].map(replica => ({
    id: `n${replica}`,
    peerPort: 10 * replica + 1,
    controlPort: 10 * replica + 2,
    roles: [
      { role: 'arbiter' as const, replica },
      { role: 'router' as const, set: 's1', replica },
      { role: 'transfer' as const, id: `t${replica}`, set: 's1', tcpPort: 10 * replica + 3 },
      { role: 'logic' as const, id: `l${replica}`, set: 's1' }
    ]
  }))
})

it.each([
  [1, ['n1 starts', 'n1 runs', 'n3 starts', 'n3 runs']],
  [0, ['n1 starts', 'n3 starts', 'n1 runs', 'n3 runs']]
])('starts the stopped nodes of a set, with %i connections', async (connections, expected) => {
  const seen: string[] = []
  const cluster = {
    config,
    control: { sample: async () => ({ nodes: [{ status: { transfers: [{ connections }] } }] }) },
    isRunning: (id: string) => id === 'n2',
    startNode: async (id: string) => {
      seen.push(`${id} starts`)
      await new Promise(resolve => setImmediate(resolve))
      seen.push(`${id} runs`)
    }
  }
  await startSet(cluster as unknown as RunningCluster, 's1')
  expect(seen).toEqual(expected)
})

it('stores the name of an unfinished `set add`, regardless of other sets', () => {
  const folder = dataFolder(mkdtempSync(join(tmpdir(), 'ringset-set-change-')))
  try {
    chooseSetId(folder, 's3')
    forgetSetId(folder, 's4')
    expect(chosenSetId(folder)).toBe('s3')
    forgetSetId(folder, 's3')
    expect(chosenSetId(folder)).toBeUndefined()
  } finally {
    rmSync(folder.root, { recursive: true, force: true })
  }
})
