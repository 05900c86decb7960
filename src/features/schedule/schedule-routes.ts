import { scheduleLimits } from '@ringset/protocol/server'
import type { ServiceContext } from '@ringset/services/foundation'
import { type EntryService, type ServedMethods, serveMethods } from '@ringset/services/routes'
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
    serveMethods(entry, methods, options)
  }
}
