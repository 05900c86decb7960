import { RingsetError, reasonOf } from '@ringset/base'
import { maskedNumber } from '@ringset/control/config'
import { type Account, voidLink } from '@ringset/protocol/records'
import { mustBeProduction } from '@ringset/routing-table'
import { rolesScope } from '@ringset/routing-table/access'
import {
  type AccountGuard,
  accountNameOrUid,
  isRevoked,
  preferredHandle
} from '../../foundation/accounts/accounts.ts'
import type { LinkCreator } from '../../foundation/accounts/link-creator.ts'
import { checkRecipient, type MailedLink, mailLink } from '../../foundation/accounts/link-mail.ts'
import { readAvailable } from '../../foundation/records/sets.ts'
import { Creations } from '../../foundation/users/creations.ts'
import { Deactivations } from '../../foundation/users/deactivations.ts'
import { Guests } from '../../foundation/users/guests.ts'
import { hasConversations, isTaken } from '../../foundation/users/known-users.ts'
import { mayStillInvite, withLinkState } from '../../foundation/users/link-sources.ts'
import { refuseRetired, uidToInvite } from '../../foundation/users/retired-uids.ts'
import { TeamLinks } from '../../team/team-links.ts'
import { emptyExample } from '../example.ts'
import { keepAnAdministrator } from '../lock-out.ts'
import { type Call, inRange, type Methods, requireIsolation } from '../method.ts'
import { listPage } from '../page-token.ts'

const linkSecondsMax = 90 * 86_400
export const nameLength = 256
/** @limit Sign-in and profiles: accounts created per team link → `BAD_REQUEST` */
const teamLinkUsesMax = 5_000

export function resolve<Request extends { readonly uid: string }>(request: Request): Request {
  const uid = accountNameOrUid(request.uid)
  if (uid !== undefined) return { ...request, uid }
  throw new RingsetError(
    'BAD_REQUEST',
    "a user name can contain up to 64 characters from a-z, 0-9 and . _ @ + ' = -",
    { reason: 'badName' }
  )
}

/** Undoes the unlisting of a revoked invitation. Call it before the account gets a new link. */
export async function relist({ directory }: Call, uid: string, account: Account | undefined) {
  if (!isRevoked(account) || (await directory.fullProfile(uid))?.state !== 'invited') return
  await directory.update(uid, { isListed: true })
}

function requireAccounts({ config: { entry } }: Call): void {
  if (entry.signIn === 'accounts') return
  const text = `\`entry.signIn\` is \`${entry.signIn}\`, but must be \`accounts\``
  throw new RingsetError('BAD_REQUEST', text)
}

/** Guards link creation, because anyone with the link becomes that user and gains their role. */
export function linkGuard(call: Call, uid: string): AccountGuard | undefined {
  requireAccounts(call)
  requireIsolation(call)
  if (call.caller.isOnChatPage) {
    return (role, isReset) => {
      if (isReset || hasRole(call, uid, role)) throw new RingsetError('ACCOUNT_EXISTS')
    }
  }
  return call.caller.hasScope(rolesScope) ? undefined : roleGuard(call, uid)
}

/**
 * Anyone with a new link could read the conversations of a user who has no password yet. So on the
 * chat page, only the administrator who has invited a new user may replace that user's link, unless
 * there is nothing to read, or that administrator can no longer invite.
 * Rejects with ACCOUNT_EXISTS.
 */
export async function refuseTakeover(call: Call, uid: string, account: Account | undefined) {
  if (!call.caller.isOnChatPage) return
  const { isOfNewUser, link } = account ?? {}
  // The link that comes from a team link is known only to the person who joins.
  if (isOfNewUser && link?.creatorUid === call.caller.uid && link?.teamLink === undefined) return
  const mayBeOrphan = isOfNewUser && link?.isReset === false && link.creatorUid !== undefined
  if (mayBeOrphan && !(await mayStillInvite(call, { creatorUid: link.creatorUid }))) return
  if (!(await (account ? hasConversations : isTaken)(call, uid))) return
  if (link === undefined || link.isReset) throw new RingsetError('ACCOUNT_EXISTS')
  throw new RingsetError(
    'ACCOUNT_EXISTS',
    'somebody else has invited this user: ask them for a new link, or use the console'
  )
}

export function hasRole({ config: { entry } }: Call, uid: string, role = 'none'): boolean {
  return role !== 'none' || entry.administrators.includes(uid) || entry.viewers.includes(uid)
}

const isNarrowKey = ({ caller }: Call): true | undefined =>
  !caller.hasScope(rolesScope) || undefined

/**
 * Whether the caller manages this name. A caller on the chat page manages only names in their own
 * tenant.
 */
export function manages({ caller, directory }: Call, name: string): boolean {
  return caller.isOnChatPage
    ? directory.prefixOf(name) === directory.prefixOf(caller.uid!)
    : caller.owns(name)
}

/** The prefix of the tenant that the caller is confined to. */
export function managedPrefix({ caller, directory }: Call): string | undefined {
  return caller.isOnChatPage ? directory.prefixOf(caller.uid!) : caller.tenant?.prefix
}

export const creatorOf = ({ caller, keyStamp }: Call): LinkCreator => ({
  creatorUid: caller.uid,
  keyHash: caller.key?.hash,
  keyStamp
})

/** Throws SCOPE_MISSING for a user who has a role in the console. */
export function roleGuard(call: Call, uid: string): AccountGuard {
  return role => {
    if (!hasRole(call, uid, role)) return
    const text = `managing an account with a role requires the scope ${rolesScope} and a key without a tenant`
    throw new RingsetError('SCOPE_MISSING', text)
  }
}

/** The lifetime of a new link in ms. It does not exceed the lifetime of the caller's key. */
export function lifetimeOf(
  { caller, clock, config }: Call,
  ttlSeconds: number | undefined,
  isReset = false
): number {
  const { resetLinkMs, linkMs } = config.entry.accounts
  const defaultMs = isReset ? resetLinkMs : linkMs
  const wantedMs =
    ttlSeconds === undefined
      ? defaultMs
      : inRange('ttlSeconds', ttlSeconds, 1, linkSecondsMax) * 1_000
  return Math.min(wantedMs, (caller.key?.expiresAtMs || Infinity) - clock.wallMs())
}

/** The display name of the administrator who makes a call. Undefined for a program. */
async function inviterOf({ caller: { uid }, directory }: Call): Promise<string | undefined> {
  return uid && (await directory.fullProfile(uid).catch(() => undefined))?.name
}

/** What an invitation records about the caller who creates it. */
export async function issuerOf(call: Call) {
  const inviter = await inviterOf(call)
  return { inviter, creator: creatorOf(call), isOfNarrowKey: isNarrowKey(call) }
}

/**
 * Validates the email address before the account changes. The returned function sends the link, and
 * never rejects.
 */
export function mailerOf(call: Call, email: string | undefined, isReset: boolean) {
  if (email !== undefined) {
    checkRecipient(call.config, email)
    mustBeProduction(call.table().table)
  }
  return async (link: Omit<MailedLink, 'isReset' | 'userName'> & { readonly uid: string }) => {
    if (email === undefined) return link
    return await mailLink(call.config, email, {
      ...link,
      isReset,
      userName: await call.accounts.addresses.userNameOf(link.uid).catch(() => email),
      inviter: await inviterOf(call)
    }).then(
      () => ({ ...link, mailed: true }),
      error => ({ ...link, mailed: false, mailError: reasonOf(error).slice(0, 200) })
    )
  }
}

/** The audit log outlasts an erasure, so it has only the start and the domain of an address. */
export const mailText = (email?: string): string =>
  email ? `, by mail to ${email.replace(/(?<=^.)[^@]*/s, '…')}` : ''

/**
 * Throws FORBIDDEN if a role is given to a guest, because the console would show the guest all
 * names.
 */
async function checkRole(call: Call, uid: string, role = 'none'): Promise<void> {
  if (role === 'none' || !(await new Guests(call).has(uid))) return
  throw new RingsetError('FORBIDDEN', 'a guest cannot have a role: make the guest a member first')
}

const roleName = (role: string): string =>
  role === 'viewer' ? 'viewer (read-only administrator)' : role

const roleEffects = {
  administrator: 'The user can change the whole cluster, and can obtain access to all messages.',
  viewer: 'The user can see everything in the console, but cannot change anything.',
  none: 'The user can no longer use the console.'
}

export const accountMethods = {
  inviteAccount: {
    callers: ['administrator'],
    reveals: 'anything',
    names: { uid: 'user', phone: 'text' },
    retry: 'stored',
    paging: 'none',
    example: { request: ({ name }) => ({ uid: name }) },
    audit: {
      of: 'all',
      title: ({ uid, role, email, phone }) =>
        `Invite ${uid}${role ? ` with the role ${roleName(role)}` : ''}${mailText(email)}${phone ? `, by SMS to ${maskedNumber(phone)}` : ''}`
    },
    invites: 'uid',
    resolve,
    async run(request, call) {
      const { name = '', ttlSeconds } = request
      const uid = await uidToInvite(call, request.uid)
      const role = request.role as Account['role'] | undefined
      const guard = linkGuard(call, uid)
      guard?.(role)
      const account = await call.accounts.get(uid)
      // Elsewhere this gives a guest a new link. On the chat page it would seem to make a member.
      const isGuest = call.caller.isOnChatPage && (await new Guests(call).has(uid))
      if (isGuest && !isRevoked(account))
        throw new RingsetError('ACCOUNT_EXISTS', `${uid} is a guest`, { reason: 'isGuest' })
      await refuseTakeover(call, uid, account)
      const mail = mailerOf(call, request.email, false)
      const text = invitationTexter(call, request.phone)
      inRange('the length of name', name.length, 0, nameLength)
      // An invitation can also replace a password reset link.
      const lifetimeMs = lifetimeOf(call, ttlSeconds, account?.link?.isReset)
      if (isGuest) await new Guests(call).promote(uid)
      if (await new Deactivations(call).has(uid)) throw new RingsetError('USER_DEACTIVATED')
      await checkRole(call, uid, role)
      const isOfNewUser = !(await hasConversations(call, uid))
      const invitation = { name, role, isOfNewUser, ...(await issuerOf(call)) }
      guard?.(account?.role)
      await relist(call, uid, account)
      const link = await call.accounts.invite(uid, invitation, lifetimeMs, guard)
      // Create a profile, so that other users can find this person and add them to groups.
      await call.directory.ensure(
        {
          uid,
          name: name || undefined,
          userName: preferredHandle(await call.accounts.addresses.userNameOf(uid))
        },
        true
      )
      return mail({ uid, ...link }).then(text)
    }
  },
  resetAccount: {
    callers: [],
    reveals: 'anything',
    names: { uid: 'user' },
    retry: 'revokes',
    paging: 'none',
    example: { needs: 'an account that has a password', request: ({ name }) => ({ uid: name }) },
    audit: {
      of: 'all',
      title: ({ uid, secondFactors, email }) =>
        `Reset ${secondFactors ? 'the second factors of ' : ''}${uid}${mailText(email)}`
    },
    locksOut: true,
    resolve,
    async run({ uid, secondFactors, ttlSeconds, email }, call) {
      const { accounts, asBackend } = call
      const guard = linkGuard(call, uid)
      const lifetimeMs = lifetimeOf(call, ttlSeconds, true)
      const mail = mailerOf(call, email, true)
      await refuseRetired(call, uid)
      const before = await accounts.get(uid)
      guard?.(before?.role)
      await relist(call, uid, before)
      // Sign out beforehand too, so that a crash cannot leave the old sign-ins valid.
      if (before?.passwordHash) await asBackend().signOut(uid)
      const link = await accounts.reset(uid, lifetimeMs, secondFactors, guard, creatorOf(call))
      // Skip the sign-out if a restore has already invalidated all sign-ins: it would only wipe the
      // user's devices.
      if (before?.link?.hash !== voidLink.hash) await asBackend().signOut(uid)
      return mail({ uid, ...link })
    }
  },
  setAccountRole: {
    callers: [],
    reveals: 'anything',
    names: { uid: 'user' },
    retry: 'revokes',
    paging: 'none',
    example: { after: 'inviteAccount', request: ({ name }) => ({ uid: name, role: 'viewer' }) },
    audit: { of: 'all', title: ({ uid, role }) => `Give ${uid} the role ${roleName(role)}` },
    confirmation: {
      effects: ({ role }) => [roleEffects[role as Account['role']]],
      suspends: ({ role }) => (role === 'administrator' ? undefined : 'of-role'),
      result: ({ isPartial }) =>
        `The role applies within seconds.${isPartial ? ' The keys and sinks are suspended when the cluster recovers.' : ''}`
    },
    locksOut: true,
    resolve,
    async run({ uid, role, suspendNow }, call) {
      requireAccounts(call)
      await refuseRetired(call, uid)
      const keepsAccess = role === 'administrator' || call.config.entry.administrators.includes(uid)
      if (!keepsAccess) await keepAnAdministrator(call, uid)
      await checkRole(call, uid, role)
      const setRole = () => call.accounts.setRole(uid, role as Account['role'])
      const { isComplete } = await new Creations(call).around(uid, suspendNow, setRole)
      return { uid, isPartial: !isComplete }
    }
  },
  listAccounts: {
    callers: [],
    reveals: 'anything',
    names: {},
    retry: 'safe',
    paging: { items: 'accounts' },
    example: emptyExample,
    async run({ pageToken }, call) {
      const page = await listPage(call, 'accounts', pageToken, after =>
        call.accounts.list(after, call.caller.tenant?.prefix)
      )
      const deactivations = new Deactivations(call)
      const { found, hasGaps } = await readAvailable(
        page.accounts.filter(({ uid }) => call.caller.owns(uid)),
        async account =>
          (await deactivations.has(account.uid))
            ? { ...account, state: 'deactivated' as const }
            : await withLinkState(call, account)
      )
      return { ...page, accounts: found, isPartial: page.isPartial || hasGaps }
    }
  },
  createTeamLink: {
    callers: ['administrator'],
    reveals: 'anything',
    names: { prefix: 'name' },
    retry: 'once',
    paging: 'none',
    example: { request: () => ({ limit: 1 }) },
    audit: { of: 'all', title: ({ limit }) => `Create a team link with a limit of ${limit}` },
    async run({ prefix, limit, ttlSeconds }, call) {
      const { name: createdBy } = call.caller
      requireAccounts(call)
      requireIsolation(call)
      inRange('limit', limit, 1, teamLinkUsesMax)
      if (call.directory.prefixOf(prefix) !== prefix) {
        throw new RingsetError('BAD_REQUEST', '`prefix` must be the prefix of a tenant')
      }
      return await new TeamLinks(call).create(
        {
          prefix,
          limit,
          createdBy,
          ...creatorOf(call),
          isOfNarrowKey: isNarrowKey(call)
        },
        lifetimeOf(call, ttlSeconds)
      )
    }
  },
  listTeamLinks: {
    callers: ['administrator'],
    reveals: 'anything',
    names: {},
    retry: 'safe',
    paging: { items: 'links' },
    example: emptyExample,
    async run({ pageToken }, call) {
      const links = new TeamLinks(call)
      const page = await listPage(call, 'team links', pageToken, after => links.list(after))
      return { ...page, links: page.links.filter(({ prefix }) => manages(call, prefix)) }
    }
  },
  revokeTeamLink: {
    callers: ['administrator'],
    reveals: 'anything',
    names: {},
    retry: 'revokes',
    paging: 'none',
    example: { after: 'createTeamLink', request: ({ id }) => ({ id }) },
    audit: { of: 'all', title: ({ id }) => `Revoke the team link ${id}` },
    confirmation: {
      effects: () => [
        'The link can no longer create accounts. Existing accounts are not affected.'
      ],
      result: () => 'The link was revoked.'
    },
    run: ({ id }, call) => new TeamLinks(call).revoke(id, prefix => manages(call, prefix))
  }
} satisfies Partial<Methods>

/**
 * Must be called before the account changes. The returned function sends an invitation, and never
 * rejects.
 */
function invitationTexter(call: Call, phone: string | undefined) {
  const send = phone === undefined ? undefined : call.textSender(phone)
  const page = call.config.entry.publicUrl?.replace(/\/+$/, '')
  if (send && !page)
    throw new RingsetError('BAD_REQUEST', 'creating a link requires `entry.publicUrl`')
  return async <Link extends Pick<MailedLink, 'code'>>(link: Link) => ({
    ...link,
    ...(await send?.(`You are invited: ${page}/#invitation=${link.code}`).then(
      () => ({ texted: true }),
      error => ({ texted: false, smsError: reasonOf(error).slice(0, 200) })
    ))
  })
}
