import type { Cursor, LogPosition } from '@ringset/protocol/packets'

/** A position that can be stored once the device has processed all messages up to `openHeads`. */
interface Candidate {
  readonly position: LogPosition
  readonly openHeads: readonly Cursor[]
  /** How many heads at the start of the list the device has finished processing. */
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
  /** Whether the device knows the latest msgid of all its sessions at `current`. */
  #isComplete: boolean
  #candidate: Candidate | undefined

  /** @param stored the position that `takeStorable` returned in an earlier run. */
  constructor(stored?: LogPosition) {
    this.current = stored
    this.#isComplete = stored !== undefined
  }

  /** If false, the device must compare all of its sessions, and then call `compared`. */
  get isComplete(): boolean {
    return this.#isComplete
  }

  /**
   * Restarts at `position`, with all earlier changes unknown. Pass undefined if the old position
   * belongs to another cluster.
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
    // Keep the existing candidate. Otherwise a constantly busy device would never store a position.
    if (this.#isComplete) this.#candidate ??= { position, openHeads: openHeads(), done: 0 }
  }

  /** Returns a new position that is safe to store with the current cursors, if there is one. */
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
