/**
 * At or above this value, a clientMsgId represents an idempotency key: it holds 52 bits of the
 * key's hash, and implies no ordering. Lower values come from device counters.
 */
export const firstKeyId = 2 ** 52
