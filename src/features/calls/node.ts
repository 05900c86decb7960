import type { NodeFeature } from '@ringset/node/host'
import { errors } from './errors.ts'
import { callRecords } from './records.ts'
import { settings } from './settings.ts'

/** Voice and video calls, live streams and calls to phones. */
export const calls: NodeFeature = {
  name: 'calls',
  settings,
  errors,
  records: callRecords,
  metrics: {
    calls_started_total: 'Calls, conferences and live streams that have started.',
    calls_ended_total: 'Calls that have ended, for any reason.',
    calls_failed_total: 'Calls that have ended because their media could not connect.',
    calls_moved_total: 'Calls that have moved to another media server.'
  },
  offers: config => ({ calls: config.calls.enabled }),
  entry: async context => (await import('./call-service.ts')).callService(context),
  api: async () => (await import('./methods.ts')).callApi,
  apiTasks: async context => ({
    collections: [callRecords.call],
    stop: (await import('./call-service.ts')).handleDialOutTasks(context)
  })
}
