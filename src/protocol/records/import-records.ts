import { z } from 'zod'
import { collection } from './declaration.ts'

const kept = { erasure: 'kept', export: 'operational' } as const

/** The collections that make an import repeatable (ADR 200). All need feature level 3. */
export const importRecords = {
  /** The uid for an id of the source. It outlives an erasure, which an import must not undo. */
  user: collection({
    ...kept,
    name: 'import-user',
    schema: z.object({ uid: z.string(), isComplete: z.boolean() })
  }),
  /** The session for an id of the source. The others belong to its routing key. */
  conversation: collection({
    ...kept,
    name: 'import-conversation',
    schema: z.object({ session: z.string(), isComplete: z.boolean() })
  }),
  /** By conversation: the last imported message. `isRead`: the members' cursors have passed it. */
  progress: collection({
    ...kept,
    name: 'import-progress',
    schema: z.object({ position: z.number(), msgid: z.number(), isRead: z.boolean() })
  }),
  /** By conversation and uid: the user was added once. */
  member: collection({ ...kept, name: 'import-member', schema: z.literal(0) }),
  /** By conversation and position: the msgid of the root of a thread. */
  root: collection({ ...kept, name: 'import-root', schema: z.number() })
}
