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
import { isPiece } from '../../messaging/retention/state/bases.ts'
import { writeCommand } from '../../state/commands.ts'
import { decodeEra, encodeEra, eraKey } from '../../state/eras.ts'
import { arrivalRows, progressOf } from '../../state/moves/arrival-progress.ts'
import { slotRowName } from '../../state/rows/row-keys.ts'
import { importedCopyRows } from '../../state/sessions/imported-copies.ts'
import { listsAttachments, orphanedAttachments } from '../recovery/orphaned-attachments.ts'
import {
  type Answer,
  Arrival,
  type ArrivalPorts,
  type Change,
  type SlotRead,
  type Task
} from './arrival.ts'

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

  protected firstSteps(): ((task: Task) => void)[] {
    this.#copied = 0
    if (this.source.lost) return [task => this.#undoPreCopy(task)]
    const sessions = (task: Task): void => this.#copySessions(task, '')
    return this.isSealed ? [sessions, task => this.#copyRows(task, '')] : [sessions]
  }

  protected mayCopyMessages(): boolean {
    return this.beginSlice()
  }

  protected override onPage(_bytes: number, _part: SlotRead['part'], answer: Answer): void {
    const base = answer.bases?.at(-1)?.base
    // A pass that copies base pieces is slow. Count it as large, so that another pass runs before
    // the seal.
    this.#copied += answer.messages.length + (base && isPiece(base) ? lagMessages : 0)
  }

  /** Copies a page of sessions. Before the seal, the sessions stay invisible. */
  #copySessions(task: Task, after: string): void {
    this.ask(task, { part: 'sessions', after }, answer => {
      const { next } = answer
      const sessions = this.sessionsOf(answer)
      const nextStep = (): void => {
        if (next !== '') this.#copySessions(task, next)
        else if (!this.isSealed) this.#copyJournal(task, () => this.endPass(task))
        else if (this.source.lost) this.#breakSessions(task)
        else this.endTask(task)
      }
      this.copyMessages(task, sessions, () => {
        if (this.copySet !== undefined) this.#endCopies(task, next)
        else this.importSessions(task, this.isSealed ? sessions : [], nextStep)
      })
    })
  }

  /**
   * Starts reading the other sets' copies of a lost slot's sessions. No set in the table is
   * skipped, even if it is down, because it may have the only copy of a message.
   */
  #beginCopies(task: Task): void {
    const { env, setId } = this.ports.parts
    const sets = env.table().table!.sets.map(({ id }) => id)
    this.#copySets = sets.filter(id => id !== setId && id !== this.source.setId)
    this.run(task, () => this.#copySessions(task, ''))
  }

  /** Ends a page of copies. Only their messages are used, so their sessions are not imported. */
  #endCopies(task: Task, next: string): void {
    if (this.imports > 0) return
    // Forget the expected msgids and rely on the stored ones: an import of a copy may have had no
    // effect, if its first message did not directly follow the messages in this set.
    this.held.clear()
    if (next === '') this.#copySets.shift()
    this.run(task, () => this.#copySessions(task, next))
  }

  /**
   * If the set was lost during a `StreamedArrival`, removes everything that it has imported, except
   * for the messages. Its rows may be newer than the survivor's, and the two must not be mixed.
   */
  #undoPreCopy(task: Task): void {
    const { step = 'complete' } = progressOf(this.ports.parts.rows, this.head.slot) ?? {}
    const unlist: Change = (writer, keys) => {
      const sessions = keys.map(key => slotRowName(key).id)
      writeCommand(writer, 'unlistSessions', { ...this.head, sessions })
    }
    const clear = (): void => this.clearRows(task, () => this.#discardRows(task))
    if (step === 'complete') this.#discardRows(task)
    else this.change(task, [importedCopyRows.name, 'session'], unlist, clear)
  }

  /**
   * Deletes rows left over from when this set last owned the slot, of the kinds that a move never
   * copies, such as connections. They are out of date, and no import would overwrite them.
   */
  #discardRows(task: Task): void {
    const kinds = this.ports.parts.machine.catalog.namesOf('discarded')
    // The progress goes first: while it exists, the state machine keeps writing sort indexes.
    this.deleteRows(task, [...new Set([arrivalRows.name, ...kinds])], () =>
      this.#copyRows(task, '')
    )
  }

  /**
   * Continues all sessions of the slot with much higher msgids, including sessions for which this
   * set had only a copy. It is unknown which further messages the lost replicas had acknowledged.
   */
  #breakSessions(task: Task): void {
    const write: Change = (writer, keys) => {
      const sessions = keys.map(key => {
        const session = slotRowName(key).id
        return { session, targetSets: targetSetsOf(this.ports, session) }
      })
      writeCommand(writer, 'breakSessions', { ...this.head, era: this.#era, sessions })
    }
    this.change(task, ['session'], write, () => this.#releaseAttachments(task))
  }

  /** Schedules the deletion of attachments whose recall or expiry the survivor has missed. */
  #releaseAttachments(task: Task): void {
    const write: Change = (writer, keys) => {
      const rows = orphanedAttachments(this.ports.parts, keys)
      writeCommand(writer, 'importRows', { ...this.head, rows })
    }
    this.change(task, this.#hasAttachments ? ['record'] : [], write, () => this.endTask(task))
  }

  #copyRows(task: Task, after: string): void {
    const { lost } = this.source
    this.ask(task, { part: 'rows', after }, answer => {
      const { next } = answer
      const rows = lost ? this.#advanceEra(answer) : answer.rows
      this.#hasAttachments ||= lost && rows.some(({ key }) => listsAttachments(key))
      this.importRows(task, rows, () => {
        if (next !== '') this.#copyRows(task, next)
        else this.#copyJournal(task, () => (lost ? this.#beginCopies(task) : this.endTask(task)))
      })
    })
  }

  /** Copies the blocks appended to the slot's event journal since the last call. */
  #copyJournal(task: Task, done: () => void): void {
    task.step = () => this.#copyJournal(task, done)
    // Throttle only from the second page on, because most journals are short.
    if (this.#journalAfter !== '' && !this.beginSlice()) return
    this.ask(task, { part: 'journal', after: this.#journalAfter }, ({ rows, next }) => {
      const nextStep = (): void => {
        this.#journalAfter = rows.at(-1)?.key ?? this.#journalAfter
        this.run(task, next === '' ? done : () => this.#copyJournal(task, done))
      }
      if (rows.length === 0) {
        this.endSlice()
        nextStep()
        return
      }
      const command = { ...this.head, rows }
      this.import(
        task,
        writer => writeCommand(writer, 'importRows', command),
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
    this.#era = Math.max(this.#era, this.ports.parts.env.table().table?.recovery?.era ?? 0)
    return [...others, { key, value: encodeEra(this.#era) }]
  }
}

/** Returns the other sets that have members of a session in the arriving slot. */
export function targetSetsOf(
  { parts, routes }: Pick<ArrivalPorts, 'parts' | 'routes'>,
  session: string
): readonly string[] {
  if (!isGroup(session)) return routes.route(session).targetSets
  const { slots } = parts.machine.groups.info(parts.rows, {
    slot: routes.homeSlot(session),
    session
  })
  const view = parts.env.table()
  const all = slots.flatMap(slot => slotFamily(slot, view.table!))
  const sets = new Set(all.map(slot => view.owner(slot)!.setId))
  return [...sets].filter(setId => setId !== parts.setId)
}
