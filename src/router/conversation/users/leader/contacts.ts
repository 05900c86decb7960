import { isBotUid, memberIndexOf, p2pSession } from '@ringset/protocol'
import { groupLimits, type PayloadOf } from '@ringset/protocol/packets'
import { sameTenant } from '@ringset/routing-table'
import { type CredentialRefusal, credentialRefusal } from '@ringset/routing-table/access'
import { smallGroupMembers } from '#conversation/groups/leader/small-groups.ts'
import { isSeparated } from '#conversation/messages/leader/access.ts'
import { isBlocked } from '#conversation/messages/leader/user-views.ts'
import type { Term } from '#conversation/term.ts'

/**
 * Determines whose presence a user can see: users who have messaged that user and are visible. The
 * user's set records who has sent a message, and each sender's set records that sender's
 * visibility. In a team, all users of a tenant are contacts of each other. So are the members of
 * the small groups that a request names; its gateway has checked that the policy allows that.
 */
export class Contacts {
  readonly #term: Term

  constructor(term: Term) {
    this.#term = term
  }

  of({
    uid,
    uids,
    issuedAtMs,
    groups = []
  }: PayloadOf<'CONTACTS'>): PayloadOf<'CONTACTS_OK'> | CredentialRefusal {
    const { env, machine, rows } = this.#term
    const slot = env.table().slotOf(uid)
    if (issuedAtMs !== undefined) {
      const access = machine.access.of(rows, slot, uid, env.wallMs())
      const refusal = credentialRefusal({ uid, issuedAtMs }, env.table().table, access)
      if (refusal !== undefined) return refusal
    }
    const others = [...new Set(uids)].filter(other => !isSeparated(this.#term, uid, other))
    const excluded = others.filter(other =>
      isBlocked(this.#term, uid, p2pSession(uid, other), other)
    )
    const fellows = new Set(groups.flatMap(session => this.#fellowsIn(session, uid)))
    const isContact = (other: string): boolean =>
      fellows.has(other) || this.#isColleague(other, uid) || this.#hasWritten(other, uid)
    const contacts = others.filter(other => !excluded.includes(other) && isContact(other))
    const visibility = machine.access.visibility(rows, slot, uid)
    return { contacts, ...visibility, ...(excluded.length > 0 && { excluded }) }
  }

  online({ uid, others }: PayloadOf<'ONLINE'>): PayloadOf<'ONLINE_OK'> {
    const { env, machine, rows } = this.#term
    const online = [uid, ...others].filter(one => {
      const slot = env.table().slotOf(one)
      const isOnline = machine.presence.routes(rows, slot, one).length > 0
      return isOnline && machine.access.visibility(rows, slot, one).visible
    })
    return { online }
  }

  /** The members of a small group, if the user is one of them. */
  #fellowsIn(session: string, uid: string): string[] {
    const members = smallGroupMembers(this.#term, session, groupLimits.receiptMembers)
    const uids = members.map(member => member.uid)
    return uids.includes(uid) ? uids : []
  }

  #isColleague(other: string, uid: string): boolean {
    if (!this.#term.limits.hasTeamPresence || isBotUid(uid)) return false
    return sameTenant(this.#term.env.table().table!, other, uid)
  }

  #hasWritten(from: string, to: string): boolean {
    const { machine, rows } = this.#term
    const session = p2pSession(from, to)
    const { state } = machine.sessions.get(rows, this.#term.routes.route(session).slot, session)
    return state.members[memberIndexOf(session, from)]!.sent > 0
  }
}
