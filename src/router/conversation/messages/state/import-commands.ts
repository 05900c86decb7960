import type { ErrorCode } from '@ringset/base'
import { struct } from '@ringset/base/encoding'
import { isGroup, memberIndexOf, parseSession } from '@ringset/protocol'
import { encodeMessage, messageTypes } from '@ringset/protocol/content'
import {
  blankChange,
  encodeGroupEvent,
  importedBatch,
  isContent,
  type Message,
  messageKinds,
  plainHeader
} from '@ringset/protocol/packets'
import { decide } from '#conversation/groups/state/group-rules.ts'
import { MessageAttachments } from '#conversation/records/state/message-attachments.ts'
import type { RouterState } from '#conversation/router-state.ts'
import { ownerCommand } from '#conversation/router-state.ts'
import { contentRefusal } from '#conversation/threads/state/thread-rules.ts'
import { announce, beginEra } from '#kernel/state/commands/append.ts'
import { applyMessage } from '#kernel/state/commands/apply-message.ts'
import {
  type AppliedEntry,
  commandError,
  namesIn,
  owned,
  routing
} from '#kernel/state/commands/command.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { timelineRow } from '#kernel/state/sessions/timelines.ts'
import { reviewAmendment } from './amendment-rules.ts'
import { voided } from './amendments.ts'
import { rulesOf } from './session-rules.ts'

export const importCommands = {
  /**
   * Executes IMPORT. Each message takes exactly one msgid, so that later messages can refer to it.
   */
  appendImported: ownerCommand({
    number: 200,
    isHousekeeping: false,
    names: namesIn.session,
    layout: struct({ ...owned, ...routing, ...importedBatch }),
    apply(state, command, entry) {
      const { slot, session, localMembers, targetSets, messages } = command
      const { rows, space, wallMs } = entry
      const row = state.sessions.get(rows, slot, session)
      const refusal = rulesOf(session).memberRefusal({ groups: state.groups, rows, group: row }, '')
      if (refusal !== undefined) return commandError(refusal)
      if (state.members.leaving(rows, row, localMembers, space)) return commandError('SLOT_SEALED')
      beginEra(state, entry, row, targetSets)
      const refused: { msgid: number; code: ErrorCode }[] = []
      const unchanged = { isApplied: false, latest: row.latest, refused }
      if (row.latest !== command.latest) return unchanged
      const files = new MessageAttachments(state, entry, row)
      if (!messages.every(({ from, header }) => files.areAttachable(header?.files ?? [], from))) {
        return commandError('FILE_NOT_ATTACHABLE')
      }
      if (!state.records.write(entry, { ...command, owner: parseSession(session).routingKey }))
        return unchanged
      for (const given of messages) {
        const msgid = row.latest + 1
        const [message, code] = judged(state, entry, row, {
          ...given,
          msgid,
          header: given.header ?? plainHeader
        })
        if (code !== undefined) refused.push({ msgid, code })
        const ordinalOffset = msgid - row.state.ordinal - Number(isContent(message))
        const header = { ...message.header!, ordinalOffset, importedAtMs: wallMs }
        const stored = timelineRow(encodeMessage({ ...message, header }))
        applyMessage(state, entry, row, localMembers, msgid, stored)
        state.listener.accepted?.()
        if (header.files) files.attach(header.files, msgid)
        announce(state, entry, row, stored, targetSets)
      }
      return { isApplied: true, latest: row.latest, refused }
    }
  })
}

/** Returns the message as it will be stored, along with the reason if it had to be altered. */
function judged(
  state: RouterState,
  { rows, wallMs }: AppliedEntry,
  row: SessionRow,
  message: Message
): readonly [Message, ErrorCode?] {
  const { from, header } = message
  const at = { groups: state.groups, rows, group: row }
  // A non-member's message is stored without its sender and content, because erasing a user only
  // covers that user's own conversations.
  const isKnown = isGroup(row.session)
    ? state.groups.member(rows, row, from)
    : memberIndexOf(row.session, from) >= 0
  if (!isKnown) return [voided({ ...message, from: '' }), 'NOT_MEMBER']
  if (isContent(message)) {
    if (header!.thread === undefined) return [message]
    // The import has stored the root itself, so the archive need not be asked for it.
    const { root: msgid } = header!.thread
    const archived = state.retention.archivedRange(rows, row)
    const isArchived = archived !== undefined && msgid >= archived.from && msgid <= archived.to
    const code = contentRefusal(
      at,
      message,
      true,
      isArchived ? { ...message, msgid, header: plainHeader } : undefined
    )
    return code ? [{ ...message, header: { ...header!, thread: undefined } }, code] : [message]
  }
  if (header!.kind === messageKinds.membership) {
    const request = {
      uid: from,
      change: { ...blankChange, action: 'leave' },
      wallMs
    } as const
    const event = from !== state.groups.info(rows, row).owner && decide(at, request)
    return [
      typeof event === 'object'
        ? { ...message, type: messageTypes.bytes, body: encodeGroupEvent(event) }
        : voided(message)
    ]
  }
  const verdict = reviewAmendment(state, rows, row, message, { isBackEnd: true, editWindowMs: 0 })
  if (typeof verdict === 'string') return [voided(message), verdict]
  return [verdict.hasEffect ? message : voided(message)]
}
