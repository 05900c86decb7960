import type { Packet } from '../../../protocol/packets/packet.ts'
import { RouterMachine } from '../../../roles/router/state/router-machine.ts'
import { type Mutant, type Tampering, withMethods } from './mutant.ts'
import { calm, toClients } from './pushed-messages.ts'

const operators = { ...calm, faults: [{ kind: 'changeUsers', everyMs: 200 }] } as const
const nowhere = 'tcp://127.0.0.1:9'

/** Defects that users notice when they connect, or in the presence of others. */
export const connectionMutants: readonly Mutant[] = [
  {
    name: 'login-slow',
    breaks: 'A gateway does not respond to every second connection.',
    complaint: 'It takes many seconds until the application is connected.',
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
    complaint: 'The application reconnects all the time.',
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
    complaint: 'The application cannot find its server.',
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
    complaint: 'The application loses its connection every hour.',
    noticedBy: ['tokens'],
    world: { ...calm, tokenMs: 3_000 },
    tamper: () => toClients(sent => (sent.kind === 'TOKEN_EXPIRES' ? undefined : sent))
  },
  {
    name: 'second-token',
    breaks: 'A gateway asks for a new token only once for each connection.',
    complaint: 'The application loses its connection every other hour.',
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
    name: 'idle-users-cut',
    breaks: 'A gateway expects heartbeats at the shortest interval, whatever a client announces.',
    complaint: 'The application reconnects every twenty seconds when I do not use it.',
    noticedBy: [],
    world: calm,
    tamper: () => ({
      transfer: role => {
        const { onClientPacket } = role
        role.onClientPacket = (connId, received) => {
          const heard =
            received.kind === 'PING'
              ? { ...received, payload: { ...received.payload, intervalMs: 0 } }
              : received
          onClientPacket.call(role, connId, heard)
        }
      }
    })
  },
  {
    name: 'kick-ignored',
    breaks: 'A gateway does not close the connections of a kicked user.',
    complaint: 'I lost my phone, and it still gets my messages.',
    noticedBy: ['kicks', 'presence'],
    world: operators,
    tamper: () => evictions('kicked', () => undefined)
  },
  {
    name: 'kick-astray',
    breaks: 'A kick closes the connection that follows the right one.',
    complaint: 'I was signed out in place of another user.',
    noticedBy: ['kicks', 'presence'],
    world: operators,
    tamper: () => evictions('kicked', connId => connId + 1)
  },
  {
    name: 'block-ignored',
    breaks: 'A set forgets that a user is blocked.',
    complaint: 'The user whom the operator blocked still writes to me.',
    noticedBy: ['blocks'],
    world: operators,
    tamper: () => ({
      machine: machine => {
        if (machine instanceof RouterMachine) machine.access.blockedSinceMs = () => 0
        return machine
      }
    })
  },
  {
    name: 'blocked-as-down',
    breaks: 'A gateway refuses blocked users as if their set were unavailable.',
    complaint: 'The application says that the server is down, but the operator has blocked me.',
    noticedBy: [],
    world: operators,
    tamper: () => ({
      links: links =>
        withMethods(links, {
          close: (connId, code, text) => {
            links.close(connId, code === 'BLOCKED' ? 'SET_UNAVAILABLE' : code, text)
          }
        })
    })
  },
  {
    name: 'unblock-ignored',
    breaks: 'An unblocked user stays blocked.',
    complaint: 'The operator says that I may connect again, and I cannot.',
    noticedBy: ['blocks', 'liveness'],
    world: operators,
    tamper: () => {
      const blocked = new Map<string, number>()
      return {
        machine: machine => {
          if (!(machine instanceof RouterMachine)) return machine
          const { access } = machine
          const { blockedSinceMs } = access
          access.blockedSinceMs = (rows, slot, uid) => {
            const sinceMs = blockedSinceMs.call(access, rows, slot, uid) || blocked.get(uid) || 0
            blocked.set(uid, sinceMs)
            return sinceMs
          }
          return machine
        }
      }
    }
  },
  {
    name: 'stays-online',
    breaks: 'A gateway does not report that a connection has ended.',
    complaint: 'Friends are shown as online who went away hours ago.',
    noticedBy: ['presence'],
    world: calm,
    tamper: () => ({ packet: sent => (sent.kind === 'UNREGISTER' ? undefined : sent) })
  },
  {
    name: 'shown-offline',
    breaks: 'Presence lookups return no connections.',
    complaint: 'All friends are shown as offline.',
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
    name: 'web-offline',
    breaks: 'Contacts do not see users online who are connected only with a browser.',
    complaint: 'My friends do not see me online when I use the browser.',
    noticedBy: ['presence'],
    world: { ...calm, secondDevices: 0, browsers: true },
    tamper: () => ({
      machine: machine => {
        if (!(machine instanceof RouterMachine)) return machine
        const { access, presence } = machine
        const { visibility } = access
        access.visibility = (rows, slot, uid) => {
          const known = visibility.call(access, rows, slot, uid)
          const routes = presence.routes(rows, slot, uid)
          return { ...known, visible: known.visible && routes.some(one => one.class !== 'web') }
        }
        return machine
      }
    })
  },
  {
    name: 'presence-frozen',
    breaks: 'After a request without a response, a gateway never asks for these users again.',
    complaint: 'A friend was shown as online for the whole night.',
    noticedBy: [],
    world: { ...calm, sets: 2 },
    tamper: () => {
      /** Request → users. */
      const asked = new Map<string, readonly string[]>()
      const unanswered = new Set<string>()
      const idOf = ({ bootId, sequence }: Packet): string => `${bootId} ${sequence}`
      return {
        packet: (sent, { from }) => {
          const id = idOf(sent)
          if (sent.kind !== 'ONLINE' || !from.startsWith('transfer/') || asked.has(id)) return sent
          const users = [sent.payload.uid, ...sent.payload.others].map(uid => `${from} ${uid}`)
          if (users.some(user => unanswered.has(user))) return undefined
          asked.set(id, users)
          for (const user of users) unanswered.add(user)
          return sent
        },
        transfer: role => {
          const { onPacket } = role
          role.onPacket = (from, received) => {
            const users = received.kind === 'ONLINE_OK' ? asked.get(idOf(received)) : undefined
            for (const user of users ?? []) unanswered.delete(user)
            onPacket.call(role, from, received)
          }
        }
      }
    }
  },
  {
    name: 'new-device-empty',
    breaks: 'A new device receives only new messages.',
    complaint: 'My new phone does not show what was written before.',
    noticedBy: ['contiguity', 'loss', 'liveness'],
    world: calm,
    tamper: () => ({
      packet: sent => {
        if (sent.kind !== 'SYNC') return sent
        return { ...sent, payload: { ...sent.payload, fromNewest: true } }
      }
    })
  }
]

/** @param change gets the connection to close and returns another one; undefined: none. */
function evictions(reason: string, change: (connId: number) => number | undefined): Tampering {
  return {
    packet: sent => {
      if (sent.kind !== 'EVICT' || sent.payload.reason !== reason) return sent
      const connId = change(sent.payload.connId)
      return connId === undefined ? undefined : { ...sent, payload: { ...sent.payload, connId } }
    }
  }
}
