import type { NodeFeature } from '@ringset/node/host'
import { statisticsRecords } from './records.ts'

/** Daily statistics of users, messages and bytes. */
export const statistics: NodeFeature = {
  name: 'statistics',
  records: statisticsRecords,
  api: async () => ({ methods: (await import('./methods.ts')).statisticsMethods }),
  observeRouters: async (routers, node) =>
    (await import('./set-statistics.ts')).recordStatistics(routers, node)
}
