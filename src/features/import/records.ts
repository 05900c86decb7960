import { collection } from '@ringset/protocol/records'
import { z } from 'zod'

const kept = { erasure: 'kept', export: 'operational' } as const

const importedConversation = z.object({
  session: z.string(),
  isComplete: z.boolean(),
  /** The number of earlier sessions that have received history of the same conversation. */
  part: z.number().optional(),
  /** The ids of those earlier sessions. */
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
    schema: z.object({ uid: z.string(), isComplete: z.boolean() }),
    holds: 'copies',
    grantsAccess: false
  }),
  /**
   * Maps a source id to its session. The remaining collections are owned by that session's routing
   * key.
   */
  conversation: collection({
    ...kept,
    name: 'import-conversation',
    schema: importedConversation,
    holds: 'copies',
    grantsAccess: false
  }),
  /** The last imported message, keyed by conversation. */
  progress: collection({
    ...kept,
    name: 'import-progress',
    schema: z.object({
      position: z.number(),
      msgid: z.number(),
      /** Whether the members' read cursors have passed that message. */
      isRead: z.boolean(),
      /**
       * Whether no live message precedes that message, and more history may follow. Version 1.1.0
       * did not check this.
       */
      isOpen: z.boolean().optional(),
      /** The time of that message. */
      atMs: z.number().optional()
    }),
    holds: 'copies',
    grantsAccess: false
  }),
  /**
   * Marks a user who was already added, or who had left in the source system. Keyed by conversation
   * and uid.
   */
  member: collection({
    ...kept,
    name: 'import-member',
    schema: z.literal(0),
    holds: 'copies',
    grantsAccess: false
  }),
  /**
   * Pairs of position and msgid, keyed by conversation and last position. They are needed because a
   * later export may reply to any message. The msgid of a refused message is 0.
   */
  index: collection({
    ...kept,
    name: 'import-index',
    schema: z.array(z.tuple([z.number(), z.number()])),
    holds: 'copies',
    grantsAccess: false
  }),
  /**
   * The msgid of the reply that replaces a missing root, keyed by conversation and root position.
   */
  root: collection({
    ...kept,
    name: 'import-root',
    schema: z.number(),
    holds: 'copies',
    grantsAccess: false
  }),
  /** The msgid of a member's first unread message, keyed by conversation and uid. */
  unread: collection({
    ...kept,
    name: 'import-unread',
    schema: z.number(),
    holds: 'copies',
    grantsAccess: false
  }),
  /**
   * A task that exists while an import writes for these users. It reruns erasures that started
   * meanwhile.
   */
  write: collection({
    name: 'import-write',
    schema: z.array(z.string()),
    holds: 'copies',
    grantsAccess: false,
    hasTasks: true,
    erasure: 'service',
    export: 'operational'
  })
}
