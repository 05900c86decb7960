import type { RoleEnv } from '@ringset/protocol'
import { resultOf } from '../leader/steps.ts'
import type { Steps } from '../leader/tasks.ts'
import type { KernelTerm } from '../leader/term.ts'
import { type CommandError, type FieldsOf, isCommandError } from '../state/commands/command.ts'
import { slotCommands } from '../state/commands/slot-commands.ts'

export type MoveStep = FieldsOf<typeof slotCommands.slotSteps>
type Result = { readonly done: boolean } | CommandError

/** Whether a move command was applied in full. */
export const isDone = (result: Result): boolean => !isCommandError(result) && result.done

/** Like `Proposals.propose`, for a step of a move. */
export function proposeStep(
  { env, proposals }: KernelTerm,
  command: MoveStep,
  onResult: (result: Result) => void
): boolean {
  const { slots, ...step } = command
  const done = (result: Result): void => {
    if (isDone(result)) logSlotStep(env, command)
    onResult(result)
  }
  return slots.length === 1
    ? proposals.propose(slotCommands.slotStep, { ...step, slot: slots[0]! }, done)
    : proposals.propose(slotCommands.slotSteps, command, done)
}

/** Proposes a step of a move with the turn's other commands. @returns whether it was done. */
export function commitStep(term: KernelTerm, command: MoveStep): Steps<boolean> {
  return resultOf(done => {
    if (!proposeStep(term, command, result => done(isDone(result)))) done(false)
  })
}

/** Logs that a step of a move was applied. */
export function logSlotStep({ log }: RoleEnv, { step, slots, move, epoch }: MoveStep): void {
  // Log the full slot list only for the step that changes the owner, because the list may be long.
  const all = step === 'take' && slots.length > 1 && { slots: slots.join() }
  log.info('slot_step', { step, slot: slots[0]!, count: slots.length, ...all, move, epoch })
}
