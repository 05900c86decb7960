import { added, bool, list, oneOf, optional, struct } from '@ringset/base/encoding'
import { request } from '../packets/kind.ts'
import { hardLimits, session, uid } from '../packets/layouts.ts'

/** Limits on guests. */
export const guestLimits = {
  /** Maximum conversations, and maximum users, in one GUEST_SCOPE. */
  names: hardLimits.watchedUsers,
  /**
   * Maximum groups assigned to a guest in one call.
   * @limit Sign-in and profiles: groups to which one call can add a guest → `BAD_REQUEST`
   */
  addedGroups: 50,
  /** Maximum groups that one request examines for guests. */
  examinedGroups: 100,
  /** Maximum users searched when a guest looks up a handle. */
  contacts: 1_000
} as const

/** A guest's status in a response. Absent for regular users. */
export const guestStatus = added(optional(oneOf(['active', 'expired'], 'expired')), undefined)

const sessions = list(session, guestLimits.names)
const uids = list(uid, guestLimits.names)

export const guestKinds = {
  /**
   * Asks a user's set which of these conversations and users are within the user's scope. The
   * response filters the requested names by permission: `readable` and `writable` conversations,
   * and users with a `visible` profile. The response does not depend on whether a name outside the
   * scope exists. For a user who is not a guest, it contains all names, unless `isConfined`
   * limits `visible` to those with whom that user shares a conversation.
   */
  ...request(
    'GUEST_SCOPE',
    56,
    struct({ uid, sessions, uids, isConfined: added(optional(bool()), undefined) }),
    struct({ isGuest: bool(), readable: sessions, writable: sessions, visible: uids }),
    { clients: false, gateways: true, users: false, waits: true, effect: 'none', routing: 'user' }
  )
} as const
