/*
 * Lets a read of this set's copies see everything that their home sets have acknowledged. A home
 * queues a message in the entry that stores it, so the end of its outbox covers every
 * acknowledgement so far. The read asks each set for that position, and waits until this set has
 * applied it. The cost depends only on the number of sets, and senders pay nothing.
 *
 * After a slot move, messages may be elsewhere:
 * - In an outbox for the user's former set, or in an outbox of the session's former home. So the
 *   first read after a move waits for all sets, and until each has flushed its old routes.
 * - Only in the former set, until the slot is settled. That takes minutes for a large slot, so the
 *   read renews the user's own copies.
 *
 * Invariants:
 * - A read relies only on a question that was sent after the read began.
 * - At most one question to each set is in flight. The reads that arrive meanwhile share the next.
 */

import { RingsetError } from '@ringset/base'
import { restMs } from '@ringset/base/collections'
import { type EndpointId, isFrom } from '@ringset/protocol'
import type { Packet, PayloadOf } from '@ringset/protocol/packets'
import { channelEpoch } from '@ringset/routing-table'
import { LRUCache } from 'lru-cache'
import type { Wait } from '../tasks.ts'
import type { KernelTerm } from '../term.ts'
import type { ChannelSender } from './channel-sender.ts'
import { CopyRenewal } from './copy-renewal.ts'
import type { GapPuller } from './gap-puller.ts'
import { OldRoutes } from './old-routes.ts'

/** How long a read waits for the copies. */
const waitMaxMs = 1_000
/** After a set has missed that time, reads wait only `briefWaitMs` for it, during `suspectMs`. */
const [briefWaitMs, suspectMs] = [100, 5_000]
const retryMs = 20
/** The `slotEpoch` of a slot that has never moved. */
const firstEpoch = 1
/** The sessions in the remembered renewals. */
const renewedMax = 500_000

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
  /** The set must have flushed the routes of earlier tables. 0 if they do not matter. */
  readonly epoch: number
  readonly isBrief: boolean
  position?: number
}

interface Waiter {
  readonly needs: readonly Need[]
  isOver(nowMs: number): boolean
  resume(): void
}

export class CopyBarrier {
  readonly #term: KernelTerm
  readonly #sources = new Map<string, Source>()
  readonly #waiters = new Set<Waiter>()
  readonly #puller: GapPuller
  readonly #oldRoutes: OldRoutes
  readonly #renewals = new LRUCache<string, CopyRenewal>({ max: 1_024, maxSize: renewedMax })
  /** All items that any set has routed by an older table have arrived. */
  #flushedEpoch = firstEpoch

  constructor(term: KernelTerm, sender: ChannelSender, puller: GapPuller) {
    this.#term = term
    this.#puller = puller
    this.#oldRoutes = new OldRoutes(term, sender)
  }

  get hasWork(): boolean {
    return this.#waiters.size > 0
  }

  /** Answers CHANNEL_END. Throws FORBIDDEN. */
  onQuestion(from: EndpointId, request: Packet<'CHANNEL_END'>): void {
    if (!isFrom(from, 'router')) throw new RingsetError('FORBIDDEN')
    const { machine, rows, admission, replies } = this.#term
    const refuse = (): void => {
      const code = admission.leadership() ?? 'NO_LEADER'
      replies.error(from, request, code, admission.hint(code, request.slot))
    }
    const refusal = this.#term.confirm(confirmed => {
      if (!confirmed) return refuse()
      const epoch = this.#oldRoutes.flushedEpoch(request.payload.epoch)
      const { last, acked } = machine.channels.outbox(rows, from.split('/')[1]!)
      replies.ok(from, request, 'CHANNEL_END_OK', { position: last > acked ? last : 0, epoch })
    })
    if (refusal !== undefined) refuse()
  }

  /**
   * Waits for the items that other sets have queued for this one.
   * @param session limits the wait to the home of this session, unless it is empty.
   * @param uid also waits for the items that were queued for this user's former sets.
   * @returns false if a set is down or too far behind.
   */
  *channels(session: string, uid?: string): Generator<Wait, boolean> {
    const { env, machine, rows, routes } = this.#term
    const homeSlot = session === '' ? undefined : routes.homeSlot(session)
    if (homeSlot !== undefined && machine.ownership.state(rows, homeSlot) === 'owned') return true
    // A response may bring a newer table, with a move or a set that was unknown.
    for (let view = env.table(); ; view = env.table()) {
      const home = homeSlot === undefined ? undefined : view.owner(homeSlot)
      const own = uid === undefined ? undefined : view.owner(view.slotOf(uid))
      const movedEpoch = Math.max(home?.slotEpoch ?? 0, own?.slotEpoch ?? 0)
      const epoch = movedEpoch > this.#flushedEpoch ? movedEpoch : 0
      const all = view.table!.sets.map(({ id }) => id)
      if (all.length === 1 && epoch === 0) return true
      const isHomeEnough = epoch === 0 && home !== undefined && home.setId !== this.#term.setId
      if (!(yield* this.#awaitSets(isHomeEnough ? [home.setId] : all, epoch))) return false
      this.#flushedEpoch = Math.max(this.#flushedEpoch, epoch)
      if (env.table().epoch === view.epoch) return true
    }
  }

  /** Like `channels`, for the items of one set. */
  *ofSet(setId: string, uid: string): Generator<Wait, boolean> {
    const view = this.#term.env.table()
    const { slotEpoch } = view.owner(view.slotOf(uid))!
    return yield* this.#awaitSets([setId], slotEpoch > this.#flushedEpoch ? slotEpoch : 0)
  }

  /**
   * Waits until a user's copies were compared with their homes, once for each arrival of the slot.
   * @param key names the arrival and the sessions.
   * @returns `late` if that advances, but needs more time.
   */
  *renewed(key: string, sessions: () => string[]): Generator<Wait, 'done' | 'late' | 'failed'> {
    let renewal = this.#renewals.get(key)
    if (renewal === undefined) {
      const all = sessions()
      renewal = new CopyRenewal(this.#puller, all)
      this.#renewals.set(key, renewal, { size: Math.min(all.length + 1, renewedMax) })
    }
    const { done } = renewal
    const endMs = this.#term.env.nowMs() + waitMaxMs
    yield* this.#wait([], nowMs => renewal.advance() || nowMs >= endMs)
    if (renewal.advance()) return 'done'
    return renewal.done > done ? 'late' : 'failed'
  }

  *#awaitSets(setIds: readonly string[], epoch: number): Generator<Wait, boolean> {
    const startMs = this.#term.env.nowMs()
    const needs = setIds.map((setId): Need => {
      const { asked, suspectUntilMs } = this.#source(setId)
      return { setId, asked, epoch, isBrief: startMs < suspectUntilMs }
    })
    const endMs = ({ isBrief }: Need): number => startMs + (isBrief ? briefWaitMs : waitMaxMs)
    yield* this.#wait(needs, nowMs => needs.every(it => this.#isMet(it) || nowMs >= endMs(it)))
    const unmet = needs.filter(need => !this.#isMet(need))
    for (const { setId, isBrief } of unmet) {
      if (!isBrief) this.#source(setId).suspectUntilMs = this.#term.env.nowMs() + suspectMs
    }
    return unmet.length === 0
  }

  /**
   * Waits until `GapPuller` has completed these copies, such as that of a newly joined group.
   * @returns false if that takes too long.
   */
  *gaps(sessions: readonly string[]): Generator<Wait, boolean> {
    const { env, machine, rows } = this.#term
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
    if (isOver(this.#term.env.nowMs())) return
    yield resume => {
      this.#waiters.add({ needs, isOver, resume })
      for (const { setId } of needs) this.#ask(setId)
    }
  }

  #advance(): void {
    for (const waiter of this.#waiters) {
      if (waiter.isOver(this.#term.env.nowMs())) this.#release(waiter)
      else for (const need of waiter.needs) if (need.position === undefined) this.#ask(need.setId)
    }
  }

  #release(waiter: Waiter): void {
    this.#waiters.delete(waiter)
    waiter.resume()
    this.#term.env.flushIn(0)
  }

  #isMet({ setId, position, epoch: wanted }: Need): boolean {
    const { env, machine, rows, setId: ownId } = this.#term
    if (setId === ownId) return this.#oldRoutes.flushedEpoch(wanted) >= wanted
    if (position === undefined || position === 0) return position === 0
    // After a set was resumed, the inbox counts differently until the next batch restarts it.
    const epoch = channelEpoch(env.table().table, setId, ownId)
    if (epoch !== 0 && machine.channels.inboxEpoch(rows, setId) !== epoch) return false
    return machine.channels.applied(rows, setId) >= position
  }

  #ask(setId: string): void {
    const { env, calls, setId: ownId } = this.#term
    const source = this.#source(setId)
    if (setId === ownId || env.nowMs() < source.dueAtMs) return
    const number = ++source.asked
    let epoch = 0
    for (const { needs } of this.#waiters) epoch = Math.max(epoch, needs[0]?.epoch ?? 0)
    const call = calls.send(setId, 'CHANNEL_END', { epoch }, {}, result => {
      const isAnswer = typeof result !== 'string'
      const isEarly = isAnswer ? result.epoch < epoch : result === 'failed'
      source.dueAtMs = isEarly ? env.nowMs() + retryMs : 0
      if (isAnswer) this.#learn(setId, number, result)
      this.#advance()
    })
    source.dueAtMs = call === undefined ? env.nowMs() + retryMs : Number.POSITIVE_INFINITY
  }

  #learn(setId: string, question: number, end: PayloadOf<'CHANNEL_END_OK'>): void {
    for (const { needs } of this.#waiters) {
      const need = needs.find(need => need.setId === setId)
      if (need && need.asked < question && need.epoch <= end.epoch) need.position ??= end.position
    }
  }

  #source(setId: string): Source {
    const source = this.#sources.get(setId) ?? { asked: 0, dueAtMs: 0, suspectUntilMs: 0 }
    this.#sources.set(setId, source)
    return source
  }
}
