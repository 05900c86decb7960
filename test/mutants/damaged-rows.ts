import { damagedKey } from '@ringset/raft'
import { type Mutant, withMethods } from './mutant.ts'

const damaging = {
  faults: [{ kind: 'rowDamage', everyMs: 300 }],
  users: 4,
  backends: 0,
  sendEveryMs: 200,
  trailingEntries: 1_000,
  tiny: false,
  lasting: false,
  mixed: false
} as const

export const damageMutants: readonly Mutant[] = [
  {
    name: 'lacks-message',
    breaks: 'A leader lacks the third message of each conversation.',
    noticedBy: ['a timeline has no gap'],
    world: { ...damaging, faults: [], backends: 5 },
    tamper: () => ({
      replica: replica =>
        withMethods(replica, {
          getRow: key => (/\/timeline\/.*\/a3$/.test(key) ? undefined : replica.getRow(key))
        })
    })
  },
  {
    name: 'garbled-is-absent',
    breaks: 'A row that cannot be decoded counts as absent.',
    noticedBy: ['state-machine'],
    world: damaging,
    tamper: () => ({
      machine: machine =>
        withMethods(machine, {
          apply: (index, data, rows) => {
            const get = (key: string): Buffer | undefined => {
              const row = rows.get(key)
              return row?.[0] === 0xff ? undefined : row
            }
            return machine.apply(index, data, withMethods(rows, { get }))
          }
        })
    })
  },
  {
    name: 'skips-failed-entry',
    breaks: 'A replica goes on after an entry that it could not apply.',
    noticedBy: ['state-machine'],
    world: damaging,
    tamper: () => ({
      machine: machine =>
        withMethods(machine, {
          apply: (index, data, rows) => {
            try {
              return machine.apply(index, data, rows)
            } catch (error) {
              if (damagedKey(error) === undefined) throw error
              return []
            }
          }
        })
    })
  }
]
