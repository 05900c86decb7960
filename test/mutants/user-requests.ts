import { type ErrorCode, errorCodes } from '@ringset/base'
import { parseSession } from '@ringset/protocol'
import { answer } from '@ringset/protocol/packets'
import type { Tampering } from '../../src/verify/sim/tampering.ts'
import type { Mutant } from './mutant.ts'
import { calm, toClients } from './pushed-messages.ts'

const failovers = {
  ...calm,
  sendEveryMs: 100,
  faults: [
    { kind: 'crash', everyMs: 500 },
    { kind: 'reset', everyMs: 300 }
  ]
} as const

/** Gateways refuse the messages for which `refuses` returns true. */
function refusing(code: ErrorCode, refuses: (body: Buffer) => boolean): Tampering {
  const error = { code: errorCodes[code].number, text: '', retryAfterMs: 0, hint: undefined }
  return {
    transfer: (role, _process, toClient) => {
      const { onClientPacket } = role
      role.onClientPacket = (connId, received) => {
        if (received.kind === 'SEND' && refuses(received.payload.body)) {
          toClient(connId, answer(received, 'ERROR', error))
        } else onClientPacket.call(role, connId, received)
      }
    }
  }
}

/** Defects that users notice when they send messages or read old ones. */
export const requestMutants: readonly Mutant[] = [
  {
    name: 'history-empty',
    breaks: 'Every history read returns an empty page.',
    noticedBy: ['reads'],
    world: calm,
    tamper: () => ({
      packet: sent => {
        if (sent.kind !== 'HISTORY_READ_OK') return sent
        return { ...sent, payload: { ...sent.payload, first: 1, latest: 0, messages: [] } }
      }
    })
  },
  {
    name: 'history-backwards',
    breaks: 'A page of history begins with its newest message.',
    noticedBy: ['reads'],
    world: calm,
    tamper: () => ({
      packet: sent => {
        if (sent.kind !== 'HISTORY_READ_OK') return sent
        const messages = sent.payload.messages.toReversed()
        return { ...sent, payload: { ...sent.payload, messages } }
      }
    })
  },
  {
    name: 'history-unlimited',
    breaks: 'A read of history ignores the limit of its request.',
    noticedBy: ['reads'],
    world: { ...calm, sendEveryMs: 100 },
    tamper: () => ({
      packet: sent => {
        if (sent.kind !== 'HISTORY_READ') return sent
        return { ...sent, payload: { ...sent.payload, limit: 1_000 } }
      }
    })
  },
  {
    name: 'history-of-others',
    breaks: 'Any user can read the history of any conversation.',
    noticedBy: ['foreign'],
    world: calm,
    tamper: () => ({
      packet: sent => {
        if (sent.kind !== 'HISTORY_READ') return sent
        const { members } = parseSession(sent.payload.session) as { members: readonly string[] }
        return { ...sent, payload: { ...sent.payload, uid: members[0]! } }
      }
    })
  },
  {
    name: 'gives-up',
    breaks: 'While a set has no leader, requests fail with FORBIDDEN.',
    noticedBy: ['errors', 'liveness'],
    world: failovers,
    tamper: () => ({
      packet: sent => {
        if (sent.kind !== 'ERROR' || sent.payload.code !== errorCodes.NO_LEADER.number) return sent
        const code = errorCodes.FORBIDDEN.number
        return { ...sent, payload: { ...sent.payload, code } }
      }
    })
  },
  {
    name: 'acks-lost',
    breaks: 'A gateway does not send every tenth acknowledgement.',
    noticedBy: ['service'],
    world: calm,
    tamper: () => {
      let acks = 0
      return toClients(sent => (sent.kind === 'ACK' && ++acks % 10 === 0 ? undefined : sent))
    }
  },
  {
    name: 'acks-crossed',
    breaks: 'An acknowledgement contains the msgid after the right one.',
    noticedBy: ['reassigned'],
    world: calm,
    tamper: () =>
      toClients(sent => {
        if (sent.kind !== 'ACK') return sent
        return { ...sent, payload: { ...sent.payload, msgid: sent.payload.msgid + 1 } }
      })
  },
  {
    name: 'long-text-refused',
    breaks: 'A gateway refuses messages of more than 100 bytes as too large.',
    noticedBy: ['errors'],
    world: calm,
    tamper: () => refusing('BODY_TOO_LARGE', body => body.length > 100)
  },
  {
    name: 'later-ones-first',
    breaks: 'Routers do not learn the predecessor of a message, and store it when it arrives.',
    noticedBy: ['sending-order'],
    world: { ...failovers, faults: [...failovers.faults, { kind: 'burst', everyMs: 300 }] },
    tamper: () => ({
      packet: sent =>
        sent.kind === 'APPEND' ? { ...sent, payload: { ...sent.payload, order: undefined } } : sent
    })
  },
  {
    name: 'zone-keeps-clients',
    breaks: 'A gateway ignores the drain of its zone.',
    noticedBy: ['drain'],
    world: { ...calm, faults: [{ kind: 'drainZone', everyMs: 1_000 }] },
    tamper: () => ({
      transfer: role => {
        role.departure.tick = () => {}
      }
    })
  },
  {
    name: 'drain-drops',
    breaks: 'A draining gateway acknowledges messages and discards them.',
    noticedBy: ['reassigned', 'loss', 'copies', 'liveness'],
    world: { ...calm, sendEveryMs: 100, faults: [{ kind: 'drain', everyMs: 500 }] },
    tamper: () => ({
      transfer: (role, _process, toClient) => {
        const latest = new Map<string, number>()
        const { onClientPacket } = role
        role.onClientPacket = (connId, received) => {
          if (received.kind !== 'SEND' || !role.departure.leaving) {
            onClientPacket.call(role, connId, received)
            return
          }
          const { clientMsgId, session } = received.payload
          const msgid = (latest.get(session) ?? 1_000_000) + 1
          latest.set(session, msgid)
          const ack = { clientMsgId, session, msgid, duplicate: false, atMs: 0 }
          toClient(connId, answer(received, 'ACK', ack))
        }
      }
    })
  },
  {
    name: 'served-counts-as-failed',
    breaks: 'Gateways report the requests that they have served as failed.',
    noticedBy: ['headline'],
    world: { ...calm, frozen: true, users: 4, faults: [] },
    tamper: () => ({
      transfer: (_role, process) => {
        for (const gauges of process.gauges.values()) {
          const wrong = { get: () => gauges.transfer_recent_requests, set() {}, configurable: true }
          Object.defineProperty(gauges, 'transfer_recent_unserved_requests', wrong)
        }
      }
    })
  }
]
