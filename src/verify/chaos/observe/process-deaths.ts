import { dataFolder } from '../../../config/data-folder.ts'
import { logTail, type NodeProcess } from '../../../launch/node-process.ts'
import type { RunningCluster } from '../../../launch/running-cluster.ts'

const tailBytes = 64 * 1024
const causeMaxLength = 300

/** A process that ended without a fault or operation. */
export interface ProcessDeath {
  readonly node: string
  /** When its end was noticed, by `performance.now`. */
  readonly atMs: number
  /** Its signal or exit code, and the cause according to its log. */
  readonly cause: string
}

/** Finds processes of a cluster that end unexpectedly. */
export class ProcessDeaths {
  readonly found: ProcessDeath[] = []
  readonly #cluster: RunningCluster
  readonly #known = new Set<number>()

  constructor(cluster: RunningCluster) {
    this.#cluster = cluster
  }

  /** Call it often: once a node has restarted, the end of its old process is no longer visible. */
  async look(): Promise<void> {
    const folder = dataFolder(this.#cluster.dataDirectory)
    for (const died of this.#cluster.endedByThemselves()) {
      if (this.#known.has(died.pid)) continue
      this.#known.add(died.pid)
      const atMs = performance.now()
      const failure = causeOfDeath(logTail(died.id, folder, tailBytes), died)
      const ending = await this.#cluster.endingOf(died)
      const cause = ending === undefined ? failure : `ended with ${ending}, ${failure}`
      this.found.push({ node: died.id, atMs, cause })
    }
  }
}

/** The failure that the process logged: level, event, code and message. */
export function causeOfDeath(
  lines: readonly string[],
  { startedAtMs }: Pick<NodeProcess, 'startedAtMs'>
): string {
  const own = lines.map(logged).filter(({ time }) => Date.parse(time ?? '') >= startedAtMs)
  const failure =
    own.findLast(({ event }) => event === 'node_failed') ??
    own.findLast(({ level }) => level === 'error')
  if (failure === undefined) return 'no failure in its log'
  const { level, event, error, ...facts } = failure
  const { code, name, message, reason } = error ?? facts
  const words = [level, event, code ?? name, message ?? reason]
  return words.filter(Boolean).join(' ').slice(0, causeMaxLength)
}

interface LoggedLine {
  readonly [fact: string]: string | undefined
}

/**
 * Parses a log line. Returns no fields if it is not JSON, as the incomplete last line of a killed
 * process.
 */
function logged(line: string): LoggedLine & { readonly error?: LoggedLine } {
  try {
    return JSON.parse(line) ?? {}
  } catch {
    return {}
  }
}
