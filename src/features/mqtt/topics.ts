import { RingsetError } from '@ringset/base'
import { groupSession, isUid, p2pSession, parseSession, peerOf } from '@ringset/protocol'

/** The first level of the topics whose payloads are JSON objects. */
export const jsonPrefix = 'json/'

/** @limit MQTT: size of a topic filter (bytes) → `BAD_TOPIC` */
const filterBytesMax = 256
/** @limit MQTT: size of a key (bytes) → `BAD_TOPIC` */
const keyBytesMax = 128

/**
 * The characters to escape: separators and wildcards, and characters that MQTT clients refuse or
 * that replace invalid UTF-8. A user with such a name must not be able to close the connections of
 * others.
 */
const reserved = /[%/+#\uFFFD\p{Noncharacter_Code_Point}]/gu

/** Escapes a uid, group name or room name as one topic level. */
export function escapeLevel(name: string): string {
  return name.replace(reserved, encodeURIComponent)
}

/** The inverse of `escapeLevel`. Returns undefined unless the level encodes a valid name. */
function nameOf(level: string): string | undefined {
  try {
    const name = decodeURIComponent(level)
    return isUid(name) && escapeLevel(name) === level ? name : undefined
  } catch {
    return undefined
  }
}

/** The action that a PUBLISH topic requests. `key` is an idempotency key. */
export type Target =
  | { readonly action: 'send'; readonly session: string; readonly key: string | undefined }
  | { readonly action: 'edit' | 'recall'; readonly session: string; readonly msgid: number }
  | { readonly action: 'room'; readonly room: string; readonly key: string | undefined }

const publishTopic =
  /^(users|groups|rooms)\/([^/]+)\/(?:messages(?:\/([^/+#]+))?|(edit|recall)\/([1-9]\d{0,14}))$/

/**
 * Throws BAD_TOPIC.
 * @param uid the uid of the sender.
 * @param keyProperty the value of the user property `key`, used if the topic contains no key.
 */
export function targetOf(topic: string, uid: string, keyProperty?: string): Target {
  const [, tree, level = '', key = keyProperty, amendment, msgid] = publishTopic.exec(topic) ?? []
  const name = nameOf(level)
  if (name === undefined || (tree === 'rooms' && amendment !== undefined)) {
    const text = 'publish to users/UID/messages, groups/ID/messages or rooms/ID/messages'
    throw new RingsetError('BAD_TOPIC', text)
  }
  if (key !== undefined && (key === '' || Buffer.byteLength(key) > keyBytesMax)) {
    throw new RingsetError('BAD_TOPIC', `a key must be 1 to ${keyBytesMax} bytes`)
  }
  if (tree === 'rooms') return { action: 'room', room: name, key }
  const session = tree === 'users' ? p2pSession(uid, name) : groupSession(name)
  if (amendment === undefined) return { action: 'send', session, key }
  return { action: amendment as 'edit' | 'recall', session, msgid: Number(msgid) }
}

/** The topic under which a user receives the messages or the amendments of a conversation. */
export function inboxTopic(session: string, uid: string, last: 'messages' | 'updates'): string {
  const parts = parseSession(session)
  const peer = peerOf(parts, uid)
  const tree = peer === undefined ? 'groups' : 'users'
  return `inbox/${tree}/${escapeLevel(peer ?? parts.routingKey)}/${last}`
}

export function roomTopic(room: string): string {
  return `rooms/${escapeLevel(room)}/messages`
}

/** A validated MQTT topic filter. */
export class TopicFilter {
  readonly text: string
  /** Undefined for an inbox filter. */
  readonly room: string | undefined
  readonly #isJson: boolean
  /** The filter's levels, without `jsonPrefix`. */
  readonly #levels: readonly string[]

  /** Throws BAD_TOPIC, even for a valid filter that no message would ever match. */
  constructor(text: string) {
    if (Buffer.byteLength(text) > filterBytesMax) {
      throw new RingsetError('BAD_TOPIC', `a filter must be at most ${filterBytesMax} bytes`)
    }
    this.text = text
    this.#isJson = text.startsWith(jsonPrefix)
    const levels = (this.#isJson ? text.slice(jsonPrefix.length) : text).split('/')
    this.#levels = levels
    const isRoom = levels[0] === 'rooms'
    this.room = isRoom ? nameOf(levels[1] ?? '') : undefined
    const name = (isRoom ? this.room : nameOf(levels[2] ?? '')) ?? 'x'
    const topics = isRoom
      ? [roomTopic(name)]
      : ['users', 'groups'].flatMap(tree =>
          ['messages', 'updates'].map(last => `inbox/${tree}/${escapeLevel(name)}/${last}`)
        )
    const isValid =
      !levels.slice(0, -1).includes('#') &&
      isRoom === (this.room !== undefined) &&
      topics.some(topic => this.matches(topic, this.#isJson))
    if (isValid) return
    throw new RingsetError('BAD_TOPIC', 'subscribe to topics under inbox/, or to rooms/ID/messages')
  }

  /**
   * A room's topic matches only filters that name the room.
   * @param topic the topic, without `jsonPrefix`.
   */
  matches(topic: string, isJson: boolean): boolean {
    const levels = topic.split('/')
    if (isJson !== this.#isJson || (levels[0] === 'rooms') !== (this.#levels[0] === 'rooms')) {
      return false
    }
    for (const [i, wanted] of this.#levels.entries()) {
      if (wanted === '#') return true
      if (i >= levels.length || (wanted !== '+' && wanted !== levels[i])) return false
    }
    return levels.length === this.#levels.length
  }
}
