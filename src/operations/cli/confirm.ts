import { createInterface } from 'node:readline/promises'
import { RingsetError } from '@ringset/base'
import type { Command } from 'commander'
import { exitCodes } from './failure.ts'
import { clean, noteText } from './terminal.ts'

/** Whether the command can prompt the user instead of requiring `--yes`. */
export const isInteractive = ({ json }: { readonly json?: boolean | undefined }): boolean =>
  !json && process.stdin.isTTY && process.stderr.isTTY

/** Asks a yes-or-no question on the terminal. Any answer but "y" or "yes" means no. */
export async function askYesOrNo(question: string): Promise<boolean> {
  using terminal = createInterface({ input: process.stdin, output: process.stderr })
  try {
    return /^y(es)?$/i.test((await terminal.question(`${clean(question)} [y/N] `)).trim())
  } catch (error) {
    // Ctrl-C or Ctrl-D.
    if ((error as Error).name === 'AbortError') return false
    throw error
  }
}

export interface ConfirmOptions {
  readonly yes?: boolean | undefined
  readonly dryRun?: boolean | undefined
  readonly json?: boolean | undefined
}

export function withYes(command: Command): Command {
  return command.option('--yes', 'do not ask for confirmation')
}

/** Adds the options for a command whose plan is useful on its own. */
export function withPlanOptions(command: Command): Command {
  return withYes(command).option('--dry-run', 'print the plan and change nothing')
}

/**
 * Call this after printing a plan. Unless it is a dry run, a plan that is not confirmed sets the
 * exit code, so that a script does not mistake it for a success.
 */
export async function isConfirmed(options: ConfirmOptions): Promise<boolean> {
  if (options.dryRun) return false
  if (options.yes || (isInteractive(options) && (await askYesOrNo('Proceed?')))) return true
  process.exitCode = exitCodes.refused
  return false
}

/** Shows a short plan and prompts for confirmation. Throws PLAN_UNCONFIRMED. */
export async function mustConfirm(options: ConfirmOptions, plan: string): Promise<void> {
  if (options.yes) return
  if (!isInteractive(options)) throw new RingsetError('PLAN_UNCONFIRMED', plan)
  noteText(clean(plan))
  if (!(await isConfirmed(options)))
    throw new RingsetError('PLAN_UNCONFIRMED', 'not confirmed', { remedy: 'Nothing was changed.' })
}

/**
 * Makes a command prompt for confirmation. @param planOf builds the plan text from the command's
 * arguments.
 */
export function destructive(command: Command, planOf: (...args: string[]) => string): Command {
  return withYes(command).hook('preAction', () =>
    mustConfirm(command.opts(), planOf(...command.args))
  )
}

/** Prompts for confirmation if the cluster reports that a change would delete data. */
export function confirmingDeletion<T>(
  options: ConfirmOptions,
  work: (isConfirmed: boolean) => Promise<T>
): Promise<T> {
  return work(options.yes ?? false).catch(async error => {
    if (error?.code !== 'DELETION_UNCONFIRMED' || !isInteractive(options)) throw error
    await mustConfirm(options, error.message)
    return await work(true)
  })
}
