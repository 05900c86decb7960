import { type ConnectionStatus, type ErrorCode, RingsetError } from 'ringset/client'
import { t } from '../language/language.ts'

/** For the user these are all the same. */
const unreachable = new Set(['TIMEOUT', 'NO_ENTRY_POINT', 'NO_GATEWAY'])

/** An error of the page itself. Its message is in the user's language. */
export class PageError extends Error {}

/** Why the connection has ended permanently. */
export function endOf({ error, replacedBy }: ConnectionStatus): string {
  return replacedBy ? t.connection.replacedBy[replacedBy.class] : explanation(error)
}

/** A sentence for people, who do not know the names and terms of the server. */
export function explanation(error: unknown): string {
  if (error instanceof PageError) return error.message
  const texts: Partial<Record<ErrorCode, string>> = t.errors
  const code = error instanceof RingsetError ? error.code : undefined
  const known = code && texts[unreachable.has(code) ? 'UNREACHABLE' : code]
  return known ?? t.otherError(error instanceof Error ? error.message : `${error}`)
}
