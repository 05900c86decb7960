/*
 * The sending side of a slot move (slot-mover.ts has the overview). The new set pulls the data with
 * SLOT_READ and tracks the progress itself. Each request names a part and a position and is
 * answered from stored rows, so the transfer survives a leader change here. The parts are:
 *
 * - `sizes`: how large some slots are, so that the new set can form batches.
 * - `changes`: starts the slot's write log, and returns the rows and sessions that it lists.
 * - `sessions`, `messages`, `journal`: the bulk of the data, readable while the slot is served.
 * - `seal`: freezes the slots through the log. Their users wait until the move ends.
 * - `rows`, `plain`: the remaining rows of one slot, or those of many slots without sessions. These
 *   rows change in place, so they are readable only with a write log or after the seal.
 * - `late`: after the move, the sessions that changed while the slot was sealed.
 *
 * Recoveries use the same requests. The *survivor*, the one remaining replica of a lost set,
 * answers without being a leader. With `ofCopies`, a recovering set reads what this set stores of
 * the sessions of a slot, and a resumed set makes it `drop` those that conflict with its own.
 *
 * Invariants:
 * - Only the set that the routing table names for the move or the resumption may read.
 * - Apart from `ofCopies`, a response says `sealed` only if all its slots are frozen for this move.
 * - Until a slot is sealed, a leader sends none of its rows before `SlotComparer` has found them
 * equal.
 * - A request is checked again after each asynchronous read, since the move may have ended.
 */

import { type ErrorCode, RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import { type EndpointId, nextOrBreak } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import { hardLimits, type Message, type Packet, packet } from '@ringset/protocol/packets'
import { damagedKey, type RowPage, rowDamage } from '@ringset/raft'
import { lacksMajority, parentSlot, resumptionOf, slotTotal } from '@ringset/routing-table'
import { isAbandoned } from '../leader/fence/table-check.ts'
import { headerOf } from '../leader/replies.ts'
import { idle, Signal, type Steps } from '../leader/tasks.ts'
import { isCommandError } from '../state/commands/command.ts'
import { dropCommands } from '../state/fence/drop-commands.ts'
import { streamingCommands } from '../state/moves/streaming-commands.ts'
import { slotPrefix, slotRowName } from '../state/rows/row-keys.ts'
import { listingRows, slotGroupRows } from '../state/sessions/group-copies.ts'
import { copyOf } from '../state/sessions/session-state.ts'
import { firstMessage, timelineKey } from '../state/sessions/timelines.ts'
import { sessionsOfPage } from '../state/sessions/user-index.ts'
import { inheritedRows } from '../state/splits/apply-splits.ts'
import { type SlotContents, scanSlots } from './batches/slot-scan.ts'
import type { Answer } from './move-term.ts'
import { type RepairTerm, setsMovingCopies } from './recovery/session-repair.ts'
import type { SizedSlot, SlotComparer } from './slot-comparer.ts'
import type { SlotHolds } from './slot-holds.ts'
import { proposeStep } from './step-proposal.ts'
import { canContinue, isNearEnd, readChanges } from './write-log-reader.ts'

type SlotRead = Packet<'SLOT_READ'>

export interface SourceTerm extends RepairTerm {
  /**
   * Whether the set is lost, and this replica provides its remaining data, which no longer changes.
   */
  survives(): boolean
}

/**
 * When the new set of a sealed slot last showed that it is waiting for the slot. The slots of a
 * batch share one object, because most of them need no request of their own.
 */
export interface SealActivity {
  /** The time of the new set's last request of any kind, including a repeated seal request. */
  askedAtMs: number
  /** The time of the new set's last request for data. */
  readAtMs: number
}

/** The size limit for a page of messages or rows. The first response has one page per row range. */
const pageBytesMax = 64 * 1024
/** Each session in a page costs both sets a point read, which delays their other users. */
const sessionPageBytes = 8 * 1024
const pageMessages = 500
/** Requests for rows of moving slots. At the limit: `OVERLOADED`. */
const readsMax = 128
/** A request waits this long for a comparison of the replicas. Then the new set must ask again. */
const comparisonWaitMs = 500
/** A slot up to this size is read in a single scan, instead of one scan per row kind. */
const smallSlotBytes = 16 * 1024
const fewRanges = 3
/** The size of one slot entry in a response. */
const measuredSlotBytes = 8
const empty: Answer = { sealed: false, next: '', sessions: [], messages: [], rows: [] }

/** Answers the SLOT_READ requests of other sets. */
export class SlotSource {
  readonly #term: SourceTerm
  readonly #comparer: SlotComparer
  readonly #holds: SlotHolds
  /** Raised when a comparison ends. */
  readonly #compared = new Signal()
  readonly #onCompared = (): void => this.#compared.raise()
  #reading = 0
  /** The activity of the new set, for each sealed slot. */
  readonly #seals = new Map<number, SealActivity>()

  constructor(term: SourceTerm, comparer: SlotComparer, holds: SlotHolds) {
    this.#term = term
    this.#comparer = comparer
    this.#holds = holds
  }

  /** Answers SLOT_READ. */
  onRead(from: EndpointId, request: SlotRead): void {
    const refusal = this.#refusal(from, request)
    if (refusal !== undefined) {
      this.#refuse(from, request, refusal)
      return
    }
    const { part, ofCopies } = request.payload
    const nowMs = this.#term.env.nowMs()
    for (const slot of ofCopies ? [] : slotsOf(request)) {
      const seal = this.#seals.get(slot)
      if (seal !== undefined) seal.askedAtMs = nowMs
      if (seal !== undefined && part !== 'seal') seal.readAtMs = nowMs
    }
    const comparison = this.#compareFor(request)
    if (comparison === 'compared') this.#guarded(from, request, () => this.#serve(from, request))
    else if (comparison === 'differing' || this.#reading >= readsMax)
      this.#refuse(from, request, 'OVERLOADED')
    else this.#term.tasks.start(this.#serveWhenCompared(from, detached(request)))
  }

  /** Starts the comparison that a request needs, if any. `sizes` does that after its scan. */
  #compareFor(request: SlotRead): 'compared' | 'running' | 'differing' {
    const { part, ofCopies, slot, epoch: move, ranges } = request.payload
    if (ofCopies || part === 'late' || part === 'sizes' || this.#isFrozen(request))
      return 'compared'
    const open = slotsOf(request).filter(slot => !this.#mayLeave(slot, move))
    const slots = open.map(slot => ({ slot }))
    if (open.length > 0 && this.#comparer.compareSlots(slots, move, this.#onCompared))
      return 'running'
    if (!open.every(slot => this.#mayLeave(slot, move))) return 'differing'
    if (part !== 'messages') return 'compared'
    return this.#comparer.compareCopies({ slot, move }, ranges, this.#onCompared)
  }

  #mayLeave(slot: number, move: number): boolean {
    return this.#comparer.isCompared(slot, move) || this.#isSealed(slot, move)
  }

  /** Waits briefly for a comparison, so that a small slot does not wait for the caller's retry. */
  *#awaitComparison(from: EndpointId, request: SlotRead, isRunning: () => boolean): Steps<boolean> {
    const { env } = this.#term
    const untilMs = env.nowMs() + comparisonWaitMs
    let refusal = this.#refusal(from, request)
    this.#reading++
    while (refusal === undefined && isRunning() && env.nowMs() < untilMs) {
      yield idle(this.#compared, untilMs - env.nowMs())
      refusal = this.#refusal(from, request)
    }
    this.#reading--
    if (refusal !== undefined) this.#refuse(from, request, refusal)
    return refusal === undefined
  }

  *#serveWhenCompared(from: EndpointId, request: SlotRead): Steps {
    const isRunning = (): boolean => this.#compareFor(request) === 'running'
    if (!(yield* this.#awaitComparison(from, request, isRunning))) return
    if (this.#compareFor(request) !== 'compared') this.#refuse(from, request, 'OVERLOADED')
    else this.#guarded(from, request, () => this.#serve(from, request))
  }

  /** Runs a step that answers a request. If the step meets a damaged row, the move must wait. */
  #guarded(from: EndpointId, request: SlotRead, step: () => void): void {
    try {
      step()
    } catch (error) {
      if (error instanceof RingsetError && error.code === 'BAD_PACKET') {
        this.#refuse(from, request, error.code)
        return
      }
      const { slot, ofCopies } = request.payload
      const key = damagedKey(this.#term.damage.report(error))
      if (!ofCopies) this.#holds.hold([slot], 'damaged', key)
      this.#refuse(from, request, 'DATA_DAMAGED')
    }
  }

  #serve(from: EndpointId, request: SlotRead): void {
    const { part } = request.payload
    if (part === 'messages') this.#answerMessages(from, request)
    else if (part === 'drop') this.#drop(from, request)
    else if (part === 'seal') this.#seal(from, request)
    else if (part === 'changes') this.#answerChanges(from, request)
    else if (part === 'late') this.#answerLate(from, request)
    else if (this.#reading >= readsMax) this.#refuse(from, request, 'OVERLOADED')
    else if (part === 'sizes' || part === 'plain') this.#scan(from, request)
    else if (part === 'rows') this.#answerRows(from, request, 'copied')
    else if (part === 'journal') this.#answerRows(from, request, 'appended')
    else this.#answerSessions(from, request)
  }

  /** When the new set last asked about a sealed slot. The first call starts the clock. */
  activity(slot: number): Readonly<SealActivity> {
    const nowMs = this.#term.env.nowMs()
    return getOrInsert(this.#seals, slot, () => ({ askedAtMs: nowMs, readAtMs: nowMs }))
  }

  /** Forgets the activity of the slots that are not sealed. */
  keep(isSealed: (slot: number) => boolean): void {
    for (const slot of this.#seals.keys()) if (!isSealed(slot)) this.#seals.delete(slot)
  }

  #pageBytes(to: EndpointId, limitBytes = pageBytesMax): number {
    return Math.min(limitBytes, this.#term.env.windowBytes(to))
  }

  /**
   * Returns the reason to refuse a request, if any. One bad slot fails the whole request; the new
   * set retries with the slots that are still moving.
   */
  #refusal(from: EndpointId, request: SlotRead): ErrorCode | undefined {
    const { env } = this.#term
    const { payload } = request
    const survives = this.#term.survives()
    const view = env.table()
    const own = view.set(this.#term.setId)
    // No leader is needed on a survivor, nor for reading copies from a set without a majority: the
    // failure that destroyed the lost set may have hit this set too.
    const isLeft = survives || (payload.ofCopies && own !== undefined && lacksMajority(own))
    const leadership = isLeft ? undefined : this.#term.admission.leadership()
    if (leadership !== undefined) return leadership
    const isOfBatch = payload.part === 'sizes' || payload.part === 'plain'
    if (payload.slots !== undefined || isOfBatch) {
      const isValid = (isOfBatch || payload.part === 'seal') && payload.slots?.length !== 0
      if (!isValid || payload.ofCopies) return 'BAD_PACKET'
      // A lost set's slots move one at a time. The response carries the table that shows the loss.
      if (survives) return request.epoch > view.epoch ? 'ROUTER_BEHIND' : 'MOVED'
    }
    for (const slot of slotsOf(request)) {
      const refusal = this.#slotRefusal(from, request, slot)
      // A slot that waits for its *division*, the cleanup after a split, must not delay the others.
      if (refusal === 'OVERLOADED' && payload.part === 'sizes') continue
      if (refusal !== undefined) return refusal
    }
    return undefined
  }

  #slotRefusal(
    from: EndpointId,
    { payload, epoch }: SlotRead,
    slot: number
  ): ErrorCode | undefined {
    const { env, machine, rows } = this.#term
    const view = env.table()
    const { part } = payload
    const [role, callerSet = ''] = from.split('/')
    const isResuming =
      role === 'router' && resumptionOf(view.table, callerSet)?.epoch === payload.epoch
    if (part === 'drop') {
      const [range] = payload.ranges
      if (!payload.ofCopies || !range?.from) return 'BAD_PACKET'
      const isHome = view.owner(this.#term.routes.homeSlot(range.session))?.setId === callerSet
      return isResuming && isHome ? this.#repairRefusal(callerSet, slot) : 'ROUTER_BEHIND'
    }
    if (payload.ofCopies && part !== 'sessions' && part !== 'messages') return 'BAD_PACKET'
    if (payload.ofCopies && isResuming) return this.#repairRefusal(callerSet, slot)
    if (part === 'late') {
      const isOwner = role === 'router' && view.owner(slot)?.setId === callerSet
      // Sessions keep changing here until the log has the end of the move.
      return isOwner && machine.ownership.state(rows, slot) !== 'sealed'
        ? undefined
        : 'ROUTER_BEHIND'
    }
    const move = view.move(slot)
    if (move === undefined || move.epoch < payload.epoch) {
      return epoch > view.epoch ? 'ROUTER_BEHIND' : 'MOVED'
    }
    if (move.epoch > payload.epoch) return 'MOVED'
    if (!from.startsWith(`router/${move.to}/`)) return 'FORBIDDEN'
    if (payload.ofCopies) {
      return view.set(view.owner(slot)!.setId)?.state === 'lost' ? undefined : 'MOVED'
    }
    // The state of the slot in the log does not matter: this is the only replica with data.
    if (this.#term.survives()) return payload.cursor === undefined ? undefined : 'MOVED'
    const head = payload.cursor && machine.writeLog.head(rows, { slot, move: move.epoch })
    // A deposed leader may have less of the write log than the caller.
    const isBehind = head?.id === payload.cursor?.log && head && head.end < payload.cursor!.position
    if (isBehind) return 'NO_LEADER'
    const state = machine.ownership.state(rows, slot)
    if (state === 'sealed' && machine.ownership.move(rows, slot) === move.epoch) return undefined
    if (state !== 'owned') return 'MOVED'
    // After a split, make the caller retry until `divideSlots` has finished. Until then the slot
    // lists groups that its users do not need, and the new set must not copy those.
    const isLogged = slotTotal(machine.ownership.space(rows)) >= slotTotal(view.table!)
    if (!isLogged || machine.divisions.holds(rows, slot)) return 'OVERLOADED'
    return part === 'plain' || (part === 'rows' && !payload.cursor) ? 'BAD_PACKET' : undefined
  }

  /**
   * Like `#slotRefusal`, for a caller in `SessionRepair`. It reads this set's copies of its own
   * sessions, and checks its copies of sessions whose home is here.
   */
  #repairRefusal(callerSet: string, slot: number): ErrorCode | undefined {
    const { env, machine, rows, fence, survives } = this.#term
    if (!survives()) {
      // Only the leader knows all conflicts. The caller also must not serve until a drop finishes.
      if (isAbandoned(this.#term) || !this.#term.replica.leading()) return 'NO_LEADER'
      if (machine.resumption.ofGroup(rows).dropping !== undefined) return 'OVERLOADED'
    }
    if (env.table().owner(slot)?.setId === callerSet) return undefined
    // The caller drops anything missing from this response, so the sessions must be complete.
    const state = machine.ownership.state(rows, slot)
    const isServed = (state === 'owned' || state === 'sealed') && fence.maySendTo(callerSet)
    return isServed || (state === 'imported' && fence.state === 'resuming')
      ? undefined
      : 'ROUTER_BEHIND'
  }

  #refuse(from: EndpointId, request: SlotRead, code: ErrorCode): void {
    const { env, replies, admission } = this.#term
    replies.error(from, request, code, admission.hint(code, request.payload.slot))
    if (code === 'ROUTER_BEHIND') env.send(from, packet('TABLE_PULL', {}))
  }

  #answer(from: EndpointId, request: SlotRead, answer: Partial<Answer>): void {
    const sealed = this.#isFrozen(request) || request.payload.ofCopies === true
    const requestRate = this.#term.admission.requestRate()
    this.#term.replies.ok(from, request, 'SLOT_READ_OK', {
      ...empty,
      ...answer,
      sealed,
      requestRate
    })
  }

  /** Whether the data of every requested slot is frozen. */
  #isFrozen(request: SlotRead): boolean {
    const isSealed = (slot: number): boolean => this.#isSealed(slot, request.payload.epoch)
    return this.#term.survives() || slotsOf(request).every(isSealed)
  }

  #isSealed(slot: number, move: number): boolean {
    const { machine, rows } = this.#term
    const { ownership } = machine
    return ownership.state(rows, slot) === 'sealed' && ownership.move(rows, slot) === move
  }

  /** Responds with the sizes of some of the slots. For `plain`, adds the plain slots' rows. */
  #scan(from: EndpointId, request: SlotRead): void {
    const header = detached(request)
    const { part, epoch: move } = request.payload
    const maxBytes = this.#pageBytes(from)
    const isRefused = (slot: number): boolean => this.#slotRefusal(from, header, slot) !== undefined
    const answer = (found: readonly SlotContents[]): Partial<Answer> => {
      const slots: NonNullable<Answer['slots']> = []
      const rows: Answer['rows'] = []
      let bytes = 0
      for (const { slot, sizeBytes, isPlain, rows: all = [] } of found) {
        if (bytes >= maxBytes) break
        const isHeld = isRefused(slot) || !(this.#term.survives() || this.#mayLeave(slot, move))
        slots.push({ slot, sizeBytes, isPlain, isHeld, isSealed: this.#isSealed(slot, move) })
        bytes += measuredSlotBytes
        for (const [key, value] of part === 'plain' && isPlain ? all : []) {
          const { kind } = this.#term.machine.catalog.slotRows(slotRowName(key).kind)
          if (kind.move === 'discarded') continue
          rows.push({ key, value })
          bytes += key.length + value.length
        }
      }
      return { slots, rows }
    }
    const done = (found: readonly SlotContents[]): void => {
      this.#reading--
      const refusal = this.#refusal(from, header)
      if (refusal !== undefined) this.#refuse(from, header, refusal)
      else if (part === 'sizes' && isComparing(found)) this.#term.tasks.start(answerLater(found))
      else this.#answer(from, header, answer(found))
    }
    const isComparing = (found: readonly SizedSlot[]): boolean => {
      const open = found.filter(({ slot }) => !this.#mayLeave(slot, move) && !isRefused(slot))
      return !this.#term.survives() && this.#comparer.compareSlots(open, move, this.#onCompared)
    }
    const answerLater = (found: readonly SlotContents[]): Steps =>
      this.#answerSizes(
        from,
        header,
        () => isComparing(found),
        () => answer(found)
      )
    this.#reading++
    scanSlots(this.#term, slotsOf(request), done)
  }

  *#answerSizes(
    from: EndpointId,
    request: SlotRead,
    isComparing: () => boolean,
    answer: () => Partial<Answer>
  ): Steps {
    if (yield* this.#awaitComparison(from, request, isComparing))
      this.#answer(from, request, answer())
  }

  #answerMessages(from: EndpointId, request: SlotRead): void {
    const { machine, rows, routes } = this.#term
    const { ranges, ofCopies } = request.payload
    const answer = this.#readMessages(from, request)
    const isEmpty = !ofCopies && !answer.messages?.length && !answer.bases?.length
    const missing = (isEmpty ? ranges : []).find(({ session, from, to }) => {
      const { first, latest } = machine.sessions.get(rows, routes.homeSlot(session), session)
      return from >= first && from <= Math.min(to, latest)
    })
    if (missing !== undefined) {
      const { session, from: msgid } = missing
      throw rowDamage(timelineKey(routes.homeSlot(session), session, msgid), 'a message is missing')
    }
    this.#answer(from, request, answer)
  }

  #readMessages(caller: EndpointId, { payload }: SlotRead): Partial<Answer> {
    const pageBytes = this.#pageBytes(caller)
    const pieceBytes = this.#pageBytes(caller, this.#term.limits.pageBytes)
    const { env, machine, rows } = this.#term
    // A survivor sends a break in place of messages that it cannot read, because no other source is
    // left. This does not apply to its copies, since another source may still have those messages.
    const survives = this.#term.survives() && !payload.ofCopies
    const messages: { session: string; message: Message }[] = []
    const bases: { session: string; base: Buffer }[] = []
    let bytes = 0
    for (const range of payload.ranges) {
      const { session, from, to } = range
      const { slot } = this.#term.routes.route(session)
      const row = machine.sessions.get(rows, slot, session)
      const base = this.#term.rules.bases.read(row, range, pieceBytes)
      if (base !== undefined) {
        if (bytes > pageBytes) break
        bases.push({ session, base })
        if (this.#term.rules.bases.isPiece(base)) break
        bytes += base.length
      }
      for (let msgid = base === undefined ? from : row.first; msgid <= to; msgid++) {
        const found = firstMessage(rows, slot, session, msgid, to)
        let message = found && decodeMessage(found.row)
        if (survives) message = nextOrBreak(message, msgid - 1, to, env.wallMs())
        if (message === undefined) break
        bytes += found?.row.length ?? 0
        if (messages.length > 0 && (bytes > pageBytes || messages.length >= pageMessages)) {
          return { messages, bases }
        }
        messages.push({ session, message })
        msgid = message.msgid
      }
    }
    return { messages, bases }
  }

  /**
   * Begins to drop a copy. The caller retries until the copy is gone, and only then gets a
   * response.
   */
  #drop(from: EndpointId, request: SlotRead): void {
    const { env, machine, rows, setId, routes, proposals, survives, dropBegun } = this.#term
    const { epoch, ranges } = request.payload
    const { session, from: forkMsgid } = ranges[0]!
    const slot = routes.homeSlot(session)
    // If the caller's channel has restarted, the request is a late duplicate.
    const isLate = machine.channels.inboxEpoch(rows, from.split('/')[1]!) === epoch
    if (survives() || isLate || machine.sessions.get(rows, slot, session).latest === 0) {
      this.#answer(from, request, {})
      return
    }
    if (!setsMovingCopies(env.table(), epoch).includes(setId)) {
      proposals.propose(dropCommands.dropCopy, { slot, session, forkMsgid }, () =>
        dropBegun.raise()
      )
    }
    this.#refuse(from, request, 'OVERLOADED')
  }

  #seal(from: EndpointId, request: SlotRead): void {
    const header = detached(request)
    const slots = slotsOf(request)
    const answer = (): void => {
      const readAtMs = slots.reduce((ms, slot) => Math.max(ms, this.activity(slot).readAtMs), 0)
      const activity = { askedAtMs: this.#term.env.nowMs(), readAtMs }
      for (const slot of slots) this.#seals.set(slot, activity)
      this.#answer(from, header, {})
    }
    if (this.#isFrozen(request)) {
      answer()
      return
    }
    const { machine, rows } = this.#term
    const { cursors = [], epoch: move } = request.payload
    const isNear = ({ slot, cursor }: (typeof cursors)[number]): boolean =>
      isNearEnd(machine.writeLog.head(rows, { slot, move }), cursor)
    if (!cursors.every(isNear)) {
      this.#answer(from, request, {})
      return
    }
    const step = { step: 'seal', slots, move, epoch: 0 } as const
    const proposed = proposeStep(this.#term, step, result => {
      if (isCommandError(result)) this.#refuse(from, header, result.error)
      else answer()
    })
    if (!proposed) this.#refuse(from, request, 'OVERLOADED')
  }

  /** Responds with a page of the slot's write log, after starting that log if necessary. */
  #answerChanges(from: EndpointId, request: SlotRead): void {
    const { admission } = this.#term
    const { slot, epoch: move, cursor, isHurried = false } = request.payload
    if (cursor === undefined) throw new RingsetError('BAD_PACKET', 'the cursor is missing')
    const head = this.#term.machine.writeLog.head(this.#term.rows, { slot, move })
    if (head === undefined) {
      this.#track(from, request)
      return
    }
    const isReset = !canContinue(head, cursor)
    const start = isReset ? head.end : cursor.position
    admission.throttle.observe(slot, head.end - start, isHurried)
    const page = readChanges(this.#term, slot, {
      from: start,
      to: head.end,
      maxBytes: this.#pageBytes(from)
    })
    const sessions = page.sessions.flatMap(session =>
      this.#term.routes.homeSlot(session) === slot
        ? this.#ownState(slot, session)
        : this.#copiesOf(slot, [session])
    )
    const next = { log: head.id, position: page.position }
    const changes = { cursor: next, backlog: head.end - page.position, isReset }
    this.#answer(from, request, { rows: page.rows, sessions, changes })
  }

  #track(from: EndpointId, request: SlotRead): void {
    const { machine, rows, proposals, limits } = this.#term
    const { slot, epoch: move } = request.payload
    const header = detached(request)
    const fields = { slot, move, capacity: limits.movedChanges }
    const isProposed = proposals.propose(streamingCommands.trackSlot, fields, () => {
      const isTracked = machine.writeLog.head(rows, { slot, move }) !== undefined
      const refusal = this.#refusal(from, header) ?? (isTracked ? undefined : 'OVERLOADED')
      if (refusal === undefined) this.#answerChanges(from, header)
      else this.#refuse(from, header, refusal)
    })
    if (!isProposed) this.#refuse(from, request, 'OVERLOADED')
  }

  /** Names a page of sessions that changed after the seal, as the keys of empty rows. */
  #answerLate(from: EndpointId, request: SlotRead): void {
    const { machine, rows } = this.#term
    const { slot, epoch: move, cursor } = request.payload
    const head = machine.writeLog.head(rows, { slot, move })
    if (head === undefined || cursor === undefined || !canContinue(head, cursor)) {
      this.#answer(from, request, {})
      return
    }
    const position = Math.min(cursor.position + pageMessages, head.count)
    const keys = new Set(machine.writeLog.keys(rows, slot, cursor.position, position))
    this.#answer(from, request, {
      rows: [...keys].map(key => ({ key, value: Buffer.alloc(0) })),
      changes: { cursor: { ...cursor, position }, backlog: head.count - position, isReset: false }
    })
  }

  /**
   * Responds with a page of sessions: first the slot's own, then the copies that its users need.
   */
  #answerSessions(from: EndpointId, request: SlotRead): void {
    const { slot } = request.payload
    const prefix = slotPrefix(slot)
    const own = `${prefix}/session/`
    const sessions: Answer['sessions'] = []
    const groups = `${prefix}/${slotGroupRows.name}/`
    const listings = `${prefix}/${listingRows}/`
    const pages = `${prefix}/user-page/`
    const ranges = this.#mayBeUndivided() ? [listings, own, pages] : [own, groups, pages]
    this.#gather(from, request, request.payload.ofCopies ? [own] : ranges, {
      take: (range, [key, value]) => {
        const { id } = slotRowName(key)
        if (range === own) sessions.push(this.#ownState(slot, id))
        else if (range === listings) {
          const session = id.split('/', 2).join('/')
          if (sessions.at(-1)?.session !== session)
            sessions.push(...this.#copiesOf(slot, [session]))
        } else
          sessions.push(
            ...this.#copiesOf(slot, range === groups ? [id] : sessionsOfPage(key, value))
          )
      },
      answer: next => ({ sessions, next })
    })
  }

  /**
   * Whether a division may have been lost with this set. If so, a slot's groups are derived from
   * its users' listings, not from the slot's own rows.
   */
  #mayBeUndivided(): boolean {
    return this.#term.survives() && this.#term.env.table().table!.splits !== undefined
  }

  /**
   * Returns the state of a session whose home is the moving slot. It also postpones the expiry of
   * the session's messages: otherwise the new set might need a new base (the state before the
   * oldest stored message) after the seal, while users wait.
   */
  #ownState(slot: number, session: string): Answer['sessions'][number] {
    this.#term.rules.bases.hold(this.#term.machine.sessions.get(this.#term.rows, slot, session))
    return this.#stateOf(session)
  }

  #copiesOf(slot: number, sessions: readonly string[]): Answer['sessions'] {
    return sessions
      .filter(session => this.#term.routes.route(session).slot !== slot)
      .map(session => ({ ...this.#stateOf(session), senders: Buffer.alloc(0) }))
  }

  #stateOf(session: string): Answer['sessions'][number] {
    const { machine, rows } = this.#term
    const { slot } = this.#term.routes.route(session)
    const { latest, state, senders } = machine.sessions.get(rows, slot, session)
    return { session, msgid: latest, state: copyOf(state), senders: Buffer.from(senders, 'latin1') }
  }

  #answerRows(from: EndpointId, request: SlotRead, move: 'copied' | 'appended'): void {
    const prefix = slotPrefix(request.payload.slot)
    const { slot, after } = request.payload
    const rows: Answer['rows'] = move === 'copied' && after === '' ? this.#unloggedRows(slot) : []
    const ranges = this.#term.machine.catalog
      .namesOf(move)
      .filter(kind => kind !== slotGroupRows.name || !this.#mayBeUndivided())
      .map(kind => `${prefix}/${kind}/`)
    this.#gather(from, request, ranges, {
      take: (_, [key, value]) => {
        rows.push({ key, value })
      },
      answer: next => ({ rows, next })
    })
  }

  /**
   * The rows that a split slot inherits from its parent, if this log has not applied the split.
   * That happens on the survivor of a lost set.
   */
  #unloggedRows(slot: number): Answer['rows'] {
    const { machine, rows } = this.#term
    const source = this.#loggedSlot(slot)
    return source === slot ? [] : inheritedRows(machine.catalog, rows, source, slot)
  }

  /** Returns the slot, or the slot that contains it if the split is not in the log yet. */
  #loggedSlot(slot: number): number {
    const { env, machine, rows } = this.#term
    const table = env.table().table!
    const logged = Math.max(slotTotal(machine.ownership.space(rows)), table.slotCount)
    let source = slot
    while (source >= logged) source = parentSlot(source, table)
    return source
  }

  /**
   * Responds with a page of rows. The first request reads all ranges, which is enough for most
   * slots. Later requests read one range at a time.
   * @param ranges the key prefixes to read, in key order.
   */
  #gather(
    from: EndpointId,
    request: SlotRead,
    ranges: readonly string[],
    page: {
      readonly take: TakeRow
      /**
       * Builds the response.
       * @param next the cursor for the next page, or an empty string after the last page.
       */
      answer(next: string): Partial<Answer>
    }
  ): void {
    const { after } = request.payload
    if (Buffer.byteLength(after, 'utf8') > hardLimits.rowKeyBytes) {
      throw new RingsetError('BAD_PACKET', 'a key is too long')
    }
    const whole = after === ''
    const asked = whole ? ranges : ranges.filter(range => after.startsWith(range))
    if (asked.length === 0) throw new RingsetError('BAD_PACKET', 'invalid row cursor')
    const header = detached(request)
    const { readRows } = this.#term
    const isThrottled = request.payload.cursor !== undefined && request.payload.part === 'sessions'
    const maxBytes = this.#pageBytes(from, isThrottled ? sessionPageBytes : pageBytesMax)
    const done = (pages: readonly RowPage[]): void => {
      this.#reading--
      const refusal = this.#refusal(from, header)
      if (refusal !== undefined) this.#refuse(from, header, refusal)
      else {
        this.#guarded(from, header, () =>
          this.#answer(from, header, page.answer(takeAll(asked, pages, ranges, page.take)))
        )
      }
    }
    const readEach = (): void => {
      const pages: RowPage[] = []
      let open = asked.length
      for (const [at, range] of asked.entries()) {
        readRows({ after: whole ? range : after, before: endOf(range), maxBytes }, found => {
          pages[at] = found
          if (--open === 0) done(pages)
        })
      }
    }
    this.#reading++
    if (asked.length <= fewRanges) {
      readEach()
      return
    }
    // For a small slot, a single read is cheaper than one read per row kind.
    const all = { after: asked[0]!, before: endOf(asked.at(-1)!) }
    readRows({ ...all, maxBytes: Math.min(maxBytes, smallSlotBytes) }, ({ rows, more }) => {
      if (more) readEach()
      else done(asked.map(range => ({ rows: rows.filter(([key]) => key.startsWith(range)), more })))
    })
  }
}

/** A request that may be answered in a later turn. */
const detached = (request: SlotRead): SlotRead =>
  ({ ...headerOf(request), kind: request.kind, payload: request.payload }) as SlotRead

const slotsOf = ({ payload }: SlotRead): readonly number[] => payload.slots ?? [payload.slot]

type TakeRow = (range: string, row: RowPage['rows'][number]) => void

/**
 * Adds rows up to the first incomplete range. Returns the next cursor, which is empty at the end.
 */
function takeAll(
  asked: readonly string[],
  pages: readonly RowPage[],
  ranges: readonly string[],
  take: TakeRow
): string {
  for (const [at, range] of asked.entries()) {
    const { rows, more } = pages[at]!
    for (const row of rows) take(range, row)
    const last = rows.at(-1)
    if (more && last !== undefined) return last[0]
  }
  return ranges[ranges.indexOf(asked.at(-1)!) + 1] ?? ''
}

/** Returns an upper bound for all keys that start with `prefix`, which must end in a slash. */
function endOf(prefix: string): string {
  return `${prefix.slice(0, -1)}0`
}
