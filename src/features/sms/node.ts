import type { NodeFeature } from '@ringset/node/host'
import { smsRecords } from './records.ts'
import { settings } from './settings.ts'

/** Text messages to phones, through an HTTP gateway. */
export const sms: NodeFeature = {
  name: 'sms',
  settings,
  records: smsRecords,
  api: async () => (await import('./methods.ts')).smsApi
}
