import { clientEdits } from './client-edits.ts'
import { connectionEdits } from './connection-edits.ts'
import type { Edit } from './edit.ts'
import { faultEdits } from './fault-edits.ts'
import { messageEdits } from './message-edits.ts'
import { presenceEdits } from './presence-edits.ts'

export const edits: readonly Edit[] = [
  ...messageEdits,
  ...connectionEdits,
  ...presenceEdits,
  ...clientEdits,
  ...faultEdits
]
