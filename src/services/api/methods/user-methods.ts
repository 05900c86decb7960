import { counted, ignoring, RingsetError } from '@ringset/base'
import { within } from '@ringset/base/async'
import { apiOrigin, operatorOrigin } from '@ringset/net'
import type { ApiResponse } from '@ringset/net/rpc'
import { signToken } from '@ringset/net/server'
import { checkUid, isBotUid } from '@ringset/protocol'
import type { UserChange } from '@ringset/protocol/packets'
import { hasOperatorBan, issuedGuestOrigin, noKey } from '@ringset/routing-table/access'
import { slotsOfTenant } from '../../foundation/tenants/name-scan.ts'
import { Creations } from '../../foundation/users/creations.ts'
import { Deactivations } from '../../foundation/users/deactivations.ts'
import { Guests } from '../../foundation/users/guests.ts'
import { isBanned, isRetired, refuseRetired } from '../../foundation/users/retired-uids.ts'
import { byTenant } from '../../foundation/users/tenant-bans.ts'
import { KeyCaller, newKeyStamp } from '../callers.ts'
import { emptyExample, newUserAfter, userExample } from '../example.ts'
import { keepAnAdministrator } from '../lock-out.ts'
import {
  type Call,
  inRange,
  type Methods,
  ownsItem,
  participants,
  requireIsolation
} from '../method.ts'
import { checkUser } from '../mistaken-uids.ts'
import { namePage } from '../name-pages.ts'
import { pageCursorOf, pageTokenOf } from '../page-token.ts'
import { problemOf } from '../problem.ts'
import { roleGuard } from './account-methods.ts'

const ttlSecondsMax = 31_536_000
/** The audit log records a back end's token only if it is valid for longer than this. */
const routineTtlSeconds = 86_400
/** `IssueToken` waits this long for the user's set. */
const banCheckMs = 1_000

/** Prevents a tenant's key from changing the access of a cluster-wide operator. */
async function protectOperator(call: Call, uid: string): Promise<void> {
  if (call.caller.key?.tenant) roleGuard(call, uid)((await call.accounts.get(uid))?.role)
}

/**
 * Prevents a tenant's key from erasing a user whom the operator has banned, which would free the
 * user name for a new account. An erasure imposes such a ban itself, and can still be repeated.
 */
async function protectOperatorBan(call: Call, uid: string): Promise<void> {
  if (!call.caller.key?.tenant) return
  const { users } = await call.asBackend().request(uid, 'LOOKUP', { uids: [uid] })
  if (hasOperatorBan(users[0]!) && !(await isRetired(call, uid))) {
    throw new RingsetError('BANNED_BY_OPERATOR', `only the operator can erase ${uid}`)
  }
}

/**
 * Replaces the key of a bot that is locked out. The lock-out itself revokes only keys from cluster
 * version 4.1 on, and does not name the key in the revocation log.
 */
async function revokeBotKey(call: Call, uid: string): Promise<void> {
  if (isBotUid(uid)) await (await call.userKeys())?.revoke(uid).catch(ignoring('BAD_REQUEST'))
}

const botSignOutEffect =
  "Revokes the bot's key. `ringset app bot update --new-key` creates a new one."

/** The rules of the methods that end or restore a user's access. */
const onUser = {
  callers: [],
  reveals: 'anything',
  names: { uid: 'target' },
  paging: 'none'
} as const

function changing(change: UserChange, verb: string, effect: string): Methods['banUser'] {
  return {
    ...onUser,
    retry: change === 'unban' ? 'stored' : 'revokes',
    example: newUserAfter(change === 'unban' ? 'banUser' : 'inviteAccount'),
    audit: { of: 'all', title: ({ uid }) => `${verb} ${uid}` },
    confirmation: {
      effects: ({ uid }) => [change === 'sign-out' && isBotUid(uid) ? botSignOutEffect : effect],
      result: ({ connections, isPartial }) =>
        (change === 'unban' ? effect : `${counted(connections, 'connection')} closed.`) +
        (isPartial ? ' A set is down, and will be told when it recovers.' : '')
    },
    locksOut: change === 'ban',
    async run({ uid }, call) {
      await protectOperator(call, uid)
      if (change === 'ban') await keepAnAdministrator(call, uid)
      if (change === 'unban') await refuseRetired(call, uid)
      const deactivations = new Deactivations(call)
      if ((change === 'ban' || change === 'unban') && (await deactivations.has(uid))) {
        if (change === 'unban') throw new RingsetError('USER_DEACTIVATED')
        await deactivations.keepBanned(uid)
      }
      if (change === 'sign-out' && isBotUid(uid)) await (await call.userKeys())?.revoke(uid)
      const permitted = call.caller.key?.tenant ? byTenant(change) : change
      const answer = await call.asBackend().changeUser(uid, permitted)
      if (change === 'ban') await revokeBotKey(call, uid)
      return { ...answer, isPartial: answer.isPartial === true }
    }
  }
}

const activationEffects = {
  deactivate: [
    'Signs all devices out, and refuses new sign-ins and new messages to the user.',
    'Groups that the user owns pass to an active member.',
    'Messages and files are kept. You can reactivate the user later.'
  ],
  reactivate: ['The user can sign in and get messages again. Groups keep their new owners.']
}

/** The maximum number of groups listed in a deactivation result. */
const namedGroups = 5

function activationText(
  state: string,
  { groups, isComplete }: ApiResponse<'deactivateUser'>,
  uid: string
) {
  const owners = groups
    .slice(0, namedGroups)
    .map(({ group, owner }) =>
      owner === uid ? `${group} has no other active member.` : `${owner} now owns ${group}.`
    )
  if (groups.length > namedGroups) owners.push(`The user owned ${groups.length} groups.`)
  if (!isComplete) owners.push('A set is down. The remaining steps will complete when it recovers.')
  return [`The user ${state}.`, ...owners].join(' ')
}

function activating(change: 'deactivate' | 'reactivate', verb: string): Methods['deactivateUser'] {
  return {
    ...onUser,
    retry: change === 'reactivate' ? 'stored' : 'revokes',
    paging: 'whole',
    example: newUserAfter(change === 'reactivate' ? 'deactivateUser' : 'inviteAccount'),
    audit: { of: 'all', title: ({ uid }) => `${verb} ${uid}` },
    confirmation: {
      effects: () => activationEffects[change],
      suspends: () => (change === 'deactivate' ? 'all' : undefined),
      result(response, { uid }) {
        const state = response.banned ? 'is still banned' : 'is active'
        return activationText(change === 'deactivate' ? 'is deactivated' : state, response, uid)
      }
    },
    locksOut: change === 'deactivate',
    async run({ uid, suspendNow }, call) {
      await protectOperator(call, uid)
      if (change === 'reactivate') await refuseRetired(call, uid)
      if (change === 'deactivate') await keepAnAdministrator(call, uid)
      else if (await new Guests(call).hasExpired(uid)) {
        const text = "this guest's access has expired: extend it with `ringset user guest`"
        throw new RingsetError('BAD_REQUEST', text)
      }
      const cause = call.caller.key?.tenant ? 'tenant' : 'operator'
      const { groups, ...outcome } = await new Deactivations(call)[change](uid, cause, suspendNow)
      if (change === 'deactivate') await revokeBotKey(call, uid)
      return {
        ...outcome,
        groups: groups.filter(({ group }) => call.caller.owns(group)),
        banned: await call.asBackend().isBanned(uid)
      }
    }
  }
}

async function usersOf({ asBackend }: Call, uids: readonly string[], allowsPartial = false) {
  return (await asBackend().lookup(uids)).map(({ uid, routes = [], bannedSinceMs, error }) => {
    // Throw unless partial results are allowed. A caller that ignores `problem` would assume that
    // the user is offline and not banned.
    if (error && !allowsPartial) throw error
    return {
      uid,
      online: routes.length > 0,
      devices: routes.map(route => ({ ...route, deviceClass: route.class })),
      bannedSinceMs: bannedSinceMs || undefined,
      problem: error && problemOf(error)
    }
  })
}

/**
 * Removes the items that the caller may not see from a user's export. Each collection can add a
 * list, so all lists are filtered by the conversations that their items name.
 */
function withoutForeignItems(call: Call, user: object): object {
  if (!call.caller.key?.tenant) return user
  const own = (value: unknown) =>
    Array.isArray(value) ? value.filter(item => ownsItem(call, item)) : value
  return Object.fromEntries(Object.entries(user).map(([field, value]) => [field, own(value)]))
}

export const userMethods = {
  getKey: {
    callers: participants,
    reveals: 'own',
    names: {},
    retry: 'safe',
    paging: 'whole',
    example: emptyExample,
    async run(_, { caller, enabledFeatures }) {
      if (!(caller instanceof KeyCaller))
        throw new RingsetError('BAD_REQUEST', 'the call was made without credentials')
      const { key, tenant, callsPerSecond } = caller
      return {
        name: key.name,
        scopes: key.scopes,
        tenant: tenant?.id,
        prefix: tenant?.prefix,
        expiresAtMs: key.expiresAtMs || undefined,
        callsPerSecond,
        features: enabledFeatures()
      }
    }
  },
  issueToken: {
    callers: [],
    reveals: 'anything',
    names: { uid: 'user' },
    retry: 'safe',
    paging: 'none',
    example: userExample,
    audit: {
      of: ({ ttlSeconds = 0 }) => ttlSeconds > routineTtlSeconds,
      title: ({ uid, ttlSeconds = 0 }) =>
        `Issue a token for ${uid}${ttlSeconds > routineTtlSeconds ? `, valid for ${Math.ceil(ttlSeconds / 3_600)} hours` : ''}`
    },
    async run({ uid, ttlSeconds = 3_600 }, call) {
      const { caller, clock } = call
      requireIsolation(call)
      // Issue the token even if the user's set is down. This is safe, because the token of a banned
      // user grants no access.
      checkUid(uid)
      if (
        await within(
          banCheckMs,
          isBanned(call, uid).catch(() => false)
        )
      ) {
        await refuseRetired(call, uid)
        throw new RingsetError(
          (await new Deactivations(call).has(uid)) ? 'USER_DEACTIVATED' : 'BANNED'
        )
      }
      const nowMs = Math.floor(clock.wallMs())
      const wantedMs = nowMs + inRange('ttlSeconds', ttlSeconds, 1, ttlSecondsMax) * 1_000
      const expiresAtMs = Math.min(wantedMs, caller.key?.expiresAtMs || wantedMs)
      // Without a sign-in method, such a token carries the role of its user in the console.
      const usualOrigin = caller.via === 'control' ? operatorOrigin : apiOrigin
      const hasAccounts = ['accounts', 'oidc'].includes(call.config.entry.signIn)
      const isGuest = hasAccounts && (await new Guests(call).has(uid))
      const origin = isGuest ? issuedGuestOrigin : usualOrigin
      const accountId = hasAccounts ? (await call.accounts.get(uid))?.id : undefined
      // A token of the other origins that has no stamp counts as issued by any key.
      const keyStamp =
        origin === operatorOrigin ? undefined : (call.keyStamp ?? newKeyStamp(call, noKey))
      const claim = { uid, expiresAtMs, issuedAtMs: nowMs, origin, accountId, keyStamp }
      const token = signToken(call, claim)
      return { token, expiresAtMs }
    }
  },
  getUsers: {
    callers: [],
    reveals: 'anything',
    names: { uids: 'user' },
    retry: 'safe',
    paging: 'whole',
    example: { request: ({ uid, peer }) => ({ uids: [uid, peer] }) },
    run: async ({ uids, allowPartial }, call) => ({
      users: await usersOf(call, uids, allowPartial)
    })
  },
  listUsers: {
    callers: [],
    reveals: 'anything',
    names: { tenant: 'text' },
    retry: 'safe',
    paging: { items: 'users' },
    example: emptyExample,
    async run(request, call) {
      const { names, ...page } = await namePage(call, 'users', request)
      return { users: await usersOf(call, names), ...page }
    }
  },
  checkUser: {
    callers: [],
    reveals: 'anything',
    names: { uid: 'user' },
    retry: 'safe',
    paging: 'none',
    example: userExample,
    run: ({ uid }, call) => checkUser(call, uid)
  },
  kickUser: changing(
    'kick',
    'Kick',
    "Closes all of the user's connections. The user can reconnect."
  ),
  signOutUser: changing(
    'sign-out',
    'Sign out',
    "Closes all of the user's connections. The user must sign in again."
  ),
  banUser: changing(
    'ban',
    'Ban',
    "Closes all of the user's connections, revokes their tokens, and refuses new ones."
  ),
  unbanUser: changing('unban', 'Unban', 'The user may sign in again.'),
  deactivateUser: activating('deactivate', 'Deactivate'),
  reactivateUser: activating('reactivate', 'Reactivate'),
  exportUser: {
    callers: ['page'],
    reveals: 'own',
    names: { uid: 'subject' },
    retry: 'safe',
    paging: { items: 'messages' },
    example: newUserAfter('inviteAccount'),
    audit: {
      of: 'all',
      title: ({ uid, pageToken }) => (pageToken ? undefined : `Export the data of ${uid}`)
    },
    async run({ uid, pageToken }, call) {
      const owns = (name: string): boolean => call.caller.owns(name)
      const inTenant = (item: { session: string }): boolean => ownsItem(call, item)
      // Bind the page token to this user. Only the first page is audited, so the token must not
      // work for another user's export.
      const list = `export ${uid}`
      const page = await call
        .asBackend()
        .exportUser(
          uid,
          pageCursorOf(call, pageToken, list),
          slotsOfTenant(call, call.caller.tenant)
        )
      return {
        user: page.user && {
          ...withoutForeignItems(call, page.user),
          blocked: page.user.blocked.filter(owns)
        },
        conversations: page.conversations.filter(inTenant),
        messages: page.messages.filter(inTenant),
        roomMessages: page.roomMessages.filter(({ room }) => owns(room)),
        isPartial: page.isPartial,
        nextPageToken: page.next && pageTokenOf(call, page.next, list)
      }
    }
  },
  eraseUser: {
    callers: [],
    reveals: 'anything',
    names: { uid: 'target' },
    retry: 'revokes',
    paging: 'none',
    example: newUserAfter('inviteAccount'),
    audit: { of: 'all', title: ({ uid }) => `Erase ${uid}` },
    locksOut: true,
    async run({ uid, suspendNow }, call) {
      await protectOperator(call, uid)
      await protectOperatorBan(call, uid)
      await keepAnAdministrator(call, uid)
      checkUid(uid)
      const erase = () => call.asBackend().eraseUser(uid)
      const { result, isComplete } = await new Creations(call).around(uid, suspendNow, erase)
      return { ...result, isPartial: result.isPartial || !isComplete }
    }
  },
  getErasure: {
    callers: [],
    reveals: 'anything',
    names: { uid: 'user' },
    retry: 'safe',
    paging: 'none',
    example: userExample,
    async run({ uid }, call) {
      const erasure = await call.asBackend().erasure(uid)
      if (erasure.state === 'none' || erasure.isPartial) return erasure
      return { ...erasure, isPartial: await new Creations(call).isPending(uid) }
    }
  }
} satisfies Partial<Methods>
