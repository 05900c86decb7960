import type { NodeFeature } from '@ringset/node/host'
import { settings } from './settings.ts'

/** Exports events to NATS JetStream. */
export const natsSink: NodeFeature = {
  name: 'nats-sink',
  settings,
  sink: async config => new (await import('./nats-sink.ts')).NatsSink(config)
}
