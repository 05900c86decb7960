import type { Packet } from '@ringset/protocol/packets'
import { relationOf } from '@ringset/raft'
import { slotPrefix } from '../../src/router/kernel/state/rows/row-keys.ts'
import { RouterMachine } from '../../src/router/router-machine.ts'
import { withRollback, withTimeTravel } from '../../src/verify/sim/swarm.ts'
import type { Mutant } from './mutant.ts'

const rollback = {
  ...withRollback,
  sets: 3,
  users: 6,
  sendEveryMs: 400,
  tiny: false,
  rollback: 'connected',
  faults: []
} as const

const timeTravel = { ...rollback, ...withTimeTravel, sets: 2, routers: 3, rollback: 'any' } as const

export const rollbackMutants: readonly Mutant[] = [
  {
    name: 'lineages-uncompared',
    breaks: 'A replica takes each message for one of its own history, and compares only terms.',
    noticedBy: ['lineage', 'rows', 'followers acknowledge only entries that were sent'],
    world: { ...timeTravel, shared: true, arbiters: 1 },
    tamper: () => ({
      replica: replica => {
        const step = replica.step.bind(replica)
        replica.step = message =>
          step({ ...message, branch: replica.lineage().branches.at(-1)?.id ?? 0 })
        return replica
      }
    })
  },
  {
    name: 'copies-uncompared',
    breaks: 'A resumed set does not see the copies of its sessions in the other sets.',
    noticedBy: ['copies', 'recovery'],
    world: timeTravel,
    tamper: () => ({ packet: withoutCopies })
  },
  {
    name: 'conflicts-kept',
    breaks: 'A set keeps a copy that conflicts with the chosen history.',
    noticedBy: ['copies'],
    world: { ...rollback, rollback: 'isolated' },
    tamper: () => ({
      packet: sent =>
        sent.kind === 'SLOT_READ' && sent.payload.part === 'drop'
          ? { ...sent, payload: { ...sent.payload, part: 'messages' } }
          : sent
    })
  },
  {
    name: 'drop-without-reset',
    breaks: 'A set drops a conflicting copy, but the devices of its users keep theirs.',
    noticedBy: ['recovery'],
    world: { ...rollback, rollback: 'isolated' },
    tamper: () => ({
      machine: machine => {
        if (machine instanceof RouterMachine) machine.resets.isDue = () => false
        return machine
      }
    })
  },
  {
    name: 'idle-branch-halts',
    breaks: 'A majority halts for a replica whose branch has only elections and housekeeping.',
    noticedBy: ['fence'],
    world: { ...timeTravel, shared: true, arbiters: 1, trailingEntries: 1_000 },
    tamper: () => ({
      replica: replica => {
        const step = replica.step.bind(replica)
        replica.step = message => {
          if (message.lineage === undefined) return step(message)
          const lineage = { ...message.lineage, lastChangeIndex: undefined }
          const isFork = relationOf(replica.lineage(), lineage) === 'diverged'
          const wantsAnswer = message.type !== 'lineage' || message.wantsAnswer
          step(isFork ? { ...message, type: 'lineage', wantsAnswer, lineage } : message)
        }
        return replica
      }
    })
  },
  {
    name: 'messages-yield',
    breaks: 'A branch with acknowledged messages counts as idle, and is discarded.',
    noticedBy: ['lineage'],
    world: { ...timeTravel, shared: true, arbiters: 1, trailingEntries: 1_000 },
    tamper: () => ({
      machine: machine =>
        machine instanceof RouterMachine
          ? Object.assign(machine, { isHousekeeping: () => true })
          : machine
    })
  },
  {
    name: 'witness-forgets',
    breaks: 'Witnesses answer without their marks, so an outdated set is not fenced in time.',
    noticedBy: ['fence', 'sending-order', 'reassigned', 'journal'],
    world: rollback,
    tamper: () => ({
      packet: sent => (sent.kind === 'WITNESS_OK' ? { ...sent, payload: { marks: [] } } : sent)
    })
  },
  {
    name: 'starts-blind',
    breaks:
      'A replica that has just started claims to have served, so an outdated set does not wait.',
    noticedBy: ['fence', 'sending-order', 'reassigned', 'journal'],
    world: { ...rollback, rollback: 'first', shared: false, routers: 3 },
    tamper: () => ({
      packet: sent =>
        sent.kind === 'RAFT' ? { ...sent, payload: { data: sent.payload.data } } : sent
    })
  },
  {
    name: 'healthy-fenced',
    breaks: 'A new leader takes the last entries of the previous term for lost ones.',
    noticedBy: ['fence'],
    world: { ...rollback, rollback: 'none', faults: [{ kind: 'handOver', everyMs: 600 }] },
    tamper: () => ({
      machine: machine => {
        if (!(machine instanceof RouterMachine)) return machine
        const { branches } = machine
        const lacks = branches.lacks.bind(branches)
        branches.lacks = (rows, mark, applied) =>
          lacks(rows, { ...mark, index: mark.index + 1 }, applied + 1)
        return machine
      }
    })
  },
  {
    name: 'copies-unread',
    breaks: 'A recovery ignores the copies that the other sets have.',
    noticedBy: ['copies'],
    world: rollback,
    tamper: () => ({ packet: withoutCopies })
  },
  {
    name: 'event-ids-repeat',
    breaks: 'Events do not name their branch, so an outdated set uses their ids again.',
    noticedBy: ['journal'],
    world: { ...rollback, rollback: 'isolated', journal: true },
    tamper: () => ({
      machine: machine => {
        if (machine instanceof RouterMachine) machine.history.branch = () => undefined
        return machine
      }
    })
  }
]

function withoutCopies(sent: Packet): Packet {
  if (sent.kind !== 'SLOT_READ' || !sent.payload.ofCopies) return sent
  const after = `${slotPrefix(sent.payload.slot)}/session/~`
  return { ...sent, payload: { ...sent.payload, after } }
}
