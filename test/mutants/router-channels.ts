import { decodeMessage, encodeMessage } from '@ringset/protocol/content'
import type { Channels } from '../../src/router/kernel/state/channels.ts'
import { isState } from '../../src/router/kernel/state/sessions/session-state.ts'
import { RouterMachine } from '../../src/router/router-machine.ts'
import type { Tampering } from '../../src/verify/sim/tampering.ts'
import type { Mutant } from './mutant.ts'

const crossings = {
  users: 8,
  sendEveryMs: 100,
  backends: 0,
  tiny: false,
  faults: [{ kind: 'crash', everyMs: 500 }]
} as const

export const channelMutants: readonly Mutant[] = [
  {
    name: 'channel-skips',
    breaks: 'A set sometimes counts a channel position as applied that it has not received.',
    noticedBy: ['liveness', 'copies', 'loss', 'read-state'],
    world: { ...crossings, faults: [], sendEveryMs: 1_500 },
    tamper: () =>
      ofChannels(channels => {
        const { setApplied } = channels
        channels.setApplied = (rows, sourceSet, position) =>
          setApplied.call(channels, rows, sourceSet, position % 7 === 0 ? position + 1 : position)
      })
  },
  {
    name: 'channel-repeats',
    breaks: 'A channel item is applied a second time instead of the next one.',
    noticedBy: ['reassigned', 'copies', 'duplicates', 'times'],
    world: { ...crossings, diskMeanMs: 8, faults: [] },
    tamper: () => ({
      packet: sent => {
        if (sent.kind !== 'CHANNEL') return sent
        const items = sent.payload.items.map((item, i, all) => {
          const before = all[i - 1]
          if (before?.session !== item.session) return item
          if (isState(before.message) || isState(item.message)) return item
          const { msgid } = decodeMessage(item.message)
          return { ...item, message: encodeMessage({ ...decodeMessage(before.message), msgid }) }
        })
        return { ...sent, payload: { ...sent.payload, items } }
      }
    })
  }
]

function ofChannels(change: (channels: Channels) => void): Tampering {
  return {
    machine: machine => {
      if (machine instanceof RouterMachine) change(machine.channels)
      return machine
    }
  }
}
