import { createHash } from 'node:crypto'
import { type EventType, eventTypes, matchesType, type SinkConfig } from '@ringset/control/config'
import { isBreak, isDeleted, lastBefore, parseSession } from '@ringset/protocol'
import {
  decodeMessage,
  decodeShown,
  isRecalled,
  messageTypes,
  readableText
} from '@ringset/protocol/content'
import { callStepOf, type Notification } from '@ringset/protocol/features'
import {
  decodeGroupEvent,
  disappearanceIn,
  expiryIn,
  hasDisappeared,
  type JournalEvent,
  type Message,
  messageKinds,
  policyIn
} from '@ringset/protocol/packets'
import type { Subscription } from '@ringset/protocol/records'
import { withBase64 } from '@ringset/protocol/server'
import { payloadOf } from './push-payload.ts'

/** An event as receivers get it: see docs/build/events.md. */
export interface PublicEvent {
  /**
   * The event id, which is the same in every delivery. It consists of the slot, a number that
   * increases within the slot, the branch and, for a reminder, a hash of its user.
   */
  readonly id: string
  readonly type: EventType
  readonly timestamp: string
  readonly data: EventData
}

/** A user has not read a message. `unconfirmed` means that the user's set could not be asked. */
export interface Reminder {
  readonly uid: string
  readonly unread?: number
  readonly unconfirmed?: true
}

/** What a sink delivers: an event of the journal, or a reminder of its message. */
export type SinkEvent = JournalEvent & { readonly reminder?: Reminder }

interface EventData {
  readonly conversation?: string
  readonly members?: readonly string[]
  readonly group?: string
  readonly uid?: string
  readonly [field: string]: unknown
}

/**
 * An upper bound on a slot's events per era. It keeps event ids unique, although positions repeat
 * after the loss of a set.
 */
const eraEvents = 2 ** 40

/** The payload limit. APNs and FCM accept 4,096 bytes, but the push gateway needs some of them. */
export const gatewayPayloadBytes = 3_072

const contentTypes: Readonly<Record<number, string>> = Object.fromEntries(
  Object.entries(messageTypes).map(([name, number]) => [number, name])
)

/** Parses an event id. Returns undefined if it is malformed. */
export function parseEventId(id: string): { slot: number; position: number } | undefined {
  const [, slot, number] =
    /^(\d{1,5})-([1-9]\d{0,14})(?:-[0-9a-f]{12})?(?:-u[0-9a-f]{16})?$/.exec(id) ?? []
  return slot === undefined ? undefined : { slot: +slot, position: Number(number) % eraEvents }
}

type Placed = Pick<JournalEvent, 'slot' | 'position' | 'item'>

const versionOf = ({ item, position }: Placed): number => item.era * eraEvents + position

/** The id includes the branch, because a set or cluster reuses positions after a rollback. */
export function eventId(event: Placed): string {
  const branch = event.item.branch?.toString(16).padStart(12, '0')
  return `${event.slot}-${versionOf(event)}${branch === undefined ? '' : `-${branch}`}`
}

/**
 * Converts a journal event to its public form. Returns undefined for a router-internal message, or
 * an amendment that had no effect.
 */
export function publicEvent({
  slot,
  position,
  item,
  message,
  notification,
  reminder
}: SinkEvent): PublicEvent | undefined {
  const { atMs, fact } = item
  const placed = { slot, position, item }
  const made = (type: EventType, data: EventData): PublicEvent => {
    return { id: eventId(placed), type, timestamp: new Date(atMs).toISOString(), data }
  }
  switch (fact.type) {
    case 'message': {
      const { session, msgid } = fact
      if (message === undefined)
        return made('message.expired', { ...conversationOf(session), msgid })
      const event = messageEvent(session, decodeMessage(message))
      if (event === undefined || reminder === undefined)
        return event && made(event.type, event.data)
      const unread = made('message.unread', { ...event.data, ...reminder })
      const user = createHash('sha256').update(reminder.uid).digest('hex').slice(0, 16)
      return { ...unread, id: `${unread.id}-u${user}` }
    }
    case 'read':
      return made('conversation.read', {
        ...conversationOf(fact.session),
        uid: fact.uid,
        msgid: fact.msgid
      })
    case 'push':
      return notification && pushOf(notification, made)
    case 'erased':
      return made('user.erased', { uid: fact.uid })
    case 'gap':
      return made('journal.gap', { slot, missed: fact.missed })
    default: {
      const { type, device, ...fields } = fact
      return made(`user.${type}`, { ...fields, ...device, version: versionOf(placed) })
    }
  }
}

/** Converts a stored message to an event. Returns undefined in the same cases as `publicEvent`. */
export function messageEvent(
  session: string,
  message: Message
): Pick<PublicEvent, 'type' | 'data'> | undefined {
  const [type, fields] = describe(message) ?? []
  if (type === undefined) return undefined
  const data = { ...conversationOf(session), msgid: message.msgid, ...fields }
  // A receiver that notifies users of new messages must not treat imported messages as new.
  if (!message.header?.importedAtMs || type === 'group.changed' || type === 'message.expired')
    return { type, data }
  return {
    type: 'message.imported',
    data: { ...data, originalType: type, originalTime: new Date(message.atMs).toISOString() }
  }
}

/** Returns undefined if the device has since switched to Web Push. */
function pushOf(
  notification: Notification,
  made: (type: EventType, data: EventData) => PublicEvent
): PublicEvent | undefined {
  const { uid, deviceId, session, msgid, subscription } = notification
  const { service, address: token } = JSON.parse(subscription) as Subscription
  if (service === 'web') return undefined
  const payload = payloadOf(notification, gatewayPayloadBytes)
  return made('push.requested', {
    conversation: session,
    msgid,
    uid,
    deviceId,
    service,
    token,
    payload
  })
}

function conversationOf(session: string): EventData {
  const parts = parseSession(session)
  return parts.type === 'group'
    ? { conversation: session, group: parts.routingKey }
    : { conversation: session, members: parts.members }
}

function describe(message: Message): readonly [EventType, object] | undefined {
  if (isBreak(message)) return ['conversation.interrupted', { after: lastBefore(message) }]
  if (hasDisappeared(message)) return ['message.expired', {}]
  const { from, deviceId, header, body } = message
  const { kind = messageKinds.content, target = 0, withheld = false } = header ?? {}
  const sender = { from, deviceId }
  if (kind === messageKinds.recall) return ['message.recalled', { ...sender, target }]
  // Use a separate type, or a receiver might notify the member who has blocked the sender.
  if (withheld) return ['message.withheld', sender]
  const step = callStepOf(message)
  if (step)
    return [
      `call.${step === 'missed' ? 'ended' : step}`,
      { from, call: decodeShown(message).content.fields }
    ]
  switch (kind) {
    case messageKinds.content:
      if (isRecalled(message)) return ['message.created', { ...sender, recalled: true }]
      return ['message.created', { ...sender, ...contentOf(message) }]
    case messageKinds.edit:
      return [
        'message.edited',
        {
          ...sender,
          target,
          ...contentOf(message),
          ...(header!.previewOf && { addsPreview: true })
        }
      ]
    case messageKinds.reaction:
      return ['reaction.added', { ...sender, target, emoji: body.toString() }]
    case messageKinds.unreaction:
      return ['reaction.removed', { ...sender, target, emoji: body.toString() }]
    case messageKinds.pin:
      return ['message.pinned', { ...sender, target }]
    case messageKinds.unpin:
      return ['message.unpinned', { ...sender, target }]
    case messageKinds.expiry:
      return ['conversation.expired', expiryIn(message)!]
    case messageKinds.disappearance: {
      const { first, last } = disappearanceIn(message)!
      return ['conversation.disappeared', { first, last }]
    }
    case messageKinds.retention:
      return ['conversation.retention', { from, ...policyIn(message) }]
    case messageKinds.membership: {
      const event = decodeGroupEvent(body)
      if (isDeleted(event.settings)) return ['group.deleted', { from }]
      return ['group.changed', { from, ...event }]
    }
    default:
      return undefined
  }
}

function contentOf(message: Message): object {
  const { type, header, body } = message
  const isText = type === messageTypes.text || type === messageTypes.url
  return {
    contentType: contentTypes[type] ?? 'other',
    text: readableText(message),
    content: structuredOf(message),
    body: isText ? undefined : body.toString('base64'),
    mentions: header?.mentions.length ? header.mentions : undefined,
    mentionsAll: header?.mentionsAll,
    thread: header?.thread?.root,
    broadcast: header?.thread?.broadcast,
    files: header?.files,
    notice: header?.notice
  }
}

/** The parts of structured content other than its text. */
function structuredOf(message: Message): unknown {
  if (message.type !== messageTypes.structured) return undefined
  const { type, content } = decodeShown(message)
  return type === 'structured' ? withBase64({ ...content, text: undefined }) : undefined
}

/** The length to which an oversized event's text is truncated. */
const truncatedCharacters = 100
/** Upper bound of an ordinary event without its body: 100 mentions, 20 files, a truncated text. */
const eventOverheadBytes = 10 * 1024

/** The size that `encodeEvent` can reach for any message with a body up to this size. */
export const largestEventBytes = (bodyBytes: number): number =>
  4 * Math.ceil(bodyBytes / 3) + eventOverheadBytes

/**
 * The JSON of an event. Escapes can make a text six times as large, and structured content contains
 * its text twice. So above the limit, only `body` has the whole content. The result may still
 * exceed the limit.
 */
export function encodeEvent(event: PublicEvent, limitBytes: number): string {
  const whole = JSON.stringify(event)
  const { text, body } = event.data
  const sizeBytes = Buffer.byteLength(whole)
  if (sizeBytes <= limitBytes || typeof text !== 'string') return whole
  // `content` is dropped first, because more receivers read `text`.
  if (event.data.content !== undefined) {
    return encodeEvent({ ...event, data: { ...event.data, content: undefined } }, limitBytes)
  }
  const data = {
    ...event.data,
    text: text.slice(0, truncatedCharacters).replace(/\p{Cs}$/u, ''),
    truncated: true,
    body: body ?? Buffer.from(text).toString('base64')
  }
  const compact = JSON.stringify({ ...event, data })
  return Buffer.byteLength(compact) < sizeBytes ? compact : whole
}

/** The types that `message.expired` may stand for. */
const typesOfMessages = eventTypes.filter(type =>
  /^(message|call|reaction|group|conversation)\.(?!(un)?read$)/.test(type)
)

/**
 * Whether a type passes a filter. An event that stands for lost events passes if any of them would.
 */
export function passesType(patterns: readonly string[], type: EventType): boolean {
  if (patterns.length === 0 || type === 'journal.gap') return true
  const types = type === 'message.expired' ? typesOfMessages : [type]
  return patterns.some(pattern => types.some(type => matchesType(pattern, type)))
}

/** Whether an event passes a sink's filters. */
export function passes(
  { types, prefixes }: Pick<SinkConfig, 'types' | 'prefixes'>,
  { type, data }: PublicEvent
): boolean {
  if (!passesType(types, type)) return false
  if (prefixes.length === 0 || type === 'journal.gap') return true
  const names = [data.uid, data.group, ...(data.members ?? [])]
  return names.some(name => prefixes.some(prefix => name?.startsWith(prefix)))
}
