import type { KernelTerm } from '#kernel/leader/term.ts'
import type { Host } from './host.ts'
import type { DeletionClock } from './retention/leader/deletion-clock.ts'
import type { RouterState } from './router-state.ts'

/** What the parts of one term share: see `KernelTerm`. */
export interface Term extends KernelTerm, Host {
  readonly machine: RouterState
  readonly clock: DeletionClock
  lasting<T>(create: (host: Host) => T): T
}
