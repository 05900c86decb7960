/** Checks that prevent administrators from locking themselves out. */

import { RingsetError } from '@ringset/base'
import { pagesAfter } from '@ringset/base/async'
import { operatorRecords } from '@ringset/protocol/records'
import { findCreation, keyIdOf } from '@ringset/routing-table/access'
import type { Caller } from './callers.ts'
import type { AnyMethod, Call } from './method.ts'
import { namesOf } from './names.ts'

const ownAccount = (): RingsetError =>
  new RingsetError(
    'FORBIDDEN',
    'only another administrator can perform this action on your account'
  )

/** Throws FORBIDDEN if an operator targets their own account. */
export function refuseOwn({ uid }: Pick<Caller, 'uid'>, method: AnyMethod, request: object): void {
  if (method.locksOut && uid !== undefined && namesOf(method.names, request).includes(uid))
    throw ownAccount()
}

/** Rejects with FORBIDDEN if an API key targets the administrator who is responsible for it. */
export async function refuseCreator(call: Call, method: AnyMethod, request: object): Promise<void> {
  const { key } = call.caller
  if (!method.locksOut || key === undefined) return
  const ownKeys = call.records.collection(operatorRecords.ownKey)
  const creator = findCreation(call.table().table, 'key', keyIdOf(key.hash))?.creator
  for (const uid of namesOf(method.names, request))
    if (creator === undefined ? await ownKeys.get(uid, key.hash) : creator === uid)
      throw ownAccount()
}

/**
 * Rejects with FORBIDDEN if an API key is about to lock out the last administrator. The creator of
 * a key from the command line is unknown.
 */
export async function keepAnAdministrator(call: Call, uid: string): Promise<void> {
  const { caller, config, accounts, asBackend } = call
  if (caller.key === undefined) return
  const isListed = config.entry.administrators.includes(uid)
  if (!isListed && (await accounts.get(uid))?.role !== 'administrator') return
  if (await asBackend().isBanned(uid)) return
  for await (const other of administrators(call)) {
    if (other !== uid && !(await asBackend().isBanned(other))) return
  }
  const text = `${uid} is the last administrator: appoint another one, or use the command line`
  throw new RingsetError('FORBIDDEN', text)
}

/** Scans for administrators, because accounts have no index by role. */
async function* administrators({ config, accounts }: Call): AsyncGenerator<string> {
  yield* config.entry.administrators
  for await (const page of pagesAfter(after => accounts.list(after))) {
    for (const { uid, role, state } of page.accounts) {
      if (role === 'administrator' && (state === 'active' || state === 'provider')) yield uid
    }
  }
}
