import { type ChildProcess, spawn } from 'node:child_process'
import { appendFileSync, closeSync } from 'node:fs'
import { StringDecoder } from 'node:string_decoder'
import { waitUntil, within } from '@ringset/base/async'
import { OutputPipe } from './output-pipe.ts'

interface ProcessOptions {
  /** A shell command. */
  readonly command: string
  readonly env: NodeJS.ProcessEnv
  /** Receives stdout and stderr. */
  readonly logFile: string
  /** An unused path for the output pipe. */
  readonly pipeFile: string
  readonly onLine: (line: string) => void
}

export interface ProgramExit {
  /** The exit code, or the name of the signal. */
  readonly status: number | string
  /** A `performance.now` timestamp. */
  readonly atMs: number
}

interface LineReader {
  take(data: Buffer): void
  /** Emits a final unterminated line. */
  flush(): void
}

const programLineLength = 4_096
const programLogBytes = 16 * 1_024 * 1_024
const terminateMs = 5_000
/** How long to wait for the output to end. A process that left the group may keep it open. */
const outputEndMs = 1_000
const lastLinesKept = 4
/**
 * Matches how Node, Python, Java and Go report an uncaught error. A stack trace may follow this
 * line.
 */
const errorLine = /^(?:[\w.$]*(?:Error|Exception)\b|panic:)/

/** The user's program, in a process group of its own so that its children are killed with it. */
export class ProgramProcess {
  exit: ProgramExit | undefined
  /** The tail of the program's stderr. */
  readonly lastErrors: string[] = []
  /** The last line of the program's standard error that names an uncaught error. */
  uncaught: string | undefined
  readonly #exited: Promise<void>
  readonly #child: ChildProcess
  readonly #closed: Promise<unknown>
  readonly #logFile: string
  readonly #pipe: OutputPipe
  readonly #output: LineReader
  #loggedBytes = 0
  #ended: Promise<boolean> | undefined

  constructor({ command, env, logFile, pipeFile, onLine }: ProcessOptions) {
    this.#logFile = logFile
    this.#output = this.#lines(onLine)
    this.#pipe = new OutputPipe(pipeFile, this.#output.take)
    const writer = this.#pipe.openWriter()
    const stdio = ['pipe', writer, 'pipe'] as const
    const child = spawn(command, { shell: true, detached: true, env, stdio: [...stdio] })
    closeSync(writer)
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
    // Ignore write errors. The exit code shows why the program stopped reading.
    child.stdin!.on('error', () => {})
    const errors = this.#lines(line => {
      if (errorLine.test(line)) this.uncaught = line
      if (line.trim() !== '' && this.lastErrors.push(line) > lastLinesKept) this.lastErrors.shift()
    })
    child.stderr!.on('data', errors.take).on('end', errors.flush)
  }

  write(line: string): void {
    if (this.#child.stdin!.writable) this.#child.stdin!.write(`${line}\n`)
  }

  /** Blocks all further writes to the program's stdout. Use `crash` to terminate the program. */
  blockOutput(): void {
    this.#pipe.block()
  }

  /** Stops the program with SIGSTOP, or lets it continue. */
  freeze(isFrozen: boolean): void {
    this.#signal(isFrozen ? 'SIGSTOP' : 'SIGCONT')
  }

  /** Kills the program with SIGKILL, discarding any partial line. */
  async crash(): Promise<void> {
    this.#ended ??= this.#release().then(() => true)
    await this.#ended
  }

  /** Closes stdin, and sends SIGTERM after `graceMs`. Returns false if the signal was needed. */
  end(graceMs: number, signal?: AbortSignal): Promise<boolean> {
    this.#ended ??= this.#end(graceMs, signal)
    return this.#ended
  }

  async #end(graceMs: number, signal?: AbortSignal): Promise<boolean> {
    this.#child.stdin!.end()
    await waitUntil(() => this.exit, { timeoutMs: graceMs, intervalMs: 20, signal })
    const hasEnded = this.exit !== undefined
    this.#signal('SIGTERM')
    await within(terminateMs, this.#closed)
    await this.#release()
    this.#output.flush()
    return hasEnded
  }

  async #release(): Promise<void> {
    this.#kill()
    await this.#exited
    await within(outputEndMs, this.#closed)
    process.off('exit', this.#kill)
    this.#pipe.close()
    this.#child.stdin!.destroy()
    this.#child.stderr!.destroy()
  }

  readonly #kill = (): void => this.#signal('SIGKILL')

  #signal(signal: NodeJS.Signals): void {
    try {
      process.kill(-this.#child.pid!, signal)
    } catch {
      // The whole process group has already exited.
    }
  }

  #lines(onLine: (line: string) => void): LineReader {
    const decoder = new StringDecoder()
    let rest = ''
    const take = (data: Buffer): void => {
      if (this.#loggedBytes < programLogBytes) appendFileSync(this.#logFile, data)
      this.#loggedBytes += data.length
      const text = rest + decoder.write(data)
      const lines = text.split(/\r?\n/).map(line => line.slice(0, programLineLength))
      rest = lines.pop()!
      for (const line of lines) onLine(line)
    }
    return { take, flush: () => rest === '' || onLine(rest) }
  }
}
