/*
 * Notices that a cluster will not recover, so that the drill does not wait for it. Without this,
 * each step after the load would run into its own timeout of a minute.
 */

import { pause } from '@ringset/base/async'
import { parseJson } from '@ringset/base/input'
import { dataFolder } from '@ringset/control/config'
import { clusterStatus } from '@ringset/control/status'
import { logTail } from '@ringset/operations/launch'
import type { Arena } from './cluster/arena.ts'

const lookMs = 1_000
/** How long a problem must last. Replicas that have just restarted may resolve it by themselves. */
const certainAfterMs = 8_000
const tailBytes = 64 * 1_024
const linesPerNode = 2
const linesMax = 12
const lineLengthMax = 400

/** Why a cluster does not recover. */
export interface Unrecovered {
  /** The Raft groups that need an operator, because replicas have lost acknowledged entries. */
  readonly stoppedGroups: readonly string[]
  /** Other reasons, such as a node that has exited or does not become ready. */
  readonly reasons: readonly string[]
}

export interface RecoveryWatchOptions {
  /** Whether a fault or an operation is under way, which may explain any problem. */
  isDisturbed(): boolean
  /** The nodes that have exited on their own, and are still down. */
  crashed(): readonly string[]
  /** Describes the groups that need an operator. */
  stoppedGroups(): Promise<readonly string[]>
}

/** Polls a cluster from `start` until `end`, or until it is certain not to recover. */
export class RecoveryWatch implements Unrecovered {
  readonly stoppedGroups: string[] = []
  readonly reasons: string[] = []
  readonly #options: RecoveryWatchOptions
  readonly #failed = new AbortController()
  readonly #ended = new AbortController()
  /** Aborts when the cluster is certain not to recover. */
  readonly signal: AbortSignal = this.#failed.signal

  constructor(options: RecoveryWatchOptions) {
    this.#options = options
  }

  get hasFailed(): boolean {
    return this.signal.aborted
  }

  start(): void {
    void this.#watch()
  }

  end(): void {
    this.#ended.abort()
  }

  /** Looks for stopped groups once more, because they may explain a failure that came first. */
  async explain(): Promise<void> {
    if (this.stoppedGroups.length > 0) return
    this.stoppedGroups.push(...(await this.#options.stoppedGroups().catch(() => [])))
  }

  /** Records a reason that the drill has found in another way. */
  fail(reason: string): void {
    this.reasons.push(reason)
    this.#failed.abort()
  }

  async #watch(): Promise<void> {
    const { isDisturbed, crashed, stoppedGroups } = this.#options
    const { signal } = this.#ended
    for (let soundMs = performance.now(); !signal.aborted; await pause(lookMs, signal)) {
      const groups = isDisturbed() ? [] : await stoppedGroups().catch(() => [])
      const nodes = isDisturbed() ? [] : crashed()
      if (groups.length + nodes.length === 0) soundMs = performance.now()
      if (signal.aborted || performance.now() - soundMs < certainAfterMs) continue
      this.stoppedGroups.push(...groups)
      this.reasons.push(...nodes.map(node => `node ${node} has exited`))
      return this.#failed.abort()
    }
  }
}

/** Describes the Raft groups that cannot continue without `ringset recover`. */
export async function stoppedGroupsOf({ cluster }: Arena): Promise<string[]> {
  const { arbiter, sets } = clusterStatus(await cluster.control.sample())
  const groups = [{ id: 'arbiter', router: arbiter, state: '' }, ...sets]
  return groups.flatMap(({ id, state, router: { stopped } }) =>
    stopped === undefined || state === 'lost' ? [] : `${id} has stopped: ${stopped.text}`
  )
}

/** Node → the end of its log. Empty if the drill cannot read the logs. */
export function logTailsOf({ cluster, processes }: Arena): Map<string, string[]> {
  if (processes === undefined) return new Map()
  const folder = dataFolder(processes.dataDirectory)
  return new Map(cluster.config.nodes.map(({ id }) => [id, logTail(id, folder, tailBytes)]))
}

/**
 * Selects the log lines that may explain a failure: the latest errors of each node, then its latest
 * warnings, with one line for each event.
 * @param sinceMs wall clock time; earlier lines are ignored.
 */
export function tellingLines(
  tails: ReadonlyMap<string, readonly string[]>,
  sinceMs: number
): string[] {
  const ofLevel = (wanted: string): string[] =>
    [...tails].flatMap(([node, lines]) => {
      const byEvent = new Map<unknown, string>()
      for (const line of lines.toReversed()) {
        const {
          time,
          level,
          event,
          node: _,
          ...facts
        } = (parseJson(line) ?? {}) as Record<string, unknown>
        const isOfDrill = event === 'node_disturbed' || event === 'fault_control_enabled'
        if (level !== wanted || isOfDrill || !(Date.parse(`${time}`) >= sinceMs)) continue
        const text = `log of ${node}: ${time} ${level} ${event} ${JSON.stringify(facts)}`
        if (!byEvent.has(event)) byEvent.set(event, text.slice(0, lineLengthMax))
      }
      return [...byEvent.values()].slice(0, linesPerNode)
    })
  return [...ofLevel('error'), ...ofLevel('warn')].slice(0, linesMax)
}
