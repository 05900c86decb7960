import { type ConnectionStatus, type ErrorCode, RingsetError } from '@ringset/sdk/client'
import { t } from '../language/language.ts'

const unanswered = /^(TIMEOUT|NO_ENTRY_POINT|UNREACHABLE|NOT_CONNECTED)$/

/** An error raised by the page itself. Its message is in the user's language. */
export class PageError extends Error {}

/** Explains why the connection closed permanently. */
export function endOf({ error, replacedBy }: ConnectionStatus): string {
  return replacedBy ? t.connection.replacedBy[replacedBy.class] : explanation(error)
}

/** A user-facing explanation that avoids server terminology. */
export function explanation(error: unknown): string {
  if (error instanceof PageError) return error.message
  const known = error instanceof RingsetError ? causeOf(error) : undefined
  return known ?? t.otherError(error instanceof Error ? error.message : `${error}`)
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
  if (!unanswered.test(code)) return texts[code]
  if (globalThis.navigator?.onLine === false) return t.causes.offline
  // An HTTP status means that some server responded.
  if (!facts.status) return texts[code] ?? texts.UNREACHABLE
  const source = cause instanceof RingsetError ? cause.code : code
  if (source === 'NO_ENTRY_POINT') return t.causes.proxy(`${facts.status}`)
  return /provider|verifies/.test(message) ? t.causes.provider : texts.SET_UNAVAILABLE
}
