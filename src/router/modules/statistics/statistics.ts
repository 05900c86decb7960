import { countedDays, dayOf, tenantPartition } from '@ringset/protocol/features'
import type { ModuleTerm } from '#conversation/conversation.ts'
import type { Hooks } from '#conversation/hooks.ts'
import type { Host } from '#conversation/host.ts'
import type { MachineListener, RouterState } from '#conversation/router-state.ts'
import { commit, eachPage, retry } from '#kernel/leader/steps.ts'
import type { Steps } from '#kernel/leader/tasks.ts'
import { untilNewTable } from '#kernel/leader/tasks.ts'
import type { Leader, RouterModule } from '#kernel/module.ts'
import { ActiveUsers } from './leader/active-users.ts'
import type { StatisticsState } from './state/daily-counts.ts'
import { countsPrefix, DailyCounts } from './state/daily-counts.ts'
import { statisticsCommands } from './state/statistics-commands.ts'

type Ports = ModuleTerm & { readonly machine: StatisticsState }

const pageBytes = 16 * 1024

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
      tasks: [
        { run: () => countRealUsers(term), ignoresFence: true },
        { run: () => findUnsaved(term, activeUsers.changedTenants), workKind: 'sweep' }
      ],
      on: {
        wasConnected: (uid, wallMs) => activeUsers.add(uid, wallMs),
        tenantCounted: prefix => void activeUsers.changedTenants.add(prefix)
      }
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

/** Finds the tenants with recent counts, which an earlier process may not have saved. */
function* findUnsaved(term: Ports, changed: Set<string>): Steps {
  const { dailyCounts, tenants } = term.machine
  const start = countsPrefix + tenantPartition('')
  const firstDay = dayOf(term.env.wallMs()) - countedDays
  if (tenants.tenancy(term.rows).separator !== '') {
    yield* eachPage(term, countsPrefix, pageBytes, function* (page) {
      for (const prefix of page.flatMap(([key]) =>
        key.startsWith(start) ? key.slice(start.length) : []
      )) {
        const days = dailyCounts.of(term.rows, tenantPartition(prefix))
        if (days.some(({ day }) => day >= firstDay)) changed.add(prefix)
      }
      yield
    })
  }
  for (;;) yield untilNewTable
}
