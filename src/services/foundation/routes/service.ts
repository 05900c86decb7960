import type { MethodName } from '@ringset/net/rpc'
import type { FastifyRequest } from 'fastify'
import type { Caller, Callers } from '../callers/callers.ts'
import type { Records } from '../records/records.ts'
import type { Devices } from '../sign-in/devices.ts'
import type { SignIn } from '../sign-in/sign-in.ts'
import type { SignInHooks } from '../sign-in/sign-in-hooks.ts'
import type { ServiceRoutes } from './service-routes.ts'

/** A server API call by a user whose token and role the entry point has checked. */
export interface EntryCall extends Caller {
  readonly asAdministrator: boolean
  readonly idempotencyKey: string | undefined
  /**
   * The fields that the entry point has added or changed, with the values that the caller sent. A
   * retry is recognized by these values, because another entry point may fill in different ones.
   */
  readonly asSent: object
}

/** What an entry point gives to each of its services. */
export interface EntryContext {
  readonly routes: ServiceRoutes
  readonly records: Records
  readonly callers: Callers
  readonly signIns: SignInHooks
  /** `devices` and `verifier` are for services that implement a sign-in method. */
  readonly devices: Devices
  readonly verifier: SignIn
  /** See `serveMethods`. The request and the response are JSON values. */
  callMethod(
    call: EntryCall,
    name: MethodName,
    request: object
  ): Promise<{ answer: object; isReplayed?: boolean }>
  /** Extends the deadline of an upload or download by a minute. */
  extendDeadline(request: FastifyRequest): void
}

/** Adds routes below `/v1` to an entry point. Called once for each entry point, at startup. */
export type EntryService = (context: EntryContext) => void | Promise<void>
