import { randomInt } from 'node:crypto'
import { getOrInsert } from '@ringset/core/base/collections/lookup.ts'
import { ignoring, RingsetError } from '@ringset/core/base/errors.ts'
import { blankChange } from '@ringset/core/protocol/packets/group-layouts.ts'
import { accountRecords, voidLink } from '@ringset/core/protocol/records/account-records.ts'
import { collections } from '@ringset/core/protocol/records/collections.ts'
import { pushRecords } from '@ringset/core/protocol/records/device-records.ts'
import { operatorRecords } from '@ringset/core/protocol/records/operator-records.ts'
import { type Revocation, revocationSchema } from '@ringset/core/protocol/records/revocations.ts'
import { teamRecords } from '@ringset/core/protocol/records/team-records.ts'
import { groupSession, p2pSession } from '@ringset/core/protocol/session.ts'
import { newAccountId } from '../accounts/accounts.ts'
import { auditKeepMs, operatorsOwner } from '../audit/audit-log.ts'
import type { ServiceContext } from '../context/context.ts'
import { compareAndSet, conflict } from '../records/compare-and-set.ts'
import { Deactivations } from './deactivations.ts'
import { Guests } from './guests.ts'

type Executors = {
  readonly [Step in Revocation as Step['type']]: (
    step: Step,
    context: ServiceContext
  ) => Promise<unknown>
}

/** With these errors, the access that a step would end does not exist. */
const ifPresent = ignoring(
  'GROUP_NOT_FOUND',
  'GROUP_DISSOLVED',
  'TARGET_NOT_MEMBER',
  'NOT_MEMBER',
  'CONVERSATION_EMPTY',
  'MESSAGE_NOT_FOUND'
)

/**
 * Executes steps of `ringset open`, those with one name in their order. It uses the ordinary
 * operations, so copies, devices and sinks learn of each change as usual.
 * Rejects with USAGE, and with the errors of the sets.
 * @param encoded each step as JSON.
 */
export async function repeatRevocations(
  context: ServiceContext,
  encoded: readonly string[]
): Promise<void> {
  if (context.table().table?.closure === undefined)
    throw new RingsetError('USAGE', 'the cluster is open')
  const byName = new Map<string, Revocation[]>()
  for (const step of encoded.map(decode)) getOrInsert(byName, step.name, () => []).push(step)
  const runInOrder = async (steps: readonly Revocation[]): Promise<void> => {
    for (const step of steps) await executors[step.type](step as never, context).catch(ifPresent)
  }
  await Promise.all([...byName.values()].map(runInOrder))
}

function decode(json: string): Revocation {
  try {
    return revocationSchema.parse(JSON.parse(json))
  } catch (error) {
    throw new RingsetError('USAGE', 'a revocation is malformed', {}, error)
  }
}

const executors: Executors = {
  async ban({ name }, context) {
    await new Deactivations(context).keepBanned(name)
    await context.asBackend().ban(name)
  },
  deactivate: ({ name }, context) => new Deactivations(context).deactivate(name),
  erase: ({ name }, { asBackend }) => asBackend().eraseUser(name),
  signOut: ({ name: uid, ids, beforeMs }, { asBackend }) =>
    asBackend().request(uid, 'END_SIGN_INS', { uid, ids, beforeMs }),
  async guest({ name, untilMs, invitedBy, invitedTo }, { records }) {
    const guests = records.collection(teamRecords.guest)
    const nowMs = Math.floor(records.wallMs())
    const before = (await guests.get(name, name))?.value
    await records.write(name, [
      guests.putting(name, { sinceMs: nowMs, invitedBy, invitedTo, ...before, untilMs }),
      records.collection(teamRecords.guestChange).putting('', {}, { dueAtMs: nowMs })
    ])
  },
  demote: ({ name, type: _, ...access }, context) => new Guests(context).demote(name, access),
  block({ name: uid, uid: other }, { asBackend }) {
    const request = { uid, session: p2pSession(uid, other), patch: { blocked: true } }
    let version = 0
    return compareAndSet(async () => {
      const { settings } = await asBackend().request(uid, 'SETTINGS', { ...request, version })
      version = settings?.version ?? 0
      return settings?.blocked || conflict
    })
  },
  async privacy({ name: uid, firstMessage, groupAdds }, { asBackend }) {
    // Nobody else changes them while the user's slot is closed.
    const { version } = await asBackend().request(uid, 'PRIVACY', { uid, version: 0 })
    await asBackend().request(uid, 'PRIVACY', { uid, version, firstMessage, groupAdds })
  },
  unlist: ({ name }, { directory }) => directory.update(name, { isListed: false }),
  async clear({ name: uid, session, clearedTo }, { asBackend }) {
    const request = { uid, session, patch: { clearedTo } }
    let version = 0
    const msgid = await compareAndSet(async () => {
      const { settings, latest } = await asBackend().request(uid, 'SETTINGS', {
        ...request,
        version
      })
      version = settings?.version ?? 0
      const stored = settings?.clearedTo ?? 0
      return stored >= Math.min(clearedTo, latest) ? stored : conflict
    })
    if (msgid > 0) await asBackend().request(uid, 'READ', { uid, session, msgid })
  },
  restrict: ({ name, type: _, ...restriction }, { asBackend }) =>
    asBackend().request(name, 'RESTRICT', restriction),
  timer: ({ session, maxAgeMs, maxCount }, { asBackend }) =>
    asBackend().setRetention(session, { maxAgeMs, maxCount }),
  async lockAccount({ name, withFactors, changesMs }, { records, accounts }) {
    await records.collection(accountRecords.account).update(name, '', before => {
      if (before === undefined) return undefined
      const { passwordHash, ...kept } = before
      return {
        ...kept,
        ...(withFactors && { factors: [], factorSecrets: undefined }),
        id: newAccountId(),
        credentialChangesMs: changesMs,
        link: { ...voidLink, isReset: passwordHash !== undefined || kept.link?.isReset === true }
      }
    })
    // A subscription names only the time of its sign-in, so the new id does not end it.
    const subscriptions = records.collection(pushRecords.device)
    for (const ended of withFactors ? [subscriptions, accounts.passkeys] : [subscriptions]) {
      for await (const { key } of ended.all(name)) await ended.delete(name, key)
    }
  },
  async record({ name, collection, key, fields }, { records }) {
    const declaration = collections.find(known => known.name === collection)
    if (declaration === undefined) throw new RingsetError('USAGE', 'the collection is unknown')
    const stored = records.collection(declaration)
    if (fields === undefined) return await stored.delete(name, key)
    return await compareAndSet(async () => {
      const item = await stored.get(name, key)
      if (item === undefined) return false
      const merged = Object.entries({ ...(item.value as object), ...fields })
      const value = Object.fromEntries(merged.filter(([, field]) => field !== null))
      return (
        (await stored.put(name, key, value, { version: item.version, dueAtMs: item.dueAtMs })) ||
        conflict
      )
    })
  },
  async leave({ name, uid, isRemoved }, { asBackend }) {
    const group = asBackend().group(name)
    // An owner cannot be removed, but passes the group on by leaving.
    if (!isRemoved || (await group.info()).owner === uid)
      await asBackend().group(name, { uid }).leave()
    if (isRemoved) await group.remove([uid])
  },
  exclude({ name, uid, untilMs }, { asBackend }) {
    const change = { ...blankChange, action: 'remove' as const, uids: [uid], untilMs }
    const request = { uid: '', session: groupSession(name), id: randomInt(1, 2 ** 48), change }
    return asBackend().request(name, 'GROUP_CHANGE', request)
  },
  groupRole({ name, uid, role }, { asBackend }) {
    const group = asBackend().group(name)
    return role === 'owner'
      ? group.setOwner(uid)
      : group.setRole([uid], role).catch(ignoring('TARGET_IS_OWNER'))
  },
  mute: ({ name, uid, untilMs }, { asBackend }) =>
    asBackend().group(name).mute([uid], { untilMs }).catch(ignoring('TARGET_IS_OWNER')),
  groupSettings: ({ name, settings }, { asBackend }) => asBackend().group(name).update(settings),
  groupInvitation: ({ name }, { asBackend }) => asBackend().group(name).revokeInvitation(),
  dissolve: ({ name }, { asBackend }) => asBackend().group(name).dissolve(),
  roomBan: ({ name, uids }, { asBackend }) => asBackend().configureRoom(name, { ban: uids }),
  roomReadOnly: ({ name }, { asBackend }) => asBackend().configureRoom(name, { readOnly: true }),
  recall: ({ session, msgid, uid }, { asBackend }) => asBackend().recall({ uid, session, msgid }),
  audit({ entry: { action: _, ...entry } }, { records }) {
    const log = records.collection(
      entry.via === 'api' ? operatorRecords.auditOfKeys : operatorRecords.audit
    )
    const state = entry.state === 'running' ? 'stopped' : entry.state
    return records.write(operatorsOwner, [
      log.putting(
        entry.id,
        { ...entry, state, isAbandoned: true },
        { dueAtMs: entry.atMs + auditKeepMs }
      ),
      records.collection(operatorRecords.auditHead).putting('', entry.id)
    ])
  }
}
