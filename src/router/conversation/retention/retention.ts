import type { groupsSubject } from '#conversation/groups/groups.ts'
import type { MachineListener, RouterState } from '#conversation/router-state.ts'
import type { SharesOf, SubjectTerm } from '#conversation/term.ts'
import type { Leader, RouterModule } from '#kernel/module.ts'
import { Expiry } from './leader/expiry.ts'
import { keyExpiry } from './leader/key-expiry.ts'
import { logTime } from './leader/log-time.ts'
import { retentionHandlers } from './leader/request-handlers.ts'
import { SlotPolicies } from './leader/slot-policies.ts'
import type { quotasSubject } from './quotas.ts'
import { archiveCommands } from './state/archive-commands.ts'
import { retentionCommands } from './state/retention-commands.ts'

type Ports = SubjectTerm<SharesOf<typeof quotasSubject> & SharesOf<typeof groupsSubject>>

/** Deletes or archives the messages and idempotency keys that have expired. */
export const retentionSubject = {
  commands: { ...retentionCommands, ...archiveCommands },

  leader(term: Ports) {
    const { clock } = term
    const policies = new SlotPolicies(term)
    const expiry = new Expiry(term, term.groups)
    return {
      shares: { policies },
      parts: [clock, policies.grace],
      tasks: [
        { run: () => logTime(term) },
        policies,
        expiry,
        keyExpiry(term, 'key'),
        keyExpiry(term, 'retryId')
      ],
      handlers: retentionHandlers(term),
      packets: {
        CLOCK: (from, received) => clock.take(from, received),
        CLOCK_OK: (from, received) => clock.take(from, received)
      },
      on: { scheduled: dueMs => expiry.scheduled(dueMs) }
    } satisfies Leader<MachineListener>
  }
} satisfies RouterModule<RouterState, Ports>
