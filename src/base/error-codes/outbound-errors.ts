import { causedBy, entry, refusal } from './error-code-entry.ts'

/** Errors from requests to user-supplied URLs. */
export const outboundErrors = {
  ADDRESS_FORBIDDEN: refusal(
    570,
    'A user-supplied URL is not a public HTTPS address.',
    'Use a public address. An operator can allow a private network in `outbound.allowedNetworks`.'
  ),
  HTTP_FAILED: causedBy(
    'caller',
    entry(
      571,
      'unknown',
      false,
      'An external system was unreachable, timed out, or sent an oversized response.',
      'Check that the node can resolve hostnames and open connections to that system.'
    )
  )
} as const
