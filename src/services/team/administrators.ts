/** The server API methods that administrators call from the chat page, for their tenant. */

import { RingsetError } from '@ringset/base'
import { accountUid } from '@ringset/base/input'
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
  const inviting: Pick<ServedMethod, 'complete'> = {
    complete: (request, caller) => ({
      ...complete(request, caller),
      email: mailAddressOf(config, `${request.uid}`)
    })
  }
  const access = ['uid', 'groups', 'untilMs']
  const ofGuests: ServedMethods = {
    inviteGuest: { ...inviting, fields: [...access, 'name'] },
    updateGuest: { fields: [...access, 'removedGroups'], complete },
    revokeInvitation: { fields: ['uid'], complete },
    demoteMember: { fields: access, complete },
    promoteGuest: { fields: ['uid'], complete },
    listGuests: { fields: ['pageToken'] }
  }
  if (config.entry.signIn === 'oidc') return ofGuests
  return {
    ...ofGuests,
    inviteAccount: { ...inviting, fields: ['uid', 'name'] },
    listInvitations: { fields: ['pageToken'] },
    createTeamLink: {
      fields: ['limit', 'ttlSeconds'],
      complete: (request, { uid }) => ({ ...request, prefix: directory.prefixOf(uid) })
    },
    listTeamLinks: { fields: ['pageToken'] },
    revokeTeamLink: { fields: ['id'] }
  }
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
