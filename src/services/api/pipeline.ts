/*
 * Enforces the declaration of a method. A call passes these steps in this order, whether it arrives
 * by HTTP or gRPC, at an entry point, from the command line or from the console:
 *
 * 1. `requireCaller`: may this caller use the method? The request has not been read yet.
 * 2. `admit`: may it use these names? No step here reads a name that is outside the caller's scope,
 *    so a refusal does not reveal whether that name exists.
 * 3. The dispatcher answers a retry from its receipt. A retry is not checked again, because the
 *    first attempt may have changed the answer.
 * 4. `requireUsers`: do the users exist? The audit log entry is opened. `checkUsers`: may they act?
 * 5. The method runs. Whatever it does as a user passes `authorize` in the protocol package, like a
 *    request from a device or an MQTT client. The routers decide what depends on membership.
 */

import { type DescMethod, getOption } from '@bufbuild/protobuf'
import { MethodOptions_IdempotencyLevel } from '@bufbuild/protobuf/wkt'
import { RingsetError } from '@ringset/base'
import { requireAction } from '@ringset/control/config'
import { ServerApi, scope } from '@ringset/net/proto/api'
import { checkUid, isUid } from '@ringset/protocol'
import { refuseRetired } from '../foundation/users/retired-uids.ts'
import type { Caller, UserCallers } from './callers.ts'
import { refuseCreator, refuseOwn } from './lock-out.ts'
import {
  type AnyMethod,
  type ApiPorts,
  type Call,
  type Principal,
  requireIsolation
} from './method.ts'
import { refuseMistakenUids } from './mistaken-uids.ts'
import { actorFieldOf, actorOf, namesOf, sessionsOf, targetsOf, valuesWith } from './names.ts'
import { withOpaqueUids } from './typed-addresses.ts'

/** A method, and who calls it. */
export interface Invocation {
  readonly described: DescMethod
  readonly method: AnyMethod
  readonly caller: Caller
  /** Whether an entry point has authenticated the caller. */
  readonly isAtEntry?: boolean
  /** See `EntryCall.asSent`. */
  readonly asSent?: object
}

/** Undefined for a key or an operator. */
function principalOf({ caller, isAtEntry }: Invocation): Principal | undefined {
  if (caller.actsAs === undefined) return isAtEntry ? 'administrator' : undefined
  if (caller.bot !== undefined) return 'bot'
  return isAtEntry ? 'page' : 'user'
}

/** Throws SCOPE_MISSING. */
export function requireCaller(invocation: Invocation): void {
  const { described, method, caller } = invocation
  const principal = principalOf(invocation)
  if (principal !== undefined) {
    if (method.callers.includes(principal)) return
    throw new RingsetError('SCOPE_MISSING', `a ${principal} cannot call ${described.name}`)
  }
  const needed = getOption(described, scope)
  if (needed !== '' && !caller.hasScope(needed)) {
    throw new RingsetError('SCOPE_MISSING', `${described.name} needs the scope ${needed}`)
  }
}

/** The fields that a user or a bot may omit. */
export function defaultsOf({ method, caller }: Invocation): Record<string, string> {
  const field = actorFieldOf(method.names)
  return caller.actsAs && field ? { [field]: caller.actsAs } : {}
}

/** The steps that need the state of the cluster. */
export class Pipeline {
  readonly #ports: ApiPorts
  readonly #users: UserCallers

  constructor(ports: ApiPorts, users: UserCallers) {
    this.#ports = ports
    this.#users = users
  }

  /**
   * Resolves with the request in its stored form. Rejects with FORBIDDEN, OUTSIDE_TENANT,
   * DIRECTORY_SEARCH_OFF, the errors for malformed names, and the refusals for guests.
   */
  async admit(invocation: Invocation, given: object): Promise<object> {
    const { method, caller } = invocation
    const request = await withOpaqueUids(
      this.#ports,
      method,
      caller,
      method.resolve?.(given) ?? given
    )
    refuseOwn(caller, method, request)
    if (caller.actsAs !== undefined) await this.#admitUser(invocation, caller.actsAs, request)
    else if (!namesOf(method.names, request).every(name => caller.owns(name))) {
      const text =
        caller.tenant && `the key may use only names that begin with ${caller.tenant.prefix}`
      throw new RingsetError('OUTSIDE_TENANT', text)
    }
    return request
  }

  /** A user's tenant is not checked here, but by `authorize`, as for the user's devices. */
  async #admitUser({ described, method, caller }: Invocation, uid: string, request: object) {
    if ((actorOf(method.names, request) ?? uid) !== uid) {
      const secret = caller.bot === undefined ? 'token' : 'key'
      const text = `with this ${secret}, ${actorFieldOf(method.names)} must be ${uid}`
      throw new RingsetError('FORBIDDEN', text)
    }
    if (method.reveals === 'directory') requireAction(this.#ports.config, 'find', '')
    // `Sync` uses a connection to a gateway, which enforces the guest rules itself.
    if (caller.bot !== undefined || described === ServerApi.method.sync) return
    if (!(await this.#users.isGuest(uid))) return
    if (!method.callers.includes('guest'))
      throw new RingsetError('FORBIDDEN', `a guest cannot call ${described.name}`)
    await this.#ports.guestScopes.requireReadable(uid, sessionsOf(method.names, request, uid))
  }

  /** Rejects with USER_UNKNOWN. Users and bots skip this: they must not learn who exists. */
  async requireUsers({ method }: Invocation, request: object, call: Call): Promise<void> {
    const isExact = 'exact' in request && request.exact === true
    if (isExact || call.caller.actsAs !== undefined) return
    await refuseMistakenUids(call, targetsOf(method.names, request))
  }

  /**
   * Rejects with FORBIDDEN, BANNED, BANNED_BY_OPERATOR and TENANT_NOT_ISOLATED. Users and bots skip
   * this, because authentication covers them.
   */
  async checkUsers({ described, method }: Invocation, request: object, call: Call): Promise<void> {
    if (call.caller.actsAs !== undefined) return
    await refuseCreator(call, method, request)
    if (call.caller.key?.tenant) await this.#refuseBanned(authorsOf(described, method, request))
    for (const uid of valuesWith(method.names, ['client'], request)) await checkClient(call, uid)
  }

  async #refuseBanned(authors: readonly string[]): Promise<void> {
    for (const uid of new Set(authors.filter(isUid))) {
      if (await this.#users.hasOperatorBan(uid)) {
        throw new RingsetError('BANNED_BY_OPERATOR', `the operator has banned ${uid}`)
      }
    }
  }
}

function authorsOf(described: DescMethod, method: AnyMethod, request: object): readonly string[] {
  if (method.authors) return method.authors(request)
  if (described.idempotency === MethodOptions_IdempotencyLevel.NO_SIDE_EFFECTS) return []
  return [actorOf(method.names, request) ?? '']
}

/** Makes the checks that the user's own token would have to pass. */
async function checkClient(call: Call, uid: string): Promise<void> {
  checkUid(uid)
  requireIsolation(call)
  await refuseRetired(call, uid)
  const { users } = await call.asBackend().request(uid, 'LOOKUP', { uids: [uid] })
  if (users[0]!.bannedSinceMs > 0) throw new RingsetError('BANNED')
}
