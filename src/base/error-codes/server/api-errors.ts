import { causedBy, type ErrorCodeEntry, entry, refusal } from '../error-code-entry.ts'

/** Server API and API key errors. */
export const apiErrors = {
  API_KEY_INVALID: refusal(
    455,
    'The API key is missing, unknown or revoked.',
    'Send `Authorization: Bearer KEY`, with a key from `ringset app key create`.'
  ),
  API_KEY_EXPIRED: refusal(
    456,
    'The API key has expired.',
    'Create a new one with `ringset app key create`.'
  ),
  API_KEY_SUSPENDED: refusal(
    469,
    'The API key is suspended, because its creator has left or is no longer an administrator.',
    'Replace the key, or take it over with `ringset user take-over`.'
  ),
  SCOPE_MISSING: refusal(
    457,
    'The API key lacks the scope required by this method.',
    'Use a key with that scope. `ringset app key list` shows the scopes of all keys.'
  ),
  TENANT_NOT_ISOLATED: refusal(
    534,
    'A tenant API key can issue tokens and links only when tenant isolation is enabled.',
    'Run `ringset config set cluster.isolateTenants true`, or use a key without a tenant.'
  ),
  METHOD_UNKNOWN: refusal(
    459,
    'The server API has no such method.',
    '`/openapi.json` describes all methods.'
  ),
  IDEMPOTENCY_KEY_REUSED: refusal(
    461,
    'The Idempotency-Key was already used for a different request.',
    'Use a new key for each change, and keep the request identical when retrying.'
  ),
  IDEMPOTENCY_KEY_IN_USE: causedBy(
    'caller',
    entry(
      462,
      'unknown',
      true,
      'A call with this Idempotency-Key is still in progress.',
      'Retry shortly to get the result.'
    )
  ),
  CALL_INTERRUPTED: entry(
    470,
    'unknown',
    false,
    'An earlier call with this Idempotency-Key may have taken effect, but its response is not stored.',
    'Check whether the change was made. If not, repeat the call with a new key.'
  ),
  SYNC_INTERRUPTED: causedBy(
    'caller',
    entry(
      598,
      'not-done',
      true,
      'The wait was interrupted by another call from this device, by the device limit, or by an operator.',
      'Retry the call. If it happens often, give each program its own device name.'
    )
  ),
  TOO_MANY_MQTT_SESSIONS: refusal(
    597,
    'The user has too many persistent MQTT sessions.',
    'Give each device a fixed client identifier. To delete a session, connect with its identifier and a clean session.'
  ),
  GROUP_CHANGED: refusal(
    918,
    'The group no longer has the version in `ifVersion`.',
    'Read the group again, and decide whether the change still applies.'
  ),
  API_KEY_EXISTS: refusal(
    463,
    'An API key with this name already exists.',
    'Choose another name, or revoke that key first.'
  ),
  TOO_MANY_API_KEYS: refusal(
    465,
    'The cluster has reached its limit of 256 API keys.',
    'Revoke expired and unused keys with `ringset app key revoke`.'
  )
} as const satisfies Record<string, ErrorCodeEntry>
