/* Decides which files of the gate still have to run, records their results, and reports them. */

import { join } from 'node:path'
import type { Reporter, TestModule, Vitest } from 'vitest/node'
import { root } from '../../tidy/files.ts'
import { missingPackages } from '../programs.ts'
import {
  committedPath,
  durationText,
  longestFirst,
  readTable,
  stateFolder,
  sum
} from './durations.ts'
import { GateLog, type Outcome, type Status } from './gate-log.ts'

/** Opens the log of this clone, for this version of Node and these environment variables. */
export function openGateLog(files: readonly string[]): GateLog {
  const variables = Object.entries(process.env).filter(([name]) =>
    /^(RINGSET_(?!TEST_)|RAFT_|UPDATE_|NODE_OPTIONS)/.test(name)
  )
  const settings = [process.version, process.platform, process.arch, ...variables.sort()].join(' ')
  const missing = [...missingPackages('aptPackage'), ...missingPackages('condaPackage')]
  const environment = `uid ${process.getuid?.()}, missing: ${missing.join(' ')}`
  return new GateLog({ root, path: join(stateFolder, 'gate.jsonl'), settings, environment }, files)
}

/** One run of some or all files of the gate. */
export class Gate implements Reporter {
  readonly #log: GateLog
  readonly #files: readonly string[]
  readonly #durations = readTable(committedPath).gate
  #vitest!: Vitest
  #isStopping = false
  #hasChanged = false

  constructor(log: GateLog, files: readonly string[]) {
    this.#log = log
    this.#files = longestFirst(files, this.#durations)
  }

  /** The files without a result. Failed files run again only when there are no others. */
  remaining(): string[] {
    const pending = this.#having('pending')
    return pending.length > 0 ? pending : [...this.#having('failed'), ...this.#having('skipped')]
  }

  /** A flaky file is a bug, and a skipped one proves nothing, so both block a release. */
  hasPassed(): boolean {
    return !this.#hasChanged && this.#having('passed').length === this.#files.length
  }

  /** The totals, and a line for each file that has not passed. */
  report(): string {
    const labels: Partial<Record<Status, (file: string) => string>> = {
      pending: file => `to run   ${file} (${this.#expectedTime([file])})`,
      skipped: file => `skipped  ${file}`,
      failed: file => `FAILED   ${file}`,
      flaky: file => `FLAKY    ${file} passed after a failure of the same code`
    }
    const lines = Object.entries(labels).flatMap(([status, label]) =>
      this.#having(status as Status).map(label)
    )
    const outdated = this.#files.filter(file => this.#log.hasOutdatedResult(file)).length
    if (outdated > 0) {
      lines.push(`Earlier results of ${outdated} files are for other code, Node or variables.`)
    }
    if (this.#hasChanged) lines.push('The code changed during this run, so results were discarded.')
    return [...lines, this.#totals()].join('\n')
  }

  onInit(vitest: Vitest): void {
    this.#vitest = vitest
    vitest.onCancel(() => {
      this.#isStopping = true
    })
    // The signal also stops the processes of running tests, whose failures then mean nothing.
    for (const signal of ['SIGINT', 'SIGTERM'] as const) {
      process.prependOnceListener(signal, () => {
        this.#isStopping = true
        console.log(`\n${this.#totals()}\nRun the same command to continue.`)
      })
    }
  }

  onTestModuleEnd(module: TestModule): void {
    const state = module.state()
    if (state === 'pending' || state === 'queued') return
    this.#record(module, this.#hasUnhandledError(module) ? 'failed' : state)
  }

  /** Records late errors, and the files whose worker crashed. */
  onTestRunEnd(modules: readonly TestModule[], _errors: unknown, reason: string): void {
    if (reason === 'interrupted') return
    for (const module of modules) {
      const hasEnded = !['pending', 'queued'].includes(module.state())
      if (hasEnded && !this.#hasUnhandledError(module)) continue
      if (this.#log.status(module.relativeModuleId) !== 'failed') this.#record(module, 'failed')
    }
  }

  #hasUnhandledError({ moduleId }: TestModule): boolean {
    const errors = this.#vitest.state.getUnhandledErrors() as { VITEST_TEST_PATH?: string }[]
    return errors.some(error => error.VITEST_TEST_PATH === moduleId)
  }

  #record({ relativeModuleId: file }: TestModule, outcome: Outcome): void {
    if (this.#isStopping) return
    const isRecorded = this.#log.record(file, outcome)
    this.#hasChanged ||= !isRecorded
    const changed = `The result of ${file} does not count: the code changed during this run.`
    console.log(isRecorded ? this.#totals() : changed)
  }

  #having(status: Status): string[] {
    return this.#files.filter(file => this.#log.status(file) === status)
  }

  /** The sum of the recorded durations. Several files run at a time. */
  #expectedTime(files: readonly string[]): string {
    const known = files.flatMap(file => this.#durations[file] ?? [])
    if (known.length === 0) return 'not measured'
    const unknown = files.length - known.length
    const others = unknown > 0 ? `, and ${unknown} not measured` : ''
    return `about ${durationText(sum(known))}${others}`
  }

  #totals(): string {
    const pending = this.#having('pending')
    const others = (['failed', 'flaky', 'skipped'] as const)
      .map(status => `${this.#having(status).length} ${status}`)
      .filter(text => !text.startsWith('0 '))
    return [
      `Gate: ${this.#having('passed').length} of ${this.#files.length} files passed`,
      ...others,
      ...(pending.length > 0 ? [`${pending.length} to run (${this.#expectedTime(pending)})`] : [])
    ].join(', ')
  }
}
