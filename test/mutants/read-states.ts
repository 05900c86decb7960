import type { Mutant } from './mutant.ts'

/** Users write and read in two sets, without faults. */
const busy = { sets: 2, users: 6, sendEveryMs: 100, faults: [], tiny: false, tokenMs: 0 } as const

export const readStateMutants: readonly Mutant[] = [
  {
    name: 'early-receipts',
    breaks: 'A gateway reports one more message than a device has.',
    noticedBy: ['receipts'],
    world: busy,
    tamper: () => ({
      packet: sent => {
        if (sent.kind !== 'RECEIPTS') return sent
        const items = sent.payload.items.map(item => ({ ...item, msgid: item.msgid + 1 }))
        return { ...sent, payload: { items } }
      }
    })
  },
  {
    name: 'changes-unreported',
    breaks: 'The answer to a PING lacks the sessions that have changed since its position.',
    noticedBy: ['heartbeat'],
    world: { ...busy, pushLoss: 0.5, heartbeatMaxMs: 2_000 },
    tamper: () => ({
      packet: sent =>
        sent.kind === 'SYNC_OK' ? { ...sent, payload: { ...sent.payload, heads: [] } } : sent
    })
  },
  {
    name: 'lost-notices',
    breaks: 'A lost notice is not repeated with the answer to the next PING.',
    noticedBy: ['read-state'],
    world: busy,
    tamper: () => ({
      packet: sent => {
        if (sent.kind === 'NOTIFY') return undefined
        if (sent.kind !== 'SYNC_OK') return sent
        return { ...sent, payload: { ...sent.payload, reads: [] } }
      }
    })
  }
]
