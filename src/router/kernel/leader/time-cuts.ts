/*
 * Divides the messages of the whole cluster into old and new by their timestamps, although the
 * clocks differ. A first round reads the clock of each set, and the latest one becomes the *cut*.
 * In a second round, each set logs a floor above the cut for its timestamps, which binds its later
 * leaders too.
 *
 * Invariant: a message that was acknowledged before the first round has a timestamp up to the cut,
 * and one that is sent after the second round has a later one. It holds for the sets of the current
 * table, while the skew is within `clockMarginMs`.
 */

import { RingsetError } from '@ringset/base'
import { type EndpointId, isFrom } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import { isCommandError } from '../state/commands/command.ts'
import { sequenceCommands } from '../state/commands/sequence-commands.ts'
import type { KernelHost } from './host.ts'
import { call, concurrently, resultOf } from './steps.ts'
import type { Steps, Wait } from './tasks.ts'
import type { KernelTerm } from './term.ts'

/** Enough for an election, and short enough that another set's outage stops nobody here (I-5). */
const waitMaxMs = 1_000
const retryMs = 20

/** The timestamp of an entry that the leader closes now. */
export function entryTimeMs({ env, machine, rows }: KernelHost, marginMs: number): number {
  const wallMs = env.wallMs()
  return machine.timeFloor.lift(rows, wallMs, wallMs + marginMs)
}

export class TimeCuts {
  readonly #term: KernelTerm

  constructor(term: KernelTerm) {
    this.#term = term
  }

  /** Answers TIME_FLOOR. Throws FORBIDDEN. */
  onRequest(from: EndpointId, request: Packet<'TIME_FLOOR'>): void {
    if (!isFrom(from, 'router')) throw new RingsetError('FORBIDDEN')
    const { admission, replies } = this.#term
    this.#raise(request.payload.floorMs, timeMs => {
      if (timeMs !== undefined) return replies.ok(from, request, 'TIME_FLOOR_OK', { timeMs })
      const code = admission.leadership() ?? 'OVERLOADED'
      replies.error(from, request, code, admission.hint(code, request.slot))
    })
  }

  /**
   * @param roundUp chooses the cut, at or above the given time.
   * @returns undefined if a set does not answer in time.
   */
  *cut(roundUp: (ms: number) => number): Generator<Wait, number | undefined> {
    const { limits } = this.#term
    const timesMs = yield* this.#round(0)
    if (timesMs === undefined) return undefined
    const limitMs = this.#term.env.wallMs() + limits.clockMarginMs
    const cutMs = roundUp(Math.max(...timesMs.filter(timeMs => timeMs <= limitMs), 0))
    return (yield* this.#round(cutMs + 1)) && cutMs
  }

  /**
   * @param floorMs 0 only reads the clocks.
   * @returns the time of each set.
   */
  *#round(floorMs: number): Generator<Wait, readonly number[] | undefined> {
    const { sets } = this.#term.env.table().table!
    const timesMs: number[] = []
    const ask = concurrently(sets, sets.length, ({ id }) => this.#ask(id, floorMs, timesMs))
    yield* this.#term.tasks.within(waitMaxMs, ask)
    return timesMs.length === sets.length ? timesMs : undefined
  }

  /** Asks a set until it answers, and adds its time to `timesMs`. */
  *#ask(setId: string, floorMs: number, timesMs: number[]): Steps {
    for (; ; yield retryMs) {
      const timeMs =
        setId === this.#term.setId
          ? yield* resultOf<number | undefined>(done => this.#raise(floorMs, done))
          : (yield* call(this.#term, setId, 'TIME_FLOOR', { floorMs }))?.timeMs
      if (timeMs === undefined) continue
      timesMs.push(timeMs)
      return
    }
  }

  /** Logs the floor. @param done gets this set's time, or undefined after a failure. */
  #raise(floorMs: number, done: (timeMs: number | undefined) => void): void {
    const { env, limits, proposals, admission } = this.#term
    const timeMs = Math.max(Math.floor(entryTimeMs(this.#term, limits.clockMarginMs)), 0)
    const fields = { floorMs, limitMs: timeMs + limits.clockMarginMs }
    const onResult = (result: object): void => done(isCommandError(result) ? undefined : timeMs)
    if (admission.leadership() !== undefined) done(undefined)
    else if (floorMs === 0) done(timeMs)
    else if (proposals.propose(sequenceCommands.raiseTimeFloor, fields, onResult)) env.flushIn(0)
    else done(undefined)
  }
}
