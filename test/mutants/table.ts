import { storedTable, tableFormat, tableRow } from '@ringset/arbiter'
import { type ReplicaApi, rowContent, storedRow } from '@ringset/raft'
import type { TableKeeper, TableView } from '@ringset/routing-table'
import {
  createTableKeeper,
  decodeTable,
  encodeTable,
  isDelta,
  peekTable
} from '@ringset/routing-table/codec'
import { ArbiterMachine } from '../../src/arbiter/arbiter-machine.ts'
import { peekDelta } from '../../src/routing-table/table-delta.ts'
import type { SimProcess } from '../../src/verify/sim/cluster/sim-process.ts'
import type { Tampering } from '../../src/verify/sim/tampering.ts'
import { arbiterGroup } from '../../src/verify/sim/topology.ts'
import type { World } from '../../src/verify/sim/world.ts'
import { type Mutant, withMethods } from './mutant.ts'

export const tableMutants: readonly Mutant[] = [
  {
    name: 'epoch-by-proposer',
    breaks: 'The proposer of a table chooses its epoch, instead of the log (E-1).',
    noticedBy: ['epochs', 'liveness', 'state-machine'],
    world: {
      faults: [
        { kind: 'storm', everyMs: 500 },
        { kind: 'moveSlots', everyMs: 100 }
      ],
      tiny: false
    },
    tamper: countsBeforehand
  },
  {
    name: 'epoch-back',
    breaks: 'A process adopts an older routing table than its own (E-2).',
    noticedBy: ['epochs'],
    world: {
      carry: 'always',
      tiny: false,
      faults: [
        { kind: 'crash', everyMs: 1_000 },
        { kind: 'cutOneWay', everyMs: 500 },
        { kind: 'isolate', everyMs: 1_000 }
      ]
    },
    tamper: () => ({ keeper: takesOlder })
  },
  {
    name: 'epoch-reused',
    breaks: 'The arbiter gives two successive routing tables the same epoch (E-3).',
    noticedBy: ['epochs', 'liveness'],
    world: { faults: [{ kind: 'crash', everyMs: 1_000 }], tiny: false },
    tamper: reusesEpochs
  },
  {
    name: 'late-tables-lost',
    breaks: 'A process that misses the push of a table never receives it (E-7).',
    noticedBy: ['liveness'],
    world: {
      faults: [
        { kind: 'isolate', everyMs: 500 },
        { kind: 'moveSlots', everyMs: 100 }
      ]
    },
    tamper: refusesLate
  },
  {
    name: 'adopted-unheard',
    breaks: 'A process does not pass every third adopted table to its roles (E-8).',
    noticedBy: ['liveness', 'presence', 'copies', 'loss'],
    world: { faults: [{ kind: 'moveSlots', everyMs: 100 }], tiny: false },
    tamper: () => ({ keeper: skipsNotifications })
  }
]

const freshMs = 30

function refusesLate(world: World): Tampering {
  const madeMs = new Map<number, number>()
  return {
    keeper: keeper =>
      withMethods(keeper, {
        adopt: encoded => {
          const { epoch } = isDelta(encoded) ? peekDelta(encoded) : peekTable(encoded)
          const nowMs = world.kernel.nowMs()
          const first = madeMs.get(epoch) ?? nowMs
          madeMs.set(epoch, first)
          return nowMs - first > freshMs ? 'same' : keeper.adopt(encoded)
        }
      })
  }
}

function skipsNotifications(keeper: TableKeeper): TableKeeper {
  return withMethods(keeper, {
    onAdopted: listener =>
      keeper.onAdopted(view => {
        if (view.epoch % 3 !== 0) listener(view)
      })
  })
}

/** The proposer of an entry decides its epoch: one more than in its own table. */
function countsBeforehand(): Tampering {
  const said = new Map<string, number>()
  return {
    replica: (replica, { group }) => {
      if (group !== arbiterGroup) return replica
      return withMethods(replica, {
        propose: (data, done) => {
          const row = storedTable(key => replica.getRow(key))
          if (row !== undefined) said.set(data.toString('latin1'), decodeTable(row).epoch + 1)
          return replica.propose(data, done)
        }
      })
    },
    machine: machine => {
      if (!(machine instanceof ArbiterMachine)) return machine
      const { apply } = machine
      machine.apply = (index, data, rows) =>
        apply.call(machine, index, data, {
          get: key => rows.get(key),
          add: (key, value) => rows.add(key, value),
          delete: key => rows.delete(key),
          put: (key, value) => {
            const epoch = said.get(data.toString('latin1'))
            const counted = key === tableRow && epoch !== undefined && Buffer.isBuffer(value)
            rows.put(key, counted ? withEpoch(value, () => epoch) : value)
          }
        })
      return machine
    }
  }
}

/** Tables are published with the epoch of their row, while the state machine continues to count. */
function reusesEpochs(): Tampering {
  const replicas = new Map<SimProcess, ReplicaApi>()
  return {
    replica: (replica, { group, process }) => {
      if (group !== arbiterGroup) return replica
      replicas.set(process, replica)
      return withMethods(replica, {
        getRow: key => {
          const row = replica.getRow(key)
          return key === tableRow && row !== undefined
            ? withEpoch(row, epoch => Math.ceil(epoch / 2))
            : row
        }
      })
    },
    machine: (machine, { process }) => {
      if (!(machine instanceof ArbiterMachine)) return machine
      const { table } = machine
      machine.table = getRow =>
        table.call(machine, key => replicas.get(process)?.getRow(key) ?? getRow(key))
      return machine
    }
  }
}

function withEpoch(row: Buffer, change: (epoch: number) => number): Buffer {
  const table = decodeTable(rowContent(tableFormat, row))
  return storedRow(tableFormat, encodeTable({ ...table, epoch: change(table.epoch) }))
}

function takesOlder(keeper: TableKeeper): TableKeeper {
  const listeners: ((view: TableView) => void)[] = []
  const tell = (view: TableView): void => {
    for (const listener of listeners) listener(view)
  }
  let current = keeper
  current.onAdopted(tell)
  return {
    view: () => current.view(),
    onAdopted: listener => listeners.push(listener),
    updateFrom: epoch => current.updateFrom(epoch),
    adopt: encoded => {
      if (isDelta(encoded)) return current.adopt(encoded)
      if (peekTable(encoded).epoch < current.view().epoch) {
        current = createTableKeeper()
        current.onAdopted(tell)
      }
      return current.adopt(encoded)
    }
  }
}
