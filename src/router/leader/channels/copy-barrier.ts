/*
 * Lets a read of this set's copies see everything that their home sets have acknowledged. A home
 * queues a message in the entry that stores it, so the end of its outbox covers every
 * acknowledgement so far. The read asks each set for that position, and waits until this set has
 * applied it. The cost depends only on the number of sets, and senders pay nothing.
 *
 * Invariants:
 * - A read relies only on a question that was sent after the read began.
 * - At most one question to each set is in flight. The reads that arrive meanwhile share the next.
 */

import { restMs } from '@ringset/base/collections/tick-list.ts'
import { RingsetError } from '@ringset/base/errors.ts'
import { type EndpointId, isFrom } from '@ringset/protocol/endpoint.ts'
import type { Packet } from '@ringset/protocol/packets/packet.ts'
import { featureLevels, hasLevel } from '@ringset/routing-table/feature-level.ts'
import { channelEpoch } from '@ringset/routing-table/lineage.ts'
import type { Wait } from '../requests/handler.ts'
import type { SharedPorts } from '../shared-ports.ts'

/** How long a read waits for the copies. */
const waitMaxMs = 1_000
/** After a set has missed that time, reads wait only `briefWaitMs` for it, during `suspectMs`. */
const [briefWaitMs, suspectMs] = [100, 5_000]
const retryMs = 20

interface Source {
  /** The number of questions sent so far. */
  asked: number
  /** The time of the next question; infinite while one is in flight. */
  dueAtMs: number
  suspectUntilMs: number
}

/** What a read needs from one set. */
interface Need {
  readonly setId: string
  /** The number of questions that were sent before the read began. */
  readonly asked: number
  readonly isBrief: boolean
  position?: number
}

interface Waiter {
  readonly needs: readonly Need[]
  isOver(nowMs: number): boolean
  resume(): void
}

export class CopyBarrier {
  readonly #ports: SharedPorts
  readonly #sources = new Map<string, Source>()
  readonly #waiters = new Set<Waiter>()

  constructor(ports: SharedPorts) {
    this.#ports = ports
  }

  get hasWork(): boolean {
    return this.#waiters.size > 0
  }

  onLeadership(): void {
    this.#sources.clear()
    for (const waiter of this.#waiters) this.#release(waiter)
  }

  /** Answers CHANNEL_END. Throws FORBIDDEN. */
  onQuestion(from: EndpointId, request: Packet<'CHANNEL_END'>): void {
    if (!isFrom(from, 'router')) throw new RingsetError('FORBIDDEN')
    const { parts, admission, replies } = this.#ports
    const refuse = (): void => {
      const code = admission.leadership() ?? 'NO_LEADER'
      replies.error(from, request, code, admission.hint(code, request.slot))
    }
    const refusal = parts.replica.read(confirmed => {
      if (!confirmed) return refuse()
      const { last, acked } = parts.machine.channels.outbox(parts.rows, from.split('/')[1]!)
      replies.ok(from, request, 'CHANNEL_END_OK', { position: last > acked ? last : 0 })
    })
    if (refusal !== undefined) refuse()
  }

  /**
   * Waits for the items that other sets have queued for this one.
   * @param session limits the wait to the home of this session, unless it is empty.
   * @returns false if a set is down or too far behind.
   */
  *channels(session: string): Generator<Wait, boolean> {
    const { parts, routes } = this.#ports
    const view = parts.env.table()
    if (!hasLevel(view.table, featureLevels.copyBarriers)) return true
    const home = session === '' ? undefined : view.owner(routes.homeSlot(session))?.setId
    const startMs = parts.env.nowMs()
    const needs = view
      .table!.sets.filter(({ id }) => id !== parts.setId && id === (home ?? id))
      .map(({ id: setId }): Need => {
        const { asked, suspectUntilMs } = this.#source(setId)
        return { setId, asked, isBrief: startMs < suspectUntilMs }
      })
    const endMs = ({ isBrief }: Need): number => startMs + (isBrief ? briefWaitMs : waitMaxMs)
    yield* this.#wait(needs, nowMs => needs.every(it => this.#isMet(it) || nowMs >= endMs(it)))
    const unmet = needs.filter(need => !this.#isMet(need))
    for (const { setId, isBrief } of unmet) {
      if (!isBrief) this.#source(setId).suspectUntilMs = parts.env.nowMs() + suspectMs
    }
    return unmet.length === 0
  }

  /**
   * Waits until `GapPuller` has completed these copies, such as that of a newly joined group.
   * @returns false if that takes too long.
   */
  *gaps(sessions: readonly string[]): Generator<Wait, boolean> {
    const { env, machine, rows } = this.#ports.parts
    const endMs = env.nowMs() + waitMaxMs
    const areFilled = (): boolean => !sessions.some(session => machine.gaps.all(rows).has(session))
    yield* this.#wait([], nowMs => areFilled() || nowMs >= endMs)
    return areFilled()
  }

  resume(): boolean {
    this.#advance()
    return false
  }

  tick(): number {
    this.#advance()
    return this.hasWork ? 0 : restMs
  }

  *#wait(needs: readonly Need[], isOver: Waiter['isOver']): Generator<Wait, void> {
    if (isOver(this.#ports.parts.env.nowMs())) return
    yield resume => {
      this.#waiters.add({ needs, isOver, resume })
      for (const { setId } of needs) this.#ask(setId)
    }
  }

  #advance(): void {
    for (const waiter of this.#waiters) {
      if (waiter.isOver(this.#ports.parts.env.nowMs())) this.#release(waiter)
      else for (const need of waiter.needs) if (need.position === undefined) this.#ask(need.setId)
    }
  }

  #release(waiter: Waiter): void {
    this.#waiters.delete(waiter)
    waiter.resume()
    this.#ports.parts.env.flushIn(0)
  }

  #isMet({ setId, position }: Need): boolean {
    if (position === undefined || position === 0) return position === 0
    const { env, machine, rows, setId: ownId } = this.#ports.parts
    // After a set was resumed, the inbox counts differently until the next batch restarts it.
    const epoch = channelEpoch(env.table().table, setId, ownId)
    if (epoch !== 0 && machine.channels.inboxEpoch(rows, setId) !== epoch) return false
    return machine.channels.applied(rows, setId) >= position
  }

  #ask(setId: string): void {
    const { env, calls } = this.#ports.parts
    const source = this.#source(setId)
    if (env.nowMs() < source.dueAtMs) return
    const number = ++source.asked
    const call = calls.send(setId, 'CHANNEL_END', {}, {}, result => {
      source.dueAtMs = result === 'failed' ? env.nowMs() + retryMs : 0
      if (typeof result !== 'string') this.#learn(setId, number, result.position)
      this.#advance()
    })
    source.dueAtMs = call === undefined ? env.nowMs() + retryMs : Number.POSITIVE_INFINITY
  }

  #learn(setId: string, question: number, position: number): void {
    for (const { needs } of this.#waiters) {
      const need = needs.find(need => need.setId === setId)
      if (need !== undefined && need.asked < question) need.position ??= position
    }
  }

  #source(setId: string): Source {
    const source = this.#sources.get(setId) ?? { asked: 0, dueAtMs: 0, suspectUntilMs: 0 }
    this.#sources.set(setId, source)
    return source
  }
}
