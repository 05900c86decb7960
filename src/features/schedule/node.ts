import type { NodeFeature } from '@ringset/node/host'
import { errors } from './errors.ts'

/** Scheduled messages and reminders. */
export const schedule: NodeFeature = {
  name: 'schedule',
  errors,
  metrics: {
    scheduled_sent_total: 'Scheduled messages that the node has sent.',
    scheduled_failed_total:
      'Scheduled messages that were refused, too late, or restored from a backup.',
    reminders_sent_total: 'Reminders that the node has sent.',
    scheduled_delay_ms:
      'Delay between the due time of a reminder or scheduled message and its delivery.'
  },
  entry: async context => (await import('./schedule-routes.ts')).scheduleService(context),
  api: async () => ({ methods: (await import('./methods.ts')).scheduleMethods }),
  async apiTasks(context) {
    const { ScheduleTasks } = await import('./schedule-tasks.ts')
    const { scheduleRecords } = await import('@ringset/protocol/server')
    new ScheduleTasks(context).handle()
    return { collections: [scheduleRecords.item, scheduleRecords.permit] }
  }
}
