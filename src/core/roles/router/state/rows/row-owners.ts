import { parseSession, peerOf, unescapeUid } from '#protocol/session.ts'

/** Finds, in the id of a row, the uid or other name in whose slot the row is. */
export interface RowOwner {
  nameOf(id: string): string
  /**
   * Returns a key that sorts after the following ids of the same name, so that a scan can skip
   * them. Only kinds with many rows for one name have it.
   */
  endOf?(id: string): string
}

/** The group, or the two users, with which an id begins. A base has the rows of a group too. */
const leadingSession = /^(base\/)?(group\/[^/]+|p2p\/[^/]+\/[^/]+)/

function splitAtSession(id: string): { session: string; rest: string } {
  const [whole, , session] = leadingSession.exec(id)!
  return { session: session!, rest: id.slice(whole.length + 1) }
}

/** The name in whose slot the restriction of a user is: the other member, or the group. */
export function restrictionOwner(session: string, uid: string): string {
  const parts = parseSession(session)
  return peerOf(parts, uid) ?? parts.routingKey
}

/** The usual forms of ids. */
export const rowOwners = {
  /** The id is the name. */
  name: { nameOf: id => id },
  /** The id begins with a session. The row is in its home slot, even in a copy. */
  session: {
    nameOf: id => parseSession(splitAtSession(id).session).routingKey,
    endOf: id => {
      const [whole] = leadingSession.exec(id)!
      // The rows of sessions with longer names sort between a session and its rows with longer ids.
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
