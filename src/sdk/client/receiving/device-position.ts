import type { Cursor, LogPosition } from '@ringset/core/protocol/packets/layouts.ts'

/** A position that can be stored when the device is done with these messages. */
interface Candidate {
  readonly position: LogPosition
  readonly openHeads: readonly Cursor[]
  /** How many of the leading heads the device has finished with. */
  done: number
}

/**
 * The position of a device in its set's log. The set reports only the changes after it. See
 * "Heartbeats" in docs/reference/protocol.md.
 */
export class DevicePosition {
  /** Undefined before the first connection. */
  current: LogPosition | undefined
  /** See `startMs` of PING. Only an owner that stores it with the cursors may set it. */
  startMs: number | undefined
  /** The device knows the latest msgid of all its sessions at `current`. */
  #isComplete: boolean
  #candidate: Candidate | undefined

  /** @param stored a result of `takeStorable` in an earlier run. */
  constructor(stored?: LogPosition) {
    this.current = stored
    this.#isComplete = stored !== undefined
  }

  /** False: the device must compare all of its sessions, and then call `compared`. */
  get isComplete(): boolean {
    return this.#isComplete
  }

  /**
   * The changes before this position are unknown; undefined: the position belongs to another
   * cluster.
   */
  restart(position: LogPosition | undefined): void {
    this.current = position
    this.#isComplete = false
    if (position === undefined) this.#candidate = undefined
  }

  compared(): void {
    this.#isComplete = true
  }

  /** @param openHeads returns the latest msgids of the sessions that are not confirmed. */
  advance(position: LogPosition, openHeads: () => readonly Cursor[]): void {
    this.current = position
    // A newer candidate would keep replacing the older one on a device that is always busy.
    if (this.#isComplete) this.#candidate ??= { position, openHeads: openHeads(), done: 0 }
  }

  /** A position that is valid together with the current cursors, if there is a new one. */
  takeStorable(isDone: (head: Cursor) => boolean): LogPosition | undefined {
    const candidate = this.#candidate
    if (candidate === undefined) return undefined
    const { openHeads } = candidate
    for (; candidate.done < openHeads.length; candidate.done++) {
      if (!isDone(openHeads[candidate.done]!)) return undefined
    }
    this.#candidate = undefined
    return candidate.position
  }
}
