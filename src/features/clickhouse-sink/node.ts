import type { NodeFeature } from '@ringset/node/host'
import { settings } from './settings.ts'

/** Exports events to a ClickHouse table. */
export const clickHouseSink: NodeFeature = {
  name: 'clickhouse-sink',
  settings,
  sink: async config => new (await import('./clickhouse-sink.ts')).ClickHouseSink(config)
}
