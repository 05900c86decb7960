import type { quotasSubject } from '#conversation/retention/quotas.ts'
import { startRevocationLog } from '#conversation/revocations/leader/revocation-start.ts'
import type { MachineListener, RouterState } from '#conversation/router-state.ts'
import type { SharesOf, SubjectTerm } from '#conversation/term.ts'
import type { Leader, RouterModule } from '#kernel/module.ts'
import { RecordRequests } from './leader/record-requests.ts'
import { recordHandlers } from './leader/request-handlers.ts'
import { recordCommands } from './state/record-commands.ts'

type Ports = SubjectTerm<SharesOf<typeof quotasSubject>>

/** Records, and the revocation log that follows their changes. */
export const recordsSubject = {
  commands: recordCommands,

  leader(term: Ports) {
    const records = new RecordRequests(term, term.fence, term.tenantQuota)
    return {
      tasks: [{ run: () => startRevocationLog(term), ignoresFence: true }],
      handlers: recordHandlers({ ...term, records }),
      on: { recordDue: dueAtMs => records.scheduled(dueAtMs) }
    } satisfies Leader<MachineListener>
  }
} satisfies RouterModule<RouterState, Ports>
