import type { Host } from '#conversation/host.ts'
import type { quotasSubject } from '#conversation/retention/quotas.ts'
import type { MachineListener, RouterState } from '#conversation/router-state.ts'
import type { SharesOf, SubjectTerm } from '#conversation/term.ts'
import type { Leader, RouterModule } from '#kernel/module.ts'
import { GroupRequests } from './leader/group-requests.ts'
import { LeftGroups } from './leader/left-groups.ts'
import { OnlineUsers } from './leader/online-users.ts'
import { groupHandlers } from './leader/request-handlers.ts'
import { maintainRosters } from './leader/roster-maintenance.ts'
import { groupCommands } from './state/group-commands.ts'

type Ports = SubjectTerm<SharesOf<typeof quotasSubject>>

const newOnlineUsers = (host: Host): OnlineUsers => new OnlineUsers(host)

/** Groups and their rosters. */
export const groupsSubject = {
  commands: groupCommands,

  leader(term: Ports) {
    const groups = new GroupRequests(term)
    const leftGroups = new LeftGroups(term)
    const online = term.lasting(newOnlineUsers)
    return {
      shares: { groups, leftGroups, online },
      parts: [online, leftGroups],
      tasks: [{ run: () => maintainRosters(term, groups), workKind: 'sweep' }],
      handlers: groupHandlers({ ...term, groups }),
      on: {
        connectionsChanged: (slot, uid) => online.connectionsChanged(slot, uid),
        largeGroupChanged: () => online.request(),
        membersChanged: (row, uids) => groups.memberSlots.membersChanged(row, uids)
      }
    } satisfies Leader<MachineListener>
  }
} satisfies RouterModule<RouterState, Ports>
