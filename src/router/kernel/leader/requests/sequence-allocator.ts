import { assert, type ErrorCode, RingsetError } from '@ringset/base'
import type { EndpointId } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import { type CommandError, isCommandError } from '#kernel/state/commands/command.ts'
import { sequenceCommands } from '#kernel/state/commands/sequence-commands.ts'
import type { SequenceRange } from '#kernel/state/sequences.ts'
import { refusalCode } from '../proposals.ts'
import type { KernelTerm } from '../term.ts'
import { atKey } from './admit.ts'
import type { WriteHandler } from './handler.ts'

type SequencePacket = Packet<'SEQUENCE'>

interface Pending {
  readonly from: EndpointId
  readonly request: SequencePacket
}

interface Allocation {
  readonly name: string
  slot: number
  /** The slot epoch at the time the range was reserved. */
  slotEpoch: number
  next: number
  last: number
  /** Size of the next range. */
  step: number
  raisedAtMs: number
  raising: boolean
  waiting: Pending[]
  waitingNumbers: number
}

/**
 * Maximum sequence numbers per request.
 * @limit Messages: numbers in one SEQUENCE → `BAD_PACKET`
 */
export const sequenceCountMax = 1_000_000
const firstStep = 10_000
const stepMax = 10_000_000
/** If a range is exhausted within this time, the next range is twice as large. */
const growWithinMs = 1_000
/**
 * Named sequences with numbers reserved in memory. At the limit: `OVERLOADED` for a new sequence.
 */
const allocationsMax = 10_000
/** SEQUENCE requests that wait. At the limit: `OVERLOADED`. */
const waitingMax = 10_000

/**
 * Assigns numbers below ceilings that this leader has raised through the log. A range is discarded
 * when leadership is lost: the next leader starts above the ceiling, so numbers may jump but never
 * repeat. Before it assigns numbers from memory, a leader confirms that it still leads. Otherwise a
 * lower number could follow higher numbers issued by its successor.
 */
export class SequenceAllocator {
  hasWork = false
  readonly #term: KernelTerm
  readonly #allocations = new Map<string, Allocation>()
  /** Requests that the ranges in memory can serve, once leadership is confirmed. */
  #unconfirmed: Pending[] = []
  /** The number of unanswered requests, including `#unconfirmed`. */
  #waiting = 0

  constructor(term: KernelTerm) {
    this.#term = term
  }

  /** Refuses the waiting requests. */
  end(): void {
    for (const pending of this.#unconfirmed.splice(0)) this.#answerError(pending, 'NO_LEADER')
    for (const allocation of this.#allocations.values()) {
      this.#refuse(allocation, { error: 'NO_LEADER' })
    }
    this.#allocations.clear()
  }

  /** Handles a request for numbers that has passed admission. */
  onRequest(from: EndpointId, request: SequencePacket): void {
    const { name, count } = request.payload
    const allocation = this.#allocation(name, request)
    if (allocation === undefined || this.#waiting >= waitingMax) {
      this.#term.replies.error(from, request, 'OVERLOADED')
      return
    }
    this.#waiting++
    this.hasWork = true
    if (this.#suffices(allocation, count)) this.#unconfirmed.push({ from, request })
    else this.#await(allocation, { from, request })
  }

  /**
   * Confirms leadership for the waiting requests. All requests from one turn share a ReadIndex
   * round.
   */
  submit(): void {
    this.hasWork = false
    if (this.#unconfirmed.length === 0) return
    const batch = this.#unconfirmed
    this.#unconfirmed = []
    const { replica } = this.#term
    const term = replica.term()
    const refusal = this.#term.confirm(confirmed => {
      const leads = confirmed && replica.leading() && replica.term() === term
      for (const pending of batch) {
        if (leads) this.#serve(pending)
        else this.#answerError(pending, 'NO_LEADER')
      }
    })
    if (refusal === undefined) return
    for (const pending of batch) this.#answerError(pending, refusalCode(refusal))
  }

  #serve(pending: Pending): void {
    const { name, count } = pending.request.payload
    const { slot, slotEpoch } = pending.request
    const { machine, rows } = this.#term
    // The slot may have moved in the meantime, and its new set may have assigned higher numbers.
    const moved = machine.ownership.refusal(rows, slot, slotEpoch, name)
    const allocation = this.#allocation(name, pending.request)
    if (moved !== undefined) this.#answerError(pending, moved)
    else if (allocation === undefined) this.#answerError(pending, 'OVERLOADED')
    else if (!this.#suffices(allocation, count)) this.#await(allocation, pending)
    else {
      this.#waiting--
      this.#hand(allocation, pending.from, pending.request)
    }
  }

  #suffices({ waiting, next, last }: Allocation, count: number): boolean {
    return waiting.length === 0 && next + count - 1 <= last
  }

  /** Waits for the ceiling to be raised, which also confirms leadership. */
  #await(allocation: Allocation, pending: Pending): void {
    allocation.waiting.push(pending)
    allocation.waitingNumbers += pending.request.payload.count
    if (!allocation.raising) this.#raise(allocation, pending.request.slotEpoch)
  }

  #answerError({ from, request }: Pending, code: ErrorCode): void {
    this.#waiting--
    this.#term.replies.error(from, request, code)
  }

  #allocation(name: string, { slot, slotEpoch }: SequencePacket): Allocation | undefined {
    const known = this.#allocations.get(name)
    if (known !== undefined) {
      // If the slot has been in another set since, discard the remaining numbers, because that set
      // assigned higher numbers.
      if (known.slotEpoch !== slotEpoch) known.last = known.next - 1
      return Object.assign(known, { slot, slotEpoch })
    }
    if (this.#allocations.size >= allocationsMax && !this.#makeRoom()) return undefined
    const fresh: Allocation = {
      name,
      slot,
      slotEpoch,
      next: 1,
      last: 0,
      step: firstStep,
      raisedAtMs: Number.NEGATIVE_INFINITY,
      raising: false,
      waiting: [],
      waitingNumbers: 0
    }
    this.#allocations.set(name, fresh)
    return fresh
  }

  /**
   * Frees space by discarding an idle range. Its sequence skips the unused numbers.
   * @returns false if no range is idle.
   */
  #makeRoom(): boolean {
    for (const [name, allocation] of this.#allocations) {
      if (allocation.raising) continue
      this.#allocations.delete(name)
      return true
    }
    return false
  }

  #hand(allocation: Allocation, from: EndpointId, request: SequencePacket): void {
    const { count } = request.payload
    const first = allocation.next
    allocation.next += count
    assert(allocation.next - 1 <= allocation.last, 'only committed numbers are handed out')
    this.#term.replies.ok(from, request, 'SEQUENCE_OK', { first, count })
  }

  #raise(allocation: Allocation, slotEpoch: number): void {
    const nowMs = this.#term.env.nowMs()
    if (nowMs - allocation.raisedAtMs < growWithinMs) {
      allocation.step = Math.min(allocation.step * 2, stepMax)
    }
    allocation.raisedAtMs = nowMs
    const writer = this.#term.proposals.open()
    if (writer === undefined) {
      this.#refuse(allocation, { error: 'OVERLOADED' })
      return
    }
    const step = allocation.step + allocation.waitingNumbers
    const { slot, name } = allocation
    sequenceCommands.raiseSequence.write(writer, { slot, slotEpoch, name, step })
    allocation.raising = true
    this.#term.proposals.own(result => this.#raised(allocation, slotEpoch, result))
  }

  #raised(allocation: Allocation, slotEpoch: number, result: unknown): void {
    allocation.raising = false
    if (isCommandError(result)) {
      this.#refuse(allocation, result)
      return
    }
    const { first, last } = result as SequenceRange
    // If the new range does not continue the old range, discard the old range's remainder.
    if (first !== allocation.last + 1) allocation.next = first
    allocation.last = last
    const { waiting } = allocation
    let served = 0
    while (served < waiting.length) {
      const { from, request } = waiting[served]!
      if (allocation.next + request.payload.count - 1 > allocation.last) break
      this.#hand(allocation, from, request)
      allocation.waitingNumbers -= request.payload.count
      served++
    }
    waiting.splice(0, served)
    this.#waiting -= served
    if (waiting.length > 0) this.#raise(allocation, slotEpoch)
  }

  #refuse(allocation: Allocation, { error }: CommandError): void {
    const { waiting } = allocation
    allocation.waiting = []
    allocation.waitingNumbers = 0
    this.#waiting -= waiting.length
    for (const { from, request } of waiting) this.#term.replies.error(from, request, error)
  }
}

export function sequenceHandler(
  term: KernelTerm,
  sequences: SequenceAllocator
): WriteHandler<'SEQUENCE'> {
  return {
    admit(request) {
      const { name, count } = request.payload
      if (name === '' || count < 1 || count > sequenceCountMax) {
        const text = 'a sequence request requires a name and a valid count'
        throw new RingsetError('BAD_PACKET', text)
      }
      return atKey(term, request, name)
    },
    execute: (request, from) => sequences.onRequest(from, request)
  }
}
