import type { Reporter, TestModule, Vitest } from 'vitest/node'
import { type DurationTable, measuredPath, readTable, writeTable } from './durations.ts'

/** The time for a file's imports, hooks and tests. It excludes the start of its worker. */
export function secondsOf(module: TestModule): number {
  const { collectDuration, duration } = module.diagnostic()
  return Math.round((collectDuration + duration) / 100) / 10
}

/** Records the duration of each file as soon as all of its tests have passed. */
export class DurationReporter implements Reporter {
  readonly #kind: keyof DurationTable
  #isFiltered = false

  constructor(kind: keyof DurationTable) {
    this.#kind = kind
  }

  onInit({ config }: Vitest): void {
    this.#isFiltered = config.testNamePattern !== undefined
  }

  onTestModuleEnd(module: TestModule): void {
    if (this.#isFiltered || module.state() !== 'passed') return
    const table = readTable(measuredPath)
    table[this.#kind][module.relativeModuleId] = secondsOf(module)
    writeTable(measuredPath, table)
  }
}
