import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { appendFileSync } from 'node:fs'
import { waitUntil, within } from '../../../base/wait.ts'

interface ProcessOptions {
  /** For the shell. */
  readonly command: string
  readonly env: NodeJS.ProcessEnv
  /** Gets both output streams. */
  readonly logFile: string
  readonly onLine: (line: string) => void
}

export interface ProgramExit {
  /** The exit code, or the name of the signal. */
  readonly status: number | string
  /** By `performance.now`. */
  readonly atMs: number
}

const programLineLength = 4_096
const programLogBytes = 16 * 1_024 * 1_024
const terminateMs = 5_000
/** A process that has left the group may keep the output open. */
const outputEndMs = 1_000
const lastLinesKept = 4

/** The user's program, in a process group of its own so that its children end with it. */
export class ProgramProcess {
  exit: ProgramExit | undefined
  /** The end of its standard error. */
  readonly lastErrors: string[] = []
  readonly #exited: Promise<void>
  readonly #child: ChildProcessWithoutNullStreams
  readonly #closed: Promise<unknown>
  readonly #logFile: string
  #loggedBytes = 0

  constructor({ command, env, logFile, onLine }: ProcessOptions) {
    this.#logFile = logFile
    const child = spawn(command, { shell: true, detached: true, env })
    this.#child = child
    process.on('exit', this.#kill)
    this.#closed = new Promise(resolve => child.once('close', resolve))
    this.#exited = new Promise(resolve => {
      const end = (status: number | string): void => {
        this.exit ??= { status, atMs: performance.now() }
        resolve()
      }
      child.on('error', error => end(error.message))
      child.once('exit', (code, signal) => end(code ?? signal!))
    })
    // The exit code shows why the program no longer reads.
    child.stdin.on('error', () => {})
    this.#read(child.stdout, onLine)
    this.#read(child.stderr, line => {
      if (line.trim() !== '' && this.lastErrors.push(line) > lastLinesKept) this.lastErrors.shift()
    })
  }

  write(line: string): void {
    if (this.#child.stdin.writable) this.#child.stdin.write(`${line}\n`)
  }

  /** Closes its input, and sends SIGTERM after `graceMs`. False: it had not ended by then. */
  async end(graceMs: number, signal?: AbortSignal): Promise<boolean> {
    this.#child.stdin.end()
    await waitUntil(() => this.exit, { timeoutMs: graceMs, intervalMs: 20, signal })
    const hasEnded = this.exit !== undefined
    this.#signal('SIGTERM')
    await within(terminateMs, this.#closed)
    this.#kill()
    await this.#exited
    await within(outputEndMs, this.#closed)
    process.off('exit', this.#kill)
    this.#child.stdout.destroy()
    this.#child.stderr.destroy()
    return hasEnded
  }

  readonly #kill = (): void => this.#signal('SIGKILL')

  #signal(signal: NodeJS.Signals): void {
    try {
      process.kill(-this.#child.pid!, signal)
    } catch {
      // All processes of the group have ended.
    }
  }

  #read(stream: NodeJS.ReadableStream, onLine: (line: string) => void): void {
    let rest = ''
    stream.setEncoding('utf8').on('data', (text: string) => {
      if (this.#loggedBytes < programLogBytes) appendFileSync(this.#logFile, text)
      this.#loggedBytes += Buffer.byteLength(text)
      const lines = (rest + text).split(/\r?\n/).map(line => line.slice(0, programLineLength))
      rest = lines.pop()!
      for (const line of lines) onLine(line)
    })
    stream.on('end', () => rest === '' || onLine(rest))
  }
}
