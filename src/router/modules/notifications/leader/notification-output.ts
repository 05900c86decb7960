import type { EndpointId } from '@ringset/protocol'
import {
  type Notification,
  type NotificationRef,
  notificationLimits
} from '@ringset/protocol/features'
import { type Packet, packet } from '@ringset/protocol/packets'
import type { Subscription } from '@ringset/protocol/records'
import { isDrainedService } from '@ringset/routing-table'
import { journalCommands } from '#modules/journal/state/journal-commands.ts'
import type { NotificationTerm } from './notification-term.ts'
import { currentNotification } from './notification-view.ts'

/** How long to wait for a sender's response before trying the next sender. */
const answerMs = 2_000
/** After this many attempts without a response, notifications are dropped. */
export const handOversMax = 15
/** Maximum notifications awaiting a sender's response. */
export const unansweredMax = 16_384
const batchBytes = 256 * 1024
/** The backlog at which a sender counts as busy. It takes about half a second to clear. */
export const busyBacklog = 512

interface Batch {
  readonly refs: readonly NotificationRef[]
  readonly sender: EndpointId | undefined
  readonly attempts: number
  readonly dueAtMs: number
}

/** Outlives the term, so that a late response cannot acknowledge a batch of the next term. */
const newCounter = () => ({ sequence: 0 })
const newSilentSenders = () => new Set<EndpointId>()

/** Hands notifications to Web Push senders, or writes them to the journal for a gateway. */
export class NotificationOutput {
  readonly #term: NotificationTerm
  readonly #forSenders: Notification[] = []
  readonly #forJournal: NotificationRef[] = []
  /** The unacknowledged batches, keyed by packet sequence number, oldest first. */
  readonly #unanswered = new Map<number, Batch>()
  #unansweredCount = 0
  /** Senders that have not answered their last packet. */
  readonly #silent: Set<EndpointId>
  /** Senders with a backlog. Each is polled again as soon as it responds. */
  readonly #busy = new Set<EndpointId>()
  readonly #counter: { sequence: number }

  constructor(term: NotificationTerm) {
    this.#term = term
    this.#counter = term.lasting(newCounter)
    this.#silent = term.lasting(newSilentSenders)
  }

  /** Adds a notification, which the next `tick` sends. */
  add(notification: Notification, service: Subscription['service']): void {
    this.#term.env.metrics.count('push_notifications_total')
    if (service === 'web' || this.#term.notifications!.services?.includes(service))
      this.#forSenders.push(notification)
    else this.#forJournal.push(refOf(notification))
  }

  onAnswer(from: EndpointId, { sequence, payload }: Packet<'WEB_PUSH_OK'>): void {
    if (payload.backlog >= busyBacklog) this.#busy.add(from)
    else this.#busy.delete(from)
    this.#silent.delete(from)
    this.#remove(sequence)
  }

  get isIdle(): boolean {
    return this.#unanswered.size + this.#busy.size === 0
  }

  /** Whether more notifications would only queue up ahead of more urgent ones. */
  get isBusy(): boolean {
    const answering = this.#answering()
    return answering.length > 0 && answering.every(sender => this.#busy.has(sender))
  }

  tick(): void {
    if (this.#forJournal.length > 0) this.#log(this.#forJournal.splice(0))
    if (this.#forSenders.length > 0) this.#send(this.#forSenders.splice(0), 0)
    if (this.#unanswered.size === 0) for (const sender of this.#busy) this.#hand(sender, [], 0)
    // Retry only one batch per tick, because each of its notifications must be read again.
    const [oldest] = this.#unanswered
    if (oldest === undefined || oldest[1].dueAtMs > this.#term.env.nowMs()) return
    const [sequence, { refs, sender, attempts }] = oldest
    this.#remove(sequence)
    if (sender !== undefined) {
      this.#silent.add(sender)
      this.#busy.delete(sender)
    }
    this.#send(
      refs.flatMap(ref => currentNotification(this.#term, ref) ?? []),
      attempts
    )
  }

  #log(notifications: NotificationRef[]): void {
    const { env, proposals } = this.#term
    if (!proposals.propose(journalCommands.requestPushes, { notifications }))
      env.metrics.count('push_dropped_total', notifications.length)
  }

  #send(all: Notification[], attempts: number): void {
    const { env } = this.#term
    while (all.length > 0) {
      let bytes = 0
      const end = all.findIndex(({ subscription, content }, i) => {
        bytes += subscription.length + (content?.body.length ?? 0)
        return bytes > batchBytes || i === notificationLimits.items
      })
      const items = all.splice(0, end < 0 ? all.length : end)
      const isWaited = attempts < handOversMax && this.#unansweredCount < unansweredMax
      if (isWaited) this.#hand(this.#nextSender(), items, attempts)
      else env.metrics.count('push_dropped_total', items.length)
    }
  }

  #hand(sender: EndpointId | undefined, items: Notification[], attempts: number): void {
    const { env } = this.#term
    const sequence = ++this.#counter.sequence
    if (sender) env.send(sender, packet('WEB_PUSH', { items }, { bootId: env.bootId, sequence }))
    const dueAtMs = env.nowMs() + answerMs
    const refs = items.map(refOf)
    this.#unanswered.set(sequence, { refs, sender, attempts: attempts + 1, dueAtMs })
    this.#unansweredCount += items.length
  }

  /**
   * Chooses the senders round-robin. A silent sender gets another chance when all are silent, and
   * occasionally otherwise.
   */
  #nextSender(): EndpointId | undefined {
    const answering = this.#answering()
    const ready = answering.filter(sender => !this.#busy.has(sender))
    const senders =
      [ready, answering].find(some => some.length > 0) ?? this.#term.notifications!.senders
    if (this.#counter.sequence % 64 === 63) this.#silent.clear()
    return senders[this.#counter.sequence % senders.length]
  }

  /** Returns the responsive senders. Those in drained zones are used only as a last resort. */
  #answering(): EndpointId[] {
    const { table } = this.#term.env.table()
    const all = this.#term.notifications!.senders.filter(sender => !this.#silent.has(sender))
    const inService = all.filter(sender => !isDrainedService(table, sender))
    return inService.length > 0 ? inService : all
  }

  #remove(sequence: number): void {
    this.#unansweredCount -= this.#unanswered.get(sequence)?.refs.length ?? 0
    this.#unanswered.delete(sequence)
  }
}

function refOf({ uid, deviceId, session, msgid }: NotificationRef): NotificationRef {
  return { uid, deviceId, session, msgid }
}
