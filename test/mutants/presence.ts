import { Transfer } from '@ringset/transfer'
import type { Presence } from '../../src/router/conversation/users/state/presence.ts'
import { RouterMachine } from '../../src/router/router-machine.ts'
import type { Tampering } from '../../src/verify/sim/tampering.ts'
import type { Mutant } from './mutant.ts'

/** Devices reconnect often. */
const reconnects = {
  users: 8,
  backends: 0,
  clientLatencyMs: 20,
  latencyMeanMs: 8,
  tiny: false,
  faults: [
    { kind: 'clientReset', everyMs: 50 },
    { kind: 'slowNode', everyMs: 500 },
    { kind: 'crash', everyMs: 1_500 }
  ]
} as const

export const presenceMutants: readonly Mutant[] = [
  {
    name: 'any-unregister',
    breaks: 'The end of an earlier connection of a device removes the route of the current one.',
    noticedBy: ['presence'],
    world: reconnects,
    tamper: () =>
      ofPresence(presence => {
        const { unregister } = presence
        presence.unregister = (rows, slot, uid, route) => {
          const present = presence
            .routes(rows, slot, uid)
            .find(({ deviceId }) => deviceId === route.deviceId)
          return unregister.call(presence, rows, slot, uid, present ?? route)
        }
      })
  },
  {
    name: 'offline-while-node-dead',
    breaks: 'Lookups report everyone as offline while any node is dead.',
    noticedBy: ['presence'],
    world: {
      lookups: true,
      backends: 2,
      users: 4,
      lasting: false,
      faults: [{ kind: 'crash', everyMs: 1_000 }]
    },
    tamper: ({ nodes }) => reportsOffline(() => nodes.some(({ alive }) => !alive))
  },
  {
    name: 'stale-delivery',
    breaks: 'A restarted gateway delivers messages for connections from before its restart.',
    noticedBy: ['foreign', 'loss'],
    world: {
      ...reconnects,
      sendEveryMs: 100,
      transferLeaseMs: 10_000,
      heartbeatMaxMs: 10_000,
      users: 13,
      secondDevices: 1,
      faults: [
        { kind: 'crash', everyMs: 1_000 },
        { kind: 'clientReset', everyMs: 30 },
        { kind: 'clientMute', everyMs: 200 }
      ]
    },
    tamper: world => ({
      packet: (sent, { to }) => {
        if (sent.kind !== 'DELIVER') return sent
        const transfer = world.network.homeOf(to)?.roles.get(to)
        if (!(transfer instanceof Transfer)) return sent
        const { transferBootId } = transfer
        return { ...sent, payload: { ...sent.payload, transferBootId } }
      }
    })
  }
]

/** Lookups return no routes while the condition holds. */
export function reportsOffline(isActive: () => boolean): Tampering {
  return {
    packet: sent => {
      if (sent.kind !== 'LOOKUP_OK' || !isActive()) return sent
      const users = sent.payload.users.map(user => ({ ...user, routes: [] }))
      return { ...sent, payload: { users } }
    }
  }
}

function ofPresence(change: (presence: Presence) => void): Tampering {
  return {
    machine: machine => {
      if (machine instanceof RouterMachine) change(machine.presence)
      return machine
    }
  }
}
