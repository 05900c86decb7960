import { expect, it } from 'vitest'
import type { Call, Method } from '../method.ts'
import { methods } from './methods.ts'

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
  // A call without `asBackend` fails in another way if a method uses that.
  const call = { actor, caller: { actsAs: 'ann' } } as unknown as Call
  const method = methods[name] as Method<object, object>
  await expect(method.run(request, call)).rejects.toThrow(`the actor sends ${kind}`)
})
