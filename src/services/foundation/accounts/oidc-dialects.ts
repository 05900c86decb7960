/* Where the large identity providers depart from OpenID Connect Core. */

import type { ServerMetadata } from 'openid-client'

export type Claims = Readonly<Record<string, unknown>>

/**
 * The parameters that request these scopes. With `offline_access`, they also ask for a refresh
 * token, for which the standard requires `prompt=consent` (section 11).
 */
export function scopeParameters(server: ServerMetadata, scope: string): Record<string, string> {
  const scopes = scope.split(' ')
  if (!scopes.includes('offline_access')) return { scope }
  // Google refuses the scope, and without the prompt it issues a token only at the first sign-in.
  if (server.issuer === 'https://accounts.google.com') {
    const others = scopes.filter(one => one !== 'offline_access').join(' ')
    return { scope: others, access_type: 'offline', prompt: 'consent' }
  }
  // These need no prompt. At Entra it blocks every user who may not consent, even after an
  // administrator has. Each of them can run under any host name.
  const isEntra = 'cloud_instance_name' in server
  const isKeycloakOrOkta =
    /\/protocol\/openid-connect\/auth$|\/oauth2\/([\w-]+\/)?v1\/authorize$/.test(
      server.authorization_endpoint ?? ''
    )
  return isEntra || isKeycloakOrOkta ? { scope } : { scope, prompt: 'consent' }
}

/**
 * Whether the user has authenticated within `maxAgeSeconds`. Some providers, such as Google,
 * neither report that time nor ask again, so their sign-ins always count as fresh.
 */
export function isFresh(server: ServerMetadata, claims: Claims, maxAgeSeconds: number): boolean {
  const { auth_time: provedAt, iat } = claims
  // Both times are from the provider's clock.
  if (typeof provedAt === 'number') return Number(iat) - provedAt <= maxAgeSeconds + 60
  return !server.claims_supported?.includes('auth_time')
}

/** Entra has no `email_verified`. Its optional claim `xms_edov` vouches for the domain. */
export const hasVerifiedAddress = ({ email_verified, xms_edov }: Claims): boolean =>
  ['true', '1'].includes(`${email_verified ?? xms_edov}`)

/** Whether the provider has left out a claim for its size, as Entra does above 200 groups. */
export const isOverage = (claims: Claims, name: string): boolean =>
  name in Object(claims._claim_names) || (name === 'groups' && claims.hasgroups !== undefined)

/**
 * The errors of a refresh that end a sign-in: the standard one, Entra's for conditional access and
 * withdrawn consent, Okta's for an unassigned user, and Google's for a blocked application.
 */
export const refreshRefusals: readonly string[] = [
  'invalid_grant',
  'interaction_required',
  'consent_required',
  'access_denied',
  'admin_policy_enforced'
]
