/*
 * The usual forms of a handler's `admit`. Each computes the slot from the request's own fields, and
 * asks `Admission` whether this leader may serve it.
 */

import { RingsetError } from '@ringset/base'
import { checkUid, isGroup } from '@ringset/protocol'
import type { Packet, RequestRouted } from '@ringset/protocol/packets'
import type { KernelTerm } from '../term.ts'
import type { Verdict } from './handler.ts'

export function slotOf(term: KernelTerm, key: string): number {
  return term.env.table().slotOf(key)
}

export function atSlot({ admission }: KernelTerm, request: Packet, slot: number): Verdict {
  return { code: admission.refusal(request, slot), slot }
}

export function atKey(term: KernelTerm, request: Packet, key: string): Verdict {
  return atSlot(term, request, slotOf(term, key))
}

/** Admits a request at its user's slot. Throws BAD_UID. */
export function atUser(term: KernelTerm, request: Packet<RequestRouted<'user'>>): Verdict {
  checkUid(request.payload.uid)
  return atKey(term, request, request.payload.uid)
}

/** Admits a request at its session's home slot. Throws BAD_SESSION. */
export function atHome(term: KernelTerm, request: Packet<RequestRouted<'session'>>): Verdict {
  return atSlot(term, request, term.routes.homeSlot(request.payload.session))
}

/** Admits a member's read at the user's slot, and a visitor's at the group's home. */
export function atMemberOrHome(
  term: KernelTerm,
  request: Packet<RequestRouted<'memberOrVisitor'>>
): Verdict {
  const { uid, session } = request.payload
  checkUid(uid)
  const home = term.routes.homeSlot(session)
  const own = slotOf(term, uid)
  const slot = isGroup(session) ? term.admission.homeOrOwn(request, home, own) : own
  return atSlot(term, request, slot)
}

/** The packet is routed by its first key, but this set must own the slots of all its keys. */
export function atAllKeys(
  term: KernelTerm,
  request: Packet,
  keys: readonly string[],
  slotOfKey = (key: string): number => slotOf(term, key)
): Verdict {
  if (keys.length === 0) throw new RingsetError('BAD_PACKET', 'the key list is empty')
  const { machine, rows } = term
  let first = -1
  for (const key of keys) {
    const slot = slotOfKey(key)
    if (first < 0) {
      const code = term.admission.refusal(request, slot)
      if (code !== undefined) return { code, slot }
      first = slot
    } else if (slot !== first && machine.ownership.state(rows, slot) !== 'owned') {
      const sealed = machine.ownership.state(rows, slot) === 'sealed'
      return { code: sealed ? 'SLOT_SEALED' : 'MOVED', slot }
    }
  }
  return { code: undefined, slot: first }
}

/** Like `atAllKeys`, for users. Throws BAD_UID. */
export function atAllUsers(term: KernelTerm, request: Packet, uids: readonly string[]): Verdict {
  for (const uid of uids) checkUid(uid)
  return atAllKeys(term, request, uids)
}
