import type { MethodName } from '@ringset/net/rpc/api-calls.ts'
import type { FastifyRequest } from 'fastify'
import type { Caller, Callers } from '../callers/callers.ts'
import type { Records } from '../records/records.ts'
import type { Devices } from '../sign-in/devices.ts'
import type { SignIn } from '../sign-in/sign-in.ts'
import type { SignInHooks } from '../sign-in/sign-in-hooks.ts'
import type { ServiceRoutes } from './service-routes.ts'

/** A call of the server API by a user whose token and role the entry point has checked. */
export interface EntryCall extends Caller {
  readonly asAdministrator: boolean
  readonly idempotencyKey: string | undefined
}

/** What an entry point gives to each of its services. */
export interface EntryContext {
  readonly routes: ServiceRoutes
  readonly records: Records
  readonly callers: Callers
  readonly signIns: SignInHooks
  /** These two are for services that are a sign-in method. */
  readonly devices: Devices
  readonly verifier: SignIn
  /** See `serveMethods`. The request and the answer are JSON values. */
  callMethod(call: EntryCall, name: MethodName, request: object): Promise<object>
  /** Gives an upload or a download another minute. */
  extendDeadline(request: FastifyRequest): void
}

/** Adds routes below `/v1` to an entry point. Called once for each entry point, at its start. */
export type EntryService = (context: EntryContext) => void | Promise<void>
