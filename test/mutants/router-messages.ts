import { Prng } from '@ringset/base'
import type { Rows, StateMachine } from '@ringset/raft'
import { RouterMachine } from '../../src/router/router-machine.ts'
import type { Tampering } from '../../src/verify/sim/tampering.ts'
import { type Mutant, withMethods } from './mutant.ts'

/** Leaders change and responses are lost, so that clients retry. */
const retries = {
  faults: [
    { kind: 'crash', everyMs: 500 },
    { kind: 'reset', everyMs: 300 },
    { kind: 'clientReset', everyMs: 1_000 }
  ],
  users: 6,
  sendEveryMs: 100,
  diskMeanMs: 8,
  latencyMeanMs: 8,
  tiny: false
} as const

const generationRow = 'group/mutant-generation'

export const messageMutants: readonly Mutant[] = [
  {
    name: 'skips-entry',
    breaks: 'A replica sometimes skips a committed entry.',
    noticedBy: ['state-machine'],
    world: { users: 6, sendEveryMs: 100, faults: [] },
    tamper: () => ({
      machine: (machine, { process, replicaId }) => {
        const random = new Prng(process.bootId, `mutant ${replicaId}`)
        return withMethods(machine, {
          apply: (index, data, rows) =>
            random.below(200) === 0 ? [] : machine.apply(index, data, rows)
        })
      }
    })
  },
  {
    name: 'dedup-forgotten',
    breaks: 'After a leader change, a set has lost its deduplication data.',
    noticedBy: ['duplicates', 'reassigned', 'session-log'],
    world: retries,
    tamper: forgetsWithLeader
  },
  {
    name: 'keys-evicted',
    breaks: 'Newer idempotency keys evict older ones within their window.',
    noticedBy: ['kept-keys'],
    world: { replays: true, users: 2, backends: 0, tiny: false, faults: [] },
    tamper: () => ({
      machine: machine => {
        if (machine instanceof RouterMachine) machine.keptKeys.add = () => {}
        return machine
      }
    })
  },
  {
    name: 'permit-ignored',
    breaks: 'A message is stored although its permit was used or revoked.',
    noticedBy: ['permits'],
    world: { permits: true, users: 2, backends: 0, faults: [] },
    tamper: () => ({ machine: ignoringPermits })
  },
  {
    name: 'permit-ignored-silently',
    breaks: 'A message is stored without an open permit, and no acknowledgement reveals it.',
    noticedBy: ['permits'],
    world: { permits: true, retention: true, keptMessages: 2, users: 2, backends: 0, faults: [] },
    tamper: () => ({
      machine: ignoringPermits,
      packet: (sent, { to }) =>
        sent.kind === 'APPEND_OK' && to === 'control/scheduler' ? undefined : sent
    })
  },
  {
    name: 'sequence-again',
    breaks: 'The position of a sequence is kept only in memory.',
    noticedBy: ['sequences'],
    world: { backends: 5, faults: [{ kind: 'crash', everyMs: 300 }], tiny: false },
    tamper: () => ({
      machine: machine => {
        if (!(machine instanceof RouterMachine)) return machine
        const { sequences } = machine
        const { raise } = sequences
        const ceilings = new Map<string, number>()
        sequences.raise = (rows, slot, name, step, era) => {
          raise.call(sequences, rows, slot, name, 0, era)
          const before = ceilings.get(name) ?? 0
          ceilings.set(name, before + step)
          return { first: before + 1, last: before + step }
        }
        return machine
      }
    })
  }
]

function ignoringPermits(machine: StateMachine): StateMachine {
  if (machine instanceof RouterMachine) machine.permits.isOpen = () => true
  return machine
}

/** All replicas lose the data at the same entry: the first that a leader proposes. */
function forgetsWithLeader(): Tampering {
  const firstEntries = new Set<string>()
  return {
    replica: replica => {
      let term = 0
      return withMethods(replica, {
        propose: (data, done) => {
          if (replica.term() !== term) firstEntries.add(data.toString('latin1'))
          term = replica.term()
          return replica.propose(data, done)
        }
      })
    },
    machine: machine =>
      forgetful(machine, (_, data, rows) => {
        const generation = rows.get(generationRow)?.readUInt32BE() ?? 0
        if (!firstEntries.has(data.toString('latin1'))) return generation
        const next = Buffer.alloc(4)
        next.writeUInt32BE(generation + 1)
        rows.put(generationRow, next)
        return generation + 1
      })
  }
}

/**
 * A state machine that loses its deduplication data whenever `generationAt` returns a new value for
 * an entry.
 */
function forgetful(
  machine: StateMachine,
  generationAt: (index: number, data: Buffer, rows: Rows) => number
): StateMachine {
  if (!(machine instanceof RouterMachine)) return machine
  const { dedup } = machine
  const { get } = dedup
  let generation = 0
  dedup.get = (rows, session, sender) => get.call(dedup, rows, session, `${generation} ${sender}`)
  return withMethods<StateMachine>(machine, {
    apply: (index, data, rows) => {
      generation = generationAt(index, data, rows)
      return machine.apply(index, data, rows)
    }
  })
}
