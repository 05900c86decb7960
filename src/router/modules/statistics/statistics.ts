import type { ModuleTerm } from '#conversation/conversation.ts'
import type { Hooks } from '#conversation/hooks.ts'
import type { Host } from '#conversation/host.ts'
import type { MachineListener, RouterState } from '#conversation/router-state.ts'
import { commit, retry } from '#kernel/leader/steps.ts'
import type { Steps } from '#kernel/leader/tasks.ts'
import { untilNewTable } from '#kernel/leader/tasks.ts'
import type { Leader, RouterModule } from '#kernel/module.ts'
import { ActiveUsers } from './leader/active-users.ts'
import type { StatisticsState } from './state/daily-counts.ts'
import { DailyCounts } from './state/daily-counts.ts'
import { statisticsCommands } from './state/statistics-commands.ts'

type Ports = ModuleTerm & { readonly machine: StatisticsState }

const newActiveUsers = (host: Host): ActiveUsers => new ActiveUsers(host)

/** Daily counts of messages and users: see docs/operate/statistics.md. */
export const statisticsModule = {
  tables: (state: RouterState) => ({ dailyCounts: new DailyCounts(state.catalog, state) }),
  commands: statisticsCommands,
  hooks: ({ dailyCounts }: StatisticsState): Hooks => ({
    contentAccepted: (entry, session, senderOf) => dailyCounts.addMessage(entry, session, senderOf),
    userAdded: (entry, uid) => dailyCounts.addUser(entry, uid),
    connected: (entry, { slot, uid }) => dailyCounts.addConnection(entry, slot, uid)
  }),

  leader(term: Ports) {
    const activeUsers = term.lasting(newActiveUsers)
    return {
      shares: { activeUsers },
      tasks: [{ run: () => countRealUsers(term), ignoresFence: true }],
      on: { wasConnected: (uid, wallMs) => activeUsers.add(uid, wallMs) }
    } satisfies Leader<MachineListener>
  }
} satisfies RouterModule<StatisticsState, Ports>

/** Switches the log to the current counting rules. Every log starts with the oldest rules. */
function* countRealUsers(term: Ports): Steps {
  if (!term.machine.dailyCounts.countsRealUsers(term.rows)) {
    yield* retry(() => commit(term, statisticsCommands.countRealUsers, {}))
  }
  yield untilNewTable
}
