/*
 * The work that a request causes is counted by the layers that do it, and is charged to its user's
 * budget (ADR 310). Work is measured in bytes: one unit is the cost of passing one byte of a
 * message to a reader.
 */

/** The cost of each kind of work, expressed in bytes. */
export const prices = {
  /** One round trip to a set. */
  request: 512,
  /** Encoding or decoding one number, string, list or struct, excluding its bytes. */
  value: 32,
  /** A value in a non-packet request, which must also be validated and converted. */
  requestValue: 176,
  /** A row that is read from the store, and each of its bytes. */
  storedRow: 96,
  storedByte: 1 / 32,
  /** A row that is found in the cache. */
  cachedRow: 4,
  /** A row that a command writes. */
  writtenRow: 128,
  /**
   * The cost per byte of an in-memory row: `convertedByte` if the whole row is processed, and
   * `cachedByte` if it is only accessed.
   */
  convertedByte: 1 / 8,
  cachedByte: 1 / 64,
  /** A step of a long read, in addition to its rows. */
  step: 8,
  /** An archive query, excluding its result. */
  archiveQuery: 32 * 1024,
  /** A value in a message's content, which the readers' ports convert later. */
  contentValue: 128,
  /** A user named in a group change. The sets of all members process the change later. */
  namedMember: 5 * 1024,
  /** A character in a group's title or description, which searches split into words. */
  searchedCharacter: 64,
  /** The copy of a message for an additional device of its sender. */
  ownDevice: 1024,
  /** A cursor in a resumed stored session. The device rebuilds its state from these cursors. */
  resumedCursor: 128,
  /** An event that is written to a stream, with its position. */
  streamedEvent: 4 * 1024
} as const

/** What a series of requests changed: only service records, or other data too. */
export type Effect = 'records' | 'data'

/** Accumulates the cost of work. */
export interface WorkMeter {
  bytes: number
  /** Undefined while no request has changed anything. */
  effect?: Effect | undefined
}

/**
 * Returns the cost of decoding or encoding a value, such as a packet's payload. The value must not
 * contain cycles.
 * @param price the price of each nested value.
 */
export function workOfValue(value: unknown, price: number = prices.value): number {
  if (value === undefined) return 0
  if (typeof value === 'string' || value instanceof Uint8Array) return price + value.length
  let bytes = price
  if (Array.isArray(value)) for (const item of value) bytes += workOfValue(item, price)
  else if (typeof value === 'object') {
    for (const name in value) bytes += workOfValue((value as Record<string, unknown>)[name], price)
  }
  return bytes
}
