import { setImmediate as nextTurn } from 'node:timers/promises'
import { RingsetError } from '@ringset/base'
import { groupSession, isBotUid } from '@ringset/protocol'
import type { AnswerKind, PayloadOf } from '@ringset/protocol/packets'
import { type GuestScope, guestLimits, scopeRefusal } from '@ringset/protocol/server'
import { RecentAnswers } from './recent-answers.ts'

/** Sends a request to a user's set. */
type SendRequest = <K extends 'LOOKUP' | 'GUEST_SCOPE'>(
  uid: string,
  kind: K,
  payload: PayloadOf<K>
) => Promise<PayloadOf<AnswerKind<K>>>

/** The users that one viewer has looked up in this event loop turn. */
interface Batch {
  readonly uids: string[]
  readonly scope: Promise<GuestScope>
}

/**
 * Asks a guest's set what the guest may see, for services that read with the permissions of a back
 * end (ADR 209). The methods also reject with the errors of that set, so that an outage leaks
 * nothing.
 */
export class GuestScopes {
  readonly #request: SendRequest
  readonly #guests: RecentAnswers<boolean>
  readonly #batches = new Map<string, Batch>()

  constructor(request: SendRequest, nowMs: () => number) {
    this.#request = request
    this.#guests = new RecentAnswers(nowMs)
  }

  /** Rejects with NOT_MEMBER or USER_UNKNOWN unless the user may read all these conversations. */
  async requireReadable(uid: string, sessions: string[]): Promise<void> {
    if (sessions.length === 0) return
    const { readable } = await this.#request(uid, 'GUEST_SCOPE', { uid, sessions, uids: [] })
    const refused = sessions.find(session => !readable.includes(session))
    if (refused !== undefined) throw new RingsetError(scopeRefusal(refused))
  }

  /** Filters the groups to those that a guest belongs to. Returns all of them for other users. */
  async groupsInScope(uid: string, names: readonly string[]): Promise<readonly string[]> {
    if (!(await this.isGuest(uid))) return names
    const sessions = names.map(name => groupSession(name))
    const { writable } = await this.#request(uid, 'GUEST_SCOPE', { uid, sessions, uids: [] })
    return names.filter(name => writable.includes(groupSession(name)))
  }

  /**
   * False if the viewer must not see this user's profile.
   * @param isConfined whether a viewer who is not a guest has a guest's scope too.
   */
  async isVisible(viewer: string, uid: string, isConfined = false): Promise<boolean> {
    if (viewer === uid || !(isConfined || (await this.isGuest(viewer)))) return true
    const open = this.#batches.get(viewer)
    const batch = open && open.uids.length < guestLimits.names ? open : this.#begin(viewer)
    batch.uids.push(uid)
    return (await batch.scope).visible.includes(uid)
  }

  #begin(viewer: string): Batch {
    const uids: string[] = []
    const scope = nextTurn().then(() => {
      if (this.#batches.get(viewer)?.uids === uids) this.#batches.delete(viewer)
      return this.#request(viewer, 'GUEST_SCOPE', {
        uid: viewer,
        sessions: [],
        uids,
        isConfined: true
      })
    })
    const batch = { uids, scope }
    this.#batches.set(viewer, batch)
    return batch
  }

  /** Whether a user is a guest. A change takes effect within a second. */
  async isGuest(uid: string): Promise<boolean> {
    if (isBotUid(uid)) return false
    return await this.#guests.get(uid, async () => {
      const { users } = await this.#request(uid, 'LOOKUP', { uids: [uid] })
      return users[0]!.guest !== undefined
    })
  }
}
