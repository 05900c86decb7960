import { RingsetError } from '@ringset/core/base/errors.ts'
import {
  personalRecords,
  quietHours,
  savedMessage,
  savedMessagesMax
} from '@ringset/core/protocol/records/personal-records.ts'
import { readSession } from '@ringset/core/protocol/session.ts'
import { z } from 'zod'
import type { EntryContext, EntryService } from '../../foundation/routes/service.ts'
import type { LinkPreviews } from './link-previews.ts'

/** Saved messages, quiet hours and link previews: see docs/reference/rules.md. */
export function personalService(previews: LinkPreviews, wallMs: () => number): EntryService {
  return context => {
    addSavedRoutes(context, wallMs)
    addQuietRoutes(context)
    addPreviewRoutes(context, previews)
  }
}

function addPreviewRoutes({ routes, callers }: EntryContext, previews: LinkPreviews): void {
  routes.app.addHook('onClose', async () => previews.close())
  routes.add(
    {
      method: 'POST',
      path: '/add-preview',
      access: 'guest',
      summary: 'Add the preview of a link to an own message that was sent',
      body: savedMessage.omit({ savedAtMs: true }).extend({ link: z.string().min(1).max(2_000) }),
      answer: z.object({
        preview: z
          .object({ url: z.string(), title: z.string(), description: z.string() })
          .optional()
      })
    },
    async ({ caller, body: { session, msgid, link } }) => {
      if (readSession(session) === undefined)
        throw new RingsetError('BAD_REQUEST', 'session is invalid')
      const requester = { uid: caller.uid, isGuest: await callers.isGuest(caller) }
      return { preview: await previews.add(requester, session, msgid, link) }
    }
  )
  routes.add(
    {
      method: 'POST',
      path: '/link-preview',
      access: 'guest',
      summary: 'For clients of 1.1.0, which ask before they send. It fetches nothing',
      body: z.object({ url: z.string().max(2_000) }),
      answer: z.object({})
    },
    async () => ({})
  )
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

function addQuietRoutes({ routes, records }: EntryContext): void {
  const stored = records.collection(personalRecords.quietHours)
  const answer = z.object({ hours: quietHours.optional() })
  routes.add(
    {
      method: 'GET',
      path: '/quiet-hours',
      access: 'guest',
      summary: 'When the user gets no notifications',
      answer
    },
    async ({ caller }) => ({ hours: (await stored.get(caller.uid))?.value })
  )
  routes.add(
    {
      method: 'PUT',
      path: '/quiet-hours',
      access: 'guest',
      summary: 'Set the quiet hours, or remove them',
      body: answer,
      answer
    },
    async ({ caller: { uid }, body }) => {
      const hours = body.hours && { ...body.hours, timeZone: canonicalZone(body.hours.timeZone) }
      await (hours ? stored.put(uid, '', hours) : stored.delete(uid, ''))
      return { hours }
    }
  )
}

function canonicalZone(timeZone: string): string {
  try {
    return new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone
  } catch {
    throw new RingsetError('BAD_REQUEST', 'timeZone must be a name such as Europe/Berlin')
  }
}
