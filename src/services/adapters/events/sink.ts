import { randomUUID } from 'node:crypto'
import type { SinkConfig } from '@ringset/control/config'
import type { EventOutcome, SinkProgress } from '@ringset/protocol/packets'
import {
  type PublicEvent,
  parseEventId,
  passes,
  publicEvent,
  type SinkEvent
} from '../../foundation/events/event-format.ts'

/** The result of a batch for a receiver that may refuse or miss individual events. */
export interface Delivery {
  /** The number of events that the receiver has stored. */
  readonly events: number
  readonly outcomes: readonly EventOutcome[]
}

/** The driver for one kind of receiver. Its calls settle within the sink's timeout. */
export interface Sink {
  /**
   * Resolves with the number of relevant events once the receiver has stored them. One
   * conversation's events must reach it in order, even if the call fails halfway.
   */
  deliver(
    events: readonly SinkEvent[],
    progress: readonly SinkProgress[]
  ): Promise<number | Delivery>
  /** Stores request log records. The archive does not accept them. */
  log?(records: readonly PublicEvent[]): Promise<void>
  /** Checks address, credentials and permissions. Resolves with the receiver's response. */
  test(event: PublicEvent): Promise<string>
  /**
   * Rejects if the receiver is set up so that some events would fail or be lost. It stores nothing.
   * @param eventBytes the size of the largest event.
   */
  check?(eventBytes: number): Promise<void>
  /** Does a bounded amount of background work on what the receiver stores. */
  upkeep?(): Promise<void>
  close(): Promise<void>
}

/** Selects the events for a JSON receiver. */
export function selected(config: SinkConfig, events: readonly SinkEvent[]): PublicEvent[] {
  const chosen: PublicEvent[] = []
  for (const event of events) {
    const shown = publicEvent(event)
    if (shown !== undefined && passes(config, shown)) chosen.push(shown)
  }
  return chosen
}

/** @param refusals a short ASCII reason for each refused event, keyed by event id. */
export function deliveryOf(
  sent: readonly PublicEvent[],
  refusals: ReadonlyMap<string, string>
): Delivery {
  const outcomes = sent.flatMap(({ id, type }): EventOutcome[] => {
    const reason = refusals.get(id) ?? ''
    if (reason === '' && type !== 'message.expired') return []
    return [{ ...parseEventId(id)!, outcome: reason === '' ? 'missed' : 'refused', reason }]
  })
  return { events: sent.length - refusals.size, outcomes }
}

export function testEvent(data: { readonly sink: string; readonly node?: string }): PublicEvent {
  const timestamp = new Date().toISOString()
  return { id: `test-${randomUUID()}`, type: 'sink.test', timestamp, data }
}
