import type { KernelShares } from '#kernel/kernel.ts'
import type { KernelTerm } from '#kernel/leader/term.ts'
import type { Host } from './host.ts'
import type { RouterState } from './router-state.ts'

/** What the parts of one term share: see `KernelTerm`. */
export interface Term extends KernelTerm, Host {
  readonly machine: RouterState
  lasting<T>(create: (host: Host) => T): T
}

/** What a subject adds to the term. */
export type SharesOf<Subject extends { leader(term: never): { shares: object } }> = ReturnType<
  Subject['leader']
>['shares']

/** The term that a subject of the conversation gets, with the shares of earlier subjects. */
export type SubjectTerm<Shares = unknown> = Term & KernelShares & Shares
