/**
 * From this value on a clientMsgId represents an idempotency key: 52 bits of its hash, in no order.
 * Devices count the lower ones.
 */
export const firstKeyId = 2 ** 52
