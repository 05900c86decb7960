import { ignoring, RingsetError } from '@ringset/base'
import { pagesAfter } from '@ringset/base/async'
import type { ApiRequest } from '@ringset/net/rpc'
import { type GroupExtras, groupLimits, isLabel, namesPage } from '@ringset/protocol/packets'
import { teamRecords } from '@ringset/protocol/records'
import { featureLevels, hasLevel } from '@ringset/routing-table'
import {
  type Group,
  type GroupMember,
  type GroupSettings,
  type MemberQuery,
  sortedMembers
} from '@ringset/sdk/internal/client'
import { emptyExample, type Given } from '../example.ts'
import { type Call, inRange, type Methods, participants } from '../method.ts'
import { namePage, tenantFor } from '../name-pages.ts'
import { listPage } from '../page-token.ts'

interface OfGroup {
  readonly group: string
}

type Extras = { readonly [Field in keyof GroupExtras]?: Readonly<GroupExtras[Field]> }

const ofGroup = ({ group }: Given) => ({ group })
const ofNewGroup = ({ name }: Given) => ({ group: name })
const newMember = ({ group, name }: Given) => ({ group, uids: [name] })

/** The settings that decide who can enter a group, read it, and write to it. */
const accessSettings = [
  'joining',
  'adding',
  'history',
  'reading',
  'posting',
  'status',
  'formerMembers'
] as const

const statusChanges: Record<string, { verb: string; effect: string } | undefined> = {
  archived: {
    verb: 'Archive',
    effect: 'Its members can read it, but not write. You can restore it later.'
  },
  active: { verb: 'Restore', effect: 'Its members can write again.' }
}

function groupOf({ group }: OfGroup, { actor, idempotency }: Call, uid?: string): Group {
  return actor.group(group, { uid, key: idempotency?.contentId })
}

export async function shownGroup(request: OfGroup, call: Call) {
  const group = groupOf(request, call)
  const info =
    call.caller.actsAs === undefined
      ? await call.asBackend().labelledGroup(group.name)
      : { ...(await group.info()), labels: [] }
  // Anyone with the invitation code can change the membership. For a user, the router has already
  // checked permissions.
  const { caller } = call
  const isUser = caller.actsAs !== undefined && caller.bot === undefined
  const invitation = isUser || caller.hasScope('groups:write') ? info.invitation : undefined
  return { ...info, group: group.name, session: group.session, settings: info, invitation }
}

/** Throws BAD_REQUEST. */
function checkLabel(label: string): void {
  if (isLabel(label)) return
  const text = `a label must be 1 to ${groupLimits.labelBytes} bytes without spaces`
  throw new RingsetError('BAD_REQUEST', text)
}

/** Like `groupOf`, for a change that may have extras. Throws FORBIDDEN and BAD_REQUEST. */
function groupWith(request: OfGroup, call: Call, given: Extras): Group {
  const { labels, add = [], remove = [], ifVersion } = given
  if ((labels ?? ifVersion ?? add[0] ?? remove[0]) === undefined) return groupOf(request, call)
  if (call.caller.actsAs !== undefined)
    throw new RingsetError('FORBIDDEN', 'labels, add, remove and ifVersion need an API key')
  // A router of the previous release would ignore them.
  if (!hasLevel(call.table().table, featureLevels.groupLabels))
    throw new RingsetError('FEATURE_DISABLED')
  labels?.forEach(checkLabel)
  if (add.some(uid => remove.includes(uid)))
    throw new RingsetError('BAD_REQUEST', 'a user cannot be in both add and remove')
  const extras = { labels: labels && [...labels], add: [...add], remove: [...remove], ifVersion }
  return call.asBackend().groupWith(request.group, call.idempotency?.contentId, extras)
}

/** A page of the groups with a label. It merges one page of the index from each set. */
async function labelledPage(call: Call, label: string, request: ApiRequest<'listGroups'>) {
  checkLabel(label)
  const tenant = (await tenantFor(call, request.tenant))?.prefix
  const prefix = `${label} ${tenant ?? ''}`
  const index = call.records.collection(teamRecords.labelledGroup)
  const { items, ...page } = await listPage(call, `label ${prefix}`, request.pageToken, after =>
    index.find({ prefix, tenant, after, limit: namesPage })
  )
  return { ...page, names: items.map(({ owner }) => owner) }
}

/** Summarizes a list of users for the audit log. */
export const some = (uids: readonly string[]): string =>
  uids.length > 3 ? `${uids.length} users` : uids.join(', ')

export const groupMethods = {
  createGroup: {
    callers: ['user'],
    reveals: 'conversation',
    names: { group: 'group', owner: 'subject', members: 'target', labels: 'text' },
    retry: 'routers',
    paging: 'none',
    example: { request: ({ name, uid }) => ({ group: name, owner: uid, members: [uid] }) },
    audit: { of: 'all', title: ({ group }) => `Create group ${group}` },
    run(request, call) {
      const members = [...new Set([request.owner, ...request.members])]
      const labels = request.labels.length > 0 ? request.labels : undefined
      return groupWith(request, call, { labels }).create({
        ...(request.settings as GroupSettings),
        members
      })
    }
  },
  getGroup: {
    callers: participants,
    reveals: 'conversation',
    names: { group: 'group' },
    retry: 'safe',
    paging: 'whole',
    example: { request: ofGroup },
    run: shownGroup
  },
  listGroups: {
    callers: [],
    reveals: 'anything',
    names: { tenant: 'text', label: 'text' },
    retry: 'safe',
    paging: { items: 'groups' },
    example: emptyExample,
    async run(request, call) {
      const { label } = request
      const { names, ...page } = await (label === undefined
        ? namePage(call, 'groups', request)
        : labelledPage(call, label, request))
      const read = (group: string) => shownGroup({ group }, call).catch(ignoring('GROUP_NOT_FOUND'))
      // A group may have been deleted, or have lost the label, since its name was read.
      const groups = (await Promise.all(names.map(read))).flatMap(group =>
        group && (label === undefined || group.labels.includes(label)) ? group : []
      )
      return { groups, ...page }
    }
  },
  listGroupMembers: {
    callers: participants,
    reveals: 'conversation',
    names: { group: 'group', uids: 'user', prefix: 'text', only: 'text' },
    retry: 'safe',
    paging: { items: 'members' },
    example: { request: ofGroup },
    async run(request, call) {
      const { pageToken = '', pageSize = groupLimits.listedMembers, prefix, uids } = request
      inRange('pageSize', pageSize, 1, groupLimits.listedMembers)
      if (!/^\d{0,5}$/.test(pageToken)) throw new RingsetError('BAD_REQUEST', 'invalid pageToken')
      const only = request.only as MemberQuery['only']
      const query = { prefix, only, uids: uids.length > 0 ? uids : undefined }
      const group = groupOf(request, call)
      const members: GroupMember[] = []
      const read = (after: number) =>
        group.memberPage({ ...query, after, enough: pageSize - members.length })
      let nextPageToken: string | undefined
      for await (const page of pagesAfter(read, Number(pageToken))) {
        members.push(...page.members)
        nextPageToken = page.next?.toString()
        if (members.length >= pageSize) break
      }
      return { members: sortedMembers(members), nextPageToken }
    }
  },
  listGroupReaders: {
    callers: ['user', 'guest'],
    reveals: 'conversation',
    names: { group: 'group' },
    retry: 'safe',
    paging: 'whole',
    example: { after: 'createGroup', request: ({ name }) => ({ group: name, msgid: 1 }) },
    async run(request, call) {
      const group = groupOf(request, call)
      if (request.msgid === 0) return { read: [], unread: [], receipts: await group.receipts() }
      return { ...(await group.readBy(request.msgid)), receipts: [] }
    }
  },
  updateGroup: {
    callers: ['user'],
    reveals: 'conversation',
    names: { group: 'group', labels: 'text', add: 'target', remove: 'restricted' },
    retry: 'routers',
    paging: 'none',
    example: { request: ({ group, name }) => ({ group, settings: { title: name } }) },
    audit: {
      of: ({ settings, add, remove }) =>
        add.length + remove.length > 0 || accessSettings.some(name => settings?.[name]),
      title: ({ group, settings, add, remove }) =>
        `${statusChanges[settings?.status ?? '']?.verb ?? 'Change'} group ${group}` +
        (add.length > 0 ? `, add ${some(add)}` : '') +
        (remove.length > 0 ? `, remove ${some(remove)}` : '')
    },
    confirmation: {
      effects: ({ settings }) => [
        statusChanges[settings?.status ?? '']?.effect ?? 'Changes its settings.'
      ],
      result: () => 'The group was updated.'
    },
    run(request, call) {
      const { settings, clearLabels, add, remove, ifVersion } = request
      const labels = request.labels.length > 0 || clearLabels ? request.labels : undefined
      if ((settings ?? labels ?? add[0] ?? remove[0]) === undefined)
        throw new RingsetError(
          'BAD_REQUEST',
          'settings, labels, clearLabels, add or remove is required'
        )
      const group = groupWith(request, call, { labels, add, remove, ifVersion })
      return group.update((settings ?? {}) as GroupSettings)
    }
  },
  addGroupMembers: {
    callers: ['user'],
    reveals: 'conversation',
    names: { group: 'group', uids: 'target' },
    retry: 'routers',
    paging: 'none',
    example: { after: 'inviteAccount', request: newMember },
    audit: { of: 'all', title: ({ uids, group }) => `Add ${some(uids)} to group ${group}` },
    run: (request, call) => groupOf(request, call).add(request.uids)
  },
  removeGroupMembers: {
    callers: ['user'],
    reveals: 'conversation',
    names: { group: 'group', uids: 'restricted' },
    retry: 'routers',
    paging: 'none',
    example: { after: 'addGroupMembers', request: newMember },
    audit: { of: 'all', title: ({ uids, group }) => `Remove ${some(uids)} from group ${group}` },
    run: (request, call) => groupOf(request, call).remove(request.uids)
  },
  declineGroupRequests: {
    callers: ['user'],
    reveals: 'conversation',
    names: { group: 'group', uids: 'restricted' },
    retry: 'routers',
    paging: 'none',
    example: { after: 'inviteAccount', request: newMember },
    audit: { of: 'people', title: ({ uids, group }) => `Decline ${some(uids)} in group ${group}` },
    run: (request, call) => groupOf(request, call).decline(request.uids)
  },
  joinGroup: {
    callers: ['user'],
    reveals: 'conversation',
    names: { group: 'group', uid: 'subject', invitation: 'text' },
    retry: 'routers',
    paging: 'none',
    example: {
      after: 'createGroupInvitation',
      request: ({ name, code, peer }) => ({ group: name, uid: peer, invitation: code })
    },
    audit: { of: 'all', title: ({ uid, group }) => `Let ${uid} join group ${group}` },
    run: async (request, call) => ({
      state: await groupOf(request, call, request.uid).join({ invitation: request.invitation })
    })
  },
  leaveGroup: {
    callers: participants,
    reveals: 'conversation',
    names: { group: 'group', uid: 'subject' },
    retry: 'routers',
    paging: 'none',
    example: { after: 'addGroupMembers', request: ({ group, name }) => ({ group, uid: name }) },
    audit: { of: 'all', title: ({ uid, group }) => `Let ${uid} leave group ${group}` },
    run: (request, call) => groupOf(request, call, request.uid).leave()
  },
  setGroupRole: {
    callers: ['user'],
    reveals: 'conversation',
    names: { group: 'group', uids: 'user' },
    retry: 'routers',
    paging: 'none',
    example: {
      after: 'addGroupMembers',
      request: given => ({ ...newMember(given), role: 'admin' })
    },
    audit: {
      of: 'all',
      title: ({ uids, group, role }) => `Make ${some(uids)} ${role} of group ${group}`
    },
    confirmation: {
      effects: ({ role }) =>
        role === 'owner' ? ['The current owner becomes an admin of the group.'] : [],
      result: () => 'The role was changed.'
    },
    async run(request, call) {
      const { uids, role } = request
      const group = groupOf(request, call)
      if (role !== 'owner') return await group.setRole(uids, role as 'member' | 'admin')
      if (uids.length > 1) throw new RingsetError('BAD_REQUEST', 'a group can have only one owner')
      return await group.setOwner(uids[0]!)
    }
  },
  muteGroupMembers: {
    callers: ['user'],
    reveals: 'conversation',
    // The router refuses users who are not members, and a tenant may restrict any member.
    names: { group: 'group', uids: 'text' },
    retry: 'routers',
    paging: 'none',
    example: { after: 'addGroupMembers', request: newMember },
    audit: { of: 'all', title: ({ uids, group }) => `Mute ${some(uids)} in group ${group}` },
    run: (request, call) => groupOf(request, call).mute(request.uids, { untilMs: request.untilMs })
  },
  unmuteGroupMembers: {
    callers: ['user'],
    reveals: 'conversation',
    // The router refuses users who are not members, and a tenant may restrict any member.
    names: { group: 'group', uids: 'text' },
    retry: 'routers',
    paging: 'none',
    example: { after: 'muteGroupMembers', request: newMember },
    audit: { of: 'all', title: ({ uids, group }) => `Unmute ${some(uids)} in group ${group}` },
    run: (request, call) => groupOf(request, call).unmute(request.uids)
  },
  createGroupInvitation: {
    callers: ['user'],
    reveals: 'conversation',
    names: { group: 'group' },
    retry: 'stored',
    paging: 'none',
    example: { after: 'createGroup', request: ofNewGroup },
    audit: { of: 'all', title: ({ group }) => `Create an invitation to group ${group}` },
    run: ({ group, expiresAtMs }, { actor }) => actor.group(group).invite({ expiresAtMs })
  },
  revokeGroupInvitation: {
    callers: ['user'],
    reveals: 'conversation',
    names: { group: 'group' },
    retry: 'revokes',
    paging: 'none',
    example: { after: 'createGroupInvitation', request: ofNewGroup },
    audit: { of: 'all', title: ({ group }) => `Revoke the invitation to group ${group}` },
    run: ({ group }, { actor }) => actor.group(group).revokeInvitation()
  },
  dissolveGroup: {
    callers: ['user'],
    reveals: 'conversation',
    names: { group: 'group' },
    retry: 'routers',
    paging: 'none',
    example: { after: 'createGroup', request: ofNewGroup },
    audit: { of: 'all', title: ({ group }) => `Dissolve group ${group}` },
    run: (request, call) => groupOf(request, call).dissolve()
  },
  deleteGroup: {
    callers: ['user'],
    reveals: 'conversation',
    names: { group: 'group' },
    retry: 'routers',
    paging: 'none',
    example: { after: 'createGroup', request: ofNewGroup },
    audit: { of: 'all', title: ({ group }) => `Delete group ${group}` },
    confirmation: {
      effects: () => [
        'Deletes its messages and files for all members, also from the archive and from devices.',
        'This cannot be undone, and its name cannot be used again.'
      ],
      result: () => 'The group was deleted.'
    },
    run: (request, call) => groupOf(request, call).delete()
  }
} satisfies Partial<Methods>
