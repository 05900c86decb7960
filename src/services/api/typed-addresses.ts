import { accountUid } from '@ringset/base/input'
import { isAddress } from '../foundation/records/addresses.ts'
import { uidForAddress } from '../foundation/users/retired-uids.ts'
import type { Caller } from './callers.ts'
import type { AnyMethod, ApiPorts } from './method.ts'
import { fieldsWith, type Role } from './names.ts'

const existingUsers: readonly Role[] = ['subject', 'target', 'restricted']
const allUsers: readonly Role[] = [...existingUsers, 'actor', 'client', 'user', 'peer']

/**
 * Replaces the addresses in a request with the opaque uids of their accounts: see addresses.ts.
 *
 * People may type an address wherever a uid is expected. A back end may do so only where the call
 * reads the account anyway, because no send may depend on another set.
 */
export async function withOpaqueUids(
  ports: ApiPorts,
  method: AnyMethod,
  caller: Caller,
  request: object
): Promise<object> {
  const isExact = 'exact' in request && request.exact === true
  if (ports.config.entry.signIn !== 'accounts' || caller.actsAs !== undefined || isExact)
    return request
  const uidOf = async (given: string): Promise<string> => {
    const userName = isAddress(given) ? accountUid(given) : undefined
    if (userName === undefined || !caller.owns(userName)) return given
    return (await ports.accounts.addresses.uidOf(userName)) ?? given
  }
  const resolved: Record<string, unknown> = { ...request }
  const roles = caller.isPerson || method.resolve ? allUsers : existingUsers
  for (const field of fieldsWith(method.names, roles)) {
    const value = resolved[field]
    if (Array.isArray(value)) resolved[field] = await Promise.all(value.map(uidOf))
    else if (typeof value !== 'string') continue
    else if (method.invites !== field) resolved[field] = await uidOf(value)
    else if (caller.isPerson) resolved[field] = await uidForAddress(ports, value)
  }
  return resolved
}
