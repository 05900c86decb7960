import { isGroup, namesOfSession } from '@ringset/protocol'
import { commit, eachPage } from '#kernel/leader/steps.ts'
import { idle, type Signal, type Steps } from '#kernel/leader/tasks.ts'
import type { KernelTerm } from '#kernel/leader/term.ts'
import { dropCommands } from '#kernel/state/fence/drop-commands.ts'
import { slotRowKey } from '#kernel/state/rows/row-keys.ts'
import { listingRows } from '#kernel/state/sessions/group-copies.ts'

const pageBytes = 16 * 1024

/**
 * The task that completes the drop of a conflicting copy: see drop-commands.ts. The progress is in
 * the log, so after a failed proposal or an election it simply starts again.
 * @param dropBegun raised when a `dropCopy` command has been applied.
 */
export function* dropCopies(term: KernelTerm, dropBegun: Signal): Steps {
  const dropping = () => term.machine.resumption.ofGroup(term.rows).dropping?.session
  for (; ; yield dropping() === undefined ? idle(dropBegun) : 0) {
    const session = dropping()
    let mayContinue = session !== undefined && (yield* resetMembers(term, session))
    while (mayContinue && dropping() === session) {
      const limit = term.limits.pageMessages
      mayContinue = yield* commit(term, dropCommands.dropMessages, { limit })
    }
  }
}

/** Proposes `resetMembers` for the session's members. Returns false if a proposal fails. */
function* resetMembers(term: KernelTerm, session: string): Steps<boolean> {
  const reset = (uids: string[]) => commit(term, dropCommands.resetMembers, { uids })
  if (!isGroup(session)) return yield* reset([...namesOfSession(session)])
  // The listings also name the users who have joined only in the abandoned history.
  const group = { slot: term.routes.homeSlot(session), session }
  for (const slot of term.machine.copies.slotsOf(term.rows, group)) {
    const prefix = slotRowKey(slot, listingRows, `${session}/`)
    const isReset = yield* eachPage(term, prefix, pageBytes, rows =>
      reset(rows.map(([key]) => key.slice(prefix.length)))
    )
    if (!isReset) return false
  }
  return true
}
