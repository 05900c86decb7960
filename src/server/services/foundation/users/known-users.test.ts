import { scheduleRecords } from '@ringset/core/protocol/records/schedule-records.ts'
import { MemoryRecords } from '@ringset/test/support/memory-records.ts'
import { expect, it, vi } from 'vitest'
import type { ServiceContext } from '../context/context.ts'
import { endFormerUser } from './known-users.ts'

it.each([
  [{}, undefined, 0],
  [{ origin: {} }, undefined, 1],
  [{ lineage: {} }, undefined, 1],
  [{ recovery: {} }, undefined, 1],
  [{ origin: {} }, { link: { isReset: false } }, 1],
  [{ origin: {} }, { link: { isReset: true } }, 0],
  [{ origin: {} }, { passwordHash: 'a' }, 0]
])(
  'with the table %j and the account %j, the former user of a name is ended %i times',
  async (table, account, count) => {
    const signOut = vi.fn()
    const { records } = new MemoryRecords(() => 0)
    const items = records.collection(scheduleRecords.item)
    const place = { kind: 'message', state: 'waiting', atMs: 1, session: 'group/a' } as const
    const stored = { type: 0, parts: 1, revision: 'r', clusterId: 'own', writtenAtMs: 0 }
    await items.put('sam', 'a', { ...place, ...stored }, { dueAtMs: 1 })
    const context = {
      records,
      table: () => ({ table }),
      accounts: { get: async () => account },
      asBackend: () => ({ signOut })
    }
    await endFormerUser(context as unknown as ServiceContext, 'sam')
    expect(signOut).toHaveBeenCalledTimes(count)
    const clusterId = count === 0 ? 'own' : ''
    expect(await items.get('sam', 'a')).toMatchObject({ dueAtMs: 1, value: { clusterId } })
  }
)
