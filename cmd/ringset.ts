import { emit, outliveTerminal, reportFailure, requireDecoded } from '@ringset/operations/terminal'
import { refuseGuessedCommand } from './command-words.ts'
import { createProgram } from './program.ts'

/** A command that runs a server must not resolve until the server stops. */
async function main(words: readonly string[]): Promise<void> {
  const isCompletion = words[0] === '__complete'
  if (!isCompletion) {
    words.forEach(requireDecoded)
    refuseGuessedCommand(words)
  }
  const given = isCompletion ? words.slice(1) : words
  const program = await createProgram(given)
  if (isCompletion) {
    const { completions } = await import('./completion.ts')
    for (const line of await completions(program, given)) emit(process.stdout, `${line}\n`)
  } else if (words.length === 0) program.outputHelp()
  else await program.parseAsync(given, { from: 'user' })
}

/**
 * Exits if a connection attempt is pending. gRPC cannot cancel one, and it lasts for minutes if the
 * machine is gone.
 */
function abandonConnecting(): void {
  if (process.getActiveResourcesInfo().includes('ConnectWrap')) exitAfterOutput()
}

function exitAfterOutput(): void {
  process.stdout.write('', () => process.stderr.write('', () => process.exit()))
}

outliveTerminal()

const words = process.argv.slice(2)
/** Node's exit code for an `await` that never settles. Such a command must not report success. */
const reportUnfinished = (): void => {
  process.exitCode ??= 13
}
process.once('beforeExit', reportUnfinished)
void main(words)
  .catch(error => {
    process.exitCode = reportFailure(error, words.includes('--json'))
    // Force an exit, so that a leftover thread or socket cannot keep a failed service running.
    setTimeout(exitAfterOutput, 1_000).unref()
  })
  .finally(() => {
    process.off('beforeExit', reportUnfinished)
    setTimeout(abandonConnecting, 100).unref()
  })
