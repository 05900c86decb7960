import { parseSession } from '@ringset/protocol'
import type { Message, Packet, Page } from '@ringset/protocol/packets'
import type { Tampering } from '../../src/verify/sim/tampering.ts'
import { type Mutant, withMethods } from './mutant.ts'

/** A world without faults, so that each failure has one cause. */
export const calm = {
  users: 6,
  sendEveryMs: 400,
  secondDevices: 1,
  backends: 1,
  heartbeatMaxMs: 10_000,
  tiny: false,
  faults: []
} as const

/** Defects that users notice in the messages that they receive. */
export const pushMutants: readonly Mutant[] = [
  {
    name: 'push-to-others',
    breaks: 'A gateway also sends each push to another connection.',
    noticedBy: ['foreign'],
    world: calm,
    tamper: () => ({ links: pushesToNext })
  },
  {
    name: 'pushes-ignored',
    breaks: 'Gateways ignore messages that routers push to clients.',
    noticedBy: ['service'],
    world: calm,
    tamper: () => ({ packet: sent => (sent.kind === 'DELIVER' ? undefined : sent) })
  },
  {
    name: 'push-forgotten',
    breaks: 'A gateway ignores one of ten pushes. The next one of the session repairs it.',
    noticedBy: ['service'],
    world: calm,
    tamper: () => {
      let pushes = 0
      return toUsers(sent => (sent.kind === 'PUSH' && ++pushes % 10 === 0 ? undefined : sent))
    }
  },
  {
    name: 'second-device-late',
    breaks: 'Gateways ignore messages that routers push to desktops.',
    noticedBy: ['service'],
    world: calm,
    tamper: () => atDesktops(withoutMessages)
  },
  {
    name: 'one-user-unheard',
    breaks: 'A gateway pushes nothing to the first user who connected to it.',
    noticedBy: ['liveness', 'loss'],
    world: calm,
    tamper: () => {
      let first: string | undefined
      return toUsers((sent, uid) => {
        first ??= uid
        return sent.kind === 'PUSH' && uid === first ? undefined : sent
      })
    }
  },
  {
    name: 'own-messages-missing',
    breaks: 'A gateway does not push the messages of a user to their other devices.',
    noticedBy: ['liveness', 'loss'],
    world: calm,
    tamper: () =>
      toUsers((sent, uid) =>
        withPages(sent, page => {
          return { ...page, messages: page.messages.filter(({ from }) => from !== uid) }
        })
      )
  },
  {
    name: 'long-text-damaged',
    breaks: 'The bytes of a message after the 50th are garbage.',
    noticedBy: ['content', 'copies'],
    world: calm,
    tamper: () => ({
      packet: sent => {
        if (sent.kind !== 'APPEND') return sent
        const { body } = sent.payload
        const damaged = Buffer.concat([body.subarray(0, 50), Buffer.alloc(body.length, '?')])
        const same = damaged.subarray(0, body.length)
        return { ...sent, payload: { ...sent.payload, body: same } }
      }
    })
  },
  {
    name: 'wrong-sender',
    breaks: 'A push names the other member of the conversation as the sender.',
    noticedBy: ['phantoms', 'reassigned'],
    // If the messages of two members cross, the check of the send order fails first.
    world: { ...calm, users: 2, sendEveryMs: 3_000 },
    tamper: () =>
      toClients(sent =>
        withMessages(sent, (message, session) => {
          // A group has no members in its session id, so its messages stay unchanged.
          const { members = [] } = parseSession(session) as { members?: readonly string[] }
          return { ...message, from: members.find(uid => uid !== message.from) ?? message.from }
        })
      )
  },
  {
    name: 'wrong-time',
    breaks: 'A push gives the time of a message an hour late.',
    noticedBy: ['times'],
    world: calm,
    tamper: () =>
      toClients(sent =>
        withMessages(sent, message => {
          return { ...message, atMs: message.atMs + 3_600_000 }
        })
      )
  },
  {
    name: 'wrong-type',
    breaks: 'A push gives each message the type of a text.',
    noticedBy: ['content', 'copies'],
    world: calm,
    tamper: () =>
      toClients(sent =>
        withMessages(sent, message => (message.type === 3 ? message : { ...message, type: 0 }))
      )
  },
  {
    name: 'missed-messages-capped',
    breaks: 'A device that comes back gets only the last five messages of a conversation.',
    noticedBy: ['contiguity', 'loss', 'skipped'],
    world: { ...calm, sendEveryMs: 100, faults: [{ kind: 'clientRestart', everyMs: 500 }] },
    tamper: () => ({
      packet: sent => {
        if (sent.kind !== 'SYNC_OK') return sent
        const pages = sent.payload.pages.map(page => {
          const messages = page.messages.slice(-5)
          return { ...page, first: messages[0]?.msgid ?? page.first, messages }
        })
        return { ...sent, payload: { ...sent.payload, pages } }
      }
    })
  }
]

/** A gateway whose packets to clients pass through `change`; undefined if the packet is dropped. */
export function toClients(change: (sent: Packet) => Packet | undefined): Tampering {
  return {
    links: links =>
      withMethods(links, {
        send: (connId, asked) => {
          const sent = change(asked)
          return sent === undefined || links.send(connId, sent)
        }
      })
  }
}

/** As `toClients`, for changes that depend on the user. */
function toUsers(change: (sent: Packet, uid: string) => Packet | undefined): Tampering {
  /** Process → connection → user. */
  const users = new WeakMap<object, Map<number, string>>()
  return {
    packet: (sent, { process, from }) => {
      if (sent.kind !== 'REGISTER' || !from.startsWith('transfer/')) return sent
      const { uid, route } = sent.payload
      const own = users.get(process) ?? new Map<number, string>()
      users.set(process, own.set(route.connId, uid))
      return sent
    },
    links: (links, process) =>
      withMethods(links, {
        send: (connId, asked) => {
          const uid = users.get(process)?.get(connId)
          const sent = uid === undefined ? asked : change(asked, uid)
          return sent === undefined || links.send(connId, sent)
        }
      })
  }
}

function withPages(sent: Packet, change: (page: Page) => Page): Packet {
  if (sent.kind !== 'PUSH') return sent
  return { ...sent, payload: { pages: sent.payload.pages.map(change) } }
}

function withMessages(
  sent: Packet,
  change: (message: Message, session: string) => Message
): Packet {
  return withPages(sent, page => {
    return { ...page, messages: page.messages.map(message => change(message, page.session)) }
  })
}

const pushesToNext: NonNullable<Tampering['links']> = links => {
  const connected: number[] = []
  return withMethods(links, {
    send: (connId, sent) => {
      if (sent.kind === 'CONNECTED') connected.push(connId)
      const next = connected.find(other => other > connId)
      if (sent.kind === 'PUSH' && next !== undefined) links.send(next, sent)
      return links.send(connId, sent)
    }
  })
}

type Desktops = ReadonlySet<number>

/** A gateway changes what it receives, depending on the connections of desktops. */
function atDesktops(change: (received: Packet, desktops: Desktops) => Packet): Tampering {
  return {
    transfer: role => {
      const desktops = new Set<number>()
      const { onClientPacket, onPacket } = role
      role.onClientPacket = (connId, received) => {
        const isDesktop = received.kind === 'CONNECT' && received.payload.class === 'desktop'
        if (isDesktop) desktops.add(connId)
        onClientPacket.call(role, connId, received)
      }
      role.onPacket = (from, received) => {
        onPacket.call(role, from, change(received, desktops))
      }
    }
  }
}

function withoutMessages(received: Packet, desktops: Desktops): Packet {
  if (received.kind !== 'DELIVER') return received
  const items = received.payload.items.map(({ connIds, page }) => {
    return { connIds: connIds.filter(connId => !desktops.has(connId)), page }
  })
  return { ...received, payload: { ...received.payload, items } }
}
