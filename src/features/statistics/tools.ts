import type { ToolFeature } from '@ringset/operations/cli/tool-feature.ts'

export const statisticsTools: ToolFeature = {
  statusView: async () => (await import('./tools/history-view.ts')).historyView
}
