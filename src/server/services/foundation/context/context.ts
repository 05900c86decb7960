import type { Instruments } from '@ringset/core/base/ports.ts'
import type { PayloadOf } from '@ringset/core/protocol/packets/kinds.ts'
import type { Feature } from '@ringset/core/protocol/records/profile.ts'
import type { TableView } from '@ringset/core/protocol/table/table-view.ts'
import type { ClusterConfig } from '#config/schema/schema.ts'
import type { Accounts } from '../accounts/accounts.ts'
import type { Budgets } from '../budgets/budgets.ts'
import type { GuestScopes } from '../callers/guest-scopes.ts'
import type { UserKeys } from '../callers/user-keys.ts'
import type { Directory } from '../directory/directory.ts'
import type { Records } from '../records/records.ts'
import type { NodeBackend } from './node-backend.ts'
import type { UserCalls } from './user-calls.ts'

/** All that a feature uses of its node: see docs/internals/extending.md and ADR 209. */
export interface ServiceContext extends Instruments {
  /** Changes in place. */
  readonly config: ClusterConfig
  readonly records: Records
  readonly budgets: Budgets
  readonly directory: Directory
  readonly accounts: Accounts
  readonly guestScopes: GuestScopes
  table(): TableView
  /** The features that are on, as clients learn them. */
  enabledFeatures(): Feature[]
  /** Undefined if the program has no feature that issues such keys. */
  userKeys(): Promise<UserKeys | undefined>
  /** Whether this node is in a drained zone. It should then give up the leases that it has. */
  isDrained(): boolean
  /**
   * Calls with the permissions of a user. Bans, blocks, quotas, tenants, guests and the hook apply.
   */
  asUser(uid: string): UserCalls
  /** Calls with all permissions. Use them only for what an operator or the cluster itself does. */
  asBackend(): NodeBackend
  /** Copies a file that the user may read to a new upload in its conversation. Returns the id. */
  copyFile(uid: string, file: { session: string; id: string }): Promise<string>
  /** Without an answer, and without retries. */
  signal(payload: PayloadOf<'SIGNAL'>): void
}
