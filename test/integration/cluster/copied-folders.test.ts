import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { dataFolder } from '@ringset/control/config'
import { toolFeatures } from '@ringset/features/tools'
import { diagnose } from '@ringset/operations/doctor'
import { expect, it, onTestFinished } from 'vitest'
import { layoutConfig } from '../../../src/verify/bench/bench-cluster.ts'
import { TestCluster } from '../../support/test-cluster.ts'

const onNewPorts = () => layoutConfig({ layout: 'three-machines' })

async function say(cluster: TestCluster): Promise<number> {
  return (await cluster.logicClient().append({ uid: 'ann', to: 'bob', body: 'hello' })).msgid
}

function copyOf({ directory }: TestCluster): string {
  const copy = mkdtempSync(join(tmpdir(), 'ringset-copy-'))
  onTestFinished(() => rmSync(copy, { recursive: true, force: true }))
  cpSync(directory, copy, { recursive: true })
  rmSync(dataFolder(copy).clusterFile, { force: true })
  return copy
}

async function copyFindings(dataDirectory: string): Promise<string[]> {
  const findings = await diagnose({ features: toolFeatures, dataDirectory })
  return findings.flatMap(({ check, level, text }) =>
    check === 'copies' ? `${level} ${text}` : []
  )
}

it('a cold copy at other addresses never contacts or disturbs the original', async () => {
  const original = await TestCluster.start({ ...(await onNewPorts()), entry: {} })
  onTestFinished(() => original.close())
  await say(original)
  // The ports of a stopped cluster could be chosen again.
  const elsewhere = await onNewPorts()
  await original.killAll()
  const early = copyOf(original)
  const late = copyOf(original)

  // If the original is gone, a copy looks like a cluster whose addresses have all changed.
  const moved = await TestCluster.startIn(early, elsewhere)
  onTestFinished(() => moved.close())
  expect(await copyFindings(early)).toContainEqual(expect.stringMatching(/^ok node m1 has moved/))
  await original.startAll()
  await moved.cluster.killNode('m1')
  await moved.startAll()
  expect([await say(moved), await say(moved), await say(original)]).toEqual([2, 3, 2])
  expect(await copyFindings(original.directory)).toEqual([])
  await moved.killAll()

  const starting = TestCluster.startIn(late, await onNewPorts())
  await expect(starting).rejects.toThrow(/NODE_COPIED/)
  expect(await copyFindings(late)).toContainEqual(expect.stringMatching(/^fail .* is a copy/))
  expect(await copyFindings(original.directory)).toEqual([
    expect.stringMatching(/^warn .* refused/)
  ])
  const folder = dataFolder(original.directory)
  const logs = ['m1', 'm2', 'm3'].map(id => readFileSync(folder.nodeLogFile(id), 'utf8'))
  expect(logs.join()).toContain('duplicate_node')
  expect(await say(original)).toBe(3)
})
