import { RingsetError } from '@ringset/base'
import { expect, it } from 'vitest'
import type { Call } from '../method.ts'
import { userMethods } from './user-methods.ts'

it('returns the users of the sets that answer, if the caller accepts a partial result', async () => {
  const error = new RingsetError('SET_UNAVAILABLE')
  const lookup = async () => [
    { uid: 'ann', error },
    { uid: 'bob', routes: [], bannedSinceMs: 5 }
  ]
  const call = { asBackend: () => ({ lookup }) } as unknown as Call
  const uids = ['ann', 'bob']
  await expect(userMethods.getUsers.run({ uids }, call)).rejects.toBe(error)
  expect((await userMethods.getUsers.run({ uids, allowPartial: true }, call)).users).toMatchObject([
    { uid: 'ann', problem: { code: 'SET_UNAVAILABLE' } },
    { uid: 'bob', bannedSinceMs: 5, problem: undefined }
  ])
})
