import type { Action } from './api/actions.ts'
import type { Plan } from './api/console-api.ts'
import type { ConsoleHost } from './console-host.ts'
import type { Observer } from './observer.ts'
import type { Prepared } from './tasks.ts'

export type Of<Name extends Action['do']> = Action & { readonly do: Name }

/** Where and by whom a change is requested. */
export interface Scene {
  readonly place: ConsoleHost
  readonly observer: Observer
  /** The name recorded in the audit log. */
  readonly actor: string
  /** Undefined in demo mode. */
  readonly uid: string | undefined
}

export type Preparation = Promise<Omit<Plan, 'action'> & Prepared & { readonly action?: Action }>
