import { expect, it } from 'vitest'
import type { Call, Method } from '../method.ts'
import { messageMethods } from './message-methods.ts'

const place = { uid: 'ann', group: 'team' }

it.each([
  ['listMessages', place, 'HISTORY_READ'],
  ['listMessages', { ...place, thread: 1 }, 'THREAD'],
  ['listReactors', { ...place, msgid: 1, emoji: '👍' }, 'REACTIONS'],
  ['listThreads', place, 'THREADS'],
  ['searchMessages', { ...place, words: 'lunch' }, 'SEARCH'],
  ['listConversations', place, 'CONVERSATIONS']
] as const)('%s of %j reads with the rights of its caller', async (name, request, kind) => {
  const actor = {
    request: (_: string, sent: string) => Promise.reject(new Error(`the actor sends ${sent}`)),
    readPage: () => Promise.reject(new Error('the actor sends HISTORY_READ'))
  }
  // A call without `asBackend` fails in another way if a method uses that.
  const call = { actor, caller: { actsAs: 'ann' } } as unknown as Call
  const method: Method<never, object> = messageMethods[name]
  await expect(method.run(request as never, call)).rejects.toThrow(`the actor sends ${kind}`)
})
