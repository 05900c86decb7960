/*
 * The receiving side of a slot move (slot-mover.ts has the overview). A slot may hold a long
 * history, but its users are blocked from the moment the old set *seals* (freezes) it. So the data
 * is pre-copied, as in the live migration of a virtual machine: each *pass* fetches the messages
 * added since the previous one, while the old set keeps serving. `SlotBatch` decides when to seal.
 * The final pass then fetches the last messages, the session states and all other rows.
 *
 * Pages are requested from the old set's `SlotSource` with SLOT_READ, and proposed to this set's
 * Raft log as *imports*.
 *
 * If the old set is *lost* (its majority is permanently gone), there is one pass and no seal. The
 * source is its *survivor*, a single replica that may lack acknowledged messages. The copies that
 * other sets keep of the slot's sessions are therefore read first. Each session then gets a
 * *break*: it continues in a new *era* of much higher msgids, so that no msgid is used twice. A set
 * whose survivor conflicts with those copies is never declared lost: it is resumed in place.
 *
 * Invariants:
 * - Imports are logged in the order in which they were read, at most `importsMax` at a time.
 * - The final pass accepts data of the old set only from a replica that knows of the seal.
 * - Progress is only in memory and each step is idempotent, so any leader can start over.
 */

import type { ByteWriter } from '@ringset/base/bytes.ts'
import { assert } from '@ringset/base/errors.ts'
import { encodeMessage } from '@ringset/protocol/content/stored-message.ts'
import type { PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import type { SessionRange } from '@ringset/protocol/packets/layouts.ts'
import { isGroup } from '@ringset/protocol/session.ts'
import { slotFamily } from '@ringset/routing-table/slot-of.ts'
import type { RouterParts } from '../leader/admission.ts'
import { cursorOf } from '../leader/channels/base-pieces.ts'
import type { Proposals } from '../leader/proposals.ts'
import type { SessionRoutes } from '../leader/session-routes.ts'
import type { SetCall } from '../leader/set-calls.ts'
import { firstAfter, isPiece } from '../messaging/retention/state/bases.ts'
import type { ArrivingSlot, MovedSession } from '../state/commands/slot-commands.ts'
import { writeCommand } from '../state/commands.ts'
import { decodeEra, encodeEra, eraKey } from '../state/eras.ts'
import { slotPrefix, slotRowName } from '../state/rows/row-keys.ts'
import type { BackgroundWork } from './background-work.ts'
import { listsAttachments, orphanedAttachments } from './recovery/orphaned-attachments.ts'
import { isDone } from './step-proposal.ts'

type Answer = PayloadOf<'SLOT_READ_OK'>
type Part = PayloadOf<'SLOT_READ'>['part']

/** A chain of steps that run one after another. `read` is its request in flight, if any. */
interface Task {
  read: SetCall | undefined
  /** The next step of the task. It is retried until it succeeds. */
  step: () => void
}

/** Encodes the command that changes the rows with these keys. */
type Change = (writer: ByteWriter, keys: readonly string[]) => void

export interface ArrivalPorts {
  readonly parts: RouterParts
  readonly routes: SessionRoutes
  readonly proposals: Proposals
  readonly background: BackgroundWork
  /**
   * Reports that a step is complete, so that the next one starts in this turn, not at the next
   * tick.
   */
  turn(): void
  /** Like `turn`, but also compares all moving slots with the table again. */
  replan(): void
}

/** The set from which the slot is copied. */
interface ArrivalSource {
  readonly setId: string
  /** Whether the set is lost. One replica then serves its remaining data, which is frozen. */
  readonly lost: boolean
  /** The share (up to 1) of a `BackgroundWork` slice that a pass's first page needs. Default: 1. */
  readonly share?: number
}

const rangesMax = 200
/** Pause after a failed request or import. */
export const pauseMs = 30
/** If a pass copies at most this many messages, the slot is sealed before the next pass. */
export const lagMessages = 32
/** The maximum number of imports in flight. Further data waits. */
const importsMax = 4
/** The maximum size of the existing rows that one entry modifies. */
const changeBytes = 16 * 1024

/** Copies one slot into this set, on the leader. */
export class SlotArrival {
  readonly head: ArrivingSlot
  /** Whether the old set is lost. One replica then serves its remaining data, which is frozen. */
  readonly lost: boolean
  /** The id of the old set. */
  readonly #source: string
  readonly #share: number
  readonly #ports: ArrivalPorts
  readonly #onStage: () => void
  /** The newest msgid that is stored or being logged, for each session seen by this arrival. */
  readonly #held = new Map<string, number>()
  /**
   * Whether a piece of a *base* is being logged. A base is a session's state before its oldest
   * stored message. A large base comes in pieces, and the next request depends on the last result.
   */
  #awaitsPiece = false
  /** The work in progress. After the seal two tasks run at once. */
  #tasks: Task[] = []
  /** The number of imports that are proposed but not yet applied. */
  #imports = 0
  #sealed: boolean
  #copied = 0
  /** The era in which a recovered slot continues. Each recovery raises it. */
  #era = 1
  /** The key of the last journal block that is stored or being logged. */
  #journalAfter = ''
  /** The other sets whose copies remain to be read. Requests go to the first set in the list. */
  #copySets: string[] = []
  /** Whether the survivor of a lost set has records of attachments in this slot. */
  #hasAttachments = false
  #reading = false
  #pausedUntilMs = 0

  /**
   * Prepares the first pass, which the next `tick` begins.
   * @param onStage called when a pass has ended: see `stage`.
   */
  constructor(head: ArrivingSlot, source: ArrivalSource, ports: ArrivalPorts, onStage: () => void) {
    this.head = head
    this.lost = source.lost
    this.#sealed = source.lost
    this.#source = source.setId
    this.#share = source.share ?? 1
    this.#ports = ports
    this.#onStage = onStage
    this.#begin()
  }

  /**
   * The arrival's progress. `copied` means that a pre-seal pass is on disk, and `complete` that all
   * data has been proposed. A failed import resets the stage to `copying`.
   */
  get stage(): 'copying' | 'copied' | 'complete' {
    if (this.#tasks.length > 0) return 'copying'
    return this.#sealed ? 'complete' : 'copied'
  }

  /** The number of messages copied by the current pass. */
  get copied(): number {
    return this.#copied
  }

  /** Starts another pre-copy pass before the seal. */
  copyAgain(): void {
    this.#plan()
    this.tick()
  }

  /** Begins the last pass. The old set must have confirmed the seal. */
  copyRest(): void {
    this.#sealed = true
    this.copyAgain()
  }

  /** Retries steps that failed, and continues after waiting for imports. */
  tick(): void {
    const nowMs = this.#ports.parts.env.nowMs()
    for (const task of [...this.#tasks]) {
      if (task.read === undefined && nowMs >= this.#pausedUntilMs) task.step()
    }
  }

  /** Cancels the requests in progress. */
  stop(): void {
    for (const { read } of this.#tasks) this.#ports.parts.calls.cancel(read)
    this.#ports.background.end(this, this.#ports.parts.env.nowMs())
  }

  #pause(): void {
    this.#pausedUntilMs = this.#ports.parts.env.nowMs() + pauseMs
  }

  /** Restarts the arrival. Data that is already stored is not requested again. */
  #begin(): void {
    this.stop()
    this.#held.clear()
    this.#era = 1
    this.#journalAfter = ''
    this.#copySets = []
    this.#plan()
  }

  /** Prepares the tasks of the next pass. */
  #plan(): void {
    this.#copied = 0
    const first = (): void => (this.lost ? this.#discardRows(task) : this.#copySessions(task, ''))
    const task: Task = { read: undefined, step: first }
    const rows: Task = { read: undefined, step: () => this.#copyRows(rows, '') }
    this.#tasks = this.#sealed && !this.lost ? [task, rows] : [task]
  }

  #copySessions(task: Task, after: string): void {
    this.#ask(task, 'sessions', after, [], answer => {
      const sessions = answer.sessions.map(({ session, msgid, state, senders }) => {
        const { slot } = this.#ports.routes.route(session)
        return { slot, session, latest: msgid, state, senders }
      })
      this.#runStep(task, () => this.#copyMessages(task, sessions, answer.next))
    })
  }

  /**
   * Starts reading the other sets' copies of a lost slot's sessions. No set in the table is
   * skipped, even if it is down, because it may have the only copy of a message.
   */
  #beginCopies(task: Task): void {
    const { env, setId } = this.#ports.parts
    const sets = this.lost ? env.table().table!.sets.map(({ id }) => id) : []
    this.#copySets = sets.filter(id => id !== setId && id !== this.#source)
    this.#runStep(task, () => this.#copySessions(task, ''))
  }

  /** Requests the missing messages of these sessions, page by page. */
  #copyMessages(task: Task, sessions: readonly MovedSession[], next: string): void {
    if (this.#awaitsPiece) return
    const ranges: SessionRange[] = []
    for (const moved of sessions) {
      const from = this.#heldOf(moved) + 1
      if (from > moved.latest) continue
      const staged = cursorOf(this.#ports.parts, moved)
      ranges.push({ session: moved.session, from, to: moved.latest, staged })
      if (ranges.length === rangesMax) break
    }
    if (ranges.length === 0) {
      this.#importSessions(task, sessions, next)
      return
    }
    if (!this.#tryBeginCopy()) return
    this.#ask(task, 'messages', '', ranges, ({ messages, bases = [] }) => {
      const moved = messages.map(({ session, message }) => {
        const { slot } = this.#ports.routes.route(session)
        return { slot, session, msgid: message.msgid, message: encodeMessage(message) }
      })
      const isCopy = this.#copySets.length > 0
      const name = isCopy ? 'importCopies' : 'importMessages'
      const write = (writer: ByteWriter): void =>
        writeCommand(writer, name, { ...this.head, messages: moved })
      // An empty response means that the other set has deleted its copy in the meantime.
      const gone = isCopy && moved.length + bases.length === 0 ? ranges[0]!.session : undefined
      const rest = gone ? sessions.filter(({ session }) => session !== gone) : sessions
      const nextStep = (): void => {
        for (const { session, msgid } of moved) this.#held.set(session, msgid)
        this.#copied += moved.length
        this.#runStep(task, () => this.#copyMessages(task, rest, next))
      }
      const { env } = this.#ports.parts
      this.#importBases(task, bases, () =>
        this.#import(task, write, nextStep, () => this.#ports.background.end(this, env.nowMs()))
      )
    })
  }

  #importBases(task: Task, found: NonNullable<Answer['bases']>, then: () => void): void {
    if (found.length === 0) {
      then()
      return
    }
    const bases = found.map(base => ({
      ...base,
      slot: this.#ports.routes.homeSlot(base.session)
    }))
    const hasPiece = isPiece(bases.at(-1)!.base)
    const write = (writer: ByteWriter): void => {
      writeCommand(writer, 'importBases', { ...this.head, bases })
      this.#awaitsPiece = hasPiece
    }
    const nextStep = (): void => {
      for (const { session, base } of hasPiece ? bases.slice(0, -1) : bases) {
        this.#held.set(session, firstAfter(base) - 1)
      }
      // A pass that copies base pieces is slow. Count it as large, so that another pass runs before
      // the seal.
      if (hasPiece) this.#copied += lagMessages
      then()
    }
    this.#import(task, write, nextStep, () => {
      if (hasPiece) this.#awaitsPiece = false
    })
  }

  /**
   * Acquires permission to copy the next page, or returns false if the copy must wait. Before the
   * seal, copying is throttled as background work. After the seal, users wait, so there is no
   * limit.
   */
  #tryBeginCopy(): boolean {
    if (this.#sealed) return true
    const { parts, background } = this.#ports
    // A small slot has one page, unless its users have long conversations with other slots.
    const share = this.#copied === 0 ? this.#share : 1
    return this.#imports === 0 && background.begin(this, parts.env.nowMs(), share)
  }

  #heldOf({ slot, session }: MovedSession): number {
    const { machine, rows } = this.#ports.parts
    const { latest } = machine.sessions.get(rows, slot, session)
    return Math.max(latest, this.#held.get(session) ?? 0)
  }

  /**
   * Imports a page of sessions, once all their messages are being logged. Before the seal, the
   * sessions stay invisible.
   */
  #importSessions(task: Task, sessions: readonly MovedSession[], next: string): void {
    if (this.#copySets.length > 0) {
      this.#endCopies(task, next)
      return
    }
    const nextStep = (): void =>
      this.#runStep(task, () => {
        if (next !== '') this.#copySessions(task, next)
        else if (!this.#sealed) this.#copyJournal(task, () => this.#endPass(task))
        else if (this.lost) this.#breakSessions(task)
        else this.#endTask(task)
      })
    if (!this.#sealed || sessions.length === 0) nextStep()
    else {
      const command = { ...this.head, sessions }
      this.#import(task, writer => writeCommand(writer, 'importSessions', command), nextStep)
    }
  }

  /** Ends a page of copies. Only their messages are used, so their sessions are not imported. */
  #endCopies(task: Task, next: string): void {
    if (this.#imports > 0) return
    // Forget the expected msgids and rely on the stored ones: an import of a copy may have had no
    // effect, if its first message did not directly follow the messages in this set.
    this.#held.clear()
    if (next === '') this.#copySets.shift()
    this.#runStep(task, () => this.#copySessions(task, next))
  }

  /**
   * Deletes rows left over from when this set last owned the slot, of the kinds that a move never
   * copies, such as connections. They are out of date, and no import would overwrite them.
   */
  #discardRows(task: Task, kinds = this.#ports.parts.machine.catalog.namesOf('discarded')): void {
    const [kind, ...rest] = kinds
    if (kind === undefined) {
      this.#copyRows(task, '')
      return
    }
    const write: Change = (writer, keys) => {
      const rows = keys.map(key => ({ key, value: Buffer.alloc(0) }))
      writeCommand(writer, 'importRows', { ...this.head, rows })
    }
    this.#change(task, kind, write, () => this.#discardRows(task, rest))
  }

  /**
   * Continues all sessions of the slot with much higher msgids, including sessions for which this
   * set had only a copy. It is unknown which further messages the lost replicas had acknowledged.
   */
  #breakSessions(task: Task): void {
    const write: Change = (writer, keys) => {
      const sessions = keys.map(key => {
        const session = slotRowName(key).id
        return { session, targetSets: targetSetsOf(this.#ports, session) }
      })
      writeCommand(writer, 'breakSessions', { ...this.head, era: this.#era, sessions })
    }
    this.#change(task, 'session', write, () => this.#releaseAttachments(task))
  }

  /** Schedules the deletion of attachments whose recall or expiry the survivor has missed. */
  #releaseAttachments(task: Task): void {
    const write: Change = (writer, keys) => {
      const rows = orphanedAttachments(this.#ports.parts, keys)
      writeCommand(writer, 'importRows', { ...this.head, rows })
    }
    if (this.#hasAttachments) this.#change(task, 'record', write, () => this.#endTask(task))
    else this.#endTask(task)
  }

  /** Changes the slot's existing rows of one kind, a page at a time. */
  #change(task: Task, kind: string, write: Change, done: () => void, from = ''): void {
    task.step = () => this.#change(task, kind, write, done, from)
    if (this.#imports > 0 || this.#reading) return
    const prefix = `${slotPrefix(this.head.slot)}/${kind}`
    const range = { after: from || `${prefix}/`, before: `${prefix}0`, maxBytes: changeBytes }
    this.#reading = true
    this.#ports.parts.readRows(range, ({ rows, more }) => {
      this.#reading = false
      const keys = rows.map(([key]) => key)
      const last = more ? keys.at(-1) : undefined
      const next = last === undefined ? done : () => this.#change(task, kind, write, done, last)
      const nextStep = (): void => this.#runStep(task, next)
      if (keys.length === 0) nextStep()
      else this.#import(task, writer => write(writer, keys), nextStep)
    })
  }

  /** Ends a pass before the seal, once its data is on disk. */
  #endPass(task: Task): void {
    if (this.#imports === 0) this.#endTask(task)
  }

  #copyRows(task: Task, after: string): void {
    this.#ask(task, 'rows', after, [], answer => {
      const { next } = answer
      const rows = this.lost ? this.#advanceEra(answer) : answer.rows
      this.#hasAttachments ||= this.lost && rows.some(({ key }) => listsAttachments(key))
      const nextStep = (): void =>
        this.#runStep(task, () => {
          if (next !== '') this.#copyRows(task, next)
          else if (this.lost) this.#copyJournal(task, () => this.#beginCopies(task))
          else this.#copyJournal(task, () => this.#endTask(task))
        })
      if (rows.length === 0) nextStep()
      else {
        const command = { ...this.head, rows }
        this.#import(task, writer => writeCommand(writer, 'importRows', command), nextStep)
      }
    })
  }

  /** Copies the blocks appended to the slot's event journal since the last call. */
  #copyJournal(task: Task, done: () => void): void {
    const { parts, background } = this.#ports
    task.step = () => this.#copyJournal(task, done)
    // Throttle only from the second page on, because most journals are short.
    if (this.#journalAfter !== '' && !this.#tryBeginCopy()) return
    this.#ask(task, 'journal', this.#journalAfter, [], ({ rows, next }) => {
      const release = (): void => background.end(this, parts.env.nowMs())
      const nextStep = (): void => {
        this.#journalAfter = rows.at(-1)?.key ?? this.#journalAfter
        this.#runStep(task, next === '' ? done : () => this.#copyJournal(task, done))
      }
      if (rows.length === 0) {
        release()
        nextStep()
        return
      }
      const command = { ...this.head, rows }
      this.#import(task, writer => writeCommand(writer, 'importRows', command), nextStep, release)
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
    this.#era = Math.max(this.#era, this.#ports.parts.env.table().table?.recovery?.era ?? 0)
    return [...others, { key, value: encodeEra(this.#era) }]
  }

  #endTask(task: Task): void {
    this.#tasks = this.#tasks.filter(other => other !== task)
    if (this.#tasks.length === 0) this.#onStage()
  }

  #runStep(task: Task, step: () => void): void {
    task.step = step
    step()
  }

  /** Sends SLOT_READ to the current source. After a failure, `tick` retries the task's step. */
  #ask(
    task: Task,
    part: Part,
    after: string,
    ranges: readonly SessionRange[],
    onAnswer: (answer: Answer) => void
  ): void {
    const { env, calls } = this.#ports.parts
    const { slot, move } = this.head
    const [copySet] = this.#copySets
    if (copySet !== undefined && env.table().set(copySet) === undefined) {
      // The set was removed. Restart, since its copies may have moved to sets already read.
      this.#begin()
      return
    }
    const ofCopies = copySet !== undefined || undefined
    const request = { slot, epoch: move, part, after, ranges: [...ranges], ofCopies }
    const source = copySet ?? this.#source
    task.read = calls.send(source, 'SLOT_READ', request, { slot }, (result, call) => {
      task.read = undefined
      // Ignore the response if the arrival has restarted since the request was sent.
      if (!this.#tasks.includes(task)) return
      if (typeof result === 'string') this.#pause()
      else if (result.sealed || !this.#sealed) onAnswer(result)
      else {
        // Avoid this replica. If it led the old set before the seal, it may lack messages that were
        // accepted up to the seal.
        calls.avoid(call)
        this.#pause()
      }
    })
    if (task.read === undefined) this.#pause()
  }

  /**
   * Proposes an import and runs `nextStep` without waiting for the commit, so that reading and
   * logging overlap. While `importsMax` imports are in flight, it leaves the step to `tick`.
   */
  #import(
    task: Task,
    write: (writer: ByteWriter) => void,
    nextStep: () => void,
    onResult: () => void = () => {}
  ): void {
    task.step = () => this.#import(task, write, nextStep, onResult)
    if (this.#imports >= importsMax) return
    const writer = this.#ports.proposals.open()
    if (writer === undefined) {
      this.#pause()
      return
    }
    write(writer)
    this.#imports++
    this.#ports.proposals.own(result => {
      assert(this.#imports > 0, 'an import has one result')
      this.#imports--
      onResult()
      if (!isDone(result)) {
        // Start over after a pause, since the log may only have been full. If the move or the
        // leadership has ended instead, this arrival is discarded.
        this.#pause()
        this.#begin()
      }
      this.#ports.turn()
    })
    nextStep()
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
