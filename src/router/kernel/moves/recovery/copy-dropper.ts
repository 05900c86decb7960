import { isGroup, namesOfSession } from '@ringset/protocol/session.ts'
import type { KernelTerm } from '#kernel/leader/term.ts'
import { dropCommands } from '#kernel/state/fence/drop-commands.ts'
import { slotRowKey } from '#kernel/state/rows/row-keys.ts'
import { listingRows } from '#kernel/state/sessions/group-copies.ts'
import { type PrefixPage, propose, readPage, type Steps } from '../steps.ts'

/**
 * Completes the drop of a conflicting copy that `dropCopy` has begun: see drop-commands.ts. The
 * progress is in the log, so after a failed proposal or an election it simply starts again.
 */
export class CopyDropper {
  readonly #term: KernelTerm
  #steps: Steps | undefined

  constructor(term: KernelTerm) {
    this.#term = term
  }

  onSplit(): void {
    this.#steps = undefined
  }

  /** Called by the leader on every tick, whether or not the set is serving. */
  advance(): void {
    if (this.#steps !== undefined || this.#dropping() === undefined) return
    const steps = this.#drop(this.#dropping()!.session)
    const resume = (): void => {
      if (steps !== this.#steps) return
      const { done, value } = steps.next()
      if (done) this.#steps = undefined
      else value(resume)
    }
    this.#steps = steps
    resume()
  }

  #dropping() {
    const { machine, rows } = this.#term
    return machine.resumption.ofGroup(rows).dropping
  }

  *#drop(session: string): Steps {
    if (!(yield* this.#resetMembers(session))) return
    const limit = this.#term.limits.pageMessages
    while (this.#dropping()?.session === session) {
      if (!(yield* propose(this.#term, dropCommands.dropMessages, { limit }))) return
    }
  }

  /** Proposes `resetMembers` for the session's members. Returns false if a proposal fails. */
  *#resetMembers(session: string): Steps<boolean> {
    const { routes } = this.#term
    const reset = (uids: string[]) => propose(this.#term, dropCommands.resetMembers, { uids })
    if (!isGroup(session)) return yield* reset([...namesOfSession(session)])
    // The listings also name the users who have joined only in the abandoned history.
    const group = { slot: routes.homeSlot(session), session }
    for (const slot of this.#term.machine.copies.slotsOf(this.#term.rows, group)) {
      const prefix = slotRowKey(slot, listingRows, `${session}/`)
      for (let after: string | undefined = prefix; after !== undefined;) {
        const page: PrefixPage = yield* readPage(this.#term, prefix, after)
        if (!(yield* reset(page.rows.map(([key]) => key.slice(prefix.length))))) return false
        after = page.next
      }
    }
    return true
  }
}
