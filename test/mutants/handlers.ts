import type { Mutant } from './mutant.ts'

const world = { handlers: true, users: 4, backends: 0, sendEveryMs: 1_500 } as const

export const handlerMutants: readonly Mutant[] = [
  {
    name: 'recovery-runs',
    breaks: 'A gateway lets any instance run a request whose client only asks for its result.',
    noticedBy: ['handlers'],
    world: { ...world, faults: [{ kind: 'clientReset', everyMs: 100 }] },
    tamper: () => ({
      packet: sent =>
        sent.kind === 'HANDLE' && sent.payload.mode === 'recover'
          ? { ...sent, payload: { ...sent.payload, mode: 'keyed', accepts: 'any' } }
          : sent
    })
  },
  {
    name: 'stable-by-one-gateway',
    breaks: 'The arbiters replace a stable version although gateways still have its instances.',
    noticedBy: ['stable-version'],
    world: { ...world, faults: [] },
    tamper: () => ({
      packet: sent => {
        if (sent.kind === 'STABLE_CHECK_OK') return { ...sent, payload: { hasEnded: [true] } }
        if (sent.kind !== 'STABLE_REPORT') return sent
        const { changes } = sent.payload
        const wrong = changes.map(change => ({ ...change, from: change.to, to: '1' }))
        return { ...sent, payload: { changes: [...changes, ...wrong] } }
      }
    })
  }
]
