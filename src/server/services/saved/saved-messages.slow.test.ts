import { EntryHarness, get, post } from '@ringset/test/support/entry-harness.ts'
import { expect, it, onTestFinished } from 'vitest'
import { savedMessageService } from './saved-messages.ts'

it('lists the saved messages of one user, each once', async () => {
  const entry = new EntryHarness()
  let nowMs = 0
  entry.services = [savedMessageService(() => ++nowMs)]
  const base = `${await entry.start({})}/v1`
  onTestFinished(() => entry.close())
  const save = (msgid: number, isSaved: boolean) =>
    post(`${base}/saved`, { session: 'group/team', msgid, isSaved }, entry.bearer('ann'))
  for (const msgid of [5, 9, 7, 5]) await save(msgid, true)
  await save(9, false)
  expect((await get(`${base}/saved`, entry.bearer('ann'))).body).toMatchObject([
    { msgid: 7 },
    { msgid: 5 }
  ])
  expect((await get(`${base}/saved`, entry.bearer('bob'))).body).toEqual([])
})
