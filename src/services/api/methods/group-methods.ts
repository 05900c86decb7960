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
import { type Call, inRange, type Methods } from '../method.ts'
import { namePage } from '../name-pages.ts'

interface OfGroup {
  readonly group: string
}
type OfUsers = OfGroup & { readonly uids: readonly string[] }
type OfUser = OfGroup & { readonly uid: string }

/**
 * Returns only the group's name for the ownership check, because a tenant may restrict any user in
 * its own groups.
 */
const groupName = ({ group }: OfGroup): string[] => [group]
const withUsers = ({ group, uids }: OfUsers): string[] => [group, ...uids]
const withUser = ({ group, uid }: OfUser): string[] => [group, uid]

/** The settings that decide who can enter a group, read it, and write to it. */
const accessSettings = ['joining', 'adding', 'history', 'reading', 'posting', 'status'] as const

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

async function shownGroup(request: OfGroup, call: Call) {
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
    audit: { of: 'all', title: ({ group }) => `Create group ${group}` },
    names: ({ group, owner, members }) => [group, owner, ...members],
    run(request, call) {
      const members = [...new Set([request.owner, ...request.members])]
      return groupOf(request, call).create({ ...(request.settings as GroupSettings), members })
    }
  },
  getGroup: { names: groupName, run: shownGroup },
  listGroups: {
    names: () => [],
    async run({ pageToken }, call) {
      const { names, ...page } = await namePage(call, 'groups', pageToken)
      const groups = await Promise.all(names.map(group => shownGroup({ group }, call)))
      return { groups, ...page }
    }
  },
  listGroupMembers: {
    names: ({ group, uids }) => [group, ...uids],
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
    names: groupName,
    async run(request, call) {
      const group = groupOf(request, call)
      if (request.msgid === 0) return { read: [], unread: [], receipts: await group.receipts() }
      return { ...(await group.readBy(request.msgid)), receipts: [] }
    }
  },
  updateGroup: {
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
    names: groupName,
    run: (request, call) => groupOf(request, call).update(request.settings as GroupSettings)
  },
  addGroupMembers: {
    audit: { of: 'all', title: ({ uids, group }) => `Add ${some(uids)} to group ${group}` },
    names: withUsers,
    run: (request, call) => groupOf(request, call).add(request.uids)
  },
  removeGroupMembers: {
    audit: { of: 'all', title: ({ uids, group }) => `Remove ${some(uids)} from group ${group}` },
    names: groupName,
    run: (request, call) => groupOf(request, call).remove(request.uids)
  },
  declineGroupRequests: {
    audit: { of: 'people', title: ({ uids, group }) => `Decline ${some(uids)} in group ${group}` },
    names: groupName,
    run: (request, call) => groupOf(request, call).decline(request.uids)
  },
  joinGroup: {
    audit: { of: 'all', title: ({ uid, group }) => `Let ${uid} join group ${group}` },
    names: withUser,
    run: async (request, call) => ({
      state: await groupOf(request, call, request.uid).join({ invitation: request.invitation })
    })
  },
  leaveGroup: {
    audit: { of: 'all', title: ({ uid, group }) => `Let ${uid} leave group ${group}` },
    names: withUser,
    run: (request, call) => groupOf(request, call, request.uid).leave()
  },
  setGroupRole: {
    audit: {
      of: 'all',
      title: ({ uids, group, role }) => `Make ${some(uids)} ${role} of group ${group}`
    },
    confirmation: {
      effects: ({ role }) =>
        role === 'owner' ? ['The current owner becomes an admin of the group.'] : [],
      result: () => 'The role was changed.'
    },
    names: withUsers,
    async run(request, call) {
      const { uids, role } = request
      const group = groupOf(request, call)
      if (role !== 'owner') return await group.setRole(uids, role as 'member' | 'admin')
      if (uids.length > 1) throw new RingsetError('BAD_REQUEST', 'a group can have only one owner')
      return await group.setOwner(uids[0]!)
    }
  },
  muteGroupMembers: {
    audit: { of: 'all', title: ({ uids, group }) => `Mute ${some(uids)} in group ${group}` },
    names: groupName,
    run: (request, call) => groupOf(request, call).mute(request.uids, { untilMs: request.untilMs })
  },
  unmuteGroupMembers: {
    audit: { of: 'all', title: ({ uids, group }) => `Unmute ${some(uids)} in group ${group}` },
    names: groupName,
    run: (request, call) => groupOf(request, call).unmute(request.uids)
  },
  createGroupInvitation: {
    audit: { of: 'all', title: ({ group }) => `Create an invitation to group ${group}` },
    names: groupName,
    // No idempotency key: a retry generates a new random code, which must be stored.
    run: ({ group, expiresAtMs }, { actor }) => actor.group(group).invite({ expiresAtMs })
  },
  revokeGroupInvitation: {
    audit: { of: 'all', title: ({ group }) => `Revoke the invitation to group ${group}` },
    names: groupName,
    run: (request, call) => groupOf(request, call).revokeInvitation()
  },
  dissolveGroup: {
    audit: { of: 'all', title: ({ group }) => `Dissolve group ${group}` },
    names: groupName,
    run: (request, call) => groupOf(request, call).dissolve()
  }
} satisfies Partial<Methods>
