import { scheduleLimits } from '@ringset/protocol/records/schedule-records.ts'
import type { ServiceContext } from '@ringset/services/foundation/context/context.ts'
import {
  type ServedMethods,
  serveMethods
} from '@ringset/services/foundation/routes/method-routes.ts'
import type { EntryService } from '@ringset/services/foundation/routes/service.ts'
import { ScheduleTasks } from './schedule-tasks.ts'

const item = ['id', 'text', 'atMs', 'localTime', 'timeZone']
const methods: ServedMethods = {
  scheduleMessage: { fields: [...item, 'session', 'content'] },
  createReminder: { fields: [...item, 'about'] },
  updateScheduled: { fields: [...item, 'content'] },
  cancelScheduled: { fields: ['id'] },
  listScheduled: { fields: [] }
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
