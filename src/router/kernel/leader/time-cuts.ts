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

import { restMs } from '@ringset/base/collections/tick-list.ts'
import { RingsetError } from '@ringset/base/errors.ts'
import { type EndpointId, isFrom } from '@ringset/protocol/endpoint.ts'
import type { Packet } from '@ringset/protocol/packets/packet.ts'
import { isCommandError } from '../state/commands/command.ts'
import { sequenceCommands } from '../state/commands/sequence-commands.ts'
import type { KernelHost } from './host.ts'
import type { Wait } from './tasks.ts'
import type { KernelTerm } from './term.ts'

/** Enough for an election, and short enough that another set's outage stops nobody here (I-5). */
const waitMaxMs = 1_000
const retryMs = 20

interface Round {
  /** 0 only reads the clocks. */
  readonly floorMs: number
  readonly endMs: number
  /** The sets that have not answered, and when to ask them; infinite while a call is in flight. */
  readonly open: Map<string, number>
  readonly timesMs: number[]
  resume?(): void
}

/** The timestamp of an entry that the leader closes now. */
export function entryTimeMs({ env, machine, rows }: KernelHost, marginMs: number): number {
  const wallMs = env.wallMs()
  return machine.timeFloor.lift(rows, wallMs, wallMs + marginMs)
}

export class TimeCuts {
  readonly #term: KernelTerm
  readonly #rounds = new Set<Round>()

  constructor(term: KernelTerm) {
    this.#term = term
  }

  tick(): number {
    for (const round of this.#rounds) this.#advance(round)
    return this.#rounds.size > 0 ? 0 : restMs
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

  /** @returns the time of each set. */
  *#round(floorMs: number): Generator<Wait, readonly number[] | undefined> {
    const { env } = this.#term
    const open = new Map(env.table().table!.sets.map(({ id }) => [id, 0]))
    const round: Round = { floorMs, endMs: env.nowMs() + waitMaxMs, open, timesMs: [] }
    this.#rounds.add(round)
    this.#advance(round)
    if (this.#rounds.has(round)) yield resume => Object.assign(round, { resume })
    return open.size === 0 ? round.timesMs : undefined
  }

  #advance(round: Round): void {
    const nowMs = this.#term.env.nowMs()
    if (round.open.size === 0 || nowMs >= round.endMs) this.#end(round)
    else for (const [setId, dueMs] of round.open) if (dueMs <= nowMs) this.#ask(round, setId)
  }

  #ask(round: Round, setId: string): void {
    const { env, calls, setId: ownId } = this.#term
    const { floorMs, open, timesMs } = round
    const take = (timeMs: number | undefined, delayMs = retryMs): void => {
      if (timeMs === undefined) open.set(setId, env.nowMs() + delayMs)
      else if (open.delete(setId)) timesMs.push(timeMs)
      if (this.#rounds.has(round)) this.#advance(round)
    }
    open.set(setId, Number.POSITIVE_INFINITY)
    if (setId === ownId) {
      this.#raise(floorMs, take)
      return
    }
    const call = calls.send(setId, 'TIME_FLOOR', { floorMs }, {}, result => {
      if (typeof result === 'string') take(undefined, result === 'redirected' ? 0 : retryMs)
      else take(result.timeMs)
    })
    if (call === undefined) take(undefined)
  }

  /** Logs the floor. @param done gets this set's time, or undefined after a failure. */
  #raise(floorMs: number, done: (timeMs: number | undefined) => void): void {
    const { limits, proposals, admission } = this.#term
    const timeMs = Math.max(Math.floor(entryTimeMs(this.#term, limits.clockMarginMs)), 0)
    const isLeading = admission.leadership() === undefined
    const writer = isLeading && floorMs > 0 ? proposals.open() : undefined
    if (writer === undefined) {
      done(isLeading && floorMs === 0 ? timeMs : undefined)
      return
    }
    sequenceCommands.raiseTimeFloor.write(writer, {
      floorMs,
      limitMs: timeMs + limits.clockMarginMs
    })
    proposals.own(result => done(isCommandError(result) ? undefined : timeMs))
    this.#term.env.flushIn(0)
  }

  #end(round: Round): void {
    if (!this.#rounds.delete(round)) return
    round.resume?.()
    this.#term.env.flushIn(0)
  }
}
