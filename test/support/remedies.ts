import type { Finding } from '@ringset/control/health'
import type { CommandLine, Finished } from './command-line.ts'
import { eventually } from './eventually.ts'

const withinMs = 60_000

/** The `ringset` commands in a remedy, without the program's name. */
export function commandsIn(remedy: string): string[] {
  const found = remedy.matchAll(/`ringset ([^`]+)`|(?<=^|: |run )ringset (.+?)(?=[;,] |\.?$|\. )/gm)
  return [...found].map(match => match[1] ?? match[2]!)
}

/** Waits until `doctor` fails with a finding of this code or topic. */
export function findingOf(cli: CommandLine, code: string): Promise<Finding> {
  return eventually(`doctor reports ${code}`, withinMs, async () => {
    const { stdout, code: exitCode } = await cli.run('doctor', '--json')
    const { findings } = JSON.parse(stdout) as { findings: Finding[] }
    const failed = findings.filter(({ level }) => level === 'fail')
    const found = failed.find(one => (one.code ?? one.check) === code)
    if (exitCode === 0 || found === undefined) throw new Error(JSON.stringify(failed))
    return found
  })
}

/**
 * Runs a command exactly as a remedy has it. Throws if it fails.
 * @param answers the options that stand for the operator's answers at a terminal.
 */
export async function runAdvised(
  cli: CommandLine,
  command: string | undefined,
  ...answers: string[]
): Promise<Finished> {
  if (command === undefined) throw new Error('the remedy names no command')
  const finished = await cli.run(...command.split(' '), ...answers)
  if (finished.code === 0) return finished
  throw new Error(`ringset ${command} has failed: ${finished.stdout}${finished.stderr}`)
}

/** Waits for a finding, and runs the first command of its remedy. */
export async function follow(cli: CommandLine, code: string, ...answers: string[]) {
  return await runAdvised(cli, commandsIn((await findingOf(cli, code)).remedy)[0], ...answers)
}

/** Waits until both `status` and `doctor` succeed. */
export async function becomesHealthy(cli: CommandLine): Promise<void> {
  for (const command of ['status', 'doctor']) {
    await eventually(`${command} succeeds`, withinMs, () => runAdvised(cli, command))
  }
}
