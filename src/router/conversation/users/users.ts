import type { MachineListener, RouterState } from '#conversation/router-state.ts'
import type { SubjectTerm } from '#conversation/term.ts'
import type { Leader, RouterModule } from '#kernel/module.ts'
import { Leases } from './leader/leases.ts'
import { LockOutNotices } from './leader/lock-out-notices.ts'
import { userHandlers } from './leader/user-handlers.ts'
import { lockOutCommands } from './state/lock-out-commands.ts'
import { userCommands } from './state/user-commands.ts'

/** Users' connections, access and presence, and the leases of the gateways. */
export const usersSubject = {
  commands: { ...userCommands, ...lockOutCommands },

  leader(term: SubjectTerm) {
    const leases = new Leases(term)
    const { evictions } = leases
    const notices = new LockOutNotices(term)
    return {
      shares: { leases, lockOutNotices: notices },
      tasks: notices.tasks,
      parts: [leases],
      handlers: userHandlers({ ...term, leases, notices }),
      packets: {
        OVERDUE_LEASES: (from, received) => leases.onOverdue(from, received),
        LOCK_OUTS: (from, received) => notices.onRequest(from, received)
      },
      on: {
        noticeQueued: () => {
          notices.hasQueued = true
        },
        registered: (route, replaced) => evictions.registered(route, replaced),
        ended: (routes, reason) => evictions.ended(routes, reason),
        unregistered: route => evictions.unregistered(route)
      }
    } satisfies Leader<MachineListener>
  }
} satisfies RouterModule<RouterState, SubjectTerm>
