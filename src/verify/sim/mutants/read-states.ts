import { RouterMachine } from '../../../roles/router/state/router-machine.ts'
import { newState } from '../../../roles/router/state/sessions/session-state.ts'
import type { SessionRow } from '../../../roles/router/state/sessions/sessions.ts'
import { type Mutant, type Tampering, withMethods } from './mutant.ts'

/** Users write and read in two sets, without faults. */
const busy = { sets: 2, users: 6, sendEveryMs: 100, faults: [], tiny: false, tokenMs: 0 } as const

export const readStateMutants: readonly Mutant[] = [
  {
    name: 'read-again',
    breaks: 'A read cursor sometimes moves back.',
    complaint: 'Messages that I have read are unread again',
    noticedBy: ['read-state'],
    world: busy,
    tamper: () =>
      atSomeEntries(({ state }) => {
        for (const member of state.members) member.readTo = Math.max(member.readTo - 1, 0)
      })
  },
  {
    name: 'uncounted-message',
    breaks: 'A message is sometimes not counted for its sender.',
    complaint: 'The number of unread messages is wrong',
    noticedBy: ['read-state'],
    world: busy,
    tamper: () =>
      atSomeEntries(({ state }) => {
        for (const member of state.members) member.sent = Math.max(member.sent - 1, 0)
      })
  },
  {
    name: 'oldest-first',
    breaks: 'A new message does not change the time by which conversations are sorted.',
    complaint: 'The conversation with the newest message is far down in my list.',
    noticedBy: ['read-state'],
    world: busy,
    tamper: () => ({
      machine: machine => {
        if (!(machine instanceof RouterMachine)) return machine
        const { count } = machine
        machine.count = (row, message) => {
          const { atMs } = row.state
          count.call(machine, row, message)
          row.state.atMs = atMs || row.state.atMs
        }
        return machine
      }
    })
  },
  {
    name: 'own-devices-unread',
    breaks: 'The other devices of a user do not learn what the user has read.',
    complaint: 'Messages that I have read on my phone stay unread on my laptop.',
    noticedBy: [],
    world: { ...busy, secondDevices: 1 },
    tamper: () => ({
      machine: machine => {
        if (!(machine instanceof RouterMachine)) return machine
        const { changed } = machine
        const known = new Map<string, readonly number[]>()
        machine.changed = (row, members) => {
          const readTo = row.state.members.map(member => member.readTo)
          const before = known.get(row.session) ?? [0, 0]
          known.set(row.session, readTo)
          const readers = readTo.reduce((bits, to, i) => bits | (to > before[i]! ? 1 << i : 0), 0)
          changed.call(machine, row, members & ~readers)
        }
        return machine
      }
    })
  },
  {
    name: 'unread-partly',
    breaks: 'A read cursor that has moved twice counts only the messages of the second step.',
    complaint: 'The number of unread messages is wrong when I have read some of them.',
    noticedBy: [],
    world: busy,
    tamper: () => ({
      machine: machine => {
        if (!(machine instanceof RouterMachine)) return machine
        const { changed } = machine
        const known = new Map<string, readonly { readTo: number; seen: number }[]>()
        machine.changed = (row, members) => {
          const before = known.get(row.session)
          for (const [i, member] of row.state.members.entries()) {
            const { readTo, seen } = before?.[i] ?? { readTo: 0, seen: 0 }
            if (member.readTo > readTo) member.seen -= seen
          }
          known.set(
            row.session,
            row.state.members.map(({ readTo, seen }) => ({ readTo, seen }))
          )
          changed.call(machine, row, members)
        }
        return machine
      }
    })
  },
  {
    name: 'list-gap',
    breaks: 'A page of the conversation list skips those of the same second as the page before.',
    complaint: 'Some conversations are missing when I scroll through the list.',
    noticedBy: [],
    world: busy,
    tamper: () => ({
      packet: sent => {
        if (sent.kind !== 'CONVERSATIONS_OK') return sent
        const next = sent.payload.next.replace(/\d{3}\//, '000/')
        return { ...sent, payload: { ...sent.payload, next } }
      }
    })
  },
  {
    name: 'reads-stay-behind',
    breaks: 'The read cursors of a user do not move with the slot.',
    complaint: 'Messages are no longer shown as unread although I have not read them.',
    noticedBy: ['read-state'],
    world: { ...busy, faults: [{ kind: 'moveSlots', everyMs: 300 }] },
    tamper: () => ({
      packet: sent => {
        if (sent.kind !== 'SLOT_READ_OK') return sent
        const sessions = sent.payload.sessions.map(one => ({ ...one, state: newState() }))
        return { ...sent, payload: { ...sent.payload, sessions } }
      }
    })
  },
  {
    name: 'early-receipts',
    breaks: 'A gateway reports one more message than a device has.',
    complaint: 'A message counts as delivered, but the other user does not have it',
    noticedBy: ['receipts'],
    world: busy,
    tamper: () => ({
      packet: sent => {
        if (sent.kind !== 'RECEIPTS') return sent
        const items = sent.payload.items.map(one => ({ ...one, msgid: one.msgid + 1 }))
        return { ...sent, payload: { items } }
      }
    })
  },
  {
    name: 'delivered-late',
    breaks: 'A set does not report to other sets what its users have received.',
    complaint: 'The tick for delivered messages appears half a minute late.',
    noticedBy: [],
    world: busy,
    tamper: () => ({
      packet: (sent, { from }) => {
        return sent.kind === 'RECEIPTS' && from.startsWith('router/') ? undefined : sent
      }
    })
  },
  {
    name: 'lost-notices',
    breaks: 'A lost notice is not repeated with the answer to the next PING.',
    complaint: 'I do not see that my messages were read.',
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

/** Changes the sessions that every fiftieth entry touches, in the same way on all replicas. */
function atSomeEntries(change: (row: SessionRow) => void): Tampering {
  return {
    machine: machine => {
      if (!(machine instanceof RouterMachine)) return machine
      const { sessions } = machine
      const { touch } = sessions
      let entry = 0
      sessions.touch = row => {
        if (entry % 50 === 0 && !row.dirty) change(row)
        touch.call(sessions, row)
      }
      return withMethods(machine, {
        apply: (index, data, rows) => {
          entry = index
          return machine.apply(index, data, rows)
        }
      })
    }
  }
}
