import type { ToolFeature } from '@ringset/operations/cli'

export const importTools: ToolFeature = {
  commands: [
    {
      name: 'user import',
      summary: 'import people and history from Slack',
      load: async () => (await import('./tools/import-command.ts')).configureImport
    }
  ]
}
