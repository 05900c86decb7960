import { z } from 'zod'
import { accounts, oidc } from './account-schema.ts'
import {
  count,
  file,
  id,
  label,
  line,
  listOf,
  milliseconds,
  networkText,
  settableList,
  text,
  webAddress,
  word
} from './fields.ts'
import { relayIds } from './relay-schema.ts'

const minuteMs = 60_000
const dayMs = 24 * 60 * minuteMs

const jwt = z.strictObject({
  jwksUrl: webAddress({
    about: 'Address of the public keys (JWKS) of your identity provider.',
    tradeOff: 'Keys can change without a restart. Needs `issuer` and `audience`.'
  }),
  publicKeyFile: file({
    about: 'PEM file with the public key used to verify JWTs.',
    tradeOff: 'Changing the key requires restarting the entry points.'
  }),
  secretFile: file({
    about:
      'File with the secret that JWTs are signed with (HS256, HS384, HS512): at least 32 bytes, without surrounding whitespace.',
    tradeOff: 'Anyone with read access to this file can sign in as any user. Prefer a public key.'
  }),
  issuer: line(1_000, {
    about: 'Required value of the claim `iss`.',
    tradeOff: 'Without it, JWTs from any issuer that uses this key are accepted.'
  }),
  audience: line(1_000, {
    about: 'Required value of the claim `aud`.',
    tradeOff: 'Without it, JWTs for other applications are accepted.'
  }),
  uidClaim: z.string().min(1).max(256).default('sub').meta({
    description: 'The claim that contains the uid.',
    unit: 'text',
    tradeOff: "The claim's value must be unique and never change for a user."
  })
})

const webhook = z.strictObject({
  url: webAddress({
    about: 'Address of your own service that verifies credentials. See docs/build/entry-point.md.',
    tradeOff: 'Sign-ins fail while the service is down. The URL must use https, except on loopback.'
  }),
  secretFile: file({
    about:
      'File with a secret that is sent to the service, which should refuse requests without it: at least 32 bytes, without surrounding whitespace.',
    tradeOff: 'Without such a check, anyone who reaches the service can test passwords there.'
  }),
  timeoutMs: milliseconds({
    range: { initial: 5_000, min: 100, max: 30_000 },
    plausible: ['500ms', '30s'],
    about: 'Timeout for requests to the sign-in service.',
    tradeOff: 'A longer timeout tolerates a slow service, but users wait longer for an error.'
  })
})

const network = z.strictObject({
  cidr: networkText.meta({
    description: 'A client network, such as 10.1.0.0/16. The most specific match wins.',
    unit: 'text',
    tradeOff: 'Clients outside all listed networks have no preferred zone.'
  }),
  zone: text('default', 64, {
    about: 'Clients in this network prefer gateways in this zone.',
    tradeOff: 'The gateways of a zone with many clients need more capacity.'
  }),
  relays: relayIds(
    'Id of a [relay](../operate/relays.md) for clients in this network, in order of preference.',
    'Clients try the first two relays, and then connect directly.'
  )
})

const country = z.strictObject({
  codes: listOf(
    z.string().regex(/^[A-Z]{2}$/, { error: 'must be two capital letters, such as DE' }),
    250,
    {
      about: 'A client country, as an ISO 3166-1 code. The first match wins.',
      tradeOff: 'A match in `networks` takes precedence.'
    }
  ),
  zone: text('default', 64, {
    about: 'Clients in the listed countries prefer gateways in this zone.',
    tradeOff: 'Other clients prefer the zone of their set.'
  }),
  relays: relayIds(
    'Id of a [relay](../operate/relays.md) for clients in the listed countries, in order of ' +
      'preference.',
    'Clients try the first two relays, and then connect directly.'
  )
})

const version = (about: string) =>
  z
    .string()
    .max(32)
    .regex(/^\d+(\.\d+)*$/, { error: 'must be a dotted version number, such as 1.12.0' })
    .optional()
    .meta({
      description: about,
      unit: 'text',
      optional: true,
      tradeOff:
        'Versions are compared numerically. A client that reports no version is treated as the ' +
        'oldest.'
    })

const rule = z.strictObject({
  id: id({
    about: 'Name of the rule, which `ringset route gateways` shows.',
    tradeOff: 'The first rule whose conditions all match is used.'
  }),
  tenant: label(63, {
    about: 'Condition: the user belongs to this tenant.',
    tradeOff: 'None; `ringset tenant list` must list the tenant.'
  }),
  sdkFrom: version('Condition: the SDK is this version or newer.'),
  sdkBelow: version('Condition: the SDK is older than this version.'),
  environment: label(32, {
    about: 'Condition: the client sends this environment label, such as `beta`.',
    tradeOff: 'A client can send any label.'
  }),
  pool: text('default', 64, {
    about: 'Matching users prefer the gateways of this pool.',
    tradeOff: 'None; a gateway must have this `pool`.'
  }),
  relays: relayIds(
    'Id of a [relay](../operate/relays.md) for matching users, in order of preference.',
    "If empty, relays are chosen by the client's network."
  )
})

/** Settings of all entry points. */
export const entry = z.strictObject({
  signIn: word(['none', 'demo', 'accounts', 'oidc', 'jwt', 'webhook'], 'none', {
    about:
      'How users authenticate. `demo`: every name is accepted without a password. `accounts`: with the password of a built-in account. `oidc`: at your OpenID Connect provider. `jwt`: with a JWT from your identity provider. `webhook`: your own service decides. `none`: only your own service issues connect tokens.',
    tradeOff: '`demo` is allowed only if the entry points listen on loopback.'
  }),
  publicUrl: webAddress({
    about:
      'Address at which users reach the entry points, such as that of a proxy. `ringset status` shows it.',
    tradeOff: 'Without it, the addresses that the entry points listen on are shown.',
    isSettable: true
  }),
  accounts: accounts.prefault({}),
  oidc: oidc.prefault({}),
  jwt: jwt.prefault({}),
  webhook: webhook.prefault({}),
  administrators: listOf(z.string().min(1).max(256), 256, {
    about: 'Uid of a user who may see and change the cluster in the console.',
    tradeOff: 'Applies in addition to the roles granted by the sign-in method.',
    isSettable: true
  }),
  viewers: listOf(z.string().min(1).max(256), 256, {
    about: 'Uid of a user who may see the cluster in the console, but not change it.',
    tradeOff: 'Applies in addition to the roles granted by the sign-in method.',
    isSettable: true
  }),
  tokenMs: milliseconds({
    range: { initial: 60 * minuteMs, min: minuteMs, max: 7 * dayMs },
    plausible: ['1m', '7d'],
    about: 'Lifetime of the connect tokens that entry points issue.',
    tradeOff:
      'A shorter lifetime limits the use of a stolen token, but clients renew it more often.',
    isSettable: true
  }),
  signInMaxMs: milliseconds({
    range: { initial: 90 * dayMs, min: minuteMs, max: 365 * dayMs },
    plausible: ['4h', '1y'],
    about: 'A sign-in expires after this time, even if it is in use.',
    tradeOff:
      'A shorter lifetime limits the use of a stolen device, but users must sign in more often.'
  }),
  hstsMs: milliseconds({
    range: { initial: 365 * dayMs, min: 0, max: 730 * dayMs },
    plausible: ['1d', '2y'],
    about:
      'If `publicUrl` uses HTTPS, browsers refuse plain HTTP to its host for this time (HSTS). 0 sends no header.',
    tradeOff: 'HSTS applies to all ports of the host, and users cannot bypass certificate warnings.'
  }),
  renewalMs: milliseconds({
    range: { initial: 7 * dayMs, min: minuteMs, max: 365 * dayMs },
    plausible: ['30m', '1y'],
    about:
      "How long after sign-in a client can renew its connect token without presenting credentials. The period ends early if the user's JWT expires. For built-in accounts, it restarts with each use.",
    tradeOff:
      'With a longer period, users sign in less often. A user removed from your service can still connect for this long, unless you ban the uid.',
    isSettable: true
  }),
  requestsPerMinutePerAddress: count({
    range: { initial: 600, min: 1, max: 1_000_000 },
    about:
      'Rate limit for unauthenticated requests per client address. Excess requests fail with RATE_LIMITED. An IPv6 /64 network counts as one address.',
    tradeOff: 'Many users can share one address, and all of them renew their tokens.',
    isSettable: true
  }),
  requestsPerMinutePerUser: count({
    range: { initial: 1_200, min: 1, max: 1_000_000 },
    about:
      'Rate limit for requests per signed-in user at each entry point. Excess requests fail with RATE_LIMITED.',
    tradeOff: "The limit is shared by all of the user's devices.",
    isSettable: true
  }),
  failuresPerMinutePerAddress: count({
    range: { initial: 20, min: 1, max: 1_000_000 },
    about: 'Rate limit for failed sign-ins per client address.',
    tradeOff: 'A lower limit slows password guessing, but also delays users who share the address.',
    isSettable: true
  }),
  failuresPerMinutePerUser: count({
    range: { initial: 10, min: 1, max: 1_000_000 },
    about:
      'Rate limit for failed sign-ins per user name. Each known device or network has its own limit, and all other sources share one.',
    tradeOff:
      'A lower limit slows distributed password guessing, but a user under attack waits longer to sign in on a new device.',
    isSettable: true
  }),
  networks: settableList(network, 256, {
    about: 'The zone and the relays that clients prefer, by their network.',
    example: '[{cidr: 10.1.0.0/16, zone: eu-1}]'
  }),
  countryDatabaseFile: file({
    about:
      'A country database in MaxMind format, for `countries`: see [sites](../operate/sites.md#gateways-by-country).',
    tradeOff:
      'Each entry point keeps the database in memory. A changed file is reloaded within a minute.'
  }),
  countries: settableList(country, 256, {
    about: 'The zone and the relays that clients prefer, by their country.',
    example: '[{codes: [DE, FR], zone: eu-1}]'
  }),
  rules: settableList(rule, 256, {
    about: 'Rules that send users to a pool of gateways, by tenant, SDK version or environment.',
    example: '[{id: beta, environment: beta, pool: canary}]'
  }),
  trustedProxies: listOf(networkText, 100, {
    about:
      'Address or network of a reverse proxy. The address of the client is then taken from `X-Forwarded-For`.',
    tradeOff: 'Without it, all clients behind the proxy count as one address.'
  })
})
