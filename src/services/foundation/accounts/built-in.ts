import { RingsetError } from '@ringset/base'
import { userNameOf } from '@ringset/protocol'
import { type Account, accountRecords, factor } from '@ringset/protocol/records'
import { isLeaked } from '@ringset/routing-table/access'
import { z } from 'zod'
import type { Caller } from '../callers/callers.ts'
import { attemptKey, deviceKey } from '../routes/route-schemas.ts'
import type { EntryContext } from '../routes/service.ts'
import type { DeviceRequest } from '../sign-in/devices.ts'
import { reservedPath } from '../sign-in/guesses/guess-limits.ts'
import { hashOf } from '../sign-in/guesses/known-sources.ts'
import type { QueuePath } from '../sign-in/guesses/prefix-queue.ts'
import type { VerifiedUser } from '../sign-in/user-verifier.ts'
import {
  type Accounts,
  accountNameOrUid,
  type BuiltInOptions,
  preferredHandle
} from './accounts.ts'
import { addFactorRoutes, withTicket } from './factors/factor-routes.ts'
import { Factors } from './factors/factors.ts'
import { expired } from './factors/tickets.ts'
import { checkPassword, Passwords } from './passwords.ts'

/** After a crash, an unfinished password change blocks further changes for this long. */
const changeMaxMs = 30_000

const password = z.string().max(1_024)
const code = z.string().max(256).describe('The text after `#invitation=` in the link.')

/** The response of a call that signs a user in without `POST /v1/login`. */
export const begunSignIn = z.object({
  uid: z.string(),
  renewal: z.string().describe('Secret used to obtain tokens from `POST /v1/token`.')
})

interface Parts extends EntryContext, BuiltInOptions {
  readonly accounts: Accounts
  readonly factors: Factors
  readonly passwords: Passwords
}

/** Sign-in with the passwords of built-in accounts, and the calls that set them. */
export function addBuiltInAccounts(
  context: EntryContext,
  accounts: Accounts,
  options: BuiltInOptions
): void {
  const { clock } = options
  const factors = new Factors(context, accounts, options)
  const parts: Parts = { ...context, ...options, accounts, factors, passwords: new Passwords() }
  context.verifier.use(
    async ({ user = '', password: given, deviceName, deviceKey }, path) => {
      // Take the time before hashing, so that a reset during hashing also revokes this sign-in.
      const issuedAtMs = clock.wallMs()
      const uid = await uidOf(parts, user)
      if (uid === undefined || given === undefined) throw new RingsetError('SIGN_IN_REFUSED')
      context.callers.requireOpen(uid)
      const account = await verify(parts, uid, given, path)
      await factors.demand(uid, account, { issuedAtMs, deviceName, deviceKey })
      return userOf(parts, uid, account, issuedAtMs)
    },
    user => uidOf(parts, user)
  )
  context.callers.addRoles(async uid => (await accounts.get(uid))?.role ?? 'none')
  context.devices.setRecheck(async (uid, proof) =>
    hashOf((await accounts.get(uid))?.passwordHash ?? '') === proof ? {} : undefined
  )
  addInvitationRoutes(parts)
  addTicketRoutes(parts)
  addFactorRoutes(context.routes, factors)
  const changes = context.records.collection(accountRecords.passwordChange)
  context.routes.add(
    {
      method: 'POST',
      path: '/password',
      access: 'guest',
      isRecovery: true,
      summary: "Change the user's password, and sign the other devices out",
      body: z.object({ current: password, password: password.describe('The new password.') }),
      answer: z.object({
        devices: z.int().describe('Number of devices that were signed out.'),
        renewal: z.string().optional().describe('Replaces the renewal secret of this device.')
      })
    },
    async ({ caller, body, request }) => {
      const { uid } = caller
      await checkNewPassword(parts, uid, body.password)
      const oldHash = await confirm(parts, caller, body.current, request)
      const hash = await newHash(parts, uid, body.password)
      // Among concurrent changes, only the successful one may revoke sign-ins and secrets.
      if (
        !(await changes.put(uid, '', {}, { version: 0, dueAtMs: clock.wallMs() + changeMaxMs }))
      ) {
        throw new RingsetError('RATE_LIMITED', 'the password is being changed', {
          retryAfterMs: 1_000
        })
      }
      try {
        return await replacePassword(parts, caller, { oldHash, hash, address: request.ip })
      } finally {
        await changes.delete(uid, '').catch(() => {})
      }
    }
  )
}

/** The uid with which a user name signs in; undefined for an invalid name. */
async function uidOf({ currentUid }: Parts, user: string): Promise<string | undefined> {
  const given = accountNameOrUid(user)
  return given !== undefined && given === userNameOf(given) ? await currentUid(given) : given
}

async function replacePassword(
  { accounts, devices, verifier, log }: Parts,
  caller: Caller,
  { oldHash, hash, address }: Record<'oldHash' | 'hash' | 'address', string>
) {
  const { uid } = caller
  if ((await accounts.get(uid))?.passwordHash !== oldHash) throw new RingsetError('SIGN_IN_REFUSED')
  const signOutOthers = () => devices.signOut(caller, ({ isCurrent }) => !isCurrent)
  // This order ensures that a crash cannot leave old sign-ins valid under the new password.
  const earlier = await signOutOthers()
  await devices.withdrawRole(caller)
  const renewal = await devices.replaceSecret(caller, hashOf(hash))
  await accounts.changePassword(uid, oldHash, hash)
  log.info('credentials_changed', { uid, change: 'password', address })
  const later = await signOutOthers()
  await verifier.rememberOnly(uid, { address })
  return { devices: earlier + later, renewal }
}

/**
 * Looks up the account that a still-valid link belongs to. Rejects with INVITATION_INVALID and
 * BANNED.
 */
async function openLink(parts: Parts, code: string) {
  const opened = await parts.accounts.open(code)
  await parts.callers.requireUnbanned(opened.uid)
  if (await parts.hasLinkSource(opened.uid, opened.account)) return opened
  throw new RingsetError('INVITATION_INVALID')
}

function addInvitationRoutes(parts: Parts): void {
  const { routes, devices, verifier, accounts, factors, clock, log } = parts
  routes.add(
    {
      // Use POST, because proxies would log the code in the URL of a GET request.
      method: 'POST',
      path: '/invitation',
      access: 'public',
      summary:
        'Look up the account for a link from `ringset user invite` or `reset`, without using ' +
        'the link',
      body: z.object({ code }),
      answer: z.object({
        uid: z.string(),
        userName: z.string().describe('The name with which the user signs in.'),
        name: z.string(),
        isReset: z.boolean(),
        teamName: z.string().optional(),
        inviter: z.string().optional()
      })
    },
    async ({ body }) => {
      const { uid, account } = await openLink(parts, body.code)
      const { name, userName = userNameOf(uid), inviter, link } = account
      return { uid, userName, name, inviter, isReset: link!.isReset, teamName: parts.teamName?.() }
    }
  )
  routes.add(
    {
      method: 'POST',
      path: '/invitation/accept',
      access: 'public',
      summary: 'Use a link: choose the password, and sign in',
      body: z.object({ code, password, deviceKey }),
      answer: begunSignIn
    },
    async ({ body, request }) => {
      const issuedAtMs = clock.wallMs()
      const { uid } = await openLink(parts, body.code)
      const account = await accounts.accept(
        uid,
        body.code,
        await newHash(parts, uid, body.password)
      )
      log.info('credentials_changed', { uid, change: 'link', address: request.ip })
      await verifier.rememberOnly(uid, { address: request.ip, deviceKey: body.deviceKey })
      await factors.demand(uid, account, { issuedAtMs })
      const signIn = await devices.signIn(userOf(parts, uid, account, issuedAtMs), request)
      return { uid, renewal: devices.renewalOf(signIn) }
    }
  )
}

function addTicketRoutes(parts: Parts): void {
  const { routes, devices, verifier, accounts, factors, clock } = parts
  routes.add(
    {
      method: 'GET',
      path: '/second-factor',
      access: 'guest',
      isRecovery: true,
      summary: "List the user's second factors",
      answer: z.object({
        factors: z.array(factor),
        userName: z.string().describe('The name with which the user signs in.')
      })
    },
    async ({ caller: { uid } }) => {
      const { factors = [], userName = userNameOf(uid) } = (await accounts.get(uid)) ?? {}
      return { factors, userName }
    }
  )
  routes.add(
    {
      method: 'POST',
      path: '/second-factor/begin',
      access: 'guest',
      isRecovery: true,
      summary: "Get a ticket for changing the user's second factors",
      body: z.object({ password }),
      answer: withTicket
    },
    async ({ caller, body, request }) => {
      const { uid, signInId } = caller
      const passwordHash = await confirm(parts, caller, body.password, request)
      const facts = { passwordHash, signInId, issuedAtMs: clock.wallMs() }
      return { ticket: await factors.tickets.issue(uid, facts) }
    }
  )
  routes.add(
    {
      method: 'POST',
      path: '/second-factor/finish',
      access: 'public',
      summary: 'Sign in with a ticket after verifying a second factor or adding the first one',
      body: withTicket.extend({ attempt: attemptKey }),
      answer: begunSignIn
    },
    async ({ body, request }) => {
      const finish = async () => {
        const { uid, ticket, account } = await factors.open(body.ticket, request, body.attempt)
        const { epoch, issuedAtMs, deviceName, deviceKey, signInId } = ticket.value
        if (signInId !== undefined)
          throw new RingsetError('FORBIDDEN', 'the ticket is not valid for sign-in')
        if (epoch !== account.factorSecrets?.epoch) throw new RingsetError('SECOND_FACTOR_REQUIRED')
        const user = userOf(parts, uid, account, issuedAtMs)
        // Consume the ticket only after the device is listed, so that a concurrent sign-out finds
        // either the ticket or the device.
        const isStillValid = async (id: number) =>
          (await factors.tickets.end(ticket, id, clock.wallMs(), body.attempt)) &&
          user.isStillValid!(id)
        const { finishedBy, finishedAs = 0 } = ticket.value
        const signIn =
          finishedBy === undefined
            ? await devices.signIn({ ...user, isStillValid }, request, deviceName)
            : ((await devices.unusedSignIn(uid, finishedAs)) ?? expired())
        await factors.noteProof(signIn, epoch)
        await verifier.remember(uid, { address: request.ip, deviceKey })
        return { uid, renewal: devices.renewalOf({ ...signIn, keyStamp: user.keyStamp }) }
      }
      return await verifier.attempt(finish, request.ip)
    }
  )
}

async function verify(parts: Parts, uid: string, given: string, path: QueuePath) {
  const account = await parts.accounts.get(uid)
  const matches = await parts.passwords.matches(path, given, account?.passwordHash)
  if (matches && !isLeaked(parts.table().table, account!.keyStamp)) return account!
  throw new RingsetError('SIGN_IN_REFUSED')
}

/**
 * Verifies the caller's password, and resolves with its hash. A stolen token must not allow more
 * guesses than the sign-in does.
 */
async function confirm(
  parts: Parts,
  caller: Caller,
  given: string,
  request: DeviceRequest
): Promise<string> {
  const { uid, signInId: id, isSignedIn } = caller
  const onUsedUp = () => parts.devices.revoke(caller, 'guesses', request)
  // Only real sign-ins get their own budget, since a back end could issue a token per guess.
  const signIn = isSignedIn ? { id, onUsedUp } : undefined
  const account = await parts.verifier.confirm(uid, request.ip, signIn, ({ path }) =>
    verify(parts, uid, given, path)
  )
  return account.passwordHash!
}

async function checkNewPassword({ accounts, settings }: Parts, uid: string, text: string) {
  await checkPassword(
    text,
    await accounts.addresses.userNameOf(uid),
    settings.accounts.passwordMinLength
  )
}

async function newHash(parts: Parts, uid: string, text: string): Promise<string> {
  await checkNewPassword(parts, uid, text)
  return await parts.passwords.hash(reservedPath(uid), text)
}

function userOf(
  { accounts }: Parts,
  uid: string,
  account: Account,
  issuedAtMs: number
): VerifiedUser {
  // Recheck the account once the device is listed, because a password change or a first factor
  // signs out only listed devices.
  const isStillValid = async (): Promise<boolean> => {
    const now = await accounts.get(uid)
    return (
      now?.passwordHash === account.passwordHash &&
      now?.factorSecrets?.epoch === account.factorSecrets?.epoch
    )
  }
  const claims = {
    name: account.name || undefined,
    userName: preferredHandle(account.userName ?? uid)
  }
  const proof = hashOf(account.passwordHash ?? '')
  return { uid, issuedAtMs, claims, isStillValid, proof, keyStamp: account.keyStamp }
}
