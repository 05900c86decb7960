import { z } from 'zod'
import { RingsetError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import type { ClusterConfig } from '../../config/schema/schema.ts'
import { deviceKey } from '../entry/api-schemas.ts'
import { reservedPath } from '../entry/guesses/guess-limits.ts'
import type { ServiceContext } from '../entry/service/service.ts'
import type { VerifiedUser } from '../entry/user-verifier.ts'
import { type Account, type Accounts, accountUid } from './accounts.ts'
import { checkPassword, Passwords } from './passwords.ts'

export interface BuiltInOptions {
  readonly settings: ClusterConfig['entry']
  readonly clock: Clock
}

const password = z.string().max(1_024)
const code = z.string().max(256).describe('What follows `#invitation=` in the link.')

/** The answer of a call that signs a user in without `POST /v1/login`. */
export const begunSignIn = z.object({
  uid: z.string(),
  renewal: z.string().describe('Secret that gets tokens from `POST /v1/token`.')
})

/** Sign-in with the passwords of built-in accounts, and the calls that set them. */
export function addBuiltInAccounts(
  context: ServiceContext,
  accounts: Accounts,
  options: BuiltInOptions
): void {
  const { settings, clock } = options
  const passwords = new Passwords()
  const newHash = async (text: string, uid: string): Promise<string> => {
    await checkPassword(text, uid, settings.accounts.passwordMinLength)
    return passwords.hash(reservedPath(uid), text)
  }
  context.verifier.use(async ({ user = '', password: given }, path) => {
    // A reset while the hash is computed must end this sign-in too.
    const issuedAtMs = clock.wallMs()
    const uid = accountUid(user)
    if (uid === undefined || given === undefined) throw new RingsetError('SIGN_IN_REFUSED')
    const account = await accounts.get(uid)
    if (!(await passwords.matches(path, given, account?.passwordHash))) {
      throw new RingsetError('SIGN_IN_REFUSED')
    }
    // So must a new password, which signs out only the devices that are listed by then.
    const isStillValid = async () =>
      (await accounts.get(uid))?.passwordHash === account!.passwordHash
    return { ...userOf(uid, account!, issuedAtMs), isStillValid }
  }, accountUid)
  context.callers.addRoles(async uid => (await accounts.get(uid))?.role ?? 'none')
  addInvitationRoutes(context, accounts, options, newHash)
  context.routes.add(
    {
      ...{ method: 'POST', path: '/password', access: 'user' },
      summary: 'Change the password of the user, and sign the other devices out',
      body: z.object({ current: password, password: password.describe('The new password.') }),
      answer: z.object({ devices: z.int().describe('Number of devices that were signed out.') })
    },
    async ({ caller, body, request }) => {
      const { uid } = caller
      await checkPassword(body.password, uid, settings.accounts.passwordMinLength)
      const oldHash = (await accounts.get(uid))?.passwordHash ?? ''
      // A stolen token must not allow more guesses than the sign-in does.
      await context.verifier.login({ user: uid, password: body.current }, request.ip)
      await accounts.changePassword(uid, oldHash, await newHash(body.password, uid))
      return { devices: await context.devices.signOut(caller, ({ isCurrent }) => !isCurrent) }
    }
  )
}

function addInvitationRoutes(
  { routes, devices, verifier }: ServiceContext,
  accounts: Accounts,
  { clock }: BuiltInOptions,
  newHash: (password: string, uid: string) => Promise<string>
): void {
  routes.add(
    {
      // Proxies log the URL of a GET request.
      ...{ method: 'POST', path: '/invitation', access: 'public' },
      summary:
        'The account of a link from `ringset user invite` or `reset`, without using the link',
      body: z.object({ code }),
      answer: z.object({ uid: z.string(), name: z.string(), isReset: z.boolean() })
    },
    async ({ body }) => {
      const { uid, account } = await accounts.open(body.code)
      return { uid, name: account.name, isReset: account.link!.isReset }
    }
  )
  routes.add(
    {
      ...{ method: 'POST', path: '/invitation/accept', access: 'public' },
      summary: 'Use a link: choose the password, and sign in',
      body: z.object({ code, password, deviceKey }),
      answer: begunSignIn
    },
    async ({ body, request }) => {
      const issuedAtMs = clock.wallMs()
      const { uid, account } = await accounts.open(body.code)
      await accounts.accept(uid, body.code, await newHash(body.password, uid))
      await verifier.rememberOnly(uid, { address: request.ip, deviceKey: body.deviceKey })
      const signIn = await devices.signIn(userOf(uid, account, issuedAtMs), request)
      return { uid, renewal: devices.renewalOf(signIn) }
    }
  )
}

function userOf(uid: string, { name }: Account, issuedAtMs: number): VerifiedUser {
  return { uid, issuedAtMs, claims: { name: name || undefined, userName: uid.split('@')[0] } }
}
