import { ignoring, RingsetError } from '@ringset/base'
import type { ApiRequest, ApiResponse } from '@ringset/net/rpc'
import { groupSession } from '@ringset/protocol'
import type { TenantName } from '@ringset/routing-table'
import { scanNames } from '../../foundation/tenants/name-scan.ts'
import { shownMessage } from '../answers/shown-message.ts'
import { contentAfter } from '../message-pages.ts'
import type { Call } from '../method.ts'
import { shownGroup } from './group-methods.ts'
import { isPageFull } from './message-methods.ts'
import { userMethods } from './user-methods.ts'

type Page = Omit<ApiResponse<'exportTenant'>, 'nextPageToken'> & { next: string | undefined }

/** Where an export continues. It is sealed into the page token. */
interface Cursor {
  readonly of: 'groups' | 'users'
  /** The position of the page of names. */
  readonly position: string
  /** The name that is being exported or, without `within`, the last one that is complete. */
  readonly name?: string
  readonly within?: string | undefined
}

const pageMessages = 200
const emptyPage: Page = {
  group: undefined,
  members: [],
  messages: [],
  uid: undefined,
  user: undefined,
  next: undefined
}

/**
 * One page of a tenant's export. It rejects while a set is down, because an export that lacks data
 * must not look complete.
 * @param given `next` of the previous page, or an empty string.
 */
export async function exportPage(call: Call, tenant: TenantName, given: string): Promise<Page> {
  let cursor: Cursor = given ? JSON.parse(given) : { of: 'groups', position: '' }
  const { of } = cursor
  if (cursor.within === undefined) {
    const { names, start, next } = await scanNames(call, { of, tenant, enough: 1 }, cursor.position)
    const last = start === cursor.position ? (cursor.name ?? '') : ''
    const name = names.sort().find(name => name > last)
    if (name === undefined) {
      const after = next ? { of, position: next } : of === 'groups' && { of: 'users', position: '' }
      return { ...emptyPage, next: after ? JSON.stringify(after) : undefined }
    }
    cursor = { of, position: start!, name, within: '' }
  }
  const read = of === 'groups' ? groupPart : userPart
  // A group may be deleted during the export.
  const page = await read(call, cursor.name!, cursor.within!).catch(ignoring('GROUP_NOT_FOUND'))
  return { ...emptyPage, ...page, next: JSON.stringify({ ...cursor, within: page?.next }) }
}

/** The members come first, then the messages. */
async function groupPart(call: Call, name: string, within: string): Promise<Partial<Page>> {
  const [part = 'members', at = 0] = within.split(' ').filter(Boolean)
  const group = await shownGroup({ group: name }, call)
  if (part === 'members') {
    const page = await call
      .asBackend()
      .group(name)
      .memberPage({ after: Number(at) })
    const next = page.next === undefined ? 'messages 0' : `members ${page.next}`
    return { group, members: [...page.members], next }
  }
  const session = groupSession(name)
  const read = (from: number, limit: number) =>
    call.actor.readPage({ uid: '', session, from, limit })
  const page = await contentAfter(
    read,
    Number(at),
    pageMessages,
    count => count > 0 && isPageFull(call)
  )
  if (page.stale) throw new RingsetError('SET_UNAVAILABLE')
  return {
    group,
    messages: page.messages.map(message => shownMessage(session, message)),
    next: page.next === undefined ? undefined : `messages ${page.next}`
  }
}

async function userPart(call: Call, uid: string, within: string): Promise<Partial<Page>> {
  const request = { uid, pageToken: within || undefined } as ApiRequest<'exportUser'>
  const { nextPageToken, ...user } = await userMethods.exportUser.run(request, call)
  if (user.isPartial) throw new RingsetError('SET_UNAVAILABLE')
  return { uid, user: { ...user, nextPageToken: undefined }, next: nextPageToken }
}
