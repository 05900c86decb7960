import type { deliverySubject } from '#conversation/delivery/delivery.ts'
import type { groupsSubject } from '#conversation/groups/groups.ts'
import type { inboxSubject } from '#conversation/inbox/inbox.ts'
import type { quotasSubject } from '#conversation/retention/quotas.ts'
import type { RouterState } from '#conversation/router-state.ts'
import type { syncSubject } from '#conversation/sync/sync.ts'
import type { SharesOf, SubjectTerm } from '#conversation/term.ts'
import type { Leader, RouterModule } from '#kernel/module.ts'
import { Appends } from './leader/appends.ts'
import { MessagePlans } from './leader/message-plans.ts'
import { Quotas } from './leader/quotas.ts'
import { conversationHandlers } from './leader/request-handlers.ts'
import { sessionHandlers } from './leader/session-handlers.ts'
import { cursorCommands } from './state/cursor-commands.ts'
import { importCommands } from './state/import-commands.ts'
import { legacyMergeCommands } from './state/legacy-merge.ts'

type Ports = SubjectTerm<
  SharesOf<typeof quotasSubject> &
    SharesOf<typeof groupsSubject> &
    SharesOf<typeof deliverySubject> &
    SharesOf<typeof syncSubject> &
    SharesOf<typeof inboxSubject>
>

/** The number of queued messages at which a leader starts dropping signals. */
const busyRequests = 256

/** Sending and reading messages. */
export const messagesSubject = {
  commands: { ...cursorCommands, ...importCommands, ...legacyMergeCommands },

  leader(term: Ports) {
    const quotas = new Quotas(term.env, term.limits)
    const plans = new MessagePlans(term)
    const appends = new Appends({ ...term, quotas, plans })
    return {
      shares: { appends, plans },
      parts: [plans, appends],
      handlers: { ...sessionHandlers(term), ...conversationHandlers({ ...term, quotas }) },
      packets: {
        APPEND: (from, request) => appends.onAppend(from, request),
        SIGNAL(from, { payload }) {
          if (appends.waiting < busyRequests) term.notices.signal(from, payload)
        }
      }
    } satisfies Leader
  }
} satisfies RouterModule<RouterState, Ports>
