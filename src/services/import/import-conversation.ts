import { RingsetError } from '../../base/errors.ts'
import type { ApiRequest, ApiResponse } from '../../net/rpc/api-calls.ts'
import { groupLimits } from '../../protocol/packets/group-layouts.ts'
import { recordLimits } from '../../protocol/packets/record-kinds.ts'
import type { RetentionPolicy } from '../../protocol/packets/retention-kinds.ts'
import { importRecords } from '../../protocol/records/import-records.ts'
import { isGroup, isUid, p2pSession, parseSession } from '../../protocol/session.ts'
import { ignoring, type TeamPorts } from '../team/team-ports.ts'
import { erasedAmong, inBatches, originKey, uniqueName } from './origin.ts'

type Request = ApiRequest<'importConversation'>

/** Creates or finds a conversation, and adds each member once. See `ImportConversation`. */
export async function importConversation(
  ports: TeamPorts,
  request: Request
): Promise<ApiResponse<'importConversation'>> {
  const { backend, config, records } = ports
  const conversations = records.collection(importRecords.conversation)
  const key = originKey(ports, request)
  const erased = await erasedAmong(ports, request.members)
  const members = [...new Set(request.members)].filter(uid => !erased.has(uid))
  const known = (await conversations.get(key))?.value
  const session =
    known?.session ??
    (request.name === undefined ? pairOf(request.members) : await newGroup(ports, request, members))
  const owner = parseSession(session).routingKey
  if (!request.dryRun) {
    if (known === undefined) await conversations.put(key, '', { session, isComplete: false })
    if (isGroup(session)) await addMembers(ports, key, owner, members)
    if (!known?.isComplete) {
      if (isGroup(session) && request.archived)
        await backend.group(owner).update({ status: 'archived' })
      await conversations.put(key, '', { session, isComplete: true })
    }
  }
  const progress = (await records.collection(importRecords.progress).get(owner, key))?.value
  const isMissing = request.dryRun && known === undefined && isGroup(session)
  // Any session of the same slot has the policy that a new group will inherit.
  const retention = await ports.request(owner, 'RETENTION', {
    uid: '',
    session: isMissing ? p2pSession(owner, owner) : session,
    version: 0,
    policy: undefined
  })
  const hasArchive = config.events.sinks.some(({ type }) => type === 'postgres')
  const deleting = [
    ...(isMissing ? [] : [retention.policy]),
    ...(hasArchive ? [] : [retention.inherited])
  ]
  const lowest = (name: keyof RetentionPolicy) =>
    deleting
      .map(one => one[name])
      .filter(Boolean)
      .sort((a, b) => a - b)[0]
  return {
    session,
    position: progress?.position ?? 0,
    inUse: !isMissing && (await isInUse(ports, session)),
    maxAgeMs: lowest('maxAgeMs'),
    maxCount: lowest('maxCount'),
    bodyBytes: config.limits.bodyBytes,
    fileBytes: config.files.maxBytes
  }
}

/** Whether the newest message is not from an import. */
async function isInUse({ backend }: TeamPorts, session: string): Promise<boolean> {
  const { routingKey } = parseSession(session)
  const reader = isGroup(session) ? (await backend.group(routingKey).info()).owner : routingKey
  if (!reader) throw new RingsetError('GROUP_DISSOLVED')
  const { messages } = await backend.historyBefore(reader, session, Number.MAX_SAFE_INTEGER, 1)
  return messages.some(({ importedAtMs, type }) => importedAtMs === undefined && type !== 'break')
}

function pairOf(members: readonly string[]): string {
  if (members.length > 2)
    throw new RingsetError('BAD_REQUEST', 'a conversation without a name has two members')
  return p2pSession(members[0]!, members.at(-1)!)
}

/** Never uses an existing group: any user could have created it to receive a private history. */
async function newGroup(
  ports: TeamPorts,
  request: Request,
  members: readonly string[]
): Promise<string> {
  const { prefix, source, name, title = name, description, open, dryRun } = request
  if (members.length === 0) throw new RingsetError('USER_UNKNOWN', 'all members are erased')
  if (members.length > groupLimits.members) throw new RingsetError('GROUP_FULL')
  const names = [name, `${name}-${source}`, `_${uniqueName(request)}`].map(one => prefix + one)
  for (const one of names.filter(one => isUid(one) && ports.directory.prefixOf(one) === prefix)) {
    // With the key, the repetition of a creation also reports a change.
    const group = ports.backend.group(one, { key: originKey(ports, request) })
    const settings = {
      title: one === names[0] ? title : `${title} (${source})`,
      description,
      joining: open ? 'open' : 'closed',
      history: 'all'
    } as const
    const isOurs = dryRun
      ? (await group.info().catch(ignoring('GROUP_NOT_FOUND'))) === undefined
      : (
          await group
            .create({ ...settings, members: members.slice(0, groupLimits.changeUsers) })
            .catch(ignoring('GROUP_EXISTS'))
        )?.changed
    if (isOurs) return group.session
  }
  throw new RingsetError('GROUP_EXISTS')
}

async function addedMembers(
  { records }: TeamPorts,
  key: string,
  group: string
): Promise<Set<string>> {
  const uids = new Set<string>()
  for await (const one of records.collection(importRecords.member).all(group, `${key}/`))
    uids.add(one.key.slice(key.length + 1))
  return uids
}

/** A user who has left since an earlier run stays outside. */
async function addMembers(
  ports: TeamPorts,
  key: string,
  group: string,
  uids: readonly string[]
): Promise<void> {
  const { backend, records } = ports
  const added = await addedMembers(ports, key, group)
  const missing = uids.filter(uid => !added.has(uid))
  if (missing.length > 0) await backend.group(group).add(missing)
  const changes = missing.map(uid =>
    records.collection(importRecords.member).putting(`${key}/${uid}`, 0)
  )
  while (changes.length > 0) await records.write(group, changes.splice(0, recordLimits.changes))
}

/** Marks the imported messages as read. Rejects with ROUTER_BEHIND while a copy lacks some. */
export async function markRead(ports: TeamPorts, key: string, session: string): Promise<void> {
  const parts = parseSession(session)
  const owner = parts.routingKey
  const progresses = ports.records.collection(importRecords.progress)
  const progress = await progresses.get(owner, key)
  if (progress === undefined || progress.value.isRead) return
  const { msgid } = progress.value
  const read = (uid: string, to: number) => ports.request(uid, 'READ', { uid, session, msgid: to })
  const present =
    parts.type === 'p2p'
      ? parts.members
      : (await ports.backend.group(owner).members()).map(one => one.uid)
  const former = await addedMembers(ports, key, owner)
  await inBatches(present, async uid => {
    former.delete(uid)
    if ((await read(uid, msgid)).latest < msgid) throw new RingsetError('ROUTER_BEHIND')
  })
  await inBatches([...former], async uid => {
    const range = { uid, session, from: msgid, limit: 1, copy: false }
    const atHome = await ports.request(owner, 'HISTORY_READ', range).catch(ignoring('NOT_MEMBER'))
    const last = Math.min(atHome?.latest ?? 0, msgid)
    if ((await read(uid, last)).latest < last) throw new RingsetError('ROUTER_BEHIND')
  })
  await progresses.put(
    owner,
    key,
    { ...progress.value, isRead: true },
    { version: progress.version }
  )
}
