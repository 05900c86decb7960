import { rename, writeFile } from 'node:fs/promises'
import { type Log, reasonOf, timeUnits } from '@ringset/base'
import { textOf } from '@ringset/control/machine'

interface UpgradeTimerOptions {
  readonly path: string
  /** The highest feature level that the node knows. */
  readonly knownLevel: number
  readonly log: Log
  /** Receives the duration; 0 if no upgrade is pending. */
  onMeasured(unfinalizedMs: number): void
}

/**
 * Measures how long this node has been newer than the cluster version, across restarts. The start
 * time is kept in a file, because the previous version could not read it in the replicated state.
 *
 * The previous version does not delete the file after a rollback. So the file is rewritten every
 * hour, and a file that is older than a day belongs to an earlier attempt.
 */
export class UpgradeTimer {
  readonly #options: UpgradeTimerOptions
  #sinceMs = 0
  #savedMs = Number.NEGATIVE_INFINITY

  constructor(options: UpgradeTimerOptions) {
    this.#options = options
    const [level, sinceMs, savedMs] = (textOf(options.path) ?? '').split(' ').map(Number)
    if (level !== options.knownLevel || !sinceMs || !savedMs) return
    this.#sinceMs = sinceMs
    this.#savedMs = savedMs
  }

  /**
   * Never rejects. @param level the cluster's feature level, or undefined if there is no routing
   * table.
   */
  async check(level: number | undefined, wallMs: number): Promise<void> {
    const { path, knownLevel, log, onMeasured } = this.#options
    if (level === undefined || level >= knownLevel) return onMeasured(0)
    const ageMs = Math.abs(wallMs - this.#savedMs)
    if (ageMs > timeUnits.d) this.#sinceMs = wallMs
    onMeasured(Math.max(0, wallMs - this.#sinceMs))
    if (ageMs < timeUnits.h) return
    this.#savedMs = wallMs
    try {
      await writeFile(`${path}.new`, `${knownLevel} ${this.#sinceMs} ${wallMs}`, { mode: 0o600 })
      await rename(`${path}.new`, path)
    } catch (error) {
      log.warn('upgrade_time_not_saved', { reason: reasonOf(error) })
    }
  }
}
