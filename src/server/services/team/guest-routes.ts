import { guestLimits } from '@ringset/core/protocol/guests/guest-kinds.ts'
import { isUid } from '@ringset/core/protocol/session.ts'
import { z } from 'zod'
import { mailAddressOf } from '../foundation/accounts/link-mail.ts'
import type { EntryContext } from '../foundation/routes/service.ts'
import { Guests } from '../foundation/users/guests.ts'
import { apiOf, personalLink, type TeamOptions, uidInTenant } from './administrators.ts'

const route = { method: 'POST', access: 'administrator' } as const
const done = z.object({})
const text = z.string().max(256)
const group = text.refine(isUid, { error: 'is not the name of a group' })
const addedGroups = z
  .array(group)
  .max(guestLimits.addedGroups)
  .describe('The administrator must be a member who may add users to them.')
const untilMs = z.int().min(0).describe('The end of the access; 0 for none.')
const guest = z.object({
  uid: text,
  name: text,
  state: z.string().describe('`active`, `invited`, `expired` or `deactivated`.'),
  sinceMs: z.number(),
  untilMs,
  invitedBy: text,
  groups: z.array(text)
})

/** The route with which members learn which of their groups have guests. */
export function addGuestMarks({ routes }: EntryContext, options: TeamOptions): void {
  const guests = new Guests(options)
  routes.add(
    {
      method: 'POST',
      path: '/groups-with-guests',
      access: 'guest',
      summary: 'Those of these groups of the user that have a guest',
      body: z.strictObject({ groups: z.array(group).max(guestLimits.examinedGroups) }),
      answer: z.object({
        groups: z.array(text),
        isPartial: z.boolean().describe('Groups of a set that is down may be missing.')
      })
    },
    ({ caller, body }) => guests.groupsWithGuests(body.groups, caller.uid)
  )
}

/** The routes with which an administrator manages the guests of the own tenant. */
export function addGuestAdministration(context: EntryContext, options: TeamOptions): void {
  addInvitationAndList(context, options)
  addChanges(context, options)
}

function addInvitationAndList({ routes }: EntryContext, options: TeamOptions): void {
  routes.add(
    {
      ...route,
      path: '/admin/guests/invite',
      summary: 'Create the account of a guest, and mail its link if possible',
      body: z.strictObject({
        user: text.describe('A user name or an e-mail address.'),
        name: text.optional(),
        groups: addedGroups.min(1),
        untilMs: untilMs.optional()
      }),
      answer: personalLink
    },
    async ({ caller, body: { user, ...request } }) => {
      const uid = uidInTenant(options, caller, user)
      const email = mailAddressOf(options.config, user)
      return await (await apiOf(options, caller)).inviteGuest({ ...request, uid, email })
    }
  )
  routes.add(
    {
      ...route,
      path: '/admin/guests/list',
      summary: 'Up to 50 guests, by uid. A page may be empty although it has `next`',
      body: z.strictObject({ after: z.string().max(1_024).optional() }),
      answer: z.object({
        guests: z.array(guest),
        isPartial: z.boolean(),
        next: z.string().optional()
      })
    },
    async ({ caller, body }) => {
      const { directory } = options
      const page = await (await apiOf(options, caller)).listGuests({ pageToken: body.after })
      const prefix = directory.prefixOf(caller.uid)
      const guests = page.guests
        .filter(({ uid }) => directory.prefixOf(uid) === prefix)
        .map(one => ({ ...one, groups: [...one.groups] }))
      return { guests, isPartial: page.isPartial, next: page.nextPageToken }
    }
  )
}

function addChanges({ routes }: EntryContext, options: TeamOptions): void {
  routes.add(
    {
      ...route,
      path: '/admin/guests/demote',
      summary: 'Make a member a guest of these groups, which ends all other memberships',
      body: z.strictObject({ uid: text, untilMs: untilMs.optional(), groups: addedGroups }),
      answer: done
    },
    async ({ caller, body }) => {
      const uid = uidInTenant(options, caller, body.uid)
      await (await apiOf(options, caller)).demoteMember({ ...body, uid })
      return {}
    }
  )
  routes.add(
    {
      ...route,
      path: '/admin/guests/update',
      summary: 'Change the expiry of a guest, or add the guest to further groups',
      body: z.strictObject({
        uid: text,
        untilMs: untilMs.optional(),
        groups: addedGroups.optional()
      }),
      answer: done
    },
    async ({ caller, body }) => {
      const uid = uidInTenant(options, caller, body.uid)
      await (await apiOf(options, caller)).updateGuest({ groups: [], ...body, uid })
      return {}
    }
  )
  routes.add(
    {
      ...route,
      path: '/admin/guests/promote',
      summary: 'Make a guest an ordinary user',
      body: z.strictObject({ uid: text }),
      answer: done
    },
    async ({ caller, body }) => {
      const uid = uidInTenant(options, caller, body.uid)
      await (await apiOf(options, caller)).promoteGuest({ uid })
      return {}
    }
  )
}
