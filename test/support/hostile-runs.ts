/*
 * Runs each command with the value of the first argument, and prints the runs as JSON. It needs
 * the sandbox of cmd/hostile-values.slow.test.ts, in which no command can reach a cluster.
 */

import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { within } from '@ringset/base/async'
import { reportFailure } from '@ringset/operations/terminal'
import type { Argument, Command, Option } from 'commander'
import { createProgram, leavesOf } from '../../cmd/program.ts'

export interface Run {
  readonly name: string
  readonly words: readonly string[]
  output: string
}

if (process.permission?.has('net') !== false || process.permission.has('child')) {
  throw new Error('this script needs --permission')
}

const value = process.argv[2]!
const home = process.cwd()
/** A command that waits for a cluster or for input has printed its first lines by then. */
const patienceMs = 300

const addedWords: Record<string, string[]> = {
  // The simulation never yields, so it is ended by a value that it refuses.
  'chaos sim': ['--world', value]
}

/** A value that the argument's parser accepts, so that the command gets to do its work. */
function accepted({ argChoices, parseArg }: Argument | Option): string {
  const isAccepted = (text: string): boolean => {
    try {
      parseArg?.(text, undefined)
      return true
    } catch {
      return false
    }
  }
  return argChoices?.[0] ?? [value, 'ann', '1', '1h'].find(isAccepted) ?? value
}

/** The required words alone, and with each option that takes any text. */
function linesOf({ options, registeredArguments }: Command): string[][] {
  const withValue = (option: Option): string[] => [option.long!, accepted(option)]
  const always = options.filter(({ mandatory, long }) => mandatory || long === '--data')
  const required = [...registeredArguments.map(accepted), ...always.flatMap(withValue)]
  const ofText = options.filter(
    one => one.required && !always.includes(one) && accepted(one) === value
  )
  return [required, ...ofText.map(option => [...required, ...withValue(option)])]
}

// The permission model has no fsync.
fs.fsyncSync = () => {}
syncBuiltinESMExports()

const commands = leavesOf(await createProgram())
const runs: Run[] = []
const { stdout, stderr } = process
const writeResult = stdout.write.bind(stdout)
for (const stream of [stdout, stderr]) {
  stream.write = (text: string, done?: unknown): boolean => {
    runs.at(-1)!.output += text
    if (typeof done === 'function') done()
    return true
  }
}
process.on('uncaughtException', error => reportFailure(error, false))
process.stdin.push(null)
const exit = process.exit.bind(process)
process.exit = (() => {}) as typeof exit

for (const [name, command] of commands) {
  // The subcommands of a command share a folder.
  const folder = join(home, name.split(' ')[0]!)
  fs.mkdirSync(folder, { recursive: true })
  process.chdir(folder)
  for (const line of linesOf(command)) {
    const words = [...name.split(' '), ...line, ...(addedWords[name] ?? [])]
    runs.push({ name, words, output: '' })
    const program = await createProgram(words)
    const run = program.parseAsync(words, { from: 'user' })
    const ended = run.catch(error => reportFailure(error, false))
    await within(patienceMs, ended)
  }
}
writeResult(JSON.stringify(runs), () => exit(0))
