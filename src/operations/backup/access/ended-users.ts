import { getOrInsert } from '@ringset/core/base/collections/lookup.ts'
import { signInLimits } from '@ringset/core/protocol/packets/layouts.ts'
import { accountRecords, type UserRole } from '@ringset/core/protocol/records/account-records.ts'
import type { AuditEntry } from '@ringset/core/protocol/records/operator-records.ts'
import type { Revocation } from '@ringset/core/protocol/records/revocations.ts'
import { teamRecords } from '@ringset/core/protocol/records/team-records.ts'
import { isSignedOut } from '@ringset/core/protocol/table/access/credentials.ts'
import type { Comparison, Ending } from './comparison.ts'
import { keptGroups } from './ended-conversations.ts'
import { lockedAccount, loweredRole } from './ended-secrets.ts'
import type { SetState } from './set-state.ts'

type User = ReturnType<typeof userIn>

function userIn(set: SetState, uid: string) {
  const { tables, rows } = set
  const at = { slot: set.slotOf(uid), uid }
  const access = tables.access.of(rows, at.slot, uid, 0)
  const deactivation = set.record(teamRecords.deactivation, uid, uid)
  return {
    uid,
    access,
    account: set.record(accountRecords.account, uid),
    guest: set.record(teamRecords.guest, uid, uid),
    blocked: tables.settings.privacy(rows, at).blocked,
    // A deactivation includes a ban, and the expiry of a guest includes a deactivation.
    isBanned: deactivation?.staysBanned ?? access.bannedSinceMs > 0,
    deactivatedAtMs: deactivation?.isExpiry ? undefined : deactivation?.sinceMs,
    isErasing: tables.erasures.of(rows, at) !== undefined,
    erasedAtMs: tables.erasures.of(rows, at)?.beginsAtMs ?? tables.erasures.finishedAtMs(rows, at)
  }
}

const simple = (
  type: 'ban' | 'deactivate' | 'erase',
  uid: string,
  atMs: number | undefined
): Ending => ({
  action: type === 'erase' ? 'erase, with all their messages' : type,
  subject: uid,
  atMs,
  steps: [{ type, name: uid }]
})

/** Bans, erasures, sign-outs and limits of users that only a newer copy of their set has. */
export function* endedUsers(comparison: Comparison): Generator<Ending> {
  const uids = comparison.newerSets.flatMap(set => [...set.ids('access'), ...set.ids('privacy')])
  for (const uid of new Set(uids)) {
    const [present, newer] = [comparison.closedSetOf(uid), comparison.newerSetOf(uid)]
    if (present === undefined || newer === undefined) continue
    yield* compareUser(userIn(present, uid), userIn(newer, uid), comparison)
  }
}

function* compareUser(user: User, newer: User, comparison: Comparison): Generator<Ending> {
  const { uid, account } = user
  if (user.isErasing) return
  if (newer.erasedAtMs > user.erasedAtMs) {
    // If the name got a new holder here after the fork, that erasure was of another person.
    if (comparison.isOwn(Math.max(user.erasedAtMs, account?.createdAtMs ?? 0))) return
    yield simple('erase', uid, newer.erasedAtMs)
    if (newer.erasedAtMs <= comparison.untilMs) return
    // The erasure has also deleted the evidence of an earlier change of the password.
    if (account?.passwordHash !== undefined) yield lockedAccount(uid, account)
  }
  if (newer.isBanned && !user.isBanned) yield simple('ban', uid, newer.access.bannedSinceMs)
  if (newer.deactivatedAtMs !== undefined && user.deactivatedAtMs === undefined) {
    yield simple('deactivate', uid, newer.deactivatedAtMs)
  }
  yield* signOuts(user, newer)
  yield* guestLimit(user, newer, comparison)
  for (const other of newer.blocked.filter(other => !user.blocked.includes(other))) {
    yield {
      action: 'block',
      subject: `${other} for ${uid}`,
      steps: [{ type: 'block', name: uid, uid: other }]
    }
  }
}

function* signOuts({ uid, access }: User, newer: User): Generator<Ending> {
  const { notBeforeMs: beforeMs, endedSignIns = [] } = newer.access
  const step = { type: 'signOut', name: uid } as const
  if (beforeMs > access.notBeforeMs) {
    yield {
      action: 'sign out',
      subject: uid,
      atMs: beforeMs,
      steps: [{ ...step, beforeMs, ids: [] }]
    }
  }
  const ids = endedSignIns.filter(id => !isSignedOut(access, id))
  const steps = []
  while (ids.length > 0)
    steps.push({ ...step, beforeMs: 0, ids: ids.splice(0, signInLimits.endedAtOnce) })
  if (steps.length > 0) yield { action: 'sign out some devices of', subject: uid, steps }
}

function* guestLimit(
  { uid, guest }: User,
  { guest: newer }: User,
  comparison: Comparison
): Generator<Ending> {
  if (newer === undefined) return
  const { untilMs, invitedBy, invitedTo, sinceMs } = newer
  const access = { name: uid, untilMs, invitedBy }
  if (guest === undefined) {
    // The pending invitation of an address still makes its user a guest, but of no group.
    const step: Revocation = invitedTo
      ? { type: 'guest', ...access, invitedTo: [] }
      : { type: 'demote', ...access, groups: keptGroups(comparison, uid) }
    yield { action: 'make a guest', subject: uid, atMs: sinceMs, steps: [step] }
  } else if (untilMs !== 0 && (guest.untilMs === 0 || untilMs < guest.untilMs)) {
    yield {
      action: 'shorten or end the access of the guest',
      subject: uid,
      steps: [{ type: 'guest', ...access }]
    }
  }
}

/** By the reason: the users whose access was granted after the closed data, and is lost. */
export function lostGrants(comparison: Comparison): Record<string, string[]> {
  const uids = comparison.newerSets.flatMap(set => [
    ...set.ids('access'),
    ...set.records(accountRecords.account).map(({ owner }) => owner)
  ])
  const histories = comparison.separately()
  const lost = new Map<string, string[]>()
  for (const uid of new Set(uids.sort())) {
    const closed = comparison.closedSetOf(uid)
    const copies = histories.flatMap(one => one.newerSetOf(uid) ?? []).map(set => userIn(set, uid))
    if (closed === undefined || copies.at(-1)?.access.bannedSinceMs) continue
    const user = userIn(closed, uid)
    const [reason] = copies.flatMap(newer => laterGrant(user, newer) ?? [])
    if (reason !== undefined) getOrInsert(lost, reason, () => []).push(uid)
  }
  return Object.fromEntries(lost)
}

function laterGrant({ access, account, guest }: User, newer: User): string | undefined {
  if (newer.access.bannedSinceMs > 0) return undefined
  // This comes first, because the closed cluster bans a guest whose former time has ended.
  if (newer.account && guest?.untilMs && (newer.guest?.untilMs || Infinity) > guest.untilMs)
    return 'guest access extended later'
  // A ban also revokes the tokens. A history without that has never seen the ban.
  if (newer.access.notBeforeMs < access.bannedSinceMs) return undefined
  // The user of an identity provider gets a new account at the next sign-in.
  if (
    newer.account &&
    !newer.account.provider &&
    newer.account.createdAtMs !== account?.createdAtMs
  )
    return 'account created later'
  return access.bannedSinceMs > 0 ? 'unbanned or reactivated later' : undefined
}

/** Each set lists the deactivated users of all sets, so the list outlives the user's own set. */
export function* deactivatedElsewhere(comparison: Comparison): Generator<Ending> {
  const sets = [...comparison.present.sets.values(), ...comparison.newerSets]
  for (const uid of new Set(
    sets.flatMap(({ tables, rows }) => tables.records.deactivated.all(rows))
  )) {
    const present = comparison.closedSetOf(uid)
    if (present === undefined || comparison.newerSetOf(uid) !== undefined) continue
    if (present.record(teamRecords.deactivation, uid, uid) === undefined)
      yield simple('deactivate', uid, undefined)
  }
}

/** These methods undo an earlier one. */
const undone: Readonly<Record<string, string>> = {
  unbanUser: 'banUser',
  reactivateUser: 'deactivateUser'
}

/**
 * What operators have ended, according to the audit log. It is the only evidence if a user's own
 * set is lost, or if an intruder has lifted a ban in the time that the operator omits.
 */
export function* auditedEndings(
  comparison: Comparison,
  entries: readonly AuditEntry[]
): Generator<Ending> {
  const { sinceMs, untilMs } = comparison
  const latest = new Map<string, AuditEntry>()
  for (const entry of entries.toSorted((a, b) => a.atMs - b.atMs)) {
    const { call, atMs, state } = entry
    if (call === undefined || state !== 'done' || atMs < sinceMs || atMs > untilMs) continue
    latest.set(`${undone[call.method] ?? call.method} ${call.uid}`, entry)
  }
  for (const { call, atMs } of latest.values()) {
    const present = comparison.closedSetOf(call!.uid)
    if (present !== undefined) yield* repeatCall(userIn(present, call!.uid), call!, atMs)
  }
}

function* repeatCall(
  user: User,
  { method, role }: NonNullable<AuditEntry['call']>,
  atMs: number
): Generator<Ending> {
  const { uid, account } = user
  if (user.isErasing || user.erasedAtMs >= atMs || (account?.createdAtMs ?? 0) > atMs) return
  if (method === 'eraseUser') yield simple('erase', uid, atMs)
  if (method === 'banUser' && !user.isBanned) yield simple('ban', uid, atMs)
  if (method === 'deactivateUser' && user.deactivatedAtMs === undefined)
    yield simple('deactivate', uid, atMs)
  if (account === undefined) return
  const isKnown = (changesMs: readonly number[] = []) =>
    changesMs.some(changeMs => changeMs >= atMs)
  if (method === 'resetAccount' && account.passwordHash && !isKnown(account.credentialChangesMs)) {
    yield lockedAccount(uid, account)
  }
  if (method === 'setAccountRole' && !isKnown(account.roleChangesMs)) {
    yield* loweredRole(uid, account, { role: role as UserRole, roleChangesMs: [atMs] })
  }
}
