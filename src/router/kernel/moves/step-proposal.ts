import type { RoleEnv } from '@ringset/protocol/role.ts'
import type { KernelTerm } from '../leader/term.ts'
import type { FieldsOf } from '../state/commands/command.ts'
import { isCommandError } from '../state/commands/command.ts'
import { slotCommands } from '../state/commands/slot-commands.ts'

/** Whether a move command was applied in full. */
export function isDone(result: unknown): boolean {
  return !isCommandError(result) && (result as { readonly done: boolean }).done
}

/**
 * Proposes a step of a move.
 * @param onResult receives the result of its command.
 * @returns false, without proposing anything, if the log has no room.
 */
export function proposeStep(
  { env, proposals }: KernelTerm,
  command: FieldsOf<typeof slotCommands.slotSteps>,
  onResult: (result: unknown) => void
): boolean {
  const writer = proposals.open()
  if (writer === undefined) return false
  const { slots, ...step } = command
  if (slots.length === 1) slotCommands.slotStep.write(writer, { ...step, slot: slots[0]! })
  else slotCommands.slotSteps.write(writer, command)
  proposals.own(result => {
    logSlotStep(env, command, result)
    onResult(result)
  })
  return true
}

/** Logs that a step of a move was applied. @param result the result of its command. */
export function logSlotStep(
  { log }: RoleEnv,
  command: FieldsOf<typeof slotCommands.slotSteps>,
  result: unknown
): void {
  if (!isDone(result)) return
  const { step, slots, move, epoch } = command
  // Log the full slot list only for the step that changes the owner, because the list may be long.
  const all = step === 'take' && slots.length > 1 && { slots: slots.join() }
  log.info('slot_step', { step, slot: slots[0]!, count: slots.length, ...all, move, epoch })
}
