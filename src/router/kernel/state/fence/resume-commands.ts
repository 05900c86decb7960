import { list, struct, u16, uint } from '@ringset/base/encoding'
import { name } from '@ringset/protocol/packets'
import { command } from '../kernel-state.ts'

/**
 * The log commands that resume a rolled-back set from the history that an operator has chosen.
 * `resumeSet` and `SessionRepair` explain the procedure.
 */
export const resumeCommands = {
  /**
   * Closes the set for the repair, begins a new era of msgids and lifts the fence. It is the first
   * command of the refounded Raft group. `slots` lists the slots that the routing table assigns to
   * this set.
   */
  resume: command({
    number: 232,
    isHousekeeping: false,
    layout: struct({ index: uint(), epoch: uint(), era: uint(), slots: list(u16()) }),
    apply(state, { index, epoch, era, slots }, { rows, space }) {
      const { ownership, eras, formerLogs, channels, gaps, divisions, history, resumption } = state
      ownership.resume(rows, space.slotCount, new Set(slots), epoch)
      for (const slot of ownership.slotsIn(rows, 'gone')) divisions.forget(rows, slot)
      for (const slot of slots) {
        eras.raise(rows, slot, era)
        formerLogs.resumed(rows, slot, epoch)
      }
      // Clear the outboxes and gaps, which may refer to messages from abandoned histories.
      // Afterwards, each session is announced and compared with its home again.
      for (const targetSet of channels.targetSets(rows)) {
        channels.acknowledge(rows, targetSet, channels.outbox(rows, targetSet).last)
      }
      for (const session of [...gaps.all(rows).keys()]) gaps.close(rows, session)
      history.liftFence(rows)
      history.setRelistedEra(rows, 0)
      resumption.touch(Object.assign(resumption.ofGroup(rows), { index, epoch, isRunning: true }))
      return { done: true }
    }
  }),

  /** Ends the resumption, so that the set serves its slots again. */
  resumed: command({
    number: 236,
    isHousekeeping: false,
    layout: struct({}),
    apply({ ownership, resumption }, _, { rows, space }) {
      const progress = resumption.ofGroup(rows)
      for (const slot of ownership.slotsIn(rows, 'imported')) {
        ownership.step(rows, space.slotCount, slot, 'take', progress.epoch, progress.epoch)
      }
      resumption.touch(Object.assign(progress, { isRunning: false }))
      return { done: true }
    }
  }),

  /** Restarts the channel from a set after `acked`, because one of the two sets was resumed. */
  restartInbox: command({
    number: 237,
    isHousekeeping: false,
    layout: struct({ sourceSet: name, epoch: uint(), acked: uint() }),
    apply({ channels, ownership }, { sourceSet, epoch, acked }, { rows }) {
      ownership.raiseRouteEpoch(rows, epoch)
      channels.restartInbox(rows, sourceSet, epoch, acked)
      return { done: true }
    }
  })
}
