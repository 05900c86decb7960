import type { ErrorCode } from '@ringset/base'
import { isBotUid, parseSession } from '@ringset/protocol'
import { type GroupChange, noOwner, type Packet, type PayloadOf } from '@ringset/protocol/packets'
import { groupNameOwner, recordFields, teamRecords } from '@ringset/protocol/records'
import type { UserAccess } from '@ringset/routing-table/access'
import type { Term } from '#conversation/term.ts'
import { invitationOf } from '#conversation/users/state/account-id.ts'
import type { CallKind } from '#kernel/leader/set-calls.ts'
import { callSlotOnce } from '#kernel/leader/steps.ts'
import type { Steps, Wait } from '#kernel/leader/tasks.ts'
import type { GroupRows } from '../state/group-events.ts'
import {
  type Creator,
  groupNameKey,
  nameTakenRefusal,
  permanentContent
} from '../state/group-records.ts'
import { bySuccession, mayAdd, memberRefusal, retryLater } from '../state/group-rules.ts'
import { isPresent, type Member } from '../state/member.ts'

/**
 * A call to another set gets this many attempts: enough to try each of three replicas, and to
 * follow a redirect.
 */
const attemptsMax = 4
const lookupUsers = 200
const membersPerStep = 2_048

/**
 * Fetches the facts that a change needs from other sets. Returns the change to log, or a refusal.
 */
export function* prepareChange(
  term: Term,
  { slot, payload }: Packet<'GROUP_CHANGE'>,
  caller: Creator
): Steps<GroupChange | ErrorCode> {
  const { machine, rows } = term
  const { uid, session, change } = payload
  const at = { groups: machine.groups, rows, group: { slot, session } }
  const { owner, version } = at.groups.info(rows, at.group)
  const retiresName = change.action === 'delete' && uid === '' && change.untilMs > 0
  if (version === 0 && retiresName) {
    // If another spelling has the name, it cannot be reused anyway.
    const refusal = yield* nameRefusal(term, parseSession(session).routingKey, caller)
    return refusal === undefined ? change : refusal === retryLater ? refusal : 'GROUP_NOT_FOUND'
  }
  if (version === 0 && change.action === 'create') {
    return (yield* nameRefusal(term, parseSession(session).routingKey, caller)) ?? change
  }
  if (change.action === 'add') return (yield* approvalRefusal(term, at, payload)) ?? change
  if (payload.extras?.add.length) {
    const adding = { ...payload, change: { ...change, uids: payload.extras.add } }
    return (yield* approvalRefusal(term, at, adding)) ?? change
  }
  const isTransfer = change.action === 'role' && change.role === 'owner'
  if (isTransfer && uid === '' && change.uids[0] === noOwner) return change
  // A bot must not become the owner: it cannot manage a group, and cannot transfer it back.
  if (isTransfer && change.uids.some(isBotUid)) return 'FORBIDDEN'
  // A guest must not become the owner either. Only the owner gets this refusal, because it reveals
  // who is a guest.
  const mayTransfer = isTransfer && (uid === owner || uid === '')
  const heir = mayTransfer ? yield* memberAccess(term, at, change.uids[0]!) : undefined
  if (heir?.guest !== undefined) return 'FORBIDDEN'
  // An owner would leave the group to somebody who cannot sign in.
  if (uid !== '' && heir?.bannedSinceMs) return 'USER_DEACTIVATED'
  if (change.action !== 'leave') return change
  const plain = { ...change, uids: [], untilMs: 0 }
  return uid === owner ? yield* withSuccessor(term, at, plain) : plain
}

/**
 * A member's access state. Undefined for other users, and if the member's set does not respond,
 * because an outage must not block an ownership transfer.
 */
function* memberAccess(term: Term, at: GroupRows, uid: string): Steps<UserAccess | undefined> {
  if (!isPresent(at.groups.member(at.rows, at.group, uid))) return undefined
  return yield* userAccess(term, uid)
}

/**
 * Adding a user who has asked to join approves that request. The request is valid only if the user
 * would still be allowed to make it, so the user's set is consulted first.
 */
function* approvalRefusal(
  term: Term,
  at: GroupRows,
  { uid, change }: PayloadOf<'GROUP_CHANGE'>
): Steps<ErrorCode | undefined> {
  const { groups, rows, group } = at
  const { requests, settings } = groups.info(rows, group)
  for (const applicant of requests.filter(one => change.uids.includes(one))) {
    // A caller who cannot add users must learn nothing about pending join requests.
    const refusal = memberRefusal(at, uid)
    if (refusal !== undefined) return refusal
    if (uid !== '' && !mayAdd(settings, groups.member(rows, group, uid)!.role)) return 'NOT_ADMIN'
    const access = yield* userAccess(term, applicant)
    if (access === undefined) return retryLater
    if (access.guest !== undefined || access.bannedSinceMs > 0) return 'JOIN_REQUEST_INVALID'
  }
  return undefined
}

/** Returns the user's access state, or undefined if the user's set does not respond. */
export function* userAccess(term: Term, uid: string): Generator<Wait, UserAccess | undefined> {
  const { env, machine, rows } = term
  const slot = env.table().slotOf(uid)
  if (machine.ownership.state(rows, slot) === 'owned') {
    return machine.access.of(rows, slot, uid, env.wallMs())
  }
  return (yield* ask(term, uid, 'LOOKUP', { uids: [uid] }))?.users[0]
}

/**
 * Reserves a name in the home set of its lowercase form. A name that is already lowercase is
 * reserved by the command itself.
 */
function* nameRefusal(term: Term, name: string, caller: Creator): Steps<ErrorCode | undefined> {
  const owner = groupNameOwner(name, term.env.table().table!)
  if (owner === name) return undefined
  const changes = [{ key: groupNameKey, version: 0, content: permanentContent({ name }) }]
  const written = yield* ask(term, owner, 'RECORDS_WRITE', {
    owner,
    id: term.env.random.id48(),
    changes
  })
  if (written?.isApplied) return undefined
  const range = { owner, key: groupNameKey, after: '', limit: 0 }
  const found = written && (yield* ask(term, owner, 'RECORDS_READ', range))?.records[0]
  if (found === undefined) return retryLater
  return recordFields(teamRecords.groupName, found.value)?.name === name
    ? undefined
    : nameTakenRefusal(caller)
}

/**
 * Puts the first active successor into `uids`: one who has an accepted invitation or none, and is
 * not banned, a bot or a guest. A pending invitee is the last resort, since the group would be
 * dissolved otherwise. Sets that are down are skipped. If there is no successor, `untilMs` is set
 * to the group version for which the search failed.
 */
function* withSuccessor(
  term: Term,
  at: GroupRows,
  change: GroupChange
): Steps<GroupChange | ErrorCode> {
  const { env, machine, rows } = term
  const view = env.table()
  const { version } = at.groups.info(rows, at.group)
  const setOf = (uid: string): string => view.owner(view.slotOf(uid))!.setId
  const standings = new Map<string, 'active' | 'pending' | 'revoked' | 'barred'>()
  let invitee: string | undefined
  const silentSets = new Set<string>()
  let batch = yield* successorsAfter(at, undefined)
  for (; batch.length > 0; batch = yield* successorsAfter(at, batch.at(-1))) {
    const candidates = batch.map(({ uid }) => uid)
    for (const uid of candidates) {
      const slot = view.slotOf(uid)
      const setId = setOf(uid)
      if (machine.ownership.state(rows, slot) === 'owned') {
        const isBanned = machine.access.bannedSinceMs(rows, slot, uid) > 0
        const isBarred = isBanned || machine.access.isGuest(rows, slot, uid)
        const invitation = invitationOf(machine.records, rows, { slot, owner: uid })
        standings.set(uid, isBarred ? 'barred' : (invitation ?? 'active'))
      } else if (!standings.has(uid) && !silentSets.has(setId)) {
        const uids = candidates.filter(other => setOf(other) === setId && !standings.has(other))
        const answer = yield* ask(term, uid, 'LOOKUP', { uids, withInvitations: true })
        if (answer === undefined) silentSets.add(setId)
        for (const user of answer?.users ?? []) {
          const isBarred = user.bannedSinceMs > 0 || user.guest !== undefined
          standings.set(user.uid, isBarred ? 'barred' : (user.invitation ?? 'active'))
        }
      }
      if (standings.get(uid) === 'active') return { ...change, uids: [uid] }
      if (standings.get(uid) === 'pending') invitee ??= uid
    }
  }
  if (silentSets.size > 0) return retryLater
  return invitee === undefined ? { ...change, untilMs: version } : { ...change, uids: [invitee] }
}

/** Returns the next candidates for group ownership, in order of succession. */
function* successorsAfter(
  { groups, rows, group }: GroupRows,
  after: Member | undefined
): Steps<Member[]> {
  const isCandidate = (member: Member): boolean =>
    isPresent(member) &&
    member.role !== 'owner' &&
    !isBotUid(member.uid) &&
    (after === undefined || bySuccession(after, member) < 0)
  let found: Member[] = []
  for (let next: number | undefined = 0; next !== undefined;) {
    if (next > 0) yield
    for (let count = 0; next !== undefined && count < membersPerStep;) {
      const page = groups.page(rows, group, next)
      found.push(...page.members.filter(isCandidate))
      count += page.members.length
      next = page.next
    }
    found = found.sort(bySuccession).slice(0, lookupUsers)
  }
  return found
}

/**
 * Sends a request to the set of a routing key. The result is undefined if that set does not answer.
 */
function* ask<K extends CallKind>(
  term: Term,
  key: string,
  kind: K,
  payload: PayloadOf<K>
): Generator<Wait, PayloadOf<`${K}_OK`> | undefined> {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const answer = yield* callSlotOnce(term, term.env.table().slotOf(key), kind, payload)
    if (answer !== undefined) return answer
  }
  return undefined
}
