import { reachingCore } from './core-of.ts'
import { damageMutants } from './damaged-rows.ts'
import { startMutants } from './device-starts.ts'
import { disputeMutants } from './disputes.ts'
import { groupMutants } from './groups.ts'
import { handlerMutants } from './handlers.ts'
import { historyMutants } from './history-reads.ts'
import { membershipMutants } from './membership.ts'
import type { Mutant } from './mutant.ts'
import { presenceMutants } from './presence.ts'
import { pushMutants } from './pushed-messages.ts'
import { logMutants } from './raft-log.ts'
import { readMutants } from './raft-reads.ts'
import { voteMutants } from './raft-votes.ts'
import { readStateMutants } from './read-states.ts'
import { rollbackMutants } from './rollbacks.ts'
import { channelMutants } from './router-channels.ts'
import { messageMutants } from './router-messages.ts'
import { searchMutants } from './search.ts'
import { moveMutants } from './slot-moves.ts'
import { storageMutants } from './storage.ts'
import { tableMutants } from './table.ts'
import { transferMutants } from './transfer.ts'
import { connectionMutants } from './user-connections.ts'
import { requestMutants } from './user-requests.ts'

/** All mutants. */
export const mutants: readonly Mutant[] = [
  ...voteMutants,
  ...logMutants,
  ...membershipMutants,
  ...readMutants,
  ...storageMutants,
  ...damageMutants,
  ...messageMutants,
  ...channelMutants,
  ...moveMutants,
  ...disputeMutants,
  ...rollbackMutants,
  ...presenceMutants,
  ...transferMutants,
  ...historyMutants,
  ...readStateMutants,
  ...searchMutants,
  ...groupMutants,
  ...tableMutants,
  ...pushMutants,
  ...startMutants,
  ...requestMutants,
  ...handlerMutants,
  ...connectionMutants
].map(mutant => ({ ...mutant, tamper: world => reachingCore(mutant.tamper(world)) }))

export function mutantNamed(name: string): Mutant {
  return mutants.find(mutant => mutant.name === name)!
}
