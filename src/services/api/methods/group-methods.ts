import { RingsetError } from '@ringset/base'
import { pagesAfter } from '@ringset/base/async'
import { groupLimits } from '@ringset/protocol/packets'
import {
  type Group,
  type GroupMember,
  type GroupSettings,
  type MemberQuery,
  sortedMembers
} from '@ringset/sdk/internal/client'
import { emptyExample, type Given } from '../example.ts'
import { type Call, inRange, type Methods, participants } from '../method.ts'
import { namePage } from '../name-pages.ts'

interface OfGroup {
  readonly group: string
}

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
  const info = await group.info()
  // Anyone with the invitation code can change the membership. For a user, the router has already
  // checked permissions.
  const { caller } = call
  const isUser = caller.actsAs !== undefined && caller.bot === undefined
  const invitation = isUser || caller.hasScope('groups:write') ? info.invitation : undefined
  return { ...info, group: group.name, session: group.session, settings: info, invitation }
}

/** Summarizes a list of users for the audit log. */
export const some = (uids: readonly string[]): string =>
  uids.length > 3 ? `${uids.length} users` : uids.join(', ')

export const groupMethods = {
  createGroup: {
    callers: ['user'],
    reveals: 'conversation',
    names: { group: 'group', owner: 'subject', members: 'target' },
    retry: 'routers',
    paging: 'none',
    example: { request: ({ name, uid }) => ({ group: name, owner: uid, members: [uid] }) },
    audit: { of: 'all', title: ({ group }) => `Create group ${group}` },
    run(request, call) {
      const members = [...new Set([request.owner, ...request.members])]
      return groupOf(request, call).create({ ...(request.settings as GroupSettings), members })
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
    names: { tenant: 'text' },
    retry: 'safe',
    paging: { items: 'groups' },
    example: emptyExample,
    async run(request, call) {
      const { names, ...page } = await namePage(call, 'groups', request)
      const groups = await Promise.all(names.map(group => shownGroup({ group }, call)))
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
    names: { group: 'group' },
    retry: 'routers',
    paging: 'none',
    example: { request: ({ group, name }) => ({ group, settings: { title: name } }) },
    audit: {
      of: ({ settings }) => accessSettings.some(name => settings?.[name]),
      title: ({ group, settings }) =>
        `${statusChanges[settings?.status ?? '']?.verb ?? 'Change'} group ${group}`
    },
    confirmation: {
      effects: ({ settings }) => [
        statusChanges[settings?.status ?? '']?.effect ?? 'Changes its settings.'
      ],
      result: () => 'The group was updated.'
    },
    run: (request, call) => groupOf(request, call).update(request.settings as GroupSettings)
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
