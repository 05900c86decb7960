/*
 * Turns the events of a delayed sink into reminders. The message's home set has held each event
 * back for `unreadAfterMs`, and names its recipients. Only their own sets know whether they have
 * read or muted it, so each is asked now.
 *
 * Nothing is stored here. A batch that fails is pulled again from the sink's cursor, which survives
 * failovers and moves, so each reminder is delivered at least once.
 */

import { RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import { notificationLimits } from '@ringset/protocol/features'
import type { JournalEvent, PayloadOf } from '@ringset/protocol/packets'
import type { Reminder, SinkEvent } from '../../foundation/events/event-format.ts'

/**
 * How long reminders wait for a set that is down or lacks their messages. After that they are sent
 * unconfirmed, because one set must not stall the reminders of all others.
 */
export const patienceMs = 60_000

export interface ReminderPorts {
  readonly delayMs: number
  wallMs(): number
  setOf(uid: string): string
  /** Sends UNREAD_CHECK to the set of `uid`. */
  check(uid: string, request: PayloadOf<'UNREAD_CHECK'>): Promise<PayloadOf<'UNREAD_CHECK_OK'>>
}

/** One recipient of one message. */
interface Candidate {
  readonly event: JournalEvent
  readonly item: PayloadOf<'UNREAD_CHECK'>['items'][number]
  reminder?: Reminder
}

export class UnreadReminders {
  readonly #ports: ReminderPorts
  /** For each set that fails, the times of its first and its latest failure. */
  readonly #outages = new Map<string, { sinceMs: number; lastMs: number }>()

  constructor(ports: ReminderPorts) {
    this.#ports = ports
  }

  /**
   * Returns an event for each reminder that is due, in order, and the gaps in the journal. Rejects
   * if a set cannot tell yet.
   */
  async of(events: readonly JournalEvent[]): Promise<SinkEvent[]> {
    const candidates = events.map(candidatesOf)
    const bySet = new Map<string, Candidate[]>()
    for (const one of candidates.flat()) {
      getOrInsert(bySet, this.#ports.setOf(one.item.uid), () => []).push(one)
    }
    await Promise.all([...bySet].map(([setId, some]) => this.#askSet(setId, some)))
    return events.flatMap((event, i): SinkEvent[] =>
      event.item.fact.type === 'gap'
        ? [event]
        : candidates[i]!.flatMap(({ reminder }) => (reminder ? { ...event, reminder } : []))
    )
  }

  async #askSet(setId: string, candidates: readonly Candidate[]): Promise<void> {
    const { delayMs, wallMs, check } = this.#ports
    let isDown = false
    for (let from = 0; from < candidates.length; from += notificationLimits.items) {
      const some = candidates.slice(from, from + notificationLimits.items)
      const request = { delayMs, items: some.map(({ item }) => item) }
      const answer: PayloadOf<'UNREAD_CHECK_OK'> | undefined = isDown
        ? undefined
        : await check(some[0]!.item.uid, request).catch(error => this.#failed(setId, error))
      isDown = answer === undefined
      if (!isDown) this.#outages.delete(setId)
      for (const [i, one] of some.entries()) {
        const { unread = 0, isBehind = false } = answer?.items[i] ?? {}
        if (isBehind && wallMs() < one.event.item.atMs + delayMs + patienceMs) {
          throw new RingsetError('SET_UNAVAILABLE', `set ${setId} lacks an unread message so far`)
        }
        if (isDown || isBehind) one.reminder = { uid: one.item.uid, unconfirmed: true }
        else if (unread > 0) one.reminder = { uid: one.item.uid, unread }
      }
    }
  }

  /** Throws until the set has been failing for `patienceMs`. */
  #failed(setId: string, cause: unknown): undefined {
    const nowMs = this.#ports.wallMs()
    const known = this.#outages.get(setId)
    // After a long time without requests, the earlier failure may belong to another outage.
    const sinceMs = known && nowMs - known.lastMs < patienceMs ? known.sinceMs : nowMs
    this.#outages.set(setId, { sinceMs, lastMs: nowMs })
    if (nowMs - sinceMs >= patienceMs) return undefined
    throw new RingsetError('SET_UNAVAILABLE', `set ${setId} cannot tell what is unread`, {}, cause)
  }
}

function candidatesOf(event: JournalEvent): Candidate[] {
  const { fact } = event.item
  if (fact.type !== 'message') return []
  const { session, msgid } = fact
  return (event.recipients ?? []).map(uid => ({ event, item: { uid, session, msgid } }))
}
