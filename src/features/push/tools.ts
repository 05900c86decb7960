import type { ToolFeature } from '@ringset/operations/cli'

export const pushTools: ToolFeature = {
  commands: [
    {
      name: 'user push',
      summary: 'list, test or remove the push subscriptions of a user',
      load: async () => (await import('./tools/push-command.ts')).configurePush
    }
  ]
}
