import type { Instruments } from '@ringset/base'
import type { ClusterConfig } from '@ringset/control/config'
import type { Feature } from '@ringset/protocol/features'
import type { PayloadOf } from '@ringset/protocol/packets'
import type { TableView } from '@ringset/routing-table'
import type { Creation } from '@ringset/routing-table/access'
import type { Accounts } from '../accounts/accounts.ts'
import type { Budgets } from '../budgets/budgets.ts'
import type { GuestScopes } from '../callers/guest-scopes.ts'
import type { UserKeys } from '../callers/user-keys.ts'
import type { Directory } from '../directory/directory.ts'
import type { Records } from '../records/records.ts'
import type { CreationSource } from './creation-source.ts'
import type { NodeBackend } from './node-backend.ts'
import type { UserCalls } from './user-calls.ts'

/** The arbiter's calls that services may make. The node checks them against its interface. */
interface TableCalls {
  changeAccess(request: {
    change: 'suspend' | 'resume'
    tenant: string
    sets: string[]
  }): Promise<{ epoch: number }>
  changeCreation(
    request: Creation & { change: 'assign' | 'restrict' | 'lift' }
  ): Promise<{ epoch: number }>
  revokeApiKey(request: { hash: string }): Promise<{ epoch: number }>
}

/** The node services available to a feature: see docs/internals/extending.md and ADR 209. */
export interface ServiceContext extends Instruments {
  /** The live configuration, which is updated in place. */
  readonly config: ClusterConfig
  readonly records: Records
  readonly budgets: Budgets
  readonly directory: Directory
  readonly accounts: Accounts
  readonly guestScopes: GuestScopes
  table(): TableView
  /** The enabled features, as reported to clients. */
  enabledFeatures(): Feature[]
  /** Undefined if the program has no feature that issues such keys. */
  userKeys(): Promise<UserKeys | undefined>
  creationSources(): Promise<CreationSource[]>
  /** Resolves once the nodes that respond have the change: see `withCreation` in the arbiter. */
  changeCreation(change: 'assign' | 'restrict' | 'lift', creation: Creation): Promise<void>
  /**
   * Makes a call at the arbiter leader, and resolves once the nodes that respond have its table.
   */
  changeTable(call: (calls: TableCalls) => Promise<{ epoch: number }>): Promise<void>
  /** Whether this node is in a drained zone. It should then release its leases. */
  isDrained(): boolean
  /**
   * Returns an interface that acts with a user's permissions. Bans, blocks, quotas, tenants, guests
   * and the hook apply.
   */
  asUser(uid: string): UserCalls
  /**
   * Returns an interface that acts with full permissions. Use it only for actions of an operator or
   * of the cluster itself.
   */
  asBackend(): NodeBackend
  /** Copies a file that the user may read to a new upload in its conversation. Returns the id. */
  copyFile(uid: string, file: { session: string; id: string }): Promise<string>
  /** Fire-and-forget: there is no response and no retry. */
  signal(payload: PayloadOf<'SIGNAL'>): void
}
