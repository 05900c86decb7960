import { crc32OfString } from '../../../base/crc32.ts'
import { type ErrorCode, errorCodes } from '../../../base/error-codes/error-codes.ts'
import { firstKeyId } from '../../../protocol/message-key.ts'
import { answer } from '../../../protocol/packets/packet.ts'
import { parseSession } from '../../../protocol/session.ts'
import type { TableKeeper } from '../../../protocol/table/table-keeper.ts'
import { RouterMachine } from '../../../roles/router/state/router-machine.ts'
import { type Mutant, type Tampering, withMethods } from './mutant.ts'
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
    complaint: 'My old messages are gone.',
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
    complaint: 'Old messages are upside down.',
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
    complaint: 'Opening a conversation loads for minutes.',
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
    complaint: 'Another user quotes my private messages.',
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
    complaint: 'The application says that my message was refused.',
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
    complaint: 'Some messages show as not sent for a long time.',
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
    complaint: 'The tick appears at the wrong message.',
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
    complaint: 'I cannot send long messages.',
    noticedBy: ['errors'],
    world: calm,
    tamper: () => refusing('BODY_TOO_LARGE', body => body.length > 100)
  },
  {
    name: 'later-ones-first',
    breaks: 'A gateway refuses every tenth message as overloaded, and accepts the ones after it.',
    complaint: 'I wrote a question and then a remark, and my friend sees the remark first.',
    noticedBy: ['sending-order'],
    world: { ...calm, faults: [{ kind: 'burst', everyMs: 300 }] },
    tamper: () => {
      let sends = 0
      return refusing('OVERLOADED', () => ++sends % 10 === 0)
    }
  },
  {
    name: 'keys-per-device',
    breaks: 'An idempotency key is valid only for the device that has sent it.',
    complaint: 'My order was confirmed twice.',
    noticedBy: [],
    world: calm,
    tamper: () => ({
      packet: (sent, { from }) => {
        if (sent.kind !== 'APPEND' || !from.startsWith('transfer/')) return sent
        const { deviceId, clientMsgId } = sent.payload
        if (clientMsgId < firstKeyId) return sent
        const own = firstKeyId + crc32OfString(`${deviceId} ${clientMsgId}`)
        return { ...sent, payload: { ...sent.payload, clientMsgId: own } }
      }
    })
  },
  {
    name: 'typing-in-own-set',
    breaks: 'Signals reach only users of the same set.',
    complaint: 'I see only some of my friends typing.',
    noticedBy: [],
    world: { ...calm, sets: 2 },
    tamper: () => {
      const keepers = new Map<object, TableKeeper>()
      return {
        keeper: (keeper, process) => {
          keepers.set(process, keeper)
          return keeper
        },
        packet: (sent, { process, to }) => {
          if (sent.kind !== 'SIGNAL' || !to.startsWith('router/')) return sent
          const view = keepers.get(process)!.view()
          const setId = view.owner(view.slotOf(sent.payload.uid))?.setId
          return to.startsWith(`router/${setId}/`) ? sent : undefined
        }
      }
    }
  },
  {
    name: 'msgids-jump',
    breaks: 'A session sometimes skips a msgid.',
    complaint: 'The application waits for a message that does not exist.',
    noticedBy: ['INTERNAL', 'liveness', 'contiguity'],
    world: calm,
    tamper: () => ({
      machine: machine => {
        if (!(machine instanceof RouterMachine)) return machine
        const { sessions } = machine
        const { get } = sessions
        let entry = 0
        sessions.get = (rows, slot, session) => {
          const row = get.call(sessions, rows, slot, session)
          if (row.latest > 0 && entry % 50 === 0) row.latest++
          entry = 1
          return row
        }
        return withMethods<typeof machine>(machine, {
          apply: (index, data, rows) => {
            entry = index
            return machine.apply(index, data, rows)
          }
        })
      }
    })
  },
  {
    name: 'drain-drops',
    breaks: 'A draining gateway acknowledges messages and discards them.',
    complaint: 'Messages that I sent during maintenance are missing.',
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
  }
]
