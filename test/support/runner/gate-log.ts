/*
 * The results of the gate, which takes hours and may be interrupted. Each result is stored under a
 * hash of everything that can influence it, so it counts only for exactly the same code. We do not
 * guess what a test depends on: every file of the repository counts, except the other test files.
 */

import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { appendFileSync, existsSync, mkdirSync, readFileSync, statSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'

export type Outcome = 'passed' | 'failed' | 'skipped'
/** A file is `flaky` if it has passed after a failure of the same code in the same environment. */
export type Status = Outcome | 'flaky' | 'pending'

export interface GateLogOptions {
  /** A clone with its dependencies. */
  readonly root: string
  /** The log, with one JSON object on each line. */
  readonly path: string
  /** What else decides the result of a test, such as the version of Node and the seed. */
  readonly settings: string
  /**
   * What a test needs from the machine, such as installed programs. A pass remains valid when it
   * changes, but a failure may have been caused by it.
   */
  readonly environment: string
}

interface Entry {
  readonly file: string
  readonly hash: string
  readonly environment: string
  readonly outcome: Outcome
  readonly at: string
}

/** New files count in these folders only, so that the gate's output can be saved in the clone. */
const sourceFolders = ['src', 'cmd', 'test', 'docs', 'proto', 'cluster-configs']
/** It identifies what is actually installed. */
const installedPackages = 'node_modules/.package-lock.json'

/** test/long/media.test.ts runs the files in test/media. */
const affectsOtherTests = (file: string): boolean =>
  file.startsWith('test/media/') || !(file.endsWith('.test.ts') || file === 'test/durations.json')

/** The results for the code as it was when the constructor ran. Build the program after that. */
export class GateLog {
  readonly #options: GateLogOptions
  readonly #timestamps: string
  readonly #entries: Entry[]
  /** By test file: the hash of all its inputs, and its own modification time. */
  readonly #tests = new Map<string, { hash: string; timestamp: string }>()

  constructor(options: GateLogOptions, testFiles: readonly string[]) {
    this.#options = options
    const lines = existsSync(options.path) ? readFileSync(options.path, 'utf8').split('\n') : []
    this.#entries = lines.filter(line => line.endsWith('}')).map(line => JSON.parse(line))
    this.#timestamps = this.#timestampsOf(this.#sharedInputs())
    const shared = createHash('sha256').update(options.settings)
    for (const file of this.#sharedInputs()) shared.update(this.#contentHash(file))
    const sharedHash = shared.digest('hex')
    for (const file of testFiles) {
      const timestamp = this.#timestampsOf([file])
      this.#tests.set(file, { timestamp, hash: `${sharedHash}:${this.#contentHash(file)}` })
    }
  }

  status(file: string): Status {
    const entries = this.#entries.filter(({ hash }) => hash === this.#tests.get(file)!.hash)
    const last = entries.at(-1)
    if (last?.outcome !== 'passed') return last?.outcome ?? 'pending'
    const hasFailed = entries.some(
      ({ outcome, environment }) => outcome === 'failed' && environment === last.environment
    )
    return hasFailed ? 'flaky' : 'passed'
  }

  /** Whether the file has a result for other code. */
  hasOutdatedResult(file: string): boolean {
    return this.status(file) === 'pending' && this.#entries.some(entry => entry.file === file)
  }

  /**
   * Stores a result. Returns false instead if an input has changed, even temporarily, because the
   * test may then have run a mixture of two versions.
   */
  record(file: string, outcome: Outcome): boolean {
    const { hash, timestamp } = this.#tests.get(file)!
    if (this.#timestampsOf(this.#sharedInputs()) !== this.#timestamps) return false
    if (this.#timestampsOf([file]) !== timestamp) return false
    const { path, environment } = this.#options
    const entry: Entry = { file, outcome, at: new Date().toISOString(), environment, hash }
    mkdirSync(dirname(path), { recursive: true })
    // The leading newline separates it from a line that a crash has cut off.
    appendFileSync(path, `\n${JSON.stringify(entry)}`)
    this.#entries.push(entry)
    return true
  }

  #sharedInputs(): string[] {
    const { root } = this.#options
    // In a container, the clone belongs to another user.
    const git = ['-c', `safe.directory=${resolve(root)}`, 'ls-files', '-z']
    const list = (...words: string[]): string[] =>
      execFileSync('git', [...git, ...words], { cwd: root, encoding: 'utf8' }).split('\0')
    const files = [...list(), ...list('--others', '--exclude-standard', ...sourceFolders)]
    return [...files, installedPackages]
      .filter(file => file !== '' && affectsOtherTests(file) && existsSync(join(root, file)))
      .sort()
  }

  #contentHash(file: string): string {
    const content = readFileSync(join(this.#options.root, file))
    return createHash('sha256').update(`${file}\0`).update(content).digest('hex')
  }

  #timestampsOf(files: readonly string[]): string {
    const timeOf = (file: string) =>
      statSync(join(this.#options.root, file), { throwIfNoEntry: false })?.mtimeMs
    return files.map(file => `${file} ${timeOf(file)}`).join('\n')
  }
}
