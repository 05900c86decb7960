import type { PayloadOf } from '@ringset/protocol/packets'
import type { Ownership } from '../../src/router/kernel/state/ownership.ts'
import { RouterMachine } from '../../src/router/router-machine.ts'
import type { Tampering } from '../../src/verify/sim/tampering.ts'
import type { World } from '../../src/verify/sim/world.ts'
import type { Mutant } from './mutant.ts'

const moves = {
  users: 8,
  sendEveryMs: 100,
  backends: 0,
  tiny: false,
  faults: [{ kind: 'moveSlots', everyMs: 200 }]
} as const

type Read = PayloadOf<'SLOT_READ_OK'>

export const moveMutants: readonly Mutant[] = [
  {
    name: 'seal-ignored',
    breaks: 'A command is executed although its slot was sealed before (E-5).',
    noticedBy: ['reassigned', 'copies', 'liveness', 'loss', 'duplicates', 'order', 'presence'],
    world: { ...moves, diskMeanMs: 8 },
    tamper: () =>
      ofOwnership(ownership => {
        const { refusal } = ownership
        ownership.refusal = (rows, slot, slotEpoch) => {
          const code = refusal.call(ownership, rows, slot, slotEpoch)
          return code === 'SLOT_SEALED' ? undefined : code
        }
      })
  },
  {
    name: 'tenant-leaves-undivided',
    breaks: 'The slot of a new tenant moves before it knows its groups, and its sinks its events.',
    noticedBy: ['journal', 'groups', 'liveness', 'rows'],
    world: {
      ...moves,
      groups: true,
      journal: true,
      sendEveryMs: 400,
      faults: [{ kind: 'changeTenants', everyMs: 400 }]
    },
    tamper: () => ({
      machine: machine => {
        if (!(machine instanceof RouterMachine)) return machine
        machine.divisions.holds = () => false
        return machine
      }
    })
  },
  {
    name: 'any-epoch-rejects',
    breaks: 'After a change of one slot, routers refuse requests for other slots (E-4).',
    noticedBy: ['refusals', 'liveness'],
    world: moves,
    tamper: () =>
      ofOwnership(ownership => {
        const { refusal } = ownership
        ownership.refusal = (rows, slot, slotEpoch) => {
          const code = refusal.call(ownership, rows, slot, slotEpoch)
          const stale = slotEpoch < ownership.routeEpoch(rows)
          return code === undefined && stale ? 'STALE_SLOT' : code
        }
      })
  },
  {
    name: 'takes-unasked',
    breaks:
      'A set serves a slot as soon as it has all data, before the arbiter has confirmed the move (I-3).',
    noticedBy: ['ownership', 'epochs', 'reassigned', 'liveness'],
    world: moves,
    tamper: () =>
      ofOwnership(ownership => {
        const { step } = ownership
        ownership.step = (rows, slotCount, slot, name, move, epoch) => {
          const done = step.call(ownership, rows, slotCount, slot, name, move, epoch)
          if (name === 'imported' && done) {
            step.call(ownership, rows, slotCount, slot, 'take', move, move)
          }
          return done
        }
      })
  },
  ...['session', 'kept-keys'].map(
    (kind): Mutant => ({
      name: `${kind}-change-not-logged`,
      breaks: `A ${kind} row that changes during the copy of its slot is not copied again.`,
      noticedBy: ['handover'],
      world: { ...moves, mixed: false, replays: true, latencyMinMs: 2, latencyMeanMs: 8 },
      tamper: () => ({
        machine: machine => {
          if (!(machine instanceof RouterMachine)) return machine
          const { note } = machine.writeLog
          Object.assign(machine.writeLog, { note: (key: string) => isOf(kind, key) || note(key) })
          return machine
        }
      })
    })
  ),
  {
    name: 'batch-taken-as-plain',
    breaks: 'A slot with sessions moves with only its rows, like the empty slots of its batch.',
    noticedBy: ['sending-order', 'liveness', 'loss', 'copies', 'reassigned'],
    world: moves,
    tamper: world =>
      ofReads(world, read => ({
        ...read,
        slots: read.slots?.map(slot => ({ ...slot, isPlain: true }))
      }))
  },
  {
    name: 'ordinal-left-behind',
    breaks: 'The ordinal of a session does not move with the slot.',
    noticedBy: ['ordinals'],
    world: { ...moves, sets: 3 },
    tamper: world =>
      ofReads(world, read => ({
        ...read,
        sessions: read.sessions.map(session => ({
          ...session,
          state: { ...session.state, ordinal: 0 }
        }))
      }))
  },
  {
    name: 'dedup-left-behind',
    breaks: 'The deduplication data does not move with the slot.',
    noticedBy: ['duplicates', 'reassigned', 'copies'],
    world: {
      ...moves,
      faults: [
        { kind: 'moveSlots', everyMs: 200 },
        { kind: 'clientReset', everyMs: 60 },
        { kind: 'crash', everyMs: 700 }
      ]
    },
    tamper: world =>
      ofReads(world, read => ({
        ...read,
        sessions: read.sessions.map(session => ({ ...session, senders: Buffer.alloc(0) })),
        rows: read.rows.filter(({ key }) => !isOf('dedup', key))
      }))
  },
  {
    name: 'keys-left-behind',
    breaks: 'Only the last 255 idempotency keys of a sender move with the slot.',
    noticedBy: ['kept-keys'],
    world: { ...moves, users: 2, replays: true },
    tamper: world =>
      ofReads(world, read => ({
        ...read,
        rows: read.rows.filter(({ key }) => !isOf('kept-keys', key))
      }))
  },
  {
    name: 'reads-stay-behind',
    breaks: 'The read cursors of a user do not move with the slot.',
    noticedBy: ['read-state'],
    world: { ...moves, sets: 2, users: 6, tokenMs: 0 },
    tamper: world =>
      ofReads(world, read => ({
        ...read,
        sessions: read.sessions.map(session => {
          const members = session.state.members.map(member => ({ ...member, readTo: 0, seen: 0 }))
          return { ...session, state: { ...session.state, members } }
        })
      }))
  },
  {
    name: 'index-left-behind',
    breaks: 'The session lists of users do not move with the slot.',
    noticedBy: ['liveness', 'copies', 'read-state'],
    world: moves,
    tamper: world =>
      ofReads(world, read => ({
        ...read,
        rows: read.rows.filter(({ key }) => !isOf('user-page', key))
      }))
  },
  {
    name: 'ban-left-behind',
    breaks: 'The ban of a user does not move with the slot.',
    noticedBy: ['bans'],
    world: {
      ...moves,
      sets: 2,
      sendEveryMs: 400,
      faults: [
        { kind: 'moveSlots', everyMs: 100 },
        { kind: 'changeUsers', everyMs: 100 }
      ]
    },
    tamper: world =>
      ofReads(world, read => ({
        ...read,
        rows: read.rows.filter(({ key }) => !isOf('access', key))
      }))
  }
]

const isOf = (kind: string, key: string): boolean => key.slice(5).startsWith(`${kind}/`)

function ofOwnership(change: (ownership: Ownership) => void): Tampering {
  return {
    machine: machine => {
      if (machine instanceof RouterMachine) change(machine.ownership)
      return machine
    }
  }
}

/** Switches off the comparison at the handover, so that a check of the users' view must notice. */
function ofReads(world: object, change: (read: Read) => Read): Tampering {
  if ('slotWatch' in world) (world as World).slotWatch.comparesRows = false
  return {
    packet: sent =>
      sent.kind === 'SLOT_READ_OK' ? { ...sent, payload: change(sent.payload) } : sent
  }
}
