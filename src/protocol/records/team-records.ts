import { foldName } from '@ringset/base/input'
import { type Tenants, tenantOf } from '@ringset/routing-table'
import * as z from 'zod'
import { collection, exporters, keyIn } from './declaration.ts'

const teamLink = z.looseObject({
  hash: z.string(),
  /** The tenant prefix for new users. */
  prefix: z.string(),
  /**
   * The epoch of the routing table when the link was created. A later change to its tenant
   * invalidates the link.
   */
  epoch: z.number().optional(),
  limit: z.number(),
  used: z.number(),
  createdBy: z.string(),
  /** The link's creator. The link works only while its creator is still allowed to create it. */
  creatorUid: z.string().optional(),
  keyHash: z.string().optional(),
  keyStamp: z.string().optional(),
  isOfNarrowKey: z.boolean().optional()
})

export type StoredTeamLink = z.output<typeof teamLink>

/** The collections for users who join or leave. */
export const teamRecords = {
  /** A group's labels, and how often they have changed. The group's home set writes it. */
  groupLabels: collection({
    name: 'group-labels',
    schema: z.object({ labels: z.array(z.string()), labelChanges: z.number() }),
    holds: 'content',
    grantsAccess: false,
    erasure: 'kept',
    export: 'operational'
  }),
  /** The index of `groupLabels`, keyed by a label, a space, and the group. */
  labelledGroup: collection({
    name: 'local-labelled-group',
    schema: z.object({}),
    holds: 'content',
    grantsAccess: false,
    erasure: 'kept',
    export: 'operational'
  }),
  /** Team links, keyed by id. The record expires with the link. */
  link: collection({
    name: 'local-team-link',
    atQuota: 'rationed',
    schema: teamLink,
    holds: 'secrets',
    grantsAccess: true,
    credentials: { hash: { title: 'team links', deletes: 'record', isStandalone: true } },
    keyStamps: { keyStamp: 'team links' },
    erasure: 'kept',
    export: 'secret'
  }),
  /** A task to add the user to a default group, keyed by group name. */
  defaultGroup: collection({
    name: 'default-group',
    schema: z.object({ id: z.string() }),
    holds: 'numbers',
    grantsAccess: false,
    hasTasks: true,
    erasure: 'owner',
    export: 'operational'
  }),
  /**
   * The open group's name is both owner and key. The group's home set updates it on each change.
   */
  openGroup: collection({
    name: 'local-open-group',
    schema: z.object({ title: z.string(), description: z.string() }),
    holds: 'content',
    grantsAccess: false,
    erasure: 'kept',
    export: 'derived'
  }),
  /**
   * The only spelling that a new group with this `groupNameOwner` may have. The record under a
   * group's exact name also says who created the group, from cluster version 5.0 on.
   */
  groupName: collection({
    name: 'group-name',
    schema: z.object({ name: z.string(), creator: z.enum(['user', 'backend']).optional() }),
    holds: 'numbers',
    grantsAccess: false,
    erasure: 'kept',
    export: 'derived'
  }),
  /**
   * The deactivation of a user. Its owner and key are the uid. `staysBanned` is true if the user
   * also has a ban for another reason. `isExpiry` is true if the deactivation was caused only by a
   * guest's expiry, so extending the guest's access lifts it.
   */
  deactivation: collection({
    name: 'local-deactivation',
    schema: z.looseObject({
      sinceMs: z.number(),
      staysBanned: z.boolean(),
      /**
       * Set if the deactivation began with a `tenant-ban`, so any other ban is the operator's.
       * Missing before 4.0.
       */
      hasTenantBan: z.literal(true).optional(),
      isExpiry: z.boolean().optional()
    }),
    holds: 'numbers',
    grantsAccess: true,
    access: { read: exporters },
    erasure: 'owner',
    export: {
      field: 'deactivatedSince',
      json: ([record], { timeOf }) => timeOf(record?.value.sinceMs ?? 0)
    }
  }),
  /** Marks its owner's uid as retired without an erasure, as for a deleted bot. */
  tombstone: collection({
    name: 'retired-uid',
    schema: z.object({}),
    holds: 'numbers',
    grantsAccess: true,
    erasure: 'kept',
    export: 'operational'
  }),
  /** Exists until all sets have confirmed the notice of a ban or its end. Its key is its owner. */
  pendingNotice: collection({
    name: 'local-pending-notice',
    schema: z.object({}),
    holds: 'numbers',
    grantsAccess: false,
    erasure: 'service',
    export: 'derived'
  }),
  /** A task to suspend what its owner has created, or to lift that: see `Creations`. */
  creationReview: collection({
    name: 'creation-review',
    schema: z.object({ isConfirmed: z.boolean().optional() }),
    holds: 'numbers',
    grantsAccess: false,
    hasTasks: true,
    erasure: 'service',
    export: 'derived'
  }),
  /** A task to reconcile the ban, profile, sets and groups with `deactivation`. */
  deactivationChange: collection({
    name: 'deactivation-change',
    schema: z.object({}),
    holds: 'numbers',
    grantsAccess: false,
    hasTasks: true,
    erasure: 'service',
    export: 'derived'
  }),
  /**
   * Keyed by uid. Writing it makes the set update its `Deactivated` rows. It expires immediately.
   */
  deactivationNotice: collection({
    name: 'deactivation-notice',
    schema: z.object({ isDeactivated: z.boolean() }),
    holds: 'numbers',
    grantsAccess: false,
    erasure: 'service',
    export: 'derived'
  }),
  /**
   * A user is a guest while this record exists. Its owner and key are the uid. Writing it makes the
   * set update the user's `Access` row. `untilMs` is a wall-clock time, or 0 for no expiry.
   */
  guest: collection({
    name: 'local-guest',
    schema: z.looseObject({
      sinceMs: z.number(),
      untilMs: z.number(),
      invitedBy: z.string(),
      /** Set while a demotion is in progress: the user leaves all groups except these. */
      keeps: z.array(z.string()).optional(),
      /**
       * Set if the uid is an invited e-mail address. The user of the identity provider who first
       * signs in with that address becomes a guest of these groups.
       */
      invitedTo: z.array(z.string()).optional(),
      /** Set with `invitedTo`. The invitation works only while its creator may still create it. */
      creator: teamLink.pick({ creatorUid: true, keyHash: true, keyStamp: true }).strip().optional()
    }),
    holds: 'numbers',
    grantsAccess: true,
    keyStamps: { 'creator.keyStamp': 'guest invitations' },
    access: { read: exporters },
    erasure: 'owner',
    export: {
      field: 'guest',
      json: ([record], { timeOf }) =>
        record ? { since: timeOf(record.value.sinceMs), until: timeOf(record.value.untilMs) } : null
    }
  }),
  /** A task to reconcile the profile, deactivation, memberships and `groupGuest` with `guest`. */
  guestChange: collection({
    name: 'guest-change',
    schema: z.object({}),
    holds: 'numbers',
    grantsAccess: false,
    hasTasks: true,
    erasure: 'owner',
    export: 'derived'
  }),
  /**
   * A guest in a group. The owner is the group, and the key is the uid of a guest who is or was its
   * member.
   */
  groupGuest: collection({
    name: 'group-guest',
    schema: z.literal(0),
    holds: 'numbers',
    grantsAccess: false,
    erasure: 'service',
    export: 'derived'
  }),
  /**
   * Keyed by set id. Records that tasks were created for the users who were deactivated before that
   * set had slots.
   */
  informedSet: collection({
    name: 'informed-set',
    schema: z.object({}),
    holds: 'internal',
    grantsAccess: false,
    erasure: 'kept',
    export: 'operational'
  })
}

export const guestKey = (uid: string): string => keyIn(teamRecords.guest, uid)

/** Normalizes a group name so that all spellings in a tenant match; usually to lower case. */
export function groupNameOwner(name: string, tenants: Tenants): string {
  const prefixOf = (text: string): string => tenantOf(text, tenants)?.prefix ?? ''
  const prefix = prefixOf(name)
  const rest = foldName(name.slice(prefix.length))
  return prefixOf(prefix + rest) === prefix ? prefix + rest : `#group/${rest}`
}
