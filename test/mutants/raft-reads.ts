import { type Mutant, withMethods } from './mutant.ts'

/** Backends read continuously, and leaders are disconnected without noticing it. */
const readers = {
  faults: [{ kind: 'isolate', everyMs: 200 }],
  users: 4,
  sendEveryMs: 1_500,
  backends: 6,
  diskMinMs: 0.1,
  diskMeanMs: 0.2,
  latencyMinMs: 0.05,
  latencyMeanMs: 0.1,
  tiny: false
} as const

export const readMutants: readonly Mutant[] = [
  {
    name: 'unconfirmed-reads',
    breaks: 'A leader serves reads without confirming that it still leads.',
    noticedBy: ['session-log', 'sequences'],
    world: readers,
    tamper: () => ({
      replica: (replica, { process }) =>
        withMethods(replica, {
          read: done => {
            if (!replica.leading()) return 'notLeader'
            process.soon(() => done(true))
            return undefined
          }
        })
    })
  },
  {
    name: 'early-reads',
    breaks: 'A new leader serves before an entry of its own term is committed and applied.',
    // The assertion fails when the leader works on an outbox whose entries it has not all applied.
    noticedBy: ['session-log', 'sequences', 'reads', 'an unacknowledged outbox block exists'],
    world: { ...readers, faults: [{ kind: 'crash', everyMs: 200 }], diskMeanMs: 8 },
    tamper: () => ({
      core: state => {
        state.committedInTerm = () => true
      },
      replica: (replica, { replicaId }) =>
        withMethods(replica, { leading: () => replica.leader() === replicaId })
    })
  }
]
