import { RingsetError } from '../../../base/errors.ts'
import type { ClusterConfig } from '../../../config/schema/schema.ts'
import type { AnswerKind, PayloadOf, RequestKind } from '../../../protocol/packets/kinds.ts'
import type { TableView } from '../../../protocol/table/table-view.ts'
import type { BackendCalls } from '../../../sdk/backend/logic-client.ts'
import type { Accounts } from '../../foundation/accounts/accounts.ts'
import type { Directory } from '../../foundation/directory/directory.ts'
import type { Records } from '../../foundation/records/records.ts'
import type { Sets } from '../../foundation/records/sets.ts'

/** What the services for joining and leaving use of their node. */
export interface TeamPorts {
  /** Changes in place. */
  readonly config: ClusterConfig
  /** The calls of `LogicClient`, with all permissions. */
  readonly backend: BackendCalls
  readonly directory: Directory
  readonly accounts: Accounts
  readonly records: Records
  table(): TableView
  /** Sends a request to the set of a uid, group, room or slot. */
  request<K extends RequestKind>(
    name: string | number,
    kind: K,
    payload: PayloadOf<K>
  ): Promise<PayloadOf<AnswerKind<K>>>
}

/** Throws FEATURE_DISABLED below feature level 3. */
export function requireSets({ records: { sets } }: TeamPorts): Sets {
  if (sets === undefined) throw new RingsetError('FEATURE_DISABLED')
  return sets
}

export async function isBanned({ backend }: TeamPorts, uid: string): Promise<boolean> {
  return (await backend.lookup([uid]))[0]!.bannedSinceMs > 0
}

/** For `catch`: throws the error again, unless it has one of these codes. */
export const ignoring =
  (...codes: RingsetError['code'][]) =>
  (error: RingsetError): undefined => {
    if (!codes.includes(error.code)) throw error
  }
