import { RingsetError } from '@ringset/core/base/errors.ts'
import { withBase64 } from '@ringset/core/protocol/content/content-json.ts'
import { scheduleLimits } from '@ringset/core/protocol/records/schedule-records.ts'
import type { Caller } from '@ringset/server/services/foundation/callers/callers.ts'
import type { ServiceContext } from '@ringset/server/services/foundation/context/context.ts'
import type {
  EntryContext,
  EntryService
} from '@ringset/server/services/foundation/routes/service.ts'
import { z } from 'zod'
import { Schedule } from './schedule.ts'
import { ScheduleTasks } from './schedule-tasks.ts'

type ScheduleOf = (caller: Caller) => Schedule

const id = z.string().regex(/^[\w-]{1,64}$/)
const newId = id.describe('The caller chooses it. A retry with this id has no effect.')
const session = z.string().max(400)
const text = z.string().max(scheduleLimits.bodyBytes).optional()
const content = z.looseObject({ text: z.string() })
const time = {
  atMs: z.int().optional().describe('In milliseconds since 1970.'),
  localTime: z.string().max(19).optional().describe('Instead of atMs, such as 2027-03-28T09:00.'),
  timeZone: z.string().max(64).optional().describe('With localTime, such as Europe/Berlin.')
}
const about = z.object({ session, msgid: z.int().min(1) })
const added = z.object({ id, atMs: z.number() })
const listed = added.extend({
  kind: z.enum(['message', 'reminder']),
  state: z.enum(['waiting', 'failed']),
  session,
  content,
  about: about.optional(),
  error: z.string().optional()
})
/** JSON needs up to six bytes for one byte of a text. */
const options = { bodyLimit: 8 * scheduleLimits.bodyBytes }
const post = { method: 'POST', access: 'guest', options } as const

/** Reminders and scheduled messages: see docs/reference/rules.md. */
export function scheduleService(context: ServiceContext): EntryService {
  const scheduleOf: ScheduleOf = ({ signInId }) => new Schedule(context, signInId)
  return entry => {
    new ScheduleTasks(context).handle()
    addCreatingRoutes(entry, scheduleOf)
    addItemRoutes(entry, scheduleOf)
  }
}

function addCreatingRoutes({ routes }: EntryContext, scheduleOf: ScheduleOf): void {
  routes.add(
    {
      ...post,
      path: '/scheduled/messages',
      summary: 'Schedule a message. It is sent once, with the permissions that the user has then',
      body: z.object({ id: newId, session, text, content: content.optional(), ...time }),
      answer: added
    },
    async ({ caller, body: { id, text, content, ...fields } }) => {
      const body = content ?? text
      if (body === undefined) throw new RingsetError('BAD_REQUEST', 'text or content is required')
      return await scheduleOf(caller).add(caller.uid, id, { ...fields, kind: 'message', body })
    }
  )
  routes.add(
    {
      ...post,
      path: '/scheduled/reminders',
      summary: "Set a reminder. It arrives as an unread notice in the user's own notes",
      body: z.object({ id: newId, text, about: about.optional(), ...time }),
      answer: added
    },
    ({ caller, body: { id, text = '', about, ...time } }) =>
      scheduleOf(caller).add(caller.uid, id, { ...time, kind: 'reminder', about, body: text })
  )
}

function addItemRoutes({ routes }: EntryContext, scheduleOf: ScheduleOf): void {
  routes.add(
    {
      method: 'GET',
      path: '/scheduled',
      access: 'guest',
      summary: 'The reminders and scheduled messages that wait or have failed, the earliest first',
      answer: z.array(listed)
    },
    async ({ caller }) =>
      withBase64(await scheduleOf(caller).list(caller.uid)) as z.input<typeof listed>[]
  )
  routes.add(
    {
      ...post,
      path: '/scheduled/change',
      summary: 'Change the time or the content of a reminder or a scheduled message',
      body: z.object({ id, text, content: content.optional(), ...time }),
      answer: z.object({})
    },
    async ({ caller, body: { id, text, content, ...time } }) => {
      await scheduleOf(caller).change(caller.uid, id, { ...time, body: content ?? text })
      return {}
    }
  )
  routes.add(
    {
      ...post,
      path: '/scheduled/cancel',
      summary: 'Cancel a reminder or a scheduled message, unless it has been sent',
      body: z.object({ id }),
      answer: z.object({})
    },
    async ({ caller, body }) => {
      await scheduleOf(caller).cancel(caller.uid, body.id)
      return {}
    }
  )
}
