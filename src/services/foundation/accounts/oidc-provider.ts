import { createHash, createHmac } from 'node:crypto'
import { errorBlaming, RingsetError } from '@ringset/base'
import { allowsEveryone, type ClusterConfig, everyone, readKeyFile } from '@ringset/control/config'
import { outboundFetch } from '@ringset/net/http'
import type { UserRole } from '@ringset/protocol/records'
import { createRemoteJWKSet, customFetch, jwtVerify } from 'jose'
import * as oidc from 'openid-client'
import { userClaims, type VerifiedUser } from '../sign-in/user-verifier.ts'
import {
  type Claims,
  hasVerifiedAddress,
  isFresh,
  isOverage,
  refreshRefusals,
  scopeParameters
} from './oidc-dialects.ts'

type Settings = ClusterConfig['entry']['oidc']
type Authenticated = <T>(client: oidc.Configuration, grant: () => Promise<T>) => Promise<T>

const clientRefusals = ['invalid_client', 'unauthorized_client']
/** UserInfo statuses that indicate a permanent rejection rather than an outage. */
const userInfoRefusals = [400, 401, 403, 404, 405]
/** Timeout for each request to the provider. */
const providerTimeoutMs = 5_000
/** How long the provider's discovery document is cached. */
const discoveryMs = 3_600_000
/** The maximum number of sign-ins waiting for the provider. */
const exchangesMax = 256
/** The console asks the provider to authenticate a user again after this time. */
const maxAgeSeconds = 300

export const callbackPath = '/oidc/callback'
/** The `state` prefix of a sign-in that returns to the console. */
export const consoleState = 'console.'

/** The user details confirmed by the provider. */
export interface ProviderUser extends VerifiedUser {
  /** The e-mail address, if the provider has verified it. */
  readonly address?: string | undefined
  /** The e-mail address, verified or not. */
  readonly statedAddress?: string | undefined
  /**
   * The membership according to the role claim. `unlisted` means that none of the claim's values is
   * in `entry.oidc.roles`. `missing` means that the claim has no value, possibly because the user
   * withheld its scope.
   */
  readonly membership: 'guest' | 'member' | 'unlisted' | 'missing'
  readonly role: UserRole
  readonly provider: { readonly issuer: string; readonly subject: string }
  readonly refreshToken?: string | undefined
}

/** The content of a logout token. It has a uid, a session, or both. */
interface Logout {
  readonly uid: string | undefined
  readonly session: string | undefined
  readonly issuedAtMs: number
}

const logoutEvent = 'http://schemas.openid.net/event/backchannel-logout'

/**
 * The authorization code flow with PKCE, without state in the entry point. A browser keeps a random
 * secret. State, nonce and code verifier are derived from it with a cluster secret, so only that
 * browser can finish the flow, and only through an entry point. Storing each flow would let
 * anonymous clients cause Raft writes.
 */
export class OidcProvider {
  readonly #settings: Settings
  readonly #clientSecret: string | undefined
  #discovery: { readonly client: Promise<oidc.Configuration>; readonly atMs: number } | undefined
  #exchanges = 0
  /** Whether the client secret is sent in the body rather than as a header. */
  #postsSecret: boolean | undefined
  readonly #keySets = new WeakMap<oidc.Configuration, ReturnType<typeof createRemoteJWKSet>>()

  /** Throws CONFIG_INVALID if the client secret cannot be read. */
  constructor(settings: Settings) {
    const { clientSecretFile } = settings
    this.#settings = settings
    this.#clientSecret = clientSecretFile && readKeyFile(clientSecretFile)
  }

  /** Fetches the provider's discovery document. Rejects with UNREACHABLE. */
  client(): Promise<oidc.Configuration> {
    if (this.#discovery === undefined || performance.now() - this.#discovery.atMs > discoveryMs) {
      const client = this.#discover().catch(cause => {
        this.#discovery = undefined
        throw unavailable(cause)
      })
      this.#discovery = { client, atMs: performance.now() }
    }
    return this.#discovery.client
  }

  /** The address at which the user signs in. Rejects with UNREACHABLE. */
  async start(key: Buffer, secret: string, redirectUri: string, statePrefix = ''): Promise<string> {
    const { state, nonce, verifier } = flowOf(key, secret)
    const client = await this.client()
    return oidc.buildAuthorizationUrl(client, {
      redirect_uri: redirectUri,
      ...scopeParameters(client.serverMetadata(), this.#settings.scopes),
      state: statePrefix + state,
      nonce,
      ...(statePrefix === consoleState && { max_age: `${maxAgeSeconds}` }),
      code_challenge: await oidc.calculatePKCECodeChallenge(verifier),
      code_challenge_method: 'S256'
    }).href
  }

  /**
   * Exchanges the code. Rejects with SIGN_IN_REFUSED, NOT_ADMITTED, UNREACHABLE and OVERLOADED.
   * @param callback the address to which the provider redirected the browser.
   */
  async finish(keys: readonly Buffer[], secret: string, callback: URL): Promise<ProviderUser> {
    const state = callback.searchParams.get('state') ?? ''
    const flow = keys
      .map(key => flowOf(key, secret))
      .find(one => [one.state, consoleState + one.state].includes(state))
    if (flow === undefined) throw refused(new Error('the sign-in was started in another browser'))
    const client = await this.client()
    if (this.#exchanges >= exchangesMax) {
      throw new RingsetError('OVERLOADED', 'too many users are signing in', { retryAfterMs: 1_000 })
    }
    this.#exchanges++
    const { claims, refreshToken } = await exchange(
      client,
      callback,
      { ...flow, state },
      this.#authenticated
    ).finally(() => this.#exchanges--)
    const isResumed = !isFresh(client.serverMetadata(), claims, maxAgeSeconds)
    // Anybody can remove `max_age` from the address (OpenID Connect Core 1.0, section 3.1.3.7).
    if (isResumed && state.startsWith(consoleState))
      throw refused(new Error('the claim "auth_time" is missing or too old'))
    const session = sessionOf(claims) ?? ''
    const user = { ...providerUser(this.#settings, claims), session, isResumed }
    return this.isOffline ? { ...user, refreshToken } : user
  }

  /**
   * Whether sign-ins are rechecked with a refresh token. That needs the `offline_access` scope,
   * because other refresh tokens expire within minutes at some providers.
   */
  get isOffline(): boolean {
    return this.#settings.scopes.split(' ').includes('offline_access')
  }

  /**
   * Undefined if the user is no longer admitted. Rejects if the provider gives no definite verdict.
   */
  async refresh(given: string): Promise<{ refreshToken: string; user?: ProviderUser } | undefined> {
    const client = await this.client()
    const grant = () => oidc.refreshTokenGrant(client, given)
    const tokens = await this.#authenticated(client, grant).catch(error => {
      if (!refreshRefusals.includes(error.error)) throw unavailable(error)
    })
    if (!tokens) return undefined
    const refreshToken = tokens.refresh_token ?? given
    // Always return the new refresh token, because a failure to read the claims must not revoke the
    // sign-in.
    if (tokens.id_token === undefined) return { refreshToken }
    try {
      const claims = await claimsOf(client, tokens, decidingClaims(this.#settings))
      return { refreshToken, user: providerUser(this.#settings, claims) }
    } catch (error) {
      return (error as RingsetError).code === 'NOT_ADMITTED' ? undefined : { refreshToken }
    }
  }

  /** Back-Channel Logout 1.0, section 2.6. Rejects with BAD_REQUEST and UNREACHABLE. */
  async verifyLogout(token: string): Promise<Logout> {
    const client = await this.client()
    const { issuer, jwks_uri } = client.serverMetadata()
    const keys =
      this.#keySets.get(client) ??
      createRemoteJWKSet(new URL(jwks_uri!), { [customFetch]: outboundFetch })
    this.#keySets.set(client, keys)
    const invalid = (cause?: unknown) =>
      new RingsetError('BAD_REQUEST', 'the logout token is not valid', {}, cause)
    const rules = {
      issuer,
      audience: this.#settings.clientId!,
      maxTokenAge: '1h',
      clockTolerance: 60
    }
    const { payload } = await jwtVerify(token, keys, rules).catch(cause => {
      throw invalid(cause)
    })
    const uid = payload.sub ? uidOf(this.#settings, issuer, payload.sub) : undefined
    const session = sessionOf(payload)
    const isLogout = logoutEvent in Object(payload.events) && !('nonce' in payload)
    if (!isLogout || (uid ?? session) === undefined) throw invalid()
    return { uid, session, issuedAtMs: payload.iat! * 1_000 }
  }

  /**
   * A provider lists its authentication methods, but not which method this client is registered
   * for. A refused request is therefore retried with the other method.
   */
  readonly #authenticated: Authenticated = async (client, grant) => {
    const methods = client.serverMetadata().token_endpoint_auth_methods_supported ?? []
    this.#postsSecret ??= methods.includes('client_secret_post')
    const hasPosted = this.#postsSecret
    return await grant().catch(error => {
      const isRefused = error.status === 401 || clientRefusals.includes(error.error)
      if (!isRefused || this.#clientSecret === undefined) throw error
      this.#postsSecret = !hasPosted
      return grant()
    })
  }

  async #discover(): Promise<oidc.Configuration> {
    const { issuer, clientId } = this.#settings
    const secret = this.#clientSecret
    const authenticate: oidc.ClientAuth = (server, ...request) => {
      const method = this.#postsSecret ? oidc.ClientSecretPost : oidc.ClientSecretBasic
      return (secret === undefined ? oidc.None() : method(secret))(server, ...request)
    }
    return await oidc.discovery(new URL(issuer!), clientId!, undefined, authenticate, {
      [oidc.customFetch]: outboundFetch,
      timeout: providerTimeoutMs / 1_000,
      // Configuration validation allows plain HTTP only on loopback.
      execute: issuer!.startsWith('http:') ? [oidc.allowInsecureRequests] : []
    })
  }
}

function flowOf(key: Buffer, secret: string) {
  const derive = (purpose: string): string =>
    createHmac('sha256', key).update(`ringset oidc ${purpose} ${secret}`).digest('base64url')
  return { state: derive('state'), nonce: derive('nonce'), verifier: derive('verifier') }
}

async function exchange(
  client: oidc.Configuration,
  callback: URL,
  { state, nonce, verifier }: ReturnType<typeof flowOf>,
  authenticated: Authenticated
): Promise<{ claims: Claims; refreshToken: string | undefined }> {
  const checks = { expectedState: state, expectedNonce: nonce, pkceCodeVerifier: verifier }
  const issuer = callback.searchParams.get('iss')
  const server = client.serverMetadata()
  const needsIssuer = server.authorization_response_iss_parameter_supported === true
  // Validate the callback first: anyone can send an invalid one, and it must not look like a
  // provider failure.
  const isWellFormed =
    [...callback.searchParams.keys()].every(
      name => callback.searchParams.getAll(name).length < 2
    ) && (issuer === null ? !needsIssuer : issuer === server.issuer)
  if (!isWellFormed || !callback.searchParams.get('code')) {
    const error = callback.searchParams.get('error')?.slice(0, 64) ?? 'an invalid response'
    throw refused(new Error(`the provider returned ${error}`))
  }
  const known = new URL(callback)
  known.search = `${new URLSearchParams(
    [...callback.searchParams].filter(([name]) => ['code', 'state', 'iss'].includes(name))
  )}`
  const grant = () => oidc.authorizationCodeGrant(client, known, checks)
  const tokens = await authenticated(client, grant).catch(error => {
    const code = error instanceof oidc.ResponseBodyError ? error.error : undefined
    const cause = code === undefined ? error : new Error(`it returned ${code}`)
    throw code === 'invalid_grant' ? refused(cause) : unavailable(cause)
  })
  return { claims: await claimsOf(client, tokens), refreshToken: tokens.refresh_token }
}

/**
 * The claims of the ID token and of the UserInfo endpoint.
 * @param needed the claims that the ID token must contain if the UserInfo endpoint refuses the
 * request.
 */
async function claimsOf(
  client: oidc.Configuration,
  tokens: oidc.TokenEndpointResponse & oidc.TokenEndpointResponseHelpers,
  needed: readonly string[] = []
): Promise<Claims> {
  const claims = tokens.claims()!
  if (client.serverMetadata().userinfo_endpoint === undefined) return claims
  const info = await oidc.fetchUserInfo(client, tokens.access_token, claims.sub).catch(error => {
    const isRefused = userInfoRefusals.includes(error.status ?? error.cause?.status)
    if (isRefused && needed.every(name => valuesOf(claims, name).length > 0)) return {}
    throw unavailable(error)
  })
  return { ...info, ...claims }
}

/** Throws NOT_ADMITTED. */
export function providerUser(settings: Settings, claims: Claims): ProviderUser {
  const { admission, roles } = settings
  const omitted = decidingClaims(settings).find(name => isOverage(claims, name))
  if (omitted !== undefined) {
    const remedy = 'use app roles, or send only the groups that are assigned to the application'
    throw notAdmitted(`the provider left out the claim "${omitted}", which is too long: ${remedy}`)
  }
  const provider = { issuer: claims.iss as string, subject: claims.sub as string }
  const has = (claim: string, wanted: readonly string[]): boolean =>
    valuesOf(claims, claim).some(value => wanted.includes(value))
  if (!allowsEveryone(admission.values) && !has(admission.claim, admission.values)) {
    const values = JSON.stringify(valuesOf(claims, admission.claim)).slice(0, 200)
    throw notAdmitted(`the claim "${admission.claim}" has ${values}`)
  }
  const viewer = has(roles.claim, roles.viewer) ? 'viewer' : 'none'
  const role = has(roles.claim, roles.administrator) ? 'administrator' : viewer
  const preferred = claims.preferred_username ?? claims.email
  const userName = typeof preferred === 'string' ? preferred.split('@')[0] : undefined
  const statedAddress = typeof claims.email === 'string' ? claims.email : undefined
  return {
    uid: uidOf(settings, provider.issuer, provider.subject),
    claims: userClaims({ ...claims, preferred_username: userName }),
    role,
    provider,
    address: valuesOf(claims, 'email').find(address => address === statedAddress),
    statedAddress,
    membership: membershipOf(settings, valuesOf(claims, roles.claim))
  }
}

function membershipOf({ roles }: Settings, values: readonly string[]): ProviderUser['membership'] {
  if (values.length === 0) return 'missing'
  if (values.some(value => roles.guest.includes(value))) return 'guest'
  const ofMembers = [...(roles.member ?? []), ...roles.viewer, ...roles.administrator]
  return values.some(value => value !== everyone && ofMembers.includes(value))
    ? 'member'
    : 'unlisted'
}

/** Whether an admitted user needs a listed claim value to become a member. */
export const restrictsMembers = ({ member }: Settings['roles']): boolean =>
  member !== undefined && !member.includes(everyone)

/** The claims required to admit a member. */
function decidingClaims({ admission, roles }: Settings): string[] {
  const needsRole = roles.guest.length > 0 || restrictsMembers(roles)
  return [
    ...(allowsEveryone(admission.values) ? [] : [admission.claim]),
    ...(needsRole ? [roles.claim] : [])
  ]
}

/**
 * Derives the uid from the subject, because names and e-mail addresses can change or be reassigned.
 */
function uidOf({ uidPrefix }: Settings, issuer: string, subject: string): string {
  return uidPrefix + shortHash([issuer, subject])
}

function sessionOf({ iss, sid }: Claims): string | undefined {
  return typeof sid === 'string' ? shortHash([iss, sid]) : undefined
}

function shortHash(values: readonly unknown[]): string {
  return createHash('sha256').update(JSON.stringify(values)).digest('hex').slice(0, 32)
}

/** `name` is a claim, or a path with dots such as `realm_access.roles`. */
function valuesOf(claims: Claims, name: string): string[] {
  // Ignore an unverified address, because many providers let users enter any address.
  if (name === 'email' && !hasVerifiedAddress(claims)) return []
  const nested = (): unknown =>
    name.split('.').reduce<unknown>((at, part) => (at as Claims | undefined)?.[part], claims)
  return [claims[name] ?? nested()]
    .flat()
    .flatMap(value => (['string', 'number', 'boolean'].includes(typeof value) ? `${value}` : []))
    .filter(value => value !== '')
}

/**
 * Creates a NOT_ADMITTED error.
 * @param reason the cause, which is logged but not shown to the user.
 */
export function notAdmitted(reason: string): RingsetError {
  return new RingsetError('NOT_ADMITTED', undefined, {}, new Error(reason))
}

function refused(cause: unknown): RingsetError {
  const text = 'the identity provider did not confirm the sign-in'
  return new RingsetError('SIGN_IN_REFUSED', text, {}, cause)
}

function unavailable(cause: unknown): RingsetError {
  const text = 'the identity provider did not respond as expected'
  return errorBlaming('sign-in-service', 'UNREACHABLE', text, cause)
}
