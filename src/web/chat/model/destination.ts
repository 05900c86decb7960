import type { MessageItem } from '@ringset/sdk/client'
import { type Conversation, groupSession, p2pSession } from '@ringset/sdk/client'
import { nameOf } from './people/names.ts'

/** A place that the page can open: a direct conversation, a group or a room. */
export interface Destination {
  readonly kind: 'user' | 'group' | 'room'
  readonly name: string
  /** The invitation code for joining a group. */
  readonly invitation?: string | undefined
  /** The root of a thread. */
  readonly thread?: number | undefined
  /** The msgid to show. */
  readonly message?: number | undefined
  /** In a link to a direct conversation: the member who is not `name`. */
  readonly with?: string | undefined
}

/**
 * Formats a destination as `ann`, `group/NAME`, `group/NAME/CODE` or `room/NAME`. The other fields
 * go into the query string.
 */
export function pathOf({
  kind,
  name,
  invitation,
  thread,
  message,
  with: other
}: Destination): string {
  const parts = kind === 'user' ? [name] : [kind, name, ...(invitation ? [invitation] : [])]
  const given = Object.entries({ thread, message, with: other }).filter(([, value]) => value)
  const query = `${new URLSearchParams(given as string[][])}`
  return parts.map(encodeURIComponent).join('/') + (query && `?${query}`)
}

/** @param address the part of the URL after `#/`, which is untrusted */
export function parsePath(address: string): Destination | undefined {
  const [path = '', search] = address.split('?')
  const query = new URLSearchParams(search)
  const [thread, message] = ['thread', 'message'].map(
    name => Number(query.get(name)?.match(/^\d{1,15}$/)) || undefined
  )
  try {
    const [first, name, invitation] = path.split('/').map(decodeURIComponent)
    if (name && first === 'group') return { kind: first, name, invitation, thread, message }
    if (name && first === 'room') return { kind: first, name }
    return path
      ? {
          kind: 'user',
          name: decodeURIComponent(path),
          thread,
          message,
          with: query.get('with') ?? undefined
        }
      : undefined
  } catch {
    return undefined
  }
}

/**
 * The session id for a destination; undefined for an invalid name. A room gets a key of the same
 * form.
 */
export function sessionOf(uid: string, { kind, name }: Destination): string | undefined {
  try {
    if (kind === 'user') return p2pSession(uid, name)
    return groupSession(name).replace('group', kind)
  } catch {
    return undefined
  }
}

export function placeOf({ group, peer }: Conversation): Destination {
  return group ? { kind: 'group', name: group.name } : { kind: 'user', name: peer }
}

export function titleOf({ group, peer }: Conversation): string {
  return group ? group.title || group.name : nameOf(peer)
}

/** @param session the id of one of `uid`'s conversations, optionally followed by `/ROOT`. */
export function placeOfSession(uid: string, session: string): Destination {
  // Session ids use URL escaping for `%` and `/`.
  const [type, first, second, third] = session.split('/').map(decodeURIComponent)
  if (type === 'group') return { kind: type, name: first!, thread: Number(second) || undefined }
  return {
    kind: 'user',
    name: first === uid ? second! : first!,
    thread: Number(third) || undefined
  }
}

/** Returns the destination that shows a message. For a reply, that is its thread. */
export function placeOfMessage(
  uid: string,
  session: string,
  { msgid, thread }: Pick<MessageItem, 'msgid' | 'thread'>
): Destination {
  return { ...placeOfSession(uid, session), thread: thread?.root, message: msgid }
}
