/*
 * Copies a slot without a write log: from a lost set, or if a small
 * slot gets its first session just before the seal. Each pass scans all sessions for new messages.
 * The session states and all other rows are copied by the final pass.
 *
 * If the old set is *lost* (its majority is permanently gone), there is one pass and no seal. The
 * source is its *survivor*, a single replica that may lack acknowledged messages. The copies that
 * other sets keep of the slot's sessions are therefore read first. Each session then gets a
 * *break*: it continues in a new *era* of much higher msgids, so that no msgid is used twice. A set
 * whose survivor conflicts with those copies is never declared lost: it is resumed in place.
 *
 * Progress is only in memory, so the next leader starts over.
 */

import { isGroup } from '@ringset/protocol'
import { slotFamily } from '@ringset/routing-table'
import type { Steps } from '#kernel/leader/tasks.ts'
import type { KernelTerm } from '#kernel/leader/term.ts'
import { slotCommands } from '#kernel/state/commands/slot-commands.ts'
import { decodeEra, encodeEra, eraKey } from '#kernel/state/eras.ts'
import { arrivalRows, progressOf } from '#kernel/state/moves/arrival-progress.ts'
import { streamingCommands } from '#kernel/state/moves/streaming-commands.ts'
import { slotRowName } from '#kernel/state/rows/row-keys.ts'
import { importedCopyRows } from '#kernel/state/sessions/imported-copies.ts'
import { type Answer, type SlotRead, until } from '../move-term.ts'
import { Arrival } from './arrival.ts'

/** If a pass copies at most this many messages, the slot is sealed before the next pass. */
const lagMessages = 32

/** Copies one slot into this set by scanning it, on the leader. */
export class ScannedArrival extends Arrival {
  readonly passesMax = 8
  #copied = 0
  /** The era in which a recovered slot continues. Each recovery raises it. */
  #era = 1
  /** The key of the last journal block that is stored or being logged. */
  #journalAfter = ''
  /** Whether the survivor of a lost set has records of attachments in this slot. */
  #hasAttachments = false

  get lag(): number {
    return this.#copied / lagMessages
  }

  protected forget(): void {
    this.#era = 1
    this.#journalAfter = ''
  }

  protected mayCopyMessages(): boolean {
    return this.beginSlice()
  }

  protected onPage(_bytes: number, _part: SlotRead['part'], answer: Answer): void {
    const base = answer.bases?.at(-1)?.base
    // A pass that copies base pieces is slow. Count it as large, so that another pass runs before
    // the seal.
    this.#copied +=
      answer.messages.length + (base && this.term.rules.bases.isPiece(base) ? lagMessages : 0)
  }

  protected *pass(): Steps {
    this.#copied = 0
    if (this.source.lost) yield* this.#recover()
    else if (this.isSealed) yield [this.#copySessions(), this.#copyRows()]
    else {
      yield* this.#copySessions()
      yield* this.#copyJournal()
      yield* this.importsApplied()
    }
  }

  /** The only pass for a slot of a lost set. */
  *#recover(): Steps {
    const { env, machine, rules, setId } = this.term
    yield* this.#undoPreCopy()
    // Rows that a move never copies, such as connections, may be left over from when this set last
    // owned the slot. They are out of date, and no import would overwrite them. The progress goes
    // first: while it exists, the state machine keeps writing sort indexes.
    yield* this.deleteRows([
      ...new Set([arrivalRows.name, ...machine.catalog.namesOf('discarded')])
    ])
    yield* this.#copyRows()
    // No set is skipped, even if it is down, because it may have the only copy of a message.
    for (const { id } of env.table().table!.sets) {
      if (id === setId || id === this.source.setId) continue
      this.copySet = id
      yield* this.#copySessions()
    }
    this.copySet = undefined
    yield* this.#copySessions()
    yield* this.change(['session'], keys => this.#breakSessions(keys))
    // Schedule the deletion of attachments whose recall or expiry the survivor has missed.
    if (!this.#hasAttachments) return
    yield* this.change(['record'], keys => this.importRows(rules.attachments.orphaned(keys)))
  }

  /** Before the seal, the sessions stay invisible. Of copies, only the messages are used. */
  *#copySessions(): Steps {
    let after = ''
    do {
      const answer = yield* this.ask({ part: 'sessions', after })
      const sessions = this.sessionsOf(answer)
      yield* this.copyMessages(sessions)
      if (this.copySet !== undefined) {
        // Forget the expected msgids and rely on the stored ones: an import of a copy may have had
        // no effect, if its first message did not directly follow the messages in this set.
        yield* this.importsApplied()
        this.held.clear()
      } else if (this.isSealed) yield* this.importSessions(sessions)
      after = answer.next
    } while (after !== '')
  }

  /**
   * If the set was lost during a `StreamedArrival`, removes everything that it has imported, except
   * for the messages. Its rows may be newer than the survivor's, and the two must not be mixed.
   */
  *#undoPreCopy(): Steps {
    const { step = 'complete' } = progressOf(this.term.rows, this.head.slot) ?? {}
    if (step === 'complete') return
    yield* this.change([importedCopyRows.name, 'session'], keys => {
      const sessions = keys.map(key => slotRowName(key).id)
      return this.import(streamingCommands.unlistSessions, () => ({ ...this.head, sessions }))
    })
    yield* this.clearRows()
  }

  /**
   * Continues sessions with much higher msgids, including those of which this set had only a copy.
   * It is unknown which further messages the lost replicas had acknowledged.
   */
  #breakSessions(keys: readonly string[]): Steps {
    return this.import(slotCommands.breakSessions, () => {
      const sessions = keys.map(key => {
        const session = slotRowName(key).id
        return { session, targetSets: targetSetsOf(this.term, session) }
      })
      return { ...this.head, era: this.#era, sessions }
    })
  }

  *#copyRows(): Steps {
    const { lost } = this.source
    let after = ''
    do {
      const answer = yield* this.ask({ part: 'rows', after })
      const rows = lost ? this.#advanceEra(answer) : answer.rows
      this.#hasAttachments ||=
        lost && rows.some(({ key }) => this.term.rules.attachments.isList(key))
      yield* this.importRows(rows)
      after = answer.next
    } while (after !== '')
    yield* this.#copyJournal()
  }

  /** Copies the blocks appended to the slot's event journal since the last call. */
  *#copyJournal(): Steps {
    for (;;) {
      // Throttle only from the second page on, because most journals are short.
      yield* until(this.term, () => this.#journalAfter === '' || this.beginSlice())
      const { rows, next } = yield* this.ask({ part: 'journal', after: this.#journalAfter })
      yield* this.importRows(rows, () => this.endSlice())
      this.#journalAfter = rows.at(-1)?.key ?? this.#journalAfter
      if (next === '') return
    }
  }

  /**
   * Adapts a page of the survivor's rows: removes the old era row, advances `#era` past it, and
   * adds the new era row to the last page.
   */
  #advanceEra({ rows, next }: Answer): Answer['rows'] {
    const key = eraKey(this.head.slot)
    const former = rows.find(row => row.key === key)
    if (former !== undefined) this.#era = decodeEra(former.value) + 1
    const others = rows.filter(row => row !== former)
    if (next !== '') return others
    this.#era = Math.max(this.#era, this.term.env.table().table?.recovery?.era ?? 0)
    return [...others, { key, value: encodeEra(this.#era) }]
  }
}

/** Returns the other sets that have members of a session in the arriving slot. */
export function targetSetsOf(term: KernelTerm, session: string): readonly string[] {
  const { routes } = term
  if (!isGroup(session)) return routes.route(session).targetSets
  const slots = term.rules.slotsOfGroup({
    slot: routes.homeSlot(session),
    session
  })
  const view = term.env.table()
  const all = slots.flatMap(slot => slotFamily(slot, view.table!))
  const sets = new Set(all.map(slot => view.owner(slot)!.setId))
  return [...sets].filter(setId => setId !== term.setId)
}
