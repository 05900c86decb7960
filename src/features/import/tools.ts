import type { ToolFeature } from '@ringset/operations/cli'
import { commands } from './commands.gen.ts'

export const importTools: ToolFeature = {
  commands
}
