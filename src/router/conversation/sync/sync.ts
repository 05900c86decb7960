import type { MachineListener, RouterState } from '#conversation/router-state.ts'
import type { SubjectTerm } from '#conversation/term.ts'
import type { Leader, RouterModule } from '#kernel/module.ts'
import { ChangeIndex } from './leader/change-index.ts'
import { FormerChanges } from './leader/former-changes.ts'
import { StartTimes } from './leader/start-times.ts'

/** The indexes that let a device catch up without comparing all of its user's conversations. */
export const syncSubject = {
  leader(term: SubjectTerm) {
    const changes = new ChangeIndex(term, term.limits.indexedChanges)
    const startTimes = new StartTimes(term)
    return {
      shares: { changes, startTimes, formerChanges: new FormerChanges(term, changes) },
      tasks: [startTimes],
      on: { stored: (session, atMs) => startTimes.stored(session, atMs) }
    } satisfies Leader<MachineListener>
  }
} satisfies RouterModule<RouterState, SubjectTerm>
