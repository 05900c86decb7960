import { RaftState } from '../../src/raft/state.ts'
import type { Tampering } from '../../src/verify/sim/tampering.ts'
import type { Defects } from './mutant.ts'

/** Wraps a Raft core mutation in a simulation hook. */
export function reachingCore({ core: change, ...tampering }: Defects): Tampering {
  if (change === undefined) return tampering
  return {
    ...tampering,
    createReplica: create => {
      const { made, core } = withCore(create)
      change(core)
      return made
    }
  }
}

/**
 * The result of `make`, and the state of the Raft core that was created meanwhile, which is
 * otherwise private.
 */
function withCore<T>(make: () => T): { readonly made: T; readonly core: RaftState } {
  const { useMembership } = RaftState.prototype
  let core: RaftState | undefined
  // Called by the constructor.
  RaftState.prototype.useMembership = function (this: RaftState, membership) {
    core ??= this
    useMembership.call(this, membership)
  }
  try {
    return { made: make(), core: core! }
  } finally {
    RaftState.prototype.useMembership = useMembership
  }
}
