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

import type { RowPage } from '@ringset/raft'
import { isBehind, type KernelHost } from '../leader/host.ts'
import { commit, eachPage } from '../leader/steps.ts'
import type { Steps } from '../leader/tasks.ts'
import { slotCommands } from '../state/commands/slot-commands.ts'
import { numberOf, slotPrefix, slotRowName } from '../state/rows/row-keys.ts'
import { slotGroupRows } from '../state/sessions/group-copies.ts'
import { importedCopyRows, moveOfImportedCopy } from '../state/sessions/imported-copies.ts'
import { sessionKey } from '../state/sessions/sessions.ts'
import { getMessage, msgidsOf, timelineKey } from '../state/sessions/timelines.ts'
import { sessionsOfPage } from '../state/sessions/user-index.ts'
import type { MoveTerm } from './move-term.ts'
import type { OutboxScanner } from './outbox-scanner.ts'
import { commitStep } from './step-proposal.ts'

const keysPerEntry = 500
const pageBytes = 64 * 1024
const retryMs = 100

/** Rows are deleted only while no slots are being imported, and with a current routing table. */
export function mayDeleteRows(host: KernelHost): boolean {
  const count = (state: 'importing' | 'imported') => host.machine.ownership.count(host.rows, state)
  return count('importing') + count('imported') === 0 && !isBehind(host)
}

/** Deletes the rows of a slot that has moved to another set. Runs on the leader. */
export class SlotCleaner {
  readonly #term: MoveTerm
  readonly #slot: number
  readonly #epoch: number
  readonly #outboxes: OutboxScanner
  /** Home slots of the data to delete. */
  readonly #slots = new Set<number>()
  /** The next keys to delete. */
  readonly #keys: string[] = []
  /**
   * The key prefixes to scan for the leftover messages of copies. Their session rows do not list
   * those messages, or are already deleted, perhaps by an earlier leader.
   */
  readonly #leftOver = new Set<string>()

  /** @param outboxes the outbox scanner that all cleaners share. */
  constructor(term: MoveTerm, slot: number, epoch: number, outboxes: OutboxScanner) {
    this.#term = term
    this.#slot = slot
    this.#epoch = epoch
    this.#outboxes = outboxes
    this.#slots.add(slot)
  }

  *run(): Steps {
    const term = this.#term
    yield* eachPage(term, `${slotPrefix(this.#slot)}/`, pageBytes, rows => this.#dropPage(rows))
    const step = { step: 'forget', slots: [this.#slot], move: 0, epoch: this.#epoch } as const
    while (!(this.#outboxes.drained(this.#slots) && (yield* commitStep(term, step)))) {
      yield* this.#pause(retryMs)
    }
  }

  *#pause(pauseMs: number): Steps {
    do yield pauseMs
    while (!mayDeleteRows(this.#term))
  }

  /** Lists the keys lazily, because a page of the user index can name millions of messages. */
  *#dropPage(rows: RowPage['rows']): Steps {
    yield* this.#pause(0)
    for (const key of this.#keysOf(rows)) {
      if (this.#keys.push(key) >= keysPerEntry || this.#leftOver.size > 0) yield* this.#dropAll()
    }
    yield* this.#dropAll()
  }

  *#dropAll(): Steps {
    yield* this.#dropKeys()
    for (const prefix of this.#leftOver) {
      this.#leftOver.delete(prefix)
      yield* eachPage(this.#term, prefix, pageBytes, rows => {
        for (const [key] of rows) this.#keys.push(key)
        return this.#dropKeys()
      })
    }
  }

  /** Deletes `#keys`, with at most one entry in each tick. */
  *#dropKeys(): Steps {
    while (this.#keys.length > 0) {
      const keys = this.#keys.slice(0, keysPerEntry)
      const isDropped = yield* this.#drop(keys)
      if (isDropped) {
        this.#keys.splice(0, keys.length)
        this.#addLateMessages(keys)
        this.#addUnlisted(keys)
      }
      yield* this.#pause(isDropped ? 0 : retryMs)
    }
  }

  *#drop(keys: readonly string[]): Steps<boolean> {
    const { env, background } = this.#term
    const share = keys.length / keysPerEntry
    while (!(mayDeleteRows(this.#term) && background.begin(this, env.nowMs(), share))) yield 0
    try {
      // Outbox items refer to timeline messages, so wait until those items are acknowledged.
      if (!this.#outboxes.drained(this.#slots)) return false
      const fields = { slot: this.#slot, epoch: this.#epoch, keys }
      return yield* commit(this.#term, slotCommands.dropRows, fields)
    } finally {
      background.end(this, env.nowMs())
    }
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
        for (const session of sessionsOfPage(key, value)) yield* this.#keysOfCopy(session)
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
    if (slot === this.#slot) return
    const { first, latest } = this.#term.machine.sessions.get(this.#term.rows, slot, session)
    if (localMembers === 0) {
      this.#slots.add(slot)
      // An aborted move may have stored messages beyond `latest`.
      const hasMore =
        latest === 0 || getMessage(this.#term.rows, slot, session, latest + 1) !== undefined
      if (hasMore) this.#leftOver.add(timelinePrefix(slot, session))
    }
    yield sessionKey(slot, session)
    if (localMembers !== 0) return
    for (const msgid of msgidsOf(this.#term.rows, slot, session, latest, first)) {
      yield timelineKey(slot, session, msgid)
    }
  }

  /**
   * Schedules a search for the messages of copies whose last member left after the keys were
   * listed, but before the session row was deleted.
   */
  #addUnlisted(dropped: readonly string[]): void {
    const { machine, rows } = this.#term
    for (const [i, key] of dropped.entries()) {
      const { slot, kind, id } = slotRowName(key)
      if (kind !== 'session' || slot === this.#slot) continue
      const prefix = timelinePrefix(slot, id)
      const isListed = dropped[i + 1]?.startsWith(prefix) === true
      if (isListed || machine.sessions.peek(rows, slot, id).latest > 0) continue
      this.#slots.add(slot)
      this.#leftOver.add(prefix)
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
}

const timelinePrefix = (slot: number, session: string): string =>
  `${slotPrefix(slot)}/timeline/${session}/`
