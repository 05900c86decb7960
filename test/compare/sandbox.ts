import { type SpawnOptions, spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { within } from '@ringset/base/async'

interface ServerOptions extends SpawnOptions {
  /** The server prints this when it accepts connections. */
  readonly readyText: string
}

const startTimeoutMs = 60_000
const keptOutputChars = 4_000

/** Owns the folders, processes and connections of one run, and removes them in reverse order. */
export class Sandbox {
  readonly #cleanups: (() => unknown)[] = []
  #isClosed = false
  #reject: (error: unknown) => void = () => {}
  /** Rejects with the first failure of a server, a connection or a message. */
  readonly failure = new Promise<never>((_, reject) => {
    this.#reject = reject
  })

  readonly fail = (error: unknown): void => this.#reject(error)

  defer(cleanup: () => unknown): void {
    this.#cleanups.push(cleanup)
  }

  folder(): string {
    this.#mustBeOpen()
    const path = mkdtempSync(join(tmpdir(), 'ringset-compare-'))
    this.defer(() => rmSync(path, { recursive: true, force: true }))
    return path
  }

  /** Starts a server, waits until it is ready, and returns its process id. */
  async serve(program: string, words: string[], options: ServerOptions): Promise<number> {
    this.#mustBeOpen()
    // Linux shares CPU time between sessions, so each server gets its own, as ringset's nodes do.
    const child = spawn(program, words, { ...options, detached: true, stdio: 'pipe' })
    let output = ''
    const ready = new Promise<true>(resolve => {
      const read = (text: Buffer): void => {
        output = output.slice(-keptOutputChars) + text
        if (output.includes(options.readyText)) resolve(true)
      }
      child.stdout.on('data', read)
      child.stderr.on('data', read)
    })
    child.on('error', this.fail)
    child.on('exit', () => this.fail(new Error(`${program} has exited:\n${output}`)))
    const closed = new Promise(resolve => child.on('close', resolve))
    this.defer(() => {
      child.kill(options.killSignal ?? 'SIGKILL')
      return closed
    })
    if (await within(startTimeoutMs, ready)) return child.pid!
    throw new Error(`${program} has not started:\n${output}`)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    while (this.#cleanups.length > 0) {
      await Promise.resolve().then(this.#cleanups.pop()).catch(console.error)
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** After Ctrl-C, a start that is still in progress must not create anything. */
  #mustBeOpen(): void {
    if (this.#isClosed) throw new Error('The run has ended.')
  }
}
