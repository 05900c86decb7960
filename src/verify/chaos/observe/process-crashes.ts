import { parseJson } from '@ringset/base/input'
import { dataFolder } from '@ringset/control/config'
import { logTail, type NodeProcess, type RunningCluster } from '@ringset/operations/launch'

const tailBytes = 64 * 1024
const causeMaxLength = 400
const framesShown = 4
/** The polling interval. Once a node restarts, its old process's exit is no longer visible. */
const lookMs = 500

/** A process that exited without a fault or operation. */
export interface ProcessCrash {
  readonly node: string
  /** When its exit was noticed, on the `performance.now` clock. */
  readonly atMs: number
  /** Its signal or exit code, and the cause according to its log. */
  readonly cause: string
}

type Processes = Pick<RunningCluster, 'dataDirectory' | 'exitedUnexpectedly' | 'exitStatusOf'>

/** Detects cluster processes that exit unexpectedly, from construction until `end`. */
export class ProcessCrashes {
  readonly #cluster: Processes
  readonly #found = new Map<number, Promise<ProcessCrash>>()
  readonly #timer = setInterval(() => this.#look(), lookMs)

  constructor(cluster: Processes) {
    this.#cluster = cluster
  }

  /** Returns the crashes in the order in which they were noticed. */
  end(): Promise<ProcessCrash[]> {
    clearInterval(this.#timer)
    this.#look()
    return Promise.all(this.#found.values())
  }

  #look(): void {
    for (const died of this.#cluster.exitedUnexpectedly()) {
      if (!this.#found.has(died.pid)) this.#found.set(died.pid, this.#describe(died))
    }
  }

  async #describe(died: NodeProcess): Promise<ProcessCrash> {
    const atMs = performance.now()
    const folder = dataFolder(this.#cluster.dataDirectory)
    const failure = crashCause(logTail(died.id, folder, tailBytes), died)
    const exit = await this.#cluster.exitStatusOf(died)
    const cause = exit === undefined ? failure : `exited with ${exit}, ${failure}`
    return { node: died.id, atMs, cause }
  }
}

/** The failure that the process logged: level, event, code, message and detail. */
export function crashCause(
  lines: readonly string[],
  { startedAtMs }: Pick<NodeProcess, 'startedAtMs'>
): string {
  const own = lines.map(logged).filter(({ time }) => Date.parse(time ?? '') >= startedAtMs)
  const failure =
    own.findLast(({ event }) => event === 'node_failed') ??
    own.findLast(({ level }) => level === 'error')
  // Node itself prints an uncaught exception, as plain text at the end of the log.
  const plain = lines.slice(lines.findLastIndex(line => logged(line).time !== undefined) + 1)
  const thrown = plain.findIndex(line => /^(\w*Error\b|FATAL ERROR)/.test(line))
  if (thrown >= 0 && failure?.event !== 'node_failed') {
    const words = plain.slice(thrown, thrown + 1 + framesShown).map(line => line.trim())
    return words.join(' ').slice(0, causeMaxLength)
  }
  if (failure === undefined) return 'no failure in its log'
  const { level, event, error, ...facts } = failure
  const { code, name, message, reason } = error ?? facts
  const detail = error?.facts?.detail ?? facts.detail
  const words = [level, event, code ?? name, message ?? reason, detail && `(${detail})`]
  return words.filter(Boolean).join(' ').slice(0, causeMaxLength)
}

interface LoggedLine {
  readonly [fact: string]: string | undefined
}

type LoggedError = LoggedLine & { readonly facts?: LoggedLine }

/**
 * Parses a log line. Returns no fields if it is not JSON, such as the incomplete last line of a
 * killed process.
 */
function logged(line: string): LoggedLine & { readonly error?: LoggedError } {
  return parseJson(line) ?? {}
}
