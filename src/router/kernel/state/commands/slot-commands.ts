import { assert } from '@ringset/base'
import { blob, list, oneOf, struct, text, u16, uint, type ValueOf } from '@ringset/base/encoding'
import { eraMessages, isBreak, isGroup, isNext } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import {
  base,
  hardLimits,
  messageKinds,
  name,
  session,
  sessionState
} from '@ringset/protocol/packets'
import { slotFamily } from '@ringset/routing-table'
import type { KernelState } from '../kernel-state.ts'
import { command } from '../kernel-state.ts'
import { isStreamingIn } from '../moves/arrival-progress.ts'
import { type SlotStep, slotSteps } from '../ownership.ts'
import { numberOf, type SlotRowName, slotRowName } from '../rows/row-keys.ts'
import { rowOwners } from '../rows/row-owners.ts'
import { noteImportedCopy } from '../sessions/imported-copies.ts'
import { membersIn } from '../sessions/members.ts'
import { takeCounts, takeMembers } from '../sessions/session-state.ts'
import type { SessionRow } from '../sessions/sessions.ts'
import { getMessage, kindOf, timelineKey, timelineRow } from '../sessions/timelines.ts'
import { appendBreak } from './append.ts'
import { advanceSession, applyMessage, publishStored, storeMessage } from './apply-message.ts'
import type { Declaration } from './command.ts'
import { type AppliedEntry, commandsFor, sizedMessage } from './command.ts'

/** A slot that is moving into this set, and the epoch of its move. */
export interface ArrivingSlot {
  readonly slot: number
  readonly move: number
}

export const arriving = { slot: u16(), move: uint() }
const rowKey = text(hardLimits.rowKeyBytes)
const movedRows = list(struct({ key: rowKey, value: blob(hardLimits.frameBytes) }))
/** The fields of a session in a slot move. `slot` is the session's home. */
const movedSession = struct({
  slot: u16(),
  session,
  latest: uint(),
  state: sessionState,
  senders: blob(hardLimits.sendersBytes)
})
/** A session's state in the source set of a slot move. */
export type MovedSession = ValueOf<typeof movedSession>

/** Declares a command that takes effect only while its slot is arriving in the specified move. */
export const arrivalCommand = arrivalCommandsFor<KernelState>()

/**
 * The commands that change the ownership of slots and move their rows: see
 * docs/internals/slot-moves.md.
 */
export const slotCommands = {
  own: command({
    number: 9,
    isHousekeeping: false,
    layout: struct({ runs: list(struct({ first: uint(), count: uint(), slotEpoch: uint() })) }),
    apply: ({ ownership }, { runs }, { rows, space }) => ({
      taken: ownership.own(rows, space.slotCount, runs)
    })
  }),

  slotStep: command({
    number: 10,
    isHousekeeping: false,
    layout: struct({ step: oneOf(slotSteps), slot: u16(), move: uint(), epoch: uint() }),
    apply: (state, { slot, ...step }, entry) => ({ done: takeStep(state, entry, slot, step) })
  }),

  /** Applies the step to each slot whose state allows it. `done` is true if all slots took it. */
  slotSteps: command({
    number: 240,
    isHousekeeping: false,
    layout: struct({ step: oneOf(slotSteps), slots: list(u16()), move: uint(), epoch: uint() }),
    apply: (state, { slots, ...step }, entry) => ({
      done: slots.filter(slot => !takeStep(state, entry, slot, step)).length === 0
    })
  }),

  routeEpoch: command({
    number: 11,
    isHousekeeping: true,
    layout: struct({ epoch: uint() }),
    apply({ ownership }, { epoch }, { rows }) {
      ownership.raiseRouteEpoch(rows, epoch)
      return { done: true }
    }
  }),

  /**
   * Imports messages ahead of their session. Direct messages stay invisible until the session is
   * imported.
   */
  importMessages: arrivalCommand({
    number: 12,
    isHousekeeping: false,
    layout: struct({
      ...arriving,
      messages: list(struct({ slot: u16(), session, msgid: uint(), message: sizedMessage }))
    }),
    apply(state, { messages, ...arrival }, entry) {
      for (const { slot, session, msgid, message } of messages) {
        const row = state.sessions.get(entry.rows, slot, session)
        if (isGroup(session)) importGroupMessage(state, entry, arrival.slot, row, message)
        else if (msgid > row.latest) {
          noteImportedCopy(entry.rows, arrival, row)
          storeMessage(state, entry, row, msgid, timelineRow(message))
          // Publish each message immediately if the session has a base. The base is derived from
          // every message, so the counts cannot be copied later.
          const expires = kindOf(message) === messageKinds.expiry
          if (!expires && !state.rules.moves.hasBase(entry.rows, row)) continue
          publishStored(state, entry, row, msgid)
          state.gaps.filled(entry.rows, session, row.latest)
        }
      }
    }
  }),

  /**
   * Imports the bases of sessions whose older messages the old set has deleted. Must precede the
   * import of their messages.
   */
  importBases: arrivalCommand({
    number: 104,
    isHousekeeping: false,
    layout: struct({ ...arriving, bases: list(struct({ slot: u16(), session, base })) }),
    apply(state, { bases, ...arrival }, entry) {
      for (const { slot, session, base } of bases) {
        const row = state.sessions.get(entry.rows, slot, session)
        if (isGroup(session)) state.copies.addSlot(entry.rows, row, arrival.slot)
        else noteImportedCopy(entry.rows, arrival, row)
        state.rules.moves.takeBase(entry, row, base)
      }
    }
  }),

  /** Imports the slot's own sessions, and the session copies that its users need. */
  importSessions: arrivalCommand({
    number: 19,
    isHousekeeping: false,
    layout: struct({ ...arriving, sessions: list(movedSession) }),
    apply(state, { sessions, ...arrival }, entry) {
      const isStreamed = isStreamingIn(state.ownership, entry.rows, arrival.slot)
      for (const moved of sessions) {
        const row = state.sessions.get(entry.rows, moved.slot, moved.session)
        importSession(state, entry, arrival, isStreamed ? withNewerCursors(moved, row) : moved)
        if (isStreamed) state.rules.effects.reordered(row)
      }
    }
  }),

  /** Imports all other rows of the slot, unchanged. A row without a value is deleted. */
  importRows: arrivalCommand({
    number: 14,
    isHousekeeping: false,
    layout: struct({ ...arriving, rows: movedRows }),
    apply(state, { slot, rows }, entry) {
      const isOrdered = keepsOrders(state, entry, slot)
      for (const { key, value } of rows) {
        const name = slotRowName(key)
        assert(name.slot === slot, 'an imported row belongs to the arriving slot', { slot })
        replaceRow(state, entry, name, value.length === 0 ? undefined : Buffer.from(value))
        if (isOrdered) noteMemberRow(state, entry, name)
      }
    }
  }),

  /** Like `importRows`, for any slots of one move. It skips a slot that is no longer arriving. */
  importSlots: command({
    number: 241,
    isHousekeeping: false,
    layout: struct({ move: uint(), rows: movedRows }),
    apply(state, { move, rows }, entry) {
      for (const { key, value } of rows) {
        const name = slotRowName(key)
        if (!isImporting(state, entry, { slot: name.slot, move })) continue
        replaceRow(state, entry, name, Buffer.from(value))
      }
      return { done: true }
    }
  }),

  /**
   * Starts a new era in the sessions of a slot recovered from a lost set. `era` is the number of
   * times the slot has been recovered, including this time. `targetSets` lists the members' other
   * sets.
   */
  breakSessions: arrivalCommand({
    number: 17,
    isHousekeeping: false,
    layout: struct({
      ...arriving,
      era: uint(),
      sessions: list(struct({ session, targetSets: list(name) }))
    }),
    apply(state, { slot, era, sessions }, entry) {
      for (const { session, targetSets } of sessions) {
        const row = state.sessions.get(entry.rows, slot, session)
        // Skip a session whose break a previous leader has already added.
        if (row.latest === 0 || row.latest >= era * eraMessages) continue
        appendBreak(state, entry, row, era, targetSets)
      }
    }
  }),

  /** Deletes the rows of a slot that has moved away, except those a local member still needs. */
  dropRows: command({
    number: 15,
    isHousekeeping: false,
    layout: struct({ slot: u16(), epoch: uint(), keys: list(rowKey) }),
    apply(state, { slot, epoch, keys }, entry) {
      const done = mayDelete(state, entry, slot, epoch)
      if (done) for (const key of keys) dropRow(state, entry, slot, slotRowName(key))
      return { done }
    }
  }),

  /**
   * Combines `dropRows` and the step `forget`, for slots without sessions. `keys` are all their
   * rows.
   */
  forgetSlots: command({
    number: 242,
    isHousekeeping: false,
    layout: struct({ slots: list(u16()), epoch: uint(), keys: list(rowKey) }),
    apply(state, { slots, epoch, keys }, entry) {
      const gone = new Set(slots.filter(slot => mayDelete(state, entry, slot, epoch)))
      for (const name of keys.map(slotRowName)) {
        if (gone.has(name.slot)) dropRow(state, entry, name.slot, name)
      }
      for (const slot of gone) takeStep(state, entry, slot, { step: 'forget', move: 0, epoch })
      return { done: gone.size === slots.length }
    }
  })
}

/**
 * Applies one step of a move to a slot.
 * @returns false if the slot is not in the state that the step requires.
 */
function takeStep(
  state: KernelState,
  { rows, space }: AppliedEntry,
  slot: number,
  { step, move, epoch }: { readonly step: SlotStep; readonly move: number; readonly epoch: number }
): boolean {
  const { ownership, gaps, branches, formerLogs, divisions } = state
  if (step === 'seal' && divisions.holds(rows, slot)) return false
  const isDropping = state.resumption.ofGroup(rows).dropping !== undefined
  if (isDropping && (step === 'seal' || step === 'import' || step === 'rescue')) return false
  if (!ownership.step(rows, space.slotCount, slot, step, move, epoch)) return false
  if (step === 'leave' || step === 'drop') divisions.forget(rows, slot)
  // Close the gaps in the slot's sessions, since messages that a lost set announced may be gone.
  if (step === 'take') gaps.closeHome(rows, slot)
  if (step === 'seal') {
    const slotEpoch = ownership.slotEpoch(rows, slot)
    formerLogs.sealed(rows, slot, {
      slotEpoch,
      sealIndex: state.index,
      branches: branches.all(rows)
    })
  }
  return true
}

function isImporting(
  { ownership }: KernelState,
  { rows }: AppliedEntry,
  { slot, move }: ArrivingSlot
): boolean {
  return ownership.state(rows, slot) === 'importing' && ownership.move(rows, slot) === move
}

/** Whether users of an arriving slot may have sort indexes, which imports must keep up to date. */
function keepsOrders({ rules, ownership }: KernelState, { rows }: AppliedEntry, slot: number) {
  return rules.moves.keepsOrders(rows) && isStreamingIn(ownership, rows, slot)
}

/** A member's row for a session, such as its settings, may change its place in the list. */
function noteMemberRow(state: KernelState, { rows }: AppliedEntry, { kind, id }: SlotRowName) {
  const { of, move } = state.catalog.slotRows(kind).kind
  if (of !== rowOwners.member || move !== 'copied') return
  const uid = of.nameOf(id)
  state.rules.effects.reordered(state.sessions.at(rows, id.slice(0, -uid.length - 1)), uid)
}

/**
 * Whether the slot moved away in this epoch, and no arriving slot could lose rows to a deletion.
 */
function mayDelete(
  { ownership }: KernelState,
  { rows }: AppliedEntry,
  slot: number,
  epoch: number
): boolean {
  if (ownership.count(rows, 'importing') + ownership.count(rows, 'imported') > 0) return false
  return ownership.state(rows, slot) === 'gone' && ownership.slotEpoch(rows, slot) === epoch
}

/** Returns `arrivalCommand` for commands that use the tables in `State`. */
export function arrivalCommandsFor<State extends KernelState>() {
  return <T extends ArrivingSlot>(declared: Declaration<T, void, State>) =>
    commandsFor<State>().command<T, { done: boolean }>({
      ...declared,
      apply(state, fields, entry) {
        const done = isImporting(state, entry, fields)
        if (done) declared.apply(state, fields, entry)
        return { done }
      }
    })
}

/**
 * Applies a group message immediately. The copy derives its roster from each message, which would
 * be too slow after the seal.
 */
export function importGroupMessage(
  state: KernelState,
  entry: AppliedEntry,
  slot: number,
  row: SessionRow,
  stored: Buffer
): void {
  const home = state.ownership.state(entry.rows, row.slot)
  const message = decodeMessage(stored)
  state.copies.addSlot(entry.rows, row, slot)
  if (home === 'owned' || home === 'sealed' || !isNext(message, row.latest)) return
  // A break within an era replaces a damaged message. A copy does not import it, because the
  // message may be an event, which the copy can still pull from the home.
  if (row.slot !== slot && isBreak(message) && message.msgid % eraMessages !== 0) return
  applyMessage(state, entry, row, row.localMembers, message.msgid, timelineRow(stored))
  state.gaps.filled(entry.rows, row.session, message.msgid)
}

/**
 * A state that was read before the seal may be older than the read cursors that this set has got
 * through a channel since. The other member may have seen those, so they must not go back.
 */
function withNewerCursors(moved: MovedSession, { state }: SessionRow): MovedSession {
  const members = moved.state.members.map((member, i) => ({
    ...member,
    readTo: Math.max(member.readTo, state.members[i]!.readTo)
  }))
  return { ...moved, state: { ...moved.state, members } }
}

/** Imports a session, extending any existing copy. A session homed here only gains the member. */
function importSession(
  state: KernelState,
  entry: AppliedEntry,
  arrival: ArrivingSlot,
  moved: MovedSession
): void {
  const { rows, space } = entry
  const { slot } = arrival
  const row = state.sessions.get(rows, moved.slot, moved.session)
  const home = state.ownership.state(rows, moved.slot)
  if (moved.slot === slot) row.senders = moved.senders.toString('latin1')
  if (isGroup(row.session)) {
    assert(row.slot !== slot || row.latest >= moved.latest, 'a home has all messages', { slot })
    state.copies.addSlot(rows, row, slot)
    state.sessions.touch(row)
    return
  }
  // A new copy was already recorded when its messages were imported.
  if (row.latest > 0) noteImportedCopy(rows, arrival, row)
  if (home !== 'owned' && home !== 'sealed') publishImported(state, entry, row, moved)
  const arrivingMembers = membersIn(row.session, slot, space)
  const { localMembers } = row
  row.localMembers |= arrivingMembers
  const owned = state.members.owned(rows, row.session, space)
  if (takeMembers(row, moved.state, arrivingMembers, owned)) state.changed(row, localMembers)
  state.rules.moves.imported(entry, row)
  state.sessions.touch(row)
}

/**
 * Makes the imported messages of a session visible. Users are blocked during this step, so only
 * messages that are new to a member here are read.
 */
function publishImported(
  state: KernelState,
  entry: AppliedEntry,
  row: SessionRow,
  moved: MovedSession
): void {
  const { rows } = entry
  const { slot, session, latest } = moved
  if (latest <= row.latest) return
  if (row.localMembers === 0) {
    const isStored = getMessage(rows, slot, session, latest) !== undefined
    assert(isStored, 'messages are imported before their session', { latest })
    advanceSession(state, entry, row, latest)
    takeCounts(row, moved.state)
  }
  publishStored(state, entry, row, latest)
  assert(row.latest >= latest, 'messages are imported before their session', { latest: row.latest })
  state.gaps.filled(rows, session, latest)
}

/** Writes or deletes the stored form of a row, and keeps its cache and its counter correct. */
function replaceRow(
  { catalog, counters }: KernelState,
  { rows }: AppliedEntry,
  { key, kind: kindName, id }: SlotRowName,
  value: Buffer | undefined
): void {
  const { kind, evict } = catalog.slotRows(kindName)
  if (kind.counter !== undefined) {
    const change = Number(value !== undefined) - Number(rows.get(key) !== undefined)
    if (change !== 0) counters.add(rows, kind.counter, change)
  }
  kind.onReplace?.(rows, key, value)
  evict(id)
  if (value === undefined) rows.delete(key)
  else rows.put(key, value)
}

/**
 * Deletes one row, unless it is still needed.
 * @param slot the slot that has moved away. The row may be a copy that one of its users needed.
 */
function dropRow(state: KernelState, entry: AppliedEntry, slot: number, name: SlotRowName): void {
  const { move, of } = state.catalog.slotRows(name.kind).kind
  switch (move) {
    case 'copied':
    case 'appended':
    case 'discarded': {
      // A split may have taken the row out of the slot since the leader listed it.
      const isHeld = of === 'slot' || state.ownership.holds(entry.rows, slot, of.nameOf(name.id))
      if (name.slot === slot && isHeld) replaceRow(state, entry, name, undefined)
      break
    }
    case 'derived':
      break
    case 'session':
      dropSession(state, entry, slot, state.sessions.get(entry.rows, name.slot, name.id))
      break
    case 'message': {
      const slash = name.id.lastIndexOf('/')
      const row = state.sessions.get(entry.rows, name.slot, name.id.slice(0, slash))
      if (row.latest === 0) dropMessage(state, entry, row, numberOf(name.id.slice(slash + 1)))
      break
    }
    default:
      move satisfies never
  }
}

/** Deletes a message of a session that `clearSession` has emptied, with its derived rows. */
export function dropMessage(
  state: KernelState,
  entry: AppliedEntry,
  row: SessionRow,
  msgid: number
): void {
  state.rules.moves.dropping(entry, row, msgid)
  state.listener.copyDropped?.(row)
  entry.rows.delete(timelineKey(row.slot, row.session, msgid))
}

function dropSession(state: KernelState, entry: AppliedEntry, slot: number, row: SessionRow): void {
  const { rows, space } = entry
  const home = state.ownership.state(rows, row.slot)
  if (isGroup(row.session)) state.copies.dropSlots(rows, row)
  else {
    // An aborted move from before a split also imported the members in the slots of that split.
    for (const member of slotFamily(slot, space)) {
      const hasLeft = ['gone', 'none'].includes(state.ownership.state(rows, member))
      if (hasLeft) row.localMembers &= ~membersIn(row.session, member, space)
    }
  }
  if (row.slot === slot) row.senders = ''
  if (row.localMembers !== 0 || home === 'owned' || home === 'sealed') state.sessions.touch(row)
  else clearSession(state, entry, row)
}

/** Empties a session. Its messages stay until `dropMessage` deletes them. */
export function clearSession(state: KernelState, entry: AppliedEntry, row: SessionRow): void {
  const { rows } = entry
  if (row.latest > 0) state.counters.add(rows, 'sessions', -1)
  state.gaps.close(rows, row.session)
  state.rules.moves.clearing(entry, row)
  state.listener.copyDropped?.(row)
  state.sessions.clear(row)
}
