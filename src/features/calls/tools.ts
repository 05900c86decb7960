import type { ToolFeature } from '@ringset/operations/cli'

export const callTools: ToolFeature = {
  commands: [
    {
      name: 'chat call',
      summary: 'list or end calls, or publish a live stream',
      load: async () => (await import('./tools/call-command.ts')).configureCall
    }
  ],
  doctor: async () => (await import('./tools/call-checks.ts')).callChecks
}
