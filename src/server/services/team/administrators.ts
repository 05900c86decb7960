/** The code that the routes for the administrators of the chat page share. */

import { RingsetError } from '@ringset/core/base/errors.ts'
import type { ApiCalls, ApiOperator } from '@ringset/net/rpc/api-calls.ts'
import { z } from 'zod'
import { accountUid } from '../foundation/accounts/accounts.ts'
import type { Caller } from '../foundation/callers/callers.ts'
import type { ServiceContext } from '../foundation/context/context.ts'
import type { ChangeSettings } from './new-team.ts'

export interface TeamOptions extends ServiceContext {
  api(operator: ApiOperator): Promise<ApiCalls>
  /** Undefined in a node without the console. */
  readonly changeSettings: ChangeSettings | undefined
}

export const personalLink = z.object({
  uid: z.string().max(256),
  code: z.string().max(256),
  expiresAtMs: z.number(),
  mailed: z.boolean().optional()
})

export const consoleIsOff = () => new RingsetError('FORBIDDEN', '`console.enabled` is off')

/**
 * A sign-in of the chat page lasts for weeks, so it gets fewer permissions than one of the console.
 */
export function apiOf({ config, api }: TeamOptions, { uid }: Caller): Promise<ApiCalls> {
  if (!config.console.enabled) throw consoleIsOff()
  return api({ name: uid, uid, via: 'console', isPerson: true, isOnChatPage: true })
}

/** The uid of a user name in the tenant of the administrator. Throws FORBIDDEN. */
export function uidInTenant({ directory }: TeamOptions, caller: Caller, user: string): string {
  const prefix = directory.prefixOf(caller.uid)
  const given = accountUid(user) ?? user
  const uid = given.startsWith(prefix) ? given : prefix + given
  if (directory.prefixOf(uid) === prefix) return uid
  throw new RingsetError('FORBIDDEN', 'the name belongs to a tenant')
}
