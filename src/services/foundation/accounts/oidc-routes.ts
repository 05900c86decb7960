import type { Log } from '@ringset/base'
import type { ClusterConfig } from '@ringset/control/config'
import type { Current } from '@ringset/net'
import { z } from 'zod'
import type { EntryContext } from '../routes/service.ts'
import type { Accounts } from './accounts.ts'
import { begunSignIn } from './built-in.ts'
import { callbackPath, consoleState, OidcProvider } from './oidc-provider.ts'
import { OidcSessions, type OnConfirmed } from './oidc-sessions.ts'
import { noteAddress } from './verified-addresses.ts'

export interface OidcOptions {
  readonly settings: ClusterConfig['entry']
  readonly tokenKeys: Current<readonly Buffer[]>
  readonly log: Log
  readonly onConfirmed?: OnConfirmed
  currentUid(firstUid: string): Promise<string>
}

const secret = z
  .string()
  .regex(/^[\w-]{32,128}$/)
  .describe('A random string that the client keeps for the duration of the sign-in.')

/** The redirect URI that the operator registers with the provider. */
export function redirectUriOf({ publicUrl }: ClusterConfig['entry']): string {
  return `${publicUrl!.replace(/\/+$/, '')}/v1${callbackPath}`
}

/** Sign-in with OpenID Connect. Throws CONFIG_INVALID. */
export function addOidcRoutes(
  context: EntryContext,
  accounts: Accounts,
  { settings, tokenKeys, log, currentUid, onConfirmed = async () => {} }: OidcOptions
): void {
  const { routes, devices, verifier } = context
  const provider = new OidcProvider(settings.oidc)
  const sessions = new OidcSessions(context, provider, tokenKeys, log, {
    currentUid,
    async onConfirmed(user) {
      await onConfirmed(user)
      // Store a role that was lost since the sign-in, which suspends the user's keys.
      const account = await accounts.get(user.uid)
      if (account && account.role !== user.role)
        await accounts.note(user.uid, {
          name: account.name,
          provider: account.provider,
          role: user.role
        })
    }
  })
  routes.add(
    {
      method: 'POST',
      path: '/oidc/start',
      access: 'public',
      summary: 'The address at which the user signs in with the identity provider',
      body: z.object({
        secret,
        page: z
          .enum(['chat', 'console'])
          .default('chat')
          .describe('The page to which the user returns.')
      }),
      answer: z.object({ url: z.string() })
    },
    async ({ body: { secret, page } }) => {
      const prefix = page === 'console' ? consoleState : ''
      return {
        url: await provider.start(tokenKeys.value[0]!, secret, redirectUriOf(settings), prefix)
      }
    }
  )
  routes.add(
    {
      method: 'GET',
      path: callbackPath,
      statuses: { 303: 'Redirects to the page.' },
      access: 'public',
      summary: "Redirects to the page, with the provider's query string after `#oidc=`"
    },
    async ({ request, reply }) => {
      const { search, searchParams } = new URL(request.url, 'http://entry')
      const page = searchParams.get('state')?.startsWith(consoleState) ? 'console/' : ''
      return reply.redirect(`../../${page}#oidc=${encodeURIComponent(search.slice(1))}`, 303)
    }
  )
  routes.add(
    {
      method: 'POST',
      path: '/oidc/finish',
      access: 'public',
      summary: "Sign in with the identity provider's response",
      body: z.object({
        secret,
        response: z.string().max(8_192).describe('The query string sent by the provider.')
      }),
      answer: begunSignIn
    },
    async ({ body, request }) => {
      const callback = new URL(redirectUriOf(settings))
      callback.search = body.response
      const finish = async () => {
        const confirmed = await provider.finish(tokenKeys.value, body.secret, callback)
        const user = { ...confirmed, uid: await currentUid(confirmed.uid) }
        await onConfirmed(user)
        return user
      }
      const user = await verifier.attempt(finish, request.ip)
      const { uid, role, claims } = user
      const signIn = await sessions.signIn(user, request, settings.tokenMs)
      const name = claims?.name ?? claims?.userName ?? ''
      const { id: accountId } = await accounts.note(uid, { name, role, provider: user.provider })
      context.callers.forget(uid)
      await noteAddress(context.records, uid, user.address)
      return { uid, renewal: devices.renewalOf({ ...signIn, accountId }) }
    }
  )
}
