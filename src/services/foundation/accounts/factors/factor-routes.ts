import { factor } from '@ringset/protocol/records'
import { z } from 'zod'
import type { ServiceRoutes } from '../../routes/service-routes.ts'
import { plainCode } from './codes.ts'
import type { Factors, Step } from './factors.ts'

export const withTicket = z.object({
  ticket: z
    .string()
    .max(256)
    .describe('From SECOND_FACTOR_REQUIRED, or from `POST /v1/second-factor/begin`.')
})

const withProof = z.union([
  withTicket.extend({ code: z.string().max(64).transform(plainCode) }),
  withTicket.extend({
    passkey: z.looseObject({ id: z.string() }).describe('A `PublicKeyCredential` as JSON.')
  })
])

const state = z.object({
  uid: z.string(),
  factors: z.array(factor),
  needsProof: z.boolean().describe('Whether `prove` must come before all other calls.'),
  isRequired: z.boolean().describe('Whether the account must have a factor.'),
  recoveryCodesLeft: z.int(),
  recoveryCodes: z.array(z.string()).describe('Only the codes created by this call.'),
  totp: z.object({ secret: z.string(), uri: z.string() }).describe('For a new authenticator app.'),
  passkeyOrigins: z
    .array(z.string())
    .describe('A passkey works only on the site where it was registered.'),
  passkeyCreation: z.looseObject({}).optional().describe('Present if the page supports passkeys.'),
  passkeyRequest: z
    .looseObject({})
    .optional()
    .describe('Present if the user has a passkey for the page.')
})

/** The routes that take a ticket. Each responds with the resulting state. */
export function addFactorRoutes(routes: ServiceRoutes, factors: Factors): void {
  const add = <Body extends { ticket: string }>(
    name: string,
    summary: string,
    schema: z.ZodType<Body>,
    act: (step: Step, body: Body) => Promise<string[]>
  ): void =>
    routes.add(
      {
        method: 'POST',
        path: `/second-factor/${name}`,
        access: 'public',
        summary,
        body: schema,
        answer: state
      },
      async ({ body, request }) => {
        const recoveryCodes = await act(await factors.open(body.ticket, request), body)
        return { ...(await factors.state(await factors.open(body.ticket, request))), recoveryCodes }
      }
    )
  const noCodes = async () => []
  add('state', 'The second factors of the account', withTicket, noCodes)
  add(
    'prove',
    'Present a passkey, an authenticator code, or a recovery code',
    withProof,
    (step, body) => factors.prove(step, body).then(noCodes)
  )
  add('add', 'Add a passkey or an authenticator app', withProof, (step, body) =>
    factors.add(step, body)
  )
  const withId = withTicket.extend({ id: z.string().regex(/^[\w-]{1,22}$/) })
  add('remove', 'Remove a second factor', withId, (step, { id }) =>
    factors.remove(step, id).then(noCodes)
  )
  add('recovery-codes', 'Replace the recovery codes', withTicket, step =>
    factors.replaceRecoveryCodes(step)
  )
}
