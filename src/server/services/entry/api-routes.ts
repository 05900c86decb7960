import { RingsetError } from '@ringset/core/base/errors.ts'
import { preferringTcp } from '@ringset/core/base/host-port.ts'
import { guestOrigin, requireOpen } from '@ringset/core/protocol/table/access/credentials.ts'
import type { TableView } from '@ringset/core/protocol/table/table-view.ts'
import { readToken, signToken } from '@ringset/net/clients/cluster-tokens.ts'
import type { FastifyInstance } from 'fastify'
import { bearerOf } from '../foundation/callers/callers.ts'
import type { EntryContext } from '../foundation/routes/service.ts'
import type { DeviceOptions, SignInClaim } from '../foundation/sign-in/devices.ts'
import type { SignInOptions } from '../foundation/sign-in/sign-in.ts'
import { demoGroup } from '../foundation/sign-in/user-verifier.ts'
import {
  type ClientFacts,
  type LoginBody,
  type RenewalBody,
  routeSchemas,
  type SignedIn,
  type SignInMethod,
  schemesOf
} from './api-schemas.ts'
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

type Addresses = Pick<SignedIn, 'gateways' | 'fallbacks' | 'relays' | 'isDrained'>

/** Maps `entry.signIn` values to the names that tell clients which credentials to ask for. */
const methods = {
  none: 'none',
  demo: 'demo',
  accounts: 'password',
  oidc: 'oidc',
  jwt: 'token',
  webhook: 'password'
} as const

/** Registers the client routes described in docs/build/entry-point.md. */
export function addApiRoutes(context: EntryContext, options: ApiOptions): void {
  const { routes, devices, verifier } = context
  const { app } = routes
  app.addHook('onRequest', async request => context.callers.limitAddress(request))
  const { cluster, settings, clock } = options

  const choose = async (uid: string, facts: ClientFacts, address: string): Promise<Addresses> => {
    const client = { ...facts, uid, address, schemes: schemesOf(facts) }
    await options.loads.refresh(uid)
    const { gateways, fallbacks, relays } = chooseGateways(options.table(), options, client)
    return {
      gateways: addressesOf(gateways),
      fallbacks: addressesOf(fallbacks),
      relays: relays.flatMap(({ addresses }) => preferringTcp(addresses)),
      ...(options.isDrained?.() && { isDrained: true })
    }
  }

  /** Always re-signs the renewal secret, so that devices pick up a rotated cluster secret. */
  const signedIn = async (
    claim: SignInClaim,
    { body, ip }: { readonly body: ClientFacts; readonly ip: string }
  ): Promise<SignedIn> => {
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
      origin: claim.isGuest ? guestOrigin : settings.signIn
    })
    const choice = await choose(uid, body, ip)
    return { uid, token, expiresInMs, renewal, renewableForMs: untilMs - nowMs, ...choice }
  }

  let description: Buffer | undefined
  app.get('/openapi.json', { schema: { hide: true } }, async (_, reply) => {
    // The URL is relative, because a proxy may serve the entry point below a path.
    description ??= Buffer.from(JSON.stringify({ ...app.swagger(), servers: [{ url: '..' }] }))
    return reply.type('application/json; charset=utf-8').send(description)
  })
  app.get('/sign-in', { schema: routeSchemas.signInMethod }, async (): Promise<SignInMethod> => {
    const { signIn, jwt, oidc, accounts } = settings
    return {
      cluster,
      method: methods[signIn],
      ...(signIn === 'jwt' && { uidClaim: jwt.uidClaim }),
      ...(signIn === 'oidc' && { provider: oidc.name }),
      ...(signIn === 'accounts' && { passwordMinLength: accounts.passwordMinLength })
    }
  })
  app.post<{ Body: LoginBody }>('/login', { schema: routeSchemas.login }, async request => {
    const user = await verifier.login(request.body, request.ip)
    return signedIn(await devices.signIn(user, request, request.body.deviceName), request)
  })
  app.post<{ Body: RenewalBody }>('/token', { schema: routeSchemas.token }, async request => {
    const claim = await devices.renew(request.body.renewal, request, request.body.rotates)
    await requireCondition(context, options, claim)
    return signedIn(claim, request)
  })
  app.get<{ Querystring: ClientFacts }>(
    '/gateways',
    { schema: routeSchemas.gateways },
    async request => {
      const claim = readToken(options, bearerOf(request))
      if (typeof claim === 'string') throw new RingsetError(claim)
      requireOpen(options.table().table, claim.uid)
      return choose(claim.uid, request.query, request.ip)
    }
  )
  if (settings.signIn === 'demo') addDemoGroup(app, options)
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
function addDemoGroup(app: FastifyInstance, options: ApiOptions): void {
  app.post('/demo-group', { schema: routeSchemas.demoGroup }, async () => {
    await options.ensureDemoGroup()
    return { name: demoGroup.name }
  })
}

function addressesOf(gateways: readonly RankedGateway[]): string[] {
  return gateways.flatMap(({ addresses }) => addresses)
}
