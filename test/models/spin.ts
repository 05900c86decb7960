import { execFile, spawn } from 'node:child_process'
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { onTestFinished } from 'vitest'
import { programPath } from '../support/programs.ts'

const run = promisify(execFile)

/** The arguments of Spin for a model. @param macros such as `EPOCHS=5`, separated by spaces. */
function modelWords(model: string, macros: string): string[] {
  const file = fileURLToPath(new URL(`${model}.pml`, import.meta.url))
  return [...macros.split(' ').map(macro => `-D${macro}`), file]
}

export interface Search {
  /** Whether an assertion of the model has failed. Otherwise all states were visited. */
  readonly isViolated: boolean
  readonly states: number
}

/**
 * Searches all states of a model. Rejects if the search has reached a limit, or has found anything
 * other than a failed assertion.
 * @param onLine receives what the model prints, for each transition of the depth-first search.
 */
export async function search(
  model: string,
  macros: string,
  onLine?: (line: string) => void
): Promise<Search> {
  await using temporary = await mkdtempDisposable(join(tmpdir(), 'ringset-spin-'))
  const cwd = temporary.path
  await run(programPath('Spin'), ['-a', ...modelWords(model, macros)], { cwd })
  const flags = ['-w', '-DSAFETY', '-DNOREDUCE', '-DMEMLIM=2000', ...(onLine ? ['-DPRINTF'] : [])]
  await run(programPath('gcc'), [...flags, '-o', 'pan', 'pan.c'], { cwd })
  const verifier = spawn(join(cwd, 'pan'), ['-m100000', '-w22', '-n'], { cwd })
  // A test that fails or times out must not leave the search running.
  onTestFinished(() => void verifier.kill())
  let summary = ''
  let rest = ''
  // A search prints millions of lines, so avoid creating a promise per line.
  for await (const chunk of verifier.stdout.setEncoding('latin1')) {
    const lines = `${rest}${chunk}`.split('\n')
    rest = lines.pop()!
    for (const line of lines) {
      if (/^pan|^error|errors:|states, stored|Warning/.test(line)) summary += `${line}\n`
      else onLine?.(line)
    }
  }
  const isViolated = /^pan:1: assertion violated(?! - invalid array index)/m.test(summary)
  const isComplete = /errors: 0/.test(summary) && !/too small|not completed|MEMLIM/.test(summary)
  if (!isViolated && !isComplete) throw new Error(summary)
  return { isViolated, states: Number(/(\S+) states, stored/.exec(summary)![1]) }
}

/** What a model prints on one random path. */
export async function randomPath(model: string, macros: string, seed: number): Promise<string[]> {
  await using temporary = await mkdtempDisposable(join(tmpdir(), 'ringset-spin-'))
  const cwd = temporary.path
  const words = ['-T', `-n${seed}`, '-u4000', ...modelWords(model, macros)]
  // Spin exits with 1 after a failed assertion. The path until then is still valid.
  const { stdout } = await run(programPath('Spin'), words, { cwd }).catch(error => error)
  return stdout.split('\n')
}
