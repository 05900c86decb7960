import { decodeMessage } from '@ringset/protocol/content'
import { notificationLimits } from '@ringset/protocol/features'
import { eventLimits, type JournalEvent, type SlotPosition } from '@ringset/protocol/packets'
import type { RowPage } from '@ringset/raft'
import { rowContent } from '@ringset/raft'
import { baseRows } from '#conversation/retention/state/retention.ts'
import { tombstoneRows } from '#conversation/retention/state/tombstones.ts'
import { slotRowName } from '#kernel/state/rows/row-keys.ts'
import { getMessage, timelineRows } from '#kernel/state/sessions/timelines.ts'
import type { PlacedItem } from '../state/journal.ts'
import type { JournalTerm } from './journal-term.ts'
import { remindedMessage } from './reminded-message.ts'

/** Estimated size of an event without its message. */
const eventBytes = 64

/** Collects events, with the messages that they refer to, up to the limits of a response. */
export class EventPage {
  readonly events: JournalEvent[] = []
  /** The positions of the page's events that were previously dead-lettered. */
  readonly resent: SlotPosition[] = []
  /** For each slot whose next event is too young for a delayed sink, when it will be due. */
  readonly heldUntilMs = new Map<number, number>()
  readonly #delayMs: number
  readonly #term: JournalTerm
  readonly #limit: number
  #bytes = 0

  /** @param delayMs if not 0, the page is for a delayed sink: see EVENTS_PULL. */
  constructor(term: JournalTerm, limit: number, delayMs = 0) {
    this.#delayMs = delayMs
    this.#term = term
    this.#limit = Math.max(limit, 1)
  }

  get isFull(): boolean {
    return this.events.length >= this.#limit || this.#bytes >= eventLimits.pageBytes
  }

  add(slot: number, { position, item }: PlacedItem): void {
    const { fact } = item
    const { rows } = this.#term
    const message =
      fact.type === 'message' ? getMessage(rows, slot, fact.session, fact.msgid) : undefined
    if (this.#delayMs > 0) {
      const isMessage = fact.type === 'message' && message !== undefined
      const reminded = isMessage ? remindedMessage(this.#term, fact.session, message) : {}
      this.#push({ slot, position, item, ...reminded })
      return
    }
    const notification = fact.type === 'push' ? this.#term.currentNotification(fact) : undefined
    this.#push({ slot, position, item, message, notification })
  }

  /**
   * Adds a slot's events for a sink: first any redeliveries, then the events after its position.
   * @returns the sink's new position, or undefined if there is nothing to deliver.
   */
  addFor(sink: string, slot: number, after: number): number | undefined {
    const deadLetters = this.#term.machine.journal.deadLetters(this.#term.rows, slot, sink)
    const { length } = this.events
    for (const event of deadLetters) {
      if (event.isDue && !this.isFull) this.add(slot, event)
    }
    const hasRoom = deadLetters.length < eventLimits.deadLetters
    const reached = hasRoom ? this.#addAfter(slot, after) : after
    // After a replay, the journal also yields dead-lettered events. They count as redelivered too.
    const known = new Set(deadLetters.map(({ position }) => position))
    for (const { position, item } of known.size > 0 ? this.events.slice(length) : []) {
      if (known.has(position) && item.fact.type !== 'gap') this.resent.push({ slot, position })
    }
    return this.events.length > length ? reached : undefined
  }

  #addAfter(slot: number, after: number): number {
    let position = after
    while (!this.isFull) {
      const items = nextItems(this.#term, slot, position)
      if (items.length === 0) break
      for (const placed of items) {
        if (this.isFull) break
        const dueAtMs = placed.item.atMs + this.#delayMs
        if (this.#delayMs > 0 && dueAtMs > this.#term.env.wallMs()) {
          this.heldUntilMs.set(slot, dueAtMs)
          return position
        }
        this.add(slot, placed)
        position = placed.position
      }
    }
    return position
  }

  /** Adds scanned rows. Returns the last row's key, or undefined if the scan is complete. */
  addStored({ rows, more }: RowPage, after: string): string | undefined {
    let last = after
    for (const [key, value] of rows) {
      if (this.isFull) return last
      last = key
      const { slot, kind, id } = slotRowName(key)
      if (kind === baseRows.name) this.#addArchivedRange(slot, id)
      else {
        const format = kind === timelineRows.name ? timelineRows : tombstoneRows
        this.#addMessage(slot, id.slice(0, id.lastIndexOf('/')), rowContent(format, value))
      }
    }
    return more ? last : undefined
  }

  #addMessage(slot: number, session: string, message: Buffer): void {
    const { machine, rows } = this.#term
    const { msgid } = decodeMessage(message)
    // Skip messages that were never visible. An aborted move from a set that was later lost can
    // leave them behind.
    if (msgid > machine.sessions.peek(rows, slot, session).latest) return
    this.#push({ ...scanned(slot, session, msgid), message })
  }

  #addArchivedRange(slot: number, session: string): void {
    const { machine, rows } = this.#term
    const range = machine.retention.archivedRange(rows, { slot, session })
    if (range) this.#push({ ...scanned(slot, session, range.to), archivedFrom: range.from })
  }

  #push(event: JournalEvent): void {
    this.events.push(event)
    const notificationBytes = event.notification ? notificationLimits.payloadBytes : 0
    this.#bytes += eventBytes + (event.message?.length ?? notificationBytes)
    this.#bytes += eventBytes * (event.recipients?.length ?? 0)
  }
}

function scanned(slot: number, session: string, msgid: number): JournalEvent {
  return { slot, position: 0, item: { atMs: 0, era: 0, fact: { type: 'message', session, msgid } } }
}

/** Returns the items after a position. A `gap` item represents items that no longer exist. */
function nextItems({ machine, rows }: JournalTerm, slot: number, after: number): PlacedItem[] {
  const items = machine.journal.itemsAfter(rows, slot, after)
  const { latest, newestMs } = machine.journal.head(rows, slot)
  const position = (items[0]?.position ?? latest + 1) - 1
  if (position <= after) return items
  const atMs = items[0]?.item.atMs ?? newestMs
  const fact = { type: 'gap', missed: position - after } as const
  return [{ position, item: { atMs, era: machine.eras.get(rows, slot), fact } }, ...items]
}

/**
 * Merges the events of several slots by time. `more` is true if later events exist.
 * @param after the position to continue from in each slot. Position 0 starts at `fromMs`.
 */
export function mergedEvents(
  term: JournalTerm,
  after: readonly SlotPosition[],
  fromMs: number,
  limit: number
): { events: JournalEvent[]; more: boolean } {
  const { machine, rows } = term
  /** Each slot's next events, with the slot whose first one is oldest at the end. */
  const heads: { readonly slot: number; items: PlacedItem[] }[] = []
  const timeOf = ({ items }: (typeof heads)[number]): number => items[0]!.item.atMs
  for (const { slot, position } of after) {
    const from = position || machine.journal.positionBefore(rows, slot, fromMs)
    const items = nextItems(term, slot, from)
    if (items.length > 0) heads.push({ slot, items: [...items] })
  }
  heads.sort((a, b) => timeOf(a) - timeOf(b)).reverse()
  const page = new EventPage(term, limit)
  while (heads.length > 0 && !page.isFull) {
    const head = heads.pop()!
    const placed = head.items.shift()!
    page.add(head.slot, placed)
    if (head.items.length === 0) head.items = [...nextItems(term, head.slot, placed.position)]
    if (head.items.length === 0) continue
    heads.splice(heads.findLastIndex(other => timeOf(other) >= timeOf(head)) + 1, 0, head)
  }
  return { events: page.events, more: heads.length > 0 }
}
