import { createInterface } from 'node:readline/promises'

/** Whether a person can answer a question, so that a command need not require `--yes`. */
export const isInteractive = ({ json }: { readonly json?: boolean | undefined }): boolean =>
  !json && process.stdin.isTTY && process.stderr.isTTY

/** Asks a yes-or-no question on the terminal. Any answer but "y" or "yes" means no. */
export async function askYesOrNo(question: string): Promise<boolean> {
  const terminal = createInterface({ input: process.stdin, output: process.stderr })
  try {
    return /^y(es)?$/i.test((await terminal.question(`${question} [y/N] `)).trim())
  } finally {
    terminal.close()
  }
}
