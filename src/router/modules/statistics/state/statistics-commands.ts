import { struct } from '@ringset/base/encoding'
import { commandsFor } from '#kernel/state/commands/command.ts'
import type { StatisticsState } from './daily-counts.ts'

const { command } = commandsFor<StatisticsState>()

export const statisticsCommands = {
  /** Makes the daily counts exclude probes and names that never connect, from this entry on. */
  countRealUsers: command({
    number: 122,
    isHousekeeping: true,
    layout: struct({}),
    apply({ dailyCounts }, _, { rows }) {
      dailyCounts.startCountingRealUsers(rows)
      return {}
    }
  })
}
