import { type ErrorCode, errorCodes, type RingsetError } from '@ringset/base'
import {
  decodeFrame,
  errorPayload,
  type Frame,
  FrameReader,
  hardLimits,
  type KindName,
  packet
} from '@ringset/protocol/packets'
import { encodeTable } from '@ringset/routing-table/codec'
import { pongWith } from '../../support/heartbeats.ts'
import { packetSamples } from '../../support/packet-samples.ts'
import { frameOf } from '../../support/raw-peer.ts'
import { sampleTable } from '../../support/sample-table.ts'
import type { Mutator } from '../mutator.ts'
import type { Faults, Wire } from './faults.ts'

export const nodeId = 's01-n1'
export const allCodes = Object.keys(errorCodes) as ErrorCode[]
const allKinds = Object.keys(packetSamples) as KindName[]
/** What a server may send at any time. */
const notices: readonly KindName[] = [
  ...(['PUSH', 'NOTICE', 'PRESENCE', 'ROOM_PUSH', 'ROOM_LEFT', 'GATEWAYS', 'REDIRECT'] as const),
  ...(['RECONNECT', 'QUEUED', 'TOKEN_EXPIRES', 'LINK_PING', 'WELCOME', 'TABLE', 'HANDLE'] as const)
]
/** The responses to a packet, unless it has just one with the suffix `_OK`. */
const responses: Partial<Record<KindName, readonly KindName[]>> = {
  CONNECT: ['CONNECTED', 'GATEWAYS'],
  SEND: ['ACK', 'PUSH', 'NOTICE'],
  PING: ['PONG'],
  HELLO: ['WELCOME', 'TABLE'],
  TABLE_PULL: ['TABLE'],
  OFFER: ['OFFER_OK', 'HANDLE'],
  LINK_PING: ['LINK_PONG'],
  LINK_PONG: ['LINK_PONG']
}

/** The fields in which a valid response differs from the sample of its kind. */
function fieldsOf(kind: KindName, address: string, request: Frame | undefined): object {
  const { session, messages } = packetSamples.HISTORY_READ_OK
  const numbered = messages.map((message, i) => ({ ...message, msgid: i + 1, from: 'bob' }))
  const page = { session, first: 1, latest: numbered.length, messages: numbered }
  const endpoints = ['router/s01/1', 'transfer/s01-t1'].map((id, index) => ({ id, index }))
  const fields: Partial<Record<KindName, object | undefined>> = {
    ACK: request?.packet.kind === 'SEND' ? request.packet.payload : {},
    PONG: pongWith(),
    PUSH: { pages: [page] },
    HISTORY_OK: page,
    CONVERSATIONS_OK: { next: '' },
    WELCOME: { nodeId, endpoints, hints: [] }
  }
  return { address, addresses: [address], ...fields[kind] }
}

/** The routing table of a cluster with one node. */
function tableOf(mutator: Mutator, address: string): Buffer {
  const table = sampleTable(1, 64)
  const set = table.sets[0]!
  const encode = (named: string): Buffer => {
    const transfers = [{ ...set.transfers[0]!, address: named }]
    const routers = [{ ...set.routers[0]!, address: named }]
    return encodeTable({ ...table, sets: [{ ...set, logics: [], transfers, routers }] })
  }
  return mutator.bytes(mutator.encoded(address, encode))
}

/**
 * Acts as a gateway, a relay or the peer port of a node, whichever the client expects. Returns the
 * handler for the client's bytes.
 * @param address this server's address, for packets that include one.
 */
export function serveFrames(faults: Faults, wire: Wire, address: string): (bytes: Buffer) => void {
  const reader = new FrameReader(hardLimits.frameBytes)

  const encode = (mutator: Mutator, kind: KindName, request?: Frame, fields = {}): Buffer => {
    const { bootId = 0, sequence = 0 } = notices.includes(kind) ? {} : (request?.packet ?? {})
    const payload = { ...packetSamples[kind], ...fieldsOf(kind, address, request), ...fields }
    const at = {
      ...(request && { to: mutator.or(request.from, [0, 9]), from: request.to }),
      ...(kind === 'TABLE' && { table: tableOf(mutator, address) }),
      clusterTag: 1,
      epoch: mutator.or(1, [0, 2])
    }
    const ids = { bootId, sequence }
    return mutator.encoded(payload, it => frameOf(packet(kind, it as never, ids), at))
  }

  const respond = (kinds: readonly KindName[], request?: Frame): void => {
    const response = (mutator: Mutator): Buffer => {
      const unasked = mutator.mutates(3) ? mutator.some(3, () => mutator.pick(notices)) : []
      const sent = [...kinds.map(kind => mutator.or(kind, allKinds)), ...unasked]
      return Buffer.concat(sent.map(kind => encode(mutator, kind, request)))
    }
    const refusal = (mutator: Mutator): Buffer => {
      const usual = request ? 'OVERLOADED' : 'TOO_MANY_CONNECTIONS'
      const error = errorPayload(mutator.or(usual, allCodes), undefined, mutator.pick([0, 200]))
      return encode(mutator, 'ERROR', request, error)
    }
    faults.send(request?.packet.kind ?? 'the first frame', wire, response, refusal)
  }

  const decode = (): Frame | undefined => {
    try {
      return decodeFrame(reader.buffer, reader.start, reader.end, true)
    } catch (error) {
      // Only a client that was given an oversized token or address may send an invalid packet.
      if (faults.mode !== 'garbage' || !(error as RingsetError).facts?.limitBytes) throw error
      return undefined
    }
  }

  respond([])
  return bytes => {
    reader.push(bytes)
    while (reader.next()) {
      const request = decode()
      if (request === undefined) return wire.end('close')
      const { kind } = request.packet
      const kinds = responses[kind] ?? allKinds.filter(other => other === `${kind}_OK`)
      if (kinds.length > 0) respond(kinds, request)
    }
  }
}
