import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { FuzzCase } from './fuzz-case.ts'
import { FuzzTarget, type Setting } from './fuzz-target.ts'
import { Fuzzer } from './fuzzer.ts'

/** The content of a file with failing inputs. */
export interface KeptCases extends Setting {
  /** The failure that the cases caused. */
  readonly finding: string
  readonly cases: readonly FuzzCase[]
}

const regressionsFolder = fileURLToPath(new URL('regressions', import.meta.url))
/** Many faults depend on a race, so a replay runs each case this many times. */
const replays = 10
/** Only the last cases before a crash are searched for its cause. */
const suspectsMax = 150

export function readKept(file: string): KeptCases {
  return JSON.parse(readFileSync(file, 'utf8'))
}

/** The committed inputs that once made a check fail. */
export function regressions(): KeptCases[] {
  return readdirSync(regressionsFolder).map(name => readKept(join(regressionsFolder, name)))
}

export function repeated(cases: readonly FuzzCase[]): FuzzCase[] {
  return Array.from({ length: replays }, () => cases).flat()
}

/** Writes a file to the folder `failures`, and returns its path. */
export function keep(name: string, kept: KeptCases): string {
  mkdirSync('failures', { recursive: true })
  const file = resolve('failures', `${name}.json`)
  writeFileSync(file, `${JSON.stringify(kept, undefined, 2)}\n`)
  return file
}

/** The one case that also crashes a new process; undefined if none does so alone. */
export async function causeOfCrash(
  programFile: string,
  { cases, ...setting }: KeptCases
): Promise<FuzzCase | undefined> {
  await using target = await FuzzTarget.start(programFile, setting)
  using fuzzer = new Fuzzer(target)
  for (const suspect of cases.slice(-suspectsMax).reverse()) {
    // The harmless case gives the process time to exit.
    const pause = { ...suspect, actions: [{ waitMs: 150 }], ending: 'reset' } as const
    try {
      await fuzzer.attack(repeated([suspect]))
      fuzzer.close()
      await fuzzer.attack([pause])
    } catch {
      return suspect
    }
  }
  return undefined
}
