import type { ToolFeature } from '@ringset/operations/cli'
import { commands } from './commands.gen.ts'

export const callTools: ToolFeature = {
  commands,
  doctor: async () => (await import('./tools/call-checks.ts')).callChecks
}
