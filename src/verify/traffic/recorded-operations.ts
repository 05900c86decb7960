import type { HistoryRecorder } from './history-recorder.ts'

/** The name of an operation in the history → its kind in the ledger. */
const kinds = {
  send: 'send a message',
  history: 'read history',
  latest: 'read the latest msgid',
  'sequence.next': 'reserve sequence numbers'
} as const

/** Records operations in the history and the ledger. */
export class RecordedOperations {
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
    f: keyof typeof kinds,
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
      const done = this.#history.operation(process, f, key, request, work, answerOf)
      return await this.#history.ledger.track(kinds[f], done)
    } catch {
      return undefined
    } finally {
      free.push(lane)
    }
  }
}
