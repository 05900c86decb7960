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

import { isGroup } from '@ringset/protocol/session.ts'
import { slotFamily } from '@ringset/routing-table/slot-of.ts'
import type { KernelTerm } from '#kernel/leader/term.ts'
import { slotCommands } from '#kernel/state/commands/slot-commands.ts'
import { decodeEra, encodeEra, eraKey } from '#kernel/state/eras.ts'
import { arrivalRows, progressOf } from '#kernel/state/moves/arrival-progress.ts'
import { streamingCommands } from '#kernel/state/moves/streaming-commands.ts'
import { slotRowName } from '#kernel/state/rows/row-keys.ts'
import { importedCopyRows } from '#kernel/state/sessions/imported-copies.ts'
import { type Answer, Arrival, type Chain, type Change, type SlotRead } from './arrival.ts'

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
  /** The other sets whose copies remain to be read. Requests go to the first set in the list. */
  #copySets: string[] = []
  /** Whether the survivor of a lost set has records of attachments in this slot. */
  #hasAttachments = false

  get lag(): number {
    return this.#copied / lagMessages
  }

  protected override get copySet(): string | undefined {
    return this.#copySets[0]
  }

  protected forget(): void {
    this.#era = 1
    this.#journalAfter = ''
    this.#copySets = []
  }

  protected firstSteps(): ((chain: Chain) => void)[] {
    this.#copied = 0
    if (this.source.lost) return [chain => this.#undoPreCopy(chain)]
    const sessions = (chain: Chain): void => this.#copySessions(chain, '')
    return this.isSealed ? [sessions, chain => this.#copyRows(chain, '')] : [sessions]
  }

  protected mayCopyMessages(): boolean {
    return this.beginSlice()
  }

  protected override onPage(_bytes: number, _part: SlotRead['part'], answer: Answer): void {
    const base = answer.bases?.at(-1)?.base
    // A pass that copies base pieces is slow. Count it as large, so that another pass runs before
    // the seal.
    this.#copied +=
      answer.messages.length + (base && this.term.rules.bases.isPiece(base) ? lagMessages : 0)
  }

  /** Copies a page of sessions. Before the seal, the sessions stay invisible. */
  #copySessions(chain: Chain, after: string): void {
    this.ask(chain, { part: 'sessions', after }, answer => {
      const { next } = answer
      const sessions = this.sessionsOf(answer)
      const nextStep = (): void => {
        if (next !== '') this.#copySessions(chain, next)
        else if (!this.isSealed) this.#copyJournal(chain, () => this.endPass(chain))
        else if (this.source.lost) this.#breakSessions(chain)
        else this.endChain(chain)
      }
      this.copyMessages(chain, sessions, () => {
        if (this.copySet !== undefined) this.#endCopies(chain, next)
        else this.importSessions(chain, this.isSealed ? sessions : [], nextStep)
      })
    })
  }

  /**
   * Starts reading the other sets' copies of a lost slot's sessions. No set in the table is
   * skipped, even if it is down, because it may have the only copy of a message.
   */
  #beginCopies(chain: Chain): void {
    const { env, setId } = this.term
    const sets = env.table().table!.sets.map(({ id }) => id)
    this.#copySets = sets.filter(id => id !== setId && id !== this.source.setId)
    this.run(chain, () => this.#copySessions(chain, ''))
  }

  /** Ends a page of copies. Only their messages are used, so their sessions are not imported. */
  #endCopies(chain: Chain, next: string): void {
    if (this.imports > 0) return
    // Forget the expected msgids and rely on the stored ones: an import of a copy may have had no
    // effect, if its first message did not directly follow the messages in this set.
    this.held.clear()
    if (next === '') this.#copySets.shift()
    this.run(chain, () => this.#copySessions(chain, next))
  }

  /**
   * If the set was lost during a `StreamedArrival`, removes everything that it has imported, except
   * for the messages. Its rows may be newer than the survivor's, and the two must not be mixed.
   */
  #undoPreCopy(chain: Chain): void {
    const { step = 'complete' } = progressOf(this.term.rows, this.head.slot) ?? {}
    const unlist: Change = (writer, keys) => {
      const sessions = keys.map(key => slotRowName(key).id)
      streamingCommands.unlistSessions.write(writer, { ...this.head, sessions })
    }
    const clear = (): void => this.clearRows(chain, () => this.#discardRows(chain))
    if (step === 'complete') this.#discardRows(chain)
    else this.change(chain, [importedCopyRows.name, 'session'], unlist, clear)
  }

  /**
   * Deletes rows left over from when this set last owned the slot, of the kinds that a move never
   * copies, such as connections. They are out of date, and no import would overwrite them.
   */
  #discardRows(chain: Chain): void {
    const kinds = this.term.machine.catalog.namesOf('discarded')
    // The progress goes first: while it exists, the state machine keeps writing sort indexes.
    this.deleteRows(chain, [...new Set([arrivalRows.name, ...kinds])], () =>
      this.#copyRows(chain, '')
    )
  }

  /**
   * Continues all sessions of the slot with much higher msgids, including sessions for which this
   * set had only a copy. It is unknown which further messages the lost replicas had acknowledged.
   */
  #breakSessions(chain: Chain): void {
    const write: Change = (writer, keys) => {
      const sessions = keys.map(key => {
        const session = slotRowName(key).id
        return { session, targetSets: targetSetsOf(this.term, session) }
      })
      slotCommands.breakSessions.write(writer, { ...this.head, era: this.#era, sessions })
    }
    this.change(chain, ['session'], write, () => this.#releaseAttachments(chain))
  }

  /** Schedules the deletion of attachments whose recall or expiry the survivor has missed. */
  #releaseAttachments(chain: Chain): void {
    const write: Change = (writer, keys) => {
      const rows = this.term.rules.attachments.orphaned(keys)
      slotCommands.importRows.write(writer, { ...this.head, rows })
    }
    this.change(chain, this.#hasAttachments ? ['record'] : [], write, () => this.endChain(chain))
  }

  #copyRows(chain: Chain, after: string): void {
    const { lost } = this.source
    this.ask(chain, { part: 'rows', after }, answer => {
      const { next } = answer
      const rows = lost ? this.#advanceEra(answer) : answer.rows
      this.#hasAttachments ||=
        lost && rows.some(({ key }) => this.term.rules.attachments.isList(key))
      this.importRows(chain, rows, () => {
        if (next !== '') this.#copyRows(chain, next)
        else
          this.#copyJournal(chain, () => (lost ? this.#beginCopies(chain) : this.endChain(chain)))
      })
    })
  }

  /** Copies the blocks appended to the slot's event journal since the last call. */
  #copyJournal(chain: Chain, done: () => void): void {
    chain.step = () => this.#copyJournal(chain, done)
    // Throttle only from the second page on, because most journals are short.
    if (this.#journalAfter !== '' && !this.beginSlice()) return
    this.ask(chain, { part: 'journal', after: this.#journalAfter }, ({ rows, next }) => {
      const nextStep = (): void => {
        this.#journalAfter = rows.at(-1)?.key ?? this.#journalAfter
        this.run(chain, next === '' ? done : () => this.#copyJournal(chain, done))
      }
      if (rows.length === 0) {
        this.endSlice()
        nextStep()
        return
      }
      const command = { ...this.head, rows }
      this.import(
        chain,
        writer => slotCommands.importRows.write(writer, command),
        nextStep,
        () => this.endSlice()
      )
    })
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
