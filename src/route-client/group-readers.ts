import { RingsetError } from '@ringset/base'
import { parseSession } from '@ringset/protocol'
import { groupLimits, type PayloadOf } from '@ringset/protocol/packets'
import type { RouteClient } from './route-client.ts'
import type { RequestOptions, RouteEnv } from './route-types.ts'

type Readers = PayloadOf<'READ_BY_OK'>
type Limits = Omit<RequestOptions<'READ_BY'>, 'onDone'>

/**
 * Answers READ_BY: asks the home set for the group's members, and then their sets for the read
 * cursors. Throws BAD_SESSION.
 * @param onDone called once, with the sorted uids or the first error.
 */
export function findReaders(
  env: RouteEnv,
  route: RouteClient,
  { uid, session, msgid, withCursors }: PayloadOf<'READ_BY'>,
  limits: Limits,
  onDone: (result: Readers | RingsetError) => void
): void {
  const deadlineAtMs = env.nowMs() + limits.deadlineMs
  const key = parseSession(session).routingKey
  const payload = { uid, session, after: 0, enough: groupLimits.readByMembers + 1 }
  route.request({ key }, 'GROUP_MEMBERS', payload, {
    ...limits,
    onDone: result => {
      if (result instanceof RingsetError) onDone(result)
      else if (result.payload.members.length > groupLimits.readByMembers) {
        onDone(new RingsetError('GROUP_TOO_LARGE'))
      } else {
        const uids = result.payload.members.map(member => member.uid)
        const leftMs = Math.max(deadlineAtMs - env.nowMs(), 1)
        const request = { session, msgid, uids, withCursors, viewer: uid || undefined }
        askSets(env, route, request, { ...limits, deadlineMs: leftMs }, onDone)
      }
    }
  })
}

function askSets(
  env: RouteEnv,
  route: RouteClient,
  request: PayloadOf<'GROUP_READERS'>,
  limits: Limits,
  onDone: (result: Readers | RingsetError) => void
): void {
  const table = env.table()
  const bySet = new Map<string | undefined, string[]>()
  for (const uid of request.uids) {
    const setId = table.owner(table.slotOf(uid))?.setId
    bySet.set(setId, [...(bySet.get(setId) ?? []), uid])
  }
  const read: string[] = []
  const unread: string[] = []
  const cursors: { uid: string; msgid: number }[] | undefined = request.withCursors ? [] : undefined
  let failure: RingsetError | undefined
  let open = bySet.size
  if (open === 0) onDone({ read, unread, cursors })
  for (const uids of bySet.values()) {
    const payload = { ...request, uids }
    route.request({ key: uids[0]! }, 'GROUP_READERS', payload, {
      ...limits,
      onDone: result => {
        if (result instanceof RingsetError) failure ??= request.withCursors ? undefined : result
        else {
          cursors?.push(...(result.payload.cursors ?? []))
          read.push(...result.payload.read)
          unread.push(...result.payload.unread)
        }
        if (--open > 0) return
        cursors?.sort((a, b) => (a.uid < b.uid ? -1 : 1))
        onDone(failure ?? { read: read.sort(), unread: unread.sort(), cursors })
      }
    })
  }
}
