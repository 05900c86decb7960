import { preferringTcp, RingsetError } from '@ringset/base'
import { readToken, signToken } from '@ringset/net/server'
import type { TableView } from '@ringset/routing-table'
import { guestOrigin, requireOpen } from '@ringset/routing-table/access'
import { z } from 'zod'
import { bearerOf } from '../foundation/callers/callers.ts'
import type { EntryContext } from '../foundation/routes/service.ts'
import type { DeviceOptions, SignInClaim } from '../foundation/sign-in/devices.ts'
import type { SignInOptions } from '../foundation/sign-in/sign-in.ts'
import { demoGroup } from '../foundation/sign-in/user-verifier.ts'
import * as schemas from './api-schemas.ts'
import type { ChoiceRules } from './choice-rules.ts'
import { chooseGateways, type RankedGateway } from './gateway-choice.ts'
import type { GatewayLoads } from './gateway-loads.ts'

export interface ApiOptions extends SignInOptions, DeviceOptions {
  /** Name of the cluster. */
  readonly cluster: string
  readonly rules: ChoiceRules
  readonly loads: Pick<GatewayLoads, 'of' | 'refresh'>
  table(): TableView
  /** Whether this node is in a drained zone. */
  isDrained?(): boolean
  /** Creates `demoGroup` unless it exists. */
  ensureDemoGroup(): Promise<void>
}

/** Maps `entry.signIn` values to the names that tell clients which credentials to ask for. */
const methods = {
  none: 'none',
  demo: 'demo',
  accounts: 'password',
  oidc: 'oidc',
  jwt: 'token',
  webhook: 'password'
} as const

const get = { method: 'GET', access: 'public' } as const
const post = { method: 'POST', access: 'public' } as const

/** Registers the client routes described in docs/build/entry-point.md. */
export function addApiRoutes(context: EntryContext, options: ApiOptions): void {
  addDescriptions(context, options)
  addSignIn(context, options)
  if (options.settings.signIn === 'demo') addDemoGroup(context, options)
}

function addDescriptions({ routes }: EntryContext, { cluster, settings }: ApiOptions): void {
  let description: Buffer | undefined
  routes.add(
    { ...get, path: '/openapi.json', summary: 'This description', description: { hide: true } },
    async ({ reply }) => {
      // The URL is relative, because a proxy may serve the entry point below a path.
      const servers = [{ url: '..' }]
      description ??= Buffer.from(JSON.stringify({ ...routes.app.swagger(), servers }))
      return reply.type('application/json; charset=utf-8').send(description)
    }
  )
  routes.add(
    { ...get, path: '/sign-in', summary: 'How users sign in', answer: schemas.signInMethod },
    async () => {
      const { signIn, jwt, oidc, accounts } = settings
      return {
        cluster,
        method: methods[signIn],
        ...(signIn === 'jwt' && { uidClaim: jwt.uidClaim }),
        ...(signIn === 'oidc' && { provider: oidc.name }),
        ...(signIn === 'accounts' && { passwordMinLength: accounts.passwordMinLength })
      }
    }
  )
}

function addSignIn(context: EntryContext, options: ApiOptions): void {
  const { routes, devices, verifier } = context
  const { settings, clock } = options

  /** Always re-signs the renewal secret, so that devices pick up a rotated cluster secret. */
  const signedIn = async (claim: SignInClaim, facts: schemas.ClientFacts, address: string) => {
    const { uid, signInId, untilMs } = claim
    const nowMs = clock.wallMs()
    if (nowMs >= untilMs) throw new RingsetError('TOKEN_EXPIRED')
    const renewal = devices.renewalOf(claim)
    const expiresInMs = Math.min(claim.tokenMs ?? settings.tokenMs, untilMs - nowMs)
    const token = signToken(options, {
      uid,
      expiresAtMs: nowMs + expiresInMs,
      issuedAtMs: signInId,
      accountId: claim.accountId,
      keyStamp: claim.keyStamp,
      origin: claim.isGuest ? guestOrigin : settings.signIn
    })
    const choice = await choose(options, uid, facts, address)
    return { uid, token, expiresInMs, renewal, renewableForMs: untilMs - nowMs, ...choice }
  }

  const signingIn = { ...post, answer: schemas.signedIn }
  routes.add(
    { ...signingIn, path: '/login', summary: 'Sign a user in', body: schemas.login },
    async ({ body, request }) => {
      const user = await verifier.login(body, request.ip)
      return signedIn(await devices.signIn(user, request, body.deviceName), body, request.ip)
    }
  )
  routes.add(
    {
      ...signingIn,
      path: '/token',
      summary: 'Get a new connect token without credentials',
      body: schemas.renewal
    },
    async ({ body, request }) => {
      const claim = await devices.renew(body.renewal, request, body.rotates)
      await requireCondition(context, options, claim)
      return signedIn(claim, body, request.ip)
    }
  )
  routes.add(
    {
      ...get,
      path: '/gateways',
      summary: "List the gateways for the token's user",
      description: { security: [{ token: [] }] },
      query: schemas.client,
      answer: schemas.choice
    },
    async ({ query, request }) => {
      const claim = readToken(options, bearerOf(request))
      if (typeof claim === 'string') throw new RingsetError(claim)
      requireOpen(options.table().table, claim.uid)
      return choose(options, claim.uid, query, request.ip)
    }
  )
}

async function choose(
  options: ApiOptions,
  uid: string,
  facts: schemas.ClientFacts,
  address: string
) {
  const client = { ...facts, uid, address, schemes: schemas.schemesOf(facts) }
  await options.loads.refresh(uid)
  const { gateways, fallbacks, relays } = chooseGateways(options.table(), options, client)
  return {
    gateways: addressesOf(gateways),
    fallbacks: addressesOf(fallbacks),
    relays: relays.flatMap(({ addresses }) => preferringTcp(addresses)),
    ...(options.isDrained?.() && { isDrained: true })
  }
}

/**
 * Checks the sign-in condition. If the set does not respond, the renewal proceeds, unless second
 * factors are required.
 */
async function requireCondition(
  { callers }: EntryContext,
  { settings }: ApiOptions,
  claim: SignInClaim
): Promise<void> {
  const isMet = await callers.meetsCondition(claim).catch(error => {
    if (settings.accounts.secondFactor !== 'optional') throw error
    return true
  })
  if (!isMet)
    throw new RingsetError(
      'TOKEN_REVOKED',
      'this sign-in has expired or was revoked: sign in again'
    )
}

/** The group is created on request, so that a cluster without visitors remains empty. */
function addDemoGroup({ routes }: EntryContext, options: ApiOptions): void {
  const summary = 'Create the open group of demo mode, unless it exists'
  const answer = z.object({ name: z.string().describe('Name of the group.') })
  routes.add({ ...post, path: '/demo-group', summary, answer }, async () => {
    await options.ensureDemoGroup()
    return { name: demoGroup.name }
  })
}

function addressesOf(gateways: readonly RankedGateway[]): string[] {
  return gateways.flatMap(({ addresses }) => addresses)
}
