import type { FastifyRequest } from 'fastify'
import type { Callers } from '../callers/callers.ts'
import type { Records } from '../records/records.ts'
import type { Devices } from '../sign-in/devices.ts'
import type { SignIn } from '../sign-in/sign-in.ts'
import type { SignInHooks } from '../sign-in/sign-in-hooks.ts'
import type { ServiceRoutes } from './service-routes.ts'

/** What an entry point gives to each of its services. */
export interface EntryContext {
  readonly routes: ServiceRoutes
  readonly records: Records
  readonly callers: Callers
  readonly signIns: SignInHooks
  /** These two are for services that are a sign-in method. */
  readonly devices: Devices
  readonly verifier: SignIn
  /** Gives an upload or a download another minute. */
  extendDeadline(request: FastifyRequest): void
}

/** Adds routes below `/v1` to an entry point. Called once for each entry point, at its start. */
export type EntryService = (context: EntryContext) => void | Promise<void>
