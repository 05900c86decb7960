import type { ServiceContext } from '@ringset/services/foundation'
import { MemoryRecords } from '@ringset/test/support/memory-records.ts'
import { describe, expect, it } from 'vitest'
import { botKeys } from './bots.ts'
import { botRecords } from './records.ts'

const uid = 'deploy:bot'

/** A bot whose key is from before cluster version 4.1. Its uid was signed out before it existed. */
async function start() {
  const memory = new MemoryRecords()
  const table = {}
  const access = { bannedSinceMs: 0, notBeforeMs: 5 }
  const context = {
    records: memory.records,
    table: () => ({ table }),
    asBackend: () => ({ request: async () => ({ users: [{ ...access }] }) })
  } as unknown as ServiceContext
  const bots = memory.records.collection(botRecords.bot)
  await bots.put(uid, uid, { keyHash: 'hash', createdAtMs: 7 })
  return {
    works: async () => (await botKeys(context).hashOf(uid)) === 'hash',
    // A logic client changes only the routers' state, and knows nothing of the key.
    ban: () => Object.assign(access, { bannedSinceMs: 9, notBeforeMs: 9 }),
    unban: () => Object.assign(access, { bannedSinceMs: 0 })
  }
}

describe('a bot key from before cluster version 4.1', () => {
  it('keeps working, until a ban revokes it for good', async () => {
    const { works, ban, unban } = await start()
    expect([await works(), await works()]).toEqual([true, true])
    ban()
    unban()
    expect(await works()).toBe(false)
  })

  it('is revoked by a ban although nobody uses it until after the unban', async () => {
    const { works, ban, unban } = await start()
    ban()
    unban()
    expect(await works()).toBe(false)
  })
})
