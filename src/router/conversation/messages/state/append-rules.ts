/*
 * The messenger's rules for a new message. `executeAppend` calls them in the session's home set,
 * between its own checks. The leader has put what depends on the configuration into the command's
 * flags, so the result depends only on the entry and the rows.
 */

import type { ErrorCode } from '@ringset/base'
import { fileLimits, isGroup } from '@ringset/protocol'
import { encodeMessage, messageTypes } from '@ringset/protocol/content'
import { isAmendment, messageKinds } from '@ringset/protocol/packets'
import type { Rows } from '@ringset/raft'
import { rosterParts } from '#conversation/groups/state/group-events.ts'
import { isTooSoon, postRefusal } from '#conversation/groups/state/group-rules.ts'
import {
  MessageAttachments,
  releaseFiles
} from '#conversation/records/state/message-attachments.ts'
import { logEdit, logRecall } from '#conversation/revocations/state/session-revocations.ts'
import type { RouterState } from '#conversation/router-state.ts'
import { contentRefusal } from '#conversation/threads/state/thread-rules.ts'
import { appendOwnMessage, withHomeFields } from '#kernel/state/commands/append.ts'
import type { Append, ArchivedTarget } from '#kernel/state/commands/append-layout.ts'
import {
  backEndFlag,
  blocksPeerFlag,
  decoded,
  headerBytesOf,
  lifetimeFlag,
  overQuotaFlag,
  toDeactivatedFlag,
  uidOf
} from '#kernel/state/commands/append-layout.ts'
import type { AppliedEntry } from '#kernel/state/commands/command.ts'
import type { AppendRules } from '#kernel/state/rules.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { messageIn, timelineRow } from '#kernel/state/sessions/timelines.ts'
import type { Verdict } from './amendment-rules.ts'
import { reviewAmendment } from './amendment-rules.ts'
import { voided } from './amendments.ts'

/**
 * The minimum size of a header with a *permit*, a single-use record that allows one message
 * (`Permits`). One with an attachment is longer, so shorter headers need not be decoded.
 */
const permitHeaderBytes = 20

/** Returns the rules, which use these tables. */
export function appendRules(state: RouterState): AppendRules<Verdict> {
  return {
    senderRefusal: (entry, row, sent) =>
      isGroup(sent.session) ? groupRefusal(state, entry, row, sent) : undefined,
    review: (entry, row, sent, archived) => review(state, entry, row, sent, archived),

    claim(entry, row, sent) {
      if (headerBytesOf(sent) < permitHeaderBytes) return undefined
      const { from, header } = decoded(sent)
      const permit = header?.permit
      if (permit !== undefined && !state.permits.isOpen(entry.rows, row, permit, from)) {
        return 'DUPLICATE_EXPIRED'
      }
      const ids = headerBytesOf(sent) < fileLimits.idBytes ? undefined : header?.files
      const files = ids && new MessageAttachments(state, entry, row)
      if (files?.areAttachable(ids!, from) === false) return 'FILE_NOT_ATTACHABLE'
      return msgid => {
        files?.attach(ids!, msgid)
        if (permit !== undefined) state.permits.use(entry, row, permit, msgid)
      }
    },

    restate(entry, row, targetSets) {
      if (!isGroup(row.session)) return
      for (const body of rosterParts({ groups: state.groups, rows: entry.rows, group: row })) {
        appendRosterPart(state, entry, row, body, targetSets)
      }
    },
    isRestating: (rows, row) => state.groups.restatements.next(rows, row) !== undefined,

    finalRow: ({ rows }, row, sent, verdict, stored) =>
      withLifetime(verdict ? withVerdict(stored, verdict) : stored, state, rows, row, sent),

    accepted(entry, row, sent, verdict) {
      if (verdict?.recalled) logRecall(state, entry, row, verdict.recalled)
      if (verdict?.edited) logEdit(state, entry, row, verdict.edited)
      if (sent.kind !== messageKinds.content) return
      state.hooks.contentAccepted?.(entry, row.session, () => uidOf(sent))
    },

    announced(entry, row, stored, isContent) {
      state.hooks.messageAdded?.(entry, row)
      if (!isContent) releaseFiles(state, entry, row, stored.subarray(1))
    }
  }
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

function isMarkedRecall(sent: Append): boolean {
  const { header } = decoded(sent)
  return header?.kind === messageKinds.recall && header.notice === true
}

/**
 * Checks a message against blocks and quotas, and an amendment or a reply against its target.
 * @returns an error code to refuse it, a `Verdict` to store it with changes, or undefined to store
 * it as it was sent.
 */
function review(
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
    return reviewAmendment(state, rows, row, message, { isBackEnd, editWindowMs }, archived)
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

function withVerdict(sent: Buffer, { hasEffect, ...marks }: Verdict): Buffer {
  const message = withHomeFields(messageIn(sent), marks)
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
  return timelineRow(encodeMessage(withHomeFields(message, { ...message.header, lifetimeMs })))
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
