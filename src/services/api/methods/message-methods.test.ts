import { ServerApi } from '@ringset/net/proto/api'
import { expect, it } from 'vitest'
import type { Call } from '../method.ts'
import { MethodTable } from './methods.ts'

const place = { uid: 'ann', group: 'team' }

it.each([
  ['listMessages', place, 'HISTORY_READ'],
  ['listMessages', { ...place, thread: 1 }, 'THREAD'],
  ['listReactors', { ...place, msgid: 1, emoji: '👍' }, 'REACTIONS'],
  ['listThreads', place, 'THREADS'],
  ['searchMessages', { ...place, words: 'lunch' }, 'SEARCH'],
  ['listConversations', place, 'CONVERSATIONS']
] as const)('%s of %j reads with the permissions of its caller', async (name, request, kind) => {
  const actor = {
    request: (_: string, sent: string) => Promise.reject(new Error(`the actor sends ${sent}`)),
    readPage: () => Promise.reject(new Error('the actor sends HISTORY_READ'))
  }
  // The call has no `asBackend`, so a method that used it would fail with a different error.
  const call = { actor, caller: { actsAs: 'ann' } } as unknown as Call
  const method = new MethodTable([]).get(ServerApi.method[name])
  await expect(method.run(request, call, undefined)).rejects.toThrow(`the actor sends ${kind}`)
})
