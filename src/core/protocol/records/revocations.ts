import { z } from 'zod'
import { entrySchema } from './operator-records.ts'

/** A step of this type. `name` is the user, the group or the owner that it changes. */
const step = <const Type extends string, Fields extends z.ZodRawShape>(
  type: Type,
  fields: Fields
) => z.object({ type: z.literal(type), name: z.string(), ...fields })

const uid = z.string()

/**
 * One step with which `ringset open` takes an access away again. The command plans the steps, and a
 * node executes them. Each may be retried.
 */
export const revocationSchema = z.discriminatedUnion('type', [
  step('ban', {}),
  step('deactivate', {}),
  step('erase', {}),
  step('signOut', { beforeMs: z.number(), ids: z.array(z.number()) }),
  step('guest', {
    untilMs: z.number(),
    invitedBy: z.string(),
    invitedTo: z.array(z.string()).optional()
  }),
  step('demote', { untilMs: z.number(), invitedBy: z.string(), groups: z.array(z.string()) }),
  step('block', { uid }),
  step('privacy', {
    firstMessage: z.literal('request').optional(),
    groupAdds: z.enum(['everyone', 'contacts', 'none']).optional()
  }),
  step('unlist', {}),
  step('clear', { session: z.string(), clearedTo: z.number() }),
  step('restrict', {
    uid,
    session: z.string(),
    version: z.number(),
    blocked: z.boolean(),
    clearedTo: z.number()
  }),
  step('timer', { session: z.string(), maxAgeMs: z.number(), maxCount: z.number() }),
  /** Deletes the password, and voids the link and the sign-ins of an account. */
  step('lockAccount', { withFactors: z.boolean(), changesMs: z.array(z.number()) }),
  /** Replaces fields of a record; null removes a field. Without `fields`, deletes the record. */
  step('record', {
    collection: z.string(),
    key: z.string(),
    fields: z.record(z.string(), z.unknown()).optional()
  }),
  step('leave', { uid, isRemoved: z.boolean() }),
  step('exclude', { uid, untilMs: z.number() }),
  step('groupRole', { uid, role: z.enum(['owner', 'member']) }),
  step('mute', { uid, untilMs: z.number() }),
  step('groupSettings', { settings: z.record(z.string(), z.string()) }),
  step('groupInvitation', {}),
  step('dissolve', {}),
  step('roomBan', { uids: z.array(uid) }),
  step('roomReadOnly', {}),
  step('recall', { session: z.string(), msgid: z.number(), uid }),
  /** Keeps an entry of the abandoned audit log. */
  step('audit', { entry: entrySchema })
])

export type Revocation = z.output<typeof revocationSchema>
