import { added, bool, list, oneOf, optional, struct } from '#base/fields.ts'
import { request } from '../packets/kind.ts'
import { hardLimits, session, uid } from '../packets/layouts.ts'

/** Limits of guests: see docs/reference/limits.md. */
export const guestLimits = {
  /** The conversations, and also the users, that one GUEST_SCOPE names. */
  names: hardLimits.watchedUsers,
  /** The groups that one call gives to a guest. */
  addedGroups: 50,
  /** The groups that one request examines for guests. */
  examinedGroups: 100,
  /** The users among whom a handle is looked up for a guest. */
  contacts: 1_000
} as const

/** The status of a guest in an answer. A user who is no guest has none. */
export const guestStatus = added(optional(oneOf(['active', 'expired'], 'expired')), undefined)

const sessions = list(session, guestLimits.names)
const uids = list(uid, guestLimits.names)

export const guestKinds = {
  /**
   * Asks the set of a user which of these conversations and users are within the user's scope. Each
   * list of the answer has those of the request that the user may use in that way: `readable` and
   * `writable` conversations, and users with a `visible` profile. The answer does not depend on
   * whether a name outside the scope exists. For a user who is no guest, it has all names.
   */
  ...request(
    'GUEST_SCOPE',
    56,
    struct({ uid, sessions, uids }),
    struct({ isGuest: bool(), readable: sessions, writable: sessions, visible: uids }),
    { clients: false, gateways: true, users: false, waits: true }
  )
} as const
