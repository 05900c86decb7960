import { isSession } from '@ringset/protocol'

/**
 * Whether all session ids in the payload of a received packet are well-formed. The decoder checks
 * only their length, and the client parses them later, where no caller could catch an error.
 */
export function hasValidSessions(value: unknown): boolean {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return true
  if (Array.isArray(value)) return value.every(hasValidSessions)
  const fields = value as Record<string, unknown>
  if (typeof fields.session === 'string' && !isSession(fields.session)) return false
  // Skip the messages, which make up most of the data and contain no session id.
  for (const name in fields)
    if (name !== 'messages' && !hasValidSessions(fields[name])) return false
  return true
}
