/*
 * The command that gives a new message its place in a session. It runs on every replica of the
 * session's *home* set, in log order. Senders retry, retries overtake each other, and the slot may
 * have moved since the leader admitted the request, so the authoritative checks are made here.
 * `executeAppend` checks ownership, duplicates (`Dedup`) and the sender's order (streams.ts), and
 * asks the conversation for its rules (`AppendRules`). It then stores the message under the next
 * msgid (apply-message.ts), and queues it for the other members' sets.
 *
 * Invariants:
 * - The new msgid is `latest + 1`. Msgids jump only at a *break*, a marker message that begins a
 *   new *era* after a possible loss of data.
 * - A retry within the deduplication window gets the original msgid, and stores no second message.
 * - The message, its deduplication record and its outbox items are written by one log entry.
 * - The result depends only on the entry and the rows. The leader has put the time, the target sets
 *   and the sender's permissions into the entry.
 */

import { assert } from '@ringset/base'
import {
  type ByteWriter,
  list,
  optional,
  platformBytes,
  struct,
  uint
} from '@ringset/base/encoding'
import {
  breakMessage,
  defaultWindow,
  eraMessages,
  firstKeyId,
  ordinalOf,
  routingKeyOf
} from '@ringset/protocol'
import { decodeMessage, encodeMessage, isRecalled } from '@ringset/protocol/content'
import {
  asFirstAttempt,
  type Message,
  type MessageHeader,
  messageKinds,
  name,
  type PayloadOf,
  plainHeader,
  type ThreadLink
} from '@ringset/protocol/packets'
import type { Rows } from '@ringset/raft'
import { featureLevels } from '@ringset/routing-table'
import type { KernelState } from '../kernel-state.ts'
import type { EarlierAttempt } from '../sessions/dedup.ts'
import { keyHolder } from '../sessions/kept-keys.ts'
import type { SessionRow } from '../sessions/sessions.ts'
import { advanceStream, orderRefusal } from '../sessions/streams.ts'
import {
  buildTimelineRow,
  getMessage,
  messageIn,
  type SentFields,
  timelineRow
} from '../sessions/timelines.ts'
import type { ArchivedTarget } from './append-layout.ts'
import {
  type Append,
  appendCodec,
  appendCodecAfter,
  archivedTarget,
  decoded,
  headerBytesOf,
  readAppend,
  sendersOf,
  uidOf,
  unrestricted
} from './append-layout.ts'
import { applyMessage } from './apply-message.ts'
import type { Planning } from './command.ts'
import {
  type AppliedEntry,
  type CommandError,
  commandError,
  type Handler,
  writeChecked
} from './command.ts'
import { planMessage } from './message-rows.ts'

export interface AppendResult {
  readonly msgid: number
  readonly duplicate: boolean
  readonly atMs: number
  /** For a duplicate: whether the stored message has the same device id, if that is known. */
  readonly sameDevice?: boolean
}

/** Routing data that the leader adds to an append. */
export interface AppendRouting {
  readonly localMembers: number
  readonly targetSets: readonly string[]
}

/**
 * The command for a new message in a session whose home is here. It makes up most of the log, so
 * its message is copied as bytes, and is not decoded.
 */
export const append: Handler<KernelState> = {
  number: 1,
  skipHousekeeping: () => false,
  execute: (state, reader, entry) => executeAppend(state, readAppend(reader, entry.data), entry),
  plan: (planning, reader, data) => planAppend(planning, readAppend(reader, data))
}

function planAppend(planning: Planning<KernelState>, sent: Append): void {
  const { slot, session, localMembers } = sent
  const isPlain = headerBytesOf(sent) === 0
  if (isPlain && planning.state.sessions.isWarm(session)) return
  const header = isPlain ? undefined : decoded(sent).header
  const from = (): string => uidOf(sent)
  const senders = (): string[] => sendersOf(sent)
  const isKeyed = sent.clientMsgId >= firstKeyId
  planMessage(planning, { slot, session, localMembers, from, senders, isKeyed, header })
}

/** The extra fields of `appendKeyed`. `keysMax` limits the sender's keys in the session. */
const keyedFields = struct({ keysMax: uint(), archived: optional(archivedTarget) })

/**
 * The command for a message whose idempotency key goes into `KeptKeys`. Its layout is
 * `keyedFields`, followed by the fields of `append`.
 */
export const appendKeyed: Handler<KernelState> = {
  number: 153,
  skipHousekeeping: () => false,
  level: featureLevels.keptKeys,
  execute(state, reader, entry) {
    const { archived, keysMax } = keyedFields.read(reader)
    return executeAppend(state, readAppend(reader, entry.data), entry, archived, keysMax)
  },
  plan(planning, reader, data) {
    const { state, rows, attempt } = planning
    const { keysMax } = keyedFields.read(reader)
    const sent = readAppend(reader, data)
    attempt(() =>
      state.keptKeys.find(rows, sent, keyHolder(uidOf(sent), keysMax), sent.clientMsgId)
    )
    planAppend(planning, sent)
  }
}

/**
 * The command for an amendment of an archived message. Its layout is an `archivedTarget`, followed
 * by the fields of `append`.
 */
export const amendArchived: Handler<KernelState> = {
  number: 170,
  skipHousekeeping: () => false,
  execute(state, reader, entry) {
    const archived = archivedTarget.read(reader)
    return executeAppend(state, readAppend(reader, entry.data), entry, archived)
  }
}

/** The most target sets that the fields of `append` can list. */
const narrowSetsMax = 0xff
const wideFields = struct({
  targetSets: list(name),
  keysMax: optional(uint()),
  archived: optional(archivedTarget)
})

/**
 * The command for any message that goes to more than `narrowSetsMax` sets. Its layout is
 * `wideFields`, followed by the fields of `append` without target sets.
 */
export const appendWide: Handler<KernelState> = {
  number: 156,
  skipHousekeeping: () => false,
  level: featureLevels.wideAppends,
  execute(state, reader, entry) {
    const { targetSets, archived, keysMax } = wideFields.read(reader)
    const sent = { ...readAppend(reader, entry.data), targetSets }
    return executeAppend(state, sent, entry, archived, keysMax)
  },
  plan(planning, reader, data) {
    wideFields.read(reader)
    planAppend(planning, readAppend(reader, data))
  }
}

export function writeAppend(
  writer: ByteWriter,
  slot: number,
  slotEpoch: number,
  { localMembers, targetSets }: AppendRouting,
  payload: PayloadOf<'APPEND'>,
  permissions = unrestricted
): void {
  const { archived, keysMax } = permissions
  const fields = { slot, slotEpoch, localMembers, targetSets, payload, permissions }
  if (targetSets.length > narrowSetsMax) {
    const extra = { targetSets: [...targetSets], keysMax, archived }
    writeChecked(writer, appendWide.number, appendCodecAfter(wideFields, extra), {
      ...fields,
      targetSets: []
    })
  } else if (keysMax !== undefined) {
    writeChecked(
      writer,
      appendKeyed.number,
      appendCodecAfter(keyedFields, { keysMax, archived }),
      fields
    )
  } else if (archived !== undefined) {
    writeChecked(writer, amendArchived.number, appendCodecAfter(archivedTarget, archived), fields)
  } else writeChecked(writer, append.number, appendCodec, fields)
}

/**
 * Checks a message, and stores it. The order of the checks decides which error a sender gets, and
 * must be the same on replicas of all versions.
 * @param archived the target of an amendment, if it is only in the archive.
 * @param keysMax the most keys that the sender may have in `KeptKeys`; 0 if this one is not kept.
 */
function executeAppend(
  state: KernelState,
  sent: Append,
  entry: AppliedEntry,
  archived?: ArchivedTarget,
  keysMax = 0
): AppendResult | CommandError {
  const { dedup, keptKeys } = state
  const rules = state.rules.append
  const { rows, wallMs, space } = entry
  const { slot, localMembers, targetSets, session, clientMsgId, order, kind } = sent

  // Ownership. The key is needed only to see whether a split has given the session another slot.
  const routingKey = space.splits === undefined ? undefined : routingKeyOf(session)
  const notOwner = state.ownership.refusal(rows, slot, sent.slotEpoch, routingKey)
  if (notOwner !== undefined) return commandError(notOwner)
  const row = state.sessions.get(rows, slot, session)

  // Duplicates, and the sender's order.
  const { 0: sender, 1: streamOwner } = sendersOf(sent)
  const seen = dedup.get(rows, row, sender)
  const holder = keysMax > 0 ? keyHolder(uidOf(sent), keysMax) : ''
  const earlier: EarlierAttempt =
    dedup.find(seen, clientMsgId) ??
    (keysMax > 0 ? keptKeys.find(rows, row, holder, clientMsgId) : undefined)
  if (earlier === 'expired') return commandError('DUPLICATE_EXPIRED')
  const streams = streamOwner === sender || !order ? seen : dedup.get(rows, row, streamOwner)
  const outOfTurn = order === undefined ? undefined : orderRefusal(streams, order, wallMs)
  if (earlier !== undefined) {
    // Another stream may have stored it. Advance this one too, so that its next message is
    // accepted.
    if (order !== undefined && outOfTurn === undefined) {
      advanceStream(streams, order, wallMs)
      dedup.save(streams)
    }
    return duplicateResult(rows, slot, session, earlier, sent)
  }

  // Refusals, which change no row.
  const refusal = rules.senderRefusal(entry, row, sent) ?? outOfTurn
  if (refusal !== undefined) return commandError(refusal)
  const verdict = rules.review(entry, row, sent, archived)
  if (typeof verdict === 'string') return commandError(verdict)
  const hasAllKeys = keysMax > 0 && keptKeys.count(rows, row, holder) >= keysMax
  if (hasAllKeys && kind !== messageKinds.recall) return commandError('TOO_MANY_KEYS')
  const takeClaims = rules.claim(entry, row, sent)
  if (typeof takeClaims === 'string') return commandError(takeClaims)
  if (state.members.leaving(rows, row, localMembers, space)) return commandError('SLOT_SEALED')

  // The next msgid.
  if (!beginEra(state, entry, row, targetSets)) return commandError('SLOT_SEALED')
  const msgid = row.latest + 1
  const isContent = kind === messageKinds.content
  const asSent = buildTimelineRow(msgid, wallMs, row.state.ordinal + Number(isContent), sent)
  const stored = rules.finalRow(entry, row, sent, verdict, asSent)
  applyMessage(state, entry, row, localMembers, msgid, stored)
  state.listener.accepted?.()
  takeClaims?.(msgid)
  rules.accepted(entry, row, sent, verdict)
  if (isContent) state.history.count(rows, targetSets.length > 0)

  // What a retry and the sender's next message will be checked against.
  dedup.add(seen, clientMsgId, msgid, order?.window ?? defaultWindow)
  if (keysMax > 0 && !hasAllKeys) {
    keptKeys.add(rows, row, holder, { id: clientMsgId, msgid, atMs: wallMs })
  }
  if (order !== undefined) advanceStream(streams, order, wallMs)
  dedup.save(seen)
  if (streams !== seen) dedup.save(streams)

  // The outbox.
  announce(state, entry, row, stored, targetSets, isContent)
  return { msgid, duplicate: false, atMs: wallMs }
}

/**
 * Queues the newest message of a session for the other sets. Only the session's home calls this.
 * @param stored the message's timeline row.
 */
export function announce(
  state: KernelState,
  entry: AppliedEntry,
  row: SessionRow,
  stored: Buffer,
  targetSets: readonly string[],
  isContent = false
): void {
  state.history.noteMsgid(entry.rows)
  if (targetSets.length > 0)
    state.queue(
      entry.rows,
      row,
      row.latest,
      platformBytes.slice(stored, 1, stored.length),
      targetSets
    )
  state.rules.append.announced(entry, row, stored, isContent)
}

/** Adds the header fields that the home set assigns. */
export function withHomeFields(
  message: Message,
  { withheld, late, thread, indexed, lifetimeMs }: Partial<MessageHeader>
): Message {
  return {
    ...message,
    header: { ...(message.header ?? plainHeader), withheld, late, thread, indexed, lifetimeMs }
  }
}

/** Returns the first attempt's result for a duplicate message, unless the content differs. */
function duplicateResult(
  rows: Rows,
  slot: number,
  session: string,
  msgid: number,
  sent: SentFields
): AppendResult | CommandError {
  const kept = getMessage(rows, slot, session, msgid)
  if (kept === undefined) return { msgid, duplicate: true, atMs: 0 }
  const first = decodeMessage(kept)
  const ordinal = ordinalOf(first)
  // The original content is unknown if the stored message was lost to corruption.
  if (ordinal === undefined) return { msgid, duplicate: true, atMs: 0 }
  const again = messageIn(buildTimelineRow(msgid, first.atMs, ordinal, sent))
  // Ignore the fields in which a legitimate retry may differ. The leader sets `notice` on a recall
  // based on what it knows about the target at that time.
  const isRecall = again.header?.kind === messageKinds.recall
  const notice = (isRecall ? first : again).header?.notice
  const header = asFirstAttempt(
    { ...(again.header ?? plainHeader), notice },
    first.header ?? plainHeader
  )
  // Ignore the device id, because another of the user's devices may retry with the same idempotency
  // key.
  const repeated = { ...again, header, deviceId: first.deviceId }
  const isErased = isRecalled(first) || first.header?.kind === messageKinds.hidden
  const isComparable = !isErased && first.header?.rewritten !== true
  if (isComparable && !encodeMessage(repeated).equals(kept))
    return commandError('MESSAGE_ID_REUSED')
  const result = { msgid, duplicate: true, atMs: first.atMs }
  return isErased ? result : { ...result, sameDevice: first.deviceId === again.deviceId }
}

/**
 * Appends a break if the session is still in an earlier era than its slot. It must be called before
 * a msgid is assigned: in a recovered or restored slot, the session may have lost messages, even if
 * it now appears empty, and their msgids must not be assigned again.
 * @returns false if the message must wait, because a large group's member list is still being
 * appended after the break.
 */
export function beginEra(
  state: KernelState,
  entry: AppliedEntry,
  row: SessionRow,
  targetSets: readonly string[]
): boolean {
  const era = state.eras.get(entry.rows, row.slot)
  if (row.latest >= era * eraMessages) return true
  if (row.latest === 0) row.first = era * eraMessages
  appendBreak(state, entry, row, era, targetSets)
  return !state.rules.append.isRestating(entry.rows, row)
}

/** Continues a session in a new era, with a break message for all its members. */
export function appendBreak(
  state: KernelState,
  entry: AppliedEntry,
  row: SessionRow,
  era: number,
  targetSets: readonly string[]
): void {
  const made = breakMessage(era, row.latest, entry.wallMs)
  const stored = timelineRow(encodeMessage(made))
  applyMessage(state, entry, row, row.localMembers, made.msgid, stored)
  assert(row.latest >= era * eraMessages, 'the msgids of an earlier era are never reassigned')
  announce(state, entry, row, stored, targetSets)
  state.rules.append.restate(entry, row, targetSets)
}

interface OwnMessage extends Pick<Message, 'from' | 'clientMsgId' | 'type' | 'body'> {
  readonly kind: number
  readonly target?: number
  readonly withheld?: boolean | undefined
  readonly late?: readonly number[] | undefined
  readonly thread?: ThreadLink | undefined
}

/** Appends a message generated by the router. It is not content. */
export function appendOwnMessage(
  state: KernelState,
  entry: AppliedEntry,
  row: SessionRow,
  { kind, target = 0, withheld, late, thread, ...fields }: OwnMessage,
  targetSets: readonly string[]
): void {
  const msgid = row.latest + 1
  const header = {
    ...plainHeader,
    kind,
    target,
    withheld,
    late,
    thread,
    ordinalOffset: msgid - row.state.ordinal
  }
  const made = { ...fields, msgid, deviceId: '', atMs: entry.wallMs, header }
  const stored = timelineRow(encodeMessage(made))
  applyMessage(state, entry, row, row.localMembers, msgid, stored)
  announce(state, entry, row, stored, targetSets)
}
