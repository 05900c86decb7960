import type { RoleEnv } from '@ringset/protocol/role.ts'
import type { Proposals } from '../leader/proposals.ts'
import { isCommandError } from '../state/commands/command.ts'
import { type CommandOf, writeCommand } from '../state/commands.ts'

interface StepPorts {
  readonly parts: { readonly env: RoleEnv }
  readonly proposals: Proposals
}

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
  { parts, proposals }: StepPorts,
  command: CommandOf<'slotSteps'>,
  onResult: (result: unknown) => void
): boolean {
  const writer = proposals.open()
  if (writer === undefined) return false
  const { slots, ...step } = command
  if (slots.length === 1) writeCommand(writer, 'slotStep', { ...step, slot: slots[0]! })
  else writeCommand(writer, 'slotSteps', command)
  proposals.own(result => {
    logSlotStep(parts.env, command, result)
    onResult(result)
  })
  return true
}

/** Logs that a step of a move was applied. @param result the result of its command. */
export function logSlotStep(
  { log }: RoleEnv,
  command: CommandOf<'slotSteps'>,
  result: unknown
): void {
  if (!isDone(result)) return
  const { step, slots, move, epoch } = command
  // Log the full slot list only for the step that changes the owner, because the list may be long.
  const all = step === 'take' && slots.length > 1 && { slots: slots.join() }
  log.info('slot_step', { step, slot: slots[0]!, count: slots.length, ...all, move, epoch })
}
