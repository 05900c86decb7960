import type { SlotRun } from '@ringset/routing-table'
import { propose } from '#kernel/leader/steps.ts'
import type { Steps } from '#kernel/leader/tasks.ts'
import { isCommandError } from '../state/commands/command.ts'
import { slotCommands } from '../state/commands/slot-commands.ts'
import { idle, untilNewTable } from './tasks.ts'
import type { KernelTerm } from './term.ts'

/**
 * The epoch of the first table, in which slots have no previous owner. All later ownership changes
 * are moves.
 */
const firstEpoch = 1

/** Logs the group's ownership of the slots that it was assigned when the cluster was created. */
export function* takeInitialSlots(term: KernelTerm): Steps {
  for (let runs = untaken(term); runs.length > 0; runs = untaken(term)) {
    if (isCommandError(yield* propose(term, slotCommands.own, { runs }))) yield 0
    else yield idle()
  }
  yield untilNewTable
}

function untaken({ env, setId, machine, rows }: KernelTerm): Omit<SlotRun, 'setId'>[] {
  const runs: Omit<SlotRun, 'setId'>[] = []
  for (const run of env.table().table!.runs) {
    if (run.setId !== setId || run.slotEpoch !== firstEpoch) continue
    const { slotEpoch } = run
    const end = run.first + run.count
    for (let slot = run.first; slot < end; slot++) {
      if (machine.ownership.state(rows, slot) !== 'none') continue
      const first = slot
      while (slot < end && machine.ownership.state(rows, slot) === 'none') slot++
      runs.push({ first, count: slot - first, slotEpoch })
    }
  }
  return runs
}
