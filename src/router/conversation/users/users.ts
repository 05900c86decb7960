import type { MachineListener, RouterState } from '#conversation/router-state.ts'
import type { SubjectTerm } from '#conversation/term.ts'
import type { Leader, RouterModule } from '#kernel/module.ts'
import { Leases } from './leader/leases.ts'
import { userHandlers } from './leader/user-handlers.ts'
import { userCommands } from './state/user-commands.ts'

/** Users' connections, access and presence, and the leases of the gateways. */
export const usersSubject = {
  commands: userCommands,

  leader(term: SubjectTerm) {
    const leases = new Leases(term)
    const { evictions } = leases
    return {
      shares: { leases },
      parts: [leases],
      handlers: userHandlers({ ...term, leases }),
      packets: { OVERDUE_LEASES: (from, received) => leases.onOverdue(from, received) },
      on: {
        registered: (route, replaced) => evictions.registered(route, replaced),
        ended: (routes, reason) => evictions.ended(routes, reason),
        unregistered: route => evictions.unregistered(route)
      }
    } satisfies Leader<MachineListener>
  }
} satisfies RouterModule<RouterState, SubjectTerm>
