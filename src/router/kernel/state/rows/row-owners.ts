import { parseSession, peerOf, unescapeUid } from '@ringset/protocol'

/** Extracts from a row id the uid or other name that determines the row's slot. */
export interface RowOwner {
  nameOf(id: string): string
  /**
   * Returns a key that sorts after the same name's remaining ids, so that a scan can skip them.
   * Only defined for kinds that have many rows per name.
   */
  endOf?(id: string): string
}

/** Matches the session at the start of a row id. A base's group rows have the prefix `base/`. */
const leadingSession = /^(base\/)?(group\/[^/]+|p2p\/[^/]+\/[^/]+)/

function splitAtSession(id: string): { session: string; rest: string } {
  const [whole, , session] = leadingSession.exec(id)!
  return { session: session!, rest: id.slice(whole.length + 1) }
}

/** Returns the name whose slot stores a user's restriction: the other member, or the group. */
export function restrictionOwner(session: string, uid: string): string {
  const parts = parseSession(session)
  return peerOf(parts, uid) ?? parts.routingKey
}

/** Row owners for the common id formats. */
export const rowOwners = {
  /** The id is the name. */
  name: { nameOf: id => id },
  /** The id begins with a session. The row is in its home slot, even in a copy. */
  session: {
    nameOf: id => parseSession(splitAtSession(id).session).routingKey,
    endOf: id => {
      const [whole] = leadingSession.exec(id)!
      // Cannot skip from a bare session id: longer session names sort before its other rows.
      return id === whole ? id : `${whole}0`
    }
  },
  /** The id is `<session>/<uid>`, and the row is in the user's slot. */
  member: { nameOf: id => splitAtSession(id).rest },
  /** The id is `<session>/<uid>`, and the row is in the slot of `restrictionOwner`. */
  restricted: {
    nameOf: id => {
      const { session, rest } = splitAtSession(id)
      return restrictionOwner(session, rest)
    }
  },
  /** The id is `<number>/<name>`. */
  afterNumber: { nameOf: id => id.slice(id.indexOf('/') + 1) },
  /** The id is `<name>/<number>`. */
  beforeNumber: { nameOf: id => id.slice(0, id.lastIndexOf('/')) },
  /** The id is `<escaped uid>/<anything>`. */
  escapedUid: { nameOf: id => unescapeUid(id.slice(0, id.indexOf('/'))) }
} satisfies Record<string, RowOwner>
