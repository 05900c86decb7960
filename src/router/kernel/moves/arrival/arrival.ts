/*
 * The receiving side of a slot move (../slot-mover.ts has the overview). A slot may hold a long
 * history, but its users are blocked from the moment the old set *seals* (freezes) it. So the data
 * is pre-copied, as in the live migration of a virtual machine: each *pass* fetches what was added
 * since the previous one, while the old set keeps serving. `SlotBatch` decides when to seal, and a
 * final pass fetches the rest.
 *
 * This file has the steps that `StreamedArrival` and `ScannedArrival` share. Pages are requested
 * from the old set's `SlotSource` with SLOT_READ, and proposed to this set's Raft log as *imports*.
 *
 * Invariants:
 * - Imports are logged in the order in which they were read, at most `importsMax` at a time.
 * - The final pass accepts data of the old set only from a replica that knows of the seal.
 * - Each step is idempotent, so it may be repeated after a failed import or an election.
 */

import type { ByteWriter } from '@ringset/base/bytes.ts'
import { assert } from '@ringset/base/errors.ts'
import { encodeMessage } from '@ringset/protocol/content/stored-message.ts'
import type { PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import type { SessionRange, WriteLogCursor } from '@ringset/protocol/packets/layouts.ts'
import { messageBytes } from '@ringset/protocol/packets/message-header.ts'
import type { RowRange } from '@ringset/raft'
import type { SetCall } from '#kernel/leader/set-calls.ts'
import type { KernelTerm } from '#kernel/leader/term.ts'
import { recoveryCommands } from '#kernel/state/commands/recovery-commands.ts'
import type { ArrivingSlot, MovedSession } from '#kernel/state/commands/slot-commands.ts'
import { slotCommands } from '#kernel/state/commands/slot-commands.ts'
import { slotPrefix } from '#kernel/state/rows/row-keys.ts'
import { isCopied } from '#kernel/state/rows/row-kind.ts'
import { slotGroupRows } from '#kernel/state/sessions/group-copies.ts'
import { knowsMore } from '#kernel/state/sessions/session-state.ts'
import type { BackgroundWork } from '../background-work.ts'
import { isDone } from '../step-proposal.ts'
import { sessionStateBytes } from '../write-log-reader.ts'

export type Answer = PayloadOf<'SLOT_READ_OK'>
export type SlotRead = PayloadOf<'SLOT_READ'>

/** A chain of steps that run one after another. */
export interface Chain {
  /** Its request in flight, or `local` while it reads this set's rows. */
  read: SetCall | 'local' | undefined
  /** The next step of the chain. It is retried until it succeeds. */
  step: () => void
}

/** Encodes the command that changes the rows with these keys. */
export type Change = (writer: ByteWriter, keys: readonly string[]) => void

export interface ArrivalPorts extends KernelTerm {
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
export interface ArrivalSource {
  readonly setId: string
  /** Whether the set is lost. One replica then serves its remaining data, which is frozen. */
  readonly lost: boolean
  /** The share (up to 1) of a `BackgroundWork` slice that the first page needs. */
  readonly share: number
}

const rangesMax = 200
/** Pause after a failed request or import. */
export const pauseMs = 30
/** The maximum number of imports in flight. Further data waits. */
const importsMax = 4
const overlapLoadMax = 0.25
/** The maximum size of the existing rows that one entry modifies. */
const changeBytes = 16 * 1024
const deleted = Buffer.alloc(0)

/** Copies one slot into this set, on the leader. */
export abstract class Arrival {
  /** The slot is sealed after this many passes, even if the last one was large. */
  abstract readonly passesMax: number
  protected readonly head: ArrivingSlot
  protected readonly source: ArrivalSource
  protected readonly term: ArrivalPorts
  /** The newest msgid that is being logged, for each session whose state is not logged yet. */
  protected readonly held = new Map<string, number>()
  /** The number of imports that are proposed but not yet applied. */
  protected imports = 0
  protected isSealed: boolean
  readonly #onStage: () => void
  /**
   * Whether a piece of a *base* is being logged. A base is a session's state before its oldest
   * stored message. A large base comes in pieces, and the next request depends on the last result.
   */
  #awaitsPiece = false
  /** The work in progress. */
  #chains: Chain[] = []
  #hasHadSlice = false
  #pausedUntilMs = 0

  /**
   * Call `restart` to prepare the first pass.
   * @param onStage called when a pass has ended: see `stage`.
   */
  constructor(head: ArrivingSlot, source: ArrivalSource, term: ArrivalPorts, onStage: () => void) {
    this.head = head
    this.source = source
    this.term = term
    this.isSealed = source.lost
    this.#onStage = onStage
    term.rules.arrivals.forget(head.slot)
  }

  /** The size of the current pass. The slot may be sealed after a pass of at most 1. */
  abstract get lag(): number

  /** How much of the slot's write log is imported, if the arrival follows one. */
  get cursor(): WriteLogCursor | undefined {
    return undefined
  }

  /**
   * The arrival's progress. `copied` means that a pre-seal pass is on disk, and `complete` that all
   * data has been proposed. A failed import resets the stage to `copying`.
   */
  get stage(): 'copying' | 'copied' | 'complete' {
    if (this.#chains.length > 0) return 'copying'
    return this.isSealed ? 'complete' : 'copied'
  }

  /** Prepares a pass that relies only on what is stored. The next `tick` begins it. */
  restart(): void {
    this.stop()
    this.held.clear()
    this.forget()
    this.#plan()
  }

  /** Starts another pre-copy pass before the seal. */
  copyAgain(): void {
    this.#plan()
    this.tick()
  }

  /** Begins the last pass. The old set must have confirmed the seal. */
  copyRest(): void {
    this.isSealed = true
    this.copyAgain()
  }

  /** Retries steps that failed, and continues after waiting for imports. */
  tick(): void {
    const nowMs = this.term.env.nowMs()
    for (const chain of [...this.#chains]) {
      if (chain.read === undefined && nowMs >= this.#pausedUntilMs) chain.step()
    }
  }

  /** Cancels the requests in progress. */
  stop(): void {
    for (const { read } of this.#chains) if (read !== 'local') this.term.calls.cancel(read)
    this.endSlice()
  }

  /** Drops the progress that is kept in memory. */
  protected abstract forget(): void

  /** Begins a pass. Returns the first step of each chain, which run concurrently. */
  protected abstract firstSteps(): ((chain: Chain) => void)[]

  /** Whether the next page of messages may be read now. Otherwise `tick` asks again. */
  protected abstract mayCopyMessages(): boolean

  /** Called for each response with the size of its data. */
  protected onPage(_sizeBytes: number, _part: SlotRead['part'], _answer: Answer): void {}

  /** The set whose copies of the slot's sessions are being read instead of the old set, if any. */
  protected get copySet(): string | undefined {
    return undefined
  }

  #plan(): void {
    this.#chains = this.firstSteps().map(first => {
      const chain: Chain = { read: undefined, step: () => first(chain) }
      return chain
    })
  }

  #pause(): void {
    this.#pausedUntilMs = this.term.env.nowMs() + pauseMs
  }

  protected run(chain: Chain, step: () => void): void {
    chain.step = step
    step()
  }

  /** Ends a pass before the seal, once its data is on disk. */
  protected endPass(chain: Chain): void {
    if (this.imports === 0) this.endChain(chain)
  }

  protected endChain(chain: Chain): void {
    this.#chains = this.#chains.filter(other => other !== chain)
    if (this.#chains.length === 0) this.#onStage()
  }

  /**
   * Acquires permission to copy the next page, or returns false if the copy must wait. Before the
   * seal, copying is throttled as background work. After the seal, users wait, so there is no
   * limit.
   */
  protected beginSlice(): boolean {
    if (this.isSealed) return true
    const { background } = this.term
    // A small slot has one page, unless its users have long conversations with other slots.
    const share = this.#hasHadSlice ? 1 : this.source.share
    const nowMs = this.term.env.nowMs()
    // Unless users need the time, a page is read while the previous one is logged.
    const importsBefore = background.load(nowMs) < overlapLoadMax ? 1 : 0
    const hasBegun = this.imports <= importsBefore && background.begin(this, nowMs, share)
    this.#hasHadSlice ||= hasBegun
    return hasBegun
  }

  protected endSlice(): void {
    this.term.background.end(this, this.term.env.nowMs())
  }

  protected sessionsOf({ sessions }: Answer): MovedSession[] {
    return sessions.map(({ session, msgid, state, senders }) => {
      const slot = this.term.routes.homeSlot(session)
      return { slot, session, latest: msgid, state, senders }
    })
  }

  /** Requests the missing messages of these sessions, page by page. */
  protected copyMessages(chain: Chain, sessions: readonly MovedSession[], done: () => void): void {
    chain.step = () => this.copyMessages(chain, sessions, done)
    if (this.#awaitsPiece) return
    const first = sessions.findIndex(moved => this.#heldOf(moved) < moved.latest)
    if (first < 0) {
      this.run(chain, done)
      return
    }
    if (!this.mayCopyMessages()) {
      // Skip the complete sessions while waiting, because each tick comes here again.
      chain.step = () => this.copyMessages(chain, sessions.slice(first), done)
      return
    }
    const ranges: SessionRange[] = []
    for (const moved of sessions.slice(first)) {
      const from = this.#heldOf(moved) + 1
      if (from > moved.latest) continue
      const staged = this.term.rules.bases.cursorOf(moved)
      ranges.push({ session: moved.session, from, to: moved.latest, staged })
      if (ranges.length === rangesMax) break
    }
    this.ask(chain, { part: 'messages', ranges }, ({ messages, bases = [] }) => {
      const moved = messages.map(({ session, message }) => {
        const slot = this.term.routes.homeSlot(session)
        return { slot, session, msgid: message.msgid, message: encodeMessage(message) }
      })
      const isCopy = this.copySet !== undefined
      const command = isCopy ? recoveryCommands.importCopies : slotCommands.importMessages
      const write = (writer: ByteWriter): void =>
        command.write(writer, { ...this.head, messages: moved })
      // An empty response means that the other set has deleted its copy in the meantime.
      const isGone = isCopy && moved.length + bases.length === 0
      const nextStep = (): void => {
        for (const { session, msgid } of moved) this.held.set(session, msgid)
        this.copyMessages(chain, sessions.slice(isGone ? first + 1 : first), done)
      }
      this.#importBases(chain, bases, () =>
        this.import(chain, write, nextStep, () => this.endSlice())
      )
    })
  }

  #importBases(chain: Chain, found: NonNullable<Answer['bases']>, then: () => void): void {
    if (found.length === 0) {
      then()
      return
    }
    const bases = found.map(base => ({
      ...base,
      slot: this.term.routes.homeSlot(base.session)
    }))
    const hasPiece = this.term.rules.bases.isPiece(bases.at(-1)!.base)
    const write = (writer: ByteWriter): void => {
      slotCommands.importBases.write(writer, { ...this.head, bases })
      this.#awaitsPiece = hasPiece
    }
    const nextStep = (): void => {
      for (const { session, base } of hasPiece ? bases.slice(0, -1) : bases) {
        this.held.set(session, this.term.rules.bases.firstAfter(base) - 1)
      }
      then()
    }
    this.import(chain, write, nextStep, () => {
      if (hasPiece) this.#awaitsPiece = false
    })
  }

  #heldOf({ slot, session }: MovedSession): number {
    const { machine, rows } = this.term
    const { latest } = machine.sessions.get(rows, slot, session)
    return Math.max(latest, this.held.get(session) ?? 0)
  }

  /** Makes sessions visible. All their messages must be stored or being logged. */
  protected importSessions(
    chain: Chain,
    sessions: readonly MovedSession[],
    done: () => void
  ): void {
    if (sessions.length === 0) {
      this.run(chain, done)
      return
    }
    const write = (writer: ByteWriter): void =>
      slotCommands.importSessions.write(writer, { ...this.head, sessions })
    this.import(chain, write, done, () => {
      const { machine, rows } = this.term
      for (const { slot, session, latest, state } of sessions) {
        const row = machine.sessions.get(rows, slot, session)
        if (this.held.get(session)! <= row.latest) this.held.delete(session)
        if (row.latest <= latest && !knowsMore(row, state)) continue
        this.term.rules.arrivals.noteAhead(this.head.slot, session)
      }
    })
  }

  protected importRows(chain: Chain, rows: Answer['rows'], done: () => void): void {
    if (rows.length === 0) this.run(chain, done)
    else
      this.import(
        chain,
        writer => slotCommands.importRows.write(writer, { ...this.head, rows }),
        done
      )
  }

  /**
   * Deletes the rows that an unfinished pre-copy has imported, because the old set may have deleted
   * some of them since. The list of groups stays: it is the only way to find their copies.
   */
  protected clearRows(chain: Chain, done: () => void): void {
    const kinds = this.term.machine.catalog
      .slotKinds()
      .flatMap(({ name, move }) => (isCopied(move) && name !== slotGroupRows.name ? name : []))
    this.deleteRows(chain, kinds, done)
  }

  protected deleteRows(chain: Chain, kinds: readonly string[], done: () => void): void {
    const write: Change = (writer, keys) => {
      const rows = keys.map(key => ({ key, value: deleted }))
      slotCommands.importRows.write(writer, { ...this.head, rows })
    }
    this.change(chain, kinds, write, done)
  }

  /** Changes the slot's existing rows of these kinds, a page at a time. */
  protected change(
    chain: Chain,
    kinds: readonly string[],
    write: Change,
    done: () => void,
    from = ''
  ): void {
    if (kinds.length === 0) {
      this.run(chain, done)
      return
    }
    chain.step = () => this.change(chain, kinds, write, done, from)
    if (this.imports > 0) return
    const prefix = `${slotPrefix(this.head.slot)}/${kinds[0]}`
    const range = { after: from || `${prefix}/`, before: `${prefix}0`, maxBytes: changeBytes }
    this.read(chain, range, (keys, more) => {
      const nextStep = (): void =>
        this.change(chain, more ? kinds : kinds.slice(1), write, done, more ? keys.at(-1) : '')
      if (keys.length === 0) nextStep()
      else this.import(chain, writer => write(writer, keys), nextStep)
    })
  }

  /** Reads a page of keys from this set. */
  protected read(
    chain: Chain,
    range: RowRange,
    onPage: (keys: string[], more: boolean) => void
  ): void {
    chain.read = 'local'
    this.term.readRows(range, ({ rows, more }) => {
      chain.read = undefined
      const keys = rows.map(([key]) => key)
      if (this.#chains.includes(chain)) onPage(keys, more)
    })
  }

  /** Sends SLOT_READ to the current source. After a failure, `tick` retries the chain's step. */
  protected ask(
    chain: Chain,
    fields: Pick<SlotRead, 'part'> & Partial<SlotRead>,
    onAnswer: (answer: Answer) => void
  ): void {
    const { env, calls } = this.term
    const { slot, move } = this.head
    const { copySet, cursor } = this
    if (copySet !== undefined && env.table().set(copySet) === undefined) {
      // The set was removed. Restart, since its copies may have moved to sets already read.
      this.restart()
      return
    }
    const ofCopies = copySet !== undefined || undefined
    const request = { slot, epoch: move, after: '', ranges: [], ofCopies, cursor, ...fields }
    const source = copySet ?? this.source.setId
    chain.read = calls.send(source, 'SLOT_READ', request, { slot }, (result, call) => {
      chain.read = undefined
      // Ignore the response if the arrival has restarted since the request was sent.
      if (!this.#chains.includes(chain)) return
      if (typeof result === 'string') this.#pause()
      else if (result.sealed || !this.isSealed) {
        this.term.background.noteSource(env.nowMs(), result.requestRate ?? 0)
        this.onPage(bytesOf(result), request.part, result)
        onAnswer(result)
      } else {
        // Avoid this replica. If it led the old set before the seal, it may lack messages that were
        // accepted up to the seal.
        calls.avoid(call)
        this.#pause()
      }
    })
    if (chain.read === undefined) this.#pause()
  }

  /**
   * Proposes an import and runs `nextStep` without waiting for the commit, so that reading and
   * logging overlap. While `importsMax` imports are in flight, it leaves the step to `tick`.
   */
  protected import(
    chain: Chain,
    write: (writer: ByteWriter) => void,
    nextStep: () => void,
    onResult: () => void = () => {}
  ): void {
    chain.step = () => this.import(chain, write, nextStep, onResult)
    if (this.imports >= importsMax) return
    const writer = this.term.proposals.open()
    if (writer === undefined) {
      this.#pause()
      return
    }
    write(writer)
    this.imports++
    this.term.proposals.own(result => {
      assert(this.imports > 0, 'an import has one result')
      this.imports--
      onResult()
      if (!isDone(result)) {
        // Start over after a pause, since the log may only have been full. If the move or the
        // leadership has ended instead, this arrival is discarded.
        this.#pause()
        this.restart()
      }
      this.term.turn()
    })
    this.run(chain, nextStep)
  }
}

function bytesOf({ rows, sessions, messages, bases = [] }: Answer): number {
  let bytes = 0
  for (const { key, value } of rows) bytes += key.length + value.length
  for (const { session } of sessions) bytes += session.length + sessionStateBytes
  for (const { session, message } of messages) bytes += session.length + messageBytes(message)
  for (const { base } of bases) bytes += base.length
  return bytes
}
