import { errorCodeOf } from '../../../base/error-codes/error-codes.ts'
import type { EndpointId } from '../../../protocol/endpoint.ts'
import type { PayloadOf } from '../../../protocol/packets/kinds.ts'
import type { SessionRange } from '../../../protocol/packets/layouts.ts'
import { type Packet, packet } from '../../../protocol/packets/packet.ts'
import type { RouterParts } from '../leader/admission.ts'
import type { ArrivingSlot } from '../state/commands/slot-commands.ts'

type Answer = PayloadOf<'SLOT_READ_OK'>

/** A request without an answer yet. */
export interface PendingRead {
  readonly sequence: number
  readonly to: EndpointId
  readonly untilMs: number
  readonly onAnswer: (answer: Answer) => void
}

const answerMs = 1_000
const pauseMs = 30

/** Sends the requests of one arrival to the set that has the slot. Pauses after a failure. */
export class SlotReader {
  readonly #head: ArrivingSlot
  readonly #source: string
  readonly #parts: RouterParts
  readonly #nextSequence: () => number
  #pausedUntilMs = 0

  /** @param source the set that has the slot. */
  constructor(head: ArrivingSlot, source: string, parts: RouterParts, nextSequence: () => number) {
    this.#head = head
    this.#source = source
    this.#parts = parts
    this.#nextSequence = nextSequence
  }

  get paused(): boolean {
    return this.#parts.env.nowMs() < this.#pausedUntilMs
  }

  pause(): void {
    this.#pausedUntilMs = this.#parts.env.nowMs() + pauseMs
  }

  /** Undefined when the request could not be sent. */
  request(
    part: PayloadOf<'SLOT_READ'>['part'],
    after: string,
    ranges: readonly SessionRange[],
    onAnswer: (answer: Answer) => void
  ): PendingRead | undefined {
    const { env, hints } = this.#parts
    const { slot, move } = this.#head
    const to = hints.endpoint(env.table(), this.#source)
    const sequence = this.#nextSequence()
    const header = { bootId: env.bootId, sequence, slot, deadlineMs: answerMs }
    const payload = { slot, epoch: move, part, after, ranges: [...ranges] }
    if (to === undefined || !env.send(to, packet('SLOT_READ', payload, header))) {
      if (to !== undefined) hints.failed(env.table(), to)
      this.pause()
      return undefined
    }
    return { sequence, to, untilMs: env.nowMs() + answerMs, onAnswer }
  }

  /** True after the timeout of the request; the next one goes to another replica. */
  hasTimedOut({ to, untilMs }: PendingRead): boolean {
    const { env, hints } = this.#parts
    if (env.nowMs() < untilMs) return false
    hints.failed(env.table(), to)
    return true
  }

  /** @param sealed whether the slot is known to be sealed. */
  onAnswer(
    { to, onAnswer }: PendingRead,
    answer: Packet<'SLOT_READ_OK'> | Packet<'ERROR'>,
    sealed: boolean
  ): void {
    const { env, hints } = this.#parts
    if (answer.kind === 'SLOT_READ_OK') {
      if (!sealed || answer.payload.sealed) {
        onAnswer(answer.payload)
        return
      }
      // A replica that led the old set before the seal may lack messages that were accepted until
      // then.
      hints.failed(env.table(), to)
    } else {
      const { code, hint } = answer.payload
      const name = errorCodeOf(code)
      if (name === 'NOT_LEADER' && hint?.setId === this.#source) hints.note(env.table(), hint)
      else if (name === 'NO_LEADER' || name === 'NOT_LEADER') hints.failed(env.table(), to)
    }
    this.pause()
  }
}
