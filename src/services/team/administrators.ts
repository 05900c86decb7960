/** The server API methods that administrators call from the chat page, for their tenant. */

import { RingsetError } from '@ringset/base/errors.ts'
import { type ApiCalls, pagesOf } from '@ringset/net/rpc/api-calls.ts'
import { accountUid } from '../foundation/accounts/accounts.ts'
import { mailAddressOf } from '../foundation/accounts/link-mail.ts'
import type { Caller } from '../foundation/callers/callers.ts'
import type { ServiceContext } from '../foundation/context/context.ts'
import type { Json, ServedMethod, ServedMethods } from '../foundation/routes/method-routes.ts'

/** With an identity provider, only guests are managed here. */
export function administratorMethods(context: ServiceContext): ServedMethods {
  const { config, directory } = context
  const complete = (request: Json, caller: Caller) => ({
    ...request,
    uid: uidInTenant(context, caller, request.uid)
  })
  const inviting: Pick<ServedMethod, 'complete' | 'formerNames'> = {
    complete: (request, caller) => ({
      ...complete(request, caller),
      email: mailAddressOf(config, `${request.uid}`)
    }),
    formerNames: { uid: 'user' }
  }
  const access = ['uid', 'groups', 'untilMs']
  const ofGuests: ServedMethods = {
    inviteGuest: { ...inviting, fields: [...access, 'name'], alias: 'POST /admin/guests/invite' },
    updateGuest: { fields: access, complete, alias: 'POST /admin/guests/update' },
    demoteMember: { fields: access, complete, alias: 'POST /admin/guests/demote' },
    promoteGuest: { fields: ['uid'], complete, alias: 'POST /admin/guests/promote' },
    listGuests: {
      fields: ['pageToken'],
      alias: 'POST /admin/guests/list',
      formerNames: { pageToken: 'after' },
      viaAlias: (call, body) => call(body).then(page => ({ ...page, next: page.nextPageToken }))
    }
  }
  if (config.entry.signIn === 'oidc') return ofGuests
  return {
    ...ofGuests,
    inviteAccount: { ...inviting, fields: ['uid', 'name'], alias: 'POST /admin/invite' },
    createTeamLink: {
      fields: ['limit', 'ttlSeconds'],
      complete: (request, { uid }) => ({ ...request, prefix: directory.prefixOf(uid) }),
      alias: 'POST /admin/team-links'
    },
    listTeamLinks: {
      fields: ['pageToken'],
      alias: 'GET /admin/team-links',
      viaAlias: call => allTeamLinks(request => call({ ...request }))
    },
    revokeTeamLink: { fields: ['id'], alias: 'POST /admin/team-links/revoke' }
  }
}

async function allTeamLinks(list: ApiCalls['listTeamLinks']): Promise<object> {
  const pages = []
  for await (const page of pagesOf(list)) pages.push(page)
  return { links: pages.flatMap(page => page.links), isPartial: pages.some(page => page.isPartial) }
}

/** The uid of a user name in the tenant of the administrator. Throws BAD_REQUEST and FORBIDDEN. */
function uidInTenant({ directory }: ServiceContext, caller: Caller, user: unknown): string {
  if (typeof user !== 'string') throw new RingsetError('BAD_REQUEST', 'uid must be a string')
  const prefix = directory.prefixOf(caller.uid)
  const given = accountUid(user) ?? user
  const uid = given.startsWith(prefix) ? given : prefix + given
  if (directory.prefixOf(uid) === prefix) return uid
  throw new RingsetError('FORBIDDEN', 'this name belongs to a tenant')
}
