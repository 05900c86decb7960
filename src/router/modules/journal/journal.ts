import type { ModuleTerm } from '#conversation/conversation.ts'
import type { Hooks, JournalView } from '#conversation/hooks.ts'
import type { RouterState } from '#conversation/router-state.ts'
import type { Leader, RouterModule } from '#kernel/module.ts'
import { ArchiveWatch } from './leader/archive-watch.ts'
import { EventSource } from './leader/event-source.ts'
import { JournalLimits } from './leader/journal-limits.ts'
import {
  configureJournal,
  reportLostConnections,
  trimJournal
} from './leader/journal-maintenance.ts'
import type { JournalTerm } from './leader/journal-term.ts'
import { journalHandlers } from './leader/request-handlers.ts'
import { deadLetterCommands } from './state/dead-letter-commands.ts'
import type { JournalState } from './state/journal.ts'
import { Journal } from './state/journal.ts'
import { journalCommands } from './state/journal-commands.ts'

type Ports = ModuleTerm & JournalTerm

/** The journal of events, from which sinks and the archive are fed: see docs/build/events.md. */
export const journalModule = {
  tables: ({ catalog, eras, divisions, history }: RouterState) => {
    const journal = new Journal(catalog, eras, divisions, history)
    return { journal, journalView: journal satisfies JournalView }
  },
  commands: { ...journalCommands, ...deadLetterCommands },
  hooks: ({ journal }: JournalState): Hooks => ({
    messageAdded: (entry, { slot, session, latest }) =>
      journal.add(entry, slot, { type: 'message', session, msgid: latest }),
    planMessage: ({ rows, attempt }, slot) =>
      void attempt(() => journal.settings.ofGroup(rows).enabled && journal.head(rows, slot)),
    read: (entry, slot, cursor) => journal.add(entry, slot, { type: 'read', ...cursor }),
    connectionsChanged: (entry, user, routes, reason) =>
      journal.addPresence(entry, user, routes, reason)
  }),

  leader(term: Ports) {
    const journalLimits = new JournalLimits(term)
    const events = new EventSource(term)
    const archiveWatch = new ArchiveWatch(term)
    return {
      shares: { journalLimits, events, archiveWatch },
      parts: [journalLimits.grace, archiveWatch],
      tasks: [
        journalLimits,
        archiveWatch,
        { run: () => configureJournal(term, journalLimits), ignoresFence: true },
        { run: () => trimJournal(term, journalLimits), workKind: 'sweep' },
        { run: () => reportLostConnections(term), workKind: 'sweep' }
      ],
      handlers: journalHandlers({ ...term, events })
    } satisfies Leader
  }
} satisfies RouterModule<JournalState, Ports>
