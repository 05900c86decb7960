import { collection } from '@ringset/core/protocol/records/declaration.ts'
import { z } from 'zod'

const kept = { erasure: 'kept', export: 'operational' } as const

const importedConversation = z.object({
  session: z.string(),
  isComplete: z.boolean(),
  /** The number of earlier sessions that have received history of the same conversation. */
  part: z.number().optional(),
  /** Those sessions. */
  earlier: z.array(z.string()).optional(),
  /** The status that a new group gets at the end of its import. It is archived until then. */
  releaseAs: z.enum(['active', 'archived']).optional(),
  gaps: z.array(z.object({ after: z.number(), before: z.number() })).optional()
})
export type ImportedConversation = z.infer<typeof importedConversation>

/** The collections that make an import idempotent. */
export const importRecords = {
  /** Maps a source id to its uid. It outlives an erasure, which an import must not undo. */
  user: collection({
    atQuota: 'rationed',
    ...kept,
    name: 'import-user',
    schema: z.object({ uid: z.string(), isComplete: z.boolean() })
  }),
  /** Maps a source id to its session. The others belong to its routing key. */
  conversation: collection({
    ...kept,
    name: 'import-conversation',
    schema: importedConversation
  }),
  /** By conversation: the last imported message. */
  progress: collection({
    ...kept,
    name: 'import-progress',
    schema: z.object({
      position: z.number(),
      msgid: z.number(),
      /** The members' cursors have passed it. */
      isRead: z.boolean(),
      /** No live message precedes it, and more may follow. 1.1.0 did not check this. */
      isOpen: z.boolean().optional()
    })
  }),
  /** By conversation and uid: the user was added once, or had left in the source. */
  member: collection({ ...kept, name: 'import-member', schema: z.literal(0) }),
  /**
   * By conversation and last position: pairs of a position and its msgid, because a later export
   * may reply to any message. The msgid of a refused message is 0.
   */
  index: collection({
    ...kept,
    name: 'import-index',
    schema: z.array(z.tuple([z.number(), z.number()]))
  }),
  /** By conversation and position of a missing root: the msgid of the reply that replaces it. */
  root: collection({ ...kept, name: 'import-root', schema: z.number() }),
  /**
   * A task that exists while an import writes for these users. It reruns erasures that started
   * meanwhile.
   */
  write: collection({
    name: 'import-write',
    schema: z.array(z.string()),
    hasTasks: true,
    erasure: 'service',
    export: 'operational'
  })
}
