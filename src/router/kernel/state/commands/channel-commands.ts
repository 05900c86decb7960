/*
 * The replicated side of the *channels* between sets. A session's *home* set numbers its messages,
 * and the sets of the other members keep *copies*. `ChannelReceiver` proposes what arrives, and
 * `GapPuller` what it has fetched. An item is a message, the read cursors of a session, or an
 * *introduction*, which adds a group to a user's index.
 *
 * Invariants:
 * - The items from one set are applied once each, in the order of their positions. An item that
 *   must `wait`, for example for a slot move, holds back the later ones, and is sent again.
 * - A copy grows only by its next message. An earlier message is a duplicate. A later message is
 *   not stored; instead, a *gap* is recorded for `GapPuller`.
 */

import {
  ByteReader,
  type ByteWriter,
  type Field,
  list,
  struct,
  u16,
  uint
} from '@ringset/base/encoding'
import { isGroup, isNext } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import { base, hardLimits, messageKinds, name, session } from '@ringset/protocol/packets'
import type { KernelState } from '../kernel-state.ts'
import { command } from '../kernel-state.ts'
import { type Introduction, introductionOf } from '../sessions/group-copies.ts'
import {
  emptyState,
  isState,
  knowsMore,
  outboxMessage,
  stateIn,
  stateMessage,
  takeMembers
} from '../sessions/session-state.ts'
import { kindInHeader, timelineRow } from '../sessions/timelines.ts'
import {
  acceptsIntroductions,
  applyMessage,
  introduceMember,
  introduceSession
} from './apply-message.ts'
import type { PlannedMessage } from './command.ts'
import { type AppliedEntry, type Handler, routing, sizedMessage, writeChecked } from './command.ts'
import { planMessage } from './message-rows.ts'

export interface ImportResult {
  /** Everything up to this position of the source's channel is applied. */
  readonly applied: number
}

/** A copy of a session. */
interface Copy {
  /** Home slot of the session. */
  readonly slot: number
  readonly session: string
  /** A bitmask in which bit i is set if member i belongs to this set. */
  readonly localMembers: number
}

export interface ImportItem extends Copy {
  /** The message in its stored form. */
  readonly message: Buffer
}

/**
 * The command that imports a channel batch. It is as frequent as `append`, so it is decoded
 * incrementally.
 */
const importBatch: Handler<KernelState> = {
  number: 5,
  skipHousekeeping,
  execute: executeImport,
  skip: reader => void importLayout.read(reader),
  plan(planning, reader) {
    reader.string(hardLimits.nameBytes)
    reader.varint()
    for (let count = reader.varint(); count > 0; count--) {
      const message = plannedItem(planning.state, readItem(reader))
      if (message !== undefined) planMessage(planning, message)
    }
  }
}

/**
 * The message whose rows an item needs; undefined for an introduction, and for an item whose rows
 * are in the cache.
 */
export function plannedItem(
  { sessions }: KernelState,
  item: ImportItem
): PlannedMessage | undefined {
  if (introductionOf(item.session) !== undefined) return undefined
  const isPlain = isState(item.message) || kindInHeader(item.message) === undefined
  if (isPlain && sessions.isWarm(item.session)) return undefined
  const { message, ...copy } = item
  const header = isPlain ? undefined : decodeMessage(message).header
  return { ...copy, header, from: () => (isState(message) ? '' : decodeMessage(message).from) }
}

/** The commands that keep the copies of sessions in other sets up to date. */
export const channelCommands = {
  import: importBatch,

  /** Adds messages that a copy lacks. `slot` is the session's home. */
  fill: command({
    number: 6,
    isHousekeeping: false,
    layout: struct({ slot: u16(), localMembers: uint(), session, messages: list(sizedMessage) }),
    apply(state, { messages, ...copy }, entry) {
      for (const message of messages) extendCopy(state, entry, copy, message)
      return { latest: state.sessions.get(entry.rows, copy.slot, copy.session).latest }
    }
  }),

  /**
   * Installs a base, or a piece of one, in a copy that needs messages which its home has deleted.
   * `slot` is the home.
   */
  pullBase: command({
    number: 103,
    isHousekeeping: false,
    layout: struct({ slot: u16(), session, localMembers: uint(), base }),
    apply(state, { slot, session, localMembers, base }, entry) {
      const { rows, space } = entry
      const row = state.sessions.get(rows, slot, session)
      const isNeeded = isGroup(session) ? state.copies.isNeeded(rows, row) : localMembers !== 0
      if (!isNeeded || state.members.leaving(rows, row, localMembers, space)) return { done: true }
      if (state.rules.moves.takeBase(entry, row, base))
        state.members.index(entry, row, localMembers)
      return { done: true }
    }
  }),

  /** Records the home set's response to a pull that began after the gap reached this `renewal`. */
  gapRenewed: command({
    number: 35,
    isHousekeeping: true,
    layout: struct({ slot: u16(), session, renewal: uint(), latest: uint() }),
    apply({ gaps, sessions }, { slot, session, renewal, latest }, { rows }) {
      gaps.renewed(rows, session, renewal, latest)
      gaps.filled(rows, session, sessions.get(rows, slot, session).latest)
      return { done: true }
    }
  }),

  channelAcked: command({
    number: 7,
    isHousekeeping: true,
    layout: struct({ targetSet: name, position: uint() }),
    apply({ channels }, { targetSet, position }, { rows }) {
      channels.acknowledge(rows, targetSet, position)
      return { acked: channels.outbox(rows, targetSet).acked }
    }
  }),

  /** Resends an outbox message to its members' current sets. `slot` is the session's home. */
  redirect: command({
    number: 16,
    isHousekeeping: false,
    layout: struct({ slot: u16(), session, msgid: uint(), ...routing }),
    apply(state, { slot, session, msgid, localMembers, targetSets }, entry) {
      const { rows, space } = entry
      const introduction = introductionOf(session)
      if (introduction !== undefined) {
        const outcome = takeIntroduction(
          state,
          entry,
          { slot, session, localMembers },
          introduction
        )
        if (outcome === 'done') state.queue(rows, { slot, session }, 0, emptyState, targetSets)
        return { done: outcome === 'done' }
      }
      const row = state.sessions.get(rows, slot, session)
      const message = outboxMessage(rows, row, msgid)
      if (message === undefined || state.members.leaving(rows, row, localMembers, space)) {
        return { done: false }
      }
      introduceSession(state, entry, row, localMembers)
      state.queue(rows, row, msgid, message, targetSets)
      return { done: true }
    }
  })
}

export function writeImport(
  writer: ByteWriter,
  sourceSet: string,
  firstPosition: number,
  items: readonly ImportItem[]
): void {
  writeChecked(writer, importBatch.number, importLayout, { sourceSet, firstPosition, items })
}

/** The layout of `importBatch`, with the items' fields written out for speed. */
export const importLayout: Field<{
  readonly sourceSet: string
  readonly firstPosition: number
  readonly items: readonly ImportItem[]
}> = struct({
  sourceSet: name,
  firstPosition: uint(),
  items: list(
    struct({ slot: u16(), localMembers: uint(), session, message: sizedMessage }, undefined, {
      write(writer, item) {
        writer.u16(item.slot)
        writer.varint(item.localMembers)
        writer.string(item.session)
        sizedMessage.write(writer, item.message)
      },
      read: readItem
    })
  )
})

function readItem(reader: ByteReader): ImportItem {
  const slot = reader.u16()
  const localMembers = reader.varint()
  const session = reader.string(hardLimits.sessionBytes)
  const message = sizedMessage.read(reader)
  return { slot, session, localMembers, message }
}

/** Whether a batch has only cursors and retention notices. If so, the reader has consumed it. */
function skipHousekeeping(reader: ByteReader): boolean {
  reader.string(hardLimits.nameBytes)
  reader.varint()
  for (let count = reader.varint(); count > 0; count--) {
    const { message } = readItem(reader)
    if (isState(message)) continue
    const kind = kindInHeader(message)
    if (kind !== messageKinds.expiry && kind !== messageKinds.disappearance) return false
  }
  return true
}

function executeImport(state: KernelState, reader: ByteReader, entry: AppliedEntry): ImportResult {
  const sourceSet = reader.string(hardLimits.nameBytes)
  const firstPosition = reader.varint()
  const count = reader.varint()
  const before = state.channels.applied(entry.rows, sourceSet)
  let applied = before
  for (let i = 0; i < count; i++) {
    const item = readItem(reader)
    if (firstPosition + i !== applied + 1) continue
    // An item for a damaged conversation is dropped, so that it does not hold back the others.
    const isRefused = entry.refusals?.beginItem(reader.position) === false
    if (isRefused || importItem(state, entry, item, item.message, sourceSet) === 'done') applied++
    entry.refusals?.endItem()
  }
  if (applied > before) state.channels.setApplied(entry.rows, sourceSet, applied)
  return { applied }
}

function importItem(
  state: KernelState,
  entry: AppliedEntry,
  copy: Copy,
  message: Buffer,
  sourceSet: string
): 'done' | 'wait' {
  if (!isState(message)) return extendCopy(state, entry, copy, message)
  const introduction = introductionOf(copy.session)
  return introduction === undefined
    ? mergePositions(state, entry, copy, message, sourceSet)
    : takeIntroduction(state, entry, copy, introduction)
}

/**
 * Adds a group to a user's conversation list. While the introduction was in flight, the home may
 * have sent messages to a set that had the user's slot in the meantime. So the copy is compared
 * with the home.
 */
function takeIntroduction(
  state: KernelState,
  entry: AppliedEntry,
  { localMembers, slot: given }: Copy,
  { uid, session }: Introduction
): 'done' | 'wait' {
  if (localMembers === 0) return 'done'
  const { gaps, ownership, sessions } = state
  const { rows } = entry
  const row = sessions.get(rows, given, session)
  const { slot } = row
  const home = ownership.state(rows, slot)
  const canPull = home === 'owned' || (home !== 'sealed' && gaps.hasRoom(rows, session))
  if (!canPull || !acceptsIntroductions(state, entry, uid)) return 'wait'
  const isNew = introduceMember(state, entry, row, uid)
  if (isNew && home !== 'owned') gaps.open(rows, slot, session, 0, 1, state.index)
  return 'done'
}

/**
 * Adds the next message to a copy. An out-of-order message opens a gap. The result `wait` means
 * that the item must be sent again.
 */
function extendCopy(
  state: KernelState,
  entry: AppliedEntry,
  copy: Copy,
  message: Buffer
): 'done' | 'wait' {
  const { gaps, members, ownership, sessions } = state
  const { rows, space } = entry
  const { session } = copy
  // An introduction in the same batch may have made the copy of a group necessary.
  const localMembers = isGroup(session)
    ? Number(state.copies.isNeeded(rows, copy))
    : copy.localMembers
  // If the member has moved away, the member's new set pulls the message from the home set.
  if (localMembers === 0) {
    gaps.close(rows, session)
    return 'done'
  }
  const row = sessions.get(rows, copy.slot, session)
  const { slot } = row
  const msgid = new ByteReader(message).varint()
  const home = ownership.state(rows, slot)
  if (members.leaving(rows, row, localMembers, space)) return 'wait'
  if (home === 'owned' || msgid <= row.latest) {
    // A slot move may have copied the session before its member here received a message.
    if (row.latest > 0) introduceSession(state, entry, row, localMembers)
    return 'done'
  }
  // The session has a new home, but this set does not know it yet.
  if (home === 'sealed') return 'wait'
  const next = msgid === row.latest + 1 || isNext(decodeMessage(message), row.latest)
  if (!next) {
    if (!gaps.open(rows, slot, session, msgid, localMembers)) return 'wait'
    // Index the session now, in case a member's slot moves or the session's home arrives here
    // before the gap is filled.
    members.index(entry, row, localMembers)
    return 'done'
  }
  applyMessage(state, entry, row, localMembers, msgid, timelineRow(message))
  gaps.filled(rows, session, msgid)
  return 'done'
}

/**
 * Merges the read cursors and receipts that the other member's set has sent. If this set has newer
 * values, it queues its own state in reply.
 */
function mergePositions(
  state: KernelState,
  { rows, space }: AppliedEntry,
  { slot, session, localMembers }: Copy,
  message: Buffer,
  sourceSet: string
): 'done' | 'wait' {
  if (localMembers === 0) return 'done'
  if (state.members.sealed(rows, session, localMembers, space)) return 'wait'
  const row = state.sessions.get(rows, slot, session)
  if (row.latest === 0) return 'done'
  const theirs = stateIn(message)
  const owned = state.members.owned(rows, session, space)
  const isReceipt = row.state.members.every(({ readTo }, i) => theirs.members[i]!.readTo <= readTo)
  if (takeMembers(row, theirs, 0, owned)) state.changed(row, localMembers, isReceipt)
  if (knowsMore(row, theirs)) state.queue(rows, row, 0, stateMessage(row), [sourceSet])
  return 'done'
}
