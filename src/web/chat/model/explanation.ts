import { type ConnectionStatus, type ErrorCode, RingsetError } from '@ringset/sdk/client'
import { t } from '../language/language.ts'

const unanswered = /^(TIMEOUT|NO_ENTRY_POINT|UNREACHABLE|NOT_CONNECTED)$/

const badInput = /^(BAD_REQUEST|BAD_PACKET|INVALID_ARGUMENT|USAGE)$/
/** Codes that mean the same to a user as one that has a text. */
const synonyms: Partial<Record<ErrorCode, ErrorCode>> = {
  BAD_TOKEN: 'SIGNED_OUT',
  TOKEN_EXPIRED: 'SIGNED_OUT',
  TOKEN_REVOKED: 'SIGNED_OUT',
  BANNED_BY_OPERATOR: 'BANNED',
  FRAME_TOO_LARGE: 'BODY_TOO_LARGE',
  SET_INTERRUPTED: 'TIMEOUT',
  SET_OVERLOADED: 'OVERLOADED',
  STORE_OF_OTHER_SERVER: 'WRONG_CLUSTER'
}

/** An error raised by the page itself. Its message is in the user's language. */
export class PageError extends Error {}

/** Explains why the connection closed permanently. */
export function endOf({ error, replacedBy }: ConnectionStatus): string {
  return replacedBy ? t.connection.replacedBy[replacedBy.class] : explanation(error)
}

/**
 * Says in the user's language what went wrong, and what to do next. An error without a text of its
 * own gets a general one, followed by details for an administrator.
 */
export function explanation(error: unknown): string {
  if (error instanceof PageError) return error.message
  const { causes } = t
  if (!(error instanceof RingsetError))
    return causes.pageFault(error instanceof Error ? error.message : `${error}`)
  const known = causeOf(error)
  if (known) return known
  if (badInput.test(error.code)) return causes.badInput(error.message)
  return (error.outcome === 'unknown' ? causes.inDoubt : causes.notDone)(error.code)
}

/** Whether an error comes from a network or server failure, rather than from the request itself. */
export function isOutage(error: unknown): boolean {
  const { code } = error as RingsetError
  return unanswered.test(code) || code === 'SET_UNAVAILABLE' || code === 'OVERLOADED'
}

function causeOf({ code, facts, message, cause }: RingsetError): string | undefined {
  const texts: Partial<Record<ErrorCode, string>> = t.errors
  // CANCELLED wraps the refusal if an earlier attempt at the message has an unknown outcome.
  const refused = code === 'CANCELLED' && texts[facts.reason as ErrorCode]
  if (refused) return refused
  if (code === 'BANNED' && /guest/.test(message)) return t.causes.guestExpired
  if (code === 'BAD_PROFILE' && /mentions everyone/.test(message)) return t.causes.reservedHandle
  // A hook's reason is written for the user.
  if (code === 'MESSAGE_REFUSED' && message !== new RingsetError(code).message)
    return t.causes.refusedText(message)
  if (!unanswered.test(code)) return texts[synonyms[code] ?? code]
  if (globalThis.navigator?.onLine === false) return t.causes.offline
  // An HTTP status means that some server responded.
  if (!facts.status) return texts[code] ?? texts.UNREACHABLE
  const source = cause instanceof RingsetError ? cause.code : code
  if (source === 'NO_ENTRY_POINT') return t.causes.proxy(`${facts.status}`)
  return /provider|verifies/.test(message) ? t.causes.provider : texts.SET_UNAVAILABLE
}
