/**
 * An idempotency key with this prefix is a *retry id*: a client has generated it for the attempts
 * of one call. It is remembered for `retryIdMs`, and does not count against the quota of keys.
 */
export const retryIdPrefix = 'ringset-retry-'
/**
 * How long a retry id is remembered. Clients stop retrying an unknown outcome after half of it.
 * @limit Server API: lifetime of a client's retry id (ms) → the client has stopped retrying
 */
export const retryIdMs = 600_000

export const isRetryId = (key: string): boolean => key.startsWith(retryIdPrefix)
