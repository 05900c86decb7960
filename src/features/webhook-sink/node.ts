import type { NodeFeature } from '@ringset/node/host'
import { settings } from './settings.ts'

/** Exports events as signed HTTP requests. */
export const webhookSink: NodeFeature = {
  name: 'webhook-sink',
  settings,
  sink: async (config, node) => (await import('./open-webhook.ts')).openWebhook(config, node)
}
