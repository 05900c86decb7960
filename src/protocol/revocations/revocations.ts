/*
 * The revocation log.
 *
 * After a rollback, the data may grant access that has since been revoked. Comparing it with newer
 * data cannot tell "revoked" from "not created yet". So the Raft entry that revokes something also
 * writes a revocation record, and a recovery replays the records that its data lacks.
 *
 * A record says that one *permission* has changed from one level to another. A lower level means
 * less access, so `to < from` is a revocation. A record with `to > from` is never replayed. It only
 * shows that an earlier revocation was reversed, fully or in part.
 *
 * Invariants:
 * - A replay only lowers a level, so it is idempotent and grants nothing.
 * - A record contains no secret and no message content.
 */

import { emptyHash, extendHash, hashValue } from '@ringset/base/encoding'
import * as z from 'zod'
import { generationSchema } from '../records/account-records.ts'
import { collection } from '../records/declaration.ts'

/** How long revocation records are retained for replay. */
export const revocationKeepMs = 90 * 24 * 3_600_000

/**
 * The kinds of permissions in the routing table, whose records the arbiters store.
 *
 * | kind | name | subject |
 * |---|---|---|
 * | `apiKey` | the key | its hash |
 * | `keyScope` | the key | its hash, a space, and the scope |
 * | `leakedKey` | the key | its id, a space, and the time since which it has leaked |
 * | `listed` | one of `accessLists` | the item |
 * | `cutoff` | a tenant's prefix; empty for all users | earlier sign-ins than this time |
 * | `suspension` | the tenant | its prefix |
 */
export const tableKinds = [
  'apiKey',
  'keyScope',
  'leakedKey',
  'listed',
  'cutoff',
  'suspension'
] as const

/**
 * The kinds whose records are stored in the slot that their name maps to, in replay order. Groups
 * precede users, because a deactivation or an erasure would pass on or dissolve the groups that the
 * user still owns. Unless noted, the levels are 1 (granted) and 0 (revoked).
 *
 * | kind | name | subject | levels |
 * |---|---|---|---|
 * | `recall` | the routing key | the session, `#`, and the msgid | |
 * | `edit` | as for `recall` | as for `recall` | minus the time of its oldest valid text |
 * | `invitation` | the group | the digest of the code | |
 * | `membership` | the group | the user | an index of `standings` |
 * | `roomBan` | the room | the user | |
 * | `credential` | the record's owner | the digest of the secret | |
 * | `linkUses` | the team link's owner | its id | the remaining uses |
 * | `renewal` | the user | the sign-in | minus the step of its oldest valid renewal secret |
 * | `role` | the user | | an index of `userRoles` |
 * | `block` | the user | the blocked user | |
 * | `signIn` | the user | the sign-in | |
 * | `signOut` | the user | earlier sign-ins than this time | |
 * | `guest` | the user | | the time of expiry, or one of `guestLevels` |
 * | `erasure` | the user | if it is repeated, when the previous one finished | |
 * | `tenantErasure` | the owner of the tenant's records | its id | |
 */
export const slotKinds = [
  'recall',
  'edit',
  'invitation',
  'membership',
  'dissolution',
  'groupDeletion',
  'roomBan',
  'credential',
  'linkUses',
  'renewal',
  'role',
  'block',
  'signIn',
  'signOut',
  'guest',
  'ban',
  'deactivation',
  'retirement',
  'erasure',
  'tenantErasure'
] as const

export const revocationKinds = [...tableKinds, ...slotKinds] as const
export type RevocationKind = (typeof revocationKinds)[number]

/** A user's permission levels in a group. Unlike an outsider, a removed user cannot join. */
export const standings = ['removed', 'outsider', 'member', 'admin', 'owner'] as const

/** Special levels for the `guest` kind, which rank above any expiry time. */
export const guestLevels = { noExpiry: 2 ** 53 - 2, member: 2 ** 53 - 1 } as const

export const accessChange = z.object({
  kind: z.enum(revocationKinds),
  name: z.string(),
  subject: z.string(),
  from: z.number(),
  to: z.number(),
  /**
   * When the group, account or message was created. Another history may have reused the name or
   * msgid for a different object, which a replay must not touch.
   */
  createdAtMs: z.number().optional(),
  /** For `credential`: where the secret is stored. */
  place: z.object({ collection: z.string(), key: z.string(), path: z.string() }).optional(),
  /** For `recall`: the user whose erasure caused the recall. */
  erasureOf: z.string().optional(),
  /** For `renewal`: the new value of `StoredSignIn.used`. */
  used: generationSchema.optional(),
  /** Set for `guest` changes. `isAddress` is true if the name is an invited e-mail address. */
  guest: z.object({ invitedBy: z.string(), isAddress: z.boolean() }).optional()
})

/** A change in the level of one permission. */
export type AccessChange = z.output<typeof accessChange>

export const revocationRecord = accessChange.extend({
  /** The leader's wall clock. */
  atMs: z.number(),
  /** Orders the records of one permission, even if the clock was set back. */
  sequence: z.number(),
  /** A random id for each leader, so that records from different histories are distinct. */
  branch: z.number(),
  /** Set for a summary that includes revocations: the time of the first, and the lowest level. */
  merged: z.object({ firstAtMs: z.number(), lowest: z.number() }).optional(),
  /** True if a recovery copied the record, but the operator chose not to replay it. */
  isDeclined: z.boolean().optional()
})

export type RevocationRecord = z.output<typeof revocationRecord>

export const revocationRecords = {
  /** The revocation log, keyed by `newestKeyOf` or `ownKeyOf`. */
  log: collection({
    name: 'revocation',
    schema: revocationRecord,
    holds: 'content',
    grantsAccess: false,
    erasure: 'kept',
    export: 'operational'
  }),
  /** How many changes of one kind the owner's log got in the current window, keyed by kind. */
  count: collection({
    name: 'revocation-count',
    schema: z.object({ count: z.number() }),
    holds: 'internal',
    grantsAccess: false,
    erasure: 'kept',
    export: 'operational'
  })
}

/** The levels of a change that revokes, or grants, a permission with only two levels. */
export const revoked = { from: 1, to: 0 } as const
export const granted = { from: 0, to: 1 } as const

/** Fingerprints a value. At 32 bits, the digest is too short to help guess a secret. */
export const digestOf = (value: unknown): string =>
  hashValue(extendHash(emptyHash, JSON.stringify(value))).toString(36)

/** Returns a key shared by all changes to one permission. */
export const permissionOf = (change: Omit<AccessChange, 'from' | 'to'>): string =>
  JSON.stringify([change.kind, change.name, change.subject, change.createdAtMs])

/** Identifies a record, and its copies, among all histories. */
export const recordIdOf = (record: RevocationRecord): string =>
  `${permissionOf(record)} ${record.sequence} ${record.branch}`

/** The key of a permission's newest record. Collisions between permissions are harmless. */
export const newestKeyOf = (change: AccessChange): string =>
  `${change.kind}/${digestOf(permissionOf(change))}`

/** The key of a record that is not the newest. */
export const ownKeyOf = (record: RevocationRecord): string =>
  `${newestKeyOf(record)}/${record.sequence}-${record.branch}`

/** The key of a summary whose `newestKeyOf` belongs to another permission. */
export const summaryKeyOf = (change: AccessChange): string =>
  `${newestKeyOf(change)}/${change.subject.slice(0, 160)} ${change.createdAtMs ?? ''}`

export const isOfMessage = (kind: RevocationKind): boolean => kind === 'recall' || kind === 'edit'

export const isOfTable = ({ kind }: AccessChange): boolean => tableKinds.some(one => one === kind)

/**
 * The settings whose items are permissions. All other settings are rolled back along with the data.
 */
export const accessLists = ['entry.administrators', 'entry.viewers', 'events.webhooks'] as const

/** An item of one of `accessLists`: a uid or a webhook. */
export type ListedItem = string | { readonly id: string; readonly record: string }

export const subjectOfItem = (item: ListedItem): string =>
  typeof item === 'string' ? item : `${item.id} (${item.record})`

/** Returns the permission changes between two versions of a list of subjects. */
export function listChanges(
  { kind, name }: Pick<AccessChange, 'kind' | 'name'>,
  before: readonly string[],
  after: readonly string[]
): AccessChange[] {
  const [had, has] = [new Set(before), new Set(after)]
  return [...new Set([...before, ...after])]
    .filter(subject => had.has(subject) !== has.has(subject))
    .map(subject => ({ kind, name, subject, ...(had.has(subject) ? revoked : granted) }))
}
