import type { Term } from '#conversation/term.ts'
import { propose } from '#kernel/leader/steps.ts'
import type { Steps } from '#kernel/leader/tasks.ts'
import { retentionCommands } from '../state/retention-commands.ts'

/** Logs the time regularly: see `DeletionClock.timeToLog`. */
export function* logTime(term: Term): Steps {
  const wallMs = term.clock.timeToLog()
  if (wallMs !== undefined) yield* propose(term, retentionCommands.noteTime, { wallMs })
}
