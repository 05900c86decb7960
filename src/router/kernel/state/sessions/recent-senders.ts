import { ByteReader, type ByteWriter } from '@ringset/base/encoding'

/*
 * A session's most recent senders, with their deduplication state. They are packed into one latin1
 * string in the row of the session, because most uses of the row do not need them decoded:
 *
 *   flags  (length  sender  length  state)*
 *
 * Flags and lengths take one byte each. The newest sender is first. The string is empty before the
 * first message, and in a copy of a session.
 */

/**
 * The size limit of the packed string, which is enough for four devices with long ids. The newest
 * sender is kept even if it needs more.
 */
const sendersBytesMax = 320
const allSendersHere = 0
const someInOwnRows = 1
/**
 * The next packed string is built here. This buffer also has room for a newest sender whose two
 * fields have 255 bytes each.
 */
const scratch = Buffer.alloc(1_024)
const reader = new ByteReader(scratch)

export interface SenderEntry {
  readonly sender: string
  /** The offset of the sender's state in the previous packed string: see `findSender`. */
  readonly stateAt: number
}

/** Whether a sender that is not in the packed string may have a row of its own. */
export function hasSenderRows(senders: string): boolean {
  return senders.charCodeAt(0) === someInOwnRows
}

/** Returns the offset of a sender's length-prefixed state, or 0 if the sender is not present. */
export function findSender(senders: string, sender: string): number {
  for (let at = 1; at < senders.length;) {
    const stateAt = fieldEnd(senders, at)
    if (isSenderAt(senders, at, sender)) return stateAt
    at = fieldEnd(senders, stateAt)
  }
  return 0
}

/** Returns a reader for the state at `stateAt`, valid until the next call into this module. */
export function stateReader(senders: string, stateAt: number): ByteReader {
  const end = copy(senders, stateAt + 1, fieldEnd(senders, stateAt), 0)
  return reader.over(scratch, 0, end)
}

/**
 * Returns the packed string with this sender as the newest.
 * @param state the sender's encoded state. If empty, the sender is removed, because it now has its
 *   own row.
 * @param evicted receives the oldest senders that no longer fit. The caller must store each of them
 *   in its own row.
 */
export function withSender(
  senders: string,
  sender: string,
  state: ByteWriter,
  evicted: SenderEntry[]
): string {
  let length = 1
  if (state.length > 0) {
    scratch[length] = sender.length
    length = copy(sender, 0, sender.length, length + 1)
    scratch[length++] = state.length
    for (let i = 0; i < state.length; i++) scratch[length++] = state.target[i]!
  }
  for (let at = 1; at < senders.length;) {
    const stateAt = fieldEnd(senders, at)
    const end = fieldEnd(senders, stateAt)
    if (!isSenderAt(senders, at, sender)) {
      const hasRoom = evicted.length === 0 && length - 1 + end - at <= sendersBytesMax
      if (hasRoom) length = copy(senders, at, end, length)
      else evicted.push({ sender: senders.slice(at + 1, stateAt), stateAt })
    }
    at = end
  }
  const hasRows = hasSenderRows(senders) || state.length === 0 || evicted.length > 0
  scratch[0] = hasRows ? someInOwnRows : allSendersHere
  return scratch.toString('latin1', 0, length)
}

/** Copies a substring to `scratch` and returns the end offset. */
function copy(text: string, start: number, end: number, to: number): number {
  for (let at = start; at < end; at++) scratch[to + at - start] = text.charCodeAt(at)
  return to + end - start
}

function fieldEnd(senders: string, at: number): number {
  return at + 1 + senders.charCodeAt(at)
}

function isSenderAt(senders: string, at: number, sender: string): boolean {
  return senders.charCodeAt(at) === sender.length && senders.startsWith(sender, at + 1)
}
