import type { HistoryRecorder } from './history-recorder.ts'

/** Records operations in the history, and counts their errors. */
export class RecordedOperations {
  /** Error code → number of operations. */
  readonly errors = new Map<string, number>()
  readonly #history: HistoryRecorder
  /** The free lanes for each name. Each lane appears as a separate process in the history. */
  readonly #lanes = new Map<string, number[]>()

  constructor(history: HistoryRecorder) {
    this.#history = history
  }

  /**
   * Runs an operation in a free lane of `who`, because a process of a history has one operation at
   * a time.
   * @returns undefined if it failed.
   */
  async recorded<T>(
    who: string,
    f: string,
    key: string,
    request: unknown,
    work: () => Promise<T>,
    answerOf: (result: T) => unknown
  ): Promise<T | undefined> {
    const free = this.#lanes.get(who) ?? [0]
    const lane = free.pop()!
    if (free.length === 0) free.push(lane + 1)
    this.#lanes.set(who, free)
    const process = `${who}#${lane}`
    try {
      return await this.#history.operation(process, f, key, request, work, answerOf)
    } catch (error) {
      const { code = 'INTERNAL' } = error as { code?: string }
      this.errors.set(code, (this.errors.get(code) ?? 0) + 1)
      return undefined
    } finally {
      free.push(lane)
    }
  }
}
