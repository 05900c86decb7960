import type { ErrorCode } from '@ringset/base'
import {
  anyMember,
  type GroupMember,
  groupLimits,
  matcherOf,
  type PayloadOf,
  prices
} from '@ringset/protocol/packets'
import { blocks, sessionRowOf, userOf } from '#conversation/messages/leader/user-views.ts'
import type { Term } from '#conversation/term.ts'
import type { GroupRows } from '../state/group-events.ts'
import { GroupParticipant } from '../state/group-participant.ts'
import { labelsOf } from '../state/group-records.ts'
import { exclusionOf, isInvitation, mayAdd, memberRefusal } from '../state/group-rules.ts'
import { bucketCount, bucketsPerShard, exists, shardCount } from '../state/groups.ts'
import { isPresent, type Member, stateOf, wasMemberAt } from '../state/member.ts'

/** Serves read requests for groups. */
export class GroupReads {
  readonly #term: Term

  constructor(term: Term) {
    this.#term = term
  }

  info(request: PayloadOf<'GROUP_INFO'>): PayloadOf<'GROUP_INFO_OK'> | ErrorCode {
    const { uid, session, invite, isGuest } = request
    const at = this.#rowsOf(session)
    const { groups, rows, group } = at
    const info = groups.info(rows, group)
    const { settings, memberCount, createdAtMs, dissolved } = info
    if (!exists(info)) return 'GROUP_NOT_FOUND'
    const member = groups.member(rows, group, uid)
    const isInside = uid === '' || isPresent(member)
    const isRequested = info.requests.includes(uid)
    const wallMs = this.#term.env.wallMs()
    const isRemoved = !isInside && exclusionOf(at, uid, wallMs) === 'MEMBER_REMOVED'
    if (!isInside && !isRequested && settings.joining === 'closed') {
      if (invite === '') return 'NOT_MEMBER'
      if (!isInvitation(at, invite, wallMs)) return 'INVITE_INVALID'
      if (isRemoved) return 'MEMBER_REMOVED'
    }
    const role = member?.role ?? (uid === '' ? 'owner' : 'member')
    const home =
      isInside && !isGuest && mayAdd(settings, role) ? groups.home(rows, group) : undefined
    return {
      settings: isInside ? settings : { ...settings, data: undefined },
      memberCount,
      createdAtMs,
      dissolved,
      owner: isInside ? info.owner : '',
      version: isInside ? info.version : 0,
      state: isRequested ? 'requested' : isRemoved ? 'removed' : stateOf(member),
      role,
      mutedUntilMs: member?.mutedUntilMs ?? 0,
      requests: role === 'member' || isGuest ? [] : [...info.requests],
      invite: home?.invite ?? '',
      inviteUntilMs: home?.inviteUntilMs ?? 0,
      labelled: uid === '' ? labelsOf(this.#term.machine, rows, group) : undefined
    }
  }

  /** Answers GROUP_MEMBERS, yielding after each roster row. Pages end on row boundaries. */
  *members(
    request: PayloadOf<'GROUP_MEMBERS'>
  ): Generator<undefined, PayloadOf<'GROUP_MEMBERS_OK'> | ErrorCode> {
    const { filter = anyMember, after } = request
    const at = this.#rowsOf(request.session)
    const { groups, rows, group } = at
    const refusal = memberRefusal(at, request.uid)
    if (refusal !== undefined && refusal !== 'GROUP_DISSOLVED') return refusal
    const matches = matcherOf(filter)
    const shown = (some: readonly Member[]) => some.filter(isPresent).filter(matches).map(listed)
    if (filter.uids.length > 0) {
      const named = [...new Set(filter.uids)].flatMap(uid => groups.member(rows, group, uid) ?? [])
      return { members: shown(named), next: 0 }
    }
    const enough = Math.min(request.enough || groupLimits.pageMembers, groupLimits.pageMembers)
    const members: GroupMember[] = []
    // A cursor below `shardCount` is a shard number. Any other cursor identifies a bucket.
    let next: number | undefined = after < shardCount ? after * bucketsPerShard : after - shardCount
    while (next !== undefined && next < bucketCount) {
      if (members.length >= enough) {
        const isShard = next % bucketsPerShard === 0
        return { members, next: isShard ? next / bucketsPerShard : shardCount + next }
      }
      const page = groups.page(rows, group, next, filter)
      const found = shown(page.members)
      // Charge for the members that were read but filtered out. The response covers the rest.
      this.#term.work.bytes += prices.value * (page.members.length - found.length)
      members.push(...found)
      next = page.next
      yield
    }
    return { members, next: 0 }
  }

  /** A member who has blocked the viewer appears to have read nothing. */
  readers(request: PayloadOf<'GROUP_READERS'>): PayloadOf<'GROUP_READERS_OK'> {
    const { session, msgid, uids, withCursors, viewer } = request
    const cursors: { uid: string; msgid: number }[] = []
    const { machine, rows } = this.#term
    const answer = { read: [] as string[], unread: [] as string[] }
    const row = sessionRowOf(this.#term, session)
    for (const uid of uids) {
      const reader = GroupParticipant.of(machine, rows, row, userOf(this.#term, uid))
      if (!reader?.isListed || !wasMemberAt(reader.member, msgid)) continue
      const isShown = viewer === undefined || !blocks(this.#term, uid, viewer)
      answer[isShown && reader.hasRead(msgid) ? 'read' : 'unread'].push(uid)
      cursors.push({ uid, msgid: isShown ? reader.seenTo : 0 })
    }
    return withCursors ? { ...answer, cursors } : answer
  }

  hasMember(session: string, uid: string): boolean {
    const { groups, rows, group } = this.#rowsOf(session)
    return isPresent(groups.member(rows, group, uid))
  }

  #rowsOf(session: string): GroupRows {
    const { machine, rows } = this.#term
    return {
      groups: machine.groups,
      rows,
      group: { slot: this.#term.routes.homeSlot(session), session }
    }
  }
}

function listed({ uid, role, changedAtMs, mutedUntilMs }: Member): GroupMember {
  return { uid, role, sinceMs: changedAtMs, mutedUntilMs }
}
