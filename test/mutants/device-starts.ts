import { isFrom } from '@ringset/protocol'
import type { Mutant } from './mutant.ts'
import { calm } from './pushed-messages.ts'

const withNewDevices = { ...calm, users: 4, backends: 0, newDevices: true }

/** Defects in the shortcuts that large accounts take. */
export const startMutants: readonly Mutant[] = [
  {
    name: 'start-time-ahead',
    breaks: 'The start time of a new device lies in the future.',
    noticedBy: ['skipped'],
    world: withNewDevices,
    tamper: () => ({
      packet(sent) {
        if (sent.kind !== 'SYNC_OK' || !sent.payload.startMs) return sent
        return { ...sent, payload: { ...sent.payload, startMs: sent.payload.startMs + 3_000 } }
      }
    })
  },
  {
    name: 'former-changes-withheld',
    breaks: "A slot's old set tells the new one that nothing has changed.",
    noticedBy: ['heartbeat'],
    world: {
      ...withNewDevices,
      sets: 2,
      sendEveryMs: 1_500,
      pushLoss: 0.5,
      faults: [{ kind: 'moveSlots', everyMs: 300 }]
    },
    tamper: () => ({
      packet(sent, { to }) {
        if (sent.kind !== 'SYNC_OK' || !isFrom(to, 'router')) return sent
        return { ...sent, payload: { ...sent.payload, heads: [], compare: false } }
      }
    })
  }
]
