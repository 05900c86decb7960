/**
 * At or above this value, a clientMsgId represents an idempotency key: 52 bits of its hash, in no
 * order. Lower values come from device counters.
 */
export const firstKeyId = 2 ** 52
