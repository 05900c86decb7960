/*
 * Garbage collection after a slot has left this set (slot-mover.ts has the overview). Deleting the
 * slot's key range is not enough: its users also had *copies* of sessions whose home is another
 * slot, and those are stored under the home's keys. The cleaner pages through the slot's rows,
 * follows them to the copies, and proposes the keys in small `dropRows` commands as background
 * work. Finally it proposes `forget`. Until then no ordinary move into this set begins, so that new
 * rows never mix with the old ones.
 *
 * Invariants:
 * - A message stays while an outbox for another set refers to it (`OutboxScanner`).
 * - A copy stays while another member of its session lives in this set.
 * - A row is deleted after the copies that it refers to, so a new leader can find what is left.
 */

import type { RowPage, RowRange } from '@ringset/raft'
import { slotCommands } from '../state/commands/slot-commands.ts'
import { numberOf, slotPrefix, slotRowName } from '../state/rows/row-keys.ts'
import { slotGroupRows } from '../state/sessions/group-copies.ts'
import { importedCopyRows, moveOfImportedCopy } from '../state/sessions/imported-copies.ts'
import { sessionKey } from '../state/sessions/sessions.ts'
import { getMessage, msgidsOf, timelineKey } from '../state/sessions/timelines.ts'
import { sessionsOfPage } from '../state/sessions/user-index.ts'
import type { ArrivalPorts } from './arrival/arrival.ts'
import type { OutboxScanner } from './outbox-scanner.ts'
import { isDone, proposeStep } from './step-proposal.ts'

const keysPerEntry = 500
const pageBytes = 64 * 1024
const restMs = 100

/** Deletes the rows of a slot that has moved to another set. Runs on the leader. */
export class SlotCleaner {
  readonly slot: number
  readonly #epoch: number
  readonly #term: ArrivalPorts
  readonly #outboxes: OutboxScanner
  /** Home slots of the data to delete. */
  readonly #slots = new Set<number>()
  /**
   * The keys that the last page of rows refers to. This is a generator, because a page of the user
   * index can name millions of messages.
   */
  #found: Iterator<string> = [].values()
  /** The next keys to delete. */
  #keys: string[] = []
  /**
   * The key range to scan for a copy's leftover messages. Its session row is already deleted,
   * perhaps by an earlier leader.
   */
  #leftOver: RowRange | undefined
  /** More ranges like `#leftOver`, for copies that were still needed when keys were listed. */
  readonly #unlisted: RowRange[] = []
  #after: string
  #ended = false
  #busy = false
  #restUntilMs = 0

  /**
   * Starts cleaning a slot.
   * @param outboxes the outbox scanner that all cleaners share.
   */
  constructor(slot: number, epoch: number, term: ArrivalPorts, outboxes: OutboxScanner) {
    this.slot = slot
    this.#epoch = epoch
    this.#term = term
    this.#outboxes = outboxes
    this.#after = `${slotPrefix(slot)}/`
    this.#slots.add(slot)
  }

  tick(): void {
    const { background } = this.#term
    const { env } = this.#term
    const nowMs = env.nowMs()
    if (this.#busy || nowMs < this.#restUntilMs) return
    this.#leftOver ??= this.#unlisted.pop()
    this.#gather()
    const drops = this.#keys.length > 0
    if (drops && !background.begin(this, nowMs, this.#keys.length / keysPerEntry)) return
    // Outbox items refer to timeline messages, so wait until those items are acknowledged.
    if (!this.#outboxes.drained(this.#slots)) this.#restUntilMs = nowMs + restMs
    else if (drops) this.#drop()
    else if (this.#leftOver !== undefined) this.#readLeftOver(this.#leftOver)
    else if (this.#ended) this.#forget()
    else this.#read()
    if (!this.#busy) background.end(this, nowMs)
  }

  #gather(): void {
    while (this.#keys.length < keysPerEntry && this.#leftOver === undefined) {
      const next = this.#found.next()
      if (next.done === true) return
      this.#keys.push(next.value)
    }
  }

  #read(): void {
    this.#busy = true
    const before = `${slotPrefix(this.slot)}0`
    const range = { after: this.#after, before, maxBytes: pageBytes }
    this.#term.readRows(range, ({ rows, more }) => {
      this.#busy = false
      this.#found = this.#keysOf(rows)
      this.#after = rows.at(-1)?.[0] ?? this.#after
      this.#ended = !more
    })
  }

  /**
   * Yields the keys to delete for a page of rows. A row comes after everything that it refers to,
   * so that the next leader can find whatever has not been deleted yet.
   */
  *#keysOf(rows: RowPage['rows']): Generator<string, void> {
    for (const [key, value] of rows) {
      const { kind, id } = slotRowName(key)
      // After an aborted move, the slot's epoch is that of the move. The copies that this move
      // imported are deleted too.
      const isAborted = kind === importedCopyRows.name && moveOfImportedCopy(value) === this.#epoch
      if (isAborted || kind === slotGroupRows.name) yield* this.#keysOfCopy(id)
      else if (kind === 'user-page') {
        for (const session of sessionsOfPage(value)) yield* this.#keysOfCopy(session)
      }
      yield key
    }
  }

  /**
   * Yields the keys of a copy that one of the slot's users needed, unless another member in this
   * set still needs it. The session row is deleted first, so an existing row implies a complete
   * timeline.
   */
  *#keysOfCopy(session: string): Generator<string, void> {
    const { routes } = this.#term
    const { slot, localMembers } = routes.route(session)
    if (slot === this.slot) return
    const { first, latest } = this.#term.machine.sessions.get(this.#term.rows, slot, session)
    if (localMembers === 0) {
      this.#slots.add(slot)
      // An aborted move may have stored messages beyond `latest`.
      const hasMore =
        latest === 0 || getMessage(this.#term.rows, slot, session, latest + 1) !== undefined
      if (hasMore) this.#leftOver = timelineRange(slot, session)
    }
    yield sessionKey(slot, session)
    if (localMembers !== 0) return
    for (const msgid of msgidsOf(this.#term.rows, slot, session, latest, first)) {
      yield timelineKey(slot, session, msgid)
    }
  }

  #readLeftOver(range: RowRange): void {
    this.#busy = true
    this.#term.readRows(range, ({ rows, more }) => {
      this.#busy = false
      for (const [key] of rows) this.#keys.push(key)
      this.#leftOver = more ? { ...range, after: rows.at(-1)![0] } : undefined
    })
  }

  #drop(): void {
    const { proposals, background } = this.#term
    const { env } = this.#term
    const writer = proposals.open()
    if (writer === undefined) return
    const keys = this.#keys.slice(0, keysPerEntry)
    slotCommands.dropRows.write(writer, { slot: this.slot, epoch: this.#epoch, keys })
    this.#busy = true
    proposals.own(result => {
      this.#busy = false
      background.end(this, env.nowMs())
      if (isDone(result)) {
        this.#keys.splice(0, keys.length)
        this.#addLateMessages(keys)
        this.#addUnlisted(keys)
      } else this.#restUntilMs = env.nowMs() + restMs
    })
  }

  /**
   * Schedules a search for the messages of copies whose last member left after the keys were
   * listed, but before the session row was deleted.
   */
  #addUnlisted(dropped: readonly string[]): void {
    const { machine, rows } = this.#term
    for (const [i, key] of dropped.entries()) {
      const { slot, kind, id } = slotRowName(key)
      if (kind !== 'session' || slot === this.slot) continue
      const range = timelineRange(slot, id)
      const isListed = dropped[i + 1]?.startsWith(range.after) === true
      if (isListed || machine.sessions.peek(rows, slot, id).latest > 0) continue
      this.#slots.add(slot)
      this.#unlisted.push(range)
    }
  }

  /**
   * Queues for deletion the messages that a copy received after its keys were listed. They come
   * after the last deleted msgid.
   */
  #addLateMessages(dropped: readonly string[]): void {
    const { machine, rows } = this.#term
    for (const [i, key] of dropped.entries()) {
      const { slot, kind, id } = slotRowName(key)
      const slash = id.lastIndexOf('/')
      const session = id.slice(0, slash)
      const next = dropped[i + 1]
      // If the entry was full, the keys of its last copy may continue in the next entry.
      const isLast =
        next === undefined ? dropped.length < keysPerEntry : !next.includes(`/timeline/${session}/`)
      if (kind !== 'timeline' || !isLast) continue
      if (machine.sessions.peek(rows, slot, session).latest > 0) continue
      const from = numberOf(id.slice(slash + 1)) + 1
      for (let msgid = from; msgid < from + keysPerEntry - 1; msgid++) {
        if (getMessage(rows, slot, session, msgid) === undefined) break
        this.#keys.push(timelineKey(slot, session, msgid))
      }
    }
  }

  #forget(): void {
    const step = { step: 'forget', slots: [this.slot], move: 0, epoch: this.#epoch } as const
    this.#busy = proposeStep(this.#term, step, () => {
      this.#busy = false
      this.#restUntilMs = this.#term.env.nowMs() + restMs
    })
  }
}

const timelineRange = (slot: number, session: string): RowRange => {
  const timeline = `${slotPrefix(slot)}/timeline/${session}`
  return { after: `${timeline}/`, before: `${timeline}0`, maxBytes: pageBytes }
}
