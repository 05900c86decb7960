import { readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { dataFolder } from '@ringset/control/config'
import { diagnose } from '@ringset/operations/doctor'
import { expect, it, onTestFinished } from 'vitest'
import { layoutConfig } from '../../src/verify/bench/bench-cluster.ts'
import { TestCluster } from '../support/test-cluster.ts'

it('a single server whose database is deleted stops, and loses no acknowledged message', async () => {
  const test = await TestCluster.start({ ...(await layoutConfig({ layout: 'single' })), entry: {} })
  onTestFinished(() => test.close())
  const folder = dataFolder(test.directory).nodeFolder('n1')
  const at = (name: string) => join(folder, name)
  const message = { uid: 'ann', to: 'bob', body: 'hello' }
  const logic = test.logicClient()
  let { msgid } = await logic.append(message)

  rmSync(at('db'), { recursive: true })
  const deletedAtMs = performance.now()
  const writing = (async () => {
    while (performance.now() - deletedAtMs < 1_000) msgid = (await logic.append(message)).msgid
    await logic.append(message)
  })().then(
    () => 'acknowledged',
    () => 'refused'
  )
  await expect.poll(() => test.logs(['n1']), { timeout: 30_000 }).toContain('error DATA_GONE')
  await logic.close()
  expect(await writing).toBe('refused')
  await expect.poll(() => test.cluster.exitedUnexpectedly(), { timeout: 30_000 }).toHaveLength(1)
  await expect(test.cluster.startNode('n1')).rejects.toThrow(/DATA_GONE.*and start the node/)
  expect(await diagnose({ features: [], dataDirectory: test.directory })).toContainEqual(
    expect.objectContaining({ level: 'fail', text: expect.stringContaining('DATA_GONE') })
  )

  // After a reboot, the node's disk may not be mounted.
  renameSync(folder, `${folder}.unmounted`)
  await expect(test.cluster.startNode('n1')).rejects.toThrow('DATA_GONE')
  rmSync(folder, { recursive: true })
  renameSync(`${folder}.unmounted`, folder)

  const rescued = at(readdirSync(folder).find(name => name.startsWith('db.rescued'))!)
  expect(readFileSync(at('db.gone'), 'utf8')).toContain(`move ${rescued} to ${at('db')}`)
  renameSync(rescued, at('db'))
  rmSync(at('db.gone'))
  await test.startAll()
  expect((await test.logicClient().append(message)).msgid).toBeGreaterThan(msgid)
}, 120_000)
