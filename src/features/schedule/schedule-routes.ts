import { scheduleLimits } from '@ringset/protocol/records/schedule-records.ts'
import { scheduledItems } from '@ringset/sdk/client/schedule/schedule.ts'
import type { ServiceContext } from '@ringset/services/foundation/context/context.ts'
import {
  type ServedMethods,
  serveMethods
} from '@ringset/services/foundation/routes/method-routes.ts'
import type { EntryService } from '@ringset/services/foundation/routes/service.ts'
import { ScheduleTasks } from './schedule-tasks.ts'

const item = ['id', 'text', 'atMs', 'localTime', 'timeZone']
const methods: ServedMethods = {
  scheduleMessage: { fields: [...item, 'session', 'content'], alias: 'POST /scheduled/messages' },
  createReminder: { fields: [...item, 'about'], alias: 'POST /scheduled/reminders' },
  updateScheduled: { fields: [...item, 'content'], alias: 'POST /scheduled/change' },
  cancelScheduled: { fields: ['id'], alias: 'POST /scheduled/cancel' },
  listScheduled: {
    fields: [],
    alias: 'GET /scheduled',
    viaAlias: async call => scheduledItems(await call({}))
  }
}
/** JSON needs up to six bytes per byte of text. */
const options = { bodyLimit: 8 * scheduleLimits.bodyBytes }

/** Reminders and scheduled messages: see docs/reference/rules.md. */
export function scheduleService(context: ServiceContext): EntryService {
  return entry => {
    new ScheduleTasks(context).handle()
    serveMethods(entry, { access: 'guest', options }, methods)
  }
}
