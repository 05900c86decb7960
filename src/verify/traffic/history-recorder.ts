import { closeSync, openSync, writeFileSync } from 'node:fs'
import { deflateSync, inflateSync } from 'node:zlib'
import { RingsetError } from '@ringset/base'
import { eraMessages } from '@ringset/protocol'
import { type Judgement, type JudgeName, judge } from '../check/check.ts'
import { formatLine, type HistoryLine, type LineType, parseHistory } from '../check/history.ts'
import { PresenceRecorder } from '../check/presence-recorder.ts'
import { Ledger } from './ledger.ts'

/** Checks that have no data in a history of messages alone. */
export const onlyMessages: readonly JudgeName[] = [
  'presence',
  'sequences',
  'ownership',
  'epochs',
  'terms',
  'leaders'
]

/** Checks that need every msgid. An expiry consumes a msgid, which the SDK does not show. */
export const needsEveryMsgid: readonly JudgeName[] = ['contiguity', 'session-log', 'reads']

const showMsgids = ['send', 'receive', 'latest', 'history']

/**
 * Records a history in the format of `ringset chaos check`. All lines except the newest are stored
 * as compressed text. With millions of objects, garbage collections would stop this process for
 * seconds and distort its measurements.
 */
export class HistoryRecorder {
  readonly presence = new PresenceRecorder()
  /** The outcomes of all operations, including those that have no line in the history. */
  readonly ledger = new Ledger()
  /**
   * The newest era of the cluster before the traffic. A break from a later era indicates data loss.
   */
  era = 0
  /** The sessions whose first msgid is recorded. */
  readonly #started = new Set<string>()
  readonly #pieces: Buffer[] = []
  readonly #linesToPiece: number
  #newest: HistoryLine[] = []
  /** The history's time origin, on the `performance.now` clock. */
  readonly startMs = performance.now()

  constructor(linesToPiece = 1_000) {
    this.#linesToPiece = linesToPiece
  }

  add(process: string, type: LineType, f: string, key: string | null, value: unknown): void {
    if (this.era > 0 && type === 'ok' && key !== null) this.#recordStart(f, key, value)
    const time = Math.floor((performance.now() - this.startMs) * 1e6)
    this.#newest.push({ time, process, type, f, key, value })
    if (this.#newest.length >= this.#linesToPiece) this.#cut()
  }

  /**
   * Records a session's first msgid. After a restore or a recovery, even a new conversation begins
   * with a break. For the checks, the msgids before it have expired. Any result may be the first to
   * show that.
   */
  #recordStart(f: string, session: string, value: unknown): void {
    if (!showMsgids.includes(f) || this.#started.has(session)) return
    const { latest = 0, msgid = latest } = value as { msgid?: number; latest?: number }
    if (msgid === 0) return
    this.#started.add(session)
    const first = msgid - (msgid % eraMessages)
    if (first === 0 || first > this.era * eraMessages) return
    this.add('members', 'ok', 'expiry', session, { session, msgid: first, first })
  }

  fault(what: string): void {
    this.add('nemesis', 'info', 'fault', null, { text: what })
  }

  /**
   * Records an operation from its invocation to its end. The outcome is `fail` only if the
   * operation certainly had no effect.
   */
  async operation<T>(
    process: string,
    f: string,
    key: string,
    request: unknown,
    work: () => Promise<T>,
    answerOf: (result: T) => unknown
  ): Promise<T> {
    this.add(process, 'invoke', f, key, request)
    try {
      const result = await work()
      this.add(process, 'ok', f, key, answerOf(result))
      return result
    } catch (error) {
      const certain = error instanceof RingsetError && error.outcome === 'not-done'
      this.add(process, certain ? 'fail' : 'info', f, key, null)
      throw error
    }
  }

  judge(without: readonly JudgeName[] = []): Judgement {
    return judge(parseHistory(this.#read()), { without })
  }

  writeTo(file: string): void {
    const descriptor = openSync(file, 'w')
    try {
      for (const piece of this.#read()) writeFileSync(descriptor, piece)
    } finally {
      closeSync(descriptor)
    }
  }

  *#read(): Generator<Buffer> {
    this.#cut()
    for (const piece of this.#pieces) yield inflateSync(piece)
  }

  #cut(): void {
    if (this.#newest.length === 0) return
    const lines = this.#newest
    // Clear the buffer first, so that a line that cannot be written does not fail again each time.
    this.#newest = []
    this.#pieces.push(deflateSync(lines.map(formatLine).join(''), { level: 1 }))
  }
}

/** Formats one line for each check that had data or did not pass. */
export function judgementText({ verdict, checks, lines }: Judgement): string {
  const shown = checks.filter(({ judged, ok }) => judged > 0 || ok !== true)
  const texts = shown.map(({ name, ok, detail, examples }) =>
    [`${name}: ${ok === true ? 'ok' : ok}, ${detail}`, ...examples].join('\n    ')
  )
  return [`${verdict}, ${lines} lines`, ...texts].join('\n  ')
}
