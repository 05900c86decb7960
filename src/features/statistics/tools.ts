import type { ToolFeature } from '@ringset/operations/cli'

export const statisticsTools: ToolFeature = {
  statusView: async () => (await import('./tools/history-view.ts')).historyView
}
