import type { Mutant } from './mutant.ts'

export const historyMutants: readonly Mutant[] = [
  {
    name: 'reads-from-copy',
    breaks: "History is read from the copy in the reader's set, and not marked as stale.",
    noticedBy: ['reads'],
    world: { sets: 2, faults: [{ kind: 'reset', everyMs: 500 }], sendEveryMs: 100, tiny: false },
    tamper: () => ({
      packet: (sent, { from, to }) => {
        if (sent.kind === 'HISTORY_READ' && from.startsWith('transfer/'))
          return { ...sent, payload: { ...sent.payload, copy: true } }
        if (sent.kind !== 'HISTORY_READ_OK' || !to.startsWith('transfer/')) return sent
        return { ...sent, payload: { ...sent.payload, stale: false } }
      }
    })
  }
]
