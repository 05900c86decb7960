import { eraMessages, isGroup, parseSession } from '@ringset/protocol'
import type {
  ClientEvents,
  GroupEvent,
  History,
  Message,
  MessageUpdate,
  RoomMessage
} from '@ringset/sdk/internal/client'
import { bytesText, clean, paint } from './terminal.ts'

/** Shown with a page of history that is marked as stale. */
export const staleNote =
  "possibly stale: the conversation's home set is not responding, so the newest messages may be missing"

/** Shown for the `reset` event. */
export function resetText(restored: boolean): string {
  return restored
    ? 'reset: the cluster was restored from a backup, and may lack messages that were shown before'
    : 'reset: the cluster was recreated, and its earlier messages are gone'
}

/** The text that is shown for the `gap` event. */
export function gapText({ session, first, last }: ClientEvents['gap']): string {
  return `gap: this device missed messages ${first} to ${last} of ${session}, which were deleted or archived`
}

type Change = MessageUpdate | GroupEvent
type Shown = Pick<Message, 'type' | 'body' | 'text' | 'content'>

/** Returns text as `body`, and binary content as `bodyBase64`. */
function bodyJson({ type, body, content }: Shown) {
  if (type === 'bytes' || type === 'other') return { type, bodyBase64: base64Of(body) }
  const { text, ...parts } = content
  return { type, body: text, ...parts }
}

function base64Of(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64')
}

/** Converts a message to JSON. Unused fields, such as empty reactions, are omitted. */
export function messageJson(message: Message) {
  const { session, msgid, from, deviceId, clientMsgId, atMs, editedAtMs, reactions } = message
  return {
    session,
    msgid,
    from,
    deviceId,
    clientMsgId,
    ...bodyJson(message),
    at: new Date(atMs).toISOString(),
    ...(editedAtMs !== undefined && { editedAt: new Date(editedAtMs).toISOString() }),
    ...(message.isNotice && { notice: true }),
    ...(message.recalled && { recalled: true }),
    thread: message.thread?.root,
    replies: message.replies?.count,
    ...(message.pinned && { pinned: true }),
    ...(reactions.length > 0 && { reactions })
  }
}

/** The JSON form of an update or an event. Unlike a message, it has a `kind`. */
export function changeJson(change: Change) {
  const { session, msgid, from, atMs } = change
  const common = { session, msgid, from, at: new Date(atMs).toISOString() }
  if ('action' in change) {
    const { action, uids, settings, role, untilMs } = change
    const details = action === 'role' ? { role } : action === 'mute' ? { untilMs } : {}
    return { ...common, kind: 'membership', action, uids, settings, ...details }
  }
  const { kind, target } = change
  const details = kind === 'edit' ? bodyJson(change) : 'emoji' in change && { emoji: change.emoji }
  return { ...common, kind, target, ...details }
}

/** The text of a body, with notes about its other parts. */
export function bodyText(message: Shown & { readonly recalled?: boolean }): string {
  const { type, body, content } = message
  if (message.recalled) return '(recalled)'
  if (type === 'bytes' || type === 'other') return `(${body.length} bytes)`
  const { text, replyTo, forwarded, customType, mentions = [], files = [] } = content
  const notes = [
    replyTo && `reply to #${replyTo}`,
    // The cluster does not verify the author.
    forwarded && `forwarded from ${forwarded.from} according to the sender`,
    customType,
    ...files.map(({ name, sizeBytes }) => `file ${name} of ${bytesText(sizeBytes)}`),
    ...mentions.map(uid => `@${uid}`).filter(mention => !text.includes(mention))
  ].filter(Boolean)
  return clean(notes.length === 0 ? text : `(${notes.join(', ')}) ${text}`)
}

/** Formats a line prefix such as `12:03:04 #7`, or `12:03:04 [team] #7` in a group. */
function placeText({ session, msgid, atMs }: Message | Change): string {
  const group = isGroup(session) ? `[${clean(parseSession(session).routingKey)}] ` : ''
  return `${paint(new Date(atMs).toTimeString().slice(0, 8), 'dim')} ${group}#${msgid}`
}

/** The text form: `12:03:04 #7 ann: hello`. */
export function messageLine(message: Message): string {
  const { from, type, text, editedAtMs, pinned, reactions } = message
  if (type === 'break') {
    // A conversation that is new since a recovery looks the same as one that was lost entirely.
    const note =
      text === '0' && message.msgid % eraMessages === 0
        ? paint(
            'start of the conversation; if it had messages before a recovery, they are lost',
            'dim'
          )
        : paint(`messages after #${clean(text)} may have been lost`, 'yellow')
    return `${placeText(message)} ${note}`
  }
  const notes = [
    editedAtMs && 'edited',
    pinned && 'pinned',
    message.thread && `in thread #${message.thread.root}`,
    message.replies && `replies: ${message.replies.count}`,
    ...reactions.map(({ emoji, count }) => `${emoji} ${count}`)
  ].filter(Boolean)
  const status = notes.length === 0 ? '' : paint(clean(` (${notes.join(', ')})`), 'dim')
  const sender = message.isNotice ? paint('[notice]', 'yellow') : `${paint(clean(from), 'cyan')}:`
  return `${placeText(message)} ${sender} ${bodyText(message)}${status}`
}

/** The text form: `12:03:04 [team] #7 * ann added bob`. */
export function changeLine(change: Change): string {
  const text = 'action' in change ? eventText(change) : updateText(change)
  return `${placeText(change)} ${paint(clean(`* ${change.from || 'the server'} ${text}`), 'dim')}`
}

function updateText(update: MessageUpdate): string {
  const target = `#${update.target}`
  if (update.kind === 'edit' && update.addsPreview) return `added a preview to ${target}`
  if (update.kind === 'edit') return `edited ${target}: ${bodyText(update)}`
  if (update.kind === 'react') return `reacted to ${target} with ${update.emoji}`
  if (update.kind === 'unreact') return `removed ${update.emoji} from ${target}`
  return `${update.kind === 'recall' ? 'recalled' : `${update.kind}ned`} ${target}`
}

function eventText({ action, from, uids, settings, role, untilMs }: GroupEvent): string {
  const users = uids.join(', ')
  const changes = Object.entries(settings).map(([name, value]) => `${name} to "${value}"`)
  const texts: Record<GroupEvent['action'], string> = {
    create: `created the group with ${users}`,
    update: `set ${changes.join(', ')}`,
    add: `added ${users}`,
    join: 'joined',
    leave: 'left',
    remove: `removed ${users}`,
    role: `made ${users} ${role}`,
    mute: untilMs === 0 ? `unmuted ${users}` : `muted ${users} ${untilText(untilMs)}`,
    dissolve: 'dissolved the group',
    request: 'asked to join',
    decline: users === from ? 'withdrew the request' : `declined ${users}`
  }
  return texts[action]
}

/** Formats the expiry of a mute or invitation. */
export function untilText(untilMs: number): string {
  const end = new Date(untilMs)
  return end.getUTCFullYear() <= 9_999 ? `until ${end.toISOString()}` : 'permanently'
}

/** Like `messageJson`, but for a room message. */
export function roomMessageJson({ body, text, atMs, ...message }: RoomMessage) {
  const isText = message.type === 'text' || message.type === 'url'
  const content = isText ? { body: text } : { bodyBase64: base64Of(body) }
  return { ...message, ...content, at: new Date(atMs).toISOString() }
}

/** The text form: `12:03:04 ann: hello`. */
export function roomMessageLine({ from, type, body, text, atMs }: RoomMessage): string {
  const time = new Date(atMs).toTimeString().slice(0, 8)
  const shown = type === 'text' || type === 'url' ? clean(text) : `(${body.length} bytes)`
  return `${paint(time, 'dim')} ${paint(clean(from), 'cyan')}: ${shown}`
}

/** The messages and events of a page in order. */
export function inOrder<T>(
  { messages, events }: History,
  ofMessage: (message: Message) => T,
  ofEvent: (event: GroupEvent) => T
): T[] {
  return [...messages, ...events]
    .sort((a, b) => a.msgid - b.msgid)
    .map(item => ('action' in item ? ofEvent(item) : ofMessage(item)))
}
