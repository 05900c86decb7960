import { expect, it } from 'vitest'
import type { ServiceContext } from '../../foundation/context/context.ts'
import { ErasedUsers } from './erased-users.ts'

it('repeats only an erasure that began during the write, also if the write fails', async () => {
  const states = new Map([['ann', 'finished']])
  const repeated: string[] = []
  const backend = {
    erasure: async (uid: string) => ({ state: states.get(uid) ?? 'none' }),
    eraseUser: async (uid: string) => repeated.push(uid)
  }
  const erased = new ErasedUsers({ asBackend: () => backend } as unknown as ServiceContext, [
    'ann',
    'bob',
    'cy'
  ])
  const write = erased.around(async () => {
    expect(['ann', 'bob'].map(uid => erased.has(uid))).toEqual([true, false])
    states.set('bob', 'finished')
    throw new Error('timeout')
  })
  await expect(write).rejects.toThrow('timeout')
  expect(repeated).toEqual(['bob'])
})
