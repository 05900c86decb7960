import {
  ByteReader,
  ByteWriter,
  list,
  oneOf,
  optional,
  record,
  text,
  uint,
  type ValueOf
} from '@ringset/base/encoding'
import { decodeGroupEvent, groupLimits, groupRole } from '../packets/group-layouts.ts'
import { hardLimits, type Message, message, uid } from '../packets/layouts.ts'
import { isContent, isSummary, messageKinds, plainHeader } from '../packets/message-header.ts'

/**
 * The body of a `summary` message, which stands for the messages after its `clientMsgId`, up to its
 * own msgid. Only passive devices get one (ADR 238).
 *
 * - `covers`: `activity`: only joins, leaves and reactions of other users. `listed`: any messages.
 *   `unlisted`: the same, but both lists are empty, and the read state follows with PONG.
 * - `counted`: the msgids that count as unread, each as its distance from the end.
 * - `replies`: the newest reply of each thread.
 * - `preview`: the newest message of the main timeline, with its amendments.
 * - `group`: present if the group may have changed. `role`: the reader's role, if `unlisted`.
 */
export const summary = record(
  {
    covers: oneOf(['activity', 'listed', 'unlisted'], 'unlisted'),
    counted: list(uint(), hardLimits.listItems),
    replies: list(record({ root: uint(), msgid: uint() }), hardLimits.listItems),
    preview: optional(message),
    group: optional(
      record({
        title: text(groupLimits.titleBytes),
        memberCount: uint(),
        owner: uid,
        role: optional(groupRole)
      })
    )
  },
  'summary'
)

/** A decoded summary. Here, `counted` holds absolute msgids rather than offsets. */
export type Summary = ValueOf<typeof summary>

/** Builds the summary message that covers msgids in (`after`, `msgid`]. */
export function summaryMessage(after: number, msgid: number, content: Summary): Message {
  const writer = new ByteWriter(256)
  summary.write(writer, { ...content, counted: content.counted.map(id => msgid - id) })
  const header = { ...plainHeader, kind: messageKinds.summary }
  const body = writer.finish()
  return { msgid, from: '', deviceId: '', clientMsgId: after, type: 0, atMs: 0, header, body }
}

/** Decodes a summary, omitting list items before its range. Undefined for other message kinds. */
export function summaryIn(received: Message): Summary | undefined {
  if (!isSummary(received)) return undefined
  const { msgid, clientMsgId: after, body } = received
  const content = summary.read(new ByteReader(body))
  return {
    ...content,
    counted: content.counted.map(distance => msgid - distance).filter(id => id > after),
    replies: content.replies.filter(reply => reply.msgid > after)
  }
}

/** Whether a message is a summary that omits visible messages or changes to the conversation. */
export function omitsContent(received: Message): boolean {
  return (summaryIn(received)?.covers ?? 'activity') !== 'activity'
}

/**
 * The users whose devices receive a message of a large group even if they are not displaying the
 * group.
 */
export function usersConcerned(stored: Message): readonly string[] {
  const { from, header, body } = stored
  if (isContent(stored)) return [from, ...(header?.mentions ?? [])]
  return header?.kind === messageKinds.membership ? [from, ...decodeGroupEvent(body).uids] : []
}
