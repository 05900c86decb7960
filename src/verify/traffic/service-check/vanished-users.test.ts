import { EventEmitter } from 'node:events'
import { expect, it } from 'vitest'
import type { CheckUsers } from './check-users.ts'
import { VanishedUsers } from './vanished-users.ts'

it('the leases of failed gateways begin again with each election', async () => {
  const client = Object.assign(new EventEmitter(), { connect: async () => {}, close: () => {} })
  const users = { lasting: () => client.setMaxListeners(0) } as unknown as CheckUsers
  const vanished = new VanishedUsers(users, '', 1)
  vanished.connect()
  const muchLaterMs = performance.now() + 60_000
  expect(await vanished.leasesEnded(muchLaterMs)).toBe(true)
  for (const state of ['connected', 'connecting']) client.emit('state', { state })
  expect(await vanished.leasesEnded(0)).toBe(true)
  expect(await vanished.leasesEnded(muchLaterMs)).toBe(false)
})
