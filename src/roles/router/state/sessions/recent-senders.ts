/*
 * The senders that wrote last to a session, with their deduplication state. They are one latin1
 * text in the row of the session, because most uses of the row do not need them decoded:
 *
 *   flags  (length  sender  length  state)*
 *
 * Flags and lengths have one byte. The newest sender is first. The text is empty before the first
 * message, and in a copy of a session.
 */

/** Room for four devices with long ids. The newest sender is kept even if it needs more. */
const sendersBytesMax = 320
const allSendersHere = '\0'
const someInOwnRows = '\x01'

export interface SenderEntry {
  readonly sender: string
  readonly state: string
}

/** Whether a sender that is not in the text may have a row of its own. */
export function hasSenderRows(senders: string): boolean {
  return senders[0] === someInOwnRows
}

/** The encoded state of a sender. */
export function findSender(senders: string, sender: string): string | undefined {
  for (let at = 1; at < senders.length; ) {
    const stateAt = fieldEnd(senders, at)
    const end = fieldEnd(senders, stateAt)
    if (isSenderAt(senders, at, sender)) return senders.slice(stateAt + 1, end)
    at = end
  }
  return undefined
}

/**
 * The text with a sender as the newest one.
 * @param state undefined: the sender has a row of its own now, and leaves the text.
 * @param evict gets the oldest senders if there is no room for them. It must give them a row.
 */
export function withSender(
  senders: string,
  sender: string,
  state: string | undefined,
  evict: (entry: SenderEntry) => void
): string {
  let hasRows = hasSenderRows(senders) || state === undefined
  const newest = state === undefined ? '' : field(sender) + field(state)
  let others = ''
  let sizeBytes = newest.length
  for (let at = 1; at < senders.length; ) {
    const stateAt = fieldEnd(senders, at)
    const end = fieldEnd(senders, stateAt)
    if (!isSenderAt(senders, at, sender)) {
      sizeBytes += end - at
      if (sizeBytes <= sendersBytesMax) others += senders.slice(at, end)
      else {
        evict({ sender: senders.slice(at + 1, stateAt), state: senders.slice(stateAt + 1, end) })
        hasRows = true
      }
    }
    at = end
  }
  // Unlike `+`, this makes a flat string, which does not keep the earlier text in memory.
  return [hasRows ? someInOwnRows : allSendersHere, newest, others].join('')
}

function field(text: string): string {
  return String.fromCharCode(text.length) + text
}

function fieldEnd(senders: string, at: number): number {
  return at + 1 + senders.charCodeAt(at)
}

function isSenderAt(senders: string, at: number, sender: string): boolean {
  return senders.charCodeAt(at) === sender.length && senders.startsWith(sender, at + 1)
}
