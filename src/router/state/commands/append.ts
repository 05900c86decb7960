/*
 * The command that gives a new message its place in a session. It runs on every replica of the
 * session's *home* set, in log order. Senders retry, retries overtake each other, and the slot may
 * have moved since the leader admitted the request, so the authoritative checks are made here.
 * `executeAppend` checks ownership, duplicates (`Dedup`), the sender's order (streams.ts) and
 * permissions. It then stores the message (apply-message.ts), and queues it for the other members'
 * sets and for the journal.
 *
 * Invariants:
 * - The new msgid is `latest + 1`. Msgids jump only at a *break*, a marker message that begins a
 *   new *era* after a possible loss of data.
 * - A retry within the deduplication window gets the original msgid, and stores no second message.
 * - The message, its deduplication record and its outbox items are written by one log entry.
 * - The result depends only on the entry and the rows. The leader has put the time, the target sets
 *   and the sender's permissions into the entry.
 */

import type { ByteWriter } from '@ringset/base/bytes.ts'
import type { ErrorCode } from '@ringset/base/error-codes/error-codes.ts'
import { assert } from '@ringset/base/errors.ts'
import { list, optional, struct, uint } from '@ringset/base/fields.ts'
import { platformBytes } from '@ringset/base/platform-bytes.ts'
import { messageTypes } from '@ringset/protocol/content/message-check.ts'
import {
  decodeMessage,
  encodeMessage,
  isRecalled
} from '@ringset/protocol/content/stored-message.ts'
import { breakMessage, eraMessages, ordinalOf } from '@ringset/protocol/eras.ts'
import { fileLimits } from '@ringset/protocol/files.ts'
import { firstKeyId } from '@ringset/protocol/message-key.ts'
import { defaultWindow } from '@ringset/protocol/message-order.ts'
import type { ThreadLink } from '@ringset/protocol/packets/conversation-layouts.ts'
import type { PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import { type Message, name } from '@ringset/protocol/packets/layouts.ts'
import {
  isAmendment,
  type MessageHeader,
  messageKinds,
  plainHeader
} from '@ringset/protocol/packets/message-header.ts'
import { isGroup, routingKeyOf } from '@ringset/protocol/session.ts'
import type { Rows } from '@ringset/raft'
import { featureLevels } from '@ringset/routing-table/feature-level.ts'
import {
  type ArchivedTarget,
  archivedTarget,
  judgeAmendment,
  type Verdict
} from '../../messaging/conversations/state/amendment-rules.ts'
import { voided } from '../../messaging/conversations/state/amendments.ts'
import { rosterParts } from '../../messaging/groups/state/group-events.ts'
import { isTooSoon, postRefusal } from '../../messaging/groups/state/group-rules.ts'
import {
  MessageAttachments,
  releaseFiles
} from '../../messaging/records/state/message-attachments.ts'
import { logEdit, logRecall } from '../../messaging/revocations/state/session-revocations.ts'
import { contentRefusal } from '../../messaging/threads/state/thread-rules.ts'
import type { RouterState } from '../router-state.ts'
import type { EarlierAttempt } from '../sessions/dedup.ts'
import type { SessionRow } from '../sessions/sessions.ts'
import { advanceStream, orderRefusal } from '../sessions/streams.ts'
import {
  getMessage,
  layTimelineRow,
  messageIn,
  type SentFields,
  timelineRow
} from '../sessions/timelines.ts'
import {
  type Append,
  appendCodec,
  appendCodecAfter,
  backEndFlag,
  blocksPeerFlag,
  decoded,
  headerBytesOf,
  lifetimeFlag,
  overQuotaFlag,
  readAppend,
  sendersOf,
  toDeactivatedFlag,
  uidOf,
  unrestricted
} from './append-layout.ts'
import { applyMessage } from './apply-message.ts'
import {
  type AppliedEntry,
  type CommandError,
  commandError,
  type Handler,
  writeChecked
} from './command.ts'
import { type Planning, planMessage } from './message-rows.ts'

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
export const append: Handler = {
  number: 1,
  execute: (state, reader, entry) => executeAppend(state, readAppend(reader, entry.data), entry),
  plan: (planning, reader, data) => planAppend(planning, readAppend(reader, data))
}

function planAppend(planning: Planning, sent: Append): void {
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
export const appendKeyed: Handler = {
  number: 153,
  level: featureLevels.keptKeys,
  execute(state, reader, entry) {
    const { archived, keysMax } = keyedFields.read(reader)
    return executeAppend(state, readAppend(reader, entry.data), entry, archived, keysMax)
  },
  plan(planning, reader, data) {
    const { state, rows, attempt } = planning
    keyedFields.read(reader)
    const sent = readAppend(reader, data)
    attempt(() => state.keptKeys.find(rows, sent, uidOf(sent), sent.clientMsgId))
    planAppend(planning, sent)
  }
}

/**
 * The command for an amendment of an archived message. Its layout is an `archivedTarget`, followed
 * by the fields of `append`.
 */
export const amendArchived: Handler = {
  number: 170,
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
export const appendWide: Handler = {
  number: 156,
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
 * @param keysMax the most keys that the sender may have in `KeptKeys`, if this one goes there.
 */
function executeAppend(
  state: RouterState,
  sent: Append,
  entry: AppliedEntry,
  archived?: ArchivedTarget,
  keysMax?: number
): AppendResult | CommandError {
  const { rows, wallMs } = entry
  const { slot, localMembers, targetSets, session, clientMsgId, order, kind } = sent
  // The key is needed only to see whether a split has given the session another slot.
  const routingKey = entry.space.splits === undefined ? undefined : routingKeyOf(session)
  const notOwner = state.ownership.refusal(rows, slot, sent.slotEpoch, routingKey)
  if (notOwner !== undefined) return commandError(notOwner)

  const row = state.sessions.get(rows, slot, session)
  const { 0: sender, 1: streamOwner } = sendersOf(sent)
  const seen = state.dedup.get(rows, row, sender)
  const keepsKey = keysMax !== undefined && keysMax > 0
  const earlier: EarlierAttempt =
    state.dedup.find(seen, clientMsgId) ??
    (keepsKey ? state.keptKeys.find(rows, row, uidOf(sent), clientMsgId) : undefined)
  if (earlier === 'expired') return commandError('DUPLICATE_EXPIRED')
  const streams = streamOwner === sender || !order ? seen : state.dedup.get(rows, row, streamOwner)
  const outOfTurn = order === undefined ? undefined : orderRefusal(streams, order, wallMs)
  if (earlier !== undefined) {
    // The message is a duplicate, possibly stored by another stream. Advance this stream too, so
    // that its next message is accepted.
    if (order !== undefined && outOfTurn === undefined) {
      advanceStream(streams, order, wallMs)
      state.dedup.save(streams)
    }
    return duplicateResult(rows, slot, session, earlier, sent)
  }

  const refused = isGroup(session) ? groupRefusal(state, entry, row, sent) : undefined
  if (refused !== undefined) return commandError(refused)
  if (outOfTurn !== undefined) return commandError(outOfTurn)
  const verdict = judge(state, entry, row, sent, archived)
  if (typeof verdict === 'string') return commandError(verdict)
  const hasAllKeys = keepsKey && state.keptKeys.count(rows, row, uidOf(sent)) >= keysMax
  if (hasAllKeys && kind !== messageKinds.recall) return commandError('TOO_MANY_KEYS')
  const permit = permitOf(sent)
  if (permit !== undefined && !state.permits.isOpen(rows, row, permit, uidOf(sent))) {
    return commandError('DUPLICATE_EXPIRED')
  }
  const attach = attachment(state, entry, row, sent)
  if (typeof attach === 'string') return commandError(attach)
  if (state.members.leaving(rows, row, localMembers, entry.space)) {
    return commandError('SLOT_SEALED')
  }
  if (!beginEra(state, entry, row, targetSets)) return commandError('SLOT_SEALED')

  const msgid = row.latest + 1
  const ordinal = row.state.ordinal + Number(kind === messageKinds.content)
  const laid = layTimelineRow(msgid, wallMs, ordinal, sent)
  const stored = withLifetime(verdict ? judgedRow(laid, verdict) : laid, state, rows, row, sent)
  applyMessage(state, entry, row, localMembers, msgid, stored)
  state.listener.accepted?.()
  attach?.(msgid)
  if (verdict?.recalled) logRecall(state, entry, row, verdict.recalled)
  if (verdict?.edited) logEdit(state, entry, row, verdict.edited)
  if (permit !== undefined) state.permits.use(entry, row, permit, msgid)
  if (kind === messageKinds.content) {
    state.history.count(rows, targetSets.length > 0)
    state.dailyCounts.addMessage(entry, session, () => uidOf(sent))
  }
  state.dedup.add(seen, clientMsgId, msgid, order?.window ?? defaultWindow)
  if (keepsKey && !hasAllKeys)
    state.keptKeys.add(rows, row, uidOf(sent), { id: clientMsgId, msgid, atMs: wallMs })
  if (order !== undefined) advanceStream(streams, order, wallMs)
  state.dedup.save(seen)
  if (streams !== seen) state.dedup.save(streams)
  announce(state, entry, row, stored, targetSets, kind === messageKinds.content)
  return { msgid, duplicate: false, atMs: wallMs }
}

/** Why the rules of a group forbid this message; undefined if they allow it. */
function groupRefusal(
  { groups }: RouterState,
  { rows, wallMs }: AppliedEntry,
  group: SessionRow,
  sent: Append
): ErrorCode | undefined {
  const uid = uidOf(sent)
  const at = { groups, rows, group }
  const refused = postRefusal(at, uid, sent.kind, wallMs)
  const isAllowed = refused === 'GROUP_DISSOLVED' && isMarkedRecall(sent)
  if (refused !== undefined && !isAllowed) return refused
  const isOfUser = (sent.flags & backEndFlag) === 0
  return isOfUser && isTooSoon(at, uid, sent.kind, wallMs) ? 'SLOW_MODE' : undefined
}

/**
 * The minimum size of a header with a *permit*, a single-use record that allows one message
 * (`Permits`). Shorter headers need not be decoded to look for one.
 */
const permitHeaderBytes = 20

function permitOf(sent: Append): number | undefined {
  return headerBytesOf(sent) < permitHeaderBytes ? undefined : decoded(sent).header?.permit
}

function isMarkedRecall(sent: Append): boolean {
  const { header } = decoded(sent)
  return header?.kind === messageKinds.recall && header.notice === true
}

/**
 * Returns a function that binds the attachments of a message to its msgid. Returns an error code if
 * the attachments are not allowed, and undefined if there are none.
 */
function attachment(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  sent: Append
): ((msgid: number) => void) | ErrorCode | undefined {
  if (headerBytesOf(sent) < fileLimits.idBytes) return undefined
  const { from, header } = decoded(sent)
  const ids = header?.files
  if (ids === undefined) return undefined
  const files = new MessageAttachments(state, entry, row)
  if (!files.areAttachable(ids, from)) return 'FILE_NOT_ATTACHABLE'
  return msgid => files.attach(ids, msgid)
}

/**
 * Queues the newest message of a session for the other sets, adds it to the journal, and releases
 * any files that it removes. Only the session's home calls this.
 * @param stored the message's timeline row.
 */
export function announce(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  stored: Buffer,
  targetSets: readonly string[],
  isContent = false
): void {
  const { slot, session, latest: msgid } = row
  state.history.noteMsgid(entry.rows)
  if (targetSets.length > 0)
    state.queue(entry.rows, row, msgid, platformBytes.slice(stored, 1, stored.length), targetSets)
  state.journal.add(entry, slot, { type: 'message', session, msgid })
  if (!isContent) releaseFiles(state, entry, row, stored.subarray(1))
}

/**
 * Checks whether the sender may send this message.
 * @returns an error code to refuse it, a `Verdict` to store it with changes, or undefined to store
 * it as it was sent.
 */
function judge(
  state: RouterState,
  { rows, wallMs }: AppliedEntry,
  row: SessionRow,
  sent: Append,
  archived: ArchivedTarget | undefined
): Verdict | ErrorCode | undefined {
  const { kind, flags, editWindowMs } = sent
  if ((flags & blocksPeerFlag) !== 0 && kind !== messageKinds.recall) return 'USER_BLOCKED'
  if ((flags & toDeactivatedFlag) !== 0) return 'USER_DEACTIVATED'
  if ((flags & overQuotaFlag) !== 0) return 'STORAGE_QUOTA_EXCEEDED'
  if (!isAmendment(kind) && headerBytesOf(sent) === 0) return undefined
  const message = decoded(sent, wallMs)
  const isBackEnd = (flags & backEndFlag) !== 0
  if (isAmendment(kind)) {
    return judgeAmendment(state, rows, row, message, { isBackEnd, editWindowMs }, archived)
  }
  const at = { groups: state.groups, rows, group: row }
  if (!isGroup(row.session)) {
    if (message.header?.thread === undefined) return undefined
    return contentRefusal(at, message, isBackEnd, archived?.target)
  }
  const { onBehalfOf } = message.header!
  const refusal =
    (onBehalfOf === undefined ? undefined : postRefusal(at, onBehalfOf, kind, wallMs)) ??
    contentRefusal(at, message, isBackEnd, archived?.target)
  if (refusal !== undefined || archived === undefined) return refusal
  const thread = { ...message.header!.thread!, author: archived.target.from }
  return { hasEffect: true, withheld: false, thread }
}

function judgedRow(sent: Buffer, { hasEffect, ...marks }: Verdict): Buffer {
  const message = marked(messageIn(sent), marks)
  return timelineRow(encodeMessage(hasEffect ? message : voided(message)))
}

/** Adds the lifetime to the timeline row of a content message, if its conversation has a timer. */
function withLifetime(
  stored: Buffer,
  { retention }: RouterState,
  rows: Rows,
  row: SessionRow,
  { kind, flags }: Append
): Buffer {
  if ((flags & lifetimeFlag) === 0 || kind !== messageKinds.content) return stored
  if (!retention.ofSlot(rows, row.slot).hasOwnPolicies) return stored
  const lifetimeMs = retention.ownPolicy(rows, row).maxAgeMs
  if (lifetimeMs === 0) return stored
  const message = messageIn(stored)
  return timelineRow(encodeMessage(marked(message, { ...message.header, lifetimeMs })))
}

/** Adds the header fields that the home set assigns. */
function marked(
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
  const again = messageIn(layTimelineRow(msgid, first.atMs, ordinal, sent))
  // Ignore the fields in which a legitimate retry may differ. The leader sets `notice` on a recall
  // based on what it knows about the target at that time.
  const isRecall = again.header?.kind === messageKinds.recall
  const notice = (isRecall ? first : again).header?.notice
  // Ignore `deferred` too. A client sets it once a message has been delayed, which may happen after
  // the first attempt.
  const header = { ...(again.header ?? plainHeader), notice, deferred: first.header?.deferred }
  // Ignore the device id, because another of the user's devices may retry with the same idempotency
  // key.
  const repeated = marked({ ...again, header, deviceId: first.deviceId }, first.header ?? {})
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
 * appended after the break: see `isBeingRestated`.
 */
export function beginEra(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  targetSets: readonly string[]
): boolean {
  const era = state.eras.get(entry.rows, row.slot)
  if (row.latest >= era * eraMessages) return true
  if (row.latest === 0) row.first = era * eraMessages
  appendBreak(state, entry, row, era, targetSets)
  return state.groups.restatements.next(entry.rows, row) === undefined
}

/** Continues a session in a new era, with a break message for all its members. */
export function appendBreak(
  state: RouterState,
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
  if (!isGroup(row.session)) return
  for (const body of rosterParts({ groups: state.groups, rows: entry.rows, group: row })) {
    appendRosterPart(state, entry, row, body, targetSets)
  }
}

export function appendRosterPart(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  body: Buffer,
  targetSets: readonly string[]
): void {
  const fields = { from: '', clientMsgId: 0, type: messageTypes.bytes, kind: messageKinds.roster }
  appendOwnMessage(state, entry, row, { ...fields, body }, targetSets)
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
  state: RouterState,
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
