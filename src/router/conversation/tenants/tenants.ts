import type { MachineListener, RouterState } from '#conversation/router-state.ts'
import type { SubjectTerm } from '#conversation/term.ts'
import { commit, retry } from '#kernel/leader/steps.ts'
import { type Steps, untilNewTable } from '#kernel/leader/tasks.ts'
import type { Leader, RouterModule } from '#kernel/module.ts'
import { TenantRetention } from './leader/tenant-retention.ts'
import { tenantCommands } from './state/tenant-commands.ts'

/** The set's copy of the separator and of the tenants' rules: see state/tenants.ts. */
export const tenantsSubject = {
  commands: tenantCommands,

  leader(term: SubjectTerm) {
    const retention = new TenantRetention(term)
    return {
      tasks: [{ run: () => logSeparator(term), ignoresFence: true }, retention],
      on: {
        tenantUnscheduled: () => {
          retention.hasWork = true
        }
      }
    } satisfies Leader<MachineListener>
  }
} satisfies RouterModule<RouterState, SubjectTerm>

function* logSeparator(term: SubjectTerm): Steps {
  const separator = term.env.table().table?.tenantSeparator
  if (separator === undefined || separator === term.machine.tenants.tenancy(term.rows).separator)
    yield untilNewTable
  else yield* retry(() => commit(term, tenantCommands.useTenantSeparator, { separator }))
}
