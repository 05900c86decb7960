import { ignoring, isFinalRefusal, RingsetError } from '@ringset/base'
import { makesEveryoneMember } from '@ringset/control/config'
import type { ApiRequest } from '@ringset/net/rpc'
import { groupSession, userNameOf } from '@ringset/protocol'
import { rolesScope } from '@ringset/routing-table/access'
import { preferredHandle } from '../../foundation/accounts/accounts.ts'
import { userOfAddress } from '../../foundation/accounts/verified-addresses.ts'
import { Deactivations } from '../../foundation/users/deactivations.ts'
import { Guests } from '../../foundation/users/guests.ts'
import { isTaken } from '../../foundation/users/known-users.ts'
import { refuseRetired, uidToInvite } from '../../foundation/users/retired-uids.ts'
import { defaultGroups } from '../../team/default-groups.ts'
import { invitedUid } from '../../team/provider-guests.ts'
import { emptyExample, newUserAfter } from '../example.ts'
import { keepAnAdministrator } from '../lock-out.ts'
import { type Call, inRange, type Methods, requireIsolation, requireScope } from '../method.ts'
import { listPage } from '../page-token.ts'
import {
  creatorOf,
  hasRole,
  issuerOf,
  lifetimeOf,
  linkGuard,
  mailerOf,
  mailText,
  managedPrefix,
  manages,
  nameLength,
  refuseTakeover,
  relist,
  resolve,
  roleGuard
} from './account-methods.ts'

const expiryMaxMs = 10 * 365 * 86_400_000

interface OfGuest {
  readonly uid: string
  readonly groups: readonly string[]
}

/** The expiry as text for the audit log, which also describes requests that are refused. */
function untilText(untilMs: number): string {
  if (untilMs === 0) return 'without an expiry'
  return `until ${new Date(untilMs).toJSON() ?? 'invalid time'}`
}

/** Throws BAD_REQUEST. */
function checkExpiry({ clock }: Call, untilMs: number): void {
  const leftMs = untilMs - clock.wallMs()
  if (untilMs === 0 || (leftMs > 0 && leftMs <= expiryMaxMs)) return
  const text = 'the expiry time must be within the next ten years'
  throw new RingsetError('BAD_REQUEST', text, { reason: 'badExpiry' })
}

/**
 * The expiry for an invitation. If none is given, a guest who is invited again keeps theirs.
 * Rejects with BAD_REQUEST.
 */
async function expiryToInvite(call: Call, uid: string, given: number | undefined): Promise<number> {
  const untilMs = given ?? (await new Guests(call).expiryOf(uid))
  if (given === undefined && (await new Guests(call).hasExpired(uid))) {
    const text = `the access of ${uid} has expired: give a new expiry time, or 0 for none`
    throw new RingsetError('BAD_REQUEST', text, { reason: 'guestExpired' })
  }
  checkExpiry(call, untilMs)
  return untilMs
}

/**
 * Rejects unless the caller may add the guest to all groups. Anyone with the link can read them, so
 * an administrator on the chat page needs a member's permission. A refusal names its group.
 * @returns the member who adds the guest; empty for an operator or a key.
 */
async function checkGroups(call: Call, { uid, groups }: OfGuest): Promise<string> {
  const { caller } = call
  if (groups.length > 0) requireScope(call, 'groups:write', 'adding a guest to groups')
  const by = caller.isOnChatPage ? caller.uid! : ''
  for (const name of groups) {
    groupSession(name)
    await checkGroup(call, uid, name, by).catch(error => {
      if (!isFinalRefusal(error)) throw error
      throw new RingsetError(error.code, `group ${name}: ${error.message}`, error.facts)
    })
  }
  return by
}

async function checkGroup(call: Call, uid: string, name: string, by: string): Promise<void> {
  const { asBackend, config, directory } = call
  if (config.cluster.isolateTenants && directory.prefixOf(name) !== directory.prefixOf(uid)) {
    throw new RingsetError('OUTSIDE_TENANT')
  }
  const group = asBackend().group(name, { uid: by || undefined })
  const { adding, dissolved, role, state, status } = await group.info()
  if (by && state !== 'member') throw new RingsetError('NOT_MEMBER')
  if (by && role === 'member' && adding !== 'members') throw new RingsetError('NOT_ADMIN')
  if (dissolved) throw new RingsetError('GROUP_DISSOLVED')
  if (status === 'archived') throw new RingsetError('GROUP_ARCHIVED')
}

/**
 * Invites a guest by e-mail address. The invitation needs no secret, because the identity provider
 * verifies the address.
 */
async function inviteAddress(call: Call, request: ApiRequest<'inviteGuest'>) {
  const { uid, groups } = request
  requireIsolation(call)
  const { oidc } = call.config.entry
  if (oidc.roles.member === undefined || makesEveryoneMember(oidc)) {
    throw new RingsetError(
      'CONFIG_INVALID',
      'before inviting guests, set entry.oidc.roles.member to claim values that guests lack; otherwise a guest could sign in as a member with another account'
    )
  }
  const address = userNameOf(uid).slice(call.directory.prefixOf(uid).length)
  if (invitedUid(call, address) !== userNameOf(uid)) {
    throw new RingsetError('BAD_REQUEST', 'with OpenID Connect, invite a guest by e-mail address')
  }
  if (request.ttlSeconds !== undefined) {
    throw new RingsetError(
      'BAD_REQUEST',
      "with OpenID Connect, invitations have no link, so a link expiry does not apply; set an expiry for the guest's access instead"
    )
  }
  const mail = mailerOf(call, request.email, false)
  const untilMs = await expiryToInvite(call, uid, request.untilMs)
  await checkGroups(call, request)
  const guests = new Guests(call)
  const isInUse = !(await guests.invitationOf(uid)) && (await isTaken(call, uid))
  if (isInUse || (await userOfAddress(call.records, address)))
    throw new RingsetError('ACCOUNT_EXISTS')
  await guests.inviteAddress(uid, { groups, untilMs, invitedBy: call.caller.name }, creatorOf(call))
  return await mail({ uid, code: '', expiresAtMs: untilMs })
}

/** Checks the caller's permissions for a demotion, which removes both memberships and roles. */
async function checkDemotion(call: Call, uid: string): Promise<void> {
  const { accounts, caller } = call
  requireScope(call, 'groups:write', 'removing a user from groups')
  await refuseRetired(call, uid)
  const account = await accounts.get(uid)
  if (account === undefined) throw new RingsetError('ACCOUNT_NOT_FOUND')
  if (caller.isOnChatPage && hasRole(call, uid, account.role)) {
    throw new RingsetError('FORBIDDEN', 'use the console to manage a user who has a role')
  }
  if (!caller.hasScope(rolesScope)) roleGuard(call, uid)(account.role)
  await keepAnAdministrator(call, uid)
}

export const guestMethods = {
  inviteGuest: {
    callers: ['administrator'],
    reveals: 'anything',
    names: { uid: 'user', groups: 'name' },
    retry: 'stored',
    paging: 'none',
    example: { request: ({ name, group }) => ({ uid: name, groups: [group] }) },
    audit: {
      of: 'all',
      title: ({ uid, groups, untilMs, email }) =>
        `Invite ${uid} as a guest to ${groups.join(', ')}${untilMs === undefined ? '' : `, ${untilText(untilMs)}`}${mailText(email)}`
    },
    invites: 'uid',
    resolve,
    async run(given, call) {
      const request = { ...given, uid: await uidToInvite(call, given.uid) }
      if (call.config.entry.signIn === 'oidc') return await inviteAddress(call, request)
      const { uid, name = '', groups } = request
      const { accounts, caller } = call
      const guard = linkGuard(call, uid)
      const mail = mailerOf(call, request.email, false)
      const lifetimeMs = lifetimeOf(call, request.ttlSeconds)
      inRange('the length of name', name.length, 0, nameLength)
      const untilMs = await expiryToInvite(call, uid, request.untilMs)
      const by = await checkGroups(call, request)
      const guests = new Guests(call)
      const account = await accounts.get(uid)
      guard?.(account?.role)
      if (account !== undefined) await refuseTakeover(call, uid, account)
      // Whoever uses the link gets the conversations left over from a lost account.
      const mayBeLost = !caller.isOnChatPage && call.table().table?.recovery !== undefined
      const userName = (await accounts.addresses.keep(uid)) ?? uid
      await guests.create(uid, { groups, untilMs, invitedBy: caller.name }, mayBeLost)
      if (await new Deactivations(call).has(uid)) throw new RingsetError('USER_DEACTIVATED')
      await guests.ensureProfile(uid, name, preferredHandle(userName))
      await guests.addToGroups(uid, groups, by)
      await relist(call, uid, account)
      const invitation = { name, isOfNewUser: true, ...(await issuerOf(call)) }
      return await mail({ uid, ...(await accounts.invite(uid, invitation, lifetimeMs, guard)) })
    }
  },
  listGuests: {
    callers: ['administrator'],
    reveals: 'anything',
    names: {},
    retry: 'safe',
    paging: { items: 'guests' },
    example: emptyExample,
    async run({ pageToken }, call) {
      const { caller } = call
      const page = await listPage(call, 'guests', pageToken, after =>
        new Guests(call).list(after, managedPrefix(call))
      )
      const showsGroup = (group: string) => caller.hasScope('groups:read') && caller.owns(group)
      const guests = page.guests
        .filter(({ uid }) => manages(call, uid))
        .map(guest => ({ ...guest, groups: guest.groups.filter(showsGroup) }))
      return { ...page, guests }
    }
  },
  updateGuest: {
    callers: ['administrator'],
    reveals: 'anything',
    names: { uid: 'user', groups: 'name', removedGroups: 'name' },
    retry: 'revokes',
    paging: 'none',
    example: { after: 'inviteGuest', request: ({ name }) => ({ uid: name, untilMs: 0 }) },
    audit: {
      of: 'all',
      title: ({ uid, groups, removedGroups, untilMs }) =>
        [
          `Give the guest ${uid} access`,
          ...(groups.length > 0 ? [`to ${groups.join(', ')}`] : []),
          ...(untilMs === undefined ? [] : [untilText(untilMs)]),
          ...(removedGroups.length > 0 ? [`but no longer to ${removedGroups.join(', ')}`] : [])
        ].join(' ')
    },
    confirmation: {
      effects: () => ['A guest whose access has expired can sign in again.'],
      result: () => "The guest's access was updated."
    },
    resolve,
    async run(request, call) {
      const { uid, groups, removedGroups, untilMs } = request
      await refuseRetired(call, uid)
      if (removedGroups.length > 0) requireScope(call, 'groups:write', 'removing a guest')
      if (untilMs !== undefined) checkExpiry(call, untilMs)
      const by = await checkGroups(call, request)
      const guests = new Guests(call)
      await guests.removeFromGroups(uid, removedGroups)
      if (untilMs !== undefined) await guests.setExpiry(uid, untilMs)
      await guests.addToGroups(uid, groups, by)
    }
  },
  demoteMember: {
    callers: ['administrator'],
    reveals: 'anything',
    names: { uid: 'user', groups: 'name' },
    retry: 'revokes',
    paging: 'none',
    example: {
      after: 'inviteAccount',
      request: ({ name, group }) => ({ uid: name, groups: [group] })
    },
    audit: {
      of: 'all',
      title: ({ uid, groups, untilMs = 0 }) =>
        `Make ${uid} a guest of ${groups.join(', ') || 'no group'}, ${untilText(untilMs)}`
    },
    confirmation: {
      effects: () => [
        'The user leaves all other groups, and permanently loses access to their past messages.',
        'Groups that the user owns get a new owner. Groups with no other active member are ' +
          'dissolved.'
      ],
      result: () => 'The user is now a guest.'
    },
    locksOut: true,
    resolve,
    async run(request, call) {
      const { uid, groups, untilMs = 0 } = request
      checkExpiry(call, untilMs)
      await checkDemotion(call, uid)
      const by = await checkGroups(call, request)
      const guests = new Guests(call)
      const isComplete = await guests.demote(uid, { groups, untilMs, invitedBy: call.caller.name })
      await guests.addToGroups(uid, groups, by)
      if (isComplete) return
      throw new RingsetError(
        'SET_UNAVAILABLE',
        `${uid} is now a guest, and will leave the remaining groups when their set recovers`
      )
    }
  },
  promoteGuest: {
    callers: ['administrator'],
    reveals: 'anything',
    names: { uid: 'user' },
    retry: 'stored',
    paging: 'none',
    example: newUserAfter('inviteGuest'),
    audit: { of: 'all', title: ({ uid }) => `Make the guest ${uid} a member` },
    confirmation: {
      effects: () => [
        'The user can see all people and open groups, and joins the default groups.',
        'The access no longer expires.'
      ],
      result: () => 'The user is now a member.'
    },
    resolve,
    async run({ uid }, call) {
      await refuseRetired(call, uid)
      const guests = new Guests(call)
      const isAddress = (await guests.invitationOf(uid)) !== undefined
      await guests.promote(uid)
      if (!isAddress) await defaultGroups(call)(uid).catch(ignoring('SET_UNAVAILABLE'))
    }
  }
} satisfies Partial<Methods>
