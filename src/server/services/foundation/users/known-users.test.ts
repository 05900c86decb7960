import { expect, it, vi } from 'vitest'
import type { ServiceContext } from '../context/context.ts'
import { revokeFormerTokens } from './known-users.ts'

it.each([
  [{}, undefined, 0],
  [{ origin: {} }, undefined, 1],
  [{ lineage: {} }, undefined, 1],
  [{ recovery: {} }, undefined, 1],
  [{ origin: {} }, { name: 'Sam' }, 0]
])(
  'with the table %j and the account %j, a name is signed out %i times',
  async (table, account, count) => {
    const signOut = vi.fn()
    const context = {
      table: () => ({ table }),
      accounts: { get: async () => account },
      asBackend: () => ({ signOut })
    }
    await revokeFormerTokens(context as unknown as ServiceContext, 'sam')
    expect(signOut).toHaveBeenCalledTimes(count)
  }
)
