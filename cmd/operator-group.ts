import { RingsetError } from '@ringset/base'
import { pagesOf } from '@ringset/base/async'
import type { ApiCalls } from '@ringset/net/rpc'
import { groupSession } from '@ringset/protocol'
import { groupLimits } from '@ringset/protocol/packets'
import {
  type Group,
  type GroupInfo,
  type GroupMember,
  sortedMembers
} from '@ringset/sdk/internal/client'

/**
 * Accesses a group through the server API, so that `ringset group` behaves the same with and
 * without `--as`. The uids are `exact`, because `resolveUsers` has checked them.
 */
export function operatorGroup(
  api: ApiCalls,
  group: string
): Omit<Group, 'transfer' | 'memberPage'> {
  const needsUser = () => Promise.reject(new RingsetError('USAGE', 'give --as <uid>'))
  return {
    name: group,
    session: groupSession(group),
    async create({ members = [], ...settings } = {}) {
      const [owner] = members
      if (owner === undefined) throw new RingsetError('USAGE', 'specify --as or --members')
      return await api.createGroup({ group, owner, members, settings, exact: true })
    },
    async info() {
      const { group: name, session: _, settings, ...info } = await api.getGroup({ group })
      return {
        name,
        ...settings,
        ...info,
        state: 'none',
        role: 'member',
        mutedUntilMs: 0
      } as GroupInfo
    },
    async members({ prefix, uids, only, limit } = {}) {
      const pageSize = limit && Math.min(limit, groupLimits.listedMembers)
      const query = { group, prefix, uids: uids ?? [], only, pageSize }
      const members: GroupMember[] = []
      for await (const page of pagesOf(place => api.listGroupMembers({ ...query, ...place }))) {
        members.push(...(page.members as GroupMember[]))
        if (limit !== undefined && members.length >= limit) break
      }
      return sortedMembers(members).slice(0, limit)
    },
    async readBy(msgid) {
      const { read, unread } = await api.listGroupReaders({ group, msgid })
      return { read: [...read], unread: [...unread] }
    },
    receipts: async () => (await api.listGroupReaders({ group })).receipts,
    update: settings => api.updateGroup({ group, settings }),
    add: uids => api.addGroupMembers({ group, uids, exact: true }),
    remove: uids => api.removeGroupMembers({ group, uids, exact: true }),
    decline: uids => api.declineGroupRequests({ group, uids, exact: true }),
    setRole: (uids, role) => api.setGroupRole({ group, uids, role }),
    setOwner: uid => api.setGroupRole({ group, uids: [uid], role: 'owner' }),
    mute: (uids, { untilMs } = {}) => api.muteGroupMembers({ group, uids, untilMs }),
    unmute: uids => api.unmuteGroupMembers({ group, uids }),
    async invite({ expiresAtMs } = {}) {
      const { code } = await api.createGroupInvitation({ group, expiresAtMs })
      return { code, expiresAtMs }
    },
    revokeInvitation: () => api.revokeGroupInvitation({ group }),
    dissolve: () => api.dissolveGroup({ group }),
    delete: () => api.deleteGroup({ group }),
    join: needsUser,
    leave: needsUser,
    successor: needsUser
  }
}
