import type { ToolFeature } from '@ringset/operations/cli'
import { commands } from './commands.gen.ts'

export const botTools: ToolFeature = {
  commands
}
