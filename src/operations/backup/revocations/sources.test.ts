import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { routerGroup } from '@ringset/node'
import { tableFileName } from '@ringset/node/testing'
import { entryKinds } from '@ringset/raft'
import { encodeTable } from '@ringset/routing-table/codec'
import { openAt, TestFolder } from '@ringset/test/contract/level-harness.ts'
import { sampleTable } from '@ringset/test/support/sample-table.ts'
import { expect, it, onTestFinished } from 'vitest'
import { readNodeFolders } from './sources.ts'

it('reads the replica of a set that the routing table no longer lists', async () => {
  const folder = new TestFolder()
  onTestFinished(() => folder.remove())
  const database = await openAt(join(folder.path, 'db'))
  for (const set of ['s01', 'retired']) {
    const store = await database.group(routerGroup(set))
    const entries = [{ index: 1, term: 1, kind: entryKinds.noop, data: Buffer.alloc(0) }]
    const hardState = { term: 1, vote: 1, commit: 1 }
    await new Promise<void>(done => store.write({ hardState, entries, sync: true }, () => done()))
  }
  await database.close()
  const cached = Buffer.concat([Buffer.alloc(32), encodeTable(sampleTable(1))])
  writeFileSync(join(folder.path, tableFileName), cached)

  const histories = await readNodeFolders([folder.path], (_, error) => expect.fail(String(error)))
  expect(histories.map(({ indexes }) => indexes)).toEqual([{ s01: 1, retired: 1 }])
})
