/*
 * Replays revocations with the ordinary operations, so that copies, devices and sinks learn of each
 * change as usual. Each executor lowers a permission to the level `to` if it is higher, after
 * checking that this history has the same user, group or message as the one that logged it.
 */

import { randomInt } from 'node:crypto'
import { ignoring } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import { groupSession, p2pSession, parseSession } from '@ringset/protocol'
import { blankChange, type GroupChange, noOwner } from '@ringset/protocol/packets'
import {
  type AccessChange,
  accountRecords,
  digestOf,
  guestLevels,
  newestKeyOf,
  ownKeyOf,
  type RevocationRecord,
  revocationKeepMs,
  revocationRecords,
  type slotKinds,
  standings,
  teamRecords,
  userRoles
} from '@ringset/protocol/records'
import type { ServiceContext } from '../context/context.ts'
import { compareAndSet, conflict } from '../records/compare-and-set.ts'
import { TenantStore } from '../tenants/tenant-store.ts'
import { Creations } from './creations.ts'
import { Deactivations } from './deactivations.ts'
import { Guests } from './guests.ts'
import { conversationsOf } from './known-users.ts'
import { isRetired, retire } from './retired-uids.ts'
import { revokeCredential } from './revoked-credentials.ts'

type SlotKind = (typeof slotKinds)[number]
type ChangeFields = Partial<GroupChange> & Pick<GroupChange, 'action'>
type Executor = (change: AccessChange, context: ServiceContext) => Promise<unknown>

/** These errors mean that the permission does not exist in this history. */
const ifPresent = ignoring('GROUP_NOT_FOUND', 'GROUP_DISSOLVED', 'NOT_MEMBER', 'MESSAGE_NOT_FOUND')

/**
 * The revocation kinds whose replay would store data about a user, who may have been erased in this
 * history.
 */
const storesUserData = new Set(['block', 'guest', 'deactivation'])

/** Applies changes of `slotKinds`, preserving their order per name. Rejects if a set fails. */
export async function replayRevocations(
  context: ServiceContext,
  changes: readonly AccessChange[]
): Promise<void> {
  const byName = new Map<string, AccessChange[]>()
  for (const change of changes) getOrInsert(byName, change.name, () => []).push(change)
  const runInOrder = async (ofName: readonly AccessChange[]): Promise<void> => {
    for (const change of ofName) {
      if (storesUserData.has(change.kind) && (await isRetired(context, change.name))) continue
      await executors[change.kind as SlotKind](change, context).catch(ifPresent)
    }
  }
  await Promise.all([...byName.values()].map(runInOrder))
}

/** Adds records of another history to the log. */
export async function copyRevocations(
  { records }: ServiceContext,
  copies: readonly RevocationRecord[]
): Promise<void> {
  const log = records.collection(revocationRecords.log)
  const copy = async (record: RevocationRecord): Promise<void> => {
    const dueAtMs = record.atMs + revocationKeepMs
    // Routers log the reversal of a revocation only if they find a record under the first key.
    if (await log.put(record.name, newestKeyOf(record), record, { dueAtMs, version: 0 })) return
    await log.put(record.name, ownKeyOf(record), record, { dueAtMs })
  }
  await Promise.all(copies.map(copy))
}

/**
 * Looks up a change's group. Returns undefined if the name means a different group in this history.
 */
async function groupOf({ name, createdAtMs }: AccessChange, context: ServiceContext) {
  const request = { uid: '', session: groupSession(name), invite: '' }
  const info = await context.asBackend().request(name, 'GROUP_INFO', request)
  const change = (fields: ChangeFields, uid = '') => changeGroup(name, context, fields, uid)
  return info.createdAtMs === createdAtMs ? { ...info, change } : undefined
}

function changeGroup(name: string, { asBackend }: ServiceContext, fields: ChangeFields, uid = '') {
  return asBackend().request(name, 'GROUP_CHANGE', {
    uid,
    session: groupSession(name),
    id: randomInt(1, 2 ** 48),
    change: { ...blankChange, ...fields }
  })
}

/** Recalls a message, unless the change is an edit that this history has too. */
async function recallMessage(change: AccessChange, { asBackend }: ServiceContext) {
  const { kind, name, subject, createdAtMs, to } = change
  const at = subject.lastIndexOf('#')
  const [session, msgid] = [subject.slice(0, at), Number(subject.slice(at + 1))]
  // Try both users, because either may have cleared the history or blocked the other.
  const parts = parseSession(session)
  for (const uid of parts.type === 'group' ? [''] : parts.members) {
    const range = { uid, session, from: msgid, limit: 1, copy: false }
    const [found] = (await asBackend().request(name, 'HISTORY_READ', range)).messages
    if (found?.msgid !== msgid || found.atMs !== createdAtMs || found.body.length === 0) continue
    if (kind === 'edit' && (found.header?.status?.editedAtMs ?? 0) >= -to) continue
    return await asBackend().recall({ uid: uid && found.from, session, msgid })
  }
}

const executors: Record<SlotKind, Executor> = {
  recall: recallMessage,
  // The record does not contain the new text, so the earlier one can only be recalled.
  edit: recallMessage,
  async invitation(change, context) {
    const group = await groupOf(change, context)
    if (group && digestOf(group.invite) === change.subject) await group.change({ action: 'invite' })
  },
  async membership(change, context) {
    const [group, uid, standing] = [
      await groupOf(change, context),
      change.subject,
      standings[change.to]
    ]
    if (group === undefined) return
    // Leave the group without an owner. The recorded successor may be an intruder or unknown here,
    // and any other choice would be a guess.
    if (group.owner === uid) await group.change({ action: 'role', role: 'owner', uids: [noOwner] })
    if (standing === 'member') {
      await group.change({ action: 'role', uids: [uid] }).catch(ignoring('TARGET_NOT_MEMBER'))
    } else if (standing === 'outsider') await group.change({ action: 'leave' }, uid)
    else if (standing === 'removed') {
      await group.change({ action: 'remove', uids: [uid], untilMs: Number.MAX_SAFE_INTEGER })
    }
  },
  dissolution: async (change, context) =>
    (await groupOf(change, context))?.change({ action: 'dissolve' }),
  async groupDeletion(change, context) {
    const isNamesake = await groupOf(change, context).then(group => !group, ifPresent)
    // With `untilMs`, the name stays taken even if the group was created after the backup.
    if (!isNamesake) await changeGroup(change.name, context, { action: 'delete', untilMs: 1 })
  },
  roomBan: ({ name, subject }, { asBackend }) =>
    asBackend().configureRoom(name, { ban: [subject] }),
  credential: revokeCredential,
  linkUses: ({ name, subject, to }, { records }) =>
    records
      .collection(teamRecords.link)
      .update(
        name,
        subject,
        link => link && { ...link, used: Math.max(link.used, link.limit - to) }
      ),
  renewal: ({ name, subject, to, used }, { records }) =>
    records
      .collection(accountRecords.signIn)
      .update(name, subject, now => (now && (now.used?.step ?? 0) < -to ? { ...now, used } : now)),
  role: ({ name, createdAtMs, to }, context) =>
    new Creations(context).around(name, true, () =>
      context.records.collection(accountRecords.account).update(name, '', account => {
        const isHigher =
          account && account.createdAtMs === createdAtMs && userRoles.indexOf(account.role) > to
        return isHigher ? { ...account, role: userRoles[to] ?? 'none' } : account
      })
    ),
  block({ name: uid, subject }, { asBackend }) {
    const request = { uid, session: p2pSession(uid, subject), patch: { blocked: true } }
    let version = 0
    return compareAndSet(async () => {
      const { settings } = await asBackend().request(uid, 'SETTINGS', { ...request, version })
      version = settings?.version ?? 0
      return settings?.blocked || conflict
    })
  },
  signIn: ({ name: uid, subject }, { asBackend }) =>
    asBackend().request(uid, 'END_SIGN_INS', { uid, ids: [Number(subject)], beforeMs: 0 }),
  signOut: ({ name: uid, subject }, { asBackend }) =>
    asBackend().request(uid, 'END_SIGN_INS', { uid, ids: [], beforeMs: Number(subject) }),
  guest: limitGuest,
  async ban({ name }, context) {
    await new Deactivations(context).keepBanned(name)
    await context.asBackend().ban(name)
  },
  deactivation: ({ name }, context) =>
    new Deactivations(context).deactivate(name, 'operator', true),
  // A tenant that this history cannot name has no data in it.
  tenantErasure: ({ subject }, context) =>
    new TenantStore(context).beginErasure(subject).catch(ignoring('TENANT_UNKNOWN')),
  retirement: ({ name }, context) => retire(context, name),
  async erasure({ name, createdAtMs }, context) {
    const { accounts, asBackend } = context
    const account = await accounts.get(name)
    const isNamesake = account && createdAtMs !== undefined && account.createdAtMs !== createdAtMs
    if (!isNamesake)
      await new Creations(context).around(name, true, () => asBackend().eraseUser(name))
  }
}

async function limitGuest({ name, from, to, guest }: AccessChange, context: ServiceContext) {
  const guests = new Guests(context)
  const untilMs = to === guestLevels.noExpiry ? 0 : to
  const stored = await context.records.collection(teamRecords.guest).get(name, name)
  if (stored !== undefined) {
    if (to < (stored.value.untilMs || guestLevels.noExpiry)) await guests.setExpiry(name, untilMs)
    return
  }
  // Shortening a guest's access does not apply to a user who was promoted in this history.
  if (from !== guestLevels.member) return
  const access = { untilMs, invitedBy: guest?.invitedBy ?? '', groups: [] as string[] }
  if (guest?.isAddress) return await guests.inviteAddress(name, access)
  // The memberships that the demotion has ended have records of their own.
  for await (const { session } of conversationsOf(context, name, true)) {
    const group = parseSession(session).routingKey
    const found = await context
      .asBackend()
      .group(group)
      .members({ uids: [name] })
      .catch(ifPresent)
    if (found?.length) access.groups.push(group)
  }
  await guests.demote(name, access)
}
