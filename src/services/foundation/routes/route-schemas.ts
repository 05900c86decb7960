import { z } from 'zod'
import { httpCodes, publicReasons } from './http-errors.ts'

/** A random key that lets the original caller, and no one else, retry a single-use sign-in step. */
export const attemptKey = z
  .string()
  .min(22)
  .max(128)
  .optional()
  .describe('A random secret. Reuse it to retry the request if the response is lost.')

/** A field of each request that signs a user in. */
export const deviceKey = z
  .string()
  .min(16)
  .max(128)
  .optional()
  .describe(
    'A random secret that the device keeps. Failed attempts by others do not delay a known device.'
  )

const failure = z.object({
  code: z.enum(httpCodes).describe('Stable name of the error; see docs/reference/errors.md.'),
  message: z.string(),
  remedy: z.string(),
  ticket: z.string().optional().describe('With SECOND_FACTOR_REQUIRED: continues the sign-in.'),
  reason: z
    .enum(publicReasons)
    .optional()
    .describe(
      '`clock`, with SECOND_FACTOR_REFUSED: the code is not valid at this time. `isolated`, with SET_UNAVAILABLE: this server cannot reach the cluster, but another may. `isGuest`, `guestExpired`: why an invitation was refused.'
    ),
  retryAfterMs: z.int().optional().describe('The same request may succeed after this time.')
})

let failureSchema: Record<string, unknown> | undefined

/** The response schemas of a route. */
export function answers(
  success: z.ZodType | undefined,
  statuses: Readonly<Record<number, string>> = success ? { 200: 'Success.' } : {}
): Record<string, unknown> {
  const body = success ? jsonSchema(success) : { type: 'null' }
  const successes = Object.entries(statuses).map(([status, description]) => [
    status,
    { description, ...body }
  ])
  failureSchema ??= jsonSchema(failure)
  const refused = { description: 'The request failed.', ...failureSchema }
  return {
    ...Object.fromEntries(successes),
    '4xx': refused,
    '5xx': refused
  }
}

export function jsonSchema(schema: z.ZodType): Record<string, unknown> {
  const { $schema: _, ...plain } = z.toJSONSchema(schema, {
    target: 'draft-7',
    io: 'input',
    unrepresentable: 'any'
  })
  return plain
}
