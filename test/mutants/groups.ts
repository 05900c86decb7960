import { endless } from '../../src/router/conversation/groups/state/member.ts'
import { RouterMachine } from '../../src/router/router-machine.ts'
import type { Mutant } from './mutant.ts'

export const groupMutants: readonly Mutant[] = [
  {
    name: 'removed-member-reads-on',
    breaks: 'The interval of a member stays open after the removal.',
    noticedBy: ['groups'],
    world: { groups: true, faults: [] },
    tamper: () => ({
      machine: machine => {
        if (!(machine instanceof RouterMachine)) return machine
        const { groups } = machine
        const put = groups.put.bind(groups)
        groups.put = (rows, group, member) => {
          const intervals = member.intervals.map(({ from }) => ({ from, to: endless }))
          put(rows, group, { ...member, intervals })
        }
        return machine
      }
    })
  },
  {
    name: 'deferred-message-reads',
    breaks: 'A deferred message moves the read cursor of its sender.',
    noticedBy: ['groups'],
    world: { groups: true, faults: [] },
    tamper: () => ({
      machine: machine => {
        if (!(machine instanceof RouterMachine)) return machine
        const { activities } = machine.groups
        const touch = activities.touch.bind(activities)
        activities.touch = row =>
          touch(Object.assign(row, { sentTo: row.deferred.pop() ?? row.sentTo }))
        return machine
      }
    })
  },
  {
    name: 'guest-is-not-confined',
    breaks: 'A gateway does not learn at the sign-in that the user is a guest.',
    noticedBy: ['groups'],
    world: { groups: true, guests: true, faults: [] },
    tamper: () => ({
      packet: sent =>
        sent.kind === 'REGISTER_OK'
          ? { ...sent, payload: { ...sent.payload, guest: undefined } }
          : sent
    })
  },
  {
    name: 'recalled-reply-is-counted',
    breaks: 'A reply stays in the index of its thread after its recall.',
    noticedBy: ['groups'],
    world: { groups: true, faults: [] },
    tamper: () => ({
      machine: machine => {
        if (machine instanceof RouterMachine) machine.groups.threads.withdraw = () => {}
        return machine
      }
    })
  }
]
