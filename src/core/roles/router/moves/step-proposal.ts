import type { RoleEnv } from '#protocol/role.ts'
import type { Proposals } from '../leader/proposals.ts'
import { isCommandError } from '../state/commands/command.ts'
import { type CommandOf, writeCommand } from '../state/commands.ts'

interface StepPorts {
  readonly parts: { readonly env: RoleEnv }
  readonly proposals: Proposals
}

/**
 * Proposes a step of a move.
 * @param onResult gets the result of its command.
 * @returns false when there is no room now; then there is no effect.
 */
export function proposeStep(
  { parts, proposals }: StepPorts,
  step: CommandOf<'slotStep'>,
  onResult: (result: unknown) => void
): boolean {
  const writer = proposals.open()
  if (writer === undefined) return false
  writeCommand(writer, 'slotStep', step)
  proposals.own(result => {
    logSlotStep(parts.env, step, result)
    onResult(result)
  })
  return true
}

/** Logs that a step of a move was applied. @param result the result of its command. */
export function logSlotStep(
  { log }: RoleEnv,
  command: CommandOf<'slotStep'>,
  result: unknown
): void {
  if (isCommandError(result) || !(result as { readonly done: boolean }).done) return
  const { step, slot, move, epoch } = command
  log.info('slot_step', { step, slot, move, epoch })
}
