import { type ClientScheme, clientSchemes } from '@ringset/base'
import { z } from 'zod'
import { deviceKey } from '../foundation/routes/route-schemas.ts'

const schemeWord = clientSchemes.join('|')

/** The client metadata sent with each request. */
export const client = z.object({
  schemes: z
    .string()
    .regex(new RegExp(`^(${schemeWord})(,(${schemeWord})){0,5}$`))
    .default('ws,wss')
    .describe('Schemes of the gateway addresses that the client can use, separated by commas.'),
  sdkVersion: z.string().max(32).default('').describe('Version of the SDK.'),
  environment: z
    .string()
    .max(32)
    .default('')
    .describe('Label that a gateway selection rule can refer to, such as `beta`.'),
  room: z
    .string()
    .max(64)
    .optional()
    .describe(
      'A room that the client will listen to. Its listeners are concentrated on a few gateways.'
    )
})

export const login = z.object({
  user: z.string().max(256).optional().describe('Name of the user.'),
  password: z.string().max(1_024).optional(),
  deviceKey,
  deviceName: z
    .string()
    .max(64)
    .regex(/^[^\p{Cc}\p{Cf}]*$/u)
    .optional()
    .describe("Name in the user's list of devices. By default it comes from the user agent."),
  credential: z
    .string()
    .max(8_192)
    .optional()
    .describe("A JWT, or any other credential that the operator's service accepts."),
  ...client.shape
})

export const renewal = z.object({
  renewal: z.string().max(1_024).describe('The `renewal` value from the latest response.'),
  rotates: z
    .boolean()
    .optional()
    .describe(
      'Whether the client stores the `renewal` from each response. If so, reusing an older one ' +
        'revokes the sign-in.'
    ),
  ...client.shape
})

export const choice = z.object({
  gateways: z
    .array(z.string())
    .describe("Addresses of the gateways in the user's set. Try them in this order."),
  fallbacks: z
    .array(z.string())
    .describe(
      'Addresses of standby gateways, and of gateways of other sets, which redirect the client.'
    ),
  relays: z
    .array(z.string())
    .describe('Addresses of relays near the client, best first. A client may ignore them.'),
  isDrained: z
    .boolean()
    .optional()
    .describe('True if this entry point is in a drained zone. Use another one, if you know one.')
})

export const signedIn = z.object({
  uid: z.string().describe('The uid of the user.'),
  token: z.string().describe('Connect token for the gateways.'),
  expiresInMs: z.int().describe('Remaining lifetime of `token`.'),
  renewal: z.string().describe('Secret used to obtain new tokens from `POST /v1/token`.'),
  renewableForMs: z.int().describe('Remaining lifetime of `renewal`.'),
  ...choice.shape
})

export const signInMethod = z.object({
  cluster: z.string().describe('Name of the cluster.'),
  method: z
    .enum(['none', 'demo', 'password', 'token', 'oidc'])
    .describe(
      'Fields that `POST /v1/login` requires. `demo`: `user`. `password`: `user` and `password`. `token`: `credential`. `oidc`: use `POST /v1/oidc/start` instead. `none`: sign-in is disabled.'
    ),
  uidClaim: z
    .string()
    .optional()
    .describe('Only for `token`: the claim of the JWT that contains the uid.'),
  provider: z.string().optional().describe('Only for `oidc`: the name of the identity provider.'),
  passwordMinLength: z
    .int()
    .optional()
    .describe('Only for built-in accounts: the minimum length of a new password.')
})

export type ClientFacts = z.output<typeof client>

/** Parses the schemes of a validated request. */
export function schemesOf({ schemes: text }: ClientFacts): ClientScheme[] {
  return text.split(',') as ClientScheme[]
}
