import { RouterMachine } from '../../src/router/router-machine.ts'
import type { Tampering } from '../../src/verify/sim/tampering.ts'
import { type Mutant, withMethods } from './mutant.ts'
import { calm, toClients } from './pushed-messages.ts'

const operators = { ...calm, faults: [{ kind: 'changeUsers', everyMs: 200 }] } as const
const nowhere = 'tcp://127.0.0.1:9'

/** Defects that users notice when they connect, or in the presence of others. */
export const connectionMutants: readonly Mutant[] = [
  {
    name: 'login-slow',
    breaks: 'A gateway does not respond to every second connection.',
    noticedBy: ['service'],
    world: calm,
    tamper: () => ({
      transfer: role => {
        const { onClientPacket } = role
        role.onClientPacket = (connId, received) => {
          if (received.kind !== 'CONNECT' || connId % 2 === 0) {
            onClientPacket.call(role, connId, received)
          }
        }
      }
    })
  },
  {
    name: 'connections-dropped',
    breaks: 'A gateway closes a connection after twenty packets.',
    noticedBy: ['service'],
    world: calm,
    tamper: () => ({
      links: links => {
        const sentTo = new Map<number, number>()
        return withMethods(links, {
          send: (connId, sent) => {
            const count = (sentTo.get(connId) ?? 0) + 1
            sentTo.set(connId, count)
            const done = links.send(connId, sent)
            if (count === 20) links.close(connId)
            return done
          }
        })
      }
    })
  },
  {
    name: 'redirect-astray',
    breaks: 'A gateway redirects clients to an address without a listener.',
    noticedBy: ['redirects'],
    world: { ...calm, sets: 2 },
    tamper: () =>
      toClients(sent => {
        if (sent.kind !== 'REDIRECT') return sent
        return { ...sent, payload: { addresses: [nowhere] } }
      })
  },
  {
    name: 'expiry-unannounced',
    breaks: 'A gateway does not ask for a new token before the current one expires.',
    noticedBy: ['tokens'],
    world: { ...calm, tokenMs: 3_000 },
    tamper: () => toClients(sent => (sent.kind === 'TOKEN_EXPIRES' ? undefined : sent))
  },
  {
    name: 'second-token',
    breaks: 'A gateway asks for a new token only once for each connection.',
    noticedBy: ['tokens'],
    world: { ...calm, tokenMs: 3_000 },
    tamper: () => ({
      links: links => {
        const asked = new Set<number>()
        return withMethods(links, {
          send: (connId, sent) => {
            if (sent.kind !== 'TOKEN_EXPIRES') return links.send(connId, sent)
            const isSecond = asked.has(connId)
            asked.add(connId)
            return isSecond || links.send(connId, sent)
          }
        })
      }
    })
  },
  {
    name: 'kick-ignored',
    breaks: 'A gateway does not close the connections of a kicked user.',
    noticedBy: ['kicks', 'presence'],
    world: operators,
    tamper: () => evictions('kicked', () => undefined)
  },
  {
    name: 'kick-astray',
    breaks: 'A kick closes the connection that follows the right one.',
    noticedBy: ['kicks', 'presence'],
    world: operators,
    tamper: () => evictions('kicked', connId => connId + 1)
  },
  {
    name: 'ban-ignored',
    breaks: 'A set forgets that a user is banned.',
    noticedBy: ['bans'],
    world: operators,
    tamper: () => ({
      machine: machine => {
        if (!(machine instanceof RouterMachine)) return machine
        const of = machine.access.of.bind(machine.access)
        machine.access.of = (...user) => ({ ...of(...user), bannedSinceMs: 0 })
        return machine
      }
    })
  },
  {
    name: 'ban-stays-local',
    breaks: "Other sets confirm a ban without storing it, and the user's gateway misses it.",
    noticedBy: ['lock-outs'],
    world: { ...operators, sets: 2, mixed: false },
    tamper: () => ({
      packet: sent => {
        if (sent.kind === 'EVICT') return undefined
        if (sent.kind !== 'LOCK_OUTS') return sent
        return { ...sent, payload: { ...sent.payload, notices: [] } }
      }
    })
  },
  {
    name: 'stays-online',
    breaks: 'A gateway does not report that a connection has ended.',
    noticedBy: ['presence'],
    world: calm,
    tamper: () => ({ packet: sent => (sent.kind === 'UNREGISTER' ? undefined : sent) })
  },
  {
    name: 'shown-offline',
    breaks: 'Presence lookups return no connections.',
    noticedBy: ['presence'],
    world: calm,
    tamper: () => ({
      packet: sent => {
        if (sent.kind !== 'LOOKUP_OK') return sent
        const users = sent.payload.users.map(user => ({ ...user, routes: [] }))
        return { ...sent, payload: { users } }
      }
    })
  },
  {
    name: 'new-device-empty',
    breaks: 'A new device receives only new messages.',
    noticedBy: ['contiguity', 'loss', 'liveness', 'skipped'],
    world: calm,
    tamper: () => ({
      packet: sent => {
        if (sent.kind !== 'SYNC') return sent
        return { ...sent, payload: { ...sent.payload, fromNewest: true } }
      }
    })
  }
]

/** @param change receives the connection to close and returns another one; undefined if none. */
function evictions(reason: string, change: (connId: number) => number | undefined): Tampering {
  return {
    packet: sent => {
      if (sent.kind !== 'EVICT' || sent.payload.reason !== reason) return sent
      const connId = change(sent.payload.connId)
      return connId === undefined ? undefined : { ...sent, payload: { ...sent.payload, connId } }
    }
  }
}
