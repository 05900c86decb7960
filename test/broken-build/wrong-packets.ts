import type { KindName, PayloadOf } from '../../src/protocol/packets/kinds.ts'
import type { Message } from '../../src/protocol/packets/layouts.ts'
import type { Packet } from '../../src/protocol/packets/packet.ts'
import { type Tampering, withMethods } from '../../src/verify/sim/mutants/mutant.ts'
import type { DrillDefect } from './drill-defect.ts'

/** Gateways or routers send packets with another content. `everyday.yaml` must detect it. */
interface WrongPackets extends DrillDefect {
  tamper(): Tampering
}

const hourMs = 3_600_000

export const wrongPackets: readonly WrongPackets[] = [
  {
    name: 'acked-late',
    breaks: 'A gateway sends each acknowledgement one and a half seconds late.',
    complaint: 'Each message is shown as sent only after more than a second.',
    noticedBy: 'acknowledgement',
    tamper: () =>
      sending((sent, pass) => {
        if (sent.kind !== 'ACK') return pass(sent)
        setTimeout(pass, 1_500, sent)
        return true
      })
  },
  {
    name: 'acked-earlier',
    breaks: 'An acknowledgement has a time that is an hour early.',
    complaint: 'My messages have another time on my phone than on my laptop.',
    noticedBy: 'service',
    tamper: changing('ACK', payload => ({ ...payload, atMs: payload.atMs - hourMs }))
  },
  {
    name: 'read-earlier',
    breaks: 'Messages in a page of history have a time that is an hour early.',
    complaint: 'The time of a message changes when I scroll up.',
    noticedBy: 'service',
    tamper: changing('HISTORY_OK', page => {
      return { ...page, messages: page.messages.map(one => ({ ...one, atMs: one.atMs - hourMs })) }
    })
  },
  {
    name: 'list-outdated',
    breaks: 'The conversation list has the message before the newest one.',
    complaint: 'The preview in my list is not the last message.',
    noticedBy: 'service',
    tamper: listOlderMessages
  },
  {
    name: 'list-unseen',
    breaks: 'The conversation list reports that the other user has read nothing.',
    complaint: 'A new browser does not show that others have read my messages.',
    noticedBy: 'service',
    tamper: changing('CONVERSATIONS_OK', payload => {
      const conversations = payload.conversations.map(one => {
        return { ...one, state: { ...one.state, peerReadTo: 0 } }
      })
      return { ...payload, conversations }
    })
  },
  {
    name: 'one-more-unread',
    breaks: 'The other devices of a user count one more unread message.',
    complaint: 'My phone and my laptop show different numbers of unread messages.',
    noticedBy: 'service',
    tamper: changing('NOTICE', payload => {
      return { ...payload, reads: payload.reads.map(one => ({ ...one, unread: one.unread + 1 })) }
    })
  },
  {
    name: 'pushes-repeated',
    breaks: 'A gateway sends each message three times, and clients ignore the copies.',
    complaint: 'The application uses up my mobile data.',
    noticedBy: 'service',
    tamper: () =>
      sending((sent, pass) => {
        if (sent.kind === 'PUSH') for (let copies = 0; copies < 2; copies++) pass(sent)
        return pass(sent)
      })
  },
  {
    name: 'heartbeats-often',
    breaks: 'A gateway asks clients for two heartbeats a second.',
    complaint: 'The application empties the battery of my phone.',
    noticedBy: 'service',
    tamper: changing('CONNECTED', payload => {
      return { ...payload, heartbeatMinMs: 500, heartbeatMaxMs: 600 }
    })
  },
  {
    name: 'gateways-unlisted',
    breaks: 'Clients do not get the addresses of the other gateways.',
    complaint: 'The application cannot reconnect when one server fails.',
    noticedBy: 'service',
    tamper: changing('GATEWAYS', () => ({ addresses: [] }))
  },
  {
    name: 'presence-leak',
    breaks: 'The presence of a user is also visible to users who are not contacts.',
    complaint: 'Users who are not my contacts can see whether I am online.',
    noticedBy: 'service',
    tamper: showToAll
  },
  {
    name: 'old-phone-stays',
    breaks: 'A phone that was replaced by a new one stays connected.',
    complaint: 'My old phone still receives my messages.',
    noticedBy: 'service',
    tamper: () => ({
      packet: sent => {
        return sent.kind === 'EVICT' && sent.payload.reason === 'device-limit' ? undefined : sent
      }
    })
  }
]

/** @param send is called with each packet from a gateway to a client. */
function sending(send: (sent: Packet, pass: (sent: Packet) => boolean) => boolean): Tampering {
  return {
    links: links =>
      withMethods(links, {
        send: (connId, sent) => send(sent, one => links.send(connId, one))
      })
  }
}

/** Clients get packets of this kind with another content. */
function changing<K extends KindName>(
  kind: K,
  change: (payload: PayloadOf<K>) => PayloadOf<K>
): () => Tampering {
  return () =>
    sending((sent, pass) => {
      if (sent.kind !== kind) return pass(sent)
      return pass({ ...sent, payload: change(sent.payload as PayloadOf<K>) } as Packet)
    })
}

function listOlderMessages(): Tampering {
  const pushed = new Map<string, Message>()
  return sending((sent, pass) => {
    if (sent.kind === 'PUSH') {
      for (const { session, messages } of sent.payload.pages) {
        for (const one of messages) pushed.set(`${session} ${one.msgid}`, one)
      }
    }
    if (sent.kind !== 'CONVERSATIONS_OK') return pass(sent)
    const conversations = sent.payload.conversations.map(({ state, message }) => {
      const older = pushed.get(`${state.session} ${message.msgid - 1}`)
      return { state, message: older ?? message }
    })
    return pass({ ...sent, payload: { ...sent.payload, conversations } })
  })
}

function showToAll(): Tampering {
  /** Sequence of a request → the users that it names. */
  const asked = new Map<number, readonly string[]>()
  return {
    packet: sent => {
      if (sent.kind === 'CONTACTS') asked.set(sent.sequence, sent.payload.uids)
      if (sent.kind !== 'CONTACTS_OK') return sent
      const contacts = asked.get(sent.sequence) ?? sent.payload.contacts
      return { ...sent, payload: { ...sent.payload, contacts } } as Packet
    }
  }
}
