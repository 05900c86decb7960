import { struct, uint } from '@ringset/base/encoding'
import { name } from '@ringset/protocol/packets'
import { featureLevels } from '@ringset/routing-table'
import { command, ownerCommand } from '../kernel-state.ts'
import { owned } from './command.ts'

/** The commands that hand out numbers and timestamps which only increase. */
export const sequenceCommands = {
  raiseSequence: ownerCommand({
    number: 8,
    isHousekeeping: false,
    names: ({ name }) => [name],
    layout: struct({ ...owned, name, step: uint() }),
    apply: ({ sequences, eras }, { slot, name, step }, { rows }) =>
      sequences.raise(rows, slot, name, step, eras.get(rows, slot))
  }),

  /** Gives later entries at least this timestamp, so that a new device can start just below it. */
  raiseTimeFloor: command({
    number: 128,
    isHousekeeping: true,
    level: featureLevels.timeFloors,
    layout: struct({ floorMs: uint(), limitMs: uint() }),
    example: { floorMs: 78, limitMs: 60_077 },
    apply({ timeFloor }, { floorMs, limitMs }, { rows }) {
      timeFloor.raise(rows, floorMs, limitMs)
      return {}
    }
  })
}
