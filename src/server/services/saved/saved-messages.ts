import { RingsetError } from '@ringset/core/base/errors.ts'
import {
  personalRecords,
  savedMessage,
  savedMessagesMax
} from '@ringset/core/protocol/records/personal-records.ts'
import { readSession } from '@ringset/core/protocol/session.ts'
import { z } from 'zod'
import type { EntryContext, EntryService } from '../foundation/routes/service.ts'

/** The messages that a user has saved: see docs/reference/rules.md. */
export function savedMessageService(wallMs: () => number): EntryService {
  return context => addSavedRoutes(context, wallMs)
}

function addSavedRoutes({ routes, records }: EntryContext, wallMs: () => number): void {
  const saved = records.collection(personalRecords.saved)
  const listOf = async (uid: string) => {
    const messages: z.output<typeof savedMessage>[] = []
    for await (const { value } of saved.all(uid)) messages.push(value)
    return messages.sort((a, b) => b.savedAtMs - a.savedAtMs)
  }
  routes.add(
    {
      method: 'GET',
      path: '/saved',
      access: 'guest',
      summary: 'The saved messages, the last one saved first',
      answer: z.array(savedMessage)
    },
    ({ caller }) => listOf(caller.uid)
  )
  routes.add(
    {
      method: 'POST',
      path: '/saved',
      access: 'guest',
      summary: 'Save a message, or remove it from the saved ones',
      body: savedMessage.omit({ savedAtMs: true }).extend({ isSaved: z.boolean() }),
      answer: z.object({})
    },
    async ({ caller: { uid }, body: { session, msgid, isSaved } }) => {
      if (readSession(session) === undefined)
        throw new RingsetError('BAD_REQUEST', 'session is invalid')
      const key = `${session}/${msgid}`
      if (!isSaved) await saved.delete(uid, key)
      else if ((await saved.get(uid, key)) === undefined) {
        if ((await listOf(uid)).length >= savedMessagesMax) {
          throw new RingsetError('BAD_REQUEST', `at most ${savedMessagesMax} messages can be saved`)
        }
        await saved.put(uid, key, { session, msgid, savedAtMs: Math.floor(wallMs()) })
      }
      return {}
    }
  )
}
