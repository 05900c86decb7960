import { MemoryRecords } from '@ringset/test/support/memory-records.ts'
import { expect, it } from 'vitest'
import { Subscriptions } from './subscriptions.ts'

const browser = {
  deviceId: 'web',
  service: 'web',
  address: 'https://push.example/1',
  showsText: true,
  signInId: 1,
  expiresAtMs: 1e9
} as const

it.each([
  [[], 'bob'],
  [['cid'], 'cid']
])('an address ends with its last user, even if a set was down: %j', async (later, last) => {
  let nowMs = 1
  const memory = new MemoryRecords(() => nowMs++)
  const subscriptions = new Subscriptions(memory.records, memory.wallMs)
  await subscriptions.add('ann', browser)
  memory.isDown = owner => owner === 'ann' || owner.startsWith('push/')
  await subscriptions.add('dan', browser)
  await subscriptions.add('bob', browser)
  expect(await subscriptions.of('dan')).toEqual([])
  memory.isDown = undefined
  for (const uid of later) await subscriptions.add(uid, browser)
  nowMs += 60_000
  await memory.runDue()
  for (const uid of ['ann', 'bob', 'cid'])
    expect(await subscriptions.of(uid), uid).toHaveLength(Number(uid === last))
})
