import { RingsetError } from '@ringset/core/base/errors.ts'
import { personalRecords, quietHours } from '@ringset/core/protocol/records/personal-records.ts'
import type { EntryContext } from '@ringset/server/services/foundation/routes/service.ts'
import { z } from 'zod'

/** The routes with which users set the times without notifications. */
export function addQuietRoutes({ routes, records }: EntryContext): void {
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
