import { entry, refusal } from './error-code-entry.ts'

/** Errors from requests to user-supplied URLs. */
export const outboundErrors = {
  ADDRESS_FORBIDDEN: refusal(
    570,
    'An address that a user has supplied is not a public HTTPS address.',
    'Use a public address. An operator can allow a private network in `outbound.allowedNetworks`.'
  ),
  HTTP_FAILED: entry(
    571,
    'unknown',
    false,
    'Another system could not be reached, or its answer was too late or too large.',
    'Check that the node can resolve names and open connections to that system.'
  )
} as const
