import { bool, id48, optional, struct, text } from '@ringset/base/encoding'
import { setMark } from '@ringset/protocol'
import { name } from '@ringset/protocol/packets'
import { command } from '../kernel-state.ts'

/** The log commands of rollback detection. kernel/leader/fence/fence.ts explains the mechanism. */
export const fenceCommands = {
  /** A leader's first command. Starts the branch that devices' log positions refer to. */
  beginBranch: command({
    number: 220,
    isHousekeeping: false,
    layout: struct({ id: id48() }),
    apply({ branches, index }, { id }, { rows }) {
      branches.begin(rows, id, index)
      return {}
    }
  }),

  /**
   * Like `beginBranch`, and also records the branch in `SetHistory`, so that marks and events can
   * name it. For `isStart`, see `SetHistory.begin`.
   */
  beginWitnessedBranch: command({
    number: 221,
    isHousekeeping: false,
    layout: struct({ id: id48(), isStart: bool() }),
    apply({ branches, history, index }, { id, isStart }, { rows }) {
      branches.begin(rows, id, index)
      history.begin(rows, id, index, isStart)
      return {}
    }
  }),

  /** Like `beginWitnessedBranch`. It also notes how many messages precede the branch. */
  beginCountedBranch: command({
    number: 228,
    isHousekeeping: true,
    layout: struct({ id: id48(), isStart: bool() }),
    apply({ branches, history, index }, { id, isStart }, { rows }) {
      branches.begin(rows, id, index)
      history.begin(rows, id, index, isStart)
      history.countBranch(rows, index)
      return {}
    }
  }),

  /** Lifts a fence whose proofs came from a history that no witness has any more. */
  liftFence: command({
    number: 229,
    isHousekeeping: true,
    layout: struct({}),
    apply({ history }, _, { rows }) {
      if (history.mayLiftFence(rows)) history.liftFence(rows)
      return {}
    }
  }),

  /**
   * Records that the set has started serving before all witnesses responded, or that the last
   * witness has now responded.
   */
  setUnchecked: command({
    number: 227,
    isHousekeeping: true,
    layout: struct({ isUnchecked: bool() }),
    apply({ history }, { isUnchecked }, { rows }) {
      history.setUnchecked(rows, isUnchecked)
      return {}
    }
  }),

  /** Stores the mark of another set. */
  witness: command({
    number: 222,
    isHousekeeping: true,
    layout: struct({ setId: name, clusterId: text(12), mark: setMark }),
    apply({ history }, { setId, clusterId, mark }, { rows }) {
      history.witness(rows, setId, clusterId, mark)
      return {}
    }
  }),

  /**
   * Fences the set. A deposed leader also lacks entries that witnesses know, but it cannot commit
   * this command: those entries contradict its log.
   */
  fence: command({
    number: 223,
    isHousekeeping: true,
    layout: struct({ witness: name, lost: optional(setMark) }),
    apply({ history }, { witness, lost }, { rows }) {
      history.addProof(rows, witness, lost)
      return {}
    }
  })
}
