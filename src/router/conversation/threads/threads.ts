import type { inboxSubject } from '#conversation/inbox/inbox.ts'
import type { RouterState } from '#conversation/router-state.ts'
import type { SharesOf, SubjectTerm } from '#conversation/term.ts'
import type { Leader, RouterModule } from '#kernel/module.ts'
import { threadHandlers } from './leader/request-handlers.ts'
import { ThreadedSessions } from './leader/threaded-sessions.ts'

type Ports = SubjectTerm<SharesOf<typeof inboxSubject>>

/** Threads and mentions. */
export const threadsSubject = {
  leader(term: Ports) {
    const threaded = new ThreadedSessions(term, term.orders)
    return { handlers: threadHandlers({ ...term, threaded }) } satisfies Leader
  }
} satisfies RouterModule<RouterState, Ports>
