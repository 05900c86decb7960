import { entryKinds } from '@ringset/raft'
import { afterAll, expect, it } from 'vitest'
import { openAt, TestFolder } from './level-harness.ts'

const folder = new TestFolder()
afterAll(() => folder.remove())

it('an erased group is empty after a restart, and the other groups keep their data', async () => {
  const directory = folder.sub()
  const write = {
    hardState: { term: 3, vote: 1, commit: 1 },
    entries: [{ index: 1, term: 3, kind: entryKinds.normal, data: Buffer.from('entry') }],
    rows: new Map([['key', Buffer.from('value')]]),
    applied: 1,
    sync: true
  } as const
  let database = await openAt(directory)
  for (const name of ['gone', 'kept']) {
    const store = await database.group(name)
    await new Promise<void>(done => store.write(write, done))
  }
  for (const name of ['gone', 'gone', 'unknown']) {
    await database.close()
    database = await openAt(directory)
    await database.erase(name)
  }
  const [gone, kept] = await Promise.all([database.group('gone'), database.group('kept')])
  expect([gone.getState('key'), gone.lastIndex()]).toEqual([undefined, 0])
  expect(gone.recovered).toMatchObject({
    applied: 0,
    quarantine: undefined,
    hardState: { term: 3 }
  })
  expect([`${kept.getState('key')}`, kept.recovered.quarantine]).toEqual(['value', undefined])
  await database.close()
})
