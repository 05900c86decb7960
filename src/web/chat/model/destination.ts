import { type Conversation, groupSession, p2pSession } from 'ringset/client'
import { nameOf } from './people/names.ts'

/** What the page can open: the conversation with a user, a group or a room. */
export interface Destination {
  readonly kind: 'user' | 'group' | 'room'
  readonly name: string
  /** The code with which the user joins a group. */
  readonly invitation?: string | undefined
}

/** `ann`, `group/NAME`, `group/NAME/CODE` or `room/NAME` */
export function pathOf({ kind, name, invitation }: Destination): string {
  const parts = kind === 'user' ? [name] : [kind, name, ...(invitation ? [invitation] : [])]
  return parts.map(encodeURIComponent).join('/')
}

/** @param path from the address, which may contain anything */
export function parsePath(path: string): Destination | undefined {
  try {
    const [first, name, invitation] = path.split('/').map(decodeURIComponent)
    if (name && first === 'group') return { kind: first, name, invitation }
    if (name && first === 'room') return { kind: first, name }
    return path ? { kind: 'user', name: decodeURIComponent(path) } : undefined
  } catch {
    return undefined
  }
}

/** Undefined for an invalid name and the user's own one. A room gets a key of the same form. */
export function sessionOf(uid: string, { kind, name }: Destination): string | undefined {
  try {
    if (kind === 'user') return name === uid ? undefined : p2pSession(uid, name)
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

/** @param session of a conversation of the user `uid` */
export function placeOfSession(uid: string, session: string): Destination {
  // An id escapes `%` and `/` as an address does.
  const [type, first, second] = session.split('/').map(decodeURIComponent)
  if (type === 'group') return { kind: type, name: first! }
  return { kind: 'user', name: first === uid ? second! : first! }
}
