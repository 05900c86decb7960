import type { NodeFeature } from '@ringset/node/host'
import { errors } from './errors.ts'
import { botRecords } from './records.ts'

/** Bots, incoming webhooks and streamed messages. */
export const bots: NodeFeature = {
  name: 'bots',
  uses: ['slack-format'],
  errors,
  records: botRecords,
  entry: async context => (await import('./bot-service.ts')).botService(context),
  api: async () => (await import('./methods.ts')).botApi,
  creations: async context => (await import('./creations.ts')).botCreations(context),
  userKeys: async context => (await import('./bots.ts')).botKeys(context)
}
