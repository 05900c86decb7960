import type { ToolFeature } from '@ringset/operations/cli'

export const botTools: ToolFeature = {
  commands: [
    {
      name: 'app bot',
      summary: 'create, list, change or delete bots',
      load: async () => (await import('./tools/bot-command.ts')).configureBot
    },
    {
      name: 'app webhook',
      summary: 'manage the incoming webhooks of a group',
      load: async () => (await import('./tools/webhook-command.ts')).configureWebhook
    }
  ]
}
